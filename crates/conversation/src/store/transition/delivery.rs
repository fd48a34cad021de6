//! Mark a delivery as acknowledged by the host.

use super::{ReadSet, RowRead, Table, TransitionDecision, TransitionRejection};
use crate::store::rows::{CertifiedRecordRow, PostOrigin};
use crate::store::{Key, Row};
use crate::values::{ConversationId, DeliveryToken};

/// Mark a delivery as acknowledged, in the row of its record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcknowledgeDelivery {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The record's index in the chain.
    pub ordinal: u64,
    /// The delivery's token.
    pub delivery_token: DeliveryToken,
}

impl AcknowledgeDelivery {
    fn key(&self) -> Key {
        CertifiedRecordRow::key_for(self.conversation_id, self.ordinal)
    }

    pub(super) fn record_read(&self) -> RowRead {
        RowRead::Row(Table::CertifiedRecords, self.key())
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![self.record_read()]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let unknown = || TransitionRejection::InvalidInput("there is no such delivery");
        let mut row = reads
            .get::<CertifiedRecordRow>(&self.key())?
            .ok_or_else(unknown)?;
        let PostOrigin::Remote(delivery) = &mut row.origin else {
            return Err(unknown());
        };
        if delivery.delivery_token != self.delivery_token {
            return Err(TransitionRejection::Conflict(
                "the record was delivered under another token",
            ));
        }
        if std::mem::replace(&mut delivery.acknowledged, true) {
            return Ok(TransitionDecision::already_applied());
        }
        Ok(TransitionDecision::applied(vec![row.put()]))
    }
}
