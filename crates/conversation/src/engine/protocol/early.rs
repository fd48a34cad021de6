//! Applies a certified record before the messages that led to it are read (decision 0057). Start at `apply_early`.
//!
//! The member then neither signs nor votes for that record. This is safe only if nobody needs its vote. A certificate
//! does not show that: a liar can hide its own vote from the others, and give the whole record to this member alone. A
//! certified *successor* does show it, because a quorum built on the record.

use std::collections::VecDeque;

use super::conversation::Conversation;
use super::shared::Shared;
use crate::binding::{Hint, HintedMessage};
use crate::engine::io::StepBuilder;
use crate::engine::io::limits::EARLY_RECORDS_MAX;
use crate::values::{ActionHash, DirectPacket, Plaintext, RecordHash};
use crate::verification::VerifiedCertifiedRecord;

/// The records that were applied early since the last one that took the usual path, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct EarlyRecords(VecDeque<(ActionHash, RecordHash)>);

impl EarlyRecords {
    fn push(&mut self, action: ActionHash, record: RecordHash) {
        if self.0.len() >= EARLY_RECORDS_MAX {
            self.0.pop_front();
        }
        self.0.push_back((action, record));
    }

    /// Notes the new head. If it took the usual path, the messages about the early records have been read.
    pub(super) fn on_certified(&mut self, head: &RecordHash) {
        if self.0.back().is_some_and(|(_, last)| last != head) {
            *self = EarlyRecords::default();
        }
    }

    /// Whether the head is one of them. Its successor is then certified already, so no proposal can win that place.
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

impl Conversation {
    /// Whether records may be applied early now. Where a quorum needs every member, none can have been missed.
    pub(crate) fn may_apply_early(&self) -> bool {
        self.membership.quorum() < self.membership.len()
            && self.has_begun()
            && self.dormant.is_none()
            && self.is_recovered()
    }

    /// Opens a message, and returns its record if that is certified. Changes nothing.
    pub(crate) fn open_certified(
        &self,
        message: &HintedMessage,
        shared: &mut Shared,
    ) -> Option<VerifiedCertifiedRecord> {
        let local = &shared.local;
        let outer = message.open(&self.membership, &local.card, &local.key, &local.live);
        let Plaintext::Packet(DirectPacket::CertifiedRecord(record)) = outer.ok()?.plaintext else {
            return None;
        };
        VerifiedCertifiedRecord::verify(*record, &self.membership, &mut shared.memory).ok()
    }

    /// Applies `record` if it extends the head and `successor` extends it. Returns whether it did.
    pub(crate) fn apply_early(
        &mut self,
        record: &VerifiedCertifiedRecord,
        successor: &VerifiedCertifiedRecord,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        assert!(self.may_apply_early(), "recovery fetches its own records");
        let post = record.record_core().post_intent();
        if record.record().position() != self.position()
            || successor.record().position() != record.position_after()
            || self.require_new_post(post, &shared.local_id).is_err()
        {
            return false;
        }
        self.early
            .push(*record.record().action_hash(), *record.record().hash());
        let is_applied = self.apply_certified(record.clone(), shared, builder).is_ok();
        if !is_applied {
            self.early = EarlyRecords::default();
        }
        is_applied
    }
}
