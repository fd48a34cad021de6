//! Logs why the engine ignored a message, and emits a `RejectionEvent` for messages that no honest member
//! would send.

use conclave_conversation::engine::{EngineStep, Feed, IgnoreReason};

use super::driver::Driver;
use crate::events::Event;

impl Driver {
    /// Logs and reports the messages that the engine ignored in the envelope handled by `step`, if any.
    pub(super) fn report_ignored(&self, step: &EngineStep) {
        if let Some((feed, position)) = step.envelope {
            self.log_ignored(&step.ignored, feed, position);
            self.report_rejection(&step.ignored, feed, position);
        }
    }

    fn log_ignored(&self, ignored: &[IgnoreReason], feed: Feed, position: u64) {
        // Skip duplicates, because every member receives an echo of its own messages, which would drown out
        // the useful log lines.
        let mut reasons = ignored
            .iter()
            .filter(|reason| **reason != IgnoreReason::Duplicate)
            .peekable();
        if reasons.peek().is_none() || !self.observer.logs_ignored() {
            return;
        }
        let conversation = match feed {
            Feed::Invitations => None,
            Feed::Conversation(id) => Some(
                self.address_and_members(&id)
                    .map_or_else(|| id.to_string(), |(address, _)| address),
            ),
        };
        for reason in reasons {
            self.observer.log_ignored(
                conversation.as_deref(),
                &position.to_string(),
                &reason.to_string(),
            );
        }
    }

    fn report_rejection(&self, ignored: &[IgnoreReason], feed: Feed, position: u64) {
        if let Some(reason) = ignored.iter().find(|reason| is_invalid(reason))
            && let Feed::Conversation(id) = feed
            && let Some((address, _)) = self.address_and_members(&id)
        {
            self.observer.emit(&Event::Rejection {
                address,
                sequence_id: position.to_string(),
                detail: reason.to_string(),
            });
        }
    }
}

/// Returns whether `reason` indicates a message that no honest member would send. Late and duplicate messages
/// are normal. Envelopes that fail to decrypt are excluded too, so that only a holder of the conversation's
/// secret can trigger a refusal event.
fn is_invalid(reason: &IgnoreReason) -> bool {
    matches!(
        reason,
        IgnoreReason::Outer(_)
            | IgnoreReason::FalseNotice
            | IgnoreReason::ForeignNotice
            | IgnoreReason::ForeignProposal
            | IgnoreReason::Invalid(_)
            | IgnoreReason::InvalidEvidence(_)
            | IgnoreReason::InvalidNotice
            | IgnoreReason::WrongSubject(_)
    )
}
