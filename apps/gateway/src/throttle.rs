//! Limits each client's share of the backend's time. Start at `Throttle::acquire`.
//!
//! Each client has a semaphore and a leaky bucket. The semaphore limits how many of its calls await the
//! backend concurrently; the rest queue here. The bucket fills with *wasted* calls: those that a rate limit
//! rejects, or that the client cancels before the response. While the bucket's level is high, the client is
//! *throttled*: each of its calls is delayed.
//!
//! Each IPv6 /48 network (a *site*) also has a semaphore and a bucket, twice as large, so a client gains
//! little by using a new /64 for each call.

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
    address::ClientKey,
    quota::{QUOTAS_PER_SITE, QuotaOwner},
};

/// How much one wasted (rate-limited or cancelled) call raises the bucket's level. A client can therefore
/// waste two calls per second indefinitely.
const LEVEL_PER_CALL: Duration = Duration::from_millis(500);
/// The bucket level above which a client is throttled, equivalent to a burst of 50 wasted calls.
const THROTTLED_ABOVE: Duration = Duration::from_secs(25);
/// The cap on the bucket's level. Throttling therefore ends at most five seconds after a client's last wasted
/// call.
const LEVEL_MAX: Duration = Duration::from_secs(30);
/// The delay before each call of a throttled client. Its calls wait out their delays one at a time.
const THROTTLED_PAUSE: Duration = Duration::from_millis(20);
/// The additional delay per request byte for a throttled client, which limits it to 4 MB per second.
const THROTTLED_PAUSE_PER_BYTE: Duration = Duration::from_nanos(250);
/// How long a rate-limit rejection is held back from a throttled client. This keeps a retry loop from
/// crowding out other users at the same address.
const REJECTION_DELAY: Duration = Duration::from_millis(500);
/// The minimum size of the limiter table at which unused entries are evicted.
const SWEEP_THRESHOLD: usize = 1024;

/// A per-client throttle. It keeps a limiter for every client with an active call or a non-empty bucket.
#[derive(Debug)]
pub(crate) struct Throttle {
    permits_per_client: usize,
    table: Mutex<LimiterTable>,
}

#[derive(Debug, Default)]
struct LimiterTable {
    limiters: HashMap<QuotaOwner, Arc<ClientLimiter>>,
    sweep_at: usize,
}

/// The throttling state of one client or site (IPv6 /48 network).
#[derive(Debug)]
struct ClientLimiter {
    semaphore: Arc<Semaphore>,
    throttled_queue: FairMutex<()>,
    waste: LeakyBucket,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A leaky bucket whose level is expressed as the time until it is empty.
#[derive(Debug)]
struct LeakyBucket {
    empty_at: Mutex<Instant>,
}

impl LeakyBucket {
    fn new() -> LeakyBucket {
        LeakyBucket {
            empty_at: Mutex::new(Instant::now()),
        }
    }

    fn level(&self) -> Duration {
        lock(&self.empty_at).duration_since(Instant::now())
    }

    fn add(&self, amount: Duration) {
        let now = Instant::now();
        let mut empty_at = lock(&self.empty_at);
        *empty_at = (now.max(*empty_at) + amount).min(now + LEVEL_MAX);
    }
}

impl ClientLimiter {
    fn is_throttled(&self) -> bool {
        self.waste.level() > THROTTLED_ABOVE
    }
}

impl Throttle {
    pub(crate) fn new(permits_per_client: usize) -> Throttle {
        Throttle {
            permits_per_client,
            table: Mutex::default(),
        }
    }

    /// Waits until `client` may send a request of `bytes` to the backend.
    pub(crate) async fn acquire(&self, client: ClientKey, bytes: u64) -> InFlightCall {
        let own = self.acquire_permit(QuotaOwner::Client(client), 1).await;
        let site = match client.site_network() {
            Some(site) => Some(self.acquire_permit(QuotaOwner::Site(site), QUOTAS_PER_SITE).await),
            None => None,
        };
        let permits = CallPermits { own, site };
        if permits.is_throttled() {
            // Throttled clients in the same IPv6 /48 network share one queue.
            let widest = permits.site.as_ref().unwrap_or(&permits.own);
            let _first = widest.limiter.throttled_queue.lock().await;
            if permits.is_throttled() {
                sleep(THROTTLED_PAUSE + THROTTLED_PAUSE_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX))
                    .await;
            }
        }
        InFlightCall {
            permits,
            is_wasted: true,
        }
    }

    async fn acquire_permit(&self, owner: QuotaOwner, quotas: u32) -> LimiterPermit {
        let limiter = self.limiter(owner, quotas);
        let permit = limiter.semaphore.clone().acquire_owned().await;
        LimiterPermit {
            limiter,
            _permit: permit.expect("the semaphore is never closed"),
        }
    }

