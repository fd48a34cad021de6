//! Checks that no honest member contradicts itself. A member:
//!
//! - signs at most one action and votes for at most one record per predecessor and anchor;
//! - votes for at most one re-anchor per anchor and Router instance;
//! - never votes to re-anchor at a record for which it has staged a successor;
//! - never stages or votes for a record under an anchor that it has voted to leave;
//! - votes for at most one GENESIS across all anchors.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::store::rows::EvidenceSubjectId;
use conclave_conversation::{
    store::{
        Transition,
        rows::{EvidenceKind, ReanchorRow, StagedRecordRow},
    },
    values::{ActionHash, AnchorHash, ConversationId, RecordHash},
};
use conclave_crypto::{AgentId, RouterInstanceId};

use crate::conversation::history::{Event, History, MessageSummary, Slot, abbreviate};

/// A slot in which a member may vote only once: a conversation id with a (predecessor, anchor) pair. The pair
/// is `None` for the GENESIS, which has a single slot across all anchors.
type VoteSlot = (ConversationId, Option<(RecordHash, AnchorHash)>);

fn vote_slot(slot: &Slot) -> VoteSlot {
    (
        slot.conversation,
        slot.previous.map(|previous| (previous, slot.anchor)),
    )
}

/// A member's signatures and votes so far.
#[derive(Default)]
struct Commitments {
    signed: BTreeMap<Slot, ActionHash>,
    voted: BTreeMap<VoteSlot, RecordHash>,
    reanchored: BTreeMap<(AnchorHash, RouterInstanceId), AnchorHash>,
    /// The anchors that the member has voted to leave.
    leaving: BTreeSet<AnchorHash>,
    /// The member's staged but uncertified records, by predecessor and anchor.
    staged: BTreeMap<(Option<RecordHash>, AnchorHash), RecordHash>,
}

impl Commitments {
    fn check_signature(&mut self, history: &History, action: &ActionHash) -> Option<String> {
        let slot = history.actions.get(action)?.slot;
        let before = *self.signed.entry(slot).or_insert(*action);
        (before != *action).then(|| format!("signs {} and {}", abbreviate(&before), abbreviate(action)))
    }

    fn check_vote(&mut self, history: &History, record: &RecordHash) -> Option<String> {
        let (_, slot) = *history.records.get(record)?;
        let before = *self.voted.entry(vote_slot(&slot)).or_insert(*record);
        (before != *record).then(|| format!("votes for {} and {}", abbreviate(&before), abbreviate(record)))
    }

    fn check_reanchor_vote(&mut self, history: &History, anchor: &AnchorHash) -> Option<String> {
        let body = history.reanchors.get(anchor)?;
        let scope = (body.previous, body.instance);
        let before = *self.reanchored.entry(scope).or_insert(*anchor);
        (before != *anchor).then(|| {
            format!(
                "votes for the re-anchors {} and {}",
                abbreviate(&before),
                abbreviate(anchor)
            )
        })
    }

    fn check_staging(&mut self, record: &StagedRecordRow) -> Option<String> {
        self.staged.insert(record_slot(record), record.record_hash);
        self.leaving.contains(&record.anchor_hash).then(|| {
            format!(
                "stages {} under an anchor it voted to leave",
                abbreviate(&record.record_hash)
            )
        })
    }

    fn check_anchor_leave(&mut self, candidate: &ReanchorRow) -> Option<String> {
        self.leaving.insert(candidate.previous_anchor_hash);
        let slot = (
            Some(candidate.selected_record_hash),
            candidate.previous_anchor_hash,
        );
        let staged = self.staged.get(&slot)?;
        Some(format!(
            "votes to re-anchor behind its own staged {}",
            abbreviate(staged)
        ))
    }

    fn check_statement(&mut self, history: &History, subject: EvidenceSubjectId) -> Option<String> {
        match subject {
            EvidenceSubjectId::Action(action) => self.check_signature(history, &action),
            EvidenceSubjectId::Record(record) => {
                let (_, slot) = *history.records.get(&record)?;
                if self.leaving.contains(&slot.anchor) && !self.voted.contains_key(&vote_slot(&slot)) {
                    return Some(format!(
                        "votes for {} under an anchor it voted to leave",
                        abbreviate(&record)
                    ));
                }
                self.check_vote(history, &record)
            }
            EvidenceSubjectId::Anchor(anchor) => self.check_reanchor_vote(history, &anchor),
        }
    }

    fn check_transition(
        &mut self,
        history: &History,
        own: AgentId,
        transition: &Transition,
    ) -> Option<String> {
        match transition {
            Transition::MergeEvidence(merge) if merge.evidence.evidence_key == own => {
                self.check_statement(history, merge.evidence.subject_id)
            }
            Transition::AddLateEvidence(late) if late.signer == own => {
                let (action, _) = *history.records.get(&late.record_hash)?;
                match late.kind {
                    EvidenceKind::Action => self.check_statement(history, action.into()),
                    _ => self.check_statement(history, late.record_hash.into()),
                }
            }
            Transition::StageRecord(stage) => self.check_staging(&stage.record),
            Transition::CertifyRecord(certify) => {
                self.staged.remove(&record_slot(&certify.record));
                None
            }
            Transition::StageReanchor(stage) => self.check_anchor_leave(&stage.candidate),
            _ => None,
        }
    }

    fn check_message(&mut self, history: &History, member: usize, said: &MessageSummary) -> Option<String> {
        let is_own = |signer| history.agent_number(signer) == Some(member);
        match said {
            MessageSummary::Signature { signer, action } if is_own(signer) => {
                self.check_signature(history, action)
            }
            MessageSummary::Vote { signer, record } if is_own(signer) => self.check_vote(history, record),
            MessageSummary::ReanchorVote { signer, anchor } if is_own(signer) => {
                self.check_reanchor_vote(history, anchor)
            }
            _ => None,
        }
    }
}

fn record_slot(record: &StagedRecordRow) -> (Option<RecordHash>, AnchorHash) {
    (record.previous_record_hash, record.anchor_hash)
}

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut words: BTreeMap<usize, Commitments> = BTreeMap::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let member = happened.member;
        let own = history.agents[member];
        let word = words.entry(member).or_default();
        match &happened.event {
            Event::Durable(transitions) => {
                for transition in transitions {
                    let broken = word.check_transition(history, own, transition);
                    found.extend(broken.map(|broken| format!("{member} {broken}")));
                }
            }
            Event::Left { said, .. } => {
                let broken = word.check_message(history, member, said);
                found.extend(broken.map(|broken| format!("{member} {broken}")));
            }
            _ => {}
        }
    }
    found
}
