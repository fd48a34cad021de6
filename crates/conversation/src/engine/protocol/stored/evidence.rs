//! Verifies the stored evidence for a locked action, a staged record or a re-anchor candidate.

use conclave_crypto::EncodedSignedMessage;

use super::{Trust, corrupt, require};
use crate::certificates::{Merge, SignerMap, Subject, verify_evidence};
use crate::engine::io::Corruption;
use crate::engine::protocol::durability::subject_id;
use crate::membership::Membership;
use crate::store::Snapshot;
use crate::store::rows::EvidenceRow;

/// Loads and verifies the signed statements about `subject`, checking that each row's key matches its signer
/// and subject.
pub(super) fn load_evidence(
    rows: &Snapshot,
    subject: Subject,
    membership: &Membership,
    trust: &mut Trust<'_>,
) -> Result<SignerMap, Corruption> {
    let id = subject_id(subject).expect("catch-up attestations are never read from a store");
    let mut signers = SignerMap::new(subject);
    for row in rows.below::<EvidenceRow>(&EvidenceRow::below(*membership.conversation_id(), id))? {
        let message = EncodedSignedMessage::from_canonical_bytes(row.canonical_evidence.as_bytes())
            .map_err(|error| corrupt(&row, error))?;
        let evidence =
            verify_evidence(&message, membership, trust.memory).map_err(|error| corrupt(&row, error))?;
        require(
            &row,
            row.evidence_key == *evidence.signer(),
            "the key does not match the signer",
        )?;
        let merged = signers.merge(evidence).map_err(|error| corrupt(&row, error))?;
        require(&row, merged == Merge::Added, "duplicate signer")?;
    }
    Ok(signers)
}
