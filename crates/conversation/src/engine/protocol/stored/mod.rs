//! Verifies stored rows as a history ("Persistence and compatibility"). Startup and history reads use the same checks.
//! Start at `ChainWalk`. `Loading` builds a conversation with it.

mod completions;
mod evidence;
mod loading;

use conclave_crypto::{TrustedKeys, WireVersions};

use self::evidence::{StoredEvidence, count_certificate};
use super::action_progress::staged_row_of_text;
use crate::certificates::{CertificateRule, EvidenceMemory};
use crate::engine::io::{Corruption, Local};
use crate::membership::Membership;
use crate::store::rows::{
    AnchorRow, CertifiedRecordRow, ConversationStateRow, MembershipRow, StagedRecordRow,
};
use crate::store::{Key, Row, Snapshot};
use crate::values::{AnchorHash, ClosedValue, ConversationId, RecordCore, RecordHash, RouterAnchor};
use crate::verification::{
    Position, SeenPosts, VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore,
    VerifiedRouterAnchor,
};

pub(crate) use self::completions::posts_by_conversation;
pub(crate) use self::loading::Loading;

/// The Registry key, accepted versions and cache used to verify stored rows.
pub(crate) struct Trust<'a> {
    pub(crate) registry: &'a dyn TrustedKeys,
    pub(crate) history: &'a WireVersions,
    pub(crate) memory: &'a mut EvidenceMemory,
    /// Whether an `EvidenceChecker` verifies each row of evidence.
    pub(crate) is_evidence_delegated: bool,
}

impl<'a> Trust<'a> {
    pub(crate) fn new(local: &'a Local, memory: &'a mut EvidenceMemory) -> Self {
        Trust {
            registry: &local.registry,
            history: &local.history,
            memory,
            is_evidence_delegated: false,
        }
    }
}

/// Builds the error for a corrupt row.
pub(crate) fn corrupt<R: Row>(row: &R, problem: impl ToString) -> Corruption {
    Corruption::at(R::TABLE, &row.key(), problem)
}

/// Reports the row as corrupt unless `agrees` is true.
pub(crate) fn require(row: &impl Row, agrees: bool, problem: &'static str) -> Result<(), Corruption> {
    if agrees {
        Ok(())
    } else {
        Err(corrupt(row, problem))
    }
}

/// A conversation's membership and anchors, verified.
pub(crate) struct Foundations {
    pub(crate) membership: Membership,
    state: ConversationStateRow,
    /// Oldest first; never empty.
    anchors: Vec<StoredAnchor>,
}

/// One verified anchor with its row.
struct StoredAnchor {
    row: AnchorRow,
    anchor: VerifiedRouterAnchor,
}

/// Where the certified chain ends.
pub(crate) struct ChainEnd {
    position: Position,
    records: u64,
    /// How many evidence rows the chain's certificates consist of.
    evidence: usize,
}

impl Foundations {
    /// Verifies a conversation's membership, state and anchors.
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
            "the hash is not the descriptor's",
        )?;
        require(
            &state,
            state.membership_hash == row.membership_hash,
            "the membership is another",
        )?;
        let mut anchor_rows: Vec<AnchorRow> = rows.below(&key)?;
        conclave_crypto::sort::by_key(&mut anchor_rows, |row| row.position);
        let mut anchors = Vec::new();
        for (place, row) in (0..).zip(anchor_rows) {
            require(&row, row.position == place, "an anchor is missing before it")?;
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
            membership,
            state,
            anchors,
        })
    }

    fn current(&self) -> &VerifiedRouterAnchor {
        &self.anchors[self.anchors.len() - 1].anchor
    }

    /// Moves `position` to the anchor at index `place`, which must extend it.
    fn extend(&self, place: usize, position: &mut Position) -> Result<(), &'static str> {
        let next = self.anchors.get(place).ok_or("no anchor is the record's")?;
        let previous = Some(position.anchor_hash);
        let selected = position.record_hash;
        if next.row.previous_anchor_hash != previous || next.row.selected_record_hash != selected {
            return Err("the anchor does not extend the chain");
        }
        position.anchor_hash = *next.anchor.hash();
        Ok(())
    }
}

