//! Verifies one conversation's rows at startup: first its chain, then its lock, re-anchor candidates and
//! dissemination obligations.

use super::evidence::load_evidence;
use super::intents::load_intents;
use super::pages::paged;
use super::{
    ChainWalk, Completions, Foundations, Trust, corrupt, load_record, require, unpack_action, verify_row,
};
use crate::certificates::{EvidenceMemory, Subject};
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::{Corruption, Local};
use crate::engine::protocol::authoring::{Intents, KeyedPost};
use crate::engine::protocol::durability::{ActionProgress, Recent};
use crate::engine::protocol::recovery::{Candidates, Dormancy, reanchor_row};
use crate::engine::protocol::voting::Voting;
use crate::engine::protocol::{Chain, Conversation};
use crate::membership::Membership;
use crate::store::rows::{
    CertifiedRecordRow, ObligationRow, PostIntentRow, ProposalLockRow, ReanchorRow, RecordFacts,
    RecordPageRow, StagedRecordRow,
};
use crate::store::{Key, Row, Snapshot, Table};
use crate::values::{ActionCore, ClosedValue, ConversationId, ReanchorBody, RecordHash};
use crate::verification::{VerifiedAction, VerifiedRecordCore};

/// How the hashes and signatures of a stored certified record are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verifier {
    /// [`Loading::step`] verifies the record's hashes and signatures.
    Loader,
    /// The record was verified earlier, and the caller checks the MAC that proves it.
    Mac,
}

/// A conversation whose chain is being verified.
pub(crate) struct Loading {
    foundations: Foundations,
    walk: ChainWalk,
    chain: Chain,
    recent: Recent,
    intents: Intents,
}

impl Loading {
    pub(crate) fn begin(
        rows: &Snapshot,
        id: ConversationId,
        trust: &mut Trust<'_>,
    ) -> Result<Self, Corruption> {
        let foundations = Foundations::load(rows, &id, trust)?;
        Ok(Loading {
            walk: ChainWalk::begin(&foundations),
            chain: Chain::new(foundations.anchors[0].anchor.clone(), &foundations.membership),
            recent: Recent::default(),
            intents: Intents::default(),
            foundations,
        })
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.foundations.membership
    }

    /// Returns the number of certified records according to the stored head.
    pub(crate) fn records(&self) -> u64 {
        self.foundations.records()
    }

    /// Appends the next records to the chain from a checkpoint page instead of their own rows. The page must
    /// not cover any of the most recent records, which are kept in memory in full.
    pub(crate) fn step_page(&mut self, mut page: RecordPageRow) -> Result<(), Corruption> {
        self.walk.pass_page(&self.foundations, &page)?;
        for facts in std::mem::take(&mut page.records) {
            self.chain.push_facts(&facts, &self.foundations.membership);
            let post_id = facts.post_id;
            let is_unique = facts
                .send_key
                .is_none_or(|(key, version)| self.intents.add_keyed(key, KeyedPost { post_id, version }));
            require(&page, is_unique, "two posts have the same key")?;
        }
        Ok(())
    }

    /// Appends the next certified record. Only its place in the chain is kept in memory, unless it is one of
    /// the most recent records.
    ///
    /// Returns the record's entry for a checkpoint page, or `None` while its delivery is unacknowledged.
    pub(crate) fn step(
        &mut self,
        row: &CertifiedRecordRow,
        verifier: Verifier,
        completions: &mut Completions,
        trust: &mut Trust<'_>,
    ) -> Result<Option<RecordFacts>, Corruption> {
        let membership = &self.foundations.membership;
        let outline = self.walk.step(&self.foundations, row)?;
        completions.add(row, &outline, membership, &mut self.intents)?;
        self.chain.push_facts(&outline.facts, membership);
        if row.ordinal + (RETAINED_ACTIONS_MAX as u64) >= self.foundations.records() {
            let unpacked = verify_row(row, unpack_action(row, membership)?, membership, trust.memory)?;
            let progress =
                ActionProgress::of_certificates(unpacked.record, unpacked.signatures, unpacked.votes);
            self.recent.push(progress, row.ordinal);
        } else if verifier == Verifier::Loader {
            // An old record is unlikely to be read soon, so don't fill the cache with its signatures.
            verify_row(
                row,
                unpack_action(row, membership)?,
                membership,
                &mut EvidenceMemory::new(0),
            )?;
        }
        Ok(paged(row, outline))
    }

