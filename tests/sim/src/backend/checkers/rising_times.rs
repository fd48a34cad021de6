//! Checks that `server_ns` increases in sequence order within each topic, as XMTP clients assume. Only
//! envelopes of the same publish may share a timestamp.

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, envelope_key, meta_id, short_hex};

pub(super) fn check(history: &History, indexes: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for (topic, log) in &indexes.logs {
        for (earlier, later) in log.iter().zip(log.iter().skip(1)) {
            let are_of_one_publish = || {
                let keys = [envelope_key(earlier), envelope_key(later)];
                history
                    .publishes
                    .iter()
                    .any(|publish| keys.iter().all(|key| publish.keys.contains(key)))
            };
            if later.server_ns < earlier.server_ns
                || (later.server_ns == earlier.server_ns && !are_of_one_publish())
            {
                let text = format!(
                    "{} on {} has no later time than {}",
                    meta_id(later),
                    short_hex(topic),
                    meta_id(earlier)
                );
                found.push(violation(text, [meta_id(earlier), meta_id(later)]));
            }
        }
    }
    found
}
