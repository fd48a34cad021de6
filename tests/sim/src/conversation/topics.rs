//! Inspects and modifies the contents of encrypted topics. The simulation has every member's key, so it can
//! record what the Router cannot see.

use conclave_conversation::{
    binding::{HintedMessage, Invitation, TopicKeys},
    engine::{DeliveredEnvelope, Feed, PublishAttempt},
    membership::Membership,
    outer_message::OuterMessage,
    test_support::wire,
    values::ConversationId,
};
use conclave_crypto::{EncodedSignedMessage, MessageId, WireVersions};
use sha2::{Digest, Sha256};

use super::{
    history::{Envelope, Event},
    world::World,
};

impl World {
    /// Returns the membership of a conversation, whether it was started by the simulated members or by
    /// strangers.
    pub(super) fn membership(&self, id: &ConversationId) -> Option<&Membership> {
        let known = self
            .conversations
            .iter()
            .find(|known| known.conversation_id() == id);
        known.or_else(|| self.strangers.as_ref()?.groups.get(id))
    }

    /// Returns a conversation's correct topic keys, as derived by the two members with the lowest ids.
    pub(super) fn true_keys(&self, id: &ConversationId) -> TopicKeys {
        let membership = self.membership(id).expect("a conversation of the simulation");
        let mut members = self.members.iter();
        members
            .find_map(|member| TopicKeys::derive(membership, &member.agent.key))
            .expect("the first two are members")
    }

    /// Records the correct topic of each conversation whose two lowest-id members are honest. Those two
    /// derive the secret, so no other member can substitute a false topic.
    pub(super) fn record_true_topics(&mut self) {
        for membership in &self.conversations {
            if membership.agent_ids()[..2]
                .iter()
                .all(|id| self.history.is_honest(id))
            {
                let id = *membership.conversation_id();
                let topic = self.true_keys(&id).topic().as_bytes().to_vec();
                self.history.true_topics.insert(id, topic);
            }
        }
    }

    /// Records that a member is reading a topic, and saves the topic's keys.
    pub(super) fn record_topic(&mut self, member: usize, feed: Feed, topic: &[u8]) {
        let Feed::Conversation(conversation) = feed else {
            return;
        };
        let engine = self.members[member].engine.as_ref();
        if let Some(keys) = engine.and_then(|engine| engine.topic_keys(&conversation)) {
            self.keys.insert(keys.topic().as_bytes().to_vec(), keys.clone());
        }
        let topic = topic.to_vec();
        self.record_event(member, Event::Reads { conversation, topic });
    }

    /// Records the envelopes that an honest member sends to conversation topics.
    pub(super) fn record_envelopes(&mut self, member: usize, transmit: &PublishAttempt) {
        if !self.history.honest[member] {
            return;
        }
        // An announcement has no message id and is never retried, so any unused id will do.
        let new_id = MessageId::from_bytes((self.history.envelopes.len() as u128).to_le_bytes());
        let id = transmit
            .messages
            .first()
            .map_or(new_id, EncodedSignedMessage::message_id);
        for envelope in &transmit.envelopes {
            let Some(keys) = self.keys.get(&envelope.topic) else {
                continue;
            };
            let (Ok(nonce), Ok(content)) = (keys.read_nonce(&envelope.data), keys.open(&envelope.data))
            else {
                return self.mark_broken(member, "envelope", "its own envelope does not open".to_owned());
            };
            self.history.envelopes.push(Envelope {
                id,
                topic: envelope.topic.clone(),
                nonce,
                content: Sha256::digest(&content).into(),
                frame: Sha256::digest(&envelope.data).into(),
                is_invitation: Invitation::parse(&content).is_ok(),
            });
        }
    }

    /// Filters an envelope that is being delivered to `member`, removing the messages for which `keeps`
    /// returns false. Messages that the member cannot decrypt are kept.
    pub(super) fn filter_delivered(
        &mut self,
        member: usize,
        delivered: &mut DeliveredEnvelope,
        mut keeps: impl FnMut(&mut World, &ConversationId, &HintedMessage, OuterMessage) -> bool,
    ) {
        self.change_delivered(member, delivered, |world, id, messages| {
            messages.retain(|message| {
                let agent = &world.members[member].agent;
                let live = WireVersions::for_live_messages();
                let open = |membership| message.open(membership, &agent.card, &agent.key, &live).ok();
                let outer = world.membership(id).and_then(open);
                outer.is_none_or(|outer| keeps(world, id, message, outer))
            });
        });
    }

    /// Calls `change` to edit the messages of an envelope that is being delivered to `member`.
    pub(super) fn change_delivered(
        &mut self,
        member: usize,
        delivered: &mut DeliveredEnvelope,
        change: impl FnOnce(&mut World, &ConversationId, &mut Vec<HintedMessage>),
    ) {
        let (Feed::Conversation(id), Some(engine)) = (delivered.feed, &self.members[member].engine) else {
            return;
        };
        let Some(keys) = engine.topic_keys(&id).cloned() else {
            return;
        };
        let sent = wire::messages_in(&keys, &delivered.data);
        let mut messages = sent.clone();
        change(self, &id, &mut messages);
        if messages == sent {
            return;
        }
        delivered.data.clear();
        if !messages.is_empty() {
            delivered.data = wire::envelope(&keys, &messages).data;
        }
    }
}
