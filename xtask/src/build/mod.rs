//! Builds everything into `target/`, with tools from package registries. Start at [`parts()`]. Each part has a module.
//!
//! A WebAssembly module takes these steps (docs/decisions/0001-worker-build.md):
//!
//! 1. cargo compiles the crate ([`wasm`]);
//! 2. `wasm-bindgen-cli-support`, linked into xtask, generates the JavaScript glue;
//! 3. [`glue`] patches it to guard the instance (worker only);
//! 4. binaryen's `wasm-opt` shrinks the module (release builds only).

mod agent;
mod client;
mod descriptors;
pub(crate) mod gateway;
mod glue;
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
pub(crate) use wasm::WasmCrate;

/// Makes a cargo command reuse the macros that other commands in its profile compiled. See `xtask/features`.
const COMMON_FEATURES: &str = "--package=xtask-features";

/// The large crates that the profile `dev` optimises. Only runs of many seeds need that, and it triples their compile time.
const SIMULATED: [&str; 3] = ["conclave-conversation", "conclave-topiclog", "conclave-sim"];

/// Arguments for cargo that change one `setting` of those crates, such as `opt-level=0`.
pub(crate) fn for_simulated_crates(setting: &str) -> [String; 3] {
    SIMULATED.map(|name| format!("--config=profile.dev.package.{name}.{setting}"))
}
