//! Decides which action is locked at the head ("Proposal ordering and recovery identity"). Start at
//! `on_proposal`.
//!
//! A member locks and signs the first valid proposal at each head, and signs no other proposal at that head.
//! The lock can only be superseded by an action that a quorum has signed, and only until the member has
//! staged the action it locked.

use super::chain::Chain;
use super::durability::CertificationProgress;
use crate::certificates::{EvidenceSubject, SignerMap};
use crate::engine::io::{IgnoreReason, StepBuilder};
use crate::membership::Membership;
use crate::store::transition::{HeadLock, LockProposal, SupersedeLock};
use crate::values::{ActionCore, ActionHash};
use crate::verification::{VerifiedAction, VerifiedRecordCore};

#[derive(Clone, Debug, Default)]
enum LockPhase {
    /// Nothing is locked, so the next valid proposal takes the lock.
    #[default]
    Open,
    /// This action holds the lock. It is the only uncertified action kept in memory.
    Locked(Box<CertificationProgress>),
}

/// The local agent's proposal lock: which action, if any, it has chosen to follow the conversation's head.
#[derive(Clone, Debug, Default)]
pub(super) struct ProposalLock {
    phase: LockPhase,
}

impl ProposalLock {
    /// Creates the state with `action` locked. The lock must already be stored, or be stored together with
    /// its conversation.
    pub(super) fn with_locked_action(action: CertificationProgress) -> Self {
        ProposalLock {
            phase: LockPhase::Locked(Box::new(action)),
        }
    }

    /// Locks a proposed action if it is the first valid one at the head. The local agent must then sign it.
    pub(super) fn on_proposal(
        &mut self,
        action: ActionCore,
        chain: &Chain,
        membership: &Membership,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        // Check the position before verifying the action: this is cheap and rejects most duplicates.
        if action.previous_record_hash() != chain.head() {
            return Err(IgnoreReason::NotGapFree);
        }
        let action = VerifiedAction::verify(action, membership)?;
        if action.position() != chain.position() {
            return Err(IgnoreReason::NotGapFree);
        }
        match &self.phase {
            LockPhase::Locked(locked) if locked.record().action_hash() == action.hash() => {
                Err(IgnoreReason::Duplicate)
            }
            LockPhase::Locked(_) => Err(IgnoreReason::Locked),
            LockPhase::Open => {
                self.lock(VerifiedRecordCore::from_action(action), builder);
                Ok(())
            }
        }
    }

    /// Locks an action that a quorum has already signed, and adds those signatures. The local agent does not
    /// sign it.
    ///
    /// Returns [`IgnoreReason::Duplicate`] if the record is already staged and none of the signatures is new.
    pub(super) fn on_certificate(
        &mut self,
        record: &VerifiedRecordCore,
        signatures: &SignerMap,
        chain: &Chain,
        membership: &Membership,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if record.position() != chain.position() {
            return Err(IgnoreReason::NotGapFree);
        }
        match &self.phase {
            LockPhase::Open => self.lock(record.clone(), builder),
            LockPhase::Locked(locked) if locked.record().action_hash() == record.action_hash() => {}
            // A GENESIS needs every member's signature, so no other can compete with the one that the local
            // agent locked.
            LockPhase::Locked(_) if chain.is_empty() => return Err(IgnoreReason::Locked),
            LockPhase::Locked(locked) if locked.is_staged() => return Err(IgnoreReason::LockedAndStaged),
            LockPhase::Locked(loser) => {
                let winner = supersede_lock(loser, record, signatures, membership, builder);
                self.phase = LockPhase::Locked(Box::new(winner));
            }
        }
        let locked = self.locked_action_mut().ok_or(IgnoreReason::NoSubject)?;
        let mut is_new = !locked.is_staged();
        for signature in signatures.iter() {
            is_new |= locked.add_and_store_evidence(signature, builder);
        }
        if is_new {
            builder.report_post(locked.post_progress());
            Ok(())
        } else {
            Err(IgnoreReason::Duplicate)
        }
    }

    fn lock(&mut self, record: VerifiedRecordCore, builder: &mut StepBuilder<'_>) {
        assert!(!self.is_locked(), "a member signs one action at a head");
        let action = CertificationProgress::new(record);
        builder.commit(LockProposal {
            lock: action.lock_row(),
        });
        self.phase = LockPhase::Locked(Box::new(action));
    }

    /// Releases the lock and returns its action. Called when the action is certified or the anchor changes.
    pub(super) fn release(&mut self) -> Option<CertificationProgress> {
        match std::mem::take(&mut self.phase) {
            LockPhase::Open => None,
            LockPhase::Locked(action) => Some(*action),
        }
    }

    /// Returns whether proposing this action could still collect signatures that it needs.
    pub(super) fn needs_proposal(&self, action_hash: &ActionHash, membership: &Membership) -> bool {
        self.locked_action().is_none_or(|locked| {
            locked.record().action_hash() == action_hash
                && !locked.is_staged()
                && !locked.has_enough_signatures(membership)
        })
    }

    pub(super) fn is_locked(&self) -> bool {
        self.locked_action().is_some()
    }

    pub(super) fn locked_action(&self) -> Option<&CertificationProgress> {
        match &self.phase {
            LockPhase::Open => None,
            LockPhase::Locked(action) => Some(action),
        }
    }

    pub(super) fn locked_action_mut(&mut self) -> Option<&mut CertificationProgress> {
        match &mut self.phase {
            LockPhase::Open => None,
            LockPhase::Locked(action) => Some(action),
        }
    }

    /// Returns the locked action if its record is staged. The specification calls this the head's *staged
    /// successor*.
    pub(super) fn staged_action(&self) -> Option<&CertificationProgress> {
        self.locked_action().filter(|locked| locked.is_staged())
    }

    /// Returns the locked action if `subject`, the subject of a signature or vote, refers to it.
    pub(super) fn find_by_subject(
        &mut self,
        subject: &EvidenceSubject,
    ) -> Option<&mut CertificationProgress> {
        self.locked_action_mut()
            .filter(|locked| locked.matches_subject(subject))
    }

    /// Returns the hashes that identify the lock in a re-anchor's store transitions, or `None` if nothing is
    /// locked.
    pub(super) fn lock_hashes(&self) -> Option<HeadLock> {
        self.locked_action().map(|locked| HeadLock {
            action_hash: *locked.record().action_hash(),
            record_hash: *locked.record().hash(),
        })
    }
}

/// Moves the lock from `loser` to a record that a quorum has signed, storing the new lock and its whole
/// certificate in one transition.
fn supersede_lock(
    loser: &CertificationProgress,
    record: &VerifiedRecordCore,
    signatures: &SignerMap,
    membership: &Membership,
    builder: &mut StepBuilder<'_>,
) -> CertificationProgress {
    let mut winner = CertificationProgress::new(record.clone());
    winner.set_signatures(signatures.clone());
    assert!(
        winner.has_enough_signatures(membership),
        "only a complete certificate moves a lock"
    );
    builder.commit(SupersedeLock {
        superseded_action_hash: *loser.record().action_hash(),
        superseded_record_hash: *loser.record().hash(),
        lock: winner.lock_row(),
        certificate: winner.evidence_rows(),
    });
    winner
}
