//! Verifies that stored rows form a valid history ("Persistence and compatibility"). Startup and history
//! reads use the same checks. Start at `ChainWalk`, which `Loading` uses to build a conversation.

mod completions;
mod evidence;
mod intents;
mod items;
mod loading;
mod mac;
mod outline;
mod packing;
mod pages;
#[cfg(any(test, feature = "test-support"))]
mod unfolding;

use std::sync::Arc;

use conclave_crypto::{TrustedKeys, WireVersions};

use self::outline::Outline;
use super::durability::staged_row_of_text;
use crate::certificates::EvidenceMemory;
use crate::engine::io::{Corruption, Local};
use crate::membership::Membership;
use crate::store::rows::{
    AnchorRow, CertifiedRecordRow, ConversationStateRow, MembershipRow, PAGE_RECORDS, RecordPageRow,
    StagedRecordRow,
};
use crate::store::{Key, Row, Snapshot};
use crate::values::{AnchorHash, ClosedValue, ConversationId, RecordCore, RecordHash, RouterAnchor};
use crate::verification::{
    Position, SeenPosts, VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore,
    VerifiedRouterAnchor,
};

pub(crate) use self::completions::Completions;
pub(crate) use self::intents::posts_by_conversation;
pub(crate) use self::loading::{Loading, Verifier};
pub(crate) use self::mac::{MacCheck, MacKey};
#[cfg_attr(
    not(feature = "test-support"),
    allow(unreachable_pub, reason = "tests build rows with it")
)]
pub use self::packing::pack_record;
pub(crate) use self::packing::{pack_parts, pack_statement, unpack_action, verify_row};
pub(crate) use self::pages::{old_pages, page_reads, require_on_page, verify_page};
#[cfg(any(test, feature = "test-support"))]
pub use self::unfolding::unfold;

/// The Registry key, accepted versions and cache used to verify stored rows.
pub(crate) struct Trust<'a> {
    pub(crate) registry: &'a dyn TrustedKeys,
    pub(crate) history: &'a WireVersions,
    pub(crate) memory: &'a mut EvidenceMemory,
}

impl<'a> Trust<'a> {
    pub(crate) fn new(local: &'a Local, memory: &'a mut EvidenceMemory) -> Self {
        Trust {
            registry: &local.registry,
            history: &local.history,
            memory,
        }
    }
}

/// Builds the error for a corrupt row.
pub(crate) fn corrupt<R: Row>(row: &R, problem: impl ToString) -> Corruption {
    Corruption::at(R::TABLE, &row.key(), problem)
}

/// Returns a corruption error for `row` unless `agrees` is true.
pub(crate) fn require(row: &impl Row, agrees: bool, problem: &'static str) -> Result<(), Corruption> {
    if agrees {
        Ok(())
    } else {
        Err(corrupt(row, problem))
    }
}

/// A conversation's verified membership and anchors, loaded from the store.
pub(crate) struct Foundations {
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

impl Foundations {
    /// Loads and verifies a conversation's membership, state and anchors.
    pub(crate) fn load(
        rows: &Snapshot,
        id: &ConversationId,
        trust: &mut Trust<'_>,
    ) -> Result<Self, Corruption> {
        let key = Key::of(id);
        let state: ConversationStateRow = rows.required(&key)?;
        let row: MembershipRow = rows.required(&key)?;
        let membership = load_membership(&row, &row.canonical_membership, id, trust)?;
        require(
            &row,
            row.membership_hash == *membership.hash(),
            "the hash does not match the descriptor",
        )?;
        require(
            &state,
            state.membership_hash == row.membership_hash,
            "membership hash mismatch",
        )?;
        let mut anchor_rows: Vec<AnchorRow> = rows.below(&key)?;
        conclave_crypto::sort::by_key(&mut anchor_rows, |row| row.position);
        let mut anchors = Vec::new();
        for (index, row) in (0..).zip(anchor_rows) {
            require(&row, row.position == index, "an anchor is missing before it")?;
            let anchor = load_anchor(&row, &membership, trust)?;
            anchors.push(StoredAnchor { row, anchor });
        }
        let current = anchors.last().map(|last| last.row.anchor_hash);
        require(
            &state,
            current == Some(state.current_anchor_hash),
            "the current anchor is not the last",
        )?;
        Ok(Foundations {
            membership: Arc::new(membership),
            state,
            anchors,
        })
    }

