//! Events that the protocol reports to the engine's other components, which read them at the end of each
//! step.

use conclave_crypto::AgentId;

use crate::values::PostId;

/// Something that happened in one conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProtocolEvent {
    /// A post was locked at the head.
    Locked,
    /// The post with this author and id was certified.
    Certified(AgentId, PostId),
    /// The local agent queued a new proposal, signature or vote, as opposed to a resend.
    NewMessage,
    /// The messages sent so far may never reach the members, because a recovery started or the topic changed.
    MessagesLost,
}
