//! Builds and sends the messages of Byzantine members.

use super::{Adversary, Pool};
use crate::conversation::world::{Future, MS, SECOND, World};
use conclave_conversation::{
    binding::{Epoch, HintedMessage},
    certificates::VerifiedEvidence,
    engine::Transmit,
    outer_message::{open_outer_message, seal_outer_message},
    test_support::wire,
    values::{ClosedValue, ConversationId, EvidenceStatement},
};
use conclave_crypto::{
    EncodedSignedMessage, Randomness, SignedMessage, WIRE_VERSION, WireVersions, randomness::random_array,
};

impl World {
    pub(super) fn pool(&mut self) -> Option<&mut Pool> {
        self.adversary.as_mut().map(|adversary| &mut adversary.pool)
    }

    /// Picks a random, often empty, subset of a conversation's honest members.
    pub(super) fn some_of(&self, conversation: &ConversationId) -> Vec<usize> {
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

    /// Appends a message to a conversation's topic, under a false epoch.
    pub(super) fn say(&mut self, conversation: &ConversationId, message: HintedMessage) {
        let epoch = self
            .adversary
            .as_ref()
            .map_or(Epoch::NONE, Adversary::false_epoch);
        let content = HintedMessage::join([&message]);
        let envelope = self.true_keys(conversation).publication(epoch, &content);
        self.router
            .append(&envelope.topic, envelope.data[..].into(), false);
        if let Some(pool) = self.pool() {
            pool.said += 1;
        }
        self.ordered(&envelope.topic);
        self.carry_over_bridge(&envelope);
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
            return Some(wire::hinted(whole.encoded(), &membership, &this.agent));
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
        Some(wire::hinted(signed.encoded(), &membership, &this.agent))
    }

    /// Reseals the messages from the member's engine so that the members in `away` cannot open them. `None`
    /// if there are none.
    pub(super) fn seal_again(
        &mut self,
        member: usize,
        transmit: &Transmit,
        away: &[usize],
    ) -> Option<Vec<HintedMessage>> {
        let conversation = transmit.conversation_id;
        let mut resealed = Vec::new();
        for message in &transmit.messages {
            let agent = &self.members[member].agent;
            let live = WireVersions::live();
            let membership = self.membership(&conversation)?;
            let outer = open_outer_message(message, membership, &agent.card, &agent.key, &live).ok()?;
            resealed.push(self.seal(member, &conversation, &outer.plaintext.encode(), away)?);
        }
        (!resealed.is_empty()).then_some(resealed)
    }

    pub(super) fn tell(&mut self, member: usize, conversation: &ConversationId, plaintext: &[u8]) {
        let away = self.some_of(conversation);
        self.tell_but(member, conversation, plaintext, &away);
    }

    /// Like [`tell`](Self::tell), after a random delay, unless the adversary has stopped by then.
    pub(super) fn tell_soon(&mut self, member: usize, conversation: &ConversationId, plaintext: Vec<u8>) {
        let delay = self.random.between(MS, 2 * SECOND);
        let conversation = *conversation;
        self.schedule(
            delay,
            Future::Tell {
                member,
                conversation,
                plaintext,
            },
        );
    }

    pub(super) fn tell_but(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        plaintext: &[u8],
        away: &[usize],
    ) {
        if let Some(message) = self.seal(member, conversation, plaintext, away) {
            self.say(conversation, message);
        }
    }

    pub(super) fn state(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        statement: impl Into<EvidenceStatement>,
    ) {
        if let Some(signed) = self.sign(member, statement) {
            self.tell(member, conversation, &ClosedValue::encode(&signed));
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
        if let Some(pool) = self.pool() {
            pool.learn_evidence(&signed);
        }
        Some(signed)
    }

    pub(super) fn bytes<const N: usize>(&mut self, member: usize) -> [u8; N] {
        random_array(&mut self.members[member].randomness as &mut dyn Randomness)
    }
}
