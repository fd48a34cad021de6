//! Checks that no honest member contradicts itself. A member:
//!
//! - signs one action and votes for one record per predecessor and anchor;
//! - votes for one re-anchor per anchor and Router instance;
//! - never votes to re-anchor behind its own staged successor;
//! - stages and votes for nothing under an anchor that it voted to leave;
//! - votes for one GENESIS across all anchors.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::store::rows::SubjectId;
use conclave_conversation::{
    store::{
        Transition,
        rows::{EvidenceKind, ReanchorRow, StagedRecordRow},
    },
    values::{ActionHash, AnchorHash, ConversationId, RecordHash},
};
use conclave_crypto::{AgentId, RouterInstanceId};

use crate::conversation::history::{Event, History, Said, Slot, short};

/// The slot in which a member votes once: a predecessor and an anchor, or `None` for GENESIS under any
/// anchor.
type Succession = (ConversationId, Option<(RecordHash, AnchorHash)>);

fn succession(slot: &Slot) -> Succession {
    (
        slot.conversation,
        slot.previous.map(|previous| (previous, slot.anchor)),
    )
}

/// A member's signatures and votes so far.
#[derive(Default)]
struct Word {
    signed: BTreeMap<Slot, ActionHash>,
    voted: BTreeMap<Succession, RecordHash>,
    reanchored: BTreeMap<(AnchorHash, RouterInstanceId), AnchorHash>,
    /// The anchors it voted to leave.
    leaving: BTreeSet<AnchorHash>,
    /// The member's staged but uncertified records, by predecessor and anchor.
    staged: BTreeMap<(Option<RecordHash>, AnchorHash), RecordHash>,
}

impl Word {
    fn sign(&mut self, history: &History, action: &ActionHash) -> Option<String> {
        let slot = history.actions.get(action)?.slot;
        let before = *self.signed.entry(slot).or_insert(*action);
        (before != *action).then(|| format!("signs {} and {}", short(&before), short(action)))
    }

    fn vote(&mut self, history: &History, record: &RecordHash) -> Option<String> {
        let (_, slot) = *history.records.get(record)?;
        let before = *self.voted.entry(succession(&slot)).or_insert(*record);
        (before != *record).then(|| format!("votes for {} and {}", short(&before), short(record)))
    }

    fn reanchor(&mut self, history: &History, anchor: &AnchorHash) -> Option<String> {
        let body = history.reanchors.get(anchor)?;
        let scope = (body.previous, body.instance);
        let before = *self.reanchored.entry(scope).or_insert(*anchor);
        (before != *anchor).then(|| {
            format!(
                "votes for the re-anchors {} and {}",
                short(&before),
                short(anchor)
            )
        })
    }

    fn stage(&mut self, record: &StagedRecordRow) -> Option<String> {
        self.staged.insert(slot_of(record), record.record_hash);
        self.leaving.contains(&record.anchor_hash).then(|| {
            format!(
                "stages {} under an anchor it voted to leave",
                short(&record.record_hash)
            )
        })
    }

    fn leave(&mut self, candidate: &ReanchorRow) -> Option<String> {
        self.leaving.insert(candidate.previous_anchor_hash);
        let slot = (
            Some(candidate.selected_record_hash),
            candidate.previous_anchor_hash,
        );
        let staged = self.staged.get(&slot)?;
        Some(format!(
            "votes to re-anchor behind its own staged {}",
            short(staged)
        ))
    }

    fn state(&mut self, history: &History, subject: SubjectId) -> Option<String> {
        match subject {
            SubjectId::Action(action) => self.sign(history, &action),
            SubjectId::Record(record) => {
                let (_, slot) = *history.records.get(&record)?;
                if self.leaving.contains(&slot.anchor) && !self.voted.contains_key(&succession(&slot)) {
                    return Some(format!(
                        "votes for {} under an anchor it voted to leave",
                        short(&record)
                    ));
                }
                self.vote(history, &record)
            }
            SubjectId::Anchor(anchor) => self.reanchor(history, &anchor),
        }
    }

    fn take(&mut self, history: &History, own: AgentId, transition: &Transition) -> Option<String> {
        match transition {
            Transition::MergeEvidence(merge) if merge.evidence.evidence_key == own => {
                self.state(history, merge.evidence.subject_id)
            }
            Transition::AddLateEvidence(late) if late.signer == own => {
                let (action, _) = *history.records.get(&late.record_hash)?;
                match late.kind {
                    EvidenceKind::Action => self.state(history, action.into()),
                    _ => self.state(history, late.record_hash.into()),
                }
            }
            Transition::StageRecord(stage) => self.stage(&stage.record),
            Transition::CertifyRecord(certify) => {
                self.staged.remove(&slot_of(&certify.record));
                None
            }
            Transition::StageReanchor(stage) => self.leave(&stage.candidate),
            _ => None,
        }
    }

    fn send(&mut self, history: &History, member: usize, said: &Said) -> Option<String> {
        let is_own = |signer| history.number(signer) == Some(member);
        match said {
            Said::Signature { signer, action } if is_own(signer) => self.sign(history, action),
            Said::Vote { signer, record } if is_own(signer) => self.vote(history, record),
            Said::ReanchorVote { signer, anchor } if is_own(signer) => self.reanchor(history, anchor),
            _ => None,
        }
    }
}

fn slot_of(record: &StagedRecordRow) -> (Option<RecordHash>, AnchorHash) {
    (record.previous_record_hash, record.anchor_hash)
}

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut words: BTreeMap<usize, Word> = BTreeMap::new();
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
                    let broken = word.take(history, own, transition);
                    found.extend(broken.map(|broken| format!("{member} {broken}")));
                }
            }
            Event::Left { said, .. } => {
                let broken = word.send(history, member, said);
                found.extend(broken.map(|broken| format!("{member} {broken}")));
            }
            _ => {}
        }
    }
    found
}
