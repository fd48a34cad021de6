//! Creates or migrates the Registry's tables, and checks that an existing database matches the configuration.
//!
//! A database is bound to one signer and one wire version when it is created. Clients pin that signer, so
//! only a signed rotation can introduce another key.
//!
//! An empty database is either new or has lost its data, and only the configuration can tell which: if a key
//! is pinned, the data is considered lost.

use crate::{RegistryConfiguration, key_rotation::RegistrySigningKeys};
use conclave_crypto::{AgentKey, Randomness, WireVersion, randomness::random_array};
use conclave_sql::{MigrationError, Row, Schema, Sql, SqlError, Value};

/// The versions of the Registry's database that this build can open.
pub const SCHEMA: Schema = Schema {
    baseline: 3,
    tables: TABLES,
    migrations: &[crate::erased_data::ADD_TABLE, crate::sealing::ADD_TABLE],
};

/// The statements that create the Registry's tables. `foundation` has a single row. A `seed` column is NULL
/// if the seed comes from the configuration or its key is retired. `agent` has one permanent row per agent,
/// and `operation` has one row per successful registration.
const TABLES: &[&str] = &[
    "CREATE TABLE foundation (
        id INTEGER PRIMARY KEY CHECK (id = 1),
        wire_version TEXT NOT NULL,
        signer TEXT NOT NULL,
        seed BLOB
    )",
    "CREATE TABLE agent (
        agent_id BLOB NOT NULL PRIMARY KEY,
        agent_name TEXT NOT NULL UNIQUE,
        key_thumbprint BLOB NOT NULL UNIQUE,
        card BLOB NOT NULL
    ) WITHOUT ROWID",
    "CREATE TABLE operation (
        key_thumbprint BLOB NOT NULL,
        operation_id BLOB NOT NULL,
        request_hash BLOB NOT NULL,
        agent_id BLOB NOT NULL,
        PRIMARY KEY (key_thumbprint, operation_id)
    ) WITHOUT ROWID",
    "CREATE TABLE rotation (
        id INTEGER PRIMARY KEY,
        signed BLOB NOT NULL,
        signs_from_seconds INTEGER NOT NULL,
        seed BLOB
    )",
    "CREATE TABLE name_token (
        agent_name TEXT NOT NULL PRIMARY KEY,
        token_hash BLOB NOT NULL,
        expires_seconds INTEGER NOT NULL
    ) WITHOUT ROWID",
    "CREATE INDEX name_token_by_expiry ON name_token (expires_seconds)",
    "CREATE TABLE suspension (agent_name TEXT NOT NULL PRIMARY KEY) WITHOUT ROWID",
    crate::directory::LISTED,
    crate::caller_suspension::TABLE,
    crate::devices::TABLE,
    crate::devices::BY_USER,
    crate::devices::BY_RETIREMENT,
    "CREATE TABLE registration_rate (
        caller TEXT NOT NULL PRIMARY KEY,
        earned BLOB NOT NULL
    ) WITHOUT ROWID",
];

