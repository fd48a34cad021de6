//! Checks that the closed allocation boundary never decreases, and that no envelope with an id at or below it
//! is omitted from a later query or stored later (API-203, API-291).

use super::{
    Violation,
    indexes::{HistoryIndexes, pages},
    violation,
};
use crate::backend::history::{History, Moment, RecordedResponse, meta_id};

/// A closed allocation boundary that a client received in a status response.
struct ObservedBoundary {
    invoked: Moment,
    returned: Moment,
    boundary: u64,
    last_allocated: u64,
}

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let seen: Vec<ObservedBoundary> = history
        .attempts
        .iter()
        .filter_map(|attempt| match (&attempt.response, attempt.returned) {
            (
                Some(RecordedResponse::Status {
                    boundary: Some(boundary),
                    last_allocated,
                }),
                Some(returned),
            ) => Some(ObservedBoundary {
                invoked: attempt.invoked,
                returned,
                boundary: *boundary,
                last_allocated: *last_allocated,
            }),
            _ => None,
        })
        .collect();
    let mut found = Vec::new();
    for one in &seen {
        if one.boundary > one.last_allocated {
            let text = format!("the boundary {} is above the last id", one.boundary);
            found.push(violation(text, [one.boundary]));
        }
        let later = seen.iter().filter(|other| one.returned < other.invoked);
        for other in later.filter(|other| other.boundary < one.boundary) {
            let text = format!(
                "the boundary fell from {} at [{}] to {} at [{}]",
                one.boundary, one.returned, other.boundary, other.returned
            );
            found.push(violation(text, [one.boundary, other.boundary]));
        }
        check_nothing_stored_below(one, indexes, &mut found);
        check_nothing_hidden_below(one, history, indexes, &mut found);
    }
    found
}

fn check_nothing_stored_below(seen: &ObservedBoundary, indexes: &HistoryIndexes, found: &mut Vec<Violation>) {
    let mut late: Vec<u64> = indexes
        .stored
        .iter()
        .filter(|(key, meta)| {
            let sent = indexes.first_sent.get(*key).copied().unwrap_or_default();
            meta_id(meta) <= seen.boundary && sent > seen.returned
        })
        .map(|(_, meta)| meta_id(meta))
        .collect();
    late.sort_unstable();
    if !late.is_empty() {
        let text = format!(
            "{late:?} were first sent after the boundary was {} at [{}]",
            seen.boundary, seen.returned
        );
        found.push(violation(text, late));
    }
}

fn check_nothing_hidden_below(
    seen: &ObservedBoundary,
    history: &History,
    indexes: &HistoryIndexes,
    found: &mut Vec<Violation>,
) {
    for page in pages(history).filter(|page| page.attempt.invoked > seen.returned) {
        for (topic, after) in page.positions {
            let through = page.complete_through(topic, *after).min(seen.boundary);
            let shown = page.topic_ids(topic);
            let wanted = indexes.ids_between(topic, *after, through);
            let hidden: Vec<u64> = wanted.into_iter().filter(|id| !shown.contains(id)).collect();
            if !hidden.is_empty() {
                let text = format!(
                    "{hidden:?} lie below the boundary {} of [{}], and a later query misses them: {}",
                    seen.boundary, seen.returned, page.attempt
                );
                found.push(violation(text, hidden));
            }
        }
    }
}
