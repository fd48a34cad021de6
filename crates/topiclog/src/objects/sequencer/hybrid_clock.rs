//! A hybrid logical clock, which gives each publish a later `server_ns` than the previous one
//! (docs/decisions/0051-xmtp-wire-editions.md).
//!
//! XMTP clients sort and page messages by that timestamp alone, and the platform's clock has only millisecond
//! resolution and can be set back.

/// How far a timestamp may be ahead of the clock before it is ignored, in nanoseconds (one day). Without this
/// limit, a single clock reading that is wrong by years would skew the timestamp of every later publish and
/// delay its expiry.
const LEAD_NS_MAX: u64 = 24 * 60 * 60 * 1_000_000_000;

/// A hybrid logical clock that tracks the latest timestamp in use. All times are in nanoseconds since the
/// Unix epoch.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HybridClock {
    latest_ns: u64,
}

impl HybridClock {
    /// Returns the earliest time at or after `now_ns` that is later than every timestamp in use.
    pub(crate) fn next_ns(self, now_ns: u64) -> u64 {
        now_ns.max(self.latest_ns(now_ns).saturating_add(1))
    }

    /// Returns the latest timestamp in use, or 0 if it is implausibly far ahead of `now_ns`.
    pub(crate) fn latest_ns(self, now_ns: u64) -> u64 {
        if is_plausible(self.latest_ns, now_ns) {
            self.latest_ns
        } else {
            0
        }
    }

    /// Records that the timestamp `used_ns` is in use, unless it is implausibly far ahead of `now_ns`.
    pub(crate) fn observe(&mut self, used_ns: u64, now_ns: u64) {
        if is_plausible(used_ns, now_ns) {
            self.latest_ns = self.latest_ns(now_ns).max(used_ns);
        }
    }

    /// Allocates `count` consecutive timestamps at or after `now_ns`, and returns the first.
    pub(crate) fn allocate(&mut self, count: u32, now_ns: u64) -> u64 {
        let first_ns = self.next_ns(now_ns);
        if count > 0 {
            self.latest_ns = first_ns.saturating_add(u64::from(count) - 1);
        }
        first_ns
    }
}

fn is_plausible(time_ns: u64, now_ns: u64) -> bool {
    time_ns <= now_ns.saturating_add(LEAD_NS_MAX)
}
