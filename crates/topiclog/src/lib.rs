#![forbid(unsafe_code)]
//! The backend's logic: the sequencer, the topic shards, publishing, reads and subscriptions.
//!
//! *The contract* is XMTP's Backend API contract. `docs/specifications.md` links to it and explains ids such
//! as API-220.
//!
//! The code is single-threaded, async and generic over a [`platform::Platform`], so it runs both on
//! Cloudflare and in the simulation.
//!
//! - [`platform`]: the traits that a runtime must implement;
//! - [`configuration`]: the operator's settings and their published form;
//! - [`resource_budgets`]: the limits on storage and memory;
//! - [`backend`]: handles each RPC in the Worker by calling the Durable Objects. Start here;
//! - [`isolate_state`]: the state that a process keeps between requests;
//! - `callers`: the part of that state that meters and checks callers;
//! - [`session`]: a client's stream, which the Worker serves over message streams to the shards;
//! - [`shard`]: the object that stores topics and orders their envelopes;
//! - [`RetentionEpoch`]: decides which of a conversation's expired envelopes a shard retains;
//! - [`archive`]: stores old envelope bodies outside their shard;
//! - [`files`]: stores the files that clients attach to their posts;
//! - [`sequencer`]: the object that allocates sequence ids;
//! - `push_dispatcher`: the object that sends push notifications;
//! - [`host`]: runs an object, and backs up and restores its database;
//! - [`command`]: the operator's commands;
//! - [`reshard`]: the stages of adding shards to a deployment;
//! - [`activity_metrics`]: counts events for the metrics;
//! - [`routing`]: maps topics to shards;
//! - [`shard_count_redirect`]: corrects a Worker that assumes the wrong shard count;
//! - [`deployment_record`]: the deployment's identifier, shard count and Router instance;
//! - [`shard_placement`]: selects the shards for a publish;
//! - `identity_storage_keys`: the storage keys for handles and identifiers;
//! - `oversized_read`: the errors for a read that is too large;
//! - [`call_result`]: the encoding of an object's reply to a call.

pub mod activity_metrics;
pub mod archive;
pub mod backend;
pub mod call_result;
mod callers;
pub mod command;
pub mod configuration;
pub mod deployment_record;
mod envelope_meta;
pub mod files;
mod grpc_status;
pub mod host;
mod hybrid_clock;
mod identity_storage_keys;
pub mod isolate_state;
pub mod migration;
mod oversized_read;
pub mod platform;
mod push_dispatcher;
pub mod reshard;
pub mod resource_budgets;
mod retention_epoch;
pub mod routing;
pub mod sequencer;
pub mod session;
pub mod shard;
pub mod shard_count_redirect;
pub mod shard_placement;

pub use backend::{Backend, CallContext, UnaryResponse};
pub use conclave_envelope::limits::TRANSPORT_CEILING_BYTES;
pub use configuration::Configuration;
pub use grpc_status::busy_error;
pub use isolate_state::IsolateState;
pub use retention_epoch::RetentionEpoch;
pub use sequencer::Sequencer;
pub use session::{RequestSender, ShardLinks, StreamSession};
pub use shard::Shard;

/// The version that this build reports to clients.
pub const SERVER_VERSION: &str = env!("CARGO_PKG_VERSION");
