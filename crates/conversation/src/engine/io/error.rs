//! The engine's errors: failures to send, acknowledge or open, and fatal errors.

use conclave_crypto::{AgentId, MessageId, WireVersion};

use crate::values::PostId;

pub use crate::store::Corruption;
use crate::store::Unreadable;

/// Why a send failed. Nothing was stored or sent, except with [`DeliveryPending`](Self::DeliveryPending) and
/// [`Forgotten`](Self::Forgotten).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The membership does not contain the local agent's card.
    #[error("the local agent is not a member")]
    NotAMember,
    /// The conversation's stored membership differs from the resolved one.
    #[error("the conversation has another membership than the resolved one")]
    MembershipDiffers,
    /// The owner blocked the other agent, or a member of a group that has not begun.
    #[error("the agent {agent_id} is blocked")]
    Blocked {
        /// The blocked agent.
        agent_id: AgentId,
    },
    /// The owner has [forgotten](super::Input::Forget) the conversation. The other member may have a post that was stored before.
    #[error("the conversation with this agent was forgotten, and can never go on")]
    Forgotten,
    /// The Router was not reached in time.
    #[error("the Router was not reached")]
    NetworkUnavailable,
    /// The post's intent is stored, but the Router is not accepting its envelopes. The post will go out later, even
    /// after a restart. Sending it again would create a second post.
    #[error("the post {post_id} is recorded and goes out when the Router is reached")]
    DeliveryPending {
        /// The post.
        post_id: PostId,
    },
    /// The local agent already has a post with this id and a different content or conversation.
    #[error("the post {post_id} exists with another content or address")]
    PostDiffers {
        /// The post.
        post_id: PostId,
    },
    /// The conversation has a post with this key and a different content.
    #[error("the key belongs to the post {post_id}, which has another content")]
    KeyTaken {
        /// The post.
        post_id: PostId,
    },
    /// Too many sends are unfinished.
    #[error("too many posts are unfinished")]
    TooManyUnfinished,
    /// The proposal cannot be sealed, because a member's key is not a curve point.
    #[error("the message cannot be sealed to every member")]
    NotSealable,
    /// A lazy engine has refused the rows of the conversation, or of the direct conversation with a member.
    #[error(transparent)]
    Unloadable(OpenError),
    /// The engine stopped.
    #[error("the engine stopped: {0}")]
    Stopped(Fatal),
}

/// Why an acknowledgment was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcknowledgeError {
    /// No delivery has this token.
    #[error("no delivery has this token")]
    UnknownDelivery,
}

/// Why an engine stopped permanently.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fatal {
    /// The Router's answer to an envelope breaks its contract. The envelope stays pending.
    #[error("the Router broke its contract on {outbound_id}: {what}")]
    RouterContract {
        /// The envelope.
        outbound_id: MessageId,
        /// The violation.
        what: RouterFault,
    },
    /// A value that this engine signed or stored does not verify.
    #[error("a value of our own does not verify: {0}")]
    OwnValue(String),
    /// A lazy engine cannot read its store, or has refused a row that it cannot do without.
    #[error(transparent)]
    Unloadable(OpenError),
    /// Another endpoint uses the agent's key. The step's transition records this, so that the store stays closed.
    #[error(
        "this agent's key signed a post that this store does not have: a copy of the store is in use elsewhere, or this store is an old copy. It must not sign again"
    )]
    KeyUsedElsewhere,
}

/// How a Router's answer breaks its contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RouterFault {
    /// The accepted digest does not match the bytes sent.
    #[error("it accepted other bytes")]
    OtherDigest,
    /// An unexpected Router instance accepted the message.
    #[error("another instance accepted it")]
    OtherInstance,
    /// The Router answered an `initial` send with "retry identity unknown".
    #[error("it has no retry identity for an initial")]
    IdentityUnknownToInitial,
    /// The Router reported a conflict for a `retry` of exactly the stored bytes.
    #[error("it holds other bytes under this id")]
    ConflictToRetry,
    /// The Router rejected the message as invalid.
    #[error("it refuses the message")]
    MessageInvalid,
}

/// Why an engine cannot be opened over a store. Nothing is repaired, skipped or deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// The key does not match the card, or the store belongs to another agent or card.
    #[error("identity: {0}")]
    Identity(&'static str),
    /// An earlier engine stopped with [`Fatal::KeyUsedElsewhere`].
    #[error("{}", Fatal::KeyUsedElsewhere)]
    KeyUsedElsewhere,
    /// A stored row is malformed, its columns do not match its value, or its value does not verify.
    #[error(transparent)]
    Corrupt(#[from] Corruption),
    /// The database of a lazy engine has failed.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// A pending envelope was signed under a version that is no longer live: `outbox-too-old`.
    #[error("the pending envelope {outbound_id} was signed under the retired version {version}")]
    OutboxTooOld {
        /// The envelope.
        outbound_id: MessageId,
        /// Its version.
        version: WireVersion,
    },
}
