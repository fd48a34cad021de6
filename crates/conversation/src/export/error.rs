//! Errors from verifying an export.

use conclave_crypto::registry_keys::RotationError;

use crate::membership::MembershipError;
use crate::values::ValueError;
use crate::verification::VerificationError;

use super::EXPORT_LINE_BYTES_MAX;

/// A verification failure at one line of an export.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct ExportError {
    /// The line number, starting at 1.
    pub line: u64,
    /// What is wrong with the line.
    pub problem: ExportProblem,
}

/// The reason why a line of an export failed verification.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExportProblem {
    /// The file is empty.
    #[error("the file is empty")]
    Empty,
    /// The file ends without a line feed.
    #[error("the file ends in the middle of a line")]
    EndsWithinLine,
    /// The line exceeds the size limit.
    #[error("the line is longer than {EXPORT_LINE_BYTES_MAX} bytes")]
    TooLong,
    /// The first line is not a valid membership under the Registry's key.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// A later line is neither a certified record nor a completed re-anchor.
    #[error("neither a certified record nor a completed re-anchor: {0}")]
    Item(ValueError),
    /// The record or re-anchor fails verification against the membership, or reuses a post id.
    #[error(transparent)]
    InvalidItem(#[from] VerificationError),
    /// The value is valid but does not follow the previous line.
    #[error("it does not follow from the previous line")]
    OutOfOrder,
    /// The header declares an excerpt, but the verifier was asked for a whole history.
    #[error("the file is an excerpt, but a whole history was expected")]
    UnexpectedExcerpt,
    /// A header, checkpoint, confirmation, ending or timestamp is malformed or not canonically encoded.
    #[error("not a well-formed header, checkpoint, confirmation, ending or timestamp")]
    MalformedMetadata,
    /// The header or the timestamp has no version, or one from before the first release.
    #[error("the file's format is too old for this verifier")]
    OlderFormat,
    /// The header or the timestamp has the version of a later release.
    #[error("the file's format is too new for this verifier")]
    NewerFormat,
    /// The header specifies a Registry key other than the trusted one.
    #[error("the file specifies a different Registry key")]
    OtherRegistry,
    /// The header lists a user who has no device among the members.
    #[error("the file lists a user who is not a member")]
    ForeignUser,
    /// A Registry key rotation in the file fails verification.
    #[error(transparent)]
    Rotation(#[from] RotationError),
    /// The file is truncated: a closing line that its header promised is missing.
    #[error("the file's last lines are missing")]
    Truncated,
    /// A member's signed head covers more records than the file contains.
    #[error("a member signed for {signed} posts, but the file has {found}")]
    RecordsRemoved {
        /// The number of records that the member signed for.
        signed: u64,
        /// The number of records in the file.
        found: u64,
    },
    /// A member's or the exporter's signed statement of where the history ends is forged, or was signed for a
    /// different history.
    #[error("the member did not sign this ending for this history")]
    ForeignEnding,
    /// The timestamp is forged, or was issued for different content.
    #[error("the Registry did not sign this timestamp for this file")]
    ForeignTimestamp,
    /// A checkpoint is forged, or its list of signatures was changed.
    #[error("the Registry did not sign this checkpoint")]
    ForeignCheckpoint,
    /// An earlier line was rejected.
    #[error("an earlier line was rejected")]
    Rejected,
}

impl ExportProblem {
    /// Returns a stable name for the kind of problem, which the npm package exposes as `ExportProblem`.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Empty
            | Self::TooLong
            | Self::Item(_)
            | Self::MalformedMetadata
            | Self::Membership(MembershipError::Malformed(_)) => "malformed",
            Self::OlderFormat => "older-format",
            Self::NewerFormat => "newer-format",
            Self::OtherRegistry | Self::Membership(MembershipError::Card { .. }) => "other-registry",
            Self::EndsWithinLine | Self::Truncated => "cut",
            Self::RecordsRemoved { .. } => "posts-removed",
            Self::ForeignEnding => "foreign-ending",
            Self::ForeignTimestamp | Self::ForeignCheckpoint => "foreign-timestamp",
            Self::OutOfOrder | Self::UnexpectedExcerpt => "out-of-order",
            Self::Membership(_)
            | Self::InvalidItem(_)
            | Self::Rotation(_)
            | Self::ForeignUser
            | Self::Rejected => "altered",
        }
    }
}
