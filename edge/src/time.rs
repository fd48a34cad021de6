//! The runtime's clock and timers.

use std::{pin::pin, time::Duration};

use futures_util::{
    FutureExt as _,
    future::{Either, select},
};
use worker::Delay;

/// The longest possible [`Delay`], about 25 days. A longer delay overflows and fires immediately.
const DELAY_MS_MAX: u32 = i32::MAX.unsigned_abs();

/// Returns the current time in milliseconds since the Unix epoch.
pub(crate) fn now_ms() -> u64 {
    js_sys::Date::now() as u64
}

/// Returns the current time in nanoseconds since the Unix epoch, with millisecond resolution.
pub(crate) fn now_ns() -> u64 {
    now_ms() * 1_000_000
}

/// Resolves after `milliseconds`. Dropping the future cancels the timer, so that a Durable Object can
/// hibernate.
pub(crate) fn delay(milliseconds: u32) -> impl Future<Output = ()> + Unpin {
    // `Delay` wakes the task that polled it first. `shared` wakes the task that polled last, as a future
    // must.
    Delay::from(Duration::from_millis(milliseconds.min(DELAY_MS_MAX).into())).shared()
}

/// Returns the result of `work`, or `None` if it takes longer than `milliseconds`.
pub(crate) async fn timeout<T>(milliseconds: u32, work: impl Future<Output = T>) -> Option<T> {
    match select(pin!(work), delay(milliseconds)).await {
        Either::Left((result, _)) => Some(result),
        Either::Right(_) => None,
    }
}
