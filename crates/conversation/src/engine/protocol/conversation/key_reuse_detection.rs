//! Detects that another endpoint is using the local agent's key, as happens when a store is copied.
//!
//! The proof is a post that was signed with this key but is missing from this store. A local post is always
//! stored before it is signed and is never deleted, so replaying old messages cannot produce a false
//! positive. The signature is verified first, so another member cannot forge the proof.

use super::{Conversation, SharedState};
use crate::membership::Membership;
use crate::outer_message::OuterMessage;
use crate::values::{CatchUpItem, DirectPacket, Plaintext, PostIntent};
use crate::verification::VerifiedActionCertifiedRecord;

/// Returns whether a verified outer message proves that the local agent's key is in use elsewhere.
/// `conversation` is `None` if the conversation is not stored.
pub(crate) fn proves_key_used_elsewhere(
    outer: &OuterMessage,
    membership: &Membership,
    conversation: Option<&Conversation>,
    shared: &mut SharedState,
) -> bool {
    let id = membership.conversation_id();
    let local_id = shared.local_id;
    let is_foreign = |post: &PostIntent| {
        post.author_agent_id == local_id
            && post.conversation_id == *id
            && !conversation.is_some_and(|conversation| conversation.has_post(post))
    };
    let packet = match &outer.plaintext {
        Plaintext::Packet(packet) => packet,
        Plaintext::Notice(post) => return outer.sender == local_id && is_foreign(post),
        Plaintext::Evidence(_) => return false,
    };
    // The post's proposal may have expired before we read it, so a record that contains the post also counts
    // as proof that the key is in use elsewhere.
    let record = match packet {
        DirectPacket::ActionProposal(proposal) => {
            return outer.sender == local_id && is_foreign(proposal.action.post_intent());
        }
        DirectPacket::ActionCertifiedRecord(record) => record,
        DirectPacket::CertifiedRecord(record) => &record.action_certified_record,
        DirectPacket::CatchUpPage(page) => match &page.item {
            CatchUpItem::CertifiedRecord(record) => &record.action_certified_record,
            CatchUpItem::CompletedReanchor(_) => return false,
        },
        _ => return false,
    };
    is_foreign(record.record_core.post_intent())
        && VerifiedActionCertifiedRecord::verify(record.clone(), membership, &mut shared.cache)
            .is_ok_and(|verified| verified.signatures().contains(&local_id))
}
