//! Verifies one conversation's rows at startup: first its chain, then its lock, re-anchor candidates and
//! dissemination obligations.

use super::checkpoint_pages::page_entry;
use super::evidence::load_evidence;
use super::post_intents::load_intents;
use super::{
    ChainVerifier, CompletedPosts, ConversationMetadata, RowVerificationContext, corrupt_row_error,
    load_record, require_consistent, unpack_action, verify_row,
};
use crate::certificates::{EvidenceCache, EvidenceSubject};
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::engine::protocol::authoring::{OwnPosts, SendKeyEntry};
use crate::engine::protocol::durability::{CertificationProgress, RecentActions};
use crate::engine::protocol::proposal_lock::ProposalLock;
use crate::engine::protocol::recovery::{DormantConversationState, ReanchorCandidates, reanchor_row};
use crate::engine::protocol::{Chain, Conversation};
use crate::membership::Membership;
use crate::store::rows::{
    CertifiedRecordRow, DisseminationObligationRow, PostIntentRow, ProposalLockRow, ReanchorRow,
    RecordMetadata, RecordPageRow, StagedRecordRow,
};
use crate::store::{Key, Row, Snapshot, Table};
use crate::values::{ActionCore, ClosedSchemaValue, ConversationId, ReanchorBody, RecordHash};
use crate::verification::{VerifiedAction, VerifiedRecordCore};

/// How the hashes and signatures of a stored certified record are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VerificationMethod {
    /// [`ConversationLoader::append_record`] verifies the record's hashes and signatures.
    Loader,
    /// The record was verified earlier, and the caller checks the MAC that proves it.
    Mac,
}

/// A conversation whose chain is being verified.
pub(crate) struct ConversationLoader {
    base: ConversationMetadata,
    walk: ChainVerifier,
    chain: Chain,
    recent: RecentActions,
    intents: OwnPosts,
}

