//! Remembers each delivery of another member's post to the host, and whether the host has acknowledged it.

use std::collections::BTreeMap;

use crate::engine::io::{AcknowledgeError, StepBuilder};
use crate::store::rows::DeliveryState;
use crate::store::transition::AcknowledgeDelivery;
use crate::values::{ConversationId, DeliveryToken};

/// One delivery.
#[derive(Debug)]
struct DeliveryEntry {
    conversation_id: ConversationId,
    /// The record's index in the chain, until the host acknowledges it.
    pending: Option<u64>,
}

/// Every delivery, by its token.
#[derive(Debug, Default)]
pub(crate) struct Deliveries(BTreeMap<DeliveryToken, DeliveryEntry>);

impl Deliveries {
    /// Adds the delivery of the record at `ordinal`. Returns false if another delivery had its token.
    pub(crate) fn insert(
        &mut self,
        conversation_id: ConversationId,
        ordinal: u64,
        state: &DeliveryState,
    ) -> bool {
        let pending = (!state.acknowledged).then_some(ordinal);
        self.0
            .insert(
                state.delivery_token,
                DeliveryEntry {
                    conversation_id,
                    pending,
                },
            )
            .is_none()
    }

    /// Adds the deliveries of a conversation that was just loaded.
    pub(crate) fn append(&mut self, loaded: Deliveries) {
        for (token, entry) in loaded.0 {
            self.0.entry(token).or_insert(entry);
        }
    }

    /// Forgets the acknowledged deliveries of a conversation that is unloaded. The host still has the others.
    pub(crate) fn forget_acknowledged(&mut self, id: &ConversationId) {
        self.0
            .retain(|_, entry| entry.conversation_id != *id || entry.pending.is_some());
    }

    pub(crate) fn conversation_of(&self, token: &DeliveryToken) -> Option<ConversationId> {
        Some(self.0.get(token)?.conversation_id)
    }

    /// Whether the host has yet to acknowledge a delivery of this conversation.
    pub(crate) fn has_pending(&self, id: &ConversationId) -> bool {
        self.0
            .values()
            .any(|entry| entry.pending.is_some() && entry.conversation_id == *id)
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
        if let Some(ordinal) = entry.pending.take() {
            builder.commit(AcknowledgeDelivery {
                conversation_id: entry.conversation_id,
                ordinal,
                delivery_token,
            });
        }
        Ok(())
    }
}
