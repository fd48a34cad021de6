//! Checks that a query returns every envelope that any client saw before the query was sent. This is
//! linearizability, which is stronger than API-202. Also checks that an envelope that a client saw is never
//! lost.

use super::{
    Violation,
    indexes::{HistoryIndexes, pages},
    violation,
};
use crate::backend::history::{History, envelope_key, meta_id, meta_topic, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for sighting in &indexes.sightings {
        if !indexes.stored.contains_key(&envelope_key(&sighting.meta)) {
            let text = format!(
                "{} on {} was shown at [{}] and is gone",
                meta_id(&sighting.meta),
                short_hex(&meta_topic(&sighting.meta)),
                sighting.moment
            );
            found.push(violation(text, [meta_id(&sighting.meta)]));
        }
    }
    for page in pages(history) {
        for (topic, after) in page.positions {
            let shown = page.topic_ids(topic);
            let through = page.complete_through(topic, *after);
            let missing = indexes
                .ids_between(topic, *after, through)
                .into_iter()
                .filter(|id| {
                    let was_seen = indexes
                        .first_seen
                        .get(id)
                        .is_some_and(|moment| *moment < page.attempt.invoked);
                    was_seen && !shown.contains(id)
                });
            let missing: Vec<u64> = missing.collect();
            if !missing.is_empty() {
                let text = format!("a query misses {missing:?}, shown before: {}", page.attempt);
                found.push(violation(text, missing));
            }
        }
    }
    found.dedup();
    found
}
