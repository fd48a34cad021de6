//! Reads the first post of a pending invitation before the owner accepts it.

use super::watched::Watched;
use crate::binding::TopicContent;
use crate::engine::io::Local;
use crate::values::{DirectPacket, Plaintext, PostIntent};

/// Returns the post in `data`, if that is the envelope in which the invitation's beginner proposes it.
pub(crate) fn first_post(watched: &Watched, data: &[u8], local: &Local) -> Option<PostIntent> {
    let content = watched.keys()?.open(data).ok()?;
    let TopicContent::Messages(messages) = TopicContent::parse(&content).ok()? else {
        return None;
    };
    // A GENESIS proposal shares its envelope with nothing.
    let outer = messages
        .first()?
        .open(watched.membership(), &local.card, &local.key, &local.live)
        .ok()?;
    let Plaintext::Packet(DirectPacket::ActionProposal(proposal)) = outer.plaintext else {
        return None;
    };
    let intent = proposal.action.post_intent();
    let beginner = watched.row().beginner_agent_id;
    (outer.sender == beginner && intent.author_agent_id == beginner).then(|| intent.clone())
}
