//! The attacks of Byzantine members: conflicting proposals and votes, replays, false catch-up responses and
//! floods.

use crate::conversation::world::World;
use conclave_conversation::certificates::quorum;
use conclave_conversation::values::{
    ActionCertificate, ActionCertificateKind, ActionCertifiedRecord, ActionCertifiedRecordKind, ActionCore,
    ActionHash, ActionProposal, ActionProposalKind, AnchorBody, CatchUpAttestationKind,
    CatchUpAttestationStatement, CatchUpIncomplete, CatchUpIncompleteKind, CatchUpItem, CatchUpItemHash,
    CatchUpItemKind, CatchUpPage, CatchUpPageKind, CatchUpRequest, CatchUpRequestKind, CertifiedRecord,
    CertifiedRecordKind, ClosedSchemaValue, Content, ConversationId, DirectPacket, DurabilityCertificate,
    DurabilityCertificateKind, DurabilityVoteKind, DurabilityVoteStatement, EvidenceMessages, PostActionCore,
    PostActionKind, PostId, PostIntent, PostIntentKind, ReanchorBody, ReanchorVoteKind,
    ReanchorVoteStatement, RecordCore, RecordHash,
};
use conclave_crypto::WIRE_VERSION;
use std::collections::BTreeMap;

impl World {
    /// Sends two conflicting proposals that extend the head, each to all or some members. Sometimes both have
    /// the same post id.
    pub(super) fn equivocate(&mut self, member: usize, conversation: &ConversationId) {
        let Some((record, anchor)) = self.tips.get(conversation).copied() else {
            return;
        };
        let shares_id = self.random.chance(200);
        let first = PostId::from_bytes(self.random_bytes(member));
        let mut away = self.random_honest_subset(conversation);
        for number in 0..2 {
            let post = if shares_id {
                first
            } else {
                PostId::from_bytes(self.random_bytes(member))
            };
            let Some((_, packet)) = self.build_proposal(member, conversation, post, number, record, anchor)
            else {
                return;
            };
            self.send_except(member, conversation, &packet.encode(), &away);
            // The remaining members get the second proposal.
            let is_split = !away.is_empty();
            let others = self.honest_members(conversation).into_iter();
            away = others.filter(|other| is_split && !away.contains(other)).collect();
        }
    }

    pub(super) fn build_proposal(
        &mut self,
        member: usize,
        conversation: &ConversationId,
        post_id: PostId,
        number: usize,
        previous_record_hash: RecordHash,
        anchor_hash: conclave_conversation::values::AnchorHash,
    ) -> Option<(ActionHash, DirectPacket)> {
        let membership = self
            .conversations
            .iter()
            .find(|known| known.conversation_id() == conversation)?;
        let post_intent = PostIntent {
            sharness_version: WIRE_VERSION,
            kind: PostIntentKind,
            conversation_id: *conversation,
            membership_hash: *membership.hash(),
            author_agent_id: self.members[member].agent.id(),
            post_id,
            content: Content::text(format!("lie {number} {}", self.inputs)).ok()?,
        };
        let action = PostActionCore {
            sharness_version: WIRE_VERSION,
            kind: PostActionKind,
            conversation_id: *conversation,
            membership_hash: post_intent.membership_hash,
            anchor_hash,
            previous_record_hash,
            post_intent_hash: post_intent.hash(),
            post_intent,
        };
        let action = ActionCore::from(action);
        if let Some(knowledge) = self.knowledge() {
            knowledge.learn_action(&action);
            knowledge.invented.insert((member, action.hash()));
        }
        let action_hash = action.hash();
        let proposal = ActionProposal {
            sharness_version: WIRE_VERSION,
            kind: ActionProposalKind,
            action,
        };
        Some((action_hash, proposal.into()))
    }

    /// Signs a known action and votes for a record and a re-anchor, ignoring the member's earlier votes.
    pub(super) fn sign_all(&mut self, member: usize, conversation: &ConversationId) {
        let signer_agent_id = self.members[member].agent.id();
        let Some(knowledge) = self.knowledge() else { return };
        let actions: Vec<ActionHash> = knowledge.actions.keys().copied().collect();
        let records: Vec<RecordHash> = knowledge.records.keys().copied().collect();
        let last_action = knowledge.last_action;
        let last_record = knowledge.last_record;
        let reanchors: Vec<ReanchorBody> = knowledge.reanchors.values().cloned().collect();
        if !actions.is_empty() {
            let action_hash = self.pick_last_or_random(last_action, &actions);
            if let Some(signed) = self.sign_action(member, action_hash) {
                self.send_to_some(member, conversation, &ClosedSchemaValue::encode(&signed));
            }
        }
        if !records.is_empty() {
            let record_hash = self.pick_last_or_random(last_record, &records);
            self.send_statement(
                member,
                conversation,
                self.build_vote(member, conversation, record_hash),
            );
        }
        let body = if !reanchors.is_empty() && self.random.chance(700) {
            Some(self.random.pick(&reanchors).clone())
        } else {
            self.invented_reanchor(conversation, &records)
        };
        if let Some(reanchor) = body {
            let statement = ReanchorVoteStatement {
                sharness_version: reanchor.sharness_version,
                kind: ReanchorVoteKind,
                signer_agent_id,
                anchor_hash: reanchor.hash(),
                reanchor,
            };
            self.send_statement(member, conversation, statement);
        }
    }

