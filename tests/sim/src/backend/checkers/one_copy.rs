//! Checks that a publish returns one entry per envelope, in order (API-221), that a topic stores each hash
//! once (API-222), and that an envelope's metadata never changes (API-212).

use std::collections::HashMap;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, RecordedRequest, RecordedResponse, envelope_key, meta_id, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = check_receipts(history);
    for (topic, log) in &indexes.logs {
        let mut first = HashMap::new();
        for meta in log {
            if let Some(earlier) = first.insert(envelope_key(meta), meta_id(meta)) {
                let text = format!("{} holds one envelope twice", short_hex(topic));
                found.push(violation(text, [earlier, meta_id(meta)]));
            }
        }
    }
    let mut shown = HashMap::new();
    let logged = indexes.logs.values().flatten();
    for meta in indexes
        .sightings
        .iter()
        .map(|sighting| &sighting.meta)
        .chain(logged)
    {
        let known = shown.entry(meta_id(meta)).or_insert(meta);
        if *known != meta {
            let text = format!("metadata changed from {known:?} to {meta:?}");
            found.push(violation(text, [meta_id(meta)]));
        }
    }
    found
}

fn check_receipts(history: &History) -> Vec<Violation> {
    let mut found = Vec::new();
    for attempt in &history.attempts {
        let (RecordedRequest::Publish(number), Some(RecordedResponse::Receipts(metas))) =
            (&attempt.request, &attempt.response)
        else {
            continue;
        };
        let wanted = &history.publishes[*number].keys;
        if !wanted
            .iter()
            .eq(&metas.iter().map(envelope_key).collect::<Vec<_>>())
        {
            let text = format!("the receipts of publish #{number} are not of its envelopes");
            found.push(violation(text, metas.iter().map(meta_id).collect::<Vec<_>>()));
        }
    }
    found
}
