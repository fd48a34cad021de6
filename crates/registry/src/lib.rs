#![forbid(unsafe_code)]
//! The Registry of agents: records who owns each name and key, and signs their agent cards.
//!
//! It serves `conclave.registry.v1`; start at `Registry::handle`. State is stored through
//! [`conclave_sql::Sql`], and the caller supplies time, randomness and transport. A `Registry` must be the
//! only writer of its database.
//!
//! | module | purpose |
//! | - | - |
//! | [`configuration`] | the operator's settings |
//! | `storage` | creates or migrates the tables, and checks their signer and version |
//! | `request` | parses and validates requests |
//! | `registration` | assigns names and keys, and issues agent cards |
//! | `devices`, `device_list` | store users' devices, and decide which are active |
//! | `device_readmission` | restores the agent card of a device that is missing from a backup |
//! | `erasure`, `erased_data` | remove a user's id, and remember the topics and files deleted with it |
//! | `backup_comparison` | tells a restore whether the Registry has everything that a backup has |
//! | `name_registration_token`, `registration_rate_limit` | one-time tokens, and each caller's rate limit |
//! | `suspension`, `caller_suspension` | suspend names and callers |
//! | `key_rotation` | rotates the key that signs agent cards |
//! | `sealing` | derives the keys with which users' devices seal their stores |
//! | `directory` | looks up and lists agent cards |
//! | `timestamp` | signs a hash together with the current time and the states of agents |
//! | `agent_states` | tells the Dispatcher which agents are retired or suspended |
//! | `access_list` | tells the Worker which keys and callers to accept |
//!
//! Names and keys are assigned permanently: an agent card never expires or changes.

mod access_list;
mod agent_states;
mod backup_comparison;
mod caller_suspension;
pub mod configuration;
mod device_list;
mod device_readmission;
mod devices;
mod directory;
mod erased_data;
mod erasure;
mod failure;
mod key_rotation;
mod name_registration_token;
mod registration;
mod registration_rate_limit;
mod request;
mod sealing;
mod storage;
mod suspension;
mod timestamp;

use conclave_crypto::{PublicKey, Randomness, RegistryKeys, WIRE_VERSION, WireVersion};
use conclave_grpc_web::Status;
use conclave_proto::{
    Rpc,
    conclave::registry::v1::{
        GetSignerResponse, RegisterResponse, ReportOpenedResponse, RetireDeviceResponse,
        registry_service::{
            Checkpoint, GetSealingKey, GetSigner, List, Lookup, LookupUser, Register, ReportOpened,
            RetireDevice, Timestamp,
        },
    },
};
use conclave_sql::{Sql, Value};
use failure::Failure;
use key_rotation::RegistrySigningKeys;
use prost::Message;
use std::cell::RefCell;

pub use access_list::ACCESS_METHOD;
pub use agent_states::AGENT_STATES_METHOD;
pub use backup_comparison::BackupComparison;
pub use caller_suspension::SUSPENDED_CALLERS_MAX;
pub use configuration::{AdmissionToken, AdmissionTokenError, NamePolicy, RegistryConfiguration};
pub use device_list::{ACTIVE_DEVICES_MAX, ACTIVE_MS, LISTED_DEVICES_MAX};
pub use devices::{IS_RETIRED_METHOD, RECENTLY_RETIRED_MAX};
pub use directory::LIST_PAGE_LENGTH;
pub use erased_data::{Erased, ErasedPage};
pub use erasure::{DevicePage, ErasureResult};
pub use key_rotation::RotationResult;
pub use name_registration_token::TOKEN_LIFETIME_SECONDS_DEFAULT;
pub use registration::AGENT_ID_ATTEMPTS_MAX;
pub use request::REQUEST_BYTES_MAX;
pub use storage::{RegistryOpenError, SCHEMA};
pub use suspension::SUSPENDED_NAMES_MAX;
pub use timestamp::TIMESTAMP_AGENTS_MAX;

const NANOSECONDS_PER_SECOND: u64 = 1_000_000_000;

const fn to_seconds(nanoseconds: u64) -> u64 {
    nanoseconds / NANOSECONDS_PER_SECOND
}

const fn to_milliseconds(nanoseconds: u64) -> u64 {
    nanoseconds / 1_000_000
}

/// The Registry of agent names and keys, backed by an SQL database.
#[derive(Debug)]
pub struct Registry<S> {
    sql: S,
    signers: RefCell<RegistrySigningKeys>,
    configuration: RegistryConfiguration,
    wire_version: WireVersion,
}

impl<S: Sql> Registry<S> {
    /// Opens the Registry in `sql`, creating it if the database is empty.
    ///
    /// If no seed is configured, a new Registry generates one from `randomness` and stores it.
    ///
    /// # Errors
    /// Fails without writing anything if a required seed is missing, if the database has a different signer
    /// or wire version or a newer schema, if it is empty although a key is pinned, or if an SQL statement
    /// fails.
    pub fn open(
        sql: S,
        configuration: RegistryConfiguration,
        randomness: &mut dyn Randomness,
    ) -> Result<Self, RegistryOpenError> {
        Self::open_with_wire_version(sql, configuration, WIRE_VERSION, randomness)
    }

    /// Like [`Registry::open`], but issues agent cards in the given `wire_version`.
    ///
    /// # Errors
    ///
    /// Same as [`Registry::open`].
    pub fn open_with_wire_version(
        sql: S,
        configuration: RegistryConfiguration,
        wire_version: WireVersion,
        randomness: &mut dyn Randomness,
    ) -> Result<Self, RegistryOpenError> {
        let signers = storage::open(&sql, &configuration, wire_version, randomness)?;
        Ok(Self {
            sql,
            signers: RefCell::new(signers),
            configuration,
            wire_version,
        })
    }

