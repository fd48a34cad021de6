//! The engine's errors: failures to send, acknowledge or open, and fatal errors.

use conclave_crypto::{AgentId, MessageId, WireVersion};

use crate::values::PostId;

pub use crate::store::CorruptRowError;
use crate::store::ReadError;

/// Why a send failed. Nothing was stored or sent, except with [`DeliveryPending`](Self::DeliveryPending) and
/// [`Forgotten`](Self::Forgotten).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The membership does not contain the local agent's card.
    #[error("the local agent is not a member")]
    NotAMember,
    /// The conversation's stored membership differs from the one resolved for this send.
    #[error("the stored membership differs from the resolved one")]
    MembershipDiffers,
    /// The host has blocked the recipient, or a member of a group conversation that has not started yet.
    #[error("the agent {agent_id} is blocked")]
    Blocked {
        /// The blocked agent.
        agent_id: AgentId,
    },
    /// The host has [forgotten](super::Input::Forget) (permanently deleted) the conversation. If the post was
    /// stored before that, the other member may have received it.
    #[error("the conversation with this agent was forgotten and cannot be resumed")]
    Forgotten,
    /// The Router could not be reached before the timeout.
    #[error("the Router is unreachable")]
    NetworkUnavailable,
    /// The post's intent is stored, but the Router is not accepting its envelopes. The post will be sent
    /// later, even after a restart, so sending it again would create a duplicate.
    #[error("the post {post_id} is stored and will be sent once the Router is reachable")]
    DeliveryPending {
        /// The id of the pending post.
        post_id: PostId,
    },
    /// The local agent already has a post with this id, but with different content or in a different
    /// conversation.
    #[error("the post {post_id} already exists with different content or a different address")]
    PostDiffers {
        /// The id of the conflicting post.
        post_id: PostId,
    },
    /// The conversation already has a post with this idempotency key, but with different content.
    #[error("the key is already used by the post {post_id}, which has different content")]
    KeyTaken {
        /// The id of the existing post.
        post_id: PostId,
    },
    /// Too many sends are still pending.
    #[error("too many posts are unfinished")]
    TooManyUnfinished,
    /// The proposal cannot be sealed (encrypted to the members), because a member's key is not a valid curve
    /// point.
    #[error("the message cannot be encrypted to every member")]
    NotSealable,
    /// A lazy engine rejected the stored rows of the conversation, or of the direct conversation with one of
    /// its members.
    #[error(transparent)]
    Unloadable(OpenError),
    /// The engine has stopped permanently.
    #[error("the engine stopped: {0}")]
    Stopped(FatalError),
}

/// Why the acknowledgment of a delivery was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcknowledgeError {
    /// No delivery has this token.
    #[error("no delivery has this token")]
    UnknownDelivery,
}

/// Why an engine stopped permanently.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FatalError {
    /// The Router's response to a publish violates its contract. The envelope stays pending.
    #[error("the Router violated the protocol for {outbound_id}: {what}")]
    RouterContract {
        /// The id of the affected outbound envelope.
        outbound_id: MessageId,
        /// How the Router violated its contract.
        what: RouterFault,
    },
    /// A value that this engine signed or stored failed verification.
    #[error("a local value failed verification: {0}")]
    InvalidOwnValue(String),
    /// A lazy engine cannot read its store, or has rejected a row that it cannot run without.
    #[error(transparent)]
    Unloadable(OpenError),
    /// Another endpoint is using the agent's key. The engine records this in the store before it stops, so
    /// that the store can never be opened again.
    #[error(
        "this agent's key signed a post that is missing from this store: either a copy of the store is in \
         use elsewhere, or this store is an old copy. It must not sign again"
    )]
    KeyUsedElsewhere,
}

/// The way in which a Router's response violates its contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RouterFault {
    /// The accepted digest does not match the bytes sent.
    #[error("it accepted different bytes")]
    OtherDigest,
    /// An unexpected Router instance accepted the message.
    #[error("another instance accepted it")]
    OtherInstance,
    /// The Router reported that it does not recognise a retry, although the message was sent as a first
    /// attempt (in `initial` mode).
    #[error("it reported an unknown retry identity for an initial send")]
    IdentityUnknownToInitial,
    /// The Router reported an idempotency conflict for a retry, although the retry contained exactly the same
    /// bytes as the original.
    #[error("it holds different bytes under this id")]
    ConflictToRetry,
    /// The Router rejected the message as invalid.
    #[error("it rejected the message as invalid")]
    MessageInvalid,
}

/// Why an engine cannot be opened on a store. The engine never repairs, skips or deletes invalid rows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// The key does not match the agent card, or the store belongs to a different agent or agent card.
    #[error("identity: {0}")]
    Identity(&'static str),
    /// An earlier engine stopped with [`FatalError::KeyUsedElsewhere`].
    #[error("{}", FatalError::KeyUsedElsewhere)]
    KeyUsedElsewhere,
    /// A stored row is malformed, its columns do not match its value, or its value fails verification.
    #[error(transparent)]
    Corrupt(#[from] CorruptRowError),
    /// A lazy engine could not read from its database.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    /// An envelope in the outbox was signed under a wire version that is no longer accepted for sending
    /// (`outbox-too-old`).
    #[error("the pending envelope {outbound_id} was signed under the retired version {version}")]
    OutboxTooOld {
        /// The id of the pending envelope.
        outbound_id: MessageId,
        /// The retired wire version under which the envelope was signed.
        version: WireVersion,
    },
}
