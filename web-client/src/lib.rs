//! The browser library's WebAssembly module: connects the conversation engine to IndexedDB and the network.
//!
//! | module | what it is for |
//! | - | - |
//! | `exports` | the functions that JavaScript calls; `ts/` builds the public API on them |
//! | `verifier` | verifies an exported history without an endpoint |
//! | `endpoint` | the loop between the engine, the store and the deployment |
//! | `store` | one IndexedDB database per agent |
//! | `transport` | typed calls, the feed, publishing |
//! | `failure`, `codes` | the errors passed to JavaScript |
//! | `observer`, `events` | the events sent to JavaScript |
//! | `platform` | the browser's clock, randomness and tasks |
//!
//! The rules of a conversation are in the engine. The wire protocol is in `ts/backend/transport`.

// No error is dropped in silence: report it, or name it as the reason of an `expect` attribute.
#![warn(clippy::let_underscore_must_use)]

mod codes;
mod endpoint;
mod events;
mod exports;
mod failure;
mod observer;
mod platform;
#[cfg(test)]
mod public_types_tests;
mod store;
mod transport;
mod verifier;

pub use endpoint::{EarlyHandle, Handle, OpenOptions};
pub use exports::{inspect, open, restore};
pub use failure::Failure;
pub use observer::Observer;
#[cfg(feature = "store-suite")]
pub use store::suite::{act_as_next_release, run_store_suite_case, store_suite_cases};
pub use transport::Transport;
pub use verifier::Verifier;