    /// Returns the number of records that the conversation's stored head claims to have.
    pub(crate) fn records(&self) -> u64 {
        self.state.records().unwrap_or_default()
    }

    /// Advances `position` to the anchor at `index`. Fails unless that anchor extends `position`.
    fn extend(&self, index: usize, position: &mut Position) -> Result<(), &'static str> {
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
pub(crate) struct ChainWalk {
    /// The index of the walk's current anchor.
    anchor_index: usize,
    position: Position,
    records: u64,
    posts: SeenPosts,
}

impl ChainWalk {
    /// Starts a walk before the conversation's first record.
    pub(crate) fn begin(foundations: &Foundations) -> Self {
        ChainWalk {
            anchor_index: 0,
            position: Position {
                record_hash: None,
                anchor_hash: *foundations.anchors[0].anchor.hash(),
            },
            records: 0,
            posts: SeenPosts::default(),
        }
    }

    /// Checks that a row extends the chain, and returns its outline (the record's position and post). The
    /// check trusts the row's hashes, so the row must also be authenticated by [`verify_row`] or the
    /// conversation's MAC.
    pub(crate) fn step(
        &mut self,
        foundations: &Foundations,
        row: &CertifiedRecordRow,
    ) -> Result<Outline, Corruption> {
        require(row, row.ordinal == self.records, "a record is missing before it")?;
        let outline = Outline::of(row, &foundations.membership)?;
        self.reach(foundations, &row.anchor_hash)
            .map_err(|problem| corrupt(row, problem))?;
        require(
            row,
            outline.previous == self.position.record_hash,
            "the record does not extend the previous one",
        )?;
        let facts = &outline.facts;
        self.posts
            .add(facts.author_agent_id, facts.post_id, facts.intent_hash)
            .map_err(|error| corrupt(row, error))?;
        self.position.record_hash = Some(row.record_hash);
        self.records += 1;
        Ok(outline)
    }

    /// Advances past the records summarised in a checkpoint `page`, checking their anchors but not their
    /// hashes or signatures. The next record must extend the page's last record.
    fn pass_page(&mut self, foundations: &Foundations, page: &RecordPageRow) -> Result<(), Corruption> {
        require(
            page,
            page.number * PAGE_RECORDS == self.records,
            "a record is missing before it",
        )?;
        for facts in &page.records {
            self.reach(foundations, &facts.anchor_hash)
                .map_err(|problem| corrupt(page, problem))?;
            self.position.record_hash = Some(facts.record_hash);
            self.records += 1;
        }
        Ok(())
    }

    /// Advances through the anchors until it reaches `anchor_hash`, the anchor of the next record.
    fn reach(&mut self, foundations: &Foundations, anchor_hash: &AnchorHash) -> Result<(), &'static str> {
        while *anchor_hash != self.position.anchor_hash {
            self.anchor_index += 1;
            foundations.extend(self.anchor_index, &mut self.position)?;
        }
        Ok(())
    }

