//! Builds and verifies *pages*. A page is a checkpoint: a single row with the hashes and ids of 64 verified
//! records, which a lazily loading engine reads instead of the records themselves. Start at `verify_page`.

use super::{RowVerificationContext, UnverifiedRecordOutline, require_consistent, unpack_action, verify_row};
use crate::engine::io::CorruptRowError;
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, PAGE_RECORDS, PostOrigin, RecordMetadata, RecordPageRow};
use crate::store::{RowRead, Snapshot, Table};
use crate::values::ConversationId;

/// Returns how many full checkpoint pages a chain of `records` records can have. The most recent records are
/// excluded, because they are kept in memory in full.
pub(crate) fn full_page_count(records: u64) -> u64 {
    records.saturating_sub(RETAINED_ACTIONS_MAX as u64) / PAGE_RECORDS
}

/// Returns a record's entry for a checkpoint page, or `None` while its delivery to the host is
/// unacknowledged, because loading the conversation must then repeat the delivery.
pub(super) fn page_entry(
    row: &CertifiedRecordRow,
    outline: UnverifiedRecordOutline,
) -> Option<RecordMetadata> {
    let key = match &row.origin {
        PostOrigin::Local(key) => key.clone(),
        PostOrigin::Remote(delivery) if delivery.acknowledged => None,
        PostOrigin::Remote(_) => return None,
    };
    Some(RecordMetadata {
        send_key: key.map(|key| (key, outline.version)),
        ..outline.metadata
    })
}

/// Checks that a stored checkpoint page's entry for the record at `ordinal` equals `metadata`.
pub(crate) fn require_matching_page_entry(
    page: &RecordPageRow,
    ordinal: u64,
    metadata: Option<&RecordMetadata>,
) -> Result<(), CorruptRowError> {
    let stored = page.records.get((ordinal % PAGE_RECORDS) as usize);
    require_consistent(page, stored == metadata, "it disagrees with its records")
}

/// Returns the reads that [`verify_page`] needs: the checkpoint page, its records and the record that
/// precedes them.
pub(crate) fn page_reads(id: ConversationId, number: u64) -> Vec<RowRead> {
    let ordinals = (number * PAGE_RECORDS).saturating_sub(1)..(number + 1) * PAGE_RECORDS;
    let records = ordinals
        .map(|ordinal| RowRead::Row(Table::CertifiedRecords, CertifiedRecordRow::key_for(id, ordinal)));
    records
        .chain([RowRead::Row(
            Table::RecordPages,
            RecordPageRow::key_for(id, number),
        )])
        .collect()
}

/// Verifies the records of a checkpoint page, that each extends its predecessor, and that they match the
/// stored page if there is one. Returns the page, or `None` if any record's delivery is unacknowledged.
pub(crate) fn verify_page(
    rows: &Snapshot,
    number: u64,
    membership: &Membership,
    trust: &mut RowVerificationContext<'_>,
) -> Result<Option<RecordPageRow>, CorruptRowError> {
    let conversation_id = *membership.conversation_id();
    let first = number * PAGE_RECORDS;
    let record = |ordinal| {
        rows.require_row::<CertifiedRecordRow>(&CertifiedRecordRow::key_for(conversation_id, ordinal))
    };
    let stored: Option<RecordPageRow> = rows.row(&RecordPageRow::key_for(conversation_id, number))?;
    let mut previous = first
        .checked_sub(1)
        .map(record)
        .transpose()?
        .map(|row| row.record_hash);
    let mut records = Vec::new();
    for ordinal in first..first + PAGE_RECORDS {
        let row = record(ordinal)?;
        let outline = UnverifiedRecordOutline::from_row(&row, membership)?;
        let extends = outline.previous == previous.replace(row.record_hash);
        require_consistent(&row, extends, "the record does not extend the previous one")?;
        let metadata = page_entry(&row, outline);
        verify_row(&row, unpack_action(&row, membership)?, membership, trust.cache)?;
        if let Some(stored) = &stored {
            require_matching_page_entry(stored, ordinal, metadata.as_ref())?;
        }
        records.extend(metadata);
    }
    Ok(RecordPageRow::from_records(conversation_id, number, records))
}
