//! Reports the messages that no honest member would send, as `RefusalEvent`s.

use conclave_conversation::address::canonical_address;
use conclave_conversation::engine::{Feed, Ignored};
use serde_json::json;

use super::driver::Driver;

impl Driver {
    /// Reports the envelope that the engine has just handled, if it was invalid.
    pub(super) fn report_refusal(&self, ignored: Option<Ignored>, feed: Feed, position: u64) {
        if let Some(reason) = ignored.filter(is_invalid)
            && let Feed::Conversation(id) = feed
            && let Some(membership) = self.engine.membership(&id)
        {
            self.observer.emit(&json!({
                "kind": "refusal", "address": canonical_address(membership, &self.local_id),
                "sequenceId": position.to_string(), "detail": reason.to_string(),
            }));
        }
    }
}

/// Late and repeated messages are normal. Envelopes that do not decrypt are left out too, so that only somebody with the
/// conversation's secret can cause an event.
fn is_invalid(reason: &Ignored) -> bool {
    matches!(
        reason,
        Ignored::Outer(_)
            | Ignored::ForeignProposal
            | Ignored::Invalid(_)
            | Ignored::InvalidEvidence(_)
            | Ignored::InvalidNotice
            | Ignored::WrongSubject(_)
    )
}
