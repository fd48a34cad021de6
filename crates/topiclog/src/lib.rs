#![forbid(unsafe_code)]
//! The backend: the sequencer, the topic shards, publish, reads and subscriptions.
//!
//! *The contract* is XMTP's Backend API contract. `docs/specifications.md` links it, and explains ids such as API-220.
//!
//! The code is single-threaded, async and generic over a [`platform::Platform`], so it runs both on Cloudflare and in
//! the simulation.
//!
//! - [`platform`]: the traits that a runtime must implement;
//! - [`configuration`]: the operator's settings and their published form;
//! - [`budgets`]: the limits on storage and memory;
//! - [`backend`]: handles each RPC in the Worker by calling the objects. Start here;
//! - [`chains`], [`chain_routes`]: the interface for wallet checks, and the nodes of each chain;
//! - [`isolate`]: the state that a process keeps between requests;
//! - `callers`: the part of that state that counts and checks callers;
//! - [`evm`]: verifies wallet signatures on the nodes of EVM chains;
//! - [`session`]: a client's stream, run by the Worker over message streams to the shards;
//! - [`shard`]: the object that stores and orders topics;
//! - [`Epoch`]: decides which expired envelopes of a conversation a shard keeps;
//! - [`archive`]: stores old bodies outside their shard;
//! - [`files`]: stores the files that clients attach to their posts;
//! - [`sequencer`]: the object that allocates sequence ids;
//! - `dispatcher`: the object that sends push notifications;
//! - [`host`]: runs an object, and backs up and restores its database; [`command`]: the operator's commands;
//! - [`reshard`]: the stages in which a deployment gets more shards;
//! - [`activity`]: counts events for the metrics;
//! - [`routing`]: maps topics to shards; [`moved`]: corrects a Worker that assumes the wrong number of them;
//! - [`deployment_record`]: the identifier, the shard count and the Router instance;
//! - [`placement`]: selects the shards for a publish;
//! - `keys`: the keys for handles and identifiers;
//! - `oversize`: the errors for a read that is too large;
//! - [`answer`]: how objects answer calls.

pub mod activity;
pub mod answer;
pub mod archive;
pub mod backend;
pub mod budgets;
mod callers;
pub mod chain_routes;
pub mod chains;
pub mod command;
pub mod configuration;
pub mod deployment_record;
mod dispatcher;
mod epoch;
pub mod evm;
pub mod files;
pub mod host;
pub mod isolate;
mod keys;
mod meta;
pub mod moved;
mod oversize;
pub mod placement;
pub mod platform;
pub mod reshard;
pub mod routing;
pub mod sequencer;
pub mod session;
pub mod shard;
mod status;
pub mod storage;
mod timeline;

pub use backend::{Backend, CallContext, Reply};
pub use conclave_envelope::limits::TRANSPORT_CEILING_BYTES;
pub use configuration::Configuration;
pub use epoch::Epoch;
pub use isolate::Isolate;
pub use sequencer::Sequencer;
pub use session::{Requests, ShardLinks, StreamSession};
pub use shard::Shard;
pub use status::busy;

/// The version of this build, as published.
pub const SERVER_VERSION: &str = env!("CARGO_PKG_VERSION");
