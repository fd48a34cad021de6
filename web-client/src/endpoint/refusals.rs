//! Reports the messages that no honest member would send, as `RefusalEvent`s.

use conclave_conversation::engine::{Feed, Ignored};

use super::driver::Driver;
use crate::events::Event;

impl Driver {
    /// Reports the envelope that the engine has just handled, if a message in it was invalid.
    pub(super) fn report_refusal(&self, ignored: &[Ignored], feed: Feed, position: u64) {
        if let Some(reason) = ignored.iter().find(|reason| is_invalid(reason))
            && let Feed::Conversation(id) = feed
            && let Some((address, _)) = self.address_and_members(&id)
        {
            self.observer.emit(&Event::Refusal {
                address,
                sequence_id: position.to_string(),
                detail: reason.to_string(),
            });
        }
    }
}

/// Late and repeated messages are normal. Envelopes that do not decrypt are left out too, so that only somebody with the
/// conversation's secret can cause an event.
fn is_invalid(reason: &Ignored) -> bool {
    matches!(
        reason,
        Ignored::Outer(_)
            | Ignored::FalseNotice
            | Ignored::ForeignNotice
            | Ignored::ForeignProposal
            | Ignored::Invalid(_)
            | Ignored::InvalidEvidence(_)
            | Ignored::InvalidNotice
            | Ignored::WrongSubject(_)
    )
}
