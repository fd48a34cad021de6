//! Loads a conversation on a cache miss, and unloads it when it is evicted. Start at `ensure_loaded`.
//!
//! A load reads and verifies the conversation's rows, and hands them to the engine's parts. It is
//! synchronous, like a Durable Object's SQLite API. It also reads each member's usage row, so that quotas and
//! blocks account for the conversations that are not loaded.
//!
//! Every input that refers to a conversation or a party calls one of the `ensure_` functions before changing
//! anything. They do nothing in an engine that is not lazy.

use conclave_crypto::AgentCard;

use super::cache::ConversationCache;
use super::opening::VerifiedRows;
use crate::engine::dispatch::AffectedConversations;
use crate::engine::io::{CacheEvent, ConsentChoice, Effect, FatalError, Feed, OpenError, StepBuilder};
use crate::engine::notices::PostNoticeTracker;
use crate::engine::{ContactStatus, Engine};
use crate::membership::Membership;
use crate::store::rows::{ConversationSummaryRow, IndexRange, IndexRow, Party, PartyUsageRow};
use crate::store::transition::PutRecordPage;
use crate::store::{RowRead, StoreReader, Table};
use crate::values::ConversationId;

impl Engine {
    pub(super) fn enable_lazy_loading(
        &mut self,
        source: Box<dyn StoreReader>,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        self.cache = Some(ConversationCache::new(
            source,
            self.shared.local().policy.cache_slots,
            builder,
        ));
        self.shared.deliveries_mut().leave_messages_in_store();
        self.read_usage(vec![None])
    }

    /// Loads a conversation unless it is already cached. Succeeds even if the conversation does not exist.
    ///
    /// After an error, the caller must not touch the conversation. Corrupt rows cause it to be quarantined,
    /// and any other error stops the engine.
    pub(crate) fn ensure_loaded(
        &mut self,
        id: &ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let Some(cache) = &mut self.cache else {
            return Ok(());
        };
        if let Some(entry) = cache.get_mut(id) {
            entry.on_use(builder.now_ms);
            return Ok(());
        }
        let summary = cache.summary(id);
        let summary = self.stop_if_failed(summary)?;
        let loaded = self.load(*id, summary.clone(), builder);
        match (&loaded, summary, &mut self.cache) {
            (Ok(()), ..) => {}
            (
                Err(damage @ (OpenError::Corrupt(_) | OpenError::OutboxTooOld { .. })),
                Some(summary),
                Some(cache),
            ) => {
                cache.quarantine(summary, Some(damage.clone()), builder);
            }
            (Err(error), ..) => self.shared.fail(FatalError::Unloadable(error.clone())),
        }
        loaded
    }

    /// Loads everything that accepting a conversation can change: the conversation itself, and the direct
    /// conversation with each member.
    pub(crate) fn ensure_members_loaded(
        &mut self,
        membership: &Membership,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        self.ensure_loaded(membership.conversation_id(), builder)?;
        let mut cards = membership.cards().iter();
        cards.try_for_each(|card| self.ensure_contact_loaded(card, builder))
    }

    /// Loads an agent's storage usage and the direct conversation with that agent, whose row records whether
    /// the agent is known or blocked. For a stranger, also loads its invitations, which may be waiting for it
    /// to become known.
    fn ensure_contact_loaded(
        &mut self,
        card: &AgentCard,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        self.ensure_usage_loaded(std::slice::from_ref(card))?;
        if self.is_lazy()
            && let Some(direct) = self.shared.local().direct_membership(card)
        {
            self.ensure_loaded(direct.conversation_id(), builder)?;
            if self.contacts.party_status(Party::from_card(card)) == ContactStatus::Stranger {
                self.ensure_invitations_loaded(Party::from_card(card), builder)?;
            }
        }
        Ok(())
    }

    /// Loads the pending invitations sent by `party`, meaning those in which the local agent has signed
    /// nothing.
    fn ensure_invitations_loaded(
        &mut self,
        party: Party,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let mut invitations = self.unloaded_index_rows(IndexRange::Invitations(None));
        invitations.extend(self.unloaded_index_rows(IndexRange::Invitations(Some(party))));
        invitations.retain(|invitation| invitation.party == Some(party));
        let mut ids = invitations.iter().map(|invitation| &invitation.conversation_id);
        ids.try_for_each(|id| self.ensure_loaded(id, builder))
    }

    /// Loads the storage usage of the parties that these agents belong to.
    pub(crate) fn ensure_usage_loaded(&mut self, cards: &[AgentCard]) -> Result<(), OpenError> {
        let read = self.read_usage(self.other_parties(cards));
        self.stop_if_failed(read)
    }

