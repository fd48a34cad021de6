//! Checks that a page is a prefix of each topic above its cursor: ascending, without gaps, and within its
//! limit (API-201, API-240). Does not check that a topic's newest envelope never moves backwards (API-244).

use std::collections::HashMap;

use super::{
    Violation,
    indexes::{HistoryIndexes, ObservedPage, pages},
    violation,
};
use crate::backend::history::{History, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for (topic, log) in &indexes.logs {
        let ids: Vec<u64> = log.iter().map(crate::backend::history::meta_id).collect();
        if !ids.is_sorted_by(|one, next| one < next) {
            found.push(violation(
                format!("the log of {} does not ascend: {ids:?}", short_hex(topic)),
                ids,
            ));
        }
    }
    pages(history).for_each(|page| check_page(&page, indexes, &mut found));
    found
}

fn check_page(page: &ObservedPage<'_>, indexes: &HistoryIndexes, found: &mut Vec<Violation>) {
    if page.limit > 0 && page.metas.len() > page.limit as usize {
        found.push(violation(
            format!("a page is longer than its limit: {}", page.attempt),
            [],
        ));
    }
    if page.has_more && page.metas.is_empty() {
        found.push(violation(
            format!("an empty page claims more: {}", page.attempt),
            [],
        ));
    }
    let mut lowest: HashMap<_, u64> = HashMap::new();
    for (topic, after) in page.positions {
        let known = lowest.entry(topic).or_insert(*after);
        *known = (*known).min(*after);
    }
    for (topic, after) in lowest {
        let shown = page.topic_ids(topic);
        let through = shown.last().copied().unwrap_or(after);
        let wanted = indexes.ids_between(topic, after, through);
        if shown != wanted {
            let text = format!(
                "a page of {} above {after} shows {shown:?}, and the topic holds {wanted:?} there: {}",
                short_hex(topic),
                page.attempt
            );
            found.push(violation(text, wanted));
        }
    }
}
