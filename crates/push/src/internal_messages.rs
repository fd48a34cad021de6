//! The messages exchanged between the Worker, the Dispatcher and the shards. Every call is idempotent.

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::Subscription;
use prost::Message;

use crate::{event::PushEvent, target::PushTarget};

/// A push recipient's id, with the proof that the caller registered that recipient.
#[derive(Clone, PartialEq, Message)]
pub struct RecipientAuth {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) id: Bytes,
    /// The SHA-256 hash of the recipient's secret. The secret itself never leaves the Worker.
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) secret_hash: Bytes,
}

/// The caller whose limits a request counts against.
#[derive(Clone, PartialEq, Message)]
pub struct ChargedCaller {
    /// The caller's account id, in text form.
    #[prost(string, tag = "1")]
    pub account: String,
    /// Whether the operator has exempted the caller from limits.
    #[prost(bool, tag = "2")]
    pub is_exempt: bool,
}

/// A validated Register request, for either a webhook or Web Push.
#[derive(Clone, PartialEq, Message)]
pub struct RecipientRegistration {
    /// Where to send the recipient's pushes. Always `Some`.
    #[prost(oneof = "PushTarget", tags = "1, 2")]
    pub target: Option<PushTarget>,
    /// The recipient to register, and the proof of ownership.
    #[prost(message, required, tag = "3")]
    pub owner: RecipientAuth,
    /// The caller whose limits the request counts against.
    #[prost(message, required, tag = "4")]
    pub payer: ChargedCaller,
    /// The id of the agent that the caller has proved to be, or empty if it sent no proof.
    #[prost(bytes = "bytes", tag = "5")]
    pub agent: Bytes,
}

/// The validated additions and removals of an UpdateSubscriptions request.
#[derive(Clone, PartialEq, Message)]
pub struct SubscriptionChanges {
    #[prost(message, repeated, tag = "1")]
    pub(crate) adds: Vec<Subscription>,
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) removes: Vec<Bytes>,
}

/// A validated UpdateSubscriptions request.
#[derive(Clone, PartialEq, Message)]
pub struct SubscriptionUpdate {
    /// The subscriptions to add and remove.
    #[prost(message, required, tag = "1")]
    pub changes: SubscriptionChanges,
    /// The recipient to update, and the proof of ownership.
    #[prost(message, required, tag = "2")]
    pub owner: RecipientAuth,
    /// The caller whose limits the request counts against.
    #[prost(message, required, tag = "3")]
    pub payer: ChargedCaller,
    /// The id of the agent that the caller has proved to be, or empty if it sent no proof.
    #[prost(bytes = "bytes", tag = "4")]
    pub agent: Bytes,
}

/// Topics that a shard should start or stop watching for envelopes that are eligible for a push.
#[derive(Clone, PartialEq, Message)]
pub struct WatchRequest {
    /// A version that increases with every subscription update. A shard ignores a request to stop watching a
    /// topic if a request with a later version has asked it to watch that topic.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// The topics, without duplicates.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub topics: Vec<Bytes>,
}

/// A shard's response to a request to start watching topics.
#[derive(Clone, PartialEq, Message)]
pub struct TopicHeads {
    /// The newest sequence id of each topic, or 0 if it has none. The shard will report every push-eligible
    /// envelope with a higher id.
    #[prost(uint64, repeated, tag = "1")]
    pub sequence_ids: Vec<u64>,
}

/// A batch of the oldest push-eligible envelopes in a shard's outbox, which the shard hands over to the
/// Dispatcher.
#[derive(Clone, PartialEq, Message)]
pub struct EventBatch {
    /// One event per envelope, ordered by sequence id.
    #[prost(message, repeated, tag = "1")]
    pub events: Vec<PushEvent>,
}