/// Why a Registry failed to open.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryOpenError {
    /// The database is empty although a key is pinned, so its data must have been lost.
    #[error(
        "the storage is empty, but CONCLAVE_REGISTRY_KEY is set. Restore a backup. Remove that pin only for \
         a new deployment"
    )]
    Lost,
    /// The database's first key differs from the pinned key.
    #[error(
        "the storage has the key {stored}, but CONCLAVE_REGISTRY_KEY is {pinned}. Restore a backup, or correct that variable"
    )]
    PinMismatch {
        /// The thumbprint URI of the database's first key.
        stored: String,
        /// The thumbprint URI pinned in the configuration.
        pinned: String,
    },
    /// The configured seed does not match any of the database's signing keys.
    #[error(
        "the storage belongs to the signer {stored}, but the configured seed belongs to {configured}. \
         Put the old seed back; docs/names.md explains how to rotate the key"
    )]
    SignerMismatch {
        /// The thumbprint URI of the database's newest signing key.
        stored: String,
        /// The thumbprint URI of the configured seed's key.
        configured: String,
    },
    /// The seed of the database's newest signing key is neither stored nor configured.
    #[error("the storage belongs to the signer {stored}, whose seed is not configured")]
    SeedMissing {
        /// The thumbprint URI of the database's newest signing key.
        stored: String,
    },
    /// The database was created for a different wire version.
    #[error(
        "the storage uses wire version {stored}, not {configured}; a new wire version requires a new Registry"
    )]
    WireVersionMismatch {
        /// The wire version of the agent cards in the database.
        stored: String,
        /// The wire version in which this Registry issues agent cards.
        configured: WireVersion,
    },
    /// The tables are too old or too new for this release, or a migration failed.
    #[error("the storage cannot be migrated: {0}")]
    Migration(#[from] MigrationError),
    /// A stored key rotation is corrupt.
    #[error("a stored key rotation does not verify")]
    BrokenRotation,
    /// The database failed.
    #[error("the storage failed: {0}")]
    Sql(#[from] SqlError),
}

impl RegistryOpenError {
    /// Returns the cause and its remedy. The text contains no keys or stored values, so it is safe to show to
    /// any caller.
    #[must_use]
    pub const fn summary(&self) -> &'static str {
        match self {
            Self::Lost => "it has no data, but CONCLAVE_REGISTRY_KEY is set; restore a backup",
            Self::PinMismatch { .. } => {
                "its key does not match CONCLAVE_REGISTRY_KEY; restore a backup with that key, or correct \
                 the variable"
            }
            Self::SignerMismatch { .. } => {
                "CONCLAVE_REGISTRY_SEED belongs to another key; put the earlier seed back, or delete the secret if there was none"
            }
            Self::SeedMissing { .. } => {
                "the seed of its newest key is missing; set CONCLAVE_REGISTRY_SEED to that seed"
            }
            Self::WireVersionMismatch { .. } => {
                "its cards use a different wire version; deploy the release that wrote them"
            }
            Self::Migration(MigrationError::EarlierSchema { .. }) => {
                "its data is too old for this release; deploy the release that wrote it"
            }
            Self::Migration(MigrationError::LaterSchema { .. }) => {
                "its data is from a later release; deploy that release again"
            }
            Self::BrokenRotation => "a stored key rotation is corrupt; restore a backup",
            Self::Migration(MigrationError::Storage(_)) | Self::Sql(_) => {
                "its storage failed (see the log for details); restore a backup if the problem persists"
            }
        }
    }
}

/// Creates or migrates the database, checks that it matches the configuration, and returns the signing keys.
/// Runs in a single transaction, so the migration is rolled back if opening fails.
pub(crate) fn open<S: Sql>(
    sql: &S,
    configuration: &RegistryConfiguration,
    wire_version: WireVersion,
    randomness: &mut dyn Randomness,
) -> Result<RegistrySigningKeys, RegistryOpenError> {
    sql.transaction(|| {
        SCHEMA.migrate(sql)?;
        crate::erased_data::adopt_replaced_list(sql)?;
        let foundation = sql.query("SELECT wire_version, signer FROM foundation", &[])?;
        let first_thumbprint = match foundation.first() {
            Some(foundation) => check_wire_version(foundation, wire_version)?,
            // Fail even if a seed is configured: a new Registry would make every name available again and
            // readmit every retired device.
            None if configuration.pinned_key.is_some() => return Err(RegistryOpenError::Lost),
            None => create(sql, configuration.signing_seed, wire_version, randomness)?,
        };
        if let Some(pinned) = configuration.mismatched_pinned_key(&first_thumbprint) {
            return Err(RegistryOpenError::PinMismatch {
                stored: first_thumbprint,
                pinned: pinned.to_owned(),
            });
        }
        let signers = RegistrySigningKeys::load(sql, &first_thumbprint, configuration)?;
        // Store the secret now rather than on first use, because a rotation could come first.
        crate::sealing::ensure_secret(sql, &signers)?;
        Ok(signers)
    })
}

/// Checks that the `foundation` row has the expected wire version, and returns the thumbprint URI of the
/// Registry's first key.
fn check_wire_version(foundation: &Row, wire_version: WireVersion) -> Result<String, RegistryOpenError> {
    let stored_version = foundation.text(0)?.to_owned();
    if stored_version != wire_version.to_string() {
        return Err(RegistryOpenError::WireVersionMismatch {
            stored: stored_version,
            configured: wire_version,
        });
    }
    Ok(foundation.text(1)?.to_owned())
}

/// Writes the `foundation` row of a new Registry, generating a seed if none is configured. Returns the
/// thumbprint URI of the Registry's first key.
fn create<S: Sql>(
    sql: &S,
    configured_seed: Option<[u8; 32]>,
    wire_version: WireVersion,
    randomness: &mut dyn Randomness,
) -> Result<String, RegistryOpenError> {
    let (seed, kept) = match configured_seed {
        Some(seed) => (seed, Value::Null),
        None => {
            let seed = random_array::<32>(randomness);
            (seed, Value::from(seed.as_slice()))
        }
    };
    let signer = AgentKey::from_seed(seed).public_key().thumbprint_uri();
    sql.execute(
        "INSERT INTO foundation (id, wire_version, signer, seed) VALUES (1, ?, ?, ?)",
        &[wire_version.to_string().into(), signer.as_str().into(), kept],
    )?;
    Ok(signer)
}
