//! Keeps a conversation that crashes the process, for example by exhausting its memory, from causing a crash
//! loop.
//!
//! Each scheduled load attempt is first counted in the store (`LoadSchedule::tries`), and the count is
//! cleared once the conversation has run for a while. A conversation with several uncleared attempts is a
//! *suspect*. After too many, or if its rows are corrupt, it is *quarantined*: it is not scheduled again for
//! a day.

use crate::engine::io::timing::DAY_MS;
use crate::store::rows::LoadSchedule;

/// The number of load attempts after which a conversation is suspected of crashing the process.
const TRUSTED_TRIES_MAX: u32 = 2;

/// The number of load attempts after which a conversation is quarantined.
const TRIES_MAX: u32 = 5;

/// What to do with a conversation that is due and has been given a slot.
pub(super) enum LoadDecision {
    /// Load it on the next tick.
    Load,
    /// Leave the conversation in the queue, because it is suspected of crashing the process and another such
    /// conversation is already loaded.
    Postpone,
    /// Quarantine it.
    Quarantine,
}

/// Allows only one conversation that is suspected of crashing the process to be loaded at a time, so that the
/// next crash identifies the culprit.
pub(super) struct CrashSuspectGate {
    is_occupied: bool,
}

impl CrashSuspectGate {
    /// Creates the gate for one round of scheduled loads. `is_occupied` indicates whether a conversation that
    /// is suspected of crashing the process is already loaded.
    pub(super) fn new(is_occupied: bool) -> Self {
        CrashSuspectGate { is_occupied }
    }

    /// Decides whether to load a conversation. `tries` includes the attempt that is about to start.
    pub(super) fn decide_load(&mut self, tries: u32) -> LoadDecision {
        if tries > TRIES_MAX {
            LoadDecision::Quarantine
        } else if !is_crash_suspect(tries) {
            LoadDecision::Load
        } else if self.is_occupied {
            LoadDecision::Postpone
        } else {
            self.is_occupied = true;
            LoadDecision::Load
        }
    }
}

/// Returns whether a conversation with this many load attempts may be the cause of the recent crashes.
pub(super) fn is_crash_suspect(tries: u32) -> bool {
    tries > TRUSTED_TRIES_MAX
}

/// Returns the schedule of a conversation that is quarantined now: it gets one more attempt in a day.
pub(super) fn retry_schedule(now_ms: u64) -> LoadSchedule {
    LoadSchedule {
        at_ms: now_ms + DAY_MS,
        since_ms: now_ms,
        tries: TRIES_MAX - 1,
    }
}
