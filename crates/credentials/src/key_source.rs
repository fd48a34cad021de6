//! A single-flight cache of the key set: decides when to fetch it and how long to keep it (AUTH-017 to
//! AUTH-019, AUTH-034).
//!
//! A request that needs keys asks this state machine for its next [`FetchStep`]. One request at a time holds
//! a [`FetchLease`] to fetch, and reports the result with [`KeySetCache::finish_fetch`]. A Worker has no
//! background timers, so requests do all the fetching:
//!
//! - The first request fetches while the others wait, with up to 3 attempts 1 s apart. If all of them fail,
//!   the source is unavailable and retries every 10 s.
//! - When a refresh is due, one request fetches in the background. If the process was idle for longer than
//!   the refresh interval plus its jitter, the fetch must finish before the cached set is used again.
//! - After a failed refresh, the old set is used until it becomes stale.
//! - A token with an unknown key id waits for a new fetch. All such tokens together trigger at most one fetch
//!   per second.

use std::rc::Rc;

use crate::key_set::KeySet;

/// The default interval between refreshes of the key set, in seconds.
pub const DEFAULT_REFRESH_SECONDS: u32 = 300;
/// The default limit on how long a key set is used after the last successful fetch, in seconds.
pub const DEFAULT_STALE_SECONDS_MAX: u32 = 3600;
/// The timeout for one fetch of the key set, in milliseconds (AUTH-033).
pub const FETCH_DEADLINE_MS: u32 = 10_000;
/// The number of failed fetches after which a source without keys counts as unavailable (AUTH-017).
pub const FIRST_ATTEMPTS: u32 = 3;
/// The delay between the initial attempts to fetch the key set, in milliseconds.
pub const FIRST_RETRY_MS: u64 = 1_000;
/// The delay before retrying a failed fetch, other than between the initial attempts, in milliseconds.
pub const RETRY_MS: u64 = 10_000;
/// The minimum interval between fetches triggered by unknown key ids, in milliseconds.
pub const UNKNOWN_KEY_REFRESH_MS: u64 = 1_000;
/// The lifetime of a lease to fetch, in milliseconds. A fetch that has not reported a result by then counts
/// as failed, because the request that held the lease may have ended.
pub const LEASE_MS: u64 = 2 * FETCH_DEADLINE_MS as u64;

const MS_PER_SECOND: u64 = 1_000;

/// How often a key set is refreshed, and how long it may be used without a successful refresh.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefreshTiming {
    refresh_seconds: u32,
    stale_seconds_max: u32,
}

impl Default for RefreshTiming {
    fn default() -> Self {
        Self {
            refresh_seconds: DEFAULT_REFRESH_SECONDS,
            stale_seconds_max: DEFAULT_STALE_SECONDS_MAX,
        }
    }
}

/// The reason why the key set's refresh settings are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RefreshTimingError {
    /// The refresh interval is zero.
    #[error("must be at least 1 second")]
    Refresh,
    /// The limit on how long a key set may be used without a successful refresh is shorter than the refresh
    /// interval plus its jitter and the timeout for one fetch.
    #[error("must be at least {at_least} s when the key set is refreshed every {refresh_seconds} s")]
    Stale {
        /// The configured refresh interval, in seconds.
        refresh_seconds: u32,
        /// The lowest valid limit on how long a key set may be used without a successful refresh, in seconds.
        at_least: u64,
    },
}

impl RefreshTiming {
    /// Creates settings that refresh the key set every `refresh_seconds` plus up to 10% of random jitter, and
    /// drop it `stale_seconds_max` after the last successful fetch.
    ///
    /// # Errors
    /// Fails if the interval is zero, or a set would become stale before it could be refreshed (AUTH-034).
    pub fn new(refresh_seconds: u32, stale_seconds_max: u32) -> Result<Self, RefreshTimingError> {
        if refresh_seconds == 0 {
            return Err(RefreshTimingError::Refresh);
        }
        let fetch_seconds = u64::from(FETCH_DEADLINE_MS) / MS_PER_SECOND;
        let at_least = u64::from(refresh_seconds) + u64::from(refresh_seconds.div_ceil(10)) + fetch_seconds;
        if u64::from(stale_seconds_max) < at_least {
            return Err(RefreshTimingError::Stale {
                refresh_seconds,
                at_least,
            });
        }
        Ok(Self {
            refresh_seconds,
            stale_seconds_max,
        })
    }

    fn refresh_ms(self) -> u64 {
        u64::from(self.refresh_seconds) * MS_PER_SECOND
    }

