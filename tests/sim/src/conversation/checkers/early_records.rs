//! Checks that a member applies a record early, without voting for it, only after an honest member has stored
//! a successor of that record. Until then, the other members may still need the omitted vote.

use std::collections::BTreeSet;

use conclave_conversation::store::Transition;

use super::honest_events;
use crate::conversation::history::{Event, History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut extended = BTreeSet::new();
    for happened in honest_events(history) {
        match &happened.event {
            Event::Durable(transitions) => {
                extended.extend(transitions.iter().filter_map(|transition| match transition {
                    Transition::StageRecord(stage) => stage.record.previous_record_hash,
                    _ => None,
                }));
            }
            Event::AppliedEarly(record) if !extended.contains(record) => {
                let member = happened.member;
                let record = abbreviate(record);
                found.push(format!("{member} applies {record} early, which has no successor"));
            }
            _ => {}
        }
    }
    found
}
