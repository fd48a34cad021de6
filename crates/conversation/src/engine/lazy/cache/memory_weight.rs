//! Weighs conversations by their memory use, and finds the ones that do not fit in the cache. Start at
//! `overflow_evictions`.
//!
//! Slots only limit scheduled loads. A conversation can also be loaded on demand, or receive post notices
//! after it was loaded, so there is also a hard limit on the notices of all loaded conversations.

use litemap::LiteMap;

use super::entry::CacheEntry;
use crate::engine::io::limits::{
    CACHED_NOTICE_BYTES_MAX, NOTICE_BYTES_PER_CACHE_SLOT, RECORDS_PER_CACHE_SLOT,
};
use crate::store::rows::ConversationSummaryRow;
use crate::values::ConversationId;

/// Returns the number of slots that a conversation occupies in a cache of `capacity` slots. A conversation
/// with many posts or post notices occupies several.
pub(super) fn slots_needed(summary: &ConversationSummaryRow, capacity: usize) -> usize {
    let posts = summary.records.unwrap_or_default() + summary.unfinished;
    let more = posts / RECORDS_PER_CACHE_SLOT + notice_slots(summary);
    1 + more.min(capacity as u64 / 2) as usize
}

/// Returns the number of extra cache slots that a conversation occupies because of its open post notices.
pub(super) fn notice_slots(summary: &ConversationSummaryRow) -> u64 {
    summary.notice_bytes() / NOTICE_BYTES_PER_CACHE_SLOT
}

/// Returns the conversations that must be evicted immediately to keep the open post notices in memory within
/// `CACHED_NOTICE_BYTES_MAX`.
///
/// Lighter conversations are kept first, so a flood only evicts conversations that are similarly heavy. Ties
/// favour the one loaded earlier, so that it has time to read its topic.
pub(super) fn overflow_evictions(entries: &LiteMap<ConversationId, CacheEntry>) -> Vec<ConversationId> {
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
    weighed.sort_by_key(|(rank, ..)| *rank);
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
