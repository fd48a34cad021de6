#![forbid(unsafe_code)]
//! The Registry of agents: records who owns each name and key, and signs their cards.
//!
//! It serves `conclave.registry.v1`; start at `Registry::handle`. State is stored through [`conclave_sql::Sql`], and
//! the caller supplies time, randomness and transport. One `Registry` is the only writer of its database.
//!
//! | module | purpose |
//! | - | - |
//! | [`configuration`] | the operator's settings |
//! | `storage` | creates the tables and checks their signer and version |
//! | `request` | parses and validates requests |
//! | `registration` | assigns names and keys, and issues cards |
//! | `directory` | looks up and lists cards |
//! | `access` | tells the Worker which keys and callers to accept |
//!
//! A name or key is assigned permanently: cards have no expiry, no rotation and no revocation.

mod access;
pub mod configuration;
mod directory;
mod registration;
mod request;
mod storage;

use conclave_crypto::{AgentKey, PublicKey, Randomness, WIRE_VERSION, WireVersion};
use conclave_grpc_web::Status;
use conclave_proto::{
    Rpc,
    conclave::registry::v1::{
        GetSignerResponse,
        registry_service::{GetSigner, List, Lookup, Register},
    },
};
use conclave_sql::Sql;
use prost::Message;

pub use access::ACCESS_METHOD;
pub use configuration::{AdmissionToken, AdmissionTokenError, RegistryConfiguration};
pub use directory::LIST_PAGE_LENGTH;
pub use registration::MINT_ATTEMPTS_MAX;
pub use request::REQUEST_BYTES_MAX;
pub use storage::RegistryOpenError;

/// A Registry over its database.
#[derive(Debug)]
pub struct Registry<S> {
    sql: S,
    signer: AgentKey,
    admission: Option<AdmissionToken>,
    wire_version: WireVersion,
}

impl<S: Sql> Registry<S> {
    /// Opens the Registry in `sql`, and creates it if the database is empty.
    ///
    /// Without a configured seed, a new Registry generates one from `randomness` and stores it.
    ///
    /// # Errors
    /// Fails without writing if a required seed is missing, the storage has another signer, wire version or schema
    /// version, or SQL fails.
    pub fn open(
        sql: S,
        configuration: RegistryConfiguration,
        randomness: &mut dyn Randomness,
    ) -> Result<Self, RegistryOpenError> {
        Self::open_speaking(sql, configuration, WIRE_VERSION, randomness)
    }

    /// As [`Registry::open`], issuing cards in another wire version.
    ///
    /// # Errors
    ///
    /// As [`Registry::open`].
    pub fn open_speaking(
        sql: S,
        configuration: RegistryConfiguration,
        wire_version: WireVersion,
        randomness: &mut dyn Randomness,
    ) -> Result<Self, RegistryOpenError> {
        let signer = storage::open(&sql, configuration.signing_seed, wire_version, randomness)?;
        Ok(Self {
            sql,
            signer,
            admission: configuration.admission_token,
            wire_version,
        })
    }

    /// The key every card is signed with.
    pub const fn signer(&self) -> PublicKey {
        self.signer.public_key()
    }

    /// Rows written since the database was opened.
    pub fn rows_written(&self) -> u64 {
        self.sql.rows_written()
    }

    /// Handles the RPC at `path`, `/conclave.registry.v1.RegistryService/…`. `now_ns` is the time in nanoseconds since
    /// the Unix epoch; `randomness` generates agent ids.
    ///
    /// # Errors
    /// `UNIMPLEMENTED` for an unknown path, `INVALID_ARGUMENT` for a malformed request, `UNAUTHENTICATED` for a
    /// registration without a valid proof or admission token, `RESOURCE_EXHAUSTED` if no free agent id is found, and
    /// `INTERNAL` if storage fails. Nothing is stored after an error.
    pub fn handle(
        &self,
        path: &str,
        request: &[u8],
        now_ns: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Vec<u8>, Status> {
        if path == GetSigner::PATH {
            request::decode::<GetSigner>(request)?;
            Ok(self.get_signer().encode_to_vec())
        } else if path == Register::PATH {
            let attempt = request::registration(request::decode::<Register>(request)?)?;
            self.register(&attempt, now_ns, randomness)
                .map(|response| response.encode_to_vec())
        } else if path == Lookup::PATH {
            let key = request::lookup(request::decode::<Lookup>(request)?)?;
            self.lookup(&key).map(|response| response.encode_to_vec())
        } else if path == List::PATH {
            let after = request::list(request::decode::<List>(request)?)?;
            self.list(after).map(|response| response.encode_to_vec())
        } else if path == ACCESS_METHOD {
            self.access_list().map(|list| list.encode_to_vec())
        } else {
            Err(Status::unimplemented(format!(
                "the Registry does not serve {path}"
            )))
        }
    }

    fn get_signer(&self) -> GetSignerResponse {
        let jwk = self.signer.public_key().jwk();
        GetSignerResponse {
            public_jwk: jwk.to_canonical_bytes().into(),
            thumbprint_uri: jwk.thumbprint_uri(),
        }
    }
}
