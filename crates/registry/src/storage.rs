//! Creates or migrates the Registry's tables, and checks that an existing database matches the configuration.
//!
//! A database is bound to one signer and one wire version when it is created. Clients pin that signer, so only a signed
//! rotation can bring in another key.
//!
//! An empty database is new, or it has lost its data. Only the configuration can tell which: with a pinned key, it is lost.

use crate::{RegistryConfiguration, rotation::Signers};
use conclave_crypto::{AgentKey, Randomness, WireVersion, randomness::random_array};
use conclave_sql::{MigrationError, Row, Schema, Sql, SqlError, Value};

/// The versions of the Registry's database that this build can open.
pub const SCHEMA: Schema = Schema {
    baseline: 3,
    tables: TABLES,
    migrations: &[],
};

/// `foundation` has one row; a `seed` is NULL if it is configured or retired. `agent` has one permanent row per
/// agent. `operation` has one row per successful attempt.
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
    crate::callers::TABLE,
    crate::devices::TABLE,
    crate::devices::BY_USER,
    crate::devices::BY_RETIREMENT,
    "CREATE TABLE registration_rate (
        caller TEXT NOT NULL PRIMARY KEY,
        earned BLOB NOT NULL
    ) WITHOUT ROWID",
];

/// Why a Registry does not open.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryOpenError {
    /// The storage is empty, although a key is pinned.
    #[error(
        "the storage is empty, but CONCLAVE_REGISTRY_KEY is set. Restore a backup. Only for a new deployment, leave that variable empty"
    )]
    Lost,
    /// The storage's first key is not the pinned one.
    #[error(
        "the storage has the key {stored}, but CONCLAVE_REGISTRY_KEY is {pinned}. Restore a backup, or correct that variable"
    )]
    PinMismatch {
        /// The thumbprint URI of the storage's first key.
        stored: String,
        /// The thumbprint URI in the configuration.
        pinned: String,
    },
    /// The storage was created with another signer.
    #[error(
        "the storage belongs to the signer {stored}, but the configured seed is that of {configured}. Put the old seed back; \
         docs/names.md explains how to rotate the key"
    )]
    SignerMismatch {
        /// The thumbprint URI of the storage's newest signer.
        stored: String,
        /// The thumbprint URI of the configured seed.
        configured: String,
    },
    /// The storage was created with a configured seed, but no seed is configured now.
    #[error("the storage belongs to the signer {stored}, whose seed has to be configured")]
    SeedMissing {
        /// The thumbprint URI of the storage's newest signer.
        stored: String,
    },
    /// The storage was created for another wire version.
    #[error(
        "the storage belongs to wire version {stored}, not to {configured}; a new one needs a new Registry"
    )]
    WireVersionMismatch {
        /// The version of the cards in the storage.
        stored: String,
        /// The version this Registry issues.
        configured: WireVersion,
    },
    /// The tables are too old or too new for this release, or a migration failed.
    #[error("the storage cannot be migrated: {0}")]
    Migration(#[from] MigrationError),
    /// A stored rotation is damaged.
    #[error("a stored key rotation does not verify")]
    BrokenRotation,
    /// The database failed.
    #[error("the storage failed: {0}")]
    Sql(#[from] SqlError),
}

impl RegistryOpenError {
    /// The cause and its remedy, without any key or stored value. So any caller may see it.
    #[must_use]
    pub const fn summary(&self) -> &'static str {
        match self {
            Self::Lost => "it has no data, but CONCLAVE_REGISTRY_KEY is set; restore a backup",
            Self::PinMismatch { .. } => {
                "it has another key than CONCLAVE_REGISTRY_KEY; restore a backup with that key, or correct the variable"
            }
            Self::SignerMismatch { .. } => {
                "CONCLAVE_REGISTRY_SEED belongs to another key; put the earlier seed back, or delete the secret if there was none"
            }
            Self::SeedMissing { .. } => {
                "the seed of its newest key is missing; set CONCLAVE_REGISTRY_SEED to that seed"
            }
            Self::WireVersionMismatch { .. } => {
                "its cards have another wire version; deploy the release that wrote them"
            }
            Self::Migration(MigrationError::EarlierSchema { .. }) => {
                "its data is too old for this release; deploy the release that wrote it"
            }
            Self::Migration(MigrationError::LaterSchema { .. }) => {
                "its data is from a later release; deploy that release again"
            }
            Self::BrokenRotation => "a stored key rotation is damaged; restore a backup",
            Self::Migration(MigrationError::Storage(_)) | Self::Sql(_) => {
                "its storage fails, and the log says how; restore a backup if that lasts"
            }
        }
    }
}

/// Creates or migrates the storage, and checks that it matches the configuration. Returns the signing keys.
/// All is one transaction, so a storage that does not open is not migrated either.
pub(crate) fn open<S: Sql>(
    sql: &S,
    configuration: &RegistryConfiguration,
    wire_version: WireVersion,
    randomness: &mut dyn Randomness,
) -> Result<Signers, RegistryOpenError> {
    sql.transaction(|| {
        refuse_unversioned(sql)?;
        SCHEMA.migrate(sql)?;
        let foundation = sql.query("SELECT wire_version, signer FROM foundation", &[])?;
        let first_thumbprint = match foundation.first() {
            Some(foundation) => check(foundation, wire_version)?,
            // Also with a seed: a new Registry would give away every name, and take back every retired device.
            None if configuration.pinned_key.is_some() => return Err(RegistryOpenError::Lost),
            None => create(sql, configuration.signing_seed, wire_version, randomness)?,
        };
        if let Some(pinned) = configuration.pin_against(&first_thumbprint) {
            return Err(RegistryOpenError::PinMismatch {
                stored: first_thumbprint,
                pinned: pinned.to_owned(),
            });
        }
        Signers::load(sql, &first_thumbprint, configuration)
    })
}

/// A Registry that has recorded no version would be taken for an empty database.
fn refuse_unversioned(sql: &impl Sql) -> Result<(), MigrationError> {
    let tables = "SELECT name FROM sqlite_master WHERE name IN ('foundation', 'migration')";
    match sql.query(tables, &[])?.as_slice() {
        [only] if only.text(0)? == "foundation" => Err(MigrationError::EarlierSchema {
            found: 0,
            baseline: SCHEMA.baseline,
        }),
        _ => Ok(()),
    }
}

/// Returns the thumbprint URI of the first key.
fn check(foundation: &Row, wire_version: WireVersion) -> Result<String, RegistryOpenError> {
    let stored_version = foundation.text(0)?.to_owned();
    if stored_version != wire_version.to_string() {
        return Err(RegistryOpenError::WireVersionMismatch {
            stored: stored_version,
            configured: wire_version,
        });
    }
    Ok(foundation.text(1)?.to_owned())
}

/// Returns the thumbprint URI of the first key.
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
