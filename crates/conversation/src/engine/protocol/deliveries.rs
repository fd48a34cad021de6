//! Remembers each delivery of another member's post to the host, and whether the host has acknowledged it.

use std::collections::BTreeMap;
use std::sync::Arc;

use conclave_crypto::AgentId;

use super::stored::{corrupt, unpack_action};
use crate::engine::io::text::canonical;
use crate::engine::io::{AcknowledgeError, DeliveredMessage, Delivery, OpenError, StepBuilder};
use crate::membership::Membership;
use crate::projection::Message;
use crate::store::rows::{CertifiedRecordRow, DeliveryState};
use crate::store::transition::AcknowledgeDelivery;
use crate::store::{Read, Source, Table};
use crate::values::{ConversationId, DeliveryToken, PostIntent};

impl Delivery {
    /// The canonical JSON of the message projection ([`Message`]). Only a lazy engine's delivery reads `source`.
    ///
    /// # Errors
    /// [`OpenError`] if the record's row cannot be read, or has another post than the one that was certified.
    pub fn canonical_message(&self, source: &dyn Source) -> Result<String, OpenError> {
        let (membership, recipient, ordinal) = match &self.message {
            DeliveredMessage::Text(text) => return Ok(text.clone()),
            DeliveredMessage::Stored {
                membership,
                recipient,
                ordinal,
            } => (membership, recipient, *ordinal),
        };
        let key = CertifiedRecordRow::key_of(self.conversation_id, ordinal);
        let rows = source.read(&[Read::Row(Table::CertifiedRecords, key.clone())])?;
        let row: CertifiedRecordRow = rows.required(&key)?;
        let action = unpack_action(&row, membership)?;
        let message = Message::of_post(action.post_intent(), membership, recipient)
            .filter(|_| action.post_intent().hash() == self.post_intent_hash)
            .ok_or_else(|| corrupt(&row, "it is not the post that was delivered"))?;
        Ok(canonical(&message))
    }
}

/// One delivery.
#[derive(Debug)]
struct DeliveryEntry {
    conversation_id: ConversationId,
    /// The record's index in the chain, until the host acknowledges it.
    pending: Option<u64>,
}

/// Every delivery, by its token.
#[derive(Debug, Default)]
pub(crate) struct Deliveries {
    entries: BTreeMap<DeliveryToken, DeliveryEntry>,
    are_messages_stored: bool,
}

impl Deliveries {
    /// Makes every later [`message`](Self::message) a reference to its row. The shell must have a [`Source`].
    pub(crate) fn leave_messages_in_store(&mut self) {
        self.are_messages_stored = true;
    }

    /// The message for the delivery of the record at `ordinal`; `None` if the post has no projection.
    pub(crate) fn message(
        &self,
        post: &PostIntent,
        ordinal: u64,
        membership: &Arc<Membership>,
        recipient: AgentId,
    ) -> Option<DeliveredMessage> {
        let message = Message::of_post(post, membership, &recipient)?;
        Some(if self.are_messages_stored {
            DeliveredMessage::Stored {
                membership: Arc::clone(membership),
                recipient,
                ordinal,
            }
        } else {
            DeliveredMessage::Text(canonical(&message))
        })
    }

    /// Adds the delivery of the record at `ordinal`. Returns false if another delivery had its token.
    pub(crate) fn insert(
        &mut self,
        conversation_id: ConversationId,
        ordinal: u64,
        state: &DeliveryState,
    ) -> bool {
        let pending = (!state.acknowledged).then_some(ordinal);
        self.entries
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
        for (token, entry) in loaded.entries {
            self.entries.entry(token).or_insert(entry);
        }
    }

    /// Forgets the acknowledged deliveries of a conversation that is unloaded. The host still has the others.
    pub(crate) fn forget_acknowledged(&mut self, id: &ConversationId) {
        self.entries
            .retain(|_, entry| entry.conversation_id != *id || entry.pending.is_some());
    }

    /// Ends the deliveries of a conversation that is deleted. The host may still acknowledge one that it is handling.
    pub(crate) fn cancel_pending(&mut self, id: &ConversationId) {
        for entry in self.entries.values_mut() {
            entry.pending.take_if(|_| entry.conversation_id == *id);
        }
    }

    pub(crate) fn conversation_of(&self, token: &DeliveryToken) -> Option<ConversationId> {
        Some(self.entries.get(token)?.conversation_id)
    }

    /// Whether the host has yet to acknowledge a delivery of this conversation.
    pub(crate) fn has_pending(&self, id: &ConversationId) -> bool {
        self.entries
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
            .entries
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