    /// Loads a conversation like [`Self::ensure_loaded`], but discards any error. For callers that can
    /// continue without the conversation.
    pub(crate) fn load_if_possible(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        #[expect(
            clippy::let_underscore_must_use,
            reason = "the quarantine or the stop reports it"
        )]
        let _ = self.ensure_loaded(id, builder);
    }

    /// Reads the members of an unloaded direct conversation whose entry blocks the other member, without
    /// loading it. Returns `None` for any other conversation, and for one whose rows are damaged.
    pub(crate) fn unloaded_blocked_membership(&self, id: &ConversationId) -> Option<Membership> {
        let cache = self.cache.as_ref()?;
        // Expected: a damaged conversation must still be deletable, and its member can be blocked again.
        let summary = cache.summary(id).ok()??;
        summary.charges.iter().find(|charge| !charge.blocked.is_empty())?;
        let rows =
            VerifiedRows::load(cache.store_reader(), *id, Some(&summary), self.shared.local()).ok()??;
        Some(rows.watched.membership().clone())
    }

    /// Loads all conversations listed in `index`, skipping corrupt ones.
    pub(super) fn ensure_index_loaded(&mut self, index: IndexRange<'_>, builder: &mut StepBuilder<'_>) {
        for row in self.unloaded_index_rows(index) {
            self.load_if_possible(&row.conversation_id, builder);
        }
    }

    /// Loads every conversation and usage row that applying `choice` can change.
    pub(crate) fn ensure_loaded_for_choice(
        &mut self,
        choice: &ConsentChoice,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let cards = match choice {
            ConsentChoice::Admit(id) => return self.ensure_loaded(id, builder),
            ConsentChoice::Accept(membership) => {
                self.ensure_members_loaded(membership, builder)?;
                membership.cards()
            }
            ConsentChoice::MarkKnown(card) | ConsentChoice::Block(card) | ConsentChoice::Unblock(card) => {
                self.ensure_contact_loaded(card, builder)?;
                std::slice::from_ref(card)
            }
        };
        for party in self.other_parties(cards) {
            for id in self
                .contacts
                .unloaded_usage(party)
                .map_or(Vec::new(), |usage| usage.blocked.clone())
            {
                self.ensure_loaded(&id, builder)?;
            }
            if let (ConsentChoice::Block(_), Some(party)) = (choice, party) {
                self.ensure_invitations_loaded(party, builder)?;
            }
        }
        Ok(())
    }

    /// Sends a nudge (an empty envelope that wakes sleeping agents) in each newly loaded conversation that
    /// needs one. Does nothing until the Router has been reached.
    pub(crate) fn complete_loads(&mut self, builder: &mut StepBuilder<'_>) {
        let (Some(cache), Some(_)) = (&mut self.cache, self.shared.router_instance()) else {
            return;
        };
        for (id, is_nudge_due) in cache.complete_loads(builder.now_ms) {
            if is_nudge_due {
                self.send_wake_up_nudge(&id, builder);
            }
            self.report_wait_states(AffectedConversations::One(id), builder);
        }
    }

    /// Returns the rows of `index` whose conversations are not loaded. Stops the engine if the index cannot
    /// be read.
    pub(crate) fn unloaded_index_rows(&mut self, index: IndexRange<'_>) -> Vec<IndexRow> {
        let rows = self.cache.as_ref().map(|cache| cache.unloaded_index_rows(index));
        self.stop_if_failed(rows.transpose())
            .ok()
            .flatten()
            .unwrap_or_default()
    }

    /// Returns `read` unchanged, but stops the engine if it is an error. Use it for rows that all
    /// conversations depend on.
    pub(crate) fn stop_if_failed<T>(&mut self, read: Result<T, OpenError>) -> Result<T, OpenError> {
        read.inspect_err(|error| self.shared.fail(FatalError::Unloadable(error.clone())))
    }

    /// Stops the engine if `read` is an error. Like [`Self::stop_if_failed`], but discards the result.
    pub(crate) fn stop_on_error<T>(&mut self, read: Result<T, OpenError>) {
        #[expect(clippy::let_underscore_must_use, reason = "the stop reports it")]
        let _ = self.stop_if_failed(read);
    }

    fn other_parties(&self, cards: &[AgentCard]) -> Vec<Option<Party>> {
        let others = cards
            .iter()
            .filter(|card| card.agent_id() != self.shared.local_id());
        others.map(|card| Some(Party::from_card(card))).collect()
    }

    /// Reads the storage usage rows of these parties, unless they are already in memory. `None` stands for
    /// all strangers.
    fn read_usage(&mut self, parties: Vec<Option<Party>>) -> Result<(), OpenError> {
        let Some(cache) = &self.cache else {
            return Ok(());
        };
        for party in parties {
            if self.contacts.unloaded_usage(party).is_none() {
                let key = PartyUsageRow::key_for(party);
                let rows = cache
                    .store_reader()
                    .read(&[RowRead::Row(Table::Summaries, key.clone())])?;
                self.contacts
                    .add_usage(rows.row(&key)?.unwrap_or(PartyUsageRow::empty(party)));
            }
        }
        Ok(())
    }

    /// Reads and verifies a conversation, and adds it to the engine and the cache. No conversation is changed
    /// unless every row passes verification.
    fn load(
        &mut self,
        id: ConversationId,
        summary: Option<ConversationSummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let Some(cache) = &self.cache else {
            return Ok(());
        };
        let verified = VerifiedRows::load(cache.store_reader(), id, summary.as_ref(), self.shared.local())?;
        let exists = verified.is_some();
        if let (Some(verified), Some(summary)) = (verified, &summary) {
            self.read_usage(self.other_parties(verified.watched.membership().cards()))?;
            self.insert_verified_rows(verified, builder)?;
            self.contacts.on_loaded(&summary.charges);
        }
        if let Some(cache) = &mut self.cache {
            cache.insert(id, summary, builder);
        }
        if exists {
            builder.emit(Effect::Cache(CacheEvent::Loaded(id)));
            self.update_read_statuses(builder);
            self.report_loaded_posts(&id, builder);
            if self.topics.should_read(&id) {
                self.wake_without_new_messages(&id, builder);
            }
            self.store_summary(id, builder);
        }
        Ok(())
    }

    /// Hands a conversation's verified rows to the parts that own them.
    fn insert_verified_rows(
        &mut self,
        verified: VerifiedRows,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let id = verified.watched.id();
        for (row, message, hinted, purpose) in verified.pending {
            self.shared.outbox_mut().restore(&row, message, hinted, purpose);
        }
        if let Some(conversation) = verified.conversation {
            self.conversations.insert(id, conversation);
        }
        match PostNoticeTracker::load(verified.notices, &self.conversations, &self.shared) {
            Ok(notices) => self.notices.append(notices),
            Err(corruption) => {
                self.remove_from_memory(id, builder);
                return Err(corruption.into());
            }
        }
        self.nudges.on_new_message(id, self.shared.outbox());
        self.topics.insert(verified.watched);
        for page in verified.new_pages {
            builder.commit(PutRecordPage { page });
        }
        self.feeds.cursors_mut().restore(verified.cursor);
        let (deliveries, pending) = verified.completions.into_deliveries();
        // Emit only new deliveries, because the host still has the unacknowledged ones from before the last
        // eviction.
        let known = self.shared.deliveries_mut();
        let new = pending
            .into_iter()
            .filter(|new| known.conversation_for_token(&new.delivery_token).is_none());
        builder.step.effects.extend(new.map(Effect::Deliver));
        known.append(deliveries);
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.set_dependency(
                self.notices.post_dependency(conversation),
                &mut self.shared,
                builder,
            );
            if let Some(instance) = self.shared.router_instance() {
                let read_from = self.feeds.cursors().router_instance(Feed::Conversation(id));
                conversation.suspend(
                    read_from.is_some_and(|other| other != instance),
                    &mut self.shared,
                    builder,
                );
            }
        }
        Ok(())
    }

    /// Unloads the conversations evicted in this batch, and drops the usage rows that no loaded conversation
    /// needs.
    pub(super) fn unload_evicted(&mut self, builder: &mut StepBuilder<'_>) {
        let to_evict = self
            .cache
            .as_ref()
            .map(ConversationCache::planned_evictions)
            .unwrap_or_default();
        if to_evict.is_empty() {
            return;
        }
        for id in to_evict {
            self.store_summary(id, builder);
            let summary = self.cache.as_mut().and_then(|cache| cache.evict(id, builder));
            self.contacts
                .on_unloaded(summary.as_ref().map_or(&[], |summary| &summary.charges));
            self.remove_from_memory(id, builder);
        }
        let cards = self.topics.iter().map(|watched| watched.membership().cards());
        let needed: Vec<_> = cards.flat_map(|cards| self.other_parties(cards)).collect();
        self.contacts.retain_usage(&needed);
        self.contacts.recount_all(&self.topics, &self.conversations);
    }

    /// Deletes a conversation's summary and releases its quota charges, without loading the conversation.
    /// Returns the deleted summary.
    pub(crate) fn drop_summary(
        &mut self,
        id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Option<ConversationSummaryRow>, OpenError> {
        let Some(cache) = &mut self.cache else {
            return Ok(None);
        };
        let summary = cache.summary(&id)?;
        let is_loaded = cache.get(&id).is_some();
        // Leave a negative entry in the cache until its eviction, to hide the rows that remain in the store
        // until the commit.
        cache.insert(id, summary.clone(), builder);
        cache.store_summary(id, None, builder);
        if let Some(summary) = summary.as_ref().filter(|_| !is_loaded) {
            self.read_usage(summary.charges.iter().map(|charge| charge.party).collect())?;
            self.contacts.on_loaded(&summary.charges);
        }
        Ok(summary)
    }
}
