//! Verifies that stored rows form a valid history ("Persistence and compatibility"). Startup and history
//! reads use the same checks. Start at `ChainVerifier`, which `ConversationLoader` uses to build a
//! conversation.

mod chain_items;
mod checkpoint_pages;
mod completed_posts;
mod evidence;
mod loading;
mod mac;
mod pending_decisions;
mod post_intents;
mod record_outline;
mod record_packing;
#[cfg(any(test, feature = "test-support"))]
mod replaced_rows;

use std::sync::Arc;

use conclave_crypto::{TrustedKeys, WireVersions};

use self::record_outline::UnverifiedRecordOutline;
use super::durability::staged_row_from_text;
use crate::certificates::EvidenceCache;
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::membership::Membership;
use crate::store::rows::{
    AnchorRow, CertifiedRecordRow, ConversationStateRow, MembershipRow, PAGE_RECORDS, RecordPageRow,
    StagedRecordRow,
};
use crate::store::{Key, Row, Snapshot};
use crate::values::{AnchorHash, ClosedSchemaValue, ConversationId, RecordCore, RecordHash, RouterAnchor};
use crate::verification::{
    HistoryPosition, SeenPosts, VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore,
    VerifiedRouterAnchor,
};

pub(crate) use self::checkpoint_pages::{
    full_page_count, page_reads, require_matching_page_entry, verify_page,
};
pub(crate) use self::completed_posts::CompletedPosts;
pub(crate) use self::loading::{ConversationLoader, VerificationMethod};
pub(crate) use self::mac::{MacCheck, MacKey};
pub(crate) use self::post_intents::posts_by_conversation;
#[cfg_attr(
    not(feature = "test-support"),
    allow(unreachable_pub, reason = "tests build rows with it")
)]
pub use self::record_packing::pack_record;
pub(crate) use self::record_packing::{pack_parts, pack_statement, unpack_action, verify_row};
#[cfg(any(test, feature = "test-support"))]
pub use self::replaced_rows::restore_replaced_rows;

/// The Registry key, accepted versions and cache used to verify stored rows.
pub(crate) struct RowVerificationContext<'a> {
    pub(crate) registry: &'a dyn TrustedKeys,
    pub(crate) history: &'a WireVersions,
    pub(crate) cache: &'a mut EvidenceCache,
}

impl<'a> RowVerificationContext<'a> {
    pub(crate) fn new(local: &'a LocalAgent, cache: &'a mut EvidenceCache) -> Self {
        RowVerificationContext {
            registry: &local.registry,
            history: &local.history,
            cache,
        }
    }
}

/// Builds the error for a corrupt row.
pub(crate) fn corrupt_row_error<R: Row>(row: &R, problem: impl ToString) -> CorruptRowError {
    CorruptRowError::at(R::TABLE, &row.key(), problem)
}

/// Returns a corruption error for `row` unless `agrees` is true.
pub(crate) fn require_consistent(
    row: &impl Row,
    agrees: bool,
    problem: &'static str,
) -> Result<(), CorruptRowError> {
    if agrees {
        Ok(())
    } else {
        Err(corrupt_row_error(row, problem))
    }
}

/// A conversation's verified membership and anchors, loaded from the store.
pub(crate) struct ConversationMetadata {
    pub(crate) membership: Arc<Membership>,
    state: ConversationStateRow,
    /// The conversation's anchors, oldest first. Never empty.
    anchors: Vec<StoredAnchor>,
}

/// One verified anchor with its row.
struct StoredAnchor {
    row: AnchorRow,
    anchor: VerifiedRouterAnchor,
}

impl ConversationMetadata {
    /// Loads and verifies a conversation's membership, state and anchors.
    pub(crate) fn load(
        rows: &Snapshot,
        id: &ConversationId,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Self, CorruptRowError> {
        let key = Key::single(id);
        let state: ConversationStateRow = rows.require_row(&key)?;
        let row: MembershipRow = rows.require_row(&key)?;
        let membership = load_membership(&row, &row.canonical_membership, id, trust)?;
        require_consistent(
            &row,
            row.membership_hash == *membership.hash(),
            "the hash does not match the descriptor",
        )?;
        require_consistent(
            &state,
            state.membership_hash == row.membership_hash,
            "membership hash mismatch",
        )?;
        let mut anchor_rows: Vec<AnchorRow> = rows.rows_with_prefix(&key)?;
        anchor_rows.sort_by_key(|row| row.position);
        let mut anchors = Vec::new();
        for (index, row) in (0..).zip(anchor_rows) {
            require_consistent(&row, row.position == index, "an anchor is missing before it")?;
            let anchor = load_anchor(&row, &membership, trust)?;
            anchors.push(StoredAnchor { row, anchor });
        }
        let current = anchors.last().map(|last| last.row.anchor_hash);
        require_consistent(
            &state,
            current == Some(state.current_anchor_hash),
            "the current anchor is not the last",
        )?;
        Ok(ConversationMetadata {
            membership: Arc::new(membership),
            state,
            anchors,
        })
    }

    /// Returns the number of records that the conversation's stored head claims to have.
    pub(crate) fn record_count(&self) -> u64 {
        self.state.record_count().unwrap_or_default()
    }

    /// Advances `position` to the anchor at `index`. Fails unless that anchor extends `position`.
    fn advance_to_anchor(&self, index: usize, position: &mut HistoryPosition) -> Result<(), &'static str> {
        let next = self.anchors.get(index).ok_or("the record's anchor is missing")?;
        let previous = Some(position.anchor_hash);
        let selected = position.record_hash;
        if next.row.previous_anchor_hash != previous || next.row.selected_record_hash != selected {
            return Err("the anchor does not extend the chain");
        }
        position.anchor_hash = *next.anchor.hash();
        Ok(())
    }
}

