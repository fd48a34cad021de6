//! Verifies the stored evidence for a locked action, a staged record or a re-anchor candidate.

use conclave_crypto::EncodedSignedMessage;

use super::{RowVerificationContext, corrupt_row_error, require_consistent};
use crate::certificates::{EvidenceSubject, MergeOutcome, SignerMap, verify_evidence};
use crate::engine::io::CorruptRowError;
use crate::engine::protocol::durability::subject_id;
use crate::membership::Membership;
use crate::store::Snapshot;
use crate::store::rows::EvidenceRow;

/// Loads and verifies the signed statements about `subject`, checking that each row's key matches its signer
/// and subject.
pub(super) fn load_evidence(
    rows: &Snapshot,
    subject: EvidenceSubject,
    membership: &Membership,
    trust: &mut RowVerificationContext<'_>,
) -> Result<SignerMap, CorruptRowError> {
    let id = subject_id(subject).expect("catch-up attestations are never read from a store");
    let mut signers = SignerMap::new(subject);
    for row in
        rows.rows_with_prefix::<EvidenceRow>(&EvidenceRow::subject_prefix(*membership.conversation_id(), id))?
    {
        let message = EncodedSignedMessage::from_canonical_bytes(row.canonical_evidence.as_bytes())
            .map_err(|error| corrupt_row_error(&row, error))?;
        let evidence = verify_evidence(&message, membership, trust.cache)
            .map_err(|error| corrupt_row_error(&row, error))?;
        require_consistent(
            &row,
            row.evidence_key == *evidence.signer(),
            "the key does not match the signer",
        )?;
        let merged = signers
            .merge(evidence)
            .map_err(|error| corrupt_row_error(&row, error))?;
        require_consistent(&row, merged == MergeOutcome::Added, "duplicate signer")?;
    }
    Ok(signers)
}
