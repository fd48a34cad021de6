//! The browser library's WebAssembly module, which connects the conversation engine to IndexedDB and the
//! network.
//!
//! | module | purpose |
//! | - | - |
//! | `exports` | the functions that JavaScript calls; `ts/` builds the public API on them |
//! | `verifier` | verifies an exported history without an endpoint |
//! | `endpoint` | the event loop that connects the engine, the store and the deployment |
//! | `store` | one IndexedDB database per agent |
//! | `transport` | typed RPC calls, the subscription, and publishing |
//! | `failure`, `error_codes` | the errors passed to JavaScript |
//! | `event_observer`, `events` | the events sent to JavaScript |
//! | `platform` | the browser's clock, randomness and tasks |
//!
//! The conversation rules are implemented in the engine, and the wire protocol in `ts/backend/transport`.

// Never discard an error silently: either report it, or justify ignoring it in the `reason` of an `expect`
// attribute.
#![warn(clippy::let_underscore_must_use)]

mod endpoint;
mod error_codes;
mod event_observer;
mod events;
mod exports;
mod failure;
mod platform;
#[cfg(test)]
mod public_types_tests;
mod store;
mod transport;
mod verifier;

pub use endpoint::{EarlyReadHandle, EndpointHandle, OpenOptions};
pub use event_observer::Observer;
pub use exports::{inspect, open, roll_back_migration};
pub use failure::Failure;
#[cfg(feature = "store-suite")]
pub use store::test_suite::{act_as_next_release, run_store_suite_case, store_suite_cases};
pub use transport::Transport;
pub use verifier::HistoryVerifier;
