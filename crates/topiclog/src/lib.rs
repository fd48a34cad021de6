#![forbid(unsafe_code)]
//! The backend's logic: the sequencer, the topic shards, publishing, reads and subscriptions.
//!
//! *The contract* is XMTP's Backend API contract. `docs/specifications.md` links to it and explains ids such
//! as API-220.
//!
//! The code is single-threaded, async and generic over a [`platform::Platform`], so it runs both on
//! Cloudflare and in the simulation.
//!
//! The modules show where code runs:
//!
//! - [`worker`]: runs in the Worker. It checks each call, sends it to the objects and serves the streams.
//!   Start here;
//! - [`objects`]: runs in the Durable Objects, which hold all stored state;
//! - [`configuration`]: the operator's settings and their published form;
//! - [`messages`]: what the Worker and the objects exchange;
//! - [`platform`]: the traits that a runtime must implement.
//!
//! `worker` and `objects` never import each other, and each of the other modules imports only those listed
//! below it. `layering_check.rs` enforces this, and rejects import cycles between folders.

pub mod configuration;
#[cfg(test)]
mod layering_check;
pub mod messages;
pub mod objects;
pub mod platform;
pub mod worker;

pub use conclave_envelope::limits::TRANSPORT_CEILING_BYTES;
pub use configuration::Configuration;
pub use messages::grpc_status::busy_error;
pub use objects::shard::RetentionEpoch;
pub use worker::{
    isolate::IsolateState,
    rpc::{Backend, CallContext, UnaryResponse},
    stream::{RequestSender, ShardLinks, StreamSession},
};

/// The version that this build reports to clients.
pub const SERVER_VERSION: &str = env!("CARGO_PKG_VERSION");
