//! Deletes a conversation permanently (decision 0082): first everything except its certified records, then
//! the records, one page at a time.
//!
//! Both transitions tolerate damaged rows in the conversation, so a corrupt conversation can be deleted too.

use super::{ReadSet, RowRead, RowWrite, Table, TransitionDecision, TransitionRejection, row_read};
use crate::store::rows::{
    CertifiedRecordRow, DeletionProgressRow, PAGE_RECORDS, PostOrigin, RecordPageRow, TombstoneRow,
};
use crate::store::{Key, Row};
use crate::values::ConversationId;

/// Replace a conversation with its tombstone. Only its certified records and their pages remain, for
/// [`DeleteRecords`] to remove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForgetConversation {
    /// The conversation, pending invitation or contact.
    pub conversation_id: ConversationId,
    /// The number of certified records in the conversation.
    pub records: u64,
}

impl ForgetConversation {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        let id = self.conversation_id;
        let rows = tables_deleted_at_once().map(|table| RowRead::Prefix(table, Key::single(id)));
        rows.chain([tombstone_read(id)]).collect()
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let conversation_id = self.conversation_id;
        let records = self.records;
        if is_forgotten(reads, conversation_id)? {
            return Ok(TransitionDecision::already_applied());
        }
        let mut writes = Vec::new();
        for table in tables_deleted_at_once() {
            writes.extend(reads.delete_with_prefix(table, &Key::single(conversation_id))?);
        }
        let is_post = |write: &&RowWrite| write.target().0 == Table::PostIntents;
        let tombstone = TombstoneRow {
            conversation_id,
            posts: writes.iter().filter(is_post).count() as u64,
            deliveries: 0,
        };
        let deletion = DeletionProgressRow {
            conversation_id,
            records,
        };
        writes.push(tombstone.put());
        writes.extend((records > 0).then(|| deletion.put()));
        Ok(TransitionDecision::applied(writes))
    }
}

/// Delete the newest remaining page (up to 64 certified records) of a forgotten conversation, and add those
/// records to the counts in its tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeleteRecords {
    /// The conversation's deletion row, exactly as stored.
    pub deletion: DeletionProgressRow,
}

impl DeleteRecords {
    /// Returns the deletion row as it will be after this transition, or `None` if no records will remain.
    pub(crate) fn remaining_deletion(&self) -> Option<DeletionProgressRow> {
        let records = self.last_page_number() * PAGE_RECORDS;
        (records > 0).then_some(DeletionProgressRow {
            records,
            ..self.deletion
        })
    }

    fn last_page_number(&self) -> u64 {
        self.deletion.records.saturating_sub(1) / PAGE_RECORDS
    }

    fn record_keys(&self) -> impl Iterator<Item = Key> {
        let ordinals = self.last_page_number() * PAGE_RECORDS..self.deletion.records;
        ordinals.map(|ordinal| CertifiedRecordRow::key_for(self.deletion.conversation_id, ordinal))
    }

    pub(super) fn record_reads(&self) -> Vec<RowRead> {
        let read = |key| RowRead::Row(Table::CertifiedRecords, key);
        self.record_keys().map(read).collect()
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = self.record_reads();
        reads.extend([
            row_read(&self.deletion),
            tombstone_read(self.deletion.conversation_id),
        ]);
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let id = self.deletion.conversation_id;
        let tombstone = reads.get::<TombstoneRow>(&TombstoneRow::key_for(id))?;
        let mut tombstone = tombstone.ok_or(TransitionRejection::InvalidInput(
            "the conversation is not forgotten",
        ))?;
        if reads.get(&self.deletion.key())? != Some(self.deletion) {
            return Err(TransitionRejection::Conflict("deletion progress mismatch"));
        }
        let table = Table::RecordPages;
        let key = RecordPageRow::key_for(id, self.last_page_number());
        let mut writes = vec![RowWrite::Delete { table, key }];
        for key in self.record_keys() {
            // Expected: decoding fails for a damaged row, which is then deleted without being counted in the
            // tombstone. That is harmless, because only a lazy engine can run with a damaged row, and it
            // never checks these counts.
            if let Ok(Some(row)) = reads.get::<CertifiedRecordRow>(&key) {
                let count = match row.origin {
                    PostOrigin::Local(_) => &mut tombstone.posts,
                    PostOrigin::Remote(_) => &mut tombstone.deliveries,
                };
                *count = count.saturating_add(1);
            }
            let table = Table::CertifiedRecords;
            writes.push(RowWrite::Delete { table, key });
        }
        writes.push(tombstone.put());
        writes.push(
            self.remaining_deletion()
                .map_or(self.deletion.delete(), |rest| rest.put()),
        );
        Ok(TransitionDecision::applied(writes))
    }
}

pub(super) fn tombstone_read(id: ConversationId) -> RowRead {
    RowRead::Row(Table::Tombstones, TombstoneRow::key_for(id))
}

pub(super) fn is_forgotten(reads: &ReadSet, id: ConversationId) -> Result<bool, TransitionRejection> {
    Ok(reads.get::<TombstoneRow>(&TombstoneRow::key_for(id))?.is_some())
}

/// Returns the tables from which a forgotten conversation is deleted in a single commit: those that are keyed
/// by conversation id and hold few rows per conversation.
fn tables_deleted_at_once() -> impl Iterator<Item = Table> {
    Table::ALL.into_iter().filter(|table| match table {
        Table::Memberships
        | Table::Anchors
        | Table::ConversationState
        | Table::PostIntents
        | Table::ProposalLocks
        | Table::StagedRecords
        | Table::ProtocolEvidence
        | Table::Reanchors
        | Table::OutboundMessages
        | Table::DisseminationObligations
        | Table::TransportCursors
        | Table::WatchedConversations
        | Table::Notices => true,
        // `DeleteRecords` and `PutConversationSummary` delete the conversation's rows from these tables.
        Table::CertifiedRecords | Table::RecordPages | Table::Summaries => false,
        Table::SchemaMeta
        | Table::IdentityBinding
        | Table::Buckets
        | Table::Sequences
        | Table::Journal
        | Table::Tombstones => false,
    })
}
