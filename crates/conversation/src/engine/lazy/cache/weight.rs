//! Weighs conversations by the memory that they take, and finds those that do not fit. Start at `overflow`.
//!
//! Slots limit only the loads on schedule. A conversation can also be loaded on demand, or get its notices after it was loaded.
//! So the notices of all loaded conversations have a hard limit too.

use litemap::LiteMap;

use super::entry::CacheEntry;
use crate::engine::io::limits::{
    CACHED_NOTICE_BYTES_MAX, NOTICE_BYTES_PER_CACHE_SLOT, RECORDS_PER_CACHE_SLOT,
};
use crate::store::rows::SummaryRow;
use crate::values::ConversationId;

/// The number of slots that a conversation takes in a cache of `capacity`. Many posts or notices take several.
pub(super) fn slots(summary: &SummaryRow, capacity: usize) -> usize {
    let posts = summary.records.unwrap_or_default() + summary.unfinished;
    let more = posts / RECORDS_PER_CACHE_SLOT + notice_slots(summary);
    1 + more.min(capacity as u64 / 2) as usize
}

/// How many of its slots a conversation takes for its notices.
pub(super) fn notice_slots(summary: &SummaryRow) -> u64 {
    summary.notice_bytes() / NOTICE_BYTES_PER_CACHE_SLOT
}

/// The conversations that must be evicted at once, because the notices of the others fill the limit.
///
/// The lighter ones stay, so a flood evicts only conversations like itself. Among equals the older load stays, so that it has the
/// time to read its topic.
pub(super) fn overflow(entries: &LiteMap<ConversationId, CacheEntry>) -> Vec<ConversationId> {
    let mut weighed = Vec::new();
    for (id, entry) in entries.iter().filter(|(_, entry)| entry.takes_slot()) {
        if let Some(summary) = entry.summary().filter(|summary| summary.notice_bytes() > 0) {
            weighed.push((
                (notice_slots(summary), entry.loaded_ms()),
                summary.notice_bytes(),
                *id,
            ));
        }
    }
    conclave_crypto::sort::by_key(&mut weighed, |(rank, ..)| *rank);
    let mut kept_bytes = 0;
    let mut evicted = Vec::new();
    for (_, bytes, id) in weighed {
        if kept_bytes < CACHED_NOTICE_BYTES_MAX {
            kept_bytes += bytes;
        } else {
            evicted.push(id);
        }
    }
    evicted
}
