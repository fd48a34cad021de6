//! Checks that a publish sent after an envelope became visible gets greater ids, across all topics (API-289).

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, meta_id, short_hex};

pub(super) fn check(_: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    // Each moment at which the highest visible id increased, paired with the new id.
    let mut risen: Vec<(u64, u64)> = Vec::new();
    for sighting in &indexes.sightings {
        let id = meta_id(&sighting.meta);
        if risen.last().is_none_or(|(_, greatest)| *greatest < id) {
            risen.push((sighting.moment, id));
        }
    }
    let mut found = Vec::new();
    for (key, meta) in &indexes.stored {
        let Some(sent) = indexes.first_sent.get(key) else {
            found.push(violation(
                "an envelope is stored that nobody sent".to_owned(),
                [meta_id(meta)],
            ));
            continue;
        };
        let before = risen.partition_point(|(moment, _)| moment < sent);
        let Some((moment, visible)) = before.checked_sub(1).and_then(|index| risen.get(index)) else {
            continue;
        };
        if *visible > meta_id(meta) {
            let text = format!(
                "{} on {} was first sent at [{sent}], after {visible} was shown at [{moment}]",
                meta_id(meta),
                short_hex(&key.0)
            );
            found.push(violation(text, [meta_id(meta), *visible]));
        }
    }
    found.sort_by(|one, other| one.text.cmp(&other.text));
    found
}
