//! What the protocol tells the other parts about a step. They read it when the step ends.

use conclave_crypto::AgentId;

use crate::values::PostId;

/// Something that happened in one conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fact {
    /// A post was locked at the head.
    Locked,
    /// The post of this author with this id was certified.
    Certified(AgentId, PostId),
    /// The local agent queued a proposal, signature or vote that it never made before.
    Made,
    /// The members may never get what was sent so far: a recovery began, or the topic changed.
    Lost,
}
