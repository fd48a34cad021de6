//! Keeps a panic from ending the isolate.
//!
//! The crate `worker` installs a panic hook that calls the runtime's `abortIsolate`. That ends the app that shares the isolate, and in a
//! self-hosted workerd the whole process. `edge/js/instance.js` replaces only the instance (decision 0001).
//!
//! `worker` also gives `abortIsolate` to wasm-bindgen as its abort handler. That runs only in a build whose panics unwind, which ours do not.

use wasm_bindgen::prelude::wasm_bindgen;
use worker::console_error;

/// Replaces the hook of `worker` with one that only logs. Call it for each new instance.
///
/// This is no start function, because wasm-bindgen does not promise to run it after that of `worker`.
#[wasm_bindgen(js_name = logPanics)]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub fn log_panics() {
    std::panic::set_hook(Box::new(|panic| console_error!("Rust panic: {panic}")));
}
