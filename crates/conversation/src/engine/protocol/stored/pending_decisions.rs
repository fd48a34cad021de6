//! Verifies the rows of what a conversation has not decided yet: the locked action at its head, and the
//! candidates for its next anchor. Start at `PendingDecisions::load`.

use super::evidence::load_evidence;
use super::{RowVerificationContext, corrupt_row_error, load_record, require_consistent};
use crate::certificates::EvidenceSubject;
use crate::engine::io::CorruptRowError;
use crate::engine::protocol::Chain;
use crate::engine::protocol::durability::CertificationProgress;
use crate::engine::protocol::proposal_lock::ProposalLock;
use crate::engine::protocol::recovery::{ReanchorCandidates, reanchor_row};
use crate::membership::Membership;
use crate::store::rows::{ProposalLockRow, ReanchorRow, StagedRecordRow};
use crate::store::{Key, Snapshot, Table};
use crate::values::{ActionCore, ClosedSchemaValue, ReanchorBody};
use crate::verification::{VerifiedAction, VerifiedRecordCore};

/// A conversation's verified proposal lock and re-anchor candidates, with their signatures and votes.
pub(super) struct PendingDecisions {
    pub(super) lock: ProposalLock,
    pub(super) candidates: ReanchorCandidates,
}

impl PendingDecisions {
    /// Loads the decisions that are pending at the head of `chain`. `key` is the conversation's key prefix.
    pub(super) fn load(
        rows: &Snapshot,
        key: &Key,
        chain: &Chain,
        membership: &Membership,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Self, CorruptRowError> {
        let candidates = load_reanchor_candidates(rows, key, chain, membership, trust)?;
        let lock = load_lock(rows, key, chain, membership, trust)?;

        // A staged record or a statement that was not loaded above belongs to no decision, so it is corrupt.
        let staged_count = usize::from(lock.staged_action().is_some());
        require_row_count(
            rows,
            Table::StagedRecords,
            key,
            staged_count,
            "a staged record is not locked",
        )?;
        let lock_evidence_count = lock
            .locked_action()
            .map_or(0, |locked| locked.signatures().len() + locked.votes().len());
        require_row_count(
            rows,
            Table::ProtocolEvidence,
            key,
            lock_evidence_count + candidates.vote_count(),
            "a statement's subject is not stored",
        )?;
        Ok(PendingDecisions { lock, candidates })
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
        let columns_match = reanchor_row(&body, None) == row;
        require_consistent(&row, columns_match, "a column disagrees with the body")?;
        let extends_chain = body.membership_hash == *membership.hash()
            && body.previous_anchor_hash == *chain.current_anchor().hash()
            && chain.contains(&body.selected_record_hash);
        require_consistent(&row, extends_chain, "it does not start from the current anchor")?;
        let is_duplicate = candidates.votes(body.router_instance_id).is_some();
        require_consistent(&row, !is_duplicate, "duplicate candidate for the instance")?;

        let subject = EvidenceSubject::Reanchor(row.anchor_hash);
        let votes = load_evidence(rows, subject, membership, trust)?;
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
    let lock_key = ProposalLockRow::key_for(*membership.conversation_id(), chain.head().copied());
    let row: Option<ProposalLockRow> = rows.row(&lock_key)?;
    let lock_count = usize::from(row.is_some());
    require_row_count(
        rows,
        Table::ProposalLocks,
        key,
        lock_count,
        "a lock is not at the head",
    )?;
    let Some(row) = row else {
        return Ok(ProposalLock::default());
    };
    let mut progress = verify_locked_action(&row, chain, membership, trust)?;

    let record = progress.record();
    let staged_key = key.clone().with(*record.hash());
    let signature_subject = record.action_evidence_subject();
    let vote_subject = record.durability_evidence_subject();
    progress.set_signatures(load_evidence(rows, signature_subject, membership, trust)?);
    if let Some(staged) = rows.row::<StagedRecordRow>(&staged_key)? {
        load_record(&staged, membership)?;
        let has_quorum = progress.has_enough_signatures(membership);
        require_consistent(&staged, has_quorum, "the action certificate is incomplete")?;
        progress.restore_staged(load_evidence(rows, vote_subject, membership, trust)?);
    }
    Ok(ProposalLock::with_locked_action(progress))
}

/// Verifies the action in a lock's row, which must propose a new post at the head of `chain`. The result has
/// no signatures or votes yet.
fn verify_locked_action(
    row: &ProposalLockRow,
    chain: &Chain,
    membership: &Membership,
    trust: &RowVerificationContext<'_>,
) -> Result<CertificationProgress, CorruptRowError> {
    let core = ActionCore::decode_with_versions(trust.history, row.canonical_action_core.as_bytes())
        .map_err(|error| corrupt_row_error(row, error))?;
    let action = VerifiedAction::verify(core, membership).map_err(|error| corrupt_row_error(row, error))?;
    let progress = CertificationProgress::new(VerifiedRecordCore::from_action(action));
    let columns_match = progress.lock_row() == *row;
    require_consistent(row, columns_match, "a column disagrees with the action")?;

    let record = progress.record();
    let is_at_head = record.position() == chain.position();
    require_consistent(row, is_at_head, "the lock is not at the head")?;
    let post = record.core().post_intent();
    require_consistent(
        row,
        chain.post(post.author_agent_id, post.post_id).is_none(),
        "a certified record already has the post id of the locked action",
    )?;
    Ok(progress)
}

/// Returns a corruption error unless `table` has exactly `expected` rows whose keys start with `prefix`.
fn require_row_count(
    rows: &Snapshot,
    table: Table,
    prefix: &Key,
    expected: usize,
    problem: &'static str,
) -> Result<(), CorruptRowError> {
    if rows.count_with_prefix(table, prefix) == expected {
        Ok(())
    } else {
        Err(CorruptRowError::at(table, prefix, problem))
    }
}
