//! Makes the envelopes that a conversation publishes besides its messages, and chooses the topics for invitations.
//!
//! Envelopes are made when they are sent and are not stored, because the secret can change until a GENESIS is signed.

use conclave_crypto::{AgentCard, AgentId, Randomness};

use super::announcing::Due;
use super::beginning::Beginning;
use crate::binding::{Epoch, FullNotice, Invitation, Publication, PushKey, TopicKeys, seal_invitation};
use crate::engine::io::Local;
use crate::engine::outbox::Purpose;
use crate::values::GROUP_MEMBERS_MIN;

/// Invitations up to this many bytes (about 10 members) are worth sending on two topics.
const SENT_TWICE_BYTES_MAX: usize = 8 * 1_024;

/// Makes one conversation's invitations, topic signatures and announcements.
pub(crate) struct Envelopes<'a> {
    beginning: Beginning<'a>,
    local: &'a Local,
    /// Whether an agent surely reads our direct topic.
    reads_direct: &'a dyn Fn(&AgentCard) -> bool,
}

impl<'a> Envelopes<'a> {
    pub(crate) fn new(
        beginning: Beginning<'a>,
        local: &'a Local,
        reads_direct: &'a dyn Fn(&AgentCard) -> bool,
    ) -> Self {
        Envelopes {
            beginning,
            local,
            reads_direct,
        }
    }

    /// The envelopes that lead a bundle whose first message has this `purpose`.
    pub(crate) fn before_bundle(
        &self,
        purpose: Purpose,
        keys: &TopicKeys,
        randomness: &mut dyn Randomness,
    ) -> Vec<Publication> {
        let mut envelopes = Vec::new();
        if purpose == Purpose::Genesis && !self.beginning.watched().announcing().has_invited() {
            envelopes = self.invitations(&self.beginning.members_to_invite(), true, randomness);
        }
        for signature in self.beginning.signatures_to_show(keys, &self.local.key) {
            envelopes.push(keys.publication(Epoch::GENESIS, &signature.encode()));
        }
        envelopes
    }

    /// The envelopes of an announcement. There are none if nobody needs it any more.
    pub(crate) fn announcement(&self, due: &Due, randomness: &mut dyn Randomness) -> Vec<Publication> {
        let watched = self.beginning.watched();
        let membership = watched.membership();
        let mut receivers = membership.agent_ids();
        let Some(keys) = watched.keys() else {
            let begins = self.beginning.begins_here();
            let asks = due.ask || due.reinvite;
            receivers.retain(|member| asks && (begins || membership.is_among_first_two(member)));
            return self.invitations(&receivers, begins, randomness);
        };
        let lacking = self.beginning.may_lack_secret();
        receivers
            .retain(|member| due.askers.contains(member) || (due.answer_all && lacking.contains(member)));
        let mut envelopes = self.invitations(&receivers, false, randomness);
        if due.reinvite {
            envelopes.extend(self.invitations(&self.beginning.members_to_invite(), true, randomness));
        }
        for message in &due.head_messages {
            envelopes.push(keys.publication(Epoch::NONE, &message.encode()));
        }
        if due.nudge {
            envelopes.push(keys.nudge(randomness));
        }
        if due.full_notice && !watched.is_read() {
            let notice = FullNotice::sign(membership, self.beginning.records(), &self.local.key);
            envelopes.extend(notice.map(|notice| keys.publication(Epoch::NONE, &notice.encode())));
        }
        envelopes
    }

    /// Makes an invitation for each receiver. It names the secret if the local agent is one of the first two.
    ///
    /// A receiver that knows us reads our direct topic, where no stranger can write. It gets a group's invitation there,
    /// and needs none for the direct conversation. If we cannot tell whether it knows us, it gets a small one both ways.
    fn invitations(
        &self,
        receivers: &[AgentId],
        with_cards: bool,
        randomness: &mut dyn Randomness,
    ) -> Vec<Publication> {
        let watched = self.beginning.watched();
        let has_begun = self.beginning.has_begun();
        let membership = watched.membership();
        let local_id = self.beginning.local_id();
        let key = &self.local.key;
        let secret = watched.keys().map(TopicKeys::secret);
        let secret = secret.filter(|_| self.beginning.names_secret());
        let mut envelopes = Vec::new();
        for card in membership.cards() {
            let receiver = card.agent_id();
            if receiver == local_id || !receivers.contains(&receiver) {
                continue;
            }
            let content =
                Invitation::sign(membership, secret, with_cards, key, &receiver, randomness).encode();
            // A stranger's group stays off the direct topics, where nothing is paced. A direct topic is also not
            // read during a block, so the secret of a group that has begun takes both ways.
            let may_go_direct = !watched.is_strangers();
            let knows_us = may_go_direct && !has_begun && (self.reads_direct)(card);
            if !knows_us {
                envelopes.extend(seal_invitation(&content, card, randomness));
            }
            let goes_direct = knows_us || (may_go_direct && content.len() <= SENT_TWICE_BYTES_MAX);
            if goes_direct && membership.len() >= GROUP_MEMBERS_MIN {
                let direct = self
                    .local
                    .direct_with(card)
                    .and_then(|direct| TopicKeys::derive(&direct, key));
                envelopes.extend(
                    direct
                        .map(|keys| keys.waking_publication(&content, &PushKey::derive(key, &keys.topic()))),
                );
            }
        }
        envelopes
    }
}
