//! Checks that the outcome of a publish is final once it fails with OUT_OF_RANGE: a later query returns the
//! envelopes that were stored, and no others are stored afterwards (API-290).

use std::collections::BTreeSet;

use conclave_grpc_web::Code;

use super::{
    Violation,
    indexes::{HistoryIndexes, pages},
    violation,
};
use crate::backend::history::{History, RecordedRequest, RecordedResponse, meta_id, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for attempt in &history.attempts {
        let (
            RecordedRequest::Publish(number),
            Some(RecordedResponse::Failure(Code::OutOfRange, _)),
            Some(returned),
        ) = (&attempt.request, &attempt.response, attempt.returned)
        else {
            continue;
        };
        let keys: BTreeSet<_> = history.publishes[*number].keys.iter().collect();
        // Skip envelopes that are also in another publish, which may store them later.
        let own = keys
            .into_iter()
            .filter(|key| indexes.publish_counts.get(*key) == Some(&1));
        for (key, meta) in own.filter_map(|key| indexes.stored.get_key_value(key)) {
            let id = meta_id(meta);
            for page in pages(history).filter(|page| page.attempt.invoked > returned) {
                let positions = page.positions.iter().filter(|(topic, _)| *topic == key.0);
                let mut covering = positions.filter(|(topic, after)| {
                    (after + 1..=page.complete_through(topic, *after)).contains(&id)
                });
                if covering.next().is_some() && !page.topic_ids(&key.0).contains(&id) {
                    let text = format!(
                        "{id} on {} is of publish #{number}, answered OUT_OF_RANGE at [{returned}], and a query after that \
                         does not show it: {}",
                        short_hex(&key.0),
                        page.attempt
                    );
                    found.push(violation(text, [id]));
                }
            }
        }
    }
    found
}