    fn jitter_max_ms(self) -> u64 {
        self.refresh_ms() / 10
    }

    /// Returns the refresh jitter, `jitter_max_ms * random / 2^32`, computed in 128 bits to avoid overflow.
    fn jitter_ms(self, random: u32) -> u64 {
        ((u128::from(self.jitter_max_ms()) * u128::from(random)) >> u32::BITS) as u64
    }
}

/// Exclusive permission to fetch the key set once. The holder must perform the fetch and report its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use = "an unused lease blocks all other fetches until it expires"]
pub struct FetchLease(u64);

/// A marker for the arrival of a request, used to tell which key set fetches started after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestArrivalMarker {
    fetches_started: u64,
}

/// The next step that a request must take to obtain the signing keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FetchStep {
    /// Use these keys.
    Use(Rc<KeySet>),
    /// Use these keys, and fetch new ones in the background.
    UseAndFetch(Rc<KeySet>, FetchLease),
    /// Fetch the key set, report the result with `finish_fetch`, and ask for the next step.
    Fetch(FetchLease),
    /// Another request is fetching, or an attempt is due soon. Ask again shortly.
    Wait,
    /// The required keys are not available, and no fetch is due soon.
    Unavailable,
}

/// The cached key set and the state of its fetches.
#[derive(Clone, Debug)]
pub struct KeySetCache {
    timing: RefreshTiming,
    keys: Option<FetchedKeys>,
    /// The first key set that this process fetched, which is published in the public configuration
    /// (CONF-068).
    first: Option<Rc<KeySet>>,
    /// The number of failed fetches since the last success.
    failures: u32,
    /// When the last fetch ended, whether or not it succeeded.
    last_attempt_ms: u64,
    /// The earliest time at which the next fetch may start.
    next_attempt_ms: u64,
    /// The earliest time at which an unknown key id may trigger another fetch. Tracked separately so that
    /// bogus key ids cannot delay regular refreshes.
    next_unknown_key_ms: u64,
    pending_fetch: Option<PendingFetch>,
    leases: u64,
}

#[derive(Clone, Debug)]
struct FetchedKeys {
    keys: Rc<KeySet>,
    lease: FetchLease,
    at_ms: u64,
    refresh_at_ms: u64,
}

#[derive(Clone, Copy, Debug)]
struct PendingFetch {
    lease: FetchLease,
    since_ms: u64,
}

impl KeySetCache {
    /// Creates a source that has not fetched any keys yet.
    #[must_use]
    pub fn new(timing: RefreshTiming) -> Self {
        Self {
            timing,
            keys: None,
            first: None,
            failures: 0,
            last_attempt_ms: 0,
            next_attempt_ms: 0,
            next_unknown_key_ms: 0,
            pending_fetch: None,
            leases: 0,
        }
    }

    /// Returns the keys from the first successful fetch, or `None` if no fetch has succeeded yet.
    #[must_use]
    pub fn first_fetched_keys(&self) -> Option<&Rc<KeySet>> {
        self.first.as_ref()
    }

