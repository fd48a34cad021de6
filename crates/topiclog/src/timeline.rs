//! A hybrid logical clock, which gives each publish a later `server_ns` than the one before
//! (docs/decisions/0051-two-editions.md).
//!
//! XMTP clients sort and page messages by that time alone. The platform's clock counts milliseconds and can be set back.

/// How far a time may lie ahead of the clock and still count, in nanoseconds: one day. Without this limit, one reading
/// of a clock that is wrong by years would date every later publish, and put off its expiry.
const LEAD_NS_MAX: u64 = 24 * 60 * 60 * 1_000_000_000;

/// Remembers the latest time in use. All times are in nanoseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Timeline {
    latest_ns: u64,
}

impl Timeline {
    /// The first time from `now_ns` on that is later than every time in use.
    pub(crate) fn next_ns(self, now_ns: u64) -> u64 {
        now_ns.max(self.latest_ns(now_ns).saturating_add(1))
    }

    /// The latest time in use, or 0 if it lies too far ahead of `now_ns`.
    pub(crate) fn latest_ns(self, now_ns: u64) -> u64 {
        if is_plausible(self.latest_ns, now_ns) {
            self.latest_ns
        } else {
            0
        }
    }

    /// Records that `used_ns` is in use, unless it lies too far ahead of `now_ns`.
    pub(crate) fn note(&mut self, used_ns: u64, now_ns: u64) {
        if is_plausible(used_ns, now_ns) {
            self.latest_ns = self.latest_ns(now_ns).max(used_ns);
        }
    }

    /// Takes `count` consecutive times from `now_ns` on, and returns the first.
    pub(crate) fn take(&mut self, count: u32, now_ns: u64) -> u64 {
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
