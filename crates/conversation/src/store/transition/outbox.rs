//! Add envelopes to the outbox, mark them as attempted, and remove them.

use conclave_crypto::MessageId;

use super::{
    ReadSet, RowRead, SequenceKind, Table, TransitionDecision, TransitionRejection, advance_sequence,
    require_state, row_read, sequence_read,
};
use crate::store::rows::{DisseminationObligationRow, OutboundRow, SequenceCounterRow};
use crate::store::{Key, Row};
use crate::values::{ConversationId, RecordHash};

fn decide_enqueue(
    outbound: &OutboundRow,
    reads: &ReadSet,
) -> Result<TransitionDecision, TransitionRejection> {
    if outbound.attempted {
        return Err(TransitionRejection::InvalidInput(
            "a new envelope is marked as attempted",
        ));
    }
    require_state(reads, outbound.conversation_id)?;
    match reads.get::<OutboundRow>(&outbound.key())? {
        Some(existing) if existing.outbound_id == outbound.outbound_id => {
            Ok(TransitionDecision::already_applied())
        }
        Some(_) => Err(TransitionRejection::Conflict("another envelope has this number")),
        None => Ok(TransitionDecision::applied(vec![
            advance_sequence(reads, SequenceKind::Outbound, outbound.outbound_sequence)?,
            outbound.put(),
        ])),
    }
}

fn enqueue_reads(outbound: &OutboundRow) -> Vec<RowRead> {
    vec![
        RowRead::Row(Table::ConversationState, Key::single(outbound.conversation_id)),
        row_read(outbound),
        sequence_read(SequenceKind::Outbound),
    ]
}

/// Add a signed envelope to the outbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnqueueOutbound {
    /// The envelope.
    pub outbound: OutboundRow,
}

impl EnqueueOutbound {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        enqueue_reads(&self.outbound)
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        decide_enqueue(&self.outbound, reads)
    }
}

/// Queue the envelope that fulfils an obligation to send a record copy. An obligation has at most one
/// envelope at a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnqueueRecordCopy {
    /// The record whose copy the envelope carries.
    pub record_hash: RecordHash,
    /// The envelope.
    pub outbound: OutboundRow,
}

impl EnqueueRecordCopy {
    fn obligation_key(&self) -> Key {
        Key::single(self.outbound.conversation_id).with(self.record_hash)
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = enqueue_reads(&self.outbound);
        reads.push(RowRead::Row(
            Table::DisseminationObligations,
            self.obligation_key(),
        ));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let Some(obligation) = reads.get::<DisseminationObligationRow>(&self.obligation_key())? else {
            return Err(TransitionRejection::InvalidInput("this record has no obligation"));
        };
        match &obligation.outbound_id {
            Some(id) if *id == self.outbound.outbound_id => return Ok(TransitionDecision::already_applied()),
            Some(_) => {
                return Err(TransitionRejection::Conflict(
                    "another envelope serves the obligation",
                ));
            }
            None => {}
        }
        let mut decision = decide_enqueue(&self.outbound, reads)?;
        decision.writes.push(
            DisseminationObligationRow {
                outbound_id: Some(self.outbound.outbound_id),
                ..obligation
            }
            .put(),
        );
        Ok(TransitionDecision::applied(decision.writes))
    }
}

/// Mark an envelope's send as attempted. The outcome `Existing` means that it was already marked, so this
/// attempt is a retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartOutbound {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The envelope's sequence number in the outbox.
    pub outbound_sequence: u64,
    /// The envelope's message id.
    pub outbound_id: MessageId,
}

impl StartOutbound {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![RowRead::Row(
            Table::OutboundMessages,
            OutboundRow::key_for(self.conversation_id, self.outbound_sequence),
        )]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        match reads.get::<OutboundRow>(&OutboundRow::key_for(
            self.conversation_id,
            self.outbound_sequence,
        ))? {
            Some(row) if row.outbound_id != self.outbound_id => {
                Err(TransitionRejection::Conflict("another envelope has this number"))
            }
            Some(row) if row.attempted => Ok(TransitionDecision::already_applied()),
            Some(row) => Ok(TransitionDecision::applied(vec![
                OutboundRow {
                    attempted: true,
                    ..row
                }
                .put(),
            ])),
            None => Err(TransitionRejection::InvalidInput(
                "the envelope is no longer pending",
            )),
        }
    }
}

/// Delete an envelope that the Router has accepted. Idempotent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompleteOutbound {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The envelope's sequence number in the outbox.
    pub outbound_sequence: u64,
    /// The envelope's message id.
    pub outbound_id: MessageId,
}

impl CompleteOutbound {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            RowRead::Row(
                Table::OutboundMessages,
                OutboundRow::key_for(self.conversation_id, self.outbound_sequence),
            ),
            sequence_read(SequenceKind::Outbound),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        match reads.get::<OutboundRow>(&OutboundRow::key_for(
            self.conversation_id,
            self.outbound_sequence,
        ))? {
            Some(row) if row.outbound_id != self.outbound_id => {
                Err(TransitionRejection::Conflict("another envelope has this number"))
            }
            Some(row) => Ok(TransitionDecision::applied(vec![row.delete()])),
            None => {
                let next = reads
                    .get::<SequenceCounterRow>(&SequenceKind::Outbound.key())?
                    .map_or(0, |row| row.next);
                if self.outbound_sequence < next {
                    Ok(TransitionDecision::already_applied())
                } else {
                    Err(TransitionRejection::InvalidInput(
                        "no envelope ever had this number",
                    ))
                }
            }
        }
    }
}

/// Delete a set of envelopes atomically, and mark the listed obligations as unfulfilled again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscardOutbound {
    /// The envelopes exactly as stored.
    pub outbound: Vec<OutboundRow>,
    /// The obligations that these envelopes fulfil, exactly as stored.
    pub obligations: Vec<DisseminationObligationRow>,
}

impl DiscardOutbound {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        self.outbound
            .iter()
            .map(row_read)
            .chain(self.obligations.iter().map(row_read))
            .collect()
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let mut writes = Vec::new();
        for row in &self.outbound {
            if reads.get::<OutboundRow>(&row.key())?.as_ref() != Some(row) {
                return Err(TransitionRejection::Conflict(
                    "an envelope differs from the stored one",
                ));
            }
            writes.push(row.delete());
        }
        for obligation in &self.obligations {
            if reads
                .get::<DisseminationObligationRow>(&obligation.key())?
                .as_ref()
                != Some(obligation)
            {
                return Err(TransitionRejection::Conflict(
                    "an obligation differs from the stored one",
                ));
            }
            let served = |row: &OutboundRow| Some(row.outbound_id) == obligation.outbound_id;
            if !self.outbound.iter().any(served) {
                return Err(TransitionRejection::InvalidInput(
                    "an obligation is served by an envelope outside the set",
                ));
            }
            writes.push(
                DisseminationObligationRow {
                    outbound_id: None,
                    ..obligation.clone()
                }
                .put(),
            );
        }
        Ok(TransitionDecision::applied(writes))
    }
}
