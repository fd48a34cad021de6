//! Checks the certificates that honest members store. A GENESIS needs every member's signature, and a POST
//! needs a quorum of signatures that includes the author's. Each record and each re-anchor needs a quorum of
//! votes. A lock may move to another action only if a quorum has signed that action.

use std::collections::BTreeSet;

use conclave_conversation::store::rows::EvidenceSubjectId;
use conclave_conversation::{
    certificates::quorum,
    store::{
        Transition,
        rows::{EvidenceKind, EvidenceRow, StagedRecordRow},
        transition::{SupersedeLock, SwitchAnchor},
    },
    values::{ClosedSchemaValue, CompletedReanchor, ConversationId},
};
use conclave_crypto::AgentId;

use super::durable_transitions;
use crate::conversation::history::{ConversationInfo, History, StoredRecord, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    for (_, member, transition) in durable_transitions(history) {
        let problem = match transition {
            Transition::CertifyRecord(certify) => check_record(history, &certify.record, &certify.evidence),
            Transition::SwitchAnchor(leave) => check_reanchor(history, leave),
            Transition::SupersedeLock(supersede) => check_moved_lock(history, supersede),
            _ => None,
        };
        found.extend(problem.map(|problem| format!("{member}: {problem}")));
    }
    for ((conversation, member), chain) in &history.end.chains {
        let Some(known) = history
            .conversations
            .iter()
            .find(|known| known.id == *conversation)
        else {
            continue;
        };
        for certified in chain {
            found.extend(
                check_certified(history, known, certified).map(|problem| format!("{member}: {problem}")),
            );
        }
    }
    found
}

fn member_ids(history: &History, conversation: &ConversationId) -> Option<Vec<AgentId>> {
    let known = history
        .conversations
        .iter()
        .find(|known| known.id == *conversation)?;
    Some(
        known
            .members
            .iter()
            .map(|member| history.agents[*member])
            .collect(),
    )
}

fn check_record(history: &History, record: &StagedRecordRow, evidence: &[EvidenceRow]) -> Option<String> {
    let members = member_ids(history, &record.conversation_id)?;
    let of = |kind, subject: EvidenceSubjectId| -> BTreeSet<&AgentId> {
        evidence
            .iter()
            .filter(|row| row.evidence_kind == kind && row.subject_id == subject)
            .map(|row| &row.evidence_key)
            .filter(|signer| members.contains(signer))
            .collect()
    };
    let signers = of(EvidenceKind::Action, record.action_hash.into());
    let voters = of(EvidenceKind::Durability, record.record_hash.into());
    let is_genesis = record.previous_record_hash.is_none();
    let has_author = signers.contains(&record.author_agent_id);
    check_quorums(members.len(), is_genesis, signers.len(), has_author, voters.len())
        .map(|what| format!("{} is certified {what}", abbreviate(&record.record_hash)))
}

fn check_certified(history: &History, known: &ConversationInfo, certified: &StoredRecord) -> Option<String> {
    let is_member = |id: &&AgentId| {
        history
            .agent_number(id)
            .is_some_and(|number| known.members.contains(&number))
    };
    let signers = certified.signers.iter().filter(is_member).count();
    let voters = certified.voters.iter().filter(is_member).count();
    let has_author = certified.signers.contains(&certified.author);
    check_quorums(
        known.members.len(),
        certified.slot.previous.is_none(),
        signers,
        has_author,
        voters,
    )
    .map(|what| format!("{} is kept {what}", abbreviate(&certified.record)))
}

fn check_quorums(
    members: usize,
    is_genesis: bool,
    signers: usize,
    has_author: bool,
    voters: usize,
) -> Option<String> {
    let needed = if is_genesis { members } else { quorum(members) };
    if signers < needed || !has_author || voters < quorum(members) {
        return Some(format!(
            "by {signers} signatures ({needed} needed, the author's {}) and {voters} votes",
            if has_author { "there" } else { "missing" }
        ));
    }
    None
}

fn check_moved_lock(history: &History, supersede: &SupersedeLock) -> Option<String> {
    let members = member_ids(history, &supersede.lock.conversation_id)?;
    let signers = supersede.certificate.len();
    let action = abbreviate(&supersede.lock.action_hash);
    (signers < quorum(members.len())).then(|| format!("the lock moves to {action} with {signers} signatures"))
}

fn check_reanchor(history: &History, leave: &SwitchAnchor) -> Option<String> {
    let members = member_ids(history, &leave.reanchor.conversation_id)?;
    let text = leave
        .reanchor
        .canonical_completed_reanchor
        .as_deref()
        .unwrap_or_default();
    let votes = CompletedReanchor::decode(text.as_bytes()).map_or(0, |completed| {
        let voters = completed.certificate.votes.iter().map(|vote| vote.sender());
        voters
            .filter(|voter| members.contains(voter))
            .collect::<BTreeSet<_>>()
            .len()
    });
    (votes < quorum(members.len())).then(|| {
        format!(
            "the re-anchor {} is complete by {votes} votes",
            abbreviate(&leave.reanchor.anchor_hash)
        )
    })
}
