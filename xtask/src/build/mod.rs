//! Builds everything into `target/`, with tools from package registries. Start at [`parts()`]. Each part has
//! a module.
//!
//! A WebAssembly module takes these steps (docs/decisions/0001-worker-build-and-panic-recovery.md):
//!
//! 1. cargo compiles the crate ([`wasm`]);
//! 2. `wasm-bindgen-cli-support`, linked into xtask, generates the JavaScript glue;
//! 3. [`glue`] patches it to guard the instance (worker only);
//! 4. binaryen's `wasm-opt` shrinks the module (release builds only).

mod agent;
mod client;
pub(crate) mod gateway;
mod glue;
mod npm_package;
mod options;
mod parts;
mod reference;
pub(crate) mod site;
mod store_suite;
pub(crate) mod test_program;
mod wasm;
mod worker;

pub(crate) use options::Options;
pub(crate) use parts::{is_building, parts};

/// Makes a cargo command reuse the macros that other commands in its profile compiled. See `xtask/features`.
const COMMON_FEATURES: &str = "--package=xtask-features";

/// Makes a cargo command compile the engine in a third of the time. Only runs of many seeds need it
/// optimised.
pub(crate) const UNOPTIMISED_ENGINE: &str = "--config=profile.dev.package.conclave-conversation.opt-level=0";
