//! Builds and sends the messages of Byzantine members.

use super::{Adversary, SharedKnowledge};
use crate::conversation::world::{MS, SECOND, ScheduledEvent, World};
use conclave_conversation::{
    binding::{HintedMessage, RetentionEpoch},
    certificates::VerifiedEvidence,
    engine::PublishAttempt,
    outer_message::{open_outer_message, seal_outer_message},
    test_support::wire,
    values::{ClosedSchemaValue, ConversationId, EvidenceStatement},
};
use conclave_crypto::{
    EncodedSignedMessage, Randomness, SignedMessage, WIRE_VERSION, WireVersions, randomness::random_array,
};

impl World {
    pub(super) fn knowledge(&mut self) -> Option<&mut SharedKnowledge> {
        self.adversary.as_mut().map(|adversary| &mut adversary.knowledge)
    }

    /// Picks a random, often empty, subset of a conversation's honest members.
    pub(super) fn random_honest_subset(&self, conversation: &ConversationId) -> Vec<usize> {
        let known = self
            .history
            .conversations
            .iter()
            .find(|known| known.id == *conversation);
        let members = known.map_or(&[][..], |known| &known.members);
        if self.random.chance(400) {
            return Vec::new();
        }
        let honest = members
            .iter()
            .copied()
            .filter(|member| self.history.honest[*member]);
        honest.filter(|_| self.random.chance(500)).collect()
    }

    /// Appends a message to a conversation's topic, in an envelope that has a false retention epoch.
    pub(super) fn append_message(&mut self, conversation: &ConversationId, message: HintedMessage) {
        let epoch = self
            .adversary
            .as_ref()
            .map_or(RetentionEpoch::NONE, Adversary::false_epoch);
        let content = HintedMessage::encode_all([&message]);
        let envelope = self.true_keys(conversation).seal_publication(epoch, &content);
        self.router
            .append(&envelope.topic, envelope.data[..].into(), false);
        if let Some(knowledge) = self.knowledge() {
            knowledge.sent_count += 1;
        }
        self.notify_readers(&envelope.topic);
        self.relay_over_bridge(&envelope);
    }

    /// Seals a plaintext so that all members except those in `away` can open it.
    pub(super) fn seal(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        plaintext: &[u8],
        away: &[usize],
    ) -> Option<HintedMessage> {
        let membership = self
            .conversations
            .iter()
            .find(|known| known.conversation_id() == conversation)?
            .clone();
        let ids: Vec<_> = away
            .iter()
            .map(|member| self.members[*member].agent.id())
            .collect();
        let this = &mut self.members[member];
        let card = &this.agent.card;
        let key = &this.agent.key;
        let whole = seal_outer_message(
            plaintext,
            &membership,
            card,
            key,
            WIRE_VERSION,
            &mut this.randomness,
        )
        .ok()?;
        if ids.is_empty() {
            return Some(wire::hinted_message(whole.encoded(), &membership, &this.agent));
        }
        let mut body: serde_json::Value = serde_json::from_slice(whole.body()).ok()?;
        for id in ids {
            let index = membership.agent_ids().iter().position(|known| *known == id)?;
            let entry = &mut body["recipients"][index]["encrypted_key"];
            let known = entry.as_str()?.to_owned();
            let other = if known.starts_with('A') { "B" } else { "A" };
            *entry = format!("{other}{}", &known[1..]).into();
        }
        let body = conclave_crypto::canonical_json::encode(&body);
        let recipients = membership.agent_ids();
        let signed =
            SignedMessage::sign(card, key, &recipients, whole.message_id(), &body, WIRE_VERSION).ok()?;
        Some(wire::hinted_message(signed.encoded(), &membership, &this.agent))
    }

    /// Reseals the messages from the member's engine so that the members in `away` cannot open them. Returns
    /// `None` if there are no messages or resealing fails.
    pub(super) fn reseal(
        &mut self,
        member: usize,
        transmit: &PublishAttempt,
        away: &[usize],
    ) -> Option<Vec<HintedMessage>> {
        let conversation = transmit.conversation_id;
        let mut resealed = Vec::new();
        for message in &transmit.messages {
            let agent = &self.members[member].agent;
            let live = WireVersions::for_live_messages();
            let membership = self.membership(&conversation)?;
            let outer = open_outer_message(message, membership, &agent.card, &agent.key, &live).ok()?;
            resealed.push(self.seal(member, &conversation, &outer.plaintext.encode(), away)?);
        }
        (!resealed.is_empty()).then_some(resealed)
    }

    pub(super) fn send_to_some(&mut self, member: usize, conversation: &ConversationId, plaintext: &[u8]) {
        let away = self.random_honest_subset(conversation);
        self.send_except(member, conversation, plaintext, &away);
    }

    /// Like [`send_to_some`](Self::send_to_some), but sends after a random delay, unless the adversary has
    /// been silenced by then.
    pub(super) fn send_to_some_later(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        plaintext: Vec<u8>,
    ) {
        let delay = self.random.between(MS, 2 * SECOND);
        let conversation = *conversation;
        self.schedule(
            delay,
            ScheduledEvent::SendDelayed {
                member,
                conversation,
                plaintext,
            },
        );
    }

    pub(super) fn send_except(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        plaintext: &[u8],
        away: &[usize],
    ) {
        if let Some(message) = self.seal(member, conversation, plaintext, away) {
            self.append_message(conversation, message);
        }
    }

    pub(super) fn send_statement(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        statement: impl Into<EvidenceStatement>,
    ) {
        if let Some(signed) = self.sign(member, statement) {
            self.send_to_some(member, conversation, &ClosedSchemaValue::encode(&signed));
        }
    }

    pub(super) fn sign(
        &mut self,
        member: usize,
        statement: impl Into<EvidenceStatement>,
    ) -> Option<EncodedSignedMessage> {
        let agent = &self.members[member].agent;
        let signed = VerifiedEvidence::sign(statement.into(), &agent.card, &agent.key)?
            .encoded()
            .clone();
        if let Some(knowledge) = self.knowledge() {
            knowledge.learn_evidence(&signed);
        }
        Some(signed)
    }

    pub(super) fn random_bytes<const N: usize>(&mut self, member: usize) -> [u8; N] {
        random_array(&mut self.members[member].randomness as &mut dyn Randomness)
    }
}
