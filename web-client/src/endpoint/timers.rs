//! Tracks the deadlines of the engine's timers. Does no I/O.
//!
//! A single browser timer is set for the earliest deadline. It can fire a minute late in a hidden page, or
//! hours late if the computer was asleep. Each overdue timer then fires once, and new timers count from that
//! moment, so throttling causes neither a burst of retries nor a lost one.

use std::collections::HashMap;

use conclave_conversation::engine::TimerId;

/// How late the browser's timer must fire for the computer to be considered to have slept. Even in hidden
/// pages, browsers fire timers once a minute.
const SLEEP_MS: u64 = 90_000;

/// The engine's pending timers.
#[derive(Debug, Default)]
pub(super) struct Timers {
    /// Deadlines in wall-clock milliseconds.
    deadlines: HashMap<TimerId, u64>,
    /// The last clock reading, used to detect that the clock has been set back.
    last_clock_ms: u64,
}

impl Timers {
    /// Sets a timer, replacing any timer with the same id.
    pub(super) fn set(&mut self, id: TimerId, at_ms: u64) {
        self.deadlines.insert(id, at_ms);
    }

    pub(super) fn cancel(&mut self, id: &TimerId) {
        self.deadlines.remove(id);
    }

    /// Returns the earliest deadline, or `None` if no timer is set.
    pub(super) fn next_ms(&self) -> Option<u64> {
        self.deadlines.values().copied().min()
    }

    /// Removes and returns the due timers, earliest first.
    pub(super) fn take_due(&mut self, now_ms: u64) -> Vec<TimerId> {
        // If the clock was set back, move the deadlines too, so that the remaining delays stay the same.
        let back_ms = self.last_clock_ms.saturating_sub(now_ms);
        self.last_clock_ms = now_ms;
        for at_ms in self.deadlines.values_mut() {
            *at_ms = at_ms.saturating_sub(back_ms);
        }
        let mut due: Vec<_> = self.deadlines.extract_if(|_, at_ms| *at_ms <= now_ms).collect();
        due.sort_by_key(|&(id, at_ms)| (at_ms, id));
        due.into_iter().map(|(id, _)| id).collect()
    }
}

/// Returns whether a timer due at `at_ms` is so late that the computer must have been asleep.
pub(super) fn is_overdue_from_sleep(at_ms: u64, now_ms: u64) -> bool {
    now_ms.saturating_sub(at_ms) > SLEEP_MS
}

#[cfg(test)]
mod tests {
    use conclave_conversation::engine::RequestId;

    use super::*;

    fn id(number: u64) -> TimerId {
        TimerId::SendWait(RequestId(number))
    }

    fn set(deadlines: &[u64]) -> Timers {
        let mut timers = Timers::default();
        for (number, at_ms) in (0..).zip(deadlines) {
            timers.set(id(number), *at_ms);
        }
        timers
    }

    // CONV-N02
    #[test]
    fn overdue_timers_fire_once_and_in_deadline_order() {
        let mut timers = set(&[3_000, 1_000, 2_000]);
        assert_eq!(timers.next_ms(), Some(1_000));
        assert_eq!(timers.take_due(999), []);
        assert_eq!(timers.take_due(3_600_000), [id(1), id(2), id(0)]);
        assert_eq!(timers.take_due(3_600_000), []);
        // A timer that is set after the overdue ones have fired still fires at its own deadline.
        timers.set(id(1), 3_602_000);
        assert_eq!(timers.take_due(3_601_999), []);
        assert_eq!(timers.take_due(3_602_000), [id(1)]);
        assert_eq!(timers.next_ms(), None);
    }

    // CONV-N02
    #[test]
    fn frequent_polling_does_not_fire_a_timer_before_its_deadline() {
        let mut timers = set(&[1_000]);
        for now_ms in (0..1_000).step_by(10) {
            assert_eq!(timers.take_due(now_ms), []);
        }
        assert_eq!(timers.take_due(1_000), [id(0)]);
    }

    #[test]
    fn setting_a_timer_again_replaces_its_deadline_and_cancelling_removes_it() {
        let mut timers = set(&[1_000, 1_500]);
        timers.set(id(0), 2_000);
        timers.cancel(&id(1));
        assert_eq!(timers.next_ms(), Some(2_000));
        assert_eq!(timers.take_due(1_999), []);
        assert_eq!(timers.take_due(2_000), [id(0)]);
    }

    // CONV-N02
    #[test]
    fn setting_the_clock_back_does_not_delay_a_timer() {
        let mut timers = Timers::default();
        assert_eq!(timers.take_due(10_000_000), []);
        timers.set(id(0), 10_001_000);
        assert_eq!(timers.take_due(4_000_000), []);
        assert_eq!(timers.next_ms(), Some(4_001_000));
        assert_eq!(timers.take_due(4_001_000), [id(0)]);
    }

    #[test]
    fn timer_throttling_in_a_hidden_page_is_not_mistaken_for_system_sleep() {
        assert!(!is_overdue_from_sleep(1_000, 61_000));
        assert!(is_overdue_from_sleep(1_000, 3_600_000));
    }
}
