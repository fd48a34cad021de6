//! Turns messages of the outbox into the envelopes of one publish, and chooses the topics for invitations.
//!
//! Envelopes are made when a message is sent and are not stored, because the secret can change until a GENESIS is signed.

use conclave_crypto::AgentId;

use super::bundle::Bundle;
use super::input::Feed;
use super::run::Engine;
use super::step_builder::StepBuilder;
use super::watched::Watched;
use crate::binding::{Invitation, Publication, TopicKeys, seal_invitation};
use crate::values::{ConversationId, GROUP_MEMBERS_MIN};

/// Invitations up to this many bytes (about 10 members) are worth sending on two topics.
const SENT_TWICE_BYTES_MAX: usize = 8 * 1_024;

impl Engine {
    /// Makes the bundle that a conversation sends next. Returns `None` if it must wait, as for a missing secret.
    pub(super) fn make_bundle(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) -> Option<()> {
        let (watched, front) = (self.shared.watched.get(id)?, self.shared.outbox.front(id));
        let (keys, first) = (watched.keys.as_ref()?, front.first()?);
        // A retry publishes the same envelopes, which the backend stores once.
        let last = self
            .shared
            .outbox
            .bundle(id)
            .and_then(|bundle| bundle.envelopes.last());
        if last.is_some_and(|last| last.topic == keys.topic().as_bytes()) {
            return Some(());
        }
        let mut envelopes = Vec::new();
        if first.invites && !watched.announcing.has_invited {
            envelopes = self.invitations(watched, &self.members_to_invite(watched), true, builder);
        }
        for signature in self.signatures_to_show(watched, keys) {
            envelopes.push(keys.publication(&signature.encode()));
        }
        let bundle = Bundle::cut(envelopes, &front, keys, self.shared.local.router)?;
        // A stranger's short catch-up request can cause a long answer.
        if self.is_paced(Feed::Conversation(*id)) {
            for envelope in &bundle.envelopes {
                self.pace.charge_bytes(envelope.data.len(), builder.now_ms);
            }
            if first.answer_to.is_some() {
                self.pace.charge_catch_up(bundle.bytes(), builder.now_ms);
            }
        }
        self.shared.outbox.set_bundle(id, bundle);
        self.shared.watched.get_mut(id)?.announcing.has_invited = false;
        Some(())
    }

    /// The members that have not signed, and the first two if they must name the secret to one of these.
    fn members_to_invite(&self, watched: &Watched) -> Vec<AgentId> {
        let membership = &watched.membership;
        let unsigned = self.unsigned_members(membership);
        let needs_first_two = !membership.is_among_first_two(&self.shared.local_id)
            && !self.may_lack_secret(membership).is_empty();
        let mut members = membership.agent_ids();
        members.retain(|member| {
            unsigned.contains(member) || (needs_first_two && membership.is_among_first_two(member))
        });
        members
    }

    /// Makes an invitation for each receiver. It names the secret if the local agent is one of the first two.
    ///
    /// A receiver that knows us reads our direct topic, where no stranger can write. It gets a group's invitation there,
    /// and needs none for the direct conversation. If we cannot tell whether it knows us, it gets a small one both ways.
    pub(super) fn invitations(
        &self,
        watched: &Watched,
        receivers: &[AgentId],
        with_cards: bool,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<Publication> {
        let (membership, local_id, key) = (&watched.membership, self.shared.local_id, &self.shared.local.key);
        let secret = watched.keys.as_ref().map(TopicKeys::secret);
        let secret = secret.filter(|_| membership.is_among_first_two(&local_id));
        let has_begun = self
            .conversations
            .get(membership.conversation_id())
            .is_some_and(|stored| stored.head.is_some());
        let mut envelopes = Vec::new();
        for card in membership.cards() {
            let receiver = card.agent_id();
            if receiver == local_id || !receivers.contains(&receiver) {
                continue;
            }
            let content =
                Invitation::sign(membership, secret, with_cards, key, &receiver, builder.randomness).encode();
            // A stranger's group stays off the direct topics, where nothing is paced. A direct topic is also not
            // read during a block, so the secret of a group that has begun takes both ways.
            let may_go_direct = !watched.is_strangers;
            let knows_us = may_go_direct && !has_begun && self.ledger.account(&receiver).has_posted;
            if !knows_us {
                envelopes.extend(seal_invitation(&content, card, builder.randomness));
            }
            let goes_direct = knows_us || (may_go_direct && content.len() <= SENT_TWICE_BYTES_MAX);
            if goes_direct && membership.len() >= GROUP_MEMBERS_MIN {
                let direct = self
                    .direct_with(card)
                    .and_then(|direct| TopicKeys::derive(&direct, key));
                envelopes.extend(direct.map(|keys| keys.publication(&content)));
            }
        }
        envelopes
    }
}
