//! Limits how much of the backend's time one client gets. Start at `Lanes::turn`.
//!
//! Only some of a client's calls wait for the backend at once; the rest wait here. A client is also *slowed* while it
//! wastes many calls. A call is wasted if a rate limit refuses it, or if the client cancels it before the response.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{
    sync::{Mutex as FairMutex, OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep},
};

use crate::address::Client;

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
    lanes: HashMap<Client, Arc<Lane>>,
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
        let lane = self.lane(client);
        let permit = lane
            .turns
            .clone()
            .acquire_owned()
            .await
            .expect("the semaphore is never closed");
        if lane.is_slowed() {
            let _first = lane.slow_queue.lock().await;
            if lane.is_slowed() {
                sleep(SLOWED_PAUSE + SLOWED_PAUSE_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX)).await;
            }
        }
        Turn {
            lane,
            is_wasted: true,
            _permit: permit,
        }
    }

    fn lane(&self, client: Client) -> Arc<Lane> {
        let mut table = lock(&self.table);
        if table.lanes.len() >= table.sweep_at {
            table
                .lanes
                .retain(|_, lane| Arc::strong_count(lane) > 1 || !lane.debt().is_zero());
            table.sweep_at = SWEEP_FROM.max(2 * table.lanes.len());
        }
        let lane = table.lanes.entry(client).or_insert_with(|| {
            Arc::new(Lane {
                turns: Arc::new(Semaphore::new(self.turns_per_client)),
                slow_queue: FairMutex::default(),
                paid_off_at: Mutex::new(Instant::now()),
            })
        });
        lane.clone()
    }
}

/// A call that waits for the backend's response head. Dropping it counts the call as wasted.
pub(crate) struct Turn {
    lane: Arc<Lane>,
    is_wasted: bool,
    _permit: OwnedSemaphorePermit,
}

impl Turn {
    /// Ends the turn, and waits until the response may go to the client.
    pub(crate) async fn finish(mut self, is_rate_limited: bool) {
        self.is_wasted = is_rate_limited;
        let is_delayed = is_rate_limited && self.lane.is_slowed();
        drop(self);
        if is_delayed {
            sleep(REFUSAL_DELAY).await;
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if self.is_wasted {
            let (now, mut paid_off_at) = (Instant::now(), lock(&self.lane.paid_off_at));
            *paid_off_at = (now.max(*paid_off_at) + DEBT_PER_CALL).min(now + DEBT_MAX);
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
}
