//! Remembers each delivery of another member's post to the host, and whether the host has acknowledged it.

use std::collections::BTreeMap;

use crate::engine::io::{AcknowledgeError, StepBuilder};
use crate::store::rows::DeliveryState;
use crate::store::transition::AcknowledgeDelivery;
use crate::values::{ConversationId, DeliveryToken};

/// The token of every delivery, with the transition that acknowledges it while it is pending.
#[derive(Debug, Default)]
pub(crate) struct Deliveries(BTreeMap<DeliveryToken, Option<Box<AcknowledgeDelivery>>>);

impl Deliveries {
    /// Adds the delivery of the record at `ordinal`. Returns false if another delivery had its token.
    pub(crate) fn insert(
        &mut self,
        conversation_id: ConversationId,
        ordinal: u64,
        state: &DeliveryState,
    ) -> bool {
        let delivery_token = state.delivery_token;
        let pending = (!state.acknowledged).then(|| {
            Box::new(AcknowledgeDelivery {
                conversation_id,
                ordinal,
                delivery_token,
            })
        });
        self.0.insert(delivery_token, pending).is_none()
    }

    /// Stores the host's acknowledgment, unless it is a repetition.
    pub(crate) fn acknowledge(
        &mut self,
        delivery_token: DeliveryToken,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), AcknowledgeError> {
        let pending = self
            .0
            .get_mut(&delivery_token)
            .ok_or(AcknowledgeError::UnknownDelivery)?;
        if let Some(acknowledge) = pending.take() {
            builder.commit(*acknowledge);
        }
        Ok(())
    }
}
