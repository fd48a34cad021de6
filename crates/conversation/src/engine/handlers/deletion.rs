//! Permanently deletes a direct conversation, and prevents it from being started again (decision 0082). Start
//! at `forget_agent`.
//!
//! A block is stored in the direct conversation's entry, so a forgotten conversation keeps an entry for as
//! long as its other member is blocked. Such an entry's topic is never read.

use conclave_crypto::{AgentCard, AgentName};

use crate::address::agent_address;
use crate::binding::{ConversationTopic, TopicKeys};
use crate::engine::Engine;
use crate::engine::io::{OpenError, SendError, StepBuilder, TimerId};
use crate::engine::topics::WatchedConversation;
use crate::membership::Membership;
use crate::store::rows::{ConversationConsent, IndexRange};
use crate::values::ConversationId;

impl Engine {
    /// Deletes the direct conversation, pending invitation or contact with the agent called `name`, if there
    /// is one. A block remains. If the agent's `card` is given, deletes the block too, and leaves a
    /// tombstone even when there was nothing to delete.
    pub(crate) fn forget_agent(
        &mut self,
        name: &AgentName,
        card: Option<&AgentCard>,
        builder: &mut StepBuilder<'_>,
    ) {
        let local_id = self.shared.local_id();
        let has_name = |entry: &&WatchedConversation| {
            entry
                .peer(&local_id)
                .is_some_and(|peer| peer.agent_name() == name)
        };
        let mut ids: Vec<_> = self
            .topics
            .iter()
            .filter(has_name)
            .map(WatchedConversation::id)
            .collect();
        let unloaded = self.unloaded_index_rows(IndexRange::Address(&agent_address(name)));
        ids.extend(unloaded.iter().map(|row| row.conversation_id));
        let barred = card.and_then(|card| self.shared.local().direct_membership(card));
        ids.extend(barred.map(|direct| *direct.conversation_id()));
        for id in ids {
            if self.may_watch(&id) {
                let blocked = self.blocked_membership(&id).filter(|_| card.is_none());
                let forgotten = self.forget_conversation(id, builder);
                self.stop_on_error(forgotten);
                if let Some(direct) = blocked {
                    self.set_consent(&direct, ConversationConsent::Blocked, builder);
                }
            } else if card.is_some() {
                self.load_if_possible(&id, builder);
                if self.topics.get(&id).is_some() {
                    self.delete_block(id, builder);
                }
            }
        }
    }

    /// Returns the members of a direct conversation whose entry blocks the other member.
    fn blocked_membership(&self, id: &ConversationId) -> Option<Membership> {
        match self.topics.get(id) {
            Some(watched) => watched.is_blocked().then(|| watched.membership().clone()),
            None => self.unloaded_blocked_membership(id),
        }
    }

    /// Deletes the entry that a forgotten conversation keeps for its block.
    pub(super) fn delete_block(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        self.delete_watched(id, builder);
        self.contacts.mark_all_usage_stale();
    }

    /// Deletes one conversation and leaves a tombstone. It does not load the conversation, so it also works
    /// for a quarantined one.
    fn forget_conversation(
        &mut self,
        id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let mut records = self
            .drop_summary(id, builder)?
            .and_then(|summary| summary.records);
        if let Some(conversation) = self.conversations.get(&id) {
            records = Some(conversation.record_count());
            for request_id in conversation.waiting_requests() {
                builder.cancel_timer(TimerId::Delivery(id, request_id));
                builder.emit_send_result(request_id, Err(SendError::Forgotten));
            }
        }
        self.remove_from_memory(id, builder);
        self.shared.deliveries_mut().cancel_pending(&id);
        self.contacts.mark_all_usage_stale();
        self.tombstones.add(id, records.unwrap_or(0), builder);
        Ok(())
    }

    /// Returns whether a conversation has been forgotten. Its tombstone prevents the agent from ever signing
    /// in it again.
    ///
    /// # Errors
    /// [`OpenError`] if a lazy engine cannot read its store.
    pub fn is_forgotten(&self, id: &ConversationId) -> Result<bool, OpenError> {
        if self.topics.get(id).is_some_and(|watched| !watched.is_blocked()) {
            return Ok(false);
        }
        Ok(self.tombstones.contains(id) || self.has_stored_tombstone(id)?)
    }

    /// Derives the topic of the direct conversation with `peer`. It depends only on the two agents' keys, so
    /// the conversation may be forgotten or not started. Returns `None` if the two cannot have one.
    pub fn direct_topic(&self, peer: &AgentCard) -> Option<ConversationTopic> {
        let local = self.shared.local();
        let keys = TopicKeys::derive(&local.direct_membership(peer)?, &local.key)?;
        Some(keys.topic())
    }

    /// Returns whether any forgotten conversation still has records left to delete from the store. Deletions
    /// that are not committed yet count as done.
    pub fn is_deleting(&self) -> bool {
        self.tombstones.is_deleting()
    }

    /// Returns whether a conversation may be read, which is the case unless it has been
    /// forgotten. Stops the engine if the store cannot be read.
    pub(super) fn may_watch(&mut self, id: &ConversationId) -> bool {
        let is_forgotten = self.is_forgotten(id);
        self.stop_if_failed(is_forgotten) == Ok(false)
    }
}
