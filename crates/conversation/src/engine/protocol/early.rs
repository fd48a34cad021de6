//! Decides which certified records are applied before the messages that led to them are read (decision 0032).
//!
//! The member then neither signs nor votes for that record. This is safe only if nobody needs its vote. A certificate
//! does not show that: a liar can hide its own vote from the others, and give the whole record to this member alone. A
//! certified *successor* does show it, because a quorum built on the record.

use std::collections::VecDeque;

use crate::binding::Hint;
use crate::engine::io::limits::EARLY_RECORDS_MAX;
use crate::values::{ActionHash, RecordHash};
use crate::verification::{Position, VerifiedCertifiedRecord};

/// The records that were applied early since the last one that took the usual path, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct EarlyRecords(VecDeque<(ActionHash, RecordHash)>);

impl EarlyRecords {
    /// Decides whether `record` is applied early, and remembers it if so. It must extend the head, which is at `position`,
    /// and `successor` must extend it.
    pub(super) fn admit(
        &mut self,
        record: &VerifiedCertifiedRecord,
        successor: &VerifiedCertifiedRecord,
        position: Position,
    ) -> bool {
        if record.record().position() != position || successor.record().position() != record.position_after()
        {
            return false;
        }
        if self.0.len() >= EARLY_RECORDS_MAX {
            self.0.pop_front();
        }
        self.0
            .push_back((*record.record().action_hash(), *record.record().hash()));
        true
    }

    pub(super) fn clear(&mut self) {
        *self = EarlyRecords::default();
    }

    /// Notes the new head. If it took the usual path, the messages about the early records have been read.
    pub(super) fn on_certified(&mut self, head: &RecordHash) {
        if self.0.back().is_some_and(|(_, last)| last != head) {
            self.clear();
        }
    }

    /// Whether the head is one of them. Its successor is then certified already, so no proposal can win that position.
    pub(super) fn has_head(&self) -> bool {
        !self.0.is_empty()
    }

    /// Whether a hint names one of the records, or its action.
    pub(super) fn covers(&self, hint: Hint) -> bool {
        self.0.iter().any(|(action, record)| {
            [
                Hint::Proposal(*action),
                Hint::Signature(*action),
                Hint::Vote(*record),
            ]
            .contains(&hint)
        })
    }
}
