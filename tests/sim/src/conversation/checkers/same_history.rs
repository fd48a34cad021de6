//! Checks that honest members certify the same records in the same order, each extending the previous one.

use std::collections::BTreeMap;

use conclave_conversation::store::Transition;
use conclave_conversation::values::{ConversationId, RecordHash};

use super::durable_transitions;
use crate::conversation::history::{History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut slots: BTreeMap<(ConversationId, u64), (usize, RecordHash)> = BTreeMap::new();
    let mut heads: BTreeMap<(ConversationId, usize), (u64, RecordHash)> = BTreeMap::new();
    for (_, member, transition) in durable_transitions(history) {
        let (row, ordinal) = match transition {
            Transition::CertifyRecord(certify) => (&certify.record, certify.ordinal),
            _ => continue,
        };
        let conversation = row.conversation_id;
        let record = row.record_hash;
        let (first, known) = *slots.entry((conversation, ordinal)).or_insert((member, record));
        if known != record {
            let one = abbreviate(&known);
            let other = abbreviate(&record);
            found.push(format!(
                "record {ordinal} is {one} at {first} and {other} at {member}"
            ));
        }
        let before = heads.insert((conversation, member), (ordinal, record));
        let extends = match before {
            None => ordinal == 0 && row.previous_record_hash.is_none(),
            Some((last, head)) => ordinal == last + 1 && row.previous_record_hash == Some(head),
        };
        if !extends {
            found.push(format!(
                "{member} certifies {} as record {ordinal}, which does not extend its head",
                abbreviate(&record)
            ));
        }
    }
    for ((conversation, member), chain) in &history.end.chains {
        let kept = chain.last().map(|certified| certified.record);
        let made = heads.get(&(*conversation, *member)).map(|(_, head)| *head);
        if kept != made {
            found.push(format!(
                "{member} committed the head {made:?}, but its stored history ends at {kept:?}"
            ));
        }
    }
    found
}
