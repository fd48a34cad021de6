//! Decides whether to initialise, reopen, migrate or reject a store, before anything is written. Start at
//! `decide_open_action`.
//!
//! An agent's key is only safe to use with the store that records what it signed, so the store's id is saved
//! twice: next to the key and in the store itself. If the ids differ or one is missing, the key must never
//! sign again.

use super::migration::{MigrationCursor, StoreLayouts};
use super::schema::declared_version;
use super::{Row as _, SchemaRow, Table};

/// The state of the backup that was taken of a store before a migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupState {
    /// The backup is complete, and no endpoint has run on the store since.
    Complete,
    /// An endpoint has run on the migrated store, so only a marker of the backup remains.
    Superseded {
        /// The store's layout version when the endpoint ran.
        layout: u32,
    },
}

/// Facts about the existing database, collected before it is opened as a store.
#[derive(Clone, Copy, Debug)]
pub struct DatabaseState<'a> {
    /// The database's tables that this release recognises, or `None` if the database does not exist or has no
    /// tables at all.
    pub tables: Option<&'a [Table]>,
    /// The encoded row of the `schema_meta` table, if there is one.
    pub schema: Option<&'a [u8]>,
    /// Whether any engine table has a row. Used only if there is no schema row.
    pub holds_rows: bool,
    /// Whether an agent's key is stored.
    pub holds_key: bool,
    /// The store id saved next to the key.
    pub key_store_id: Option<&'a [u8]>,
    /// Whether an endpoint has run on the store in its current layout.
    pub was_started: bool,
    /// Whether the engine's tables are bound to an agent.
    pub is_bound: bool,
    /// The state of the backup taken before the latest migration, if any.
    pub backup: Option<BackupState>,
}

impl DatabaseState<'_> {
    /// The value for a database that does not exist.
    pub const ABSENT: DatabaseState<'static> = DatabaseState {
        tables: None,
        schema: None,
        holds_rows: false,
        holds_key: false,
        key_store_id: None,
        was_started: false,
        is_bound: false,
        backup: None,
    };
}

/// The action needed to open a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpenAction {
    /// The store is absent or empty: create it.
    Initialize,
    /// The store already has the current layout.
    Reopen {
        /// The layout version that the store was migrated from, if no endpoint has run on it since the
        /// migration.
        unverified_since: Option<u32>,
    },
    /// The store has an older layout that can be migrated.
    Migrate {
        /// The store's layout version.
        from: u32,
    },
    /// A migration was interrupted, and must be finished.
    Resume,
}

/// Why a store cannot be opened. The store stays unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpeningRejection {
    /// The store was written by a newer release (`newer-schema`).
    #[error("this store was written by a newer release (layout {version}): update the package")]
    NewerSchema {
        /// The store's layout version.
        version: u32,
    },
    /// The store's layout is older than any that this release can migrate (`pre-reset`).
    #[error(
        "this store (layout {version}) is too old for this release: keep it, and open it with the release \
         that wrote it"
    )]
    PreReset {
        /// The store's layout version.
        version: u32,
    },
    /// The database is not a store of this package (`incompatible`).
    #[error("this is not a Conclave store: {0}")]
    Incompatible(&'static str),
    /// The agent's key exists, but the record of what it signed has been lost.
    #[error(
        "this agent's key exists, but the record of what it signed is lost ({0}): it must not sign again. \
         Keep the store, and continue under a new name"
    )]
    Evicted(&'static str),
    /// The store was rolled back to a state from before it was last used.
    #[error(
        "this store was rolled back to before it last signed: it must not sign again. Keep the store, and \
         continue under a new name"
    )]
    RolledBack,
}

/// Decides whether to initialise, reopen or migrate a store, based on what was `found` in its database.
///
/// # Errors
/// [`OpeningRejection`], in which case the caller must not write anything.
pub fn decide_open_action(
    found: &DatabaseState<'_>,
    layouts: StoreLayouts,
) -> Result<OpenAction, OpeningRejection> {
    let Some(tables) = found.tables else {
        return Ok(OpenAction::Initialize);
    };
    let version = found.schema.and_then(declared_version);
    // Check the version first: another release may have different tables and a different schema row.
    match version {
        Some(version) if version > layouts.current() => {
            return Err(OpeningRejection::NewerSchema { version });
        }
        Some(version) if version < layouts.baseline => {
            return Err(OpeningRejection::PreReset { version });
        }
        _ => {}
    }
    let lost = |what| {
        Err(if found.holds_key {
            OpeningRejection::Evicted(what)
        } else {
            OpeningRejection::Incompatible(what)
        })
    };
    // Extra tables are allowed, because undoing a migration leaves its tables in place.
    let mut expected = layouts.tables(version.unwrap_or(layouts.baseline));
    if !expected.all(|table| tables.contains(&table)) {
        return lost("required tables are missing");
    }
    let (Some(row), Some(version)) = (found.schema, version) else {
        return if found.schema.is_some() || found.holds_rows {
            lost("it has no version")
        } else if found.holds_key {
            lost("its tables are empty")
        } else {
            Ok(OpenAction::Initialize)
        };
    };
    let Ok(row) = SchemaRow::decode(&SchemaRow::singleton_key(), row) else {
        return lost("its version row is unreadable");
    };
    if found.key_store_id != Some(row.store_id.as_bytes()) {
        return lost("the key belongs to another store");
    }
    if found.was_started && !found.is_bound {
        return lost("the tables no longer belong to an agent");
    }
    if let Some(MigrationCursor { layout, .. }) = row.cursor {
        if layout < layouts.baseline {
            return Err(OpeningRejection::PreReset { version: layout });
        }
        return Ok(OpenAction::Resume);
    }
    if version < layouts.current() {
        return match found.backup {
            Some(BackupState::Superseded { layout }) if version < layout => Err(OpeningRejection::RolledBack),
            _ => Ok(OpenAction::Migrate { from: version }),
        };
    }
    Ok(OpenAction::Reopen {
        unverified_since: row.migrated_from.filter(|_| !found.was_started),
    })
}

/// Checks that the pre-migration backup may be restored, which is only the case if no endpoint has run on the
/// migrated store.
///
/// # Errors
/// [`RestoreRejection`], in which case the caller must not write anything.
pub fn check_restorable(found: &DatabaseState<'_>, layouts: StoreLayouts) -> Result<(), RestoreRejection> {
    match found.backup {
        None => Err(RestoreRejection::NoBackup),
        Some(BackupState::Superseded { .. }) => Err(RestoreRejection::Superseded),
        Some(BackupState::Complete) => match decide_open_action(found, layouts) {
            Ok(
                OpenAction::Resume
                | OpenAction::Reopen {
                    unverified_since: Some(_),
                },
            ) => Ok(()),
            Ok(OpenAction::Migrate { .. }) => Err(RestoreRejection::NothingChanged),
            _ => Err(RestoreRejection::Superseded),
        },
    }
}

/// Why a backup cannot be restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreRejection {
    /// There is no backup.
    #[error("there is no backup of this store")]
    NoBackup,
    /// The migration did not change the store.
    #[error("the migration did not change the store: open it with the release that wrote it")]
    NothingChanged,
    /// An endpoint has run on the migrated store, so restoring the backup would lose the record of anything
    /// signed since.
    #[error(
        "the store has been used since it was migrated, so restoring the backup would lose the record of \
         what it signed. Open it with the release that migrated it"
    )]
    Superseded,
}