impl ConversationLoader {
    pub(crate) fn start(
        rows: &Snapshot,
        id: ConversationId,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Self, CorruptRowError> {
        let base = ConversationMetadata::load(rows, &id, trust)?;
        Ok(ConversationLoader {
            walk: ChainVerifier::start(&base),
            chain: Chain::new(base.anchors[0].anchor.clone(), &base.membership),
            recent: RecentActions::default(),
            intents: OwnPosts::default(),
            base,
        })
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.base.membership
    }

    /// Returns the number of certified records according to the stored head.
    pub(crate) fn record_count(&self) -> u64 {
        self.base.record_count()
    }

    /// Appends the next records to the chain from a checkpoint page instead of their own rows. The page must
    /// not cover any of the most recent records, which are kept in memory in full.
    pub(crate) fn append_page(&mut self, mut page: RecordPageRow) -> Result<(), CorruptRowError> {
        self.walk.skip_page(&self.base, &page)?;
        for facts in std::mem::take(&mut page.records) {
            self.chain.push_metadata(&facts, &self.base.membership);
            let post_id = facts.post_id;
            let is_unique = facts.send_key.is_none_or(|(key, version)| {
                self.intents
                    .add_keyed_post(key, SendKeyEntry { post_id, version })
            });
            require_consistent(&page, is_unique, "two posts have the same key")?;
        }
        Ok(())
    }

    /// Appends the next certified record. Only its place in the chain is kept in memory, unless it is one of
    /// the most recent records.
    ///
    /// Returns the record's entry for a checkpoint page, or `None` while its delivery is unacknowledged.
    pub(crate) fn append_record(
        &mut self,
        row: &CertifiedRecordRow,
        verifier: VerificationMethod,
        completions: &mut CompletedPosts,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Option<RecordMetadata>, CorruptRowError> {
        let membership = &self.base.membership;
        let outline = self.walk.verify_next_record(&self.base, row)?;
        completions.add(row, &outline, membership, &mut self.intents)?;
        self.chain.push_metadata(&outline.metadata, membership);
        if row.ordinal + (RETAINED_ACTIONS_MAX as u64) >= self.base.record_count() {
            let unpacked = verify_row(row, unpack_action(row, membership)?, membership, trust.cache)?;
            let progress = CertificationProgress::from_certificates(
                unpacked.record,
                unpacked.signatures,
                unpacked.votes,
            );
            self.recent.push(progress, row.ordinal);
        } else if verifier == VerificationMethod::Loader {
            // An old record is unlikely to be read soon, so don't fill the cache with its signatures.
            verify_row(
                row,
                unpack_action(row, membership)?,
                membership,
                &mut EvidenceCache::new(0),
            )?;
        }
        Ok(page_entry(row, outline))
    }

    /// Verifies the rows outside the certified chain and returns the loaded conversation. `posts` are its
    /// local posts that are not yet certified.
    pub(crate) fn finish(
        self,
        rows: &Snapshot,
        posts: Vec<PostIntentRow>,
        local: &LocalAgent,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Conversation, CorruptRowError> {
        let ConversationLoader {
            base,
            walk,
            mut chain,
            recent,
            mut intents,
        } = self;
        walk.finish(&base)?;
        let ConversationMetadata {
            membership, anchors, ..
        } = base;
        let key = Key::single(membership.conversation_id());
        for later in &anchors[1..] {
            chain.push_anchor(later.anchor.clone());
        }
        let candidates = load_reanchor_candidates(rows, &key, &chain, &membership, trust)?;
        let voting = load_lock(rows, &key, &chain, &membership, trust)?;
        let staged = usize::from(voting.staged_action().is_some());
        if rows.count_with_prefix(Table::StagedRecords, &key) != staged {
            return Err(CorruptRowError::at(
                Table::StagedRecords,
                &key,
                "a staged record is not locked",
            ));
        }
        let live_evidence = voting
            .locked_action()
            .map_or(0, |locked| locked.signatures().len() + locked.votes().len());
        if rows.count_with_prefix(Table::ProtocolEvidence, &key) != live_evidence + candidates.vote_count() {
            return Err(CorruptRowError::at(
                Table::ProtocolEvidence,
                &key,
                "a statement's subject is not stored",
            ));
        }
        load_intents(posts, &mut intents, &chain, &membership, local)?;
        let dormancy = DormantConversationState::after_restart(load_unsent_record_copies(rows, &key)?);
        Ok(Conversation::from_parts(
            membership, chain, recent, intents, voting, candidates, dormancy,
        ))
    }
}

/// Loads the re-anchor candidates. Each must replace the current anchor, select a certified record and target
/// a different Router instance from the other candidates.
fn load_reanchor_candidates(
    rows: &Snapshot,
    key: &Key,
    chain: &Chain,
    membership: &Membership,
    trust: &mut RowVerificationContext<'_>,
) -> Result<ReanchorCandidates, CorruptRowError> {
    let mut candidates = ReanchorCandidates::default();
    for row in rows.rows_with_prefix::<ReanchorRow>(key)? {
        let body = ReanchorBody::decode_with_versions(trust.history, row.canonical_body.as_bytes())
            .map_err(|error| corrupt_row_error(&row, error))?;
        require_consistent(
            &row,
            reanchor_row(&body, None) == row,
            "a column disagrees with the body",
        )?;
        let of_it = body.membership_hash == *membership.hash()
            && body.previous_anchor_hash == *chain.current_anchor().hash()
            && chain.contains(&body.selected_record_hash);
        require_consistent(&row, of_it, "it does not start from the current anchor")?;
        let claimed = candidates.votes(body.router_instance_id).is_some();
        require_consistent(&row, !claimed, "duplicate candidate for the instance")?;
        let votes = load_evidence(
            rows,
            EvidenceSubject::Reanchor(row.anchor_hash),
            membership,
            trust,
        )?;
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
    trust: &mut RowVerificationContext<'_>,
) -> Result<ProposalLock, CorruptRowError> {
    let id = *membership.conversation_id();
    let head = chain.head().copied();
    let row: Option<ProposalLockRow> = rows.row(&ProposalLockRow::key_for(id, head))?;
    if rows.count_with_prefix(Table::ProposalLocks, key) != usize::from(row.is_some()) {
        return Err(CorruptRowError::at(
            Table::ProposalLocks,
            key,
            "a lock is not at the head",
        ));
    }
    let Some(row) = row else {
        return Ok(ProposalLock::default());
    };
    let core = ActionCore::decode_with_versions(trust.history, row.canonical_action_core.as_bytes())
        .map_err(|error| corrupt_row_error(&row, error))?;
    let action = VerifiedAction::verify(core, membership).map_err(|error| corrupt_row_error(&row, error))?;
    let mut progress = CertificationProgress::new(VerifiedRecordCore::from_action(action));
    let record = progress.record();
    require_consistent(
        &row,
        progress.lock_row() == row,
        "a column disagrees with the action",
    )?;
    require_consistent(
        &row,
        record.position() == chain.position(),
        "the lock is not at the head",
    )?;
    let post = record.core().post_intent();
    require_consistent(
        &row,
        chain.post(post.author_agent_id, post.post_id).is_none(),
        "a certified record already has the post id of the locked action",
    )?;
    let staged_key = key.clone().with(*record.hash());
    let about_record = record.durability_evidence_subject();
    progress.set_signatures(load_evidence(
        rows,
        record.action_evidence_subject(),
        membership,
        trust,
    )?);
    if let Some(staged) = rows.row::<StagedRecordRow>(&staged_key)? {
        load_record(&staged, membership)?;
        require_consistent(
            &staged,
            progress.has_enough_signatures(membership),
            "the action certificate is incomplete",
        )?;
        progress.restore_staged(load_evidence(rows, about_record, membership, trust)?);
    }
    Ok(ProposalLock::with_locked_action(progress))
}

/// Verifies the obligations to send a copy of each staged record to the other members, and returns the
/// records whose copy has not been queued yet.
fn load_unsent_record_copies(rows: &Snapshot, key: &Key) -> Result<Vec<RecordHash>, CorruptRowError> {
    let mut owed = Vec::new();
    let mut obligations = rows.rows_with_prefix::<DisseminationObligationRow>(key)?;
    conclave_crypto::sort::by_key(&mut obligations, |row| row.obligation_sequence);
    for row in obligations {
        let staged = rows.bytes(Table::StagedRecords, &row.key()).is_some();
        require_consistent(&row, staged, "its record is not staged")?;
        if row.outbound_id.is_none() {
            owed.push(row.record_hash);
        }
    }
    Ok(owed)
}
