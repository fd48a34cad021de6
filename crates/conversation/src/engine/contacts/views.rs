//! Read-only views of pending invitations and contacts, for the host.

use conclave_crypto::{AgentCard, AgentId};

use super::storage_usage::{ContactStatus, UsageTracker};
use crate::binding::{ConversationTopic, TopicKeys};
use crate::engine::io::LocalAgent;
use crate::engine::protocol::Conversations;
use crate::engine::topics::{WatchedConversation, WatchedConversationTable};
use crate::membership::Membership;

/// A conversation started by a stranger that the user has not admitted, accepted or answered. Under
/// [`AcceptPolicy::OnlyChosen`](crate::engine::AcceptPolicy::OnlyChosen), a known agent's new conversation
/// also counts as pending.
#[derive(Clone, Copy, Debug)]
pub struct PendingInvitation<'a> {
    /// The conversation's members.
    pub membership: &'a Membership,
    /// The member that sent the invitation.
    pub initiator: AgentId,
    /// When the invitation was received, in milliseconds on the engine's clock.
    pub received_ms: u64,
    /// Whether the engine is reading the conversation's topic. If not, the invitation is waiting for the
    /// user's decision or for space in a quota.
    pub should_read: bool,
    /// Whether the local agent has signed a first post in the conversation, after which the invitation is
    /// never evicted.
    pub is_signed: bool,
    /// The conversation's topic, if its secret is known; see
    /// [`Engine::preview_invitation`](crate::engine::Engine::preview_invitation).
    pub topic: Option<ConversationTopic>,
}

impl<'a> PendingInvitation<'a> {
    /// Returns `watched` as a pending invitation, or `None` if it is not subject to the strangers' limits.
    pub(crate) fn from_watched(watched: &'a WatchedConversation) -> Option<Self> {
        watched.is_from_stranger().then(|| PendingInvitation {
            membership: watched.membership(),
            initiator: watched.row().beginner_agent_id,
            received_ms: watched.row().created_ms,
            should_read: watched.should_read(),
            is_signed: watched.row().has_signed,
            topic: watched.keys().map(TopicKeys::topic),
        })
    }
}

/// A known or blocked agent.
#[derive(Clone, Copy, Debug)]
pub struct ContactView<'a> {
    /// The contact's agent card.
    pub card: &'a AgentCard,
    /// Whether the contact is known or blocked.
    pub contact_status: ContactStatus,
    /// The estimated size of the contact's posts in the store. If the local agent is a program that sleeps
    /// when idle, this is their larger size once expanded for verification.
    pub used_bytes: u64,
    /// The contact's quota. Once `used_bytes` reaches it, the contact's posts are held back until the user
    /// grants more space or the quota grows.
    pub quota_bytes: u64,
}

/// Iterates over the watched conversations, excluding strangers' conversations and direct ones with a blocked
/// agent.
pub(crate) fn trusted_conversations<'a>(
    local: &LocalAgent,
    topics: &'a WatchedConversationTable,
) -> impl Iterator<Item = &'a WatchedConversation> {
    let mut tracker = UsageTracker::new(&local.card, &local.policy);
    let local_id = local.card.agent_id();
    // Contact statuses depend only on the user's decisions, so no conversations need to be counted.
    tracker.recount_all(topics, &Conversations::new());
    topics.iter().filter(move |watched| {
        let is_blocked =
            |peer: &AgentCard| tracker.usage(&peer.agent_id()).contact_status == ContactStatus::Blocked;
        !tracker.is_from_stranger(watched) && !watched.peer(&local_id).is_some_and(is_blocked)
    })
}
