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
//! - [`budgets`]: the limits on storage and memory;
//! - [`backend`]: handles each RPC in the Worker by calling the Durable Objects. Start here;
//! - [`chain_verifier`], [`chain_routes`]: the interface for wallet verification, and each blockchain's
//!   nodes;
//! - [`isolate`]: the state that a process keeps between requests;
//! - `callers`: the part of that state that meters and checks callers;
//! - [`evm`]: verifies wallet signatures against the nodes of EVM chains;
//! - [`session`]: a client's stream, which the Worker serves over message streams to the shards;
//! - [`shard`]: the object that stores topics and orders their envelopes;
//! - [`Epoch`]: decides which of a conversation's expired envelopes a shard retains;
//! - [`archive`]: stores old envelope bodies outside their shard;
//! - [`files`]: stores the files that clients attach to their posts;
//! - [`sequencer`]: the object that allocates sequence ids;
//! - `dispatcher`: the object that sends push notifications;
//! - [`host`]: runs an object, and backs up and restores its database;
//! - [`command`]: the operator's commands;
//! - [`reshard`]: the stages of adding shards to a deployment;
//! - [`activity_metrics`]: counts events for the metrics;
//! - [`routing`]: maps topics to shards;
//! - [`redirect`]: corrects a Worker that assumes the wrong shard count;
//! - [`deployment_record`]: the deployment's identifier, shard count and Router instance;
//! - [`shard_placement`]: selects the shards for a publish;
//! - `identity_storage_keys`: the storage keys for handles and identifiers;
//! - `oversized_read`: the errors for a read that is too large;
//! - [`call_result`]: the encoding of an object's reply to a call.

pub mod activity_metrics;
pub mod archive;
pub mod backend;
pub mod budgets;
pub mod call_result;
mod callers;
pub mod chain_routes;
pub mod chain_verifier;
pub mod command;
pub mod configuration;
pub mod deployment_record;
mod dispatcher;
mod envelope_meta;
mod epoch;
pub mod evm;
pub mod files;
pub mod host;
mod hybrid_clock;
mod identity_storage_keys;
pub mod isolate;
pub mod migration;
mod oversized_read;
pub mod platform;
pub mod redirect;
pub mod reshard;
pub mod routing;
pub mod sequencer;
pub mod session;
pub mod shard;
pub mod shard_placement;
mod status;

pub use backend::{Backend, CallContext, Reply};
pub use conclave_envelope::limits::TRANSPORT_CEILING_BYTES;
pub use configuration::Configuration;
pub use epoch::Epoch;
pub use isolate::IsolateState;
pub use sequencer::Sequencer;
pub use session::{RequestSender, ShardLinks, StreamSession};
pub use shard::Shard;
pub use status::busy_error;

/// The version that this build reports to clients.
pub const SERVER_VERSION: &str = env!("CARGO_PKG_VERSION");
