//! Builds the WebAssembly modules and their JavaScript into `target/`. See docs/decisions/0001-worker-build.md.
//!
//! All tools come from package registries. The steps are:
//!
//! 1. cargo compiles the crate ([`wasm`]);
//! 2. `wasm-bindgen-cli-support`, linked into xtask, generates the JavaScript glue;
//! 3. [`glue`] patches it to guard the instance (worker only);
//! 4. binaryen's `wasm-opt` shrinks the module;
//! 5. [`worker`] adds the JavaScript entry point and bundles the scripts.

mod glue;
pub(crate) mod test_program;
mod wasm;
mod worker;

pub(crate) use wasm::{Bindings, WasmCrate, optimise};
pub(crate) use worker::worker;
