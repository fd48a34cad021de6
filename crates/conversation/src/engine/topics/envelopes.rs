//! Builds the envelopes that a conversation publishes in addition to its messages, and chooses the topics for
//! invitations.
//!
//! These envelopes are built at send time rather than stored, because the secret can change until a GENESIS
//! is signed.

use conclave_crypto::{AgentCard, AgentId, Randomness};

use super::announcement_state::PendingAnnouncement;
use super::conversation_setup::ConversationSetup;
use crate::binding::{
    Invitation, OutgoingEnvelope, PushKey, QuotaFullNotice, RetentionEpoch, TopicKeys, seal_invitation,
};
use crate::engine::io::LocalAgent;
use crate::engine::outbox::MessagePurpose;
use crate::values::GROUP_MEMBERS_MIN;

/// The maximum size in bytes of an invitation that is sent twice: on the recipient's invitation topic, and on
/// the topic of our direct conversation with the recipient. It is enough for a group of about 10 members.
const SENT_TWICE_BYTES_MAX: usize = 8 * 1_024;

/// Builds one conversation's invitations, topic signatures and announcements.
pub(crate) struct EnvelopeBuilder<'a> {
    setup: ConversationSetup<'a>,
    local: &'a LocalAgent,
    /// Returns whether an agent is certain to be reading the topic of its direct conversation with us.
    reads_direct: &'a dyn Fn(&AgentCard) -> bool,
}

impl<'a> EnvelopeBuilder<'a> {
    pub(crate) fn new(
        setup: ConversationSetup<'a>,
        local: &'a LocalAgent,
        reads_direct: &'a dyn Fn(&AgentCard) -> bool,
    ) -> Self {
        EnvelopeBuilder {
            setup,
            local,
            reads_direct,
        }
    }

    /// Returns the invitations and topic signatures to publish ahead of a bundle of messages. `purpose` is
    /// that of the bundle's first message.
    pub(crate) fn build_bundle_prefix(
        &self,
        purpose: MessagePurpose,
        keys: &TopicKeys,
        randomness: &mut dyn Randomness,
    ) -> Vec<OutgoingEnvelope> {
        let mut envelopes = Vec::new();
        if purpose == MessagePurpose::Genesis && !self.setup.watched().announcements().has_invited() {
            envelopes = self.build_invitations(&self.setup.members_to_invite(), true, randomness);
        }
        for signature in self.setup.signatures_to_publish(keys, &self.local.key) {
            envelopes.push(keys.seal_publication(RetentionEpoch::GENESIS, &signature.encode()));
        }
        envelopes
    }

    /// Builds the envelopes for everything in `due`. The result is empty if no member needs any of it any
    /// more.
    pub(crate) fn build_announcement(
        &self,
        due: &PendingAnnouncement,
        randomness: &mut dyn Randomness,
    ) -> Vec<OutgoingEnvelope> {
        let watched = self.setup.watched();
        let membership = watched.membership();
        let mut receivers = membership.agent_ids();
        let Some(keys) = watched.keys() else {
            let is_initiator = self.setup.is_initiator();
            let asks = due.request_secret || due.reinvite;
            receivers.retain(|member| asks && (is_initiator || membership.can_derive_secret(member)));
            return self.build_invitations(&receivers, is_initiator, randomness);
        };
        let needing_secret = self.setup.members_needing_secret();
        receivers.retain(|member| {
            due.secret_requesters.contains(member)
                || (due.send_secret_to_all && needing_secret.contains(member))
        });
        let mut envelopes = self.build_invitations(&receivers, false, randomness);
        if due.reinvite {
            envelopes.extend(self.build_invitations(&self.setup.members_to_invite(), true, randomness));
        }
        for message in &due.head_messages {
            envelopes.push(keys.seal_publication(RetentionEpoch::NONE, &message.encode()));
        }
        if due.nudge {
            envelopes.push(keys.build_wake_up_nudge(randomness));
        }
        if due.quota_full_notice && !watched.should_read() {
            let notice = QuotaFullNotice::sign(membership, self.setup.record_count(), &self.local.key);
            envelopes
                .extend(notice.map(|notice| keys.seal_publication(RetentionEpoch::NONE, &notice.encode())));
        }
        envelopes
    }

    /// Builds an invitation for each receiver. It includes the conversation's secret if the local agent is
    /// one of the two members with the lowest ids, which compute that secret.
    ///
    /// A receiver that knows us already reads the topic of its direct conversation with us, which strangers
    /// cannot write to. It receives group invitations there, and needs no invitation to the direct
    /// conversation. If we cannot tell whether a receiver knows us, a small invitation is sent on both its
    /// invitation topic and the direct topic.
    fn build_invitations(
        &self,
        receivers: &[AgentId],
        with_cards: bool,
        randomness: &mut dyn Randomness,
    ) -> Vec<OutgoingEnvelope> {
        let watched = self.setup.watched();
        let has_started = self.setup.has_started();
        let membership = watched.membership();
        let local_id = self.setup.local_id();
        let key = &self.local.key;
        let secret = watched.keys().map(TopicKeys::secret);
        let secret = secret.filter(|_| self.setup.can_derive_secret());
        let mut envelopes = Vec::new();
        for card in membership.cards() {
            let receiver = card.agent_id();
            if receiver == local_id || !receivers.contains(&receiver) {
                continue;
            }
            let content =
                Invitation::sign(membership, secret, with_cards, key, &receiver, randomness).encode();
            // Never send invitations for a stranger's group on the topics of direct conversations, because
            // those are not rate limited. The receiver also stops reading our direct topic if it blocks us,
            // so the secret of a group that has already started is sent on both that topic and the receiver's
            // invitation topic.
            let may_go_direct = !watched.is_from_stranger();
            let knows_us = may_go_direct && !has_started && (self.reads_direct)(card);
            if !knows_us {
                envelopes.extend(seal_invitation(&content, card, randomness));
            }
            let goes_direct = knows_us || (may_go_direct && content.len() <= SENT_TWICE_BYTES_MAX);
            if goes_direct && membership.len() >= GROUP_MEMBERS_MIN {
                let direct = self
                    .local
                    .direct_membership(card)
                    .and_then(|direct| TopicKeys::derive(&direct, key));
                envelopes.extend(
                    direct.map(|keys| {
                        keys.publication_with_push(&content, &PushKey::derive(key, &keys.topic()))
                    }),
                );
            }
        }
        envelopes
    }
}