    fn limiter(&self, owner: QuotaOwner, quotas: u32) -> Arc<ClientLimiter> {
        let mut table = lock(&self.table);
        if table.limiters.len() >= table.sweep_at {
            table
                .limiters
                .retain(|_, limiter| Arc::strong_count(limiter) > 1 || !limiter.waste.level().is_zero());
            table.sweep_at = SWEEP_THRESHOLD.max(2 * table.limiters.len());
        }
        let limiter = table.limiters.entry(owner).or_insert_with(|| {
            Arc::new(ClientLimiter {
                semaphore: Arc::new(Semaphore::new(self.permits_per_client * quotas as usize)),
                throttled_queue: FairMutex::default(),
                waste: LeakyBucket::new(),
            })
        });
        limiter.clone()
    }
}

/// A semaphore permit, together with the limiter that issued it.
struct LimiterPermit {
    limiter: Arc<ClientLimiter>,
    _permit: OwnedSemaphorePermit,
}

/// The permits that a call holds: one from its client's limiter and, for IPv6, one from the limiter of its
/// /48 network.
struct CallPermits {
    own: LimiterPermit,
    site: Option<LimiterPermit>,
}

impl CallPermits {
    fn is_throttled(&self) -> bool {
        self.own.limiter.is_throttled() || self.site.as_ref().is_some_and(|site| site.limiter.is_throttled())
    }

    fn count_wasted_call(&self) {
        // An already throttled client adds nothing to its site's bucket, so that a single client cannot slow
        // down its neighbours.
        if let Some(site) = self.site.as_ref().filter(|_| !self.own.limiter.is_throttled()) {
            site.limiter.waste.add(LEVEL_PER_CALL / QUOTAS_PER_SITE);
        }
        self.own.limiter.waste.add(LEVEL_PER_CALL);
    }
}

/// A guard for a call that is awaiting the backend's response headers. Dropping it without calling `finish`
/// counts the call as wasted, which brings its client closer to being throttled.
pub(crate) struct InFlightCall {
    permits: CallPermits,
    is_wasted: bool,
}

impl InFlightCall {
    /// Releases the permits. If the call was rate-limited and its client is throttled, waits for
    /// `REJECTION_DELAY` before returning.
    pub(crate) async fn finish(mut self, is_rate_limited: bool) {
        self.is_wasted = is_rate_limited;
        let is_delayed = is_rate_limited && self.permits.is_throttled();
        drop(self);
        if is_delayed {
            sleep(REJECTION_DELAY).await;
        }
    }
}

impl Drop for InFlightCall {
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

    fn client(number: u32) -> ClientKey {
        IpAddr::from(number.to_be_bytes()).into()
    }

    /// Makes one call and returns its delay on the test's paused clock.
    async fn delay(throttle: &Throttle, number: u32, is_rate_limited: bool) -> Duration {
        let start = Instant::now();
        throttle
            .acquire(client(number), 0)
            .await
            .finish(is_rate_limited)
            .await;
        start.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_repeatedly_rate_limited_client_is_throttled_until_its_bucket_drains() {
        let throttle = Throttle::new(1);
        for _ in 0..=50 {
            assert!(delay(&throttle, 1, true).await.is_zero());
            assert!(delay(&throttle, 2, false).await.is_zero());
        }
        assert_eq!(delay(&throttle, 1, true).await, THROTTLED_PAUSE + REJECTION_DELAY);
        assert_eq!(delay(&throttle, 1, false).await, THROTTLED_PAUSE);
        assert!(delay(&throttle, 2, true).await.is_zero());
        advance(LEVEL_MAX - THROTTLED_ABOVE).await;
        assert!(delay(&throttle, 1, false).await.is_zero());
    }

    #[tokio::test(start_paused = true)]
    async fn cancelled_calls_count_towards_throttling() {
        let throttle = Throttle::new(1);
        for _ in 0..100 {
            drop(throttle.acquire(client(1), 0).await);
        }
        assert_eq!(delay(&throttle, 1, false).await, THROTTLED_PAUSE);
    }

    #[tokio::test(start_paused = true)]
    async fn concurrency_is_limited_per_client_and_idle_clients_are_evicted() {
        let throttle = Throttle::new(1);
        let _running = throttle.acquire(client(0), 0).await;
        for number in 1..5_000 {
            assert!(delay(&throttle, number, false).await.is_zero());
        }
        assert!(lock(&throttle.table).limiters.len() <= SWEEP_THRESHOLD);
        assert!(timeout(LEVEL_MAX, throttle.acquire(client(0), 0)).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn cancelled_calls_throttle_a_whole_ipv6_site_only_if_they_come_from_many_subnets() {
        let network = |site, subnet| IpAddr::from([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1_u16]).into();
        let throttle = Throttle::new(1);
        for subnet in 0..200 {
            drop(throttle.acquire(network(1, subnet), 0).await);
            drop(throttle.acquire(network(2, 0), 0).await);
        }
        for (site, expected) in [(1, THROTTLED_PAUSE), (2, Duration::ZERO)] {
            let start = Instant::now();
            throttle.acquire(network(site, 999), 0).await.finish(false).await;
            assert_eq!(start.elapsed(), expected);
        }
    }
}
