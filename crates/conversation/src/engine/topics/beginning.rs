//! Brings all members onto one topic before a conversation begins (decision 0023).
//!
//! A member outside the first two uses the latest secret that one of them named, until it signs a GENESIS. In a group
//! that can bear a faulty member, each member also signs its topic, and nobody stages a GENESIS without all these
//! signatures. Otherwise one of the first two could name another secret to Carol, carry the messages between the two
//! topics until the group has begun, and then cut Carol off for good.

use conclave_crypto::{AgentId, AgentKey};

use super::watched::Watched;
use crate::binding::{TopicKeys, TopicSignature};
use crate::engine::protocol::Conversation;
use crate::membership::Membership;

/// Smaller groups need every member for every post, so cutting one off gains nothing over staying silent.
pub(super) fn needs_topic_signatures(membership: &Membership) -> bool {
    !membership.needs_everybody()
}

/// An entry together with its conversation, as the local agent sees them. Decides who still needs the secret, an
/// invitation or topic signatures.
#[derive(Clone, Copy)]
pub(crate) struct Beginning<'a> {
    watched: &'a Watched,
    /// `None` until the conversation is stored.
    conversation: Option<&'a Conversation>,
    local_id: AgentId,
}

impl<'a> Beginning<'a> {
    pub(crate) fn new(
        watched: &'a Watched,
        conversation: Option<&'a Conversation>,
        local_id: AgentId,
    ) -> Self {
        Beginning {
            watched,
            conversation,
            local_id,
        }
    }

    pub(super) fn watched(self) -> &'a Watched {
        self.watched
    }

    pub(super) fn local_id(self) -> AgentId {
        self.local_id
    }

    /// The number of certified records.
    pub(super) fn records(self) -> u64 {
        self.conversation.map_or(0, Conversation::records)
    }

    /// Whether a GENESIS is certified.
    pub(super) fn has_begun(self) -> bool {
        self.conversation.is_some_and(Conversation::has_begun)
    }

    /// Whether a local post waits to become the GENESIS.
    pub(super) fn begins_here(self) -> bool {
        let has_posts = |stored: &Conversation| stored.unfinished_posts().next().is_some();
        !self.has_begun() && self.conversation.is_some_and(has_posts)
    }

    /// Whether the local agent is one of the first two, which compute the secret.
    pub(super) fn names_secret(self) -> bool {
        self.watched.membership().is_among_first_two(&self.local_id)
    }

    /// The other members whose signature on the GENESIS is missing.
    fn unsigned_members(self) -> Vec<AgentId> {
        let mut members = match self.conversation {
            Some(conversation) if conversation.has_begun() => Vec::new(),
            Some(conversation) => conversation.missing_signers(),
            None => self.watched.membership().agent_ids(),
        };
        members.retain(|member| *member != self.local_id);
        members
    }

    /// The other members that have not signed the GENESIS and cannot compute the secret.
    pub(super) fn may_lack_secret(self) -> Vec<AgentId> {
        let mut members = self.unsigned_members();
        members.retain(|member| !self.watched.membership().is_among_first_two(member));
        members
    }

    /// The members that have not signed, and the first two if they must name the secret to one of these.
    pub(super) fn members_to_invite(self) -> Vec<AgentId> {
        let membership = self.watched.membership();
        let unsigned = self.unsigned_members();
        let needs_first_two = !self.names_secret() && !self.may_lack_secret().is_empty();
        let mut members = membership.agent_ids();
        members.retain(|member| {
            unsigned.contains(member) || (needs_first_two && membership.is_among_first_two(member))
        });
        members
    }

    /// The topic signatures to publish before each bundle: our own once we have signed a GENESIS, all once we have
    /// staged one, and none once it is certified.
    pub(super) fn signatures_to_show(self, keys: &TopicKeys, key: &AgentKey) -> Vec<TopicSignature> {
        let membership = self.watched.membership();
        let mut signatures = Vec::new();
        if let Some(conversation) = self.conversation
            && !conversation.has_begun()
            && self.watched.row().has_signed
            && needs_topic_signatures(membership)
        {
            if conversation.is_staged() {
                signatures.extend_from_slice(self.watched.signatures());
            }
            signatures.extend(TopicSignature::sign(membership, keys, key));
        }
        signatures
    }
}
