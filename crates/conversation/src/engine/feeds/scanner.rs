//! Scans a feed's unread envelopes for certified records, so that a member that is behind can apply them early (decision
//! 0032).
//!
//! Each envelope is searched once. So whatever a member writes, the look-ahead opens at most one message of it.

use crate::binding::{Hint, HintedMessage};
use crate::verification::VerifiedCertifiedRecord;

/// Opens a message, and returns its record if that is certified.
type Open<'a> = &'a mut dyn FnMut(&HintedMessage) -> Option<VerifiedCertifiedRecord>;

/// The search in one feed. What it has found comes with the position of its envelope.
#[derive(Debug, Default)]
pub(crate) struct Scanner {
    /// The position of the last envelope that was searched or read.
    position: u64,
    /// The only head so far. A member that is present often finds one, and one alone is of no use.
    unopened: Option<(u64, HintedMessage)>,
    /// At most two, in the Router's order.
    records: Vec<(u64, VerifiedCertifiedRecord)>,
}

fn hint_of(record: &VerifiedCertifiedRecord) -> Hint {
    Hint::Head(*record.record().hash())
}

impl Scanner {
    /// Forgets the heads that are known by now, and those that the reader has reached at `position`.
    pub(crate) fn catch_up(&mut self, position: u64, is_known: &dyn Fn(Hint) -> bool) {
        let is_ahead = |at: u64, hint| at > position && !is_known(hint);
        self.position = self.position.max(position);
        self.unopened.take_if(|(at, head)| !is_ahead(*at, head.hint()));
        self.records.retain(|(at, record)| is_ahead(*at, hint_of(record)));
    }

    /// The position after which the search goes on. `None` while it has two records: if they do not follow the head,
    /// the search waits for the reader, and so keeps the later envelopes for when they can be used.
    pub(crate) fn searches_after(&self) -> Option<u64> {
        (self.records.len() < 2).then_some(self.position)
    }

    /// Notes that the envelope at `position` was searched, and takes the unknown head that it claims to have.
    pub(crate) fn on_searched(&mut self, position: u64, head: Option<HintedMessage>, open: Open<'_>) {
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
            // Only a verified record makes its copies needless. A false hint must not hide the true message.
            if self
                .records
                .iter()
                .all(|(_, record)| hint_of(record) != head.hint())
            {
                self.records.extend(open(&head).map(|record| (at, record)));
            }
        }
    }

    /// The next two records, once both are found.
    pub(crate) fn pair(&self) -> Option<(&VerifiedCertifiedRecord, &VerifiedCertifiedRecord)> {
        match self.records.as_slice() {
            [(_, first), (_, second)] => Some((first, second)),
            _ => None,
        }
    }
}
