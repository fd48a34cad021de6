//! Tracks permanently forgotten conversations, and deletes their certified records one page at a time
//! (decision 0082).

use litemap::LiteMap;

use crate::engine::io::timing::DELETION_PAUSE_MS;
use crate::engine::io::{StepBuilder, TimerId};
use crate::store::rows::{DeletionProgressRow, TombstoneRow};
use crate::store::transition::{DeleteRecords, ForgetConversation};
use crate::values::ConversationId;

/// The permanently forgotten conversations, and the progress of deleting their records.
#[derive(Debug, Default)]
pub(crate) struct Tombstones {
    /// The ids of the forgotten conversations. A lazy engine holds only those forgotten since it was opened.
    ids: LiteMap<ConversationId, ()>,
    /// The conversations that still have records to delete, processed from last to first.
    deletions: Vec<DeletionProgressRow>,
}

impl Tombstones {
    /// Restores the tombstones from their stored rows, and resumes any deletions that a crash interrupted.
    pub(crate) fn new(
        stored: &[TombstoneRow],
        deletions: Vec<DeletionProgressRow>,
        builder: &mut StepBuilder<'_>,
    ) -> Self {
        let mut ids = LiteMap::new();
        for row in stored {
            ids.insert(row.conversation_id, ());
        }
        let tombstones = Tombstones { ids, deletions };
        tombstones.set_timer(builder);
        tombstones
    }

    pub(crate) fn contains(&self, id: &ConversationId) -> bool {
        self.ids.contains_key(id)
    }

    pub(crate) fn is_deleting(&self) -> bool {
        !self.deletions.is_empty()
    }

    /// Replaces a conversation's rows with a tombstone and starts deleting its records. A short history is
    /// deleted in the same commit.
    pub(crate) fn add(
        &mut self,
        conversation_id: ConversationId,
        records: u64,
        builder: &mut StepBuilder<'_>,
    ) {
        self.ids.insert(conversation_id, ());
        builder.commit(ForgetConversation {
            conversation_id,
            records,
        });
        if records > 0 {
            self.deletions.push(DeletionProgressRow {
                conversation_id,
                records,
            });
            self.delete_record_page(builder);
        }
    }

    /// Deletes one page of records, if any are left.
    pub(crate) fn delete_record_page(&mut self, builder: &mut StepBuilder<'_>) {
        if let Some(deletion) = self.deletions.pop() {
            let page = DeleteRecords { deletion };
            self.deletions.extend(page.remaining_deletion());
            builder.commit(page);
            self.set_timer(builder);
        }
    }

    fn set_timer(&self, builder: &mut StepBuilder<'_>) {
        if self.is_deleting() {
            builder.set_timer(TimerId::Deletion, builder.now_ms + DELETION_PAUSE_MS);
        }
    }
}
