//! Decides which certified records are applied *early*, before the messages that led to them have been read
//! (decision 0032).
//!
//! The local agent neither signs nor votes for such a record, which is safe only if no other member needs its
//! vote. A certificate does not prove that, because a dishonest member can hide its own vote from the others
//! and give the complete record to the local agent alone. A certified *successor* does prove it, because a
//! quorum has built on the record.

use std::collections::VecDeque;

use crate::binding::MessageKindHint;
use crate::engine::io::limits::EARLY_RECORDS_MAX;
use crate::values::{ActionHash, RecordHash};
use crate::verification::{HistoryPosition, VerifiedCertifiedRecord};

/// The records that were applied early (without signing or voting) since the last one that was certified
/// normally, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct EarlyAppliedRecords(VecDeque<(ActionHash, RecordHash)>);

impl EarlyAppliedRecords {
    /// Returns whether `record` can be applied without signing or voting, and remembers it if so. It must
    /// extend the head at `position`, and `successor` must extend it.
    pub(super) fn try_admit(
        &mut self,
        record: &VerifiedCertifiedRecord,
        successor: &VerifiedCertifiedRecord,
        position: HistoryPosition,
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
        *self = EarlyAppliedRecords::default();
    }

    /// Handles a new head. If the head was certified normally, all messages about the records applied early
    /// have been read, so those records are forgotten.
    pub(super) fn on_certified(&mut self, head: &RecordHash) {
        if self.0.back().is_some_and(|(_, last)| last != head) {
            self.clear();
        }
    }

    /// Returns whether the head record was applied early, without signing or voting. If so, the record after
    /// it is already certified, so proposing a post at the head is pointless.
    pub(super) fn is_head_applied_early(&self) -> bool {
        !self.0.is_empty()
    }

    /// Returns whether `hint` identifies a proposal, signature or vote for a record that was applied early.
    pub(super) fn is_hint_for_early_record(&self, hint: MessageKindHint) -> bool {
        self.0.iter().any(|(action, record)| {
            [
                MessageKindHint::Proposal(*action),
                MessageKindHint::Signature(*action),
                MessageKindHint::Vote(*record),
            ]
            .contains(&hint)
        })
    }
}