    /// Picks the latest item most of the time, because it may still be undecided, and a random item
    /// otherwise.
    fn pick_last_or_random<T: Copy>(&self, last: Option<T>, all: &[T]) -> T {
        let any = *self.random.pick(all);
        last.filter(|_| self.random.chance(600)).unwrap_or(any)
    }

    fn build_vote(
        &self,
        member: usize,
        conversation: &ConversationId,
        record_hash: RecordHash,
    ) -> DurabilityVoteStatement {
        let membership = self
            .conversations
            .iter()
            .find(|known| known.conversation_id() == conversation);
        DurabilityVoteStatement {
            sharness_version: WIRE_VERSION,
            kind: DurabilityVoteKind,
            signer_agent_id: self.members[member].agent.id(),
            conversation_id: *conversation,
            membership_hash: *membership.unwrap_or(&self.conversations[0]).hash(),
            record_hash,
        }
    }

    /// Builds a re-anchor from the current anchor at a random record, which need not be the head.
    fn invented_reanchor(
        &self,
        conversation: &ConversationId,
        records: &[RecordHash],
    ) -> Option<ReanchorBody> {
        let (_, previous_anchor_hash) = self.tips.get(conversation).copied()?;
        let membership = self
            .conversations
            .iter()
            .find(|known| known.conversation_id() == conversation)?;
        let selected_record_hash = *records.get(self.random.below(records.len()))?;
        Some(ReanchorBody {
            sharness_version: WIRE_VERSION,
            kind: conclave_conversation::values::ReanchorBodyKind,
            conversation_id: *conversation,
            membership_hash: *membership.hash(),
            previous_anchor_hash,
            selected_record_hash,
            router_instance_id: self.router.instance(),
        })
    }

    /// Replays any member's earlier messages, unchanged or in a new envelope.
    pub(super) fn replay(&mut self, member: usize, conversation: &ConversationId) {
        let known = self.knowledge().map_or(0, |knowledge| knowledge.messages.len());
        for _ in 0..self.random.between(1, 6) {
            let index = self.random.below(known);
            let Some((of, message, plaintext)) = self
                .knowledge()
                .and_then(|knowledge| knowledge.messages.get(index).cloned())
            else {
                return;
            };
            if self.random.chance(500) {
                self.append_message(&of, message);
            } else {
                self.send_to_some(member, conversation, &plaintext);
            }
        }
    }

    /// Responds to a recent catch-up request with a random record or with "incomplete".
    pub(super) fn respond_with_junk(&mut self, member: usize, conversation: &ConversationId) {
        let Some(knowledge) = self.knowledge() else { return };
        let requests = knowledge.requests.clone();
        let certified = knowledge.certified.clone();
        let Some(request) = requests
            .get(requests.len().saturating_sub(1 + self.random.below(4)))
            .cloned()
        else {
            return;
        };
        let item: Option<CatchUpItem> = match self.random.below(3) {
            0 => None,
            _ if certified.is_empty() => None,
            _ => Some(self.random.pick(&certified).clone().into()),
        };
        let has_more = item.is_some() && self.random.chance(500);
        if let Some(packet) = self.build_catch_up_response(member, request, item, has_more) {
            self.send_to_some(member, conversation, &packet.encode());
        }
    }

    /// Makes every Byzantine member respond to a catch-up request with "incomplete".
    pub(super) fn deny_catch_up(&mut self, conversation: &ConversationId, request: &CatchUpRequest) {
        for member in self.byzantine_members() {
            if let Some(packet) = self.build_catch_up_response(member, request.clone(), None, false) {
                self.send_to_some_later(member, conversation, packet.encode());
            }
        }
    }

    fn build_catch_up_response(
        &mut self,
        member: usize,
        request: CatchUpRequest,
        item: Option<CatchUpItem>,
        has_more: bool,
    ) -> Option<DirectPacket> {
        let (item_kind, item_hash) = match &item {
            Some(CatchUpItem::CertifiedRecord(record)) => {
                let hash = record.action_certified_record.record_hash;
                (
                    CatchUpItemKind::CertifiedRecord,
                    Some(CatchUpItemHash::Record(hash)),
                )
            }
            _ => (CatchUpItemKind::Incomplete, None),
        };
        let statement = CatchUpAttestationStatement {
            sharness_version: WIRE_VERSION,
            kind: CatchUpAttestationKind,
            signer_agent_id: self.members[member].agent.id(),
            request: request.clone(),
            item_kind,
            item_hash,
            has_more,
        };
        let attestation = self.sign(member, statement)?;
        Some(match item {
            None => CatchUpIncomplete {
                sharness_version: WIRE_VERSION,
                kind: CatchUpIncompleteKind,
                request,
                attestation,
            }
            .into(),
            Some(item) => CatchUpPage {
                sharness_version: WIRE_VERSION,
                kind: CatchUpPageKind,
                request,
                item,
                has_more,
                attestation,
            }
            .into(),
        })
    }

