//! Reads and writes conversation summaries and their indexes without loading the conversations.
//!
//! The [`StoreReader`] shows only committed rows, so the summaries that the current batch has changed are
//! read from memory until the batch ends.

use litemap::LiteMap;

use crate::engine::io::{OpenError, StepBuilder};
use crate::store::rows::{ConversationSummaryRow, IndexRange, IndexRow, LoadSchedule};
use crate::store::transition::PutConversationSummary;
use crate::store::{Key, RowRead, StoreReader, Table};
use crate::values::ConversationId;

/// The stored summaries, overlaid with the current batch's changes to conversations that are not loaded.
pub(super) struct SummaryStore {
    source: Box<dyn StoreReader>,
    /// The summaries that the current batch has changed. `None` means that the summary was deleted.
    uncommitted: LiteMap<ConversationId, Option<ConversationSummaryRow>>,
}

impl SummaryStore {
    pub(super) fn new(source: Box<dyn StoreReader>) -> Self {
        SummaryStore {
            source,
            uncommitted: LiteMap::new(),
        }
    }

    pub(super) fn store_reader(&self) -> &dyn StoreReader {
        &*self.source
    }

    /// Returns the latest summary of a conversation that is not loaded, or `None` if the conversation is
    /// unknown.
    pub(super) fn get(&self, id: &ConversationId) -> Result<Option<ConversationSummaryRow>, OpenError> {
        if let Some(summary) = self.uncommitted.get(id) {
            return Ok(summary.clone());
        }
        let key = ConversationSummaryRow::key_for(*id);
        let rows = self.source.read(&[RowRead::Row(Table::Summaries, key.clone())])?;
        Ok(rows.row(&key)?)
    }

    /// Returns all committed rows of an index.
    pub(super) fn index_rows(&self, index: IndexRange<'_>) -> Result<Vec<IndexRow>, OpenError> {
        let rows = self
            .source
            .read(&[RowRead::Prefix(Table::Summaries, index.prefix())])?;
        let mut parsed = Vec::new();
        for key in rows.keys(Table::Summaries) {
            parsed.push(IndexRow::parse(key)?);
        }
        Ok(parsed)
    }

    /// Reads one page of the index that `after` belongs to. Returns its conversations and the cursor for the
    /// next page.
    pub(super) fn index_page(
        &self,
        after: &Key,
        rows_max: u32,
    ) -> Result<(Vec<ConversationId>, Option<Key>), OpenError> {
        let is_in_index = |key: &Key| key.parts().first() == after.parts().first();
        let page = self.source.page(Table::Summaries, after, rows_max)?;
        let mut ids = Vec::new();
        for (key, _) in page.rows.iter().filter(|(key, _)| is_in_index(key)) {
            ids.push(IndexRow::parse(key)?.conversation_id);
        }
        Ok((ids, page.next.filter(is_in_index)))
    }

    /// Returns the earliest time in the committed due queue.
    pub(super) fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        let mut after = Some(IndexRange::Work.prefix());
        while let Some(key) = after {
            let page = self.source.page(Table::Summaries, &key, 1)?;
            if let Some((key, _)) = page.rows.first() {
                return Ok(Some(IndexRow::parse(key)?.number));
            }
            after = page.next;
        }
        Ok(None)
    }

    /// Reschedules a conversation that is not loaded.
    pub(super) fn reschedule_load(
        &mut self,
        before: ConversationSummaryRow,
        due: LoadSchedule,
        builder: &mut StepBuilder<'_>,
    ) {
        if before.due == Some(due) {
            return;
        }
        let after = ConversationSummaryRow {
            due: Some(due),
            ..before.clone()
        };
        self.replace(before.conversation_id, Some(before), Some(after), builder);
    }

    /// Writes the summary of a conversation that is not loaded, and remembers it until the batch ends.
    pub(super) fn replace(
        &mut self,
        id: ConversationId,
        before: Option<ConversationSummaryRow>,
        after: Option<ConversationSummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        self.uncommitted.insert(id, after.clone());
        commit_if_changed(id, before, after, builder);
    }

    /// Forgets the uncommitted summary of a conversation that was loaded, because its cache entry holds it
    /// from now on.
    pub(super) fn on_loaded(&mut self, id: &ConversationId) {
        self.uncommitted.remove(id);
    }

    pub(super) fn is_uncommitted(&self, id: &ConversationId) -> bool {
        self.uncommitted.contains_key(id)
    }

    pub(super) fn has_uncommitted(&self) -> bool {
        !self.uncommitted.is_empty()
    }

    /// Returns the summaries that the batch has changed, and forgets them because the batch is about to be
    /// committed.
    pub(super) fn end_batch(&mut self) -> LiteMap<ConversationId, Option<ConversationSummaryRow>> {
        std::mem::take(&mut self.uncommitted)
    }
}

/// Adds the write of a summary to the current step, unless the summary is unchanged.
pub(super) fn commit_if_changed(
    conversation_id: ConversationId,
    before: Option<ConversationSummaryRow>,
    after: Option<ConversationSummaryRow>,
    builder: &mut StepBuilder<'_>,
) {
    if before != after {
        builder.commit(PutConversationSummary {
            conversation_id,
            before: before.map(Box::new),
            after: after.map(Box::new),
        });
    }
}
