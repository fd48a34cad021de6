//! Checks `has_more` (API-240). It may be set only on a full page, and only if a later envelope of a queried
//! topic had already been sent. Other checkers catch a missing `has_more`, because they treat such a page as
//! complete.

use super::{
    Violation,
    indexes::{HistoryIndexes, pages},
    violation,
};
use crate::backend::history::{History, envelope_key};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for page in pages(history).filter(|page| page.has_more) {
        if page.metas.len() < page.limit as usize {
            let text = format!("a page says there is more and is not full: {}", page.attempt);
            found.push(violation(text, []));
        }
        let returned = page.attempt.returned.unwrap_or_default();
        let is_more = page.positions.iter().any(|(topic, after)| {
            let shown = page.topic_ids(topic).last().copied().unwrap_or(*after);
            let log = indexes.logs.get(topic).map_or(&[][..], Vec::as_slice);
            log.iter().any(|meta| {
                let sent = indexes.first_sent.get(&envelope_key(meta)).copied();
                crate::backend::history::meta_id(meta) > shown && sent.is_some_and(|sent| sent < returned)
            })
        });
        if !is_more {
            let text = format!(
                "a page says there is more, and there was nothing: {}",
                page.attempt
            );
            found.push(violation(text, []));
        }
    }
    found
}
