//! Verifies a certificate's evidence array: count, order, signatures and subject.

use conclave_crypto::signed_message::EncodedSignedMessage;

use super::{CertificateRule, EvidenceCache, EvidenceError, EvidenceSubject, SignerMap, verify_evidence};
use crate::membership::Membership;
use crate::values::EvidenceMessages;

/// Why an evidence array is not a valid certificate.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// The array has more entries than the conversation has members.
    #[error("{entries} entries for {members} members")]
    TooMany {
        /// The number of entries in the array.
        entries: usize,
        /// The number of members in the conversation.
        members: usize,
    },
    /// An entry is not valid evidence from a member.
    #[error("entry {index}: {source}")]
    Evidence {
        /// The zero-based index of the entry.
        index: usize,
        /// Why the entry is invalid.
        #[source]
        source: EvidenceError,
    },
    /// An entry is of another kind or about another value.
    #[error("entry {index} has the wrong subject")]
    WrongSubject {
        /// The zero-based index of the entry.
        index: usize,
    },
    /// An entry's signer does not sort strictly after the previous entry's signer.
    #[error("entry {index} repeats a signer or is out of order")]
    OutOfOrder {
        /// The zero-based index of the entry.
        index: usize,
    },
    /// There are too few signers, or the required signer is missing.
    #[error("the certificate is incomplete with {entries} signers")]
    Incomplete {
        /// The number of signers in the array.
        entries: usize,
    },
}

/// Verifies that an array of evidence forms a complete certificate about `subject`.
///
/// The number and order of the entries are checked before any signature.
///
/// # Errors
/// [`CertificateError`], which identifies the first invalid entry, if there is one.
pub fn verify_certificate(
    messages: &EvidenceMessages,
    subject: EvidenceSubject,
    rule: &CertificateRule,
    membership: &Membership,
    cache: &mut EvidenceCache,
) -> Result<SignerMap, CertificateError> {
    let entries = messages.len();
    let members = membership.len();
    if entries > members {
        return Err(CertificateError::TooMany { entries, members });
    }
    if entries < rule.signers_min(members) {
        return Err(CertificateError::Incomplete { entries });
    }
    let senders = || messages.iter().map(EncodedSignedMessage::sender);
    if let Some(index) = senders()
        .zip(senders().skip(1))
        .position(|(earlier, later)| earlier >= later)
    {
        return Err(CertificateError::OutOfOrder { index: index + 1 });
    }
    let mut signers = SignerMap::new(subject);
    for (index, message) in messages.iter().enumerate() {
        // A verified statement's signer is its message's sender, whose order was just checked.
        let evidence = verify_evidence(message, membership, cache)
            .map_err(|source| CertificateError::Evidence { index, source })?;
        signers
            .merge(evidence)
            .map_err(|_| CertificateError::WrongSubject { index })?;
    }
    if signers.satisfies(rule, members) {
        Ok(signers)
    } else {
        Err(CertificateError::Incomplete { entries })
    }
}
