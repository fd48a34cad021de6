//! The errors of cross-field validation.

use crate::certificates::{CertificateError, EvidenceError};
use crate::values::PostId;

/// The cross-field validation rule that a value breaks. The whole containing value is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VerificationError {
    /// The value refers to a different conversation.
    #[error("{0} refers to another conversation")]
    ForeignConversation(&'static str),
    /// The value refers to or embeds a different membership.
    #[error("{0} refers to another membership")]
    ForeignMembership(&'static str),
    /// An agent that must be a member of the conversation is not one.
    #[error("the {0} is not a member")]
    NotAMember(&'static str),
    /// A declared hash differs from the computed hash.
    #[error("the {0} does not match the computed hash")]
    WrongHash(&'static str),
    /// The value's wire version differs from the version that it must copy, such as that of its post intent.
    #[error("{0} has a mismatched version")]
    ForeignVersion(&'static str),
    /// The attached anchor is not the one that the record refers to.
    #[error("the Router anchor does not match the record")]
    WrongAnchor,
    /// The value does not extend the expected position in the history.
    #[error("{0} is not at the expected position")]
    WrongPosition(&'static str),
    /// An earlier record in the chain has the same author and post id but contains a different post.
    #[error("the author already used the post id {0} for a different post")]
    PostIdReused(PostId),
    /// Only one of a catch-up request's known record hash and known anchor hash is null.
    #[error("a catch-up request must specify both a record and an anchor, or neither")]
    HalfPosition,
    /// A certificate is invalid.
    #[error("{what}: {source}")]
    Certificate {
        /// The kind of certificate, such as "action certificate".
        what: &'static str,
        /// The reason why the certificate is invalid.
        source: CertificateError,
    },
    /// A catch-up attestation is not valid evidence.
    #[error("attestation: {0}")]
    Attestation(#[from] EvidenceError),
    /// A catch-up attestation does not match the response that carries it, or was not signed by that
    /// response's sender.
    #[error("the attestation does not match: {0}")]
    ForeignAttestation(&'static str),
}