    /// Verifies the rows outside the certified chain and returns the loaded conversation. `posts` are its
    /// local posts that are not yet certified.
    pub(crate) fn finish(
        self,
        rows: &Snapshot,
        posts: Vec<PostIntentRow>,
        local: &Local,
        trust: &mut Trust<'_>,
    ) -> Result<Conversation, Corruption> {
        let Loading {
            foundations,
            walk,
            mut chain,
            recent,
            mut intents,
        } = self;
        walk.finish(&foundations)?;
        let Foundations {
            membership, anchors, ..
        } = foundations;
        let key = Key::of(membership.conversation_id());
        for later in &anchors[1..] {
            chain.push_anchor(later.anchor.clone());
        }
        let candidates = load_candidates(rows, &key, &chain, &membership, trust)?;
        let voting = load_lock(rows, &key, &chain, &membership, trust)?;
        let staged = usize::from(voting.staged().is_some());
        if rows.count_below(Table::StagedRecords, &key) != staged {
            return Err(Corruption::at(
                Table::StagedRecords,
                &key,
                "a staged record is not locked",
            ));
        }
        let live_evidence = voting
            .locked()
            .map_or(0, |locked| locked.signatures().len() + locked.votes().len());
        if rows.count_below(Table::ProtocolEvidence, &key) != live_evidence + candidates.vote_count() {
            return Err(Corruption::at(
                Table::ProtocolEvidence,
                &key,
                "a statement's subject is not stored",
            ));
        }
        load_intents(posts, &mut intents, &chain, &membership, local)?;
        let dormancy = Dormancy::after_restart(load_obligations(rows, &key)?);
        Ok(Conversation::of_parts(
            membership, chain, recent, intents, voting, candidates, dormancy,
        ))
    }
}

/// Loads the re-anchor candidates. Each must replace the current anchor, select a certified record and target
/// a different Router instance from the other candidates.
fn load_candidates(
    rows: &Snapshot,
    key: &Key,
    chain: &Chain,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<Candidates, Corruption> {
    let mut candidates = Candidates::default();
    for row in rows.below::<ReanchorRow>(key)? {
        let body = ReanchorBody::decode_over(trust.history, row.canonical_body.as_bytes())
            .map_err(|error| corrupt(&row, error))?;
        require(
            &row,
            reanchor_row(&body, None) == row,
            "a column disagrees with the body",
        )?;
        let of_it = body.membership_hash == *membership.hash()
            && body.previous_anchor_hash == *chain.current_anchor().hash()
            && chain.contains(&body.selected_record_hash);
        require(&row, of_it, "it does not start from the current anchor")?;
        let claimed = candidates.votes(body.router_instance_id).is_some();
        require(&row, !claimed, "duplicate candidate for the instance")?;
        let votes = load_evidence(rows, Subject::Reanchor(row.anchor_hash), membership, trust)?;
        candidates.add(body, votes);
    }
    Ok(candidates)
}

/// Loads and verifies the proposal lock at the head, along with the signatures and votes collected for its
/// action. A lock at any other position is corruption.
fn load_lock(
    rows: &Snapshot,
    key: &Key,
    chain: &Chain,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<Voting, Corruption> {
    let id = *membership.conversation_id();
    let head = chain.head().copied();
    let row: Option<ProposalLockRow> = rows.row(&ProposalLockRow::key_of(id, head))?;
    if rows.count_below(Table::ProposalLocks, key) != usize::from(row.is_some()) {
        return Err(Corruption::at(
            Table::ProposalLocks,
            key,
            "a lock is not at the head",
        ));
    }
    let Some(row) = row else {
        return Ok(Voting::default());
    };
    let core = ActionCore::decode_over(trust.history, row.canonical_action_core.as_bytes())
        .map_err(|error| corrupt(&row, error))?;
    let action = VerifiedAction::verify(core, membership).map_err(|error| corrupt(&row, error))?;
    let mut progress = ActionProgress::new(VerifiedRecordCore::of_action(action));
    let record = progress.record();
    require(
        &row,
        progress.lock_row() == row,
        "a column disagrees with the action",
    )?;
    require(
        &row,
        record.position() == chain.position(),
        "the lock is not at the head",
    )?;
    let post = record.core().post_intent();
    require(
        &row,
        chain.post(post.author_agent_id, post.post_id).is_none(),
        "a certified record already has the post id of the locked action",
    )?;
    let staged_key = key.clone().with(*record.hash());
    let about_record = record.durability_subject();
    progress.set_signatures(load_evidence(rows, record.action_subject(), membership, trust)?);
    if let Some(staged) = rows.row::<StagedRecordRow>(&staged_key)? {
        load_record(&staged, membership)?;
        require(
            &staged,
            progress.action_complete(membership),
            "the action certificate is incomplete",
        )?;
        progress.restore_staged(load_evidence(rows, about_record, membership, trust)?);
    }
    Ok(Voting::locked_on(progress))
}

/// Verifies the obligations to send a copy of each staged record to the other members, and returns the
/// records whose copy has not been queued yet.
fn load_obligations(rows: &Snapshot, key: &Key) -> Result<Vec<RecordHash>, Corruption> {
    let mut owed = Vec::new();
    let mut obligations = rows.below::<ObligationRow>(key)?;
    conclave_crypto::sort::by_key(&mut obligations, |row| row.obligation_sequence);
    for row in obligations {
        let staged = rows.bytes(Table::StagedRecords, &row.key()).is_some();
        require(&row, staged, "its record is not staged")?;
        if row.outbound_id.is_none() {
            owed.push(row.record_hash);
        }
    }
    Ok(owed)
}
