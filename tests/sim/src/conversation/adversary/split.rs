//! The split attack: shows two proposals at one head to different honest members, and has every Byzantine
//! member sign both. One proposal can then be certified while some members have locked the other.

use conclave_conversation::{
    certificates::quorum,
    values::{
        ActionHash, ActionSignatureKind, ActionSignatureStatement, ClosedSchemaValue, ConversationId, PostId,
    },
};
use conclave_crypto::WIRE_VERSION;

use crate::conversation::world::World;

impl World {
    pub(super) fn honest_members(&self, conversation: &ConversationId) -> Vec<usize> {
        let known = self
            .history
            .conversations
            .iter()
            .find(|known| known.id == *conversation);
        let members = known.map_or(&[][..], |known| &known.members);
        members
            .iter()
            .copied()
            .filter(|member| self.history.honest[*member])
            .collect()
    }

    /// Returns the Byzantine members, which take part only in the first conversation.
    pub(super) fn byzantine_members(&self) -> Vec<usize> {
        (0..self.members.len())
            .filter(|member| !self.history.honest[*member])
            .collect()
    }

    /// Sends two conflicting proposals that extend the head. The first goes to just enough honest members to
    /// form a quorum with the Byzantine members, and the second goes to the rest.
    pub(super) fn split_locks(&mut self, member: usize, conversation: &ConversationId) {
        let Some((record, anchor)) = self.tips.get(conversation).copied() else {
            return;
        };
        let mut lesser = self.honest_members(conversation);
        let needed = quorum(self.members.len()).saturating_sub(self.byzantine_members().len());
        let mut greater = Vec::new();
        while greater.len() < needed && !lesser.is_empty() {
            greater.push(lesser.swap_remove(self.random.below(lesser.len())));
        }
        // If the Byzantine members withhold their signatures, only they can complete the first proposal's
        // certificate, and they can reveal it at any time.
        let holds_back = self.random.chance(300);
        let mut actions = Vec::new();
        for (number, away) in [lesser, greater].iter().enumerate() {
            let post = PostId::from_bytes(self.random_bytes(member));
            let Some((action, packet)) =
                self.build_proposal(member, conversation, post, number, record, anchor)
            else {
                return;
            };
            self.send_except(member, conversation, &packet.encode(), away);
            actions.push(action);
        }
        for (number, action) in actions.into_iter().enumerate() {
            for colluder in self.byzantine_members() {
                let Some(signed) = self.sign_action(colluder, action) else {
                    continue;
                };
                if number == 0 && holds_back {
                    continue;
                }
                self.send_to_some_later(colluder, conversation, ClosedSchemaValue::encode(&signed));
            }
        }
    }

    /// Signs an action as a Byzantine member and adds the signature to the adversary's shared knowledge,
    /// without sending it.
    pub(super) fn sign_action(
        &mut self,
        member: usize,
        action_hash: ActionHash,
    ) -> Option<conclave_crypto::EncodedSignedMessage> {
        let sharness_version = WIRE_VERSION;
        let kind = ActionSignatureKind;
        let signer_agent_id = self.members[member].agent.id();
        self.sign(
            member,
            ActionSignatureStatement {
                sharness_version,
                kind,
                signer_agent_id,
                action_hash,
            },
        )
    }
}
