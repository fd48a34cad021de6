//! Runs two closures in parallel.

use std::{panic::resume_unwind, thread};

/// Runs `first` on a new thread and `second` on the current one, and returns both results. A panic in either
/// closure is propagated to the caller.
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
