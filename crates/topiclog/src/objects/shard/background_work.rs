//! What the shard's background tasks share: a delay, a unit of time and a guard.

use std::cell::Cell;

/// The delay before the alarm retries unfinished work, in milliseconds.
pub(super) const RECOVERY_DELAY_MS: u64 = 5_000;

pub(super) const NS_PER_MS: u64 = 1_000_000;

/// A guard that clears a task's "running" flag on drop, so that the task can be restarted no matter how it
/// ended.
pub(super) struct RunningGuard<'a>(pub(super) &'a Cell<bool>);

impl Drop for RunningGuard<'_> {
    fn drop(&mut self) {
        self.0.set(false);
    }
}
