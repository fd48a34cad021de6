//! Scans a feed's unread envelopes for certified records, so that a member that is behind can apply them
//! early (decision 0032).
//!
//! Each envelope is scanned only once, so the look-ahead opens at most one message per envelope, whatever a
//! member publishes.

use crate::binding::{HintedMessage, MessageKindHint};
use crate::verification::VerifiedCertifiedRecord;

/// A callback that opens a message, and returns the certified record that it contains, if any.
type OpenRecordFn<'a> = &'a mut dyn FnMut(&HintedMessage) -> Option<VerifiedCertifiedRecord>;

/// The state of the look-ahead scan for certified records in one feed. Each result is kept with its
/// envelope's position.
#[derive(Debug, Default)]
pub(crate) struct RecordScanner {
    /// The position of the last envelope that was scanned or read.
    position: u64,
    /// The first message found that claims to carry a certified record, left unopened until a second one
    /// appears. A member that is up to date often finds just one, and a record can be applied early only if
    /// its successor has also been found.
    unopened: Option<(u64, HintedMessage)>,
    /// The verified records found so far: at most two, in Router order.
    records: Vec<(u64, VerifiedCertifiedRecord)>,
}

fn record_hint(record: &VerifiedCertifiedRecord) -> MessageKindHint {
    MessageKindHint::Head(*record.record().hash())
}

impl RecordScanner {
    /// Advances the scan to the feed reader's `position`, discarding the certified records found so far that
    /// the reader has reached or that are now known.
    pub(crate) fn advance_to(&mut self, position: u64, is_known: &dyn Fn(MessageKindHint) -> bool) {
        let is_ahead = |at: u64, hint| at > position && !is_known(hint);
        self.position = self.position.max(position);
        self.unopened.take_if(|(at, head)| !is_ahead(*at, head.hint()));
        self.records
            .retain(|(at, record)| is_ahead(*at, record_hint(record)));
    }

    /// Returns the position after which the scan continues, or `None` while it holds two certified records.
    /// If those records do not extend the local history, the scan stays paused until the feed's reader
    /// reaches them, so that later envelopes are not scanned before their records can be applied.
    pub(crate) fn scan_position(&self) -> Option<u64> {
        (self.records.len() < 2).then_some(self.position)
    }

    /// Records that the envelope at `position` has been scanned. `head` is the message in it whose hint
    /// claims an unknown certified record, if any.
    pub(crate) fn on_envelope_scanned(
        &mut self,
        position: u64,
        head: Option<HintedMessage>,
        open: OpenRecordFn<'_>,
    ) {
        self.position = position;
        let Some(head) = head else { return };
        if self.records.is_empty() && self.unopened.is_none() {
            self.unopened = Some((position, head));
            return;
        }
        for (at, head) in [self.unopened.take(), Some((position, head))]
            .into_iter()
            .flatten()
        {
            // Skip a duplicate only if its record has been verified, so that a false hint cannot hide the
            // genuine message.
            if self
                .records
                .iter()
                .all(|(_, record)| record_hint(record) != head.hint())
            {
                self.records.extend(open(&head).map(|record| (at, record)));
            }
        }
    }

    /// Returns the next two certified records, once both have been found.
    pub(crate) fn next_two_records(&self) -> Option<(&VerifiedCertifiedRecord, &VerifiedCertifiedRecord)> {
        match self.records.as_slice() {
            [(_, first), (_, second)] => Some((first, second)),
            _ => None,
        }
    }
}
