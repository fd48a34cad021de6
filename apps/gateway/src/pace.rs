//! Limits how much of the backend's time one client gets. Start at `Lanes::turn`.
//!
//! Only some of a client's calls wait for the backend at once; the rest wait here. A client is also *slowed* while it
//! wastes many calls. A call is wasted if a rate limit refuses it, or if the client cancels it before the response.
//!
//! An IPv6 /48 network has a lane too, of twice the size. So a new /64 for each call gains little.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{
    sync::{Mutex as FairMutex, OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep},
};

use crate::{
    address::Client,
    share::{Holder, SHARES_PER_SITE},
};

/// The debt for one wasted call. Time pays debts off, so a client may waste two calls a second for ever.
const DEBT_PER_CALL: Duration = Duration::from_millis(500);
/// The debt above which a client is slowed: 50 wasted calls in a row.
const SLOWED_ABOVE: Duration = Duration::from_secs(25);
/// The highest debt. A client is back to normal five seconds after its last wasted call.
const DEBT_MAX: Duration = Duration::from_secs(30);
/// The pause before each call of a slowed client, one call after another.
const SLOWED_PAUSE: Duration = Duration::from_millis(20);
/// Added to that pause for each byte of the request: 4 MB a second.
const SLOWED_PAUSE_PER_BYTE: Duration = Duration::from_nanos(250);
/// How long a slowed client waits for a refusal. This keeps a retry loop from crowding out others at its address.
const REFUSAL_DELAY: Duration = Duration::from_millis(500);
/// The smallest table that is searched for unused entries.
const SWEEP_FROM: usize = 1024;

/// The lanes of all clients that have a call or a debt.
#[derive(Debug)]
pub(crate) struct Lanes {
    turns_per_client: usize,
    table: Mutex<Table>,
}

#[derive(Debug, Default)]
struct Table {
    lanes: HashMap<Holder, Arc<Lane>>,
    sweep_at: usize,
}

#[derive(Debug)]
struct Lane {
    turns: Arc<Semaphore>,
    slow_queue: FairMutex<()>,
    paid_off_at: Mutex<Instant>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Lane {
    fn debt(&self) -> Duration {
        lock(&self.paid_off_at).duration_since(Instant::now())
    }

    fn add_debt(&self, debt: Duration) {
        let (now, mut paid_off_at) = (Instant::now(), lock(&self.paid_off_at));
        *paid_off_at = (now.max(*paid_off_at) + debt).min(now + DEBT_MAX);
    }

    fn is_slowed(&self) -> bool {
        self.debt() > SLOWED_ABOVE
    }
}

impl Lanes {
    pub(crate) fn new(turns_per_client: usize) -> Lanes {
        Lanes {
            turns_per_client,
            table: Mutex::default(),
        }
    }

    /// Waits until `client` may send a request of `bytes` to the backend.
    pub(crate) async fn turn(&self, client: Client, bytes: u64) -> Turn {
        let own = self.enter(Holder::Client(client), 1).await;
        let site = match client.site() {
            Some(site) => Some(self.enter(Holder::Site(site), SHARES_PER_SITE).await),
            None => None,
        };
        let permits = Permits { own, site };
        if permits.is_slowed() {
            // The slowed clients of one site wait in one queue.
            let widest = permits.site.as_ref().unwrap_or(&permits.own);
            let _first = widest.lane.slow_queue.lock().await;
            if permits.is_slowed() {
                sleep(SLOWED_PAUSE + SLOWED_PAUSE_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX)).await;
            }
        }
        Turn {
            permits,
            is_wasted: true,
        }
    }

    async fn enter(&self, holder: Holder, shares: u32) -> LanePermit {
        let lane = self.lane(holder, shares);
        let permit = lane.turns.clone().acquire_owned().await;
        LanePermit {
            lane,
            _permit: permit.expect("the semaphore is never closed"),
        }
    }

    fn lane(&self, holder: Holder, shares: u32) -> Arc<Lane> {
        let mut table = lock(&self.table);
        if table.lanes.len() >= table.sweep_at {
            table
                .lanes
                .retain(|_, lane| Arc::strong_count(lane) > 1 || !lane.debt().is_zero());
            table.sweep_at = SWEEP_FROM.max(2 * table.lanes.len());
        }
        let lane = table.lanes.entry(holder).or_insert_with(|| {
            Arc::new(Lane {
                turns: Arc::new(Semaphore::new(self.turns_per_client * shares as usize)),
                slow_queue: FairMutex::default(),
                paid_off_at: Mutex::new(Instant::now()),
            })
        });
        lane.clone()
    }
}

