//! Typed RPC calls, the endpoint's subscription, and publishing.
//!
//! TypeScript performs the network I/O and decides what to retry, both for this module and for the `Backend`
//! client. Start at `ts/owner/wasm_core_transport.ts`.

mod call;
mod feed;
mod publish;
mod query;

pub use call::Transport;
pub(crate) use call::{CallError, ErrorKind};
pub(crate) use feed::{FeedEvent, FeedSubscription};
pub(crate) use publish::{failure_reason, publish};
pub(crate) use query::query;