    /// Sends a burst of catch-up requests, votes for nonexistent records, and random bytes.
    pub(super) fn flood(&mut self, member: usize, conversation: &ConversationId) {
        for _ in 0..self.random.between(2, 10) {
            match self.random.below(3) {
                0 => {
                    let record = RecordHash::from_bytes(self.random_bytes(member));
                    self.send_statement(
                        member,
                        conversation,
                        self.build_vote(member, conversation, record),
                    );
                }
                1 => {
                    let known = self
                        .tips
                        .get(conversation)
                        .copied()
                        .filter(|_| self.random.chance(700));
                    let request: DirectPacket = CatchUpRequest {
                        sharness_version: WIRE_VERSION,
                        kind: CatchUpRequestKind,
                        conversation_id: *conversation,
                        membership_hash: *self.conversations[0].hash(),
                        requester_agent_id: self.members[member].agent.id(),
                        known_record_hash: known.map(|(record, _)| record),
                        known_anchor_hash: known.map(|(_, anchor)| anchor),
                    }
                    .into();
                    self.send_to_some(member, conversation, &request.encode());
                }
                _ => {
                    let bytes: [u8; 40] = self.random_bytes(member);
                    self.send_to_some(member, conversation, &bytes);
                }
            }
        }
    }

    /// Assembles a record from the observed signatures and those of the Byzantine members, and sends it with
    /// or without votes. Prefers an action that has enough signatures but is not known to be certified.
    pub(super) fn reveal_record_late(&mut self, member: usize, conversation: &ConversationId) {
        let colluders = self.byzantine_members();
        let all = self.members.len();
        let needed = quorum(self.members.len());
        let Some(knowledge) = self.knowledge() else { return };
        let actions: Vec<_> = knowledge
            .actions
            .values()
            .filter(|action| action.conversation_id() == conversation)
            .cloned()
            .collect();
        if actions.is_empty() {
            return;
        }
        let is_hidden = |action: &&ActionCore| {
            let signers = knowledge.signatures.get(&action.hash()).map_or(0, BTreeMap::len);
            let needed = match action {
                ActionCore::Genesis(_) => all,
                ActionCore::Post(_) => needed,
            };
            let is_certified = knowledge
                .certified
                .iter()
                .any(|known| *known.action_certified_record.record_core.action_hash() == action.hash());
            signers + colluders.len() >= needed && !is_certified
        };
        let hidden: Vec<_> = actions.iter().filter(is_hidden).cloned().collect();
        let action = if hidden.is_empty() || self.random.chance(200) {
            self.random.pick(&actions).clone()
        } else {
            self.random.pick(&hidden).clone()
        };
        if matches!(action, ActionCore::Genesis(_)) && self.random.chance(800) {
            self.sign_topic(&self.true_keys(conversation));
        }
        let anchor = match &action {
            ActionCore::Genesis(genesis) => AnchorBody::from(genesis.anchor.clone()).hash(),
            ActionCore::Post(post) => post.anchor_hash,
        };
        let action_hash = action.hash();
        let record_core = RecordCore::from_action(action, anchor);
        let record_hash = record_core.hash();
        for colluder in colluders {
            let _ = self.sign_action(colluder, action_hash);
            let _ = self.sign(colluder, self.build_vote(colluder, conversation, record_hash));
        }
        let Some(knowledge) = self.knowledge() else { return };
        let signatures: Vec<_> = knowledge
            .signatures
            .get(&action_hash)
            .into_iter()
            .flat_map(|known| known.values().cloned())
            .collect();
        let votes: Vec<_> = knowledge
            .votes
            .get(&record_hash)
            .into_iter()
            .flat_map(|known| known.values().cloned())
            .collect();
        let anchor = knowledge.anchors.get(&anchor).cloned();
        let (Some(signatures), Some(router_anchor)) = (EvidenceMessages::new(signatures), anchor) else {
            return;
        };
        let sharness_version = record_core.sharness_version();
        let record = ActionCertifiedRecord {
            sharness_version,
            kind: ActionCertifiedRecordKind,
            record_hash,
            record_core,
            router_anchor,
            action_certificate: ActionCertificate {
                sharness_version,
                kind: ActionCertificateKind,
                action_hash,
                signatures,
            },
        };
        let packet: DirectPacket = match EvidenceMessages::new(votes).filter(|_| self.random.chance(600)) {
            None => record.into(),
            Some(votes) => CertifiedRecord {
                sharness_version,
                kind: CertifiedRecordKind,
                action_certified_record: record,
                durability_certificate: DurabilityCertificate {
                    sharness_version,
                    kind: DurabilityCertificateKind,
                    record_hash,
                    votes,
                },
            }
            .into(),
        };
        self.send_to_some(member, conversation, &packet.encode());
    }
}
