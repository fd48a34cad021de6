//! Checks that sequence ids are in range, unique across topics, and never change (API-286, API-287, API-288).

use std::collections::HashMap;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, envelope_key, meta_id, short_hex};

pub(super) fn check(_: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut id_by_key = HashMap::new();
    let mut key_by_id = HashMap::new();
    let mut found = Vec::new();
    let logged = indexes.logs.values().flatten();
    for meta in indexes
        .sightings
        .iter()
        .map(|sighting| &sighting.meta)
        .chain(logged)
    {
        let id = meta_id(meta);
        let key = envelope_key(meta);
        if id == 0 || i64::try_from(id).is_err() {
            found.push(violation(format!("{id} is no sequence id"), [id]));
        }
        let known = *id_by_key.entry(key.clone()).or_insert(id);
        if known != id {
            let text = format!(
                "an envelope on {} was shown as {known} and as {id}",
                short_hex(&key.0)
            );
            found.push(violation(text, [known, id]));
        }
        let owner = key_by_id.entry(id).or_insert_with(|| key.clone());
        if *owner != key {
            let text = format!(
                "{id} was shown for two envelopes, on {} and on {}",
                short_hex(&owner.0),
                short_hex(&key.0)
            );
            found.push(violation(text, [id]));
        }
    }
    found.dedup();
    found
}
