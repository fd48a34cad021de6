//! Remembers each delivery of another member's post to the host, and whether the host has acknowledged it.

use std::collections::BTreeMap;

use crate::engine::io::{AcknowledgeError, StepBuilder};
use crate::store::rows::PendingDeliveryRow;
use crate::store::transition::AcknowledgeDelivery;
use crate::values::{ConversationId, DeliveryToken, RecordHash};

#[derive(Clone, Copy, Debug)]
struct Entry {
    conversation_id: ConversationId,
    record_hash: RecordHash,
    is_acknowledged: bool,
}

/// The pending and the acknowledged deliveries.
#[derive(Debug, Default)]
pub(crate) struct Deliveries(BTreeMap<DeliveryToken, Entry>);

impl Deliveries {
    /// Adds a delivery. Returns false if another delivery had its token.
    pub(crate) fn insert(&mut self, row: &PendingDeliveryRow) -> bool {
        let entry = Entry {
            conversation_id: row.conversation_id,
            record_hash: row.record_hash,
            is_acknowledged: row.acknowledged,
        };
        self.0.insert(row.delivery_token, entry).is_none()
    }

    /// Stores the host's acknowledgment, unless it is a repetition.
    pub(crate) fn acknowledge(
        &mut self,
        delivery_token: DeliveryToken,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), AcknowledgeError> {
        let entry = self
            .0
            .get_mut(&delivery_token)
            .ok_or(AcknowledgeError::UnknownDelivery)?;
        if !std::mem::replace(&mut entry.is_acknowledged, true) {
            builder.commit(AcknowledgeDelivery {
                conversation_id: entry.conversation_id,
                record_hash: entry.record_hash,
                delivery_token,
            });
        }
        Ok(())
    }
}