    /// Returns the Registry's first public key, which clients pin.
    pub fn signer(&self) -> PublicKey {
        self.signers.borrow().keys.first()
    }

    /// Returns the Registry's first public key and its successors. Every agent card is signed with one of
    /// them.
    pub fn keys(&self) -> RegistryKeys {
        self.signers.borrow().keys.clone()
    }

    /// Returns whether the configuration pins the Registry's first key, which prevents a new Registry from
    /// being created if the database is lost.
    pub fn is_key_pinned(&self) -> bool {
        self.configuration.pinned_key.is_some()
    }

    /// Returns the Registry's newest key if its seed comes from the configuration. A copy of the database
    /// cannot be opened without that seed.
    pub fn configured_key(&self) -> Option<PublicKey> {
        let newest = self.keys().newest();
        self.configuration.keys().find(|key| *key == newest)
    }

    /// Returns the number of rows written since the database was opened.
    pub fn rows_written(&self) -> u64 {
        self.sql.rows_written()
    }

    /// Handles the RPC at `path`, `/conclave.registry.v1.RegistryService/…`. `now_ns` is the time in
    /// nanoseconds since the Unix epoch, and `randomness` is used to generate agent ids. A Register request
    /// must be wrapped in a `RegisterCall`, and requests about users in a `UserCall`.
    ///
    /// # Errors
    /// Nothing is stored if the call fails.
    ///
    /// - `UNIMPLEMENTED` for an unknown path, or an unknown field in one of those wrappers.
    /// - `INVALID_ARGUMENT` for a malformed request.
    /// - `UNAUTHENTICATED` for a registration without a valid proof or admission token, and for a change to
    ///   a device or a request for a sealing key without a logged-in user.
    /// - `NOT_FOUND` for a change to a device that does not belong to that user.
    /// - `RESOURCE_EXHAUSTED` if the registration rate limit is exceeded.
    /// - `INTERNAL` if storage fails.
    pub fn handle(
        &self,
        path: &str,
        request: &[u8],
        now_ns: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Vec<u8>, Status> {
        self.retire_old_key(now_ns)?;
        if path == GetSigner::PATH {
            request::decode::<GetSigner>(request)?;
            Ok(self.get_signer().encode_to_vec())
        } else if path == Register::PATH {
            let attempt = request::parse_registration(request)?;
            let answer = self.in_transaction(|| self.register(&attempt, now_ns, randomness))?;
            Ok(RegisterResponse { result: Some(answer) }.encode_to_vec())
        } else if path == Lookup::PATH {
            let key = request::parse_lookup(request::decode::<Lookup>(request)?)?;
            Ok(self.lookup(&key)?.encode_to_vec())
        } else if path == List::PATH {
            let after = request::parse_list(request::decode::<List>(request)?)?;
            self.list(after).map(|response| response.encode_to_vec())
        } else if path == Timestamp::PATH || path == Checkpoint::PATH {
            self.issue_timestamp(&request::decode::<Timestamp>(request)?, now_ns)
                .map(|response| response.encode_to_vec())
        } else if path == LookupUser::PATH {
            let (request, sender) = request::parse_user_call::<LookupUser>(request)?;
            let user = self.lookup_user(&request::parse_user_key(request)?, sender.user.as_ref(), now_ns)?;
            Ok(user.encode_to_vec())
        } else if path == ReportOpened::PATH {
            let (_, sender) = request::parse_user_call::<ReportOpened>(request)?;
            self.record_app_opened(&sender, now_ns)?;
            Ok(ReportOpenedResponse {}.encode_to_vec())
        } else if path == RetireDevice::PATH {
            let (request, sender) = request::parse_user_call::<RetireDevice>(request)?;
            let name = request::parse_field("agent_name", &request.agent_name)?;
            let changed = self.retire_device(&name, Some(sender.require_user()?), now_ns)?;
            Ok(RetireDeviceResponse { changed }.encode_to_vec())
        } else if path == GetSealingKey::PATH {
            let (_, sender) = request::parse_user_call::<GetSealingKey>(request)?;
            Ok(self.sealing_key(sender.require_user()?)?.encode_to_vec())
        } else if path == IS_RETIRED_METHOD {
            Ok(vec![self.is_retired(request::parse_agent_id(request)?)?.into()])
        } else if path == AGENT_STATES_METHOD {
            self.report_agent_states(request)
        } else if path == ACCESS_METHOD {
            self.access_list(now_ns).map(|list| list.encode_to_vec())
        } else {
            Err(Status::unimplemented(format!(
                "the Registry does not serve {path}"
            )))
        }
    }

    fn get_signer(&self) -> GetSignerResponse {
        let jwk = self.signer().jwk();
        GetSignerResponse {
            public_jwk: jwk.to_canonical_bytes().into(),
            thumbprint_uri: jwk.thumbprint_uri(),
            rotations: self.keys().rotations().to_vec().into(),
        }
    }

    /// Runs `body` in a transaction.
    fn in_transaction<T>(&self, body: impl FnOnce() -> Result<T, Failure>) -> Result<T, Status> {
        Ok(self.sql.transaction(body)?)
    }

    fn row_exists(&self, statement: &str, parameters: &[Value]) -> Result<bool, Failure> {
        Ok(!self.sql.query(statement, parameters)?.is_empty())
    }

    fn query_count(&self, statement: &str) -> Result<u64, Failure> {
        Ok(self
            .sql
            .query(statement, &[])?
            .first()
            .map_or(Ok(0), |row| row.unsigned(0))?)
    }
}