/// Checks, one record at a time, that a conversation's certified records and anchors form one chain.
pub(crate) struct ChainVerifier {
    /// The index of the anchor in `position`.
    anchor_index: usize,
    position: HistoryPosition,
    records: u64,
    posts: SeenPosts,
}

impl ChainVerifier {
    /// Creates a verifier that expects the conversation's first record.
    pub(crate) fn start(metadata: &ConversationMetadata) -> Self {
        ChainVerifier {
            anchor_index: 0,
            position: HistoryPosition {
                record_hash: None,
                anchor_hash: *metadata.anchors[0].anchor.hash(),
            },
            records: 0,
            posts: SeenPosts::default(),
        }
    }

    /// Checks that a row extends the chain, and returns its outline (the record's position and post). The
    /// check trusts the row's hashes, so the row must also be authenticated by [`verify_row`] or the
    /// conversation's MAC.
    pub(crate) fn verify_next_record(
        &mut self,
        metadata: &ConversationMetadata,
        row: &CertifiedRecordRow,
    ) -> Result<UnverifiedRecordOutline, CorruptRowError> {
        require_consistent(row, row.ordinal == self.records, "a record is missing before it")?;
        let outline = UnverifiedRecordOutline::from_row(row, &metadata.membership)?;
        self.advance_to_anchor(metadata, &row.anchor_hash)
            .map_err(|problem| corrupt_row_error(row, problem))?;
        require_consistent(
            row,
            outline.previous == self.position.record_hash,
            "the record does not extend the previous one",
        )?;
        let facts = &outline.metadata;
        self.posts
            .add(facts.author_agent_id, facts.post_id, facts.intent_hash)
            .map_err(|error| corrupt_row_error(row, error))?;
        self.position.record_hash = Some(row.record_hash);
        self.records += 1;
        Ok(outline)
    }

    /// Advances past the records summarised in a checkpoint `page`, checking their anchors but not their
    /// hashes or signatures. The next record must extend the page's last record.
    fn skip_page(
        &mut self,
        metadata: &ConversationMetadata,
        page: &RecordPageRow,
    ) -> Result<(), CorruptRowError> {
        require_consistent(
            page,
            page.number * PAGE_RECORDS == self.records,
            "a record is missing before it",
        )?;
        for facts in &page.records {
            self.advance_to_anchor(metadata, &facts.anchor_hash)
                .map_err(|problem| corrupt_row_error(page, problem))?;
            self.position.record_hash = Some(facts.record_hash);
            self.records += 1;
        }
        Ok(())
    }

    /// Advances through the anchors until it reaches `anchor_hash`, the anchor of the next record.
    fn advance_to_anchor(
        &mut self,
        metadata: &ConversationMetadata,
        anchor_hash: &AnchorHash,
    ) -> Result<(), &'static str> {
        while *anchor_hash != self.position.anchor_hash {
            self.anchor_index += 1;
            metadata.advance_to_anchor(self.anchor_index, &mut self.position)?;
        }
        Ok(())
    }

    /// Checks that the stored head matches the end of the chain, and that any anchors after the last record
    /// extend it.
    pub(crate) fn finish(mut self, metadata: &ConversationMetadata) -> Result<(), CorruptRowError> {
        let state = &metadata.state;
        let agrees =
            state.head_record_hash == self.position.record_hash && state.record_count() == Some(self.records);
        require_consistent(state, agrees, "the head is not the last record")?;
        while self.anchor_index + 1 < metadata.anchors.len() {
            self.anchor_index += 1;
            let row = &metadata.anchors[self.anchor_index].row;
            metadata
                .advance_to_anchor(self.anchor_index, &mut self.position)
                .map_err(|problem| corrupt_row_error(row, problem))?;
        }
        Ok(())
    }
}

