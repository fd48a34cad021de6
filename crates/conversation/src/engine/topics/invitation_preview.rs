//! Reads the first post of a pending invitation before the host accepts the invitation.

use super::watched_conversation::WatchedConversation;
use crate::binding::TopicContent;
use crate::engine::io::LocalAgent;
use crate::values::{DirectPacket, Plaintext, PostIntent};

/// Returns the first post of a pending invitation, if `data` is the envelope in which the conversation's
/// initiator proposes it.
pub(crate) fn first_post(
    watched: &WatchedConversation,
    data: &[u8],
    local: &LocalAgent,
) -> Option<PostIntent> {
    let content = watched.keys()?.open(data).ok()?;
    let TopicContent::Messages(messages) = TopicContent::parse(&content).ok()? else {
        return None;
    };
    // A GENESIS proposal is always the only message in its envelope.
    let outer = messages
        .first()?
        .open(watched.membership(), &local.card, &local.key, &local.live)
        .ok()?;
    let Plaintext::Packet(DirectPacket::ActionProposal(proposal)) = outer.plaintext else {
        return None;
    };
    let intent = proposal.action.post_intent();
    let initiator = watched.row().beginner_agent_id;
    (outer.sender == initiator && intent.author_agent_id == initiator).then(|| intent.clone())
}
