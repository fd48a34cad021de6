//! Checks that on each topic, identical content produces an identical envelope, even after a restart, and
//! that two envelopes with different content never share a nonce. A resent invitation must have new content,
//! because the Router would not deliver a duplicate.

use std::collections::BTreeMap;

use crate::conversation::history::{History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut by_content = BTreeMap::new();
    let mut by_nonce = BTreeMap::new();
    for envelope in &history.envelopes {
        let mut report = |problem| found.push(format!("{} {problem}", abbreviate(&envelope.id)));
        let first = *by_content
            .entry((&envelope.topic, envelope.content))
            .or_insert(envelope);
        if first.frame != envelope.frame {
            report("has earlier content in another envelope");
        }
        if envelope.is_invitation && first.id != envelope.id {
            report("repeats an invitation byte for byte");
        }
        let first = *by_nonce
            .entry((&envelope.topic, envelope.nonce))
            .or_insert(envelope);
        if first.content != envelope.content {
            report("uses the nonce of other content");
        }
    }
    found
}
