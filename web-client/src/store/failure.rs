//! The store's error types. They contain no browser objects.

use conclave_conversation::engine::OpenError;
use conclave_conversation::store::opening::{OpeningRefusal, RestoreRefusal};
use conclave_conversation::store::{Corruption, Refusal};

use crate::codes::codes;

codes! {
    /// What is wrong with the store: one per stable code of the package's `StoreError`.
    enum StoreFault {
        /// The browser has no IndexedDB, or refuses it to this page.
        IndexedDbUnavailable = "indexeddb-unavailable",
        /// The browser's quota or the disk is used up.
        QuotaExceeded = "quota-exceeded",
        /// The store's file or folder cannot be written.
        Unwritable = "store-unwritable",
        /// A newer release wrote this store.
        NewerSchema = "newer-schema",
        /// A release from before the migration baseline wrote it.
        PreReset = "pre-reset",
        /// Not one of our stores.
        Incompatible = "incompatible",
        /// Rows contradict each other or do not decode.
        Corrupt = "corrupt",
        /// A message signed under a version that is no longer live waits to be sent.
        OutboxTooOld = "outbox-too-old",
        /// A migration failed. The store is unchanged, or can be restored from its backup.
        MigrationFailed = "migration-failed",
        /// Another page keeps the database open in an older release.
        UpgradeBlocked = "upgrade-blocked",
        /// The agent's key is here and its history is gone.
        Evicted = "store-evicted",
        /// The store was rolled back to a state from before its last use.
        RolledBack = "store-rolled-back",
        /// The agent has moved to another store.
        Moved = "moved",
        /// The key that encrypts the agent's seed is gone.
        KeyLost = "key-lost",
        /// A copy of this store has signed with the agent's key.
        KeyUsedElsewhere = "key-used-elsewhere",
        /// There is no backup to restore.
        NoBackup = "no-backup",
        /// The connection is gone.
        Closed = "closed",
        /// A precondition of a transition did not hold.
        Conflict = "conflict",
        /// The database failed in another way.
        Persistence = "persistence",
    }
}

impl StoreFault {
    /// Whether opening again may succeed without any other change.
    pub(crate) const fn is_retryable(self) -> bool {
        matches!(
            self,
            StoreFault::QuotaExceeded | StoreFault::Closed | StoreFault::UpgradeBlocked
        )
    }

    /// The fault with this code, if a host can report it. Otherwise `Persistence`.
    pub(crate) fn of_host(code: &str) -> Self {
        let faults = [
            StoreFault::IndexedDbUnavailable,
            StoreFault::QuotaExceeded,
            StoreFault::Unwritable,
            StoreFault::Corrupt,
            StoreFault::UpgradeBlocked,
            StoreFault::Closed,
        ];
        let found = faults.into_iter().find(|fault| fault.text() == code);
        found.unwrap_or(StoreFault::Persistence)
    }
}

/// A failed store operation. It wrote nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum StoreFailure {
    /// The store itself failed.
    #[error("{message}")]
    Fault { fault: StoreFault, message: String },
    /// A transition of the batch was rejected; the database itself works.
    #[error("transition {index} of the batch was refused: {refusal}")]
    Refused {
        /// The transition's index in the batch.
        index: usize,
        refusal: Refusal,
    },
}

impl StoreFailure {
    pub(crate) fn new(fault: StoreFault, message: impl Into<String>) -> Self {
        StoreFailure::Fault {
            fault,
            message: message.into(),
        }
    }

    /// The failure of a store whose agent has moved.
    pub(crate) fn moved() -> Self {
        StoreFailure::new(
            StoreFault::Moved,
            "this agent has moved. If its file was lost before it arrived, `Endpoint.moveFile` makes the file again",
        )
    }

    /// Returns the fault. A rejected transition counts as a conflict, as corruption, or as a lost store.
    pub(crate) fn fault(&self) -> StoreFault {
        match self {
            StoreFailure::Fault { fault, .. } => *fault,
            StoreFailure::Refused {
                refusal: Refusal::Corrupt(_),
                ..
            } => StoreFault::Corrupt,
            StoreFailure::Refused {
                refusal: Refusal::Overtaken,
                ..
            } => StoreFault::Closed,
            StoreFailure::Refused { .. } => StoreFault::Conflict,
        }
    }
}

impl From<OpeningRefusal> for StoreFailure {
    fn from(refusal: OpeningRefusal) -> Self {
        let fault = match refusal {
            OpeningRefusal::NewerSchema { .. } => StoreFault::NewerSchema,
            OpeningRefusal::PreReset { .. } => StoreFault::PreReset,
            OpeningRefusal::Incompatible(_) => StoreFault::Incompatible,
            OpeningRefusal::Evicted(_) => StoreFault::Evicted,
            OpeningRefusal::RolledBack => StoreFault::RolledBack,
        };
        StoreFailure::new(fault, refusal.to_string())
    }
}

impl From<RestoreRefusal> for StoreFailure {
    fn from(refusal: RestoreRefusal) -> Self {
        let fault = match refusal {
            RestoreRefusal::Superseded => StoreFault::RolledBack,
            RestoreRefusal::NoBackup | RestoreRefusal::NothingChanged => StoreFault::NoBackup,
        };
        StoreFailure::new(fault, refusal.to_string())
    }
}

impl From<Corruption> for StoreFailure {
    fn from(corruption: Corruption) -> Self {
        StoreFailure::new(StoreFault::Corrupt, corruption.to_string())
    }
}

impl From<&OpenError> for StoreFailure {
    fn from(error: &OpenError) -> Self {
        let fault = match error {
            OpenError::OutboxTooOld { .. } => StoreFault::OutboxTooOld,
            OpenError::Identity(_) | OpenError::Corrupt(_) | OpenError::KeyUsedElsewhere => {
                StoreFault::Corrupt
            }
        };
        StoreFailure::new(fault, error.to_string())
    }
}
