//! Wrappers for the browser's clock, randomness, JavaScript values and background tasks.

use conclave_crypto::Randomness;
use futures_channel::oneshot;
use futures_util::future::{FutureExt as _, Shared, select};
use serde::Serialize;
use wasm_bindgen::JsValue;

/// Converts a value to plain JavaScript objects. Goes through JSON, because parsing one string is cheaper
/// than calling into JavaScript for each field.
pub(crate) fn to_js(value: &impl Serialize) -> JsValue {
    let json = serde_json::to_string(value).expect("our maps have strings as keys");
    js_sys::JSON::parse(&json).expect("serde_json writes valid JSON")
}

/// Sends `response` to a caller, or drops it if the caller is no longer waiting.
pub(crate) fn reply<T>(caller: oneshot::Sender<T>, response: T) {
    #[expect(clippy::let_underscore_must_use, reason = "the caller was cancelled")]
    let _ = caller.send(response);
}

/// Returns the current time in milliseconds since the Unix epoch, according to the browser's clock.
pub(crate) fn now_ms() -> u64 {
    // Positive and far below 2^53, so the conversion is exact.
    js_sys::Date::now() as u64
}

/// Random bytes from `crypto.getRandomValues`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BrowserRandomness;

impl Randomness for BrowserRandomness {
    fn fill(&mut self, bytes: &mut [u8]) {
        getrandom::fill(bytes).expect("every browser with Web Locks has Web Crypto");
    }
}

/// A group of background tasks. Dropping the scope cancels them, and none is polled again.
pub(crate) struct TaskScope {
    _alive: oneshot::Sender<()>,
    dropped: Shared<oneshot::Receiver<()>>,
}

impl TaskScope {
    pub(crate) fn new() -> Self {
        let (alive, dropped) = oneshot::channel();
        TaskScope {
            _alive: alive,
            dropped: dropped.shared(),
        }
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        // `select` polls its first argument first, so the task is never polled after the scope is dropped.
        wasm_bindgen_futures::spawn_local(select(self.dropped.clone(), task.boxed_local()).map(drop));
    }
}
