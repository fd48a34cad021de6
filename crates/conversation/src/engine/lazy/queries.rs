//! Serves the shell's queries to a lazy engine from the summary and usage rows, without loading any
//! conversation.

use super::cache::ConversationCache;
use crate::binding::{ConversationTopic, PushKey};
use crate::engine::io::OpenError;
use crate::engine::{ContactStatus, Engine};
use crate::store::rows::{ConversationSummaryRow, Party, PartyUsageRow, TombstoneRow};
use crate::store::{Key, RowRead, Table};
use crate::values::ConversationId;

impl Engine {
    /// Returns whether the engine loads its conversations on demand. If so, its other queries see only the
    /// loaded conversations.
    pub fn is_lazy(&self) -> bool {
        self.cache.is_some()
    }

    /// Returns whether any conversation is due but not loaded yet. Strangers' conversations that are held
    /// back by their share of the cache count only if `with_strangers` is set.
    pub fn has_due_work(&self, with_strangers: bool, now_ms: u64) -> bool {
        let cache = self.cache.as_ref();
        cache.is_some_and(|cache| cache.has_waiting_loads(with_strangers, now_ms))
    }

    /// Returns the earliest time at which a conversation is due to be loaded, or 0 while a forgotten
    /// conversation is being deleted. Uncommitted changes are ignored.
    ///
    /// # Errors
    /// [`OpenError`] if the due queue is corrupt or cannot be read.
    pub fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        if self.is_deleting() {
            return Ok(Some(0));
        }
        self.cache
            .as_ref()
            .map_or(Ok(None), ConversationCache::first_due_ms)
    }

    /// Reads one page of an [index](crate::store::rows::IndexRange), starting after the key `after`. Returns
    /// about `rows_max` conversation summaries, and the cursor for the next page.
    ///
    /// # Errors
    /// [`OpenError`] if a summary is corrupt or cannot be read.
    pub fn summaries(
        &self,
        after: &Key,
        rows_max: u32,
    ) -> Result<(Vec<ConversationSummaryRow>, Option<Key>), OpenError> {
        let cache = self.cache.as_ref();
        cache.map_or(Ok(Default::default()), |cache| cache.index_page(after, rows_max))
    }

    /// Reads a party's contact status (stranger, known or blocked), used bytes and quota from the store.
    ///
    /// # Errors
    /// [`OpenError`] if the usage row is corrupt or cannot be read.
    pub fn stored_usage(&self, party: Party) -> Result<(ContactStatus, u64, u64), OpenError> {
        let key = PartyUsageRow::key_for(Some(party));
        let mut row = None;
        if let Some(cache) = &self.cache {
            row = cache
                .store_reader()
                .read(&[RowRead::Row(Table::Summaries, key.clone())])?
                .row(&key)?;
        }
        Ok(self
            .contacts
            .usage_from_row(&row.unwrap_or(PartyUsageRow::empty(Some(party)))))
    }

    /// Returns whether the store has a tombstone that marks the conversation as forgotten. A lazy engine must
    /// query the store, because it may have too many tombstones to keep in memory.
    pub(crate) fn has_stored_tombstone(&self, id: &ConversationId) -> Result<bool, OpenError> {
        let Some(cache) = &self.cache else {
            return Ok(false);
        };
        let read = RowRead::Row(Table::Tombstones, TombstoneRow::key_for(*id));
        Ok(!cache.store_reader().read(&[read])?.is_empty())
    }

    /// Derives the key for a push subscription to a conversation's topic.
    pub fn push_key(&self, topic: &ConversationTopic) -> PushKey {
        PushKey::derive(&self.shared.local().key, topic)
    }
}
