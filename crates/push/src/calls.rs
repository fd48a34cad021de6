//! The messages between the Worker, the Dispatcher and the shards. Every call is safe to run twice.

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::Subscription;
use prost::Message;

use crate::{event::Event, target::Target};

/// Names a recipient, and proves that the caller made it.
#[derive(Clone, PartialEq, Message)]
pub struct Owner {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) id: Bytes,
    /// SHA-256. The secret itself never leaves the Worker.
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) secret_hash: Bytes,
}

/// The caller whose limits a request counts against.
#[derive(Clone, PartialEq, Message)]
pub struct Payer {
    /// The text of its account.
    #[prost(string, tag = "1")]
    pub account: String,
    /// Whether the operator has lifted its limits.
    #[prost(bool, tag = "2")]
    pub is_exempt: bool,
}

/// A valid Register, of either channel.
#[derive(Clone, PartialEq, Message)]
pub struct Register {
    /// Always set.
    #[prost(oneof = "Target", tags = "1, 2")]
    pub target: Option<Target>,
    /// The recipient.
    #[prost(message, required, tag = "3")]
    pub owner: Owner,
    /// The caller.
    #[prost(message, required, tag = "4")]
    pub payer: Payer,
}

/// The valid changes of an UpdateSubscriptions.
#[derive(Clone, PartialEq, Message)]
pub struct Changes {
    #[prost(message, repeated, tag = "1")]
    pub(crate) adds: Vec<Subscription>,
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) removes: Vec<Bytes>,
}

/// A valid UpdateSubscriptions.
#[derive(Clone, PartialEq, Message)]
pub struct Update {
    /// What to add and remove.
    #[prost(message, required, tag = "1")]
    pub changes: Changes,
    /// The recipient.
    #[prost(message, required, tag = "2")]
    pub owner: Owner,
    /// The caller.
    #[prost(message, required, tag = "3")]
    pub payer: Payer,
}

/// Topics that a shard should begin or cease to watch for eligible envelopes.
#[derive(Clone, PartialEq, Message)]
pub struct Watch {
    /// Rises with every update. A shard ceases to watch a topic only if no later version has asked for it.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// Distinct topics.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub topics: Vec<Bytes>,
}

/// A shard's answer when it begins to watch.
#[derive(Clone, PartialEq, Message)]
pub struct Heads {
    /// The newest id of each topic, or 0. The shard reports every eligible envelope above it.
    #[prost(uint64, repeated, tag = "1")]
    pub sequence_ids: Vec<u64>,
}

/// The oldest eligible envelopes that a shard still lists.
#[derive(Clone, PartialEq, Message)]
pub struct HandOver {
    /// In the order of their ids.
    #[prost(message, repeated, tag = "1")]
    pub events: Vec<Event>,
}
