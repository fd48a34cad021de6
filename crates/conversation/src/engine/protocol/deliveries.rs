//! Tracks each delivery of another member's post to the host, and whether the host has acknowledged it.

use std::collections::BTreeMap;
use std::sync::Arc;

use conclave_crypto::AgentId;

use super::stored::{corrupt_row_error, unpack_action};
use crate::delivered_message::Message;
use crate::engine::io::canonical_text::to_canonical_text;
use crate::engine::io::{AcknowledgeError, DeliveredMessage, Delivery, OpenError, StepBuilder};
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, DeliveryState};
use crate::store::transition::AcknowledgeDelivery;
use crate::store::{RowRead, StoreReader, Table};
use crate::values::{ConversationId, DeliveryToken, PostIntent};

impl Delivery {
    /// Returns the delivered post as the canonical JSON of a [`Message`]. `source` is read only if the
    /// delivery came from a lazy engine, which leaves messages in the store.
    ///
    /// # Errors
    /// [`OpenError`] if the record's row cannot be read, or contains a different post from the one that was
    /// certified.
    pub fn canonical_message(&self, source: &dyn StoreReader) -> Result<String, OpenError> {
        let (membership, recipient, ordinal) = match &self.message {
            DeliveredMessage::Text(text) => return Ok(text.clone()),
            DeliveredMessage::Stored {
                membership,
                recipient,
                ordinal,
            } => (membership, recipient, *ordinal),
        };
        let key = CertifiedRecordRow::key_for(self.conversation_id, ordinal);
        let rows = source.read(&[RowRead::Row(Table::CertifiedRecords, key.clone())])?;
        let row: CertifiedRecordRow = rows.require_row(&key)?;
        let action = unpack_action(&row, membership)?;
        let message = Message::from_post(action.post_intent(), membership, recipient)
            .filter(|_| action.post_intent().hash() == self.post_intent_hash)
            .ok_or_else(|| corrupt_row_error(&row, "it is not the post that was delivered"))?;
        Ok(to_canonical_text(&message))
    }
}

/// The state of one delivery of a post to the host.
#[derive(Debug)]
struct DeliveryEntry {
    conversation_id: ConversationId,
    /// The record's index in the chain, or `None` once the host has acknowledged the delivery or it has been
    /// cancelled.
    pending: Option<u64>,
}

/// All deliveries of other members' posts to the host, indexed by token.
#[derive(Debug, Default)]
pub(crate) struct DeliveryTracker {
    entries: BTreeMap<DeliveryToken, DeliveryEntry>,
    are_messages_stored: bool,
}

impl DeliveryTracker {
    /// Makes later calls to [`build_message`](Self::build_message) return a reference to the stored row
    /// instead of the text. The shell must then have a [`StoreReader`] to read it from.
    pub(crate) fn leave_messages_in_store(&mut self) {
        self.are_messages_stored = true;
    }

    /// Builds the message to deliver to the host for the record at `ordinal`, or returns `None` if the post
    /// cannot be converted to a `Message`.
    pub(crate) fn build_message(
        &self,
        post: &PostIntent,
        ordinal: u64,
        membership: &Arc<Membership>,
        recipient: AgentId,
    ) -> Option<DeliveredMessage> {
        let message = Message::from_post(post, membership, &recipient)?;
        Some(if self.are_messages_stored {
            DeliveredMessage::Stored {
                membership: Arc::clone(membership),
                recipient,
                ordinal,
            }
        } else {
            DeliveredMessage::Text(to_canonical_text(&message))
        })
    }

    /// Adds the delivery of the record at `ordinal`. Returns `false` if another delivery already had the same
    /// token.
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
    pub(crate) fn append(&mut self, loaded: DeliveryTracker) {
        for (token, entry) in loaded.entries {
            self.entries.entry(token).or_insert(entry);
        }
    }

    /// Forgets the acknowledged deliveries of a conversation that is being unloaded. Unacknowledged ones are
    /// kept, because the host still holds their tokens.
    pub(crate) fn forget_acknowledged(&mut self, id: &ConversationId) {
        self.entries
            .retain(|_, entry| entry.conversation_id != *id || entry.pending.is_some());
    }

    /// Cancels the pending deliveries of a deleted conversation. Their tokens stay valid, because the host
    /// may still acknowledge a delivery that it is handling.
    pub(crate) fn cancel_pending(&mut self, id: &ConversationId) {
        for entry in self.entries.values_mut() {
            entry.pending.take_if(|_| entry.conversation_id == *id);
        }
    }

    pub(crate) fn conversation_for_token(&self, token: &DeliveryToken) -> Option<ConversationId> {
        Some(self.entries.get(token)?.conversation_id)
    }

    /// Returns whether the host has yet to acknowledge a delivery from this conversation.
    pub(crate) fn has_pending(&self, id: &ConversationId) -> bool {
        self.entries
            .values()
            .any(|entry| entry.pending.is_some() && entry.conversation_id == *id)
    }

    /// Persists the host's acknowledgement of a delivery. Repeated acknowledgements have no effect.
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
