//! Builds everything into `target/`, using tools from package registries. The entry point is [`parts()`], and
//! each part has its own module.
//!
//! A WebAssembly module is built in these steps (docs/decisions/0001-worker-build-and-panic-recovery.md):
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

/// A cargo argument that lets commands with the same profile share their compiled procedural macros. See
/// `xtask/features`.
const COMMON_FEATURES: &str = "--package=xtask-features";

/// A cargo argument that compiles the conversation engine without optimisation, which takes a third of the
/// time. The engine needs optimising only for test runs that use many random seeds.
pub(crate) const UNOPTIMISED_ENGINE: &str = "--config=profile.dev.package.conclave-conversation.opt-level=0";