/// One of a lane's turns.
struct LanePermit {
    lane: Arc<Lane>,
    _permit: OwnedSemaphorePermit,
}

/// A call's turns in the lane of its client, and in that of its site.
struct Permits {
    own: LanePermit,
    site: Option<LanePermit>,
}

impl Permits {
    fn is_slowed(&self) -> bool {
        self.own.lane.is_slowed() || self.site.as_ref().is_some_and(|site| site.lane.is_slowed())
    }

    fn count_wasted_call(&self) {
        // A client that is slowed already costs its site nothing, so one client alone cannot slow its neighbours.
        if let Some(site) = self.site.as_ref().filter(|_| !self.own.lane.is_slowed()) {
            site.lane.add_debt(DEBT_PER_CALL / SHARES_PER_SITE);
        }
        self.own.lane.add_debt(DEBT_PER_CALL);
    }
}

/// A call that waits for the backend's response head. Dropping it counts the call as wasted.
pub(crate) struct Turn {
    permits: Permits,
    is_wasted: bool,
}

impl Turn {
    /// Ends the turn, and waits until the response may go to the client.
    pub(crate) async fn finish(mut self, is_rate_limited: bool) {
        self.is_wasted = is_rate_limited;
        let is_delayed = is_rate_limited && self.permits.is_slowed();
        drop(self);
        if is_delayed {
            sleep(REFUSAL_DELAY).await;
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if self.is_wasted {
            self.permits.count_wasted_call();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use tokio::time::{advance, timeout};

    use super::*;

    fn client(number: u32) -> Client {
        IpAddr::from(number.to_be_bytes()).into()
    }

    /// Makes one call and returns its delay on the test's paused clock.
    async fn delay(lanes: &Lanes, number: u32, is_rate_limited: bool) -> Duration {
        let start = Instant::now();
        lanes.turn(client(number), 0).await.finish(is_rate_limited).await;
        start.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_client_that_keeps_being_refused_is_slowed_until_it_stops() {
        let lanes = Lanes::new(1);
        for _ in 0..=50 {
            assert!(delay(&lanes, 1, true).await.is_zero());
            assert!(delay(&lanes, 2, false).await.is_zero());
        }
        assert_eq!(delay(&lanes, 1, true).await, SLOWED_PAUSE + REFUSAL_DELAY);
        assert_eq!(delay(&lanes, 1, false).await, SLOWED_PAUSE);
        assert!(delay(&lanes, 2, true).await.is_zero());
        advance(DEBT_MAX - SLOWED_ABOVE).await;
        assert!(delay(&lanes, 1, false).await.is_zero());
    }

    #[tokio::test(start_paused = true)]
    async fn cancelling_calls_does_not_avoid_being_slowed() {
        let lanes = Lanes::new(1);
        for _ in 0..100 {
            drop(lanes.turn(client(1), 0).await);
        }
        assert_eq!(delay(&lanes, 1, false).await, SLOWED_PAUSE);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_waits_only_for_its_own_calls_and_idle_clients_are_forgotten() {
        let lanes = Lanes::new(1);
        let _running = lanes.turn(client(0), 0).await;
        for number in 1..5_000 {
            assert!(delay(&lanes, number, false).await.is_zero());
        }
        assert!(lock(&lanes.table).lanes.len() <= SWEEP_FROM);
        assert!(timeout(DEBT_MAX, lanes.turn(client(0), 0)).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_site_is_slowed_by_the_waste_of_many_networks_but_not_by_that_of_one() {
        let network = |site, subnet| IpAddr::from([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1_u16]).into();
        let lanes = Lanes::new(1);
        for subnet in 0..200 {
            drop(lanes.turn(network(1, subnet), 0).await);
            drop(lanes.turn(network(2, 0), 0).await);
        }
        for (site, expected) in [(1, SLOWED_PAUSE), (2, Duration::ZERO)] {
            let start = Instant::now();
            lanes.turn(network(site, 999), 0).await.finish(false).await;
            assert_eq!(start.elapsed(), expected);
        }
    }
}
