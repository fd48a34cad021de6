//! Prevents a panic from terminating the isolate.
//!
//! The `worker` crate installs a panic hook that calls the runtime's `abortIsolate`. That terminates the app
//! that shares the isolate, and in a self-hosted workerd the whole process. `edge/js/wasm_instance.js`
//! replaces only the WebAssembly instance instead (decision 0001).
//!
//! `worker` also registers `abortIsolate` as wasm-bindgen's abort handler. That handler runs only in builds
//! whose panics unwind, and ours do not.

use wasm_bindgen::prelude::wasm_bindgen;
use worker::console_error;

/// Replaces the `worker` crate's panic hook with one that only logs. Must be called for each new WebAssembly
/// instance.
///
/// This is not a start function, because wasm-bindgen does not guarantee that it would run after `worker`'s
/// start function.
#[wasm_bindgen(js_name = logPanics)]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub fn log_panics() {
    std::panic::set_hook(Box::new(|panic| console_error!("Rust panic: {panic}")));
}
