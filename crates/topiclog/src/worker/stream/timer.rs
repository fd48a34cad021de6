//! A timer that a session can store in a field and poll.

use std::pin::Pin;

use crate::platform::Platform;

pub(super) type Timer = Pin<Box<dyn Future<Output = ()>>>;

pub(super) fn start_timer<P: Platform>(platform: &P, milliseconds: u32) -> Timer {
    let platform = platform.clone();
    Box::pin(async move { platform.delay(milliseconds).await })
}
