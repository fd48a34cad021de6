//! Publishes messages with false hints and malformed short-form messages, and checks that no member acts on
//! them.
//!
//! Forging these requires only the topic's secret, so a run can have a forger even if all members are honest.
//! The forger sees each publish in transit, as it could with the operator's help, so a forgery arrives before
//! the genuine message.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::{
    binding::{HintedMessage, MessageKindHint},
    compact,
    engine::{Effect, EngineStep, Input, PublishAttempt},
    test_support::wire,
    values::{ConversationId, Plaintext, RecordHash},
};

use super::Attack;
use crate::conversation::world::World;

/// The number of forgeries after which the forger stops publishing ahead of honest senders.
const FORGED_MAX: usize = 60;

/// The forgeries that have been published in a run.
#[derive(Default)]
pub(in crate::conversation) struct Forgeries {
    /// Whether the run has a forger other than the Byzantine members.
    pub(in crate::conversation) has_forger: bool,
    envelopes: BTreeSet<Vec<u8>>,
    /// The hint that each forged message was published with, keyed by the message's wire form.
    hints: BTreeMap<Vec<u8>, MessageKindHint>,
}

impl World {
    /// Publishes forgeries of some of an honest member's messages, just before the Router stores the genuine
    /// ones.
    pub(in crate::conversation) fn publish_forgeries_first(
        &mut self,
        member: usize,
        transmit: &PublishAttempt,
    ) {
        let id = *self.conversations[0].conversation_id();
        let liars_forge = self.adversary.as_ref().is_some_and(|adversary| {
            adversary.attacks.contains(&Attack::Forge)
                && adversary.may_send()
                && self.now_us >= adversary.turns_us
        });
        let forges =
            (liars_forge || self.forgeries.has_forger) && self.forgeries.envelopes.len() < FORGED_MAX;
        if !forges || !self.history.honest[member] || transmit.conversation_id != id {
            return;
        }
        let keys = self.true_keys(&id);
        for envelope in &transmit.envelopes {
            for message in wire::messages_in(&keys, &envelope.data) {
                if self.random.chance(400) {
                    let forgery = if self.random.chance(600) {
                        self.with_false_hint(&id, &message)
                    } else {
                        HintedMessage::new(message.hint(), self.corrupt_bytes(message.wire_form()))
                    };
                    self.publish_forgery(&id, forgery);
                }
            }
        }
    }

    /// Returns a copy of `message` with a random false hint. A hint that refers to the head makes most
    /// members drop the message, while the other hints make them open it.
    fn with_false_hint(&self, id: &ConversationId, message: &HintedMessage) -> HintedMessage {
        let unknown = RecordHash::from_bytes([0xee; 32]);
        let head = self.tips.get(id).map_or(unknown, |(record, _)| *record);
        let mut hints = vec![
            MessageKindHint::Copy(head),
            MessageKindHint::Head(head),
            MessageKindHint::Vote(unknown),
            MessageKindHint::Other,
        ];
        hints.retain(|hint| *hint != message.hint());
        HintedMessage::new(*self.random.pick(&hints), message.wire_form().to_vec())
    }

    /// Returns a copy of `bytes` that is truncated, has an extra byte, or has one bit flipped.
    fn corrupt_bytes(&self, bytes: &[u8]) -> Vec<u8> {
        let mut damaged = bytes.to_vec();
        let index = self.random.below(bytes.len());
        match self.random.below(4) {
            0 => damaged.truncate(index),
            1 => damaged.push(0),
            _ => damaged[index] ^= 1 << self.random.below(8),
        }
        damaged
    }

    /// Publishes an unsigned short-form message that every member can decrypt. The claimed sender is a random
    /// member or an out-of-range index. The summary is copied from a recent message, and may be corrupted.
    pub(super) fn forge_summary(&mut self, liar: usize, id: &ConversationId) {
        let membership = self.conversations[0].clone();
        let recent = self
            .knowledge()
            .and_then(|knowledge| Plaintext::decode(&knowledge.messages.last()?.2).ok());
        let Some(plaintext) = recent else { return };
        let Some(mut summary) = compact::pack(&plaintext, &membership) else {
            return;
        };
        if self.random.chance(600) {
            summary = self.corrupt_bytes(&summary);
        }
        let sender = self.random.below(membership.len() + 1) as u8;
        let form =
            wire::unsigned_short_form(&membership, sender, &summary, &mut self.members[liar].randomness);
        self.publish_forgery(
            id,
            HintedMessage::new(MessageKindHint::for_plaintext(&plaintext), form),
        );
        if let Some(knowledge) = self.knowledge() {
            knowledge.sent_count += 1;
        }
    }

    fn publish_forgery(&mut self, id: &ConversationId, forgery: HintedMessage) {
        let envelope = wire::envelope(&self.true_keys(id), std::slice::from_ref(&forgery));
        self.forgeries.envelopes.insert(envelope.data.clone());
        self.forgeries
            .hints
            .insert(forgery.wire_form().to_vec(), forgery.hint());
        self.publish(&envelope);
    }

    pub(in crate::conversation) fn is_forgery(&self, input: &Input) -> bool {
        matches!(input, Input::Delivered(delivered) if self.forgeries.envelopes.contains(&delivered.data))
    }

    /// Reports a violation if handling a forgery made the member show a post or make progress on one.
    pub(in crate::conversation) fn check_forgery_rejected(&mut self, member: usize, step: &EngineStep) {
        let advances = |effect: &Effect| matches!(effect, Effect::PostChanged(_));
        // Any envelope can wake a conversation, which may then make progress that is unrelated to the
        // forgery.
        if step.ignored.is_empty() && step.effects.iter().any(advances) {
            self.mark_broken(
                member,
                "forgery",
                "it acts on a false hint or a damaged form".to_owned(),
            );
        }
    }

    pub(in crate::conversation) fn was_published_under_another_hint(&self, message: &HintedMessage) -> bool {
        let hint = self.forgeries.hints.get(message.wire_form());
        hint.is_some_and(|hint| *hint != message.hint())
    }
}
