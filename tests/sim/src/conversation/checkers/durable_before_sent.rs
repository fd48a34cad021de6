//! Checks that an honest member sends a message only after both the envelope and the state that it depends on
//! are durable. That state is the post intent, the lock, the staged record, the re-anchor candidate, or the
//! signed statement itself. A member must also send its own copy of a record before voting for it.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::store::{
    Transition,
    rows::{EvidenceRow, EvidenceSubjectId},
};
use conclave_conversation::values::{ActionHash, AnchorHash, PostId, RecordHash};
use conclave_crypto::{AgentId, MessageId};

use crate::conversation::history::{Event, History, MessageSummary};

/// Everything that a member has made durable so far.
#[derive(Default)]
struct DurableState {
    envelopes: BTreeSet<MessageId>,
    started: BTreeSet<MessageId>,
    intents: BTreeSet<PostId>,
    locks: BTreeSet<ActionHash>,
    staged: BTreeSet<RecordHash>,
    certified: BTreeSet<RecordHash>,
    candidates: BTreeSet<AnchorHash>,
    anchors: BTreeSet<AnchorHash>,
    /// The subjects that the member has signed or voted for. A subject's id also identifies its kind.
    declared: BTreeSet<EvidenceSubjectId>,
    /// The records that this member has sent a copy of.
    shown: BTreeSet<RecordHash>,
}

impl DurableState {
    fn add_own_statements(&mut self, own: AgentId, rows: &[EvidenceRow]) {
        let own_rows = rows.iter().filter(|row| row.evidence_key == own);
        self.declared.extend(own_rows.map(|row| row.subject_id));
    }

    fn apply_transition(&mut self, own: AgentId, transition: &Transition) {
        match transition {
            Transition::BindPostIntent(bind) => {
                self.intents.insert(bind.intent.post_id);
            }
            Transition::LockProposal(lock) => {
                self.locks.insert(lock.lock.action_hash);
            }
            Transition::LockGenesis(lock) => {
                self.locks.insert(lock.lock.action_hash);
            }
            Transition::SupersedeLock(supersede) => {
                self.locks.insert(supersede.lock.action_hash);
            }
            Transition::MergeEvidence(merge) => {
                self.add_own_statements(own, std::slice::from_ref(&merge.evidence))
            }
            Transition::StageRecord(stage) => {
                self.staged.insert(stage.record.record_hash);
            }
            Transition::CertifyRecord(certify) => {
                self.certified.insert(certify.record.record_hash);
                self.add_own_statements(own, &certify.evidence);
            }
            Transition::StageReanchor(stage) => {
                self.candidates.insert(stage.candidate.anchor_hash);
            }
            Transition::SwitchAnchor(leave) => {
                self.anchors.insert(leave.anchor.anchor_hash);
            }
            Transition::EnqueueOutbound(enqueue) => {
                self.envelopes.insert(enqueue.outbound.outbound_id);
            }
            Transition::StartOutbound(begin) => {
                self.started.insert(begin.outbound_id);
            }
            Transition::EnqueueRecordCopy(attach) => {
                self.envelopes.insert(attach.outbound.outbound_id);
            }
            _ => {}
        }
    }

    /// Returns a description of the message's first missing prerequisite, or `None` if all are met.
    fn missing_prerequisite(
        &self,
        history: &History,
        member: usize,
        said: &MessageSummary,
    ) -> Option<&'static str> {
        let is_own = |signer| history.agent_number(signer) == Some(member);
        let missing = |is_there: bool, what| (!is_there).then_some(what);
        match said {
            MessageSummary::Proposal(action) => {
                let post = history.actions.get(action).map(|action| action.post);
                missing(
                    post.is_some_and(|post| self.intents.contains(&post)),
                    "its intent",
                )
            }
            MessageSummary::Notice(post) => missing(self.intents.contains(post), "its intent"),
            MessageSummary::Signature { signer, action } if is_own(signer) => {
                missing(self.locks.contains(action), "its lock")
                    .or_else(|| missing(self.declared.contains(&(*action).into()), "the signature"))
            }
            MessageSummary::Copy(record) => missing(self.staged.contains(record), "the staged record"),
            MessageSummary::Vote { signer, record } if is_own(signer) => {
                missing(self.staged.contains(record), "the staged record")
                    .or_else(|| missing(self.declared.contains(&(*record).into()), "the vote"))
                    .or_else(|| missing(self.shown.contains(record), "the copy on the wire"))
            }
            MessageSummary::ReanchorVote { signer, anchor } if is_own(signer) => {
                missing(self.candidates.contains(anchor), "the candidate")
                    .or_else(|| missing(self.declared.contains(&(*anchor).into()), "the vote"))
            }
            MessageSummary::Completed(anchor) | MessageSummary::PageOfAnchor(anchor) => {
                missing(self.anchors.contains(anchor), "the anchor")
            }
            MessageSummary::Certified(record) | MessageSummary::PageOfRecord(record) => {
                missing(self.certified.contains(record), "the certified record")
            }
            _ => None,
        }
    }
}

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut made: BTreeMap<usize, DurableState> = BTreeMap::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        let member = happened.member;
        let own = history.agents[member];
        let made = made.entry(member).or_default();
        match &happened.event {
            Event::Durable(transitions) => transitions
                .iter()
                .for_each(|transition| made.apply_transition(own, transition)),
            Event::Left { id, said, .. } => {
                if !made.envelopes.contains(id) {
                    found.push(format!(
                        "{member} sends the {said} before its envelope is durable"
                    ));
                }
                if !made.started.contains(id) {
                    found.push(format!("{member} sends the {said} before its row is begun"));
                }
                if let Some(what) = made.missing_prerequisite(history, member, said) {
                    found.push(format!("{member} sends the {said} before {what}"));
                }
                if let MessageSummary::Copy(record) = said {
                    made.shown.insert(*record);
                }
            }
            _ => {}
        }
    }
    found
}
