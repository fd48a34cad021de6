//! Checks that a handle belongs to at most one inbox, even with concurrent claims, and that a claim is
//! rejected only if the handle is taken or the topic is full (API-296).

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use conclave_grpc_web::Code;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{Condition, History, RecordedRequest, RecordedResponse, short_hex};

/// The inboxes that claimed each handle.
type Owners<'a> = BTreeMap<&'a Bytes, BTreeSet<&'a Bytes>>;

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    let owners = stored_handle_owners(history, indexes);
    for (handle, inboxes) in owners.iter().filter(|(_, inboxes)| inboxes.len() > 1) {
        let names: Vec<String> = inboxes.iter().map(|inbox| short_hex(inbox)).collect();
        found.push(violation(
            format!("{} is claimed by {}", short_hex(handle), names.join(" and ")),
            [],
        ));
    }
    for attempt in &history.attempts {
        let (RecordedRequest::Publish(number), Some(RecordedResponse::Failure(Code::InvalidArgument, _))) =
            (&attempt.request, &attempt.response)
        else {
            continue;
        };
        let conditions = &history.publishes[*number].conditions;
        let mut all = owners.clone();
        for (handle, condition) in claims(conditions) {
            all.entry(handle).or_default().insert(&condition.topic);
        }
        let is_taken = |condition: &Condition| {
            let owners = condition.handle.as_ref().and_then(|handle| all.get(handle));
            owners.is_some_and(|owners| owners.iter().any(|owner| **owner != condition.topic))
        };
        let is_full = |condition: &Condition| {
            let log = indexes.logs.get(&condition.topic);
            log.is_some_and(|log| log.len() >= condition.entries_max as usize)
        };
        if !conditions
            .iter()
            .any(|condition| is_taken(condition) || is_full(condition))
        {
            let text = format!("nothing is taken and nothing is full: {attempt}");
            found.push(violation(text, []));
        }
    }
    found
}

fn claims(conditions: &[Condition]) -> impl Iterator<Item = (&Bytes, &Condition)> {
    conditions
        .iter()
        .filter_map(|condition| Some((condition.handle.as_ref()?, condition)))
}

/// Returns the inboxes whose claim of each handle was stored.
fn stored_handle_owners<'a>(history: &'a History, indexes: &HistoryIndexes) -> Owners<'a> {
    let mut owners = Owners::new();
    for publish in &history.publishes {
        for (handle, condition) in claims(&publish.conditions) {
            let mut own = publish.keys.iter().filter(|key| key.0 == condition.topic);
            if own.any(|key| indexes.stored.contains_key(key)) {
                owners.entry(handle).or_default().insert(&condition.topic);
            }
        }
    }
    owners
}
