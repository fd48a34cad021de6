//! A single-flight cache of the key set: decides when to fetch it and how long to keep it (AUTH-017 to AUTH-019,
//! AUTH-034).
//!
//! A request that needs keys asks this state machine for its next [`Step`]. One request at a time gets a [`Lease`] to
//! fetch, and reports the result with [`KeySource::settle`]. A Worker has no background timers, so requests do all the
//! fetching:
//!
//! - The first request fetches while the others wait, with up to 3 attempts 1 s apart. After that the source is
//!   unavailable, and retries every 10 s.
//! - When a refresh is due, one request fetches in the background. If the process was idle for longer than the refresh
//!   interval and its delay, it fetches before it uses the cached set again.
//! - After a failed refresh, the old set is used until it is stale.
//! - A token that names an unknown key waits for a new fetch. All such tokens share at most one fetch a second.

use std::rc::Rc;

use crate::key_set::KeySet;

/// The time between refreshes unless configured otherwise, in seconds.
pub const DEFAULT_REFRESH_SECONDS: u32 = 300;
/// How long a set is used without a successful fetch unless configured otherwise, in seconds.
pub const DEFAULT_STALE_SECONDS_MAX: u32 = 3600;
/// How long one fetch may take, in milliseconds (AUTH-033).
pub const FETCH_DEADLINE_MS: u32 = 10_000;
/// How many attempts are made before a source without keys counts as unavailable (AUTH-017).
pub const FIRST_ATTEMPTS: u32 = 3;
/// The time between the first attempts, in milliseconds.
pub const FIRST_RETRY_MS: u64 = 1_000;
/// The time after a failed fetch before the next, in milliseconds.
pub const RETRY_MS: u64 = 10_000;
/// The shortest time between two fetches for unknown keys, in milliseconds.
pub const UNKNOWN_KEY_REFRESH_MS: u64 = 1_000;
/// A fetch with no reported result after this many milliseconds counts as failed. Its request may be gone.
pub const LEASE_MS: u64 = 2 * FETCH_DEADLINE_MS as u64;

const MS_PER_SECOND: u64 = 1_000;

/// How often a key set is fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    refresh_seconds: u32,
    stale_seconds_max: u32,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            refresh_seconds: DEFAULT_REFRESH_SECONDS,
            stale_seconds_max: DEFAULT_STALE_SECONDS_MAX,
        }
    }
}

/// Why the refresh settings are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimingError {
    /// The refresh interval is zero.
    #[error("a key set is refreshed every second at most")]
    Refresh,
    /// The set would be stale before the refresh interval, its random delay and one fetch have passed.
    #[error("a key set that is refreshed every {refresh_seconds} s may not be stale before {at_least} s")]
    Stale {
        /// The time between refreshes.
        refresh_seconds: u32,
        /// The lowest valid stale limit, in seconds.
        at_least: u64,
    },
}