const INCOMPLETE: &str = "the retained evidence does not complete its certificates";

/// A decoded certified record whose evidence is not verified yet.
struct StoredRecord {
    link: CertifiedRecordRow,
    row: StagedRecordRow,
    record: VerifiedRecordCore,
}

impl StoredRecord {
    fn decode(
        link: CertifiedRecordRow,
        rows: &Snapshot,
        membership: &Membership,
    ) -> Result<Self, Corruption> {
        let key = Key::of(link.conversation_id).with(link.record_hash);
        let row: StagedRecordRow = rows.required(&key)?;
        let record = load_record(&row, membership)?;
        Ok(StoredRecord { link, row, record })
    }

    /// Verifies the retained evidence, which must complete both certificates.
    fn verify(
        self,
        rows: &Snapshot,
        anchor: &VerifiedRouterAnchor,
        membership: &Membership,
        trust: &mut Trust<'_>,
    ) -> Result<VerifiedCertifiedRecord, Corruption> {
        let mut load = |subject| StoredEvidence::decode(rows, subject, membership)?.verify(membership, trust);
        let signatures = load(self.record.action_subject())?;
        let votes = load(self.record.durability_subject())?;
        VerifiedActionCertifiedRecord::assemble(self.record, anchor, signatures, membership)
            .and_then(|record| VerifiedCertifiedRecord::assemble(record, votes, membership))
            .ok_or_else(|| corrupt(&self.link, INCOMPLETE))
    }
}

/// Verifies, one record at a time, that a conversation's certified records and anchors form one chain.
pub(crate) struct ChainWalk {
    links: std::vec::IntoIter<CertifiedRecordRow>,
    /// The index of the walk's current anchor.
    place: usize,
    posts: SeenPosts,
    end: ChainEnd,
}

impl ChainWalk {
    /// Starts before the first record.
    pub(crate) fn begin(foundations: &Foundations, rows: &Snapshot) -> Result<Self, Corruption> {
        let key = Key::of(foundations.membership.conversation_id());
        let position = Position {
            record_hash: None,
            anchor_hash: *foundations.anchors[0].anchor.hash(),
        };
        Ok(ChainWalk {
            links: rows.below::<CertifiedRecordRow>(&key)?.into_iter(),
            place: 0,
            posts: SeenPosts::default(),
            end: ChainEnd {
                position,
                records: 0,
                evidence: 0,
            },
        })
    }

    /// How many records are not verified yet.
    fn remaining(&self) -> usize {
        self.links.len()
    }

    /// Verifies the next record and returns it with its ordinal. Returns `None` after the last.
    pub(crate) fn step(
        &mut self,
        foundations: &Foundations,
        rows: &Snapshot,
        trust: &mut Trust<'_>,
    ) -> Result<Option<(u64, VerifiedCertifiedRecord)>, Corruption> {
        let Some(stored) = self.next_record(foundations, rows)? else {
            return Ok(None);
        };
        let (ordinal, anchor) = (stored.link.ordinal, &foundations.anchors[self.place].anchor);
        let certified = stored.verify(rows, anchor, &foundations.membership, trust)?;
        self.end.evidence += certified.signatures().len() + certified.votes().len();
        Ok(Some((ordinal, certified)))
    }

    /// Like [`step`](Self::step), but reads only the keys of the evidence. An `EvidenceChecker` must verify those rows.
    fn step_by_keys(
        &mut self,
        foundations: &Foundations,
        rows: &Snapshot,
    ) -> Result<Option<VerifiedRecordCore>, Corruption> {
        let Some(StoredRecord { link, record, .. }) = self.next_record(foundations, rows)? else {
            return Ok(None);
        };
        require(
            &link,
            record.is_under(&foundations.anchors[self.place].anchor),
            INCOMPLETE,
        )?;
        for (subject, rule) in [
            (record.action_subject(), record.action_rule()),
            (record.durability_subject(), CertificateRule::Durability),
        ] {
            self.end.evidence += count_certificate(rows, subject, &rule, &foundations.membership)
                .ok_or_else(|| corrupt(&link, INCOMPLETE))?;
        }
        Ok(Some(record))
    }