    /// Returns the number of keys in the cached set, or 0 if there is none.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.keys.as_ref().map_or(0, |fetched| fetched.keys.keys().len())
    }

    /// Returns the next step for a request that needs the keys at `now_ms`, in milliseconds since the Unix
    /// epoch.
    pub fn next_step(&mut self, now_ms: u64) -> FetchStep {
        self.drop_stale_keys(now_ms);
        let Some(fetched) = self.keys.clone() else {
            return match self.try_grant_lease(now_ms) {
                Some(lease) => FetchStep::Fetch(lease),
                None if self.pending_fetch.is_some() || self.failures < FIRST_ATTEMPTS => FetchStep::Wait,
                None => FetchStep::Unavailable,
            };
        };
        if now_ms < fetched.refresh_at_ms {
            return FetchStep::Use(fetched.keys);
        }
        let overslept_at_ms = self.last_attempt_ms
            + self.timing.refresh_ms()
            + self.timing.jitter_max_ms()
            + u64::from(FETCH_DEADLINE_MS);
        let has_overslept = now_ms >= overslept_at_ms;
        match self.try_grant_lease(now_ms) {
            Some(lease) if has_overslept => FetchStep::Fetch(lease),
            Some(lease) => FetchStep::UseAndFetch(fetched.keys, lease),
            None if has_overslept => FetchStep::Wait,
            None => FetchStep::Use(fetched.keys),
        }
    }

    /// Returns a marker for a request that arrives now, to pass to [`KeySetCache::next_step_for_key`].
    #[must_use]
    pub fn request_arrival_marker(&self) -> RequestArrivalMarker {
        RequestArrivalMarker {
            fetches_started: self.leases,
        }
    }

    /// Returns the next step like [`KeySetCache::next_step`], for a token that needs the key `kid`.
    ///
    /// A set that lacks that key is returned only if its fetch started after `arrival`, because the issuer
    /// may have added the key since an older set was fetched. While fetches are failing, the step for an
    /// unknown key is [`FetchStep::Unavailable`].
    pub fn next_step_for_key(&mut self, kid: &str, arrival: RequestArrivalMarker, now_ms: u64) -> FetchStep {
        let step = self.next_step(now_ms);
        let is_conclusive = self.keys.as_ref().is_some_and(|fetched| {
            fetched.lease.0 > arrival.fetches_started
                || fetched
                    .keys
                    .keys()
                    .iter()
                    .any(|key| key.kid.as_deref() == Some(kid))
        });
        match step {
            FetchStep::UseAndFetch(_, lease) if !is_conclusive => FetchStep::Fetch(lease),
            FetchStep::Use(_) if !is_conclusive => self.next_step_for_unknown_key(now_ms),
            step => step,
        }
    }

    fn next_step_for_unknown_key(&mut self, now_ms: u64) -> FetchStep {
        if self.failures > 0 && now_ms < self.next_attempt_ms {
            return FetchStep::Unavailable;
        }
        if now_ms < self.next_unknown_key_ms {
            return FetchStep::Wait;
        }
        let Some(lease) = self.try_grant_lease(now_ms) else {
            return FetchStep::Wait;
        };
        self.next_unknown_key_ms = now_ms + UNKNOWN_KEY_REFRESH_MS;
        FetchStep::Fetch(lease)
    }

    /// Records the result of a fetch, where `None` means failure. `random` can be any number, and staggers
    /// the refreshes of different processes.
    ///
    /// Ignores the result if the lease has already been dropped as expired.
    pub fn finish_fetch(&mut self, lease: FetchLease, fetched: Option<KeySet>, now_ms: u64, random: u32) {
        if self
            .pending_fetch
            .is_none_or(|pending_fetch| pending_fetch.lease != lease)
        {
            return;
        }
        self.pending_fetch = None;
        match fetched {
            Some(keys) => {
                let keys = Rc::new(keys);
                self.first.get_or_insert_with(|| Rc::clone(&keys));
                self.failures = 0;
                self.last_attempt_ms = now_ms;
                self.next_attempt_ms = now_ms;
                let jitter_ms = self.timing.jitter_ms(random);
                self.keys = Some(FetchedKeys {
                    keys,
                    lease,
                    at_ms: now_ms,
                    refresh_at_ms: now_ms + self.timing.refresh_ms() + jitter_ms,
                });
            }
            None => self.record_failure(now_ms),
        }
    }

    fn record_failure(&mut self, at_ms: u64) {
        self.failures = self.failures.saturating_add(1);
        self.last_attempt_ms = at_ms;
        let is_first = self.keys.is_none() && self.failures < FIRST_ATTEMPTS;
        let wait_ms = if is_first { FIRST_RETRY_MS } else { RETRY_MS };
        self.next_attempt_ms = at_ms + wait_ms;
    }

    /// Drops the cached keys if the last successful fetch is older than the configured maximum age.
    fn drop_stale_keys(&mut self, now_ms: u64) {
        let stale_ms = u64::from(self.timing.stale_seconds_max) * MS_PER_SECOND;
        if self
            .keys
            .as_ref()
            .is_some_and(|fetched| now_ms > fetched.at_ms + stale_ms)
        {
            self.keys = None;
        }
    }

    /// Grants a lease (exclusive permission to fetch the key set) if no fetch is in flight and an attempt is
    /// due.
    fn try_grant_lease(&mut self, now_ms: u64) -> Option<FetchLease> {
        if let Some(pending_fetch) = self.pending_fetch {
            let lost_at_ms = pending_fetch.since_ms + LEASE_MS;
            if now_ms < lost_at_ms {
                return None;
            }
            self.pending_fetch = None;
            // The request that was fetching never reported a result. Record the failure at the time its lease
            // expired, which may have been long ago.
            self.record_failure(lost_at_ms);
        }
        if now_ms < self.next_attempt_ms {
            return None;
        }
        self.leases += 1;
        let lease = FetchLease(self.leases);
        self.pending_fetch = Some(PendingFetch {
            lease,
            since_ms: now_ms,
        });
        Some(lease)
    }
}

#[cfg(test)]
#[path = "key_source_tests.rs"]
mod tests;
