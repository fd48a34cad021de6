//! Gets all members onto the same topic before a conversation starts (decision 0023).
//!
//! The *first two* members (those with the lowest ids) compute the conversation's secret. Every other member
//! uses the latest secret that either of them sent it, until it signs a GENESIS. In a group large enough to
//! tolerate a faulty member, each member also signs its topic, and no member stages a GENESIS without all of
//! these signatures. Otherwise one of the first two could send a different secret to a third member, relay
//! messages between the two topics until the group has started, and then cut that member off permanently.

use conclave_crypto::{AgentId, AgentKey};

use super::watched_conversation::WatchedConversation;
use crate::binding::{TopicKeys, TopicSignature};
use crate::engine::protocol::Conversation;
use crate::membership::Membership;

/// Returns whether the members must sign their topic, which is the case if a quorum is less than the whole
/// group. Smaller groups need every member for every post, so cutting a member off achieves no more than
/// staying silent.
pub(super) fn needs_topic_signatures(membership: &Membership) -> bool {
    !membership.is_quorum_unanimous()
}

/// The local agent's view of a conversation's setup, combining its `WatchedConversation` entry and its
/// protocol state. Decides who still needs the secret, an invitation or topic signatures.
#[derive(Clone, Copy)]
pub(crate) struct ConversationSetup<'a> {
    watched: &'a WatchedConversation,
    /// The protocol state, or `None` until the conversation is stored.
    conversation: Option<&'a Conversation>,
    local_id: AgentId,
}

impl<'a> ConversationSetup<'a> {
    pub(crate) fn new(
        watched: &'a WatchedConversation,
        conversation: Option<&'a Conversation>,
        local_id: AgentId,
    ) -> Self {
        ConversationSetup {
            watched,
            conversation,
            local_id,
        }
    }

    pub(super) fn watched(self) -> &'a WatchedConversation {
        self.watched
    }

    pub(super) fn local_id(self) -> AgentId {
        self.local_id
    }

    /// Returns the number of certified records.
    pub(super) fn record_count(self) -> u64 {
        self.conversation.map_or(0, Conversation::record_count)
    }

    /// Returns whether the conversation's GENESIS is certified.
    pub(super) fn has_started(self) -> bool {
        self.conversation.is_some_and(Conversation::has_started)
    }

    /// Returns whether the local agent is starting the conversation, that is, whether a local post is waiting
    /// to become the GENESIS.
    pub(super) fn is_initiator(self) -> bool {
        let has_posts = |stored: &Conversation| stored.unfinished_posts().next().is_some();
        !self.has_started() && self.conversation.is_some_and(has_posts)
    }

    /// Returns whether the local agent is one of the two members with the lowest ids, which compute the
    /// conversation's secret and send it to the rest.
    pub(super) fn can_derive_secret(self) -> bool {
        self.watched.membership().can_derive_secret(&self.local_id)
    }

    /// Returns the other members that have not signed the GENESIS.
    fn members_yet_to_sign(self) -> Vec<AgentId> {
        let mut members = match self.conversation {
            Some(conversation) if conversation.has_started() => Vec::new(),
            Some(conversation) => conversation.missing_signers(),
            None => self.watched.membership().agent_ids(),
        };
        members.retain(|member| *member != self.local_id);
        members
    }

    /// Returns the other members that have not signed the GENESIS and cannot compute the conversation's
    /// secret themselves.
    pub(super) fn members_needing_secret(self) -> Vec<AgentId> {
        let mut members = self.members_yet_to_sign();
        members.retain(|member| !self.watched.membership().can_derive_secret(member));
        members
    }

    /// Returns the members that have not signed the GENESIS, plus the two members with the lowest ids if any
    /// of those invitees needs them to send it the conversation's secret.
    pub(super) fn members_to_invite(self) -> Vec<AgentId> {
        let membership = self.watched.membership();
        let unsigned = self.members_yet_to_sign();
        let needs_first_two = !self.can_derive_secret() && !self.members_needing_secret().is_empty();
        let mut members = membership.agent_ids();
        members.retain(|member| {
            unsigned.contains(member) || (needs_first_two && membership.can_derive_secret(member))
        });
        members
    }

    /// Returns the topic signatures to publish ahead of each bundle of messages: our own once we have signed
    /// a GENESIS, everyone's once we have staged it, and none once it is certified.
    pub(super) fn signatures_to_publish(self, keys: &TopicKeys, key: &AgentKey) -> Vec<TopicSignature> {
        let membership = self.watched.membership();
        let mut signatures = Vec::new();
        if let Some(conversation) = self.conversation
            && !conversation.has_started()
            && self.watched.row().has_signed
            && needs_topic_signatures(membership)
        {
            if conversation.has_staged_record() {
                signatures.extend_from_slice(self.watched.signatures());
            }
            signatures.extend(TopicSignature::sign(membership, keys, key));
        }
        signatures
    }
}