    /// Checks that the stored head matches the end of the chain, and that any anchors after the last record
    /// extend it.
    pub(crate) fn finish(mut self, foundations: &Foundations) -> Result<(), Corruption> {
        let state = &foundations.state;
        let agrees =
            state.head_record_hash == self.position.record_hash && state.records() == Some(self.records);
        require(state, agrees, "the head is not the last record")?;
        while self.anchor_index + 1 < foundations.anchors.len() {
            self.anchor_index += 1;
            let row = &foundations.anchors[self.anchor_index].row;
            foundations
                .extend(self.anchor_index, &mut self.position)
                .map_err(|problem| corrupt(row, problem))?;
        }
        Ok(())
    }
}

/// Reads one certified record and verifies it in full.
pub(crate) fn load_certified(
    rows: &Snapshot,
    ordinal: u64,
    record_hash: &RecordHash,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<VerifiedCertifiedRecord, Corruption> {
    let row: CertifiedRecordRow = rows.required(&CertifiedRecordRow::key_of(
        *membership.conversation_id(),
        ordinal,
    ))?;
    require(
        &row,
        row.record_hash == *record_hash,
        "another record has this index",
    )?;
    let unpacked = verify_row(&row, unpack_action(&row, membership)?, membership, trust.memory)?;
    let key = key_of_anchor(membership, &row.anchor_hash);
    let anchor = load_anchor(&rows.required(&key)?, membership, trust)?;
    VerifiedActionCertifiedRecord::assemble(unpacked.record, &anchor, unpacked.signatures, membership)
        .and_then(|record| VerifiedCertifiedRecord::assemble(record, unpacked.votes, membership))
        .ok_or_else(|| corrupt(&row, "the record does not match its anchor"))
}

/// Reads and verifies the anchor at `index`.
fn load_anchor_at(
    rows: &Snapshot,
    hash: &AnchorHash,
    index: u64,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<VerifiedRouterAnchor, Corruption> {
    let row: AnchorRow = rows.required(&key_of_anchor(membership, hash))?;
    require(&row, row.position == index, "another anchor has this index")?;
    load_anchor(&row, membership, trust)
}

fn key_of_anchor(membership: &Membership, hash: &AnchorHash) -> Key {
    Key::of(membership.conversation_id()).with(hash)
}

/// Decodes and verifies a stored membership descriptor.
pub(crate) fn load_membership(
    row: &impl Row,
    canonical: &str,
    id: &ConversationId,
    trust: &Trust<'_>,
) -> Result<Membership, Corruption> {
    let membership = Membership::decode(canonical.as_bytes(), trust.registry, trust.history)
        .map_err(|error| corrupt(row, error))?;
    require(
        row,
        membership.conversation_id() == id,
        "the descriptor belongs to another conversation",
    )?;
    Ok(membership)
}

fn load_anchor(
    row: &AnchorRow,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<VerifiedRouterAnchor, Corruption> {
    let value = RouterAnchor::decode_over(trust.history, row.canonical_anchor.as_bytes())
        .map_err(|error| corrupt(row, error))?;
    let anchor =
        VerifiedRouterAnchor::verify(value, membership, trust.memory).map_err(|error| corrupt(row, error))?;
    let (previous, selected) = match anchor.value() {
        RouterAnchor::Genesis(_) => (None, None),
        RouterAnchor::Completed(completed) => (
            Some(completed.reanchor.previous_anchor_hash),
            Some(completed.reanchor.selected_record_hash),
        ),
    };
    require(
        row,
        row.anchor_hash == *anchor.hash(),
        "the hash does not match the anchor",
    )?;
    require(
        row,
        row.previous_anchor_hash == previous,
        "previous anchor mismatch",
    )?;
    require(
        row,
        row.selected_record_hash == selected,
        "selected record mismatch",
    )?;
    require(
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
) -> Result<VerifiedRecordCore, Corruption> {
    let core = RecordCore::decode_over(membership.history(), row.canonical_record_core.as_bytes())
        .map_err(|error| corrupt(row, error))?;
    let record = VerifiedRecordCore::verify(core, membership).map_err(|error| corrupt(row, error))?;
    // No need to encode the core again: decoding accepts only its canonical text.
    let written = staged_row_of_text(&record, row.canonical_record_core.clone());
    require(row, written == *row, "a column disagrees with the record core")?;
    Ok(record)
}

/// Returns the conversations that have a membership row.
pub(crate) fn stored_ids(rows: &Snapshot) -> Result<Vec<ConversationId>, Corruption> {
    let memberships = rows.rows::<MembershipRow>()?;
    Ok(memberships.iter().map(|row| row.conversation_id).collect())
}
