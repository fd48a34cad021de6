//! The invitations and contacts as the store's owner sees them.

use conclave_crypto::{AgentCard, AgentId};

use super::usage::{Standing, UsageTracker};
use crate::binding::{ConversationTopic, TopicKeys};
use crate::engine::io::Local;
use crate::engine::protocol::Conversations;
use crate::engine::topics::{Topics, Watched};
use crate::membership::Membership;

/// A conversation that a stranger began, and that the owner has not admitted, accepted or answered. Under
/// [`Accept::OnlyChosen`](crate::engine::Accept::OnlyChosen), a known agent's new conversation is one too.
#[derive(Clone, Copy, Debug)]
pub struct PendingInvitation<'a> {
    /// Its members.
    pub membership: &'a Membership,
    /// The member that sent the invitation.
    pub beginner: AgentId,
    /// When the invitation was read, in milliseconds on the context's clock.
    pub received_ms: u64,
    /// Whether the engine reads the conversation. If not, the invitation waits for the owner or for room.
    pub is_read: bool,
    /// Whether the local agent has signed a first post. Such a conversation is never dropped.
    pub is_signed: bool,
    /// The topic, if the secret is known; see [`Engine::preview`](crate::engine::Engine::preview).
    pub topic: Option<ConversationTopic>,
}

impl<'a> PendingInvitation<'a> {
    /// Returns `None` if the entry is no stranger's conversation.
    pub(crate) fn of(watched: &'a Watched) -> Option<Self> {
        watched.is_strangers().then(|| PendingInvitation {
            membership: watched.membership(),
            beginner: watched.row().beginner_agent_id,
            received_ms: watched.row().created_ms,
            is_read: watched.is_read(),
            is_signed: watched.row().has_signed,
            topic: watched.keys().map(TopicKeys::topic),
        })
    }
}

/// A known or blocked agent.
#[derive(Clone, Copy, Debug)]
pub struct ContactView<'a> {
    /// The agent.
    pub card: &'a AgentCard,
    /// Whether it is known or blocked.
    pub standing: Standing,
    /// The estimated bytes of its posts in the store. A program that sleeps counts them before they are packed.
    pub used_bytes: u64,
    /// The value of `used_bytes` at which its posts wait for the owner, or for the quota to grow.
    pub quota_bytes: u64,
}

/// The entries that are neither a stranger's conversation nor the direct one with a blocked agent.
pub(crate) fn welcome_entries<'a>(local: &Local, topics: &'a Topics) -> impl Iterator<Item = &'a Watched> {
    let mut tracker = UsageTracker::new(&local.card, &local.policy);
    let local_id = local.card.agent_id();
    // A standing follows from the owner's choices alone.
    tracker.count(topics, &Conversations::new());
    topics.iter().filter(move |watched| {
        let is_blocked = |peer: &AgentCard| tracker.usage(&peer.agent_id()).standing == Standing::Blocked;
        !tracker.is_strangers(watched) && !watched.peer(&local_id).is_some_and(is_blocked)
    })
}
