//! Answers the shell's questions about a lazy engine from the summary and usage rows, without loading a conversation.

use super::cache::ConversationCache;
use crate::binding::{ConversationTopic, PushKey};
use crate::engine::io::OpenError;
use crate::engine::{Engine, Standing};
use crate::store::rows::{Party, SummaryRow, TombstoneRow, UsageRow};
use crate::store::{Key, Read, Table};
use crate::values::ConversationId;

impl Engine {
    /// Whether the engine loads its conversations on demand. Its other queries then see only the loaded ones.
    pub fn is_lazy(&self) -> bool {
        self.cache.is_some()
    }

    /// Whether a conversation is due and not loaded yet.
    pub fn has_due_work(&self, with_strangers: bool, now_ms: u64) -> bool {
        let cache = self.cache.as_ref();
        cache.is_some_and(|cache| cache.has_waiting(with_strangers, now_ms))
    }

    /// The earliest time at which a conversation is due, or 0 during a deletion. Uncommitted changes do not count.
    ///
    /// # Errors
    /// [`OpenError`] if the due queue is damaged or cannot be read.
    pub fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        if self.is_deleting() {
            return Ok(Some(0));
        }
        self.cache
            .as_ref()
            .map_or(Ok(None), ConversationCache::first_due_ms)
    }

    /// Reads an [index](crate::store::rows::Index) after a key. Returns about `rows_max` summaries, and the cursor for the
    /// next page.
    ///
    /// # Errors
    /// [`OpenError`] if a summary is damaged or cannot be read.
    pub fn summaries(&self, after: &Key, rows_max: u32) -> Result<(Vec<SummaryRow>, Option<Key>), OpenError> {
        let cache = self.cache.as_ref();
        cache.map_or(Ok(Default::default()), |cache| cache.page(after, rows_max))
    }

    /// Reads from the store whether a party is known or blocked, its used bytes and its quota.
    ///
    /// # Errors
    /// [`OpenError`] if the usage row is damaged or cannot be read.
    pub fn stored_usage(&self, party: Party) -> Result<(Standing, u64, u64), OpenError> {
        let key = UsageRow::key_of(Some(party));
        let mut row = None;
        if let Some(cache) = &self.cache {
            row = cache
                .source()
                .read(&[Read::Row(Table::Summaries, key.clone())])?
                .row(&key)?;
        }
        Ok(self
            .contacts
            .usage_from(&row.unwrap_or(UsageRow::of(Some(party)))))
    }

    /// Reads from the store whether a conversation is forgotten. A lazy engine may have too many tombstones for its memory.
    pub(crate) fn has_stored_tombstone(&self, id: &ConversationId) -> Result<bool, OpenError> {
        let Some(cache) = &self.cache else {
            return Ok(false);
        };
        let read = Read::Row(Table::Tombstones, TombstoneRow::key_of(*id));
        Ok(!cache.source().read(&[read])?.is_empty())
    }

    /// The key of a push subscription to a conversation's topic.
    pub fn push_key(&self, topic: &ConversationTopic) -> PushKey {
        PushKey::derive(&self.shared.local().key, topic)
    }
}
