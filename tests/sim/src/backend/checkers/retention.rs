//! Checks that deletion eventually removes all expired envelopes except each topic's newest and those with
//! its highest epoch, and changes nothing else (OPS-001, OPS-002).

use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use super::{Violation, facts::Facts, violation};
use crate::backend::history::{History, id_of, key_of, short};

pub(super) fn check(history: &History, facts: &Facts) -> Vec<Violation> {
    let mut found = Vec::new();
    let Some(swept) = &history.swept else { return found };
    for ((topic, left), newest) in swept.logs.iter().zip(&swept.newest) {
        let whole = facts.logs.get(topic).map_or(&[][..], Vec::as_slice);
        if left.last().map_or(0, id_of) != *newest {
            let text = format!("the newest envelope of {} is no longer {newest}", short(topic));
            found.push(violation(text, [*newest]));
        }
        let changed: Vec<u64> = left
            .iter()
            .filter(|meta| !whole.contains(meta))
            .map(id_of)
            .collect();
        if !changed.is_empty() {
            found.push(violation(
                format!("deletion changed {changed:?} of {}", short(topic)),
                changed,
            ));
        }
        let is_expired = |expiry_ns: u64| expiry_ns != 0 && expiry_ns < swept.at_ns;
        let published = || whole.iter().filter(|meta| id_of(meta) <= *newest);
        let lost = published().filter(|meta| !is_expired(meta.expiry_ns) && !left.contains(meta));
        let lost: Vec<u64> = lost.map(id_of).collect();
        if !lost.is_empty() {
            found.push(violation(
                format!("{lost:?} of {} were deleted and have not expired", short(topic)),
                lost,
            ));
        }
        let epoch_of = |meta: &EnvelopeMeta| history.epochs.get(&key_of(meta)).copied().unwrap_or(0);
        // The epoch 0 is never spared.
        let highest = published().map(epoch_of).fold(1, u64::max);
        let unspared = published().filter(|meta| epoch_of(meta) == highest && !left.contains(meta));
        let unspared: Vec<u64> = unspared.map(id_of).collect();
        if !unspared.is_empty() {
            found.push(violation(
                format!(
                    "{unspared:?} of {} were deleted and have its highest epoch",
                    short(topic)
                ),
                unspared,
            ));
        }
        // The shard may have deleted before the unexpired envelopes were published, so the envelopes that
        // were newest or had the highest epoch then may remain.
        let expired = || published().filter(|meta| is_expired(meta.expiry_ns));
        let newest_expired = expired().map(id_of).max().unwrap_or(0);
        let highest_expired = expired().map(epoch_of).fold(1, u64::max);
        let kept = expired()
            .filter(|meta| id_of(meta) < newest_expired && epoch_of(meta) < highest_expired)
            .filter(|meta| left.contains(meta));
        let kept: Vec<u64> = kept.map(id_of).collect();
        if !kept.is_empty() {
            found.push(violation(
                format!("{kept:?} of {} have expired and are still there", short(topic)),
                kept,
            ));
        }
    }
    found
}
