//! The store's error types. They contain no browser objects.

use conclave_conversation::engine::OpenError;
use conclave_conversation::store::opening::{OpeningRejection, RestoreRejection};
use conclave_conversation::store::{CorruptRowError, TransitionRejection};

use crate::error_codes::Code;

/// An error from a store operation. The transaction that failed wrote nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum StoreFailure {
    /// The store itself failed.
    #[error("{message}")]
    Fault { code: Code, message: String },
    /// A transition of the batch was rejected; the database itself works.
    #[error("transition {index} of the batch was refused: {rejection}")]
    Rejected {
        /// The transition's index in the batch.
        index: usize,
        rejection: TransitionRejection,
    },
}

impl StoreFailure {
    pub(crate) fn new(code: Code, message: impl Into<String>) -> Self {
        StoreFailure::Fault {
            code,
            message: message.into(),
        }
    }

    /// Returns the error for a store whose agent has moved to another store.
    pub(crate) fn transferred_out() -> Self {
        StoreFailure::new(
            Code::Moved,
            "this agent has moved. If its transfer file was lost before being imported, call \
             `Endpoint.recreateTransferFile`",
        )
    }

    /// Converts an error code and message reported by the host's database. Any code that a database is not
    /// expected to report becomes `persistence-failed`.
    pub(crate) fn from_host(code: &str, message: String) -> Self {
        let codes = [
            Code::StoreUnavailable,
            Code::StoreLocked,
            Code::QuotaExceeded,
            Code::Corrupt,
            Code::Closed,
        ];
        let found = codes.into_iter().find(|known| known.text() == code);
        StoreFailure::new(found.unwrap_or(Code::PersistenceFailed), message)
    }

    /// Returns whether reopening the store may succeed without any other change.
    pub(crate) fn is_retryable(&self) -> bool {
        matches!(
            self.code(),
            Code::QuotaExceeded | Code::Closed | Code::StoreLocked
        )
    }

    /// Returns the error code. Depending on the reason, a rejected transition maps to `corrupt`, `closed`
    /// (another writer has changed the store) or `persistence-failed`.
    pub(crate) fn code(&self) -> Code {
        match self {
            StoreFailure::Fault { code, .. } => *code,
            StoreFailure::Rejected {
                rejection: TransitionRejection::Corrupt(_),
                ..
            } => Code::Corrupt,
            StoreFailure::Rejected {
                rejection: TransitionRejection::ConcurrentWriter,
                ..
            } => Code::Closed,
            StoreFailure::Rejected { .. } => Code::PersistenceFailed,
        }
    }
}

impl From<OpeningRejection> for StoreFailure {
    fn from(rejection: OpeningRejection) -> Self {
        let code = match rejection {
            OpeningRejection::NewerSchema { .. } => Code::NewerSchema,
            OpeningRejection::PreReset { .. } => Code::PreReset,
            OpeningRejection::Incompatible(_) => Code::Incompatible,
            OpeningRejection::Evicted(_) | OpeningRejection::RolledBack => Code::AgentLost,
        };
        StoreFailure::new(code, rejection.to_string())
    }
}

impl From<RestoreRejection> for StoreFailure {
    fn from(rejection: RestoreRejection) -> Self {
        StoreFailure::new(Code::NotFound, rejection.to_string())
    }
}

impl From<CorruptRowError> for StoreFailure {
    fn from(corruption: CorruptRowError) -> Self {
        StoreFailure::new(Code::Corrupt, corruption.to_string())
    }
}

impl From<&OpenError> for StoreFailure {
    fn from(error: &OpenError) -> Self {
        let code = match error {
            OpenError::OutboxTooOld { .. } => Code::OutboxTooOld,
            OpenError::Unreadable(_) => Code::PersistenceFailed,
            OpenError::Identity(_) | OpenError::Corrupt(_) | OpenError::KeyUsedElsewhere => Code::Corrupt,
        };
        StoreFailure::new(code, error.to_string())
    }
}
