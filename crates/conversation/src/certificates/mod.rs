//! Evidence and certificates: `threshold` defines the quorums, `evidence` verifies one signed statement,
//! `signer_map` collects statements into a certificate, and `verify` checks a received certificate.
//!
//! Statements of different kinds never count together: a [`SignerMap`] accepts statements about one
//! [`Subject`] only, and the subject determines the kind.

mod evidence;
mod evidence_memory;
mod signer_map;
mod threshold;
mod verify;

pub(crate) use evidence::rebuild_evidence;
pub use evidence::{EvidenceError, Subject, VerifiedEvidence, verify_evidence};
pub use evidence_memory::EvidenceMemory;
pub use signer_map::{Merge, SignerMap, WrongSubject};
pub use threshold::{CertificateRule, conversion_votes, faults, quorum, readiness_answers};
pub use verify::{CertificateError, verify_certificate};
