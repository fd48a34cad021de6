//! Add envelopes to the outbox, mark them as attempted, and remove them.

use conclave_crypto::MessageId;

use super::{
    Decision, Read, ReadSet, Rejection, Sequence, Table, advance_sequence, require_state, row_read,
    sequence_read,
};
use crate::store::rows::{DisseminationObligationRow, OutboundRow, SequenceRow};
use crate::store::{Key, Row};
use crate::values::{ConversationId, RecordHash};

fn decide_enqueue(outbound: &OutboundRow, reads: &ReadSet) -> Result<Decision, Rejection> {
    if outbound.attempted {
        return Err(Rejection::InvalidInput("a new envelope is marked as attempted"));
    }
    require_state(reads, outbound.conversation_id)?;
    match reads.get::<OutboundRow>(&outbound.key())? {
        Some(existing) if existing.outbound_id == outbound.outbound_id => Ok(Decision::already_applied()),
        Some(_) => Err(Rejection::Conflict("another envelope has this number")),
        None => Ok(Decision::applied(vec![
            advance_sequence(reads, Sequence::Outbound, outbound.outbound_sequence)?,
            outbound.put(),
        ])),
    }
}

fn enqueue_reads(outbound: &OutboundRow) -> Vec<Read> {
    vec![
        Read::Row(Table::ConversationState, Key::single(outbound.conversation_id)),
        row_read(outbound),
        sequence_read(Sequence::Outbound),
    ]
}

/// Add a signed envelope to the outbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Enqueue {
    /// The envelope.
    pub outbound: OutboundRow,
}

impl Enqueue {
    pub(super) fn reads(&self) -> Vec<Read> {
        enqueue_reads(&self.outbound)
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        decide_enqueue(&self.outbound, reads)
    }
}

/// Queue the envelope that fulfils an obligation to send a record copy. An obligation has at most one
/// envelope at a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttachObligation {
    /// The record whose copy the envelope carries.
    pub record_hash: RecordHash,
    /// The envelope.
    pub outbound: OutboundRow,
}

impl AttachObligation {
    fn obligation_key(&self) -> Key {
        Key::single(self.outbound.conversation_id).with(self.record_hash)
    }

    pub(super) fn reads(&self) -> Vec<Read> {
        let mut reads = enqueue_reads(&self.outbound);
        reads.push(Read::Row(Table::DisseminationObligations, self.obligation_key()));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        let Some(obligation) = reads.get::<DisseminationObligationRow>(&self.obligation_key())? else {
            return Err(Rejection::InvalidInput("this record has no obligation"));
        };
        match &obligation.outbound_id {
            Some(id) if *id == self.outbound.outbound_id => return Ok(Decision::already_applied()),
            Some(_) => return Err(Rejection::Conflict("another envelope serves the obligation")),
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
        Ok(Decision::applied(decision.writes))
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
    pub(super) fn reads(&self) -> Vec<Read> {
        vec![Read::Row(
            Table::OutboundMessages,
            OutboundRow::key_for(self.conversation_id, self.outbound_sequence),
        )]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        match reads.get::<OutboundRow>(&OutboundRow::key_for(
            self.conversation_id,
            self.outbound_sequence,
        ))? {
            Some(row) if row.outbound_id != self.outbound_id => {
                Err(Rejection::Conflict("another envelope has this number"))
            }
            Some(row) if row.attempted => Ok(Decision::already_applied()),
            Some(row) => Ok(Decision::applied(vec![
                OutboundRow {
                    attempted: true,
                    ..row
                }
                .put(),
            ])),
            None => Err(Rejection::InvalidInput("the envelope is no longer pending")),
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
    pub(super) fn reads(&self) -> Vec<Read> {
        vec![
            Read::Row(
                Table::OutboundMessages,
                OutboundRow::key_for(self.conversation_id, self.outbound_sequence),
            ),
            sequence_read(Sequence::Outbound),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        match reads.get::<OutboundRow>(&OutboundRow::key_for(
            self.conversation_id,
            self.outbound_sequence,
        ))? {
            Some(row) if row.outbound_id != self.outbound_id => {
                Err(Rejection::Conflict("another envelope has this number"))
            }
            Some(row) => Ok(Decision::applied(vec![row.delete()])),
            None => {
                let next = reads
                    .get::<SequenceRow>(&Sequence::Outbound.key())?
                    .map_or(0, |row| row.next);
                if self.outbound_sequence < next {
                    Ok(Decision::already_applied())
                } else {
                    Err(Rejection::InvalidInput("no envelope ever had this number"))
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
    pub(super) fn reads(&self) -> Vec<Read> {
        self.outbound
            .iter()
            .map(row_read)
            .chain(self.obligations.iter().map(row_read))
            .collect()
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        let mut writes = Vec::new();
        for row in &self.outbound {
            if reads.get::<OutboundRow>(&row.key())?.as_ref() != Some(row) {
                return Err(Rejection::Conflict("an envelope differs from the stored one"));
            }
            writes.push(row.delete());
        }
        for obligation in &self.obligations {
            if reads
                .get::<DisseminationObligationRow>(&obligation.key())?
                .as_ref()
                != Some(obligation)
            {
                return Err(Rejection::Conflict("an obligation differs from the stored one"));
            }
            let served = |row: &OutboundRow| Some(row.outbound_id) == obligation.outbound_id;
            if !self.outbound.iter().any(served) {
                return Err(Rejection::InvalidInput(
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
        Ok(Decision::applied(writes))
    }
}