    /// Decodes the next record, and checks that it extends the chain.
    fn next_record(
        &mut self,
        foundations: &Foundations,
        rows: &Snapshot,
    ) -> Result<Option<StoredRecord>, Corruption> {
        let Some(link) = self.links.next() else {
            return Ok(None);
        };
        let stored = StoredRecord::decode(link, rows, &foundations.membership)?;
        let StoredRecord { link, row, record } = &stored;
        let end = &mut self.end;
        require(link, link.ordinal == end.records, "a record is missing before it")?;
        while *record.anchor_hash() != end.position.anchor_hash {
            self.place += 1;
            foundations
                .extend(self.place, &mut end.position)
                .map_err(|problem| corrupt(row, problem))?;
        }
        require(
            row,
            record.position() == end.position,
            "the record does not extend the one before",
        )?;
        self.posts
            .add(record.core().post_intent())
            .map_err(|error| corrupt(row, error))?;
        end.position.record_hash = Some(*record.hash());
        end.records += 1;
        Ok(Some(stored))
    }

    /// Checks the anchors after the last record, and that the stored head is the chain's end.
    pub(crate) fn finish(mut self, foundations: &Foundations) -> Result<ChainEnd, Corruption> {
        while self.place + 1 < foundations.anchors.len() {
            self.place += 1;
            let row = &foundations.anchors[self.place].row;
            foundations
                .extend(self.place, &mut self.end.position)
                .map_err(|problem| corrupt(row, problem))?;
        }
        let head = self.end.position.record_hash;
        let ordinal = i64::try_from(self.end.records).unwrap_or(i64::MAX) - 1;
        let state = &foundations.state;
        let agrees = state.head_record_hash == head && state.head_ordinal == ordinal;
        require(state, agrees, "the head is not the chain's end")?;
        Ok(self.end)
    }
}

/// Reads one certified record and verifies it as a whole.
pub(super) fn load_certified(
    rows: &Snapshot,
    ordinal: u64,
    record_hash: &RecordHash,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<VerifiedCertifiedRecord, Corruption> {
    let key = Key::of(membership.conversation_id());
    let link: CertifiedRecordRow = rows.required(&key.with(ordinal))?;
    require(
        &link,
        link.record_hash == *record_hash,
        "another record holds the place",
    )?;
    let stored = StoredRecord::decode(link, rows, membership)?;
    let key = key_of_anchor(membership, stored.record.anchor_hash());
    let anchor = load_anchor(&rows.required(&key)?, membership, trust)?;
    stored.verify(rows, &anchor, membership, trust)
}

/// Reads and verifies the anchor at index `place`.
pub(super) fn load_anchor_at(
    rows: &Snapshot,
    hash: &AnchorHash,
    place: u64,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<VerifiedRouterAnchor, Corruption> {
    let row: AnchorRow = rows.required(&key_of_anchor(membership, hash))?;
    require(&row, row.position == place, "another anchor holds the place")?;
    load_anchor(&row, membership, trust)
}

fn key_of_anchor(membership: &Membership, hash: &AnchorHash) -> Key {
    Key::of(membership.conversation_id()).with(hash)
}

/// Verifies a stored descriptor.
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
        "the descriptor is of another conversation",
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
        "the hash is not the anchor's",
    )?;
    require(
        row,
        row.previous_anchor_hash == previous,
        "the previous anchor is not the anchor's",
    )?;
    require(
        row,
        row.selected_record_hash == selected,
        "the selected record is not the anchor's",
    )?;
    require(
        row,
        (row.position == 0) == previous.is_none(),
        "only the first anchor is a genesis anchor",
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
pub(crate) fn held(rows: &Snapshot) -> Result<Vec<ConversationId>, Corruption> {
    let memberships = rows.rows::<MembershipRow>()?;
    Ok(memberships.iter().map(|row| row.conversation_id).collect())
}
