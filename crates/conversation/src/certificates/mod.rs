//! Evidence and certificates: `threshold` defines the quorums, `evidence` verifies one signed statement,
//! `signer_map` collects statements into a certificate, and `verify` checks a received certificate.
//!
//! Statements of different kinds never count together: a [`SignerMap`] accepts statements about one
//! [`EvidenceSubject`] only, and the subject determines the kind.

mod evidence;
mod evidence_cache;
mod signer_map;
mod threshold;
mod verify;

pub(crate) use evidence::rebuild_evidence;
pub use evidence::{EvidenceError, EvidenceSubject, VerifiedEvidence, verify_evidence};
pub use evidence_cache::EvidenceCache;
pub use signer_map::{MergeOutcome, SignerMap, WrongSubjectError};
pub use threshold::{
    CertificateRule, catch_up_responses_needed, quorum, successor_votes_needed, tolerated_faults,
};
pub use verify::{CertificateError, verify_certificate};
