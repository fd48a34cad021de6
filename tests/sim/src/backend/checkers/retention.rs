//! Checks that deletion eventually removes all expired envelopes except each topic's newest and those with
//! its highest epoch, and changes nothing else (OPS-001, OPS-002).

use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, envelope_key, meta_id, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    let Some(swept) = &history.swept else { return found };
    for ((topic, left), newest) in swept.logs.iter().zip(&swept.newest) {
        let whole = indexes.logs.get(topic).map_or(&[][..], Vec::as_slice);
        if left.last().map_or(0, meta_id) != *newest {
            let text = format!(
                "the newest envelope of {} is no longer {newest}",
                short_hex(topic)
            );
            found.push(violation(text, [*newest]));
        }
        let changed: Vec<u64> = left
            .iter()
            .filter(|meta| !whole.contains(meta))
            .map(meta_id)
            .collect();
        if !changed.is_empty() {
            found.push(violation(
                format!("deletion changed {changed:?} of {}", short_hex(topic)),
                changed,
            ));
        }
        let is_expired = |expiry_ns: u64| expiry_ns != 0 && expiry_ns < swept.at_ns;
        let published = || whole.iter().filter(|meta| meta_id(meta) <= *newest);
        let lost = published().filter(|meta| !is_expired(meta.expiry_ns) && !left.contains(meta));
        let lost: Vec<u64> = lost.map(meta_id).collect();
        if !lost.is_empty() {
            found.push(violation(
                format!(
                    "{lost:?} of {} were deleted and have not expired",
                    short_hex(topic)
                ),
                lost,
            ));
        }
        let epoch_of = |meta: &EnvelopeMeta| history.epochs.get(&envelope_key(meta)).copied().unwrap_or(0);
        // Envelopes with epoch 0 are never exempt from deletion.
        let highest = published().map(epoch_of).fold(1, u64::max);
        let unspared = published().filter(|meta| epoch_of(meta) == highest && !left.contains(meta));
        let unspared: Vec<u64> = unspared.map(meta_id).collect();
        if !unspared.is_empty() {
            found.push(violation(
                format!(
                    "{unspared:?} of {} were deleted and have its highest epoch",
                    short_hex(topic)
                ),
                unspared,
            ));
        }
        // The shard may have run its deletion before the unexpired envelopes were published. Envelopes that
        // were the newest or had the highest epoch at that time may therefore remain.
        let expired = || published().filter(|meta| is_expired(meta.expiry_ns));
        let newest_expired = expired().map(meta_id).max().unwrap_or(0);
        let highest_expired = expired().map(epoch_of).fold(1, u64::max);
        let kept = expired()
            .filter(|meta| meta_id(meta) < newest_expired && epoch_of(meta) < highest_expired)
            .filter(|meta| left.contains(meta));
        let kept: Vec<u64> = kept.map(meta_id).collect();
        if !kept.is_empty() {
            found.push(violation(
                format!(
                    "{kept:?} of {} have expired and are still there",
                    short_hex(topic)
                ),
                kept,
            ));
        }
    }
    found
}
