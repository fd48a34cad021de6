//! Loads and verifies stored evidence, and checks that each row's key matches its signer and subject.

use conclave_crypto::EncodedSignedMessage;

use super::{Trust, corrupt, require};
use crate::certificates::{CertificateRule, Merge, SignerMap, Subject, verify_evidence};
use crate::engine::io::Corruption;
use crate::engine::protocol::subject_id;
use crate::membership::Membership;
use crate::store::rows::EvidenceRow;
use crate::store::{Key, Snapshot, Table};

/// The stored evidence about one subject, decoded but not yet verified.
pub(super) struct StoredEvidence {
    subject: Subject,
    messages: Vec<(EvidenceRow, EncodedSignedMessage)>,
}

impl StoredEvidence {
    /// Reads and decodes the statements about `subject`.
    pub(super) fn decode(
        rows: &Snapshot,
        subject: Subject,
        membership: &Membership,
    ) -> Result<Self, Corruption> {
        let mut messages = Vec::new();
        for row in rows.below::<EvidenceRow>(&prefix(subject, membership))? {
            let message = EncodedSignedMessage::from_canonical_bytes(row.canonical_evidence.as_bytes())
                .map_err(|error| corrupt(&row, error))?;
            messages.push((row, message));
        }
        Ok(Self { subject, messages })
    }

    /// Verifies each message as evidence about the subject, and returns them by signer.
    pub(super) fn verify(
        self,
        membership: &Membership,
        trust: &mut Trust<'_>,
    ) -> Result<SignerMap, Corruption> {
        let mut signers = SignerMap::new(self.subject);
        for (row, message) in self.messages {
            if trust.is_evidence_delegated
                && let Some(card) = membership.card(&message.sender())
                && let Some(signature) = message.unverified_signature(card)
            {
                signature.holds();
            }
            let evidence =
                verify_evidence(&message, membership, trust.memory).map_err(|error| corrupt(&row, error))?;
            require(
                &row,
                row.evidence_key == *evidence.signer(),
                "the key is not the signer",
            )?;
            let merged = signers.merge(evidence).map_err(|error| corrupt(&row, error))?;
            require(&row, merged == Merge::Added, "the signer is there twice")?;
        }
        Ok(signers)
    }
}

/// Counts the statements about `subject` by their keys alone. Returns `None` unless their signers meet `rule`.
pub(super) fn count_certificate(
    rows: &Snapshot,
    subject: Subject,
    rule: &CertificateRule,
    membership: &Membership,
) -> Option<usize> {
    let prefix = prefix(subject, membership);
    let signers = rows.count_below(Table::ProtocolEvidence, &prefix);
    let has_signed = |member: &_| {
        rows.bytes(Table::ProtocolEvidence, &prefix.clone().with(member))
            .is_some()
    };
    rule.is_met(signers, membership.len(), has_signed)
        .then_some(signers)
}

fn prefix(subject: Subject, membership: &Membership) -> Key {
    let id = subject_id(subject).expect("catch-up attestations are never read from a store");
    EvidenceRow::below(*membership.conversation_id(), id)
}
