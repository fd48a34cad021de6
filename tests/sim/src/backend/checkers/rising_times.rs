//! Checks that sorting a topic by `server_ns` gives its order, as XMTP clients assume. Only envelopes of one
//! publish may share a time.

use super::{Violation, facts::Facts, violation};
use crate::backend::history::{History, id_of, key_of, short};

pub(super) fn check(history: &History, facts: &Facts) -> Vec<Violation> {
    let mut found = Vec::new();
    for (topic, log) in &facts.logs {
        for (earlier, later) in log.iter().zip(log.iter().skip(1)) {
            let are_of_one_publish = || {
                let keys = [key_of(earlier), key_of(later)];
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
                    id_of(later),
                    short(topic),
                    id_of(earlier)
                );
                found.push(violation(text, [id_of(earlier), id_of(later)]));
            }
        }
    }
    found
}
