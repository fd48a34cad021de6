//! Checks that the history does not fork: no record has two successors that honest members have certified, or
//! that have enough votes to be certified.

use std::collections::{BTreeMap, BTreeSet};

use conclave_conversation::{
    certificates::quorum,
    store::Transition,
    values::{ConversationId, RecordHash},
};

use super::durable_transitions;
use crate::conversation::history::{Event, History, MessageSummary, abbreviate};

type Predecessor = (ConversationId, Option<RecordHash>);

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut successors: BTreeMap<Predecessor, BTreeSet<RecordHash>> = BTreeMap::new();
    for (_, _, transition) in durable_transitions(history) {
        let row = match transition {
            Transition::CertifyRecord(certify) => &certify.record,
            _ => continue,
        };
        let record = row.record_hash;
        if let Some((_, slot)) = history.records.get(&record) {
            successors
                .entry((slot.conversation, slot.previous))
                .or_default()
                .insert(record);
        }
    }
    for ((_, previous), records) in &successors {
        if records.len() > 1 {
            found.push(format!(
                "{} certified successors of {}",
                records.len(),
                describe_predecessor(previous.as_ref())
            ));
        }
    }
    found.extend(find_certifiable_forks(history));
    found
}

/// Finds records with two successors that could both be certified if every Byzantine member voted for both.
///
/// GENESIS records are skipped, because an empty conversation restarts under each Router instance, and
/// because a GENESIS needs every member's signature, which makes it unique.
fn find_certifiable_forks(history: &History) -> Vec<String> {
    let mut votes: BTreeMap<RecordHash, BTreeSet<usize>> = BTreeMap::new();
    for happened in history
        .events
        .iter()
        .filter(|happened| history.honest[happened.member])
    {
        if let Event::Left {
            said: MessageSummary::Vote { signer, record },
            ..
        } = &happened.event
            && history.agent_number(signer) == Some(happened.member)
        {
            votes.entry(*record).or_default().insert(happened.member);
        }
    }
    let mut able: BTreeMap<Predecessor, Vec<RecordHash>> = BTreeMap::new();
    for (record, voters) in &votes {
        let Some((_, slot)) = history.records.get(record) else {
            continue;
        };
        let Some(known) = history
            .conversations
            .iter()
            .find(|known| known.id == slot.conversation)
        else {
            continue;
        };
        let byzantine = known
            .members
            .iter()
            .filter(|member| !history.honest[**member])
            .count();
        if slot.previous.is_some() && voters.len() + byzantine >= quorum(known.members.len()) {
            able.entry((slot.conversation, slot.previous))
                .or_default()
                .push(*record);
        }
    }
    let forks = able.into_iter().filter(|(_, records)| records.len() > 1);
    forks
        .map(|((_, previous), records)| {
            format!(
                "{} successors of {} can be certified",
                records.len(),
                describe_predecessor(previous.as_ref())
            )
        })
        .collect()
}

fn describe_predecessor(previous: Option<&RecordHash>) -> String {
    previous.map_or_else(|| "nothing".to_owned(), abbreviate)
}
