//! Runs two pieces of work at the same time.

use std::{panic::resume_unwind, thread};

/// Runs `first` in a new thread and `second` in this one, and returns both results. A panic of either goes on
/// in the caller.
pub(crate) fn run_in_parallel<A: Send, B>(
    first: impl FnOnce() -> A + Send,
    second: impl FnOnce() -> B,
) -> (A, B) {
    thread::scope(|scope| {
        let running = scope.spawn(first);
        let second = second();
        (
            running.join().unwrap_or_else(|panic| resume_unwind(panic)),
            second,
        )
    })
}
