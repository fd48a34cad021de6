//! Checks that a publish is stored completely or not at all, and succeeds only if complete (API-220). Its
//! envelopes must share one timestamp (API-212), and a permanently rejected publish must not be stored.

use std::collections::BTreeSet;

use conclave_grpc_web::Code;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{EnvelopeKey, History, RecordedRequest, RecordedResponse, meta_id};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for (number, publish) in history.publishes.iter().enumerate() {
        let is_stored = |key: &&EnvelopeKey| indexes.stored.contains_key(*key);
        let own: BTreeSet<&EnvelopeKey> = publish
            .keys
            .iter()
            .filter(|key| indexes.publish_counts.get(*key) == Some(&1))
            .collect();
        let stored: Vec<&EnvelopeKey> = own.iter().copied().filter(is_stored).collect();
        let ids: Vec<u64> = stored.iter().map(|key| meta_id(&indexes.stored[*key])).collect();
        let all = publish.keys.iter().filter(is_stored).count();
        if !stored.is_empty() && all < publish.keys.len() {
            let text = format!(
                "publish #{number} is stored in part, {all} of {}",
                publish.keys.len()
            );
            found.push(violation(text, ids.clone()));
        }
        let times: BTreeSet<u64> = stored.iter().map(|key| indexes.stored[*key].server_ns).collect();
        if times.len() > 1 {
            let text = format!("publish #{number} was stored at several times: {times:?}");
            found.push(violation(text, ids.clone()));
        }
        if !stored.is_empty() && is_rejected(history, number) {
            let text = format!("publish #{number} was refused, and is stored");
            found.push(violation(text, ids));
        }
        let succeeded =
            publish_responses(history, number).any(|came| matches!(came, RecordedResponse::Receipts(_)));
        if succeeded && (all < publish.keys.len() || publish.is_misdirected) {
            let text = format!("publish #{number} succeeded, and is not stored or should not be");
            found.push(violation(text, []));
        }
    }
    found
}

fn publish_responses(history: &History, number: usize) -> impl Iterator<Item = &RecordedResponse> {
    let own =
        move |asked: &RecordedRequest| matches!(asked, RecordedRequest::Publish(other) if *other == number);
    history
        .attempts
        .iter()
        .filter(move |attempt| own(&attempt.request))
        .filter_map(|attempt| attempt.response.as_ref())
}

/// Returns whether any attempt of the publish was permanently rejected.
fn is_rejected(history: &History, number: usize) -> bool {
    publish_responses(history, number).any(|came| {
        matches!(
            came,
            RecordedResponse::Failure(
                Code::InvalidArgument | Code::Unimplemented | Code::FailedPrecondition | Code::Aborted,
                _
            )
        )
    })
}