impl Timing {
    /// Refreshes every `refresh_seconds` plus a random delay of up to 10%. Drops a set after `stale_seconds_max`.
    ///
    /// # Errors
    /// Fails if the interval is zero, or a set would be stale before it can be refreshed (AUTH-034).
    pub fn new(refresh_seconds: u32, stale_seconds_max: u32) -> Result<Self, TimingError> {
        if refresh_seconds == 0 {
            return Err(TimingError::Refresh);
        }
        let fetch_seconds = u64::from(FETCH_DEADLINE_MS) / MS_PER_SECOND;
        let at_least = u64::from(refresh_seconds) + u64::from(refresh_seconds.div_ceil(10)) + fetch_seconds;
        if u64::from(stale_seconds_max) < at_least {
            return Err(TimingError::Stale {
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

    fn delay_max_ms(self) -> u64 {
        self.refresh_ms() / 10
    }

    /// Returns `delay_max_ms * random / 2^32`, computed in two parts to avoid overflow.
    fn delay_ms(self, random: u32) -> u64 {
        ((u128::from(self.delay_max_ms()) * u128::from(random)) >> u32::BITS) as u64
    }
}

/// Exclusive permission to fetch once. The holder must fetch and report the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use = "a fetch that nobody makes holds everybody up until the lease ends"]
pub struct Lease(u64);

/// Marks the arrival of a request, to tell which fetches began after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    fetches_begun: u64,
}

/// A request's next step to get the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Use these keys.
    Use(Rc<KeySet>),
    /// Use these keys, and fetch new ones in the background.
    UseAndFetch(Rc<KeySet>, Lease),
    /// Fetch, report the result with `settle`, and ask again.
    Fetch(Lease),
    /// Another request is fetching, or an attempt is due soon. Ask again shortly.
    Wait,
    /// There are no keys, and none will come soon.
    Unavailable,
}

/// The cached key set and the state of its fetches.
#[derive(Clone, Debug)]
pub struct KeySource {
    timing: Timing,
    keys: Option<Fetched>,
    /// The first set of this process, which the configuration publishes (CONF-068).
    first: Option<Rc<KeySet>>,
    /// Failed attempts since the last success.
    failures: u32,
    /// When the last attempt ended, successful or not.
    last_attempt_ms: u64,
    /// The earliest time for the next attempt.
    next_attempt_ms: u64,
    /// The earliest time for the next fetch for an unknown key. Kept separate, so that made-up key ids cannot delay
    /// regular refreshes.
    next_unknown_key_ms: u64,
    flight: Option<Flight>,
    leases: u64,
}

#[derive(Clone, Debug)]
struct Fetched {
    keys: Rc<KeySet>,
    lease: Lease,
    at_ms: u64,
    refresh_at_ms: u64,
}

#[derive(Clone, Copy, Debug)]
struct Flight {
    lease: Lease,
    since_ms: u64,
}

impl KeySource {
    /// A source that has fetched nothing yet.
    #[must_use]
    pub fn new(timing: Timing) -> Self {
        Self {
            timing,
            keys: None,
            first: None,
            failures: 0,
            last_attempt_ms: 0,
            next_attempt_ms: 0,
            next_unknown_key_ms: 0,
            flight: None,
            leases: 0,
        }
    }

    /// The keys of the first successful fetch, or `None` before it.
    #[must_use]
    pub fn first_keys(&self) -> Option<&Rc<KeySet>> {
        self.first.as_ref()
    }

    /// How many keys are in use.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.keys.as_ref().map_or(0, |fetched| fetched.keys.keys().len())
    }

    /// Returns a request's next step at `now_ms`, in milliseconds since the Unix epoch.
    pub fn step(&mut self, now_ms: u64) -> Step {
        self.give_up_stale(now_ms);
        let Some(fetched) = self.keys.clone() else {
            return match self.lease(now_ms) {
                Some(lease) => Step::Fetch(lease),
                None if self.flight.is_some() || self.failures < FIRST_ATTEMPTS => Step::Wait,
                None => Step::Unavailable,
            };
        };
        if now_ms < fetched.refresh_at_ms {
            return Step::Use(fetched.keys);
        }
        let overslept_at_ms = self.last_attempt_ms
            + self.timing.refresh_ms()
            + self.timing.delay_max_ms()
            + u64::from(FETCH_DEADLINE_MS);
        let has_overslept = now_ms >= overslept_at_ms;
        match self.lease(now_ms) {
            Some(lease) if has_overslept => Step::Fetch(lease),
            Some(lease) => Step::UseAndFetch(fetched.keys, lease),
            None if has_overslept => Step::Wait,
            None => Step::Use(fetched.keys),
        }
    }

    /// Marks a request that arrives now, for [`KeySource::step_for_key`].
    #[must_use]
    pub fn arrival(&self) -> Arrival {
        Arrival {
            fetches_begun: self.leases,
        }
    }

    /// Like [`KeySource::step`], for a token that names the key `kid`.
    ///
    /// Returns a set without that key only if its fetch began after `arrival`. An older set proves nothing: the issuer may
    /// have added the key since. While fetches fail, the step for an unknown key is [`Step::Unavailable`].
    pub fn step_for_key(&mut self, kid: &str, arrival: Arrival, now_ms: u64) -> Step {
        let step = self.step(now_ms);
        let is_conclusive = self.keys.as_ref().is_some_and(|fetched| {
            fetched.lease.0 > arrival.fetches_begun
                || fetched
                    .keys
                    .keys()
                    .iter()
                    .any(|key| key.kid.as_deref() == Some(kid))
        });
        match step {
            Step::UseAndFetch(_, lease) if !is_conclusive => Step::Fetch(lease),
            Step::Use(_) if !is_conclusive => self.look_for_unknown_key(now_ms),
            step => step,
        }
    }

    fn look_for_unknown_key(&mut self, now_ms: u64) -> Step {
        if self.failures > 0 && now_ms < self.next_attempt_ms {
            return Step::Unavailable;
        }
        if now_ms < self.next_unknown_key_ms {
            return Step::Wait;
        }
        let Some(lease) = self.lease(now_ms) else {
            return Step::Wait;
        };
        self.next_unknown_key_ms = now_ms + UNKNOWN_KEY_REFRESH_MS;
        Step::Fetch(lease)
    }

    /// Records the result of a fetch; `None` means failure. `random`, any number, staggers the refreshes of different
    /// processes.
    ///
    /// Ignores the result if the lease was already dropped as expired.
    pub fn settle(&mut self, lease: Lease, fetched: Option<KeySet>, now_ms: u64, random: u32) {
        if self.flight.is_none_or(|flight| flight.lease != lease) {
            return;
        }
        self.flight = None;
        match fetched {
            Some(keys) => {
                let keys = Rc::new(keys);
                self.first.get_or_insert_with(|| Rc::clone(&keys));
                self.failures = 0;
                self.last_attempt_ms = now_ms;
                self.next_attempt_ms = now_ms;
                let delay_ms = self.timing.delay_ms(random);
                self.keys = Some(Fetched {
                    keys,
                    lease,
                    at_ms: now_ms,
                    refresh_at_ms: now_ms + self.timing.refresh_ms() + delay_ms,
                });
            }
            None => self.failed(now_ms),
        }
    }

    fn failed(&mut self, at_ms: u64) {
        self.failures = self.failures.saturating_add(1);
        self.last_attempt_ms = at_ms;
        let is_first = self.keys.is_none() && self.failures < FIRST_ATTEMPTS;
        let wait_ms = if is_first { FIRST_RETRY_MS } else { RETRY_MS };
        self.next_attempt_ms = at_ms + wait_ms;
    }

    /// Drops the keys if they are past the stale limit.
    fn give_up_stale(&mut self, now_ms: u64) {
        let stale_ms = u64::from(self.timing.stale_seconds_max) * MS_PER_SECOND;
        if self
            .keys
            .as_ref()
            .is_some_and(|fetched| now_ms > fetched.at_ms + stale_ms)
        {
            self.keys = None;
        }
    }

    /// Grants a lease if no fetch is running and an attempt is due.
    fn lease(&mut self, now_ms: u64) -> Option<Lease> {
        if let Some(flight) = self.flight {
            let lost_at_ms = flight.since_ms + LEASE_MS;
            if now_ms < lost_at_ms {
                return None;
            }
            self.flight = None;
            // Date the failure to the lease's expiry, which may be long ago.
            self.failed(lost_at_ms);
        }
        if now_ms < self.next_attempt_ms {
            return None;
        }
        self.leases += 1;
        let lease = Lease(self.leases);
        self.flight = Some(Flight {
            lease,
            since_ms: now_ms,
        });
        Some(lease)
    }
}

#[cfg(test)]
#[path = "key_source_tests.rs"]
mod tests;