/// Reads one certified record and verifies it in full.
pub(crate) fn load_certified_record(
    rows: &Snapshot,
    ordinal: u64,
    record_hash: &RecordHash,
    membership: &Membership,
    trust: &mut RowVerificationContext<'_>,
) -> Result<VerifiedCertifiedRecord, CorruptRowError> {
    let row: CertifiedRecordRow = rows.require_row(&CertifiedRecordRow::key_for(
        *membership.conversation_id(),
        ordinal,
    ))?;
    require_consistent(
        &row,
        row.record_hash == *record_hash,
        "another record has this index",
    )?;
    let unpacked = verify_row(&row, unpack_action(&row, membership)?, membership, trust.cache)?;
    let key = anchor_key(membership, &row.anchor_hash);
    let anchor = load_anchor(&rows.require_row(&key)?, membership, trust)?;
    VerifiedActionCertifiedRecord::assemble(unpacked.record, &anchor, unpacked.signatures, membership)
        .and_then(|record| VerifiedCertifiedRecord::assemble(record, unpacked.votes, membership))
        .ok_or_else(|| corrupt_row_error(&row, "the record does not match its anchor"))
}

/// Reads and verifies the anchor at `index`.
fn load_anchor_at(
    rows: &Snapshot,
    hash: &AnchorHash,
    index: u64,
    membership: &Membership,
    trust: &mut RowVerificationContext<'_>,
) -> Result<VerifiedRouterAnchor, CorruptRowError> {
    let row: AnchorRow = rows.require_row(&anchor_key(membership, hash))?;
    require_consistent(&row, row.position == index, "another anchor has this index")?;
    load_anchor(&row, membership, trust)
}

fn anchor_key(membership: &Membership, hash: &AnchorHash) -> Key {
    Key::single(membership.conversation_id()).with(hash)
}

/// Decodes and verifies a stored membership descriptor.
pub(crate) fn load_membership(
    row: &impl Row,
    canonical: &str,
    id: &ConversationId,
    trust: &RowVerificationContext<'_>,
) -> Result<Membership, CorruptRowError> {
    let membership = Membership::decode(canonical.as_bytes(), trust.registry, trust.history)
        .map_err(|error| corrupt_row_error(row, error))?;
    require_consistent(
        row,
        membership.conversation_id() == id,
        "the descriptor belongs to another conversation",
    )?;
    Ok(membership)
}

fn load_anchor(
    row: &AnchorRow,
    membership: &Membership,
    trust: &mut RowVerificationContext<'_>,
) -> Result<VerifiedRouterAnchor, CorruptRowError> {
    let value = RouterAnchor::decode_with_versions(trust.history, row.canonical_anchor.as_bytes())
        .map_err(|error| corrupt_row_error(row, error))?;
    let anchor = VerifiedRouterAnchor::verify(value, membership, trust.cache)
        .map_err(|error| corrupt_row_error(row, error))?;
    let (previous, selected) = match anchor.value() {
        RouterAnchor::Genesis(_) => (None, None),
        RouterAnchor::Completed(completed) => (
            Some(completed.reanchor.previous_anchor_hash),
            Some(completed.reanchor.selected_record_hash),
        ),
    };
    require_consistent(
        row,
        row.anchor_hash == *anchor.hash(),
        "the hash does not match the anchor",
    )?;
    require_consistent(
        row,
        row.previous_anchor_hash == previous,
        "previous anchor mismatch",
    )?;
    require_consistent(
        row,
        row.selected_record_hash == selected,
        "selected record mismatch",
    )?;
    require_consistent(
        row,
        (row.position == 0) == previous.is_none(),
        "the genesis anchor is missing or misplaced",
    )?;
    Ok(anchor)
}

/// Verifies a stored record core, and checks that the row's columns match it.
pub(super) fn load_record(
    row: &StagedRecordRow,
    membership: &Membership,
) -> Result<VerifiedRecordCore, CorruptRowError> {
    let core = RecordCore::decode_with_versions(
        membership.accepted_versions(),
        row.canonical_record_core.as_bytes(),
    )
    .map_err(|error| corrupt_row_error(row, error))?;
    let record =
        VerifiedRecordCore::verify(core, membership).map_err(|error| corrupt_row_error(row, error))?;
    // No need to encode the core again: decoding accepts only its canonical text.
    let written = staged_row_from_text(&record, row.canonical_record_core.clone());
    require_consistent(row, written == *row, "a column disagrees with the record core")?;
    Ok(record)
}

/// Returns the conversations that have a membership row.
pub(crate) fn stored_conversation_ids(rows: &Snapshot) -> Result<Vec<ConversationId>, CorruptRowError> {
    let memberships = rows.rows::<MembershipRow>()?;
    Ok(memberships.iter().map(|row| row.conversation_id).collect())
}
