//! Checks that a query returns every envelope that any client saw before the query was sent. This is
//! linearizability, which is stronger than API-202. Also checks that an envelope that a client saw is never
//! lost.

use super::{
    Violation,
    facts::{Facts, pages},
    violation,
};
use crate::backend::history::{History, id_of, key_of, short, topic_of};

pub(super) fn check(history: &History, facts: &Facts) -> Vec<Violation> {
    let mut found = Vec::new();
    for sighting in &facts.sightings {
        if !facts.stored.contains_key(&key_of(&sighting.meta)) {
            let text = format!(
                "{} on {} was shown at [{}] and is gone",
                id_of(&sighting.meta),
                short(&topic_of(&sighting.meta)),
                sighting.moment
            );
            found.push(violation(text, [id_of(&sighting.meta)]));
        }
    }
    for page in pages(history) {
        for (topic, after) in page.positions {
            let shown = page.ids_of(topic);
            let through = page.reaches(topic, *after);
            let missing = facts
                .ids_between(topic, *after, through)
                .into_iter()
                .filter(|id| {
                    let was_seen = facts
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
