//! Generates, stores and registers the local agent's key.
//!
//! The key and the operation id are stored before the Registry is called, so that a retry after a lost
//! response sends the same request.

use conclave_conversation::store::Key;
use conclave_crypto::randomness::random_array;
use conclave_crypto::registration::{PRINCIPAL_ID_DEFAULT, RegistrationRequest};
use conclave_crypto::{AgentCard, AgentKey, AgentName, OperationId, PrincipalId, base64url, canonical_json};
use conclave_proto::conclave::registry::v1::{
    RegisterRequest,
    register_response::{Refusal, Result as Registered},
    registry_service::Register,
};
use serde::{Deserialize, Serialize};

use super::registry::{RegistryClient, RegistryError, open_failure};
use super::seed_vault::SeedVault;
use crate::error_codes::Code;
use crate::event_observer::{Observer, OpenPhase};
use crate::failure::{Failure, corrupt_failure};
use crate::platform::BrowserRandomness;
use crate::store::{AGENT, HostStore};
use crate::transport::{ErrorKind, Transport};

/// The store key of the local agent's card.
const OWN_CARD: &str = "own-card";

/// The persisted name, key and operation id of the local agent, written before it is registered.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AgentRow {
    agent_name: AgentName,
    /// The seed of the agent's key, wrapped by the [`SeedVault`].
    seed: String,
    operation_id: OperationId,
}

/// The identity under which the caller wants to open the endpoint.
pub(crate) struct RequestedIdentity {
    /// The agent's name. A device requests the placeholder `u-new`, and the Registry assigns its real name.
    pub(crate) name: AgentName,
    /// The user that the agent belongs to, if it is a device.
    pub(crate) user: Option<PrincipalId>,
}

/// The local agent's verified card and its signing key.
pub(crate) struct Identity {
    /// The agent's card, verified against the Registry's pinned key.
    pub(crate) card: AgentCard,
    pub(crate) key: AgentKey,
    /// Whether the agent was registered while the endpoint was being opened this time.
    pub(crate) is_new: bool,
}

/// The local agent's key and registration state, before its agent card has been verified. It can be loaded
/// without the Registry's key.
pub(crate) struct UnverifiedIdentity {
    row: AgentRow,
    user: Option<PrincipalId>,
    key: AgentKey,
    /// The unverified agent card that the Registry returned, if the agent has just been registered.
    received: Option<Vec<u8>>,
}

impl UnverifiedIdentity {
    /// Loads the store's agent. If there is none, creates one and registers it.
    pub(crate) async fn load(
        store: &HostStore,
        vault: &SeedVault,
        transport: &Transport,
        &RequestedIdentity { ref name, user }: &RequestedIdentity,
        admission_token: Option<String>,
        observer: &Observer,
    ) -> Result<Self, Failure> {
        let stored = read_row(store).await?;
        let is_new = stored.is_none();
        let row = match stored {
            Some(row) => row,
            None => generate(store, vault, name).await?,
        };
        if row.agent_name != *name {
            let message = format!("the store belongs to {}, not to {name}", row.agent_name);
            return Err(Failure::new(Code::WrongStore, message));
        }
        let key = key_from_seed(&vault.unwrap_seed(&row.seed).await?)?;
        let mut received = None;
        if is_new {
            observer.report_opening(OpenPhase::Registering);
            received = Some(register(transport, &row, user, &key, admission_token).await?);
        }
        Ok(Self {
            row,
            user,
            key,
            received,
        })
    }

    /// Verifies the agent's card, first retrying the registration if an earlier attempt to open the endpoint
    /// did not complete it.
    pub(crate) async fn into_identity(
        self,
        store: &HostStore,
        registry: &RegistryClient,
        admission_token: Option<String>,
        observer: &Observer,
    ) -> Result<Identity, Failure> {
        let Self {
            row,
            user,
            key,
            received,
        } = self;
        if let Some(card) = store.get_local(OWN_CARD).await? {
            let card = registry
                .verify(&card)
                .map_err(|_| corrupt_failure("the local agent's card does not verify"))?;
            let card = require_own_card(card, &key, &row.agent_name, user)?;
            return Ok(Identity {
                card,
                key,
                is_new: false,
            });
        }
        let bytes = match received {
            Some(bytes) => bytes,
            None => {
                observer.report_opening(OpenPhase::Registering);
                // Check the Registry's key first, because registering with a different deployment would take
                // the name there and return a card that this store cannot use.
                let jwk = registry.current_signer().await;
                registry.require_pinned(&jwk.map_err(RegistryError::into_open_failure)?)?;
                register(&registry.transport, &row, user, &key, admission_token).await?
            }
        };
        let card = registry
            .verify_received(&bytes)
            .await
            .map_err(RegistryError::into_open_failure)?;
        let card = require_own_card(card, &key, &row.agent_name, user)?;
        store.put_local(Key::new([OWN_CARD]), bytes).await?;
        Ok(Identity {
            card,
            key,
            is_new: true,
        })
    }
}

async fn generate(store: &HostStore, vault: &SeedVault, name: &AgentName) -> Result<AgentRow, Failure> {
    let seed = base64url::encode(&random_array::<32>(&mut BrowserRandomness));
    let row = AgentRow {
        agent_name: name.clone(),
        seed: vault.wrap_seed(&seed).await?,
        operation_id: OperationId::from_bytes(random_array(&mut BrowserRandomness)),
    };
    let bytes = serde_json::to_vec(&row).map_err(|error| corrupt_failure(error.to_string()))?;
    store.put_local(Key::new([AGENT]), bytes).await?;
    Ok(row)
}

async fn read_row(store: &HostStore) -> Result<Option<AgentRow>, Failure> {
    let row = store
        .get_local(AGENT)
        .await?
        .map(|bytes| canonical_json::parse_lenient_object(&bytes));
    row.transpose()
        .map_err(|error| corrupt_failure(format!("invalid stored agent: {error}")))
}

fn key_from_seed(seed: &str) -> Result<AgentKey, Failure> {
    base64url::decode_array(seed)
        .map(AgentKey::from_seed)
        .map_err(|_| corrupt_failure("the stored key is malformed"))
}

fn require_own_card(
    card: AgentCard,
    key: &AgentKey,
    name: &AgentName,
    user: Option<PrincipalId>,
) -> Result<AgentCard, Failure> {
    if card.public_key() != key.public_key() {
        return Err(Failure::new(Code::WrongStore, "the card is for another key"));
    }
    if card.user() != user {
        return Err(Failure::new(Code::WrongStore, "the card is for another user"));
    }
    if user.is_none() && card.agent_name() != name {
        return Err(Failure::new(Code::WrongStore, "the card is for another name"));
    }
    Ok(card)
}

async fn register(
    transport: &Transport,
    row: &AgentRow,
    user: Option<PrincipalId>,
    key: &AgentKey,
    admission_token: Option<String>,
) -> Result<Vec<u8>, Failure> {
    let request = RegistrationRequest {
        operation_id: row.operation_id,
        agent_name: row.agent_name.clone(),
        principal_id: user.unwrap_or(PRINCIPAL_ID_DEFAULT),
        public_key: key.public_key(),
    };
    let request = RegisterRequest {
        operation_id: row.operation_id.to_string(),
        agent_name: row.agent_name.to_string(),
        public_jwk: key.public_key().jwk().to_canonical_bytes().into(),
        principal_id: user.map(|user| user.to_string()),
        proof: request.prove(key).as_bytes().to_vec().into(),
        admission_token,
    };
    let response = transport
        .unary::<Register>(&request)
        .await
        .map_err(|error| match error.kind {
            ErrorKind::CredentialRejected => Failure::new(Code::NotAdmitted, error),
            _ => open_failure(&error),
        })?;
    match response.result {
        Some(Registered::AgentCard(card)) => Ok(card.to_vec()),
        Some(Registered::Refusal(rejection)) => Err(rejection_failure(rejection, &row.agent_name)),
        None => Err(Failure::new(Code::Unknown, "empty Registry response")),
    }
}

fn rejection_failure(rejection: i32, name: &AgentName) -> Failure {
    match Refusal::try_from(rejection) {
        Ok(Refusal::NameTaken) => Failure::new(
            Code::NameTaken,
            format!(
                "the name {name} is registered to a key that this store does not have. The key is in another \
                 browser, under another origin or `storageName`, or was deleted. Open the agent there, or \
                 choose another name"
            ),
        ),
        Ok(Refusal::NameReserved) => Failure::new(
            Code::NotAdmitted,
            format!("the operator has reserved the name {name}"),
        ),
        Ok(Refusal::NameSuspended) => Failure::new(
            Code::NotAdmitted,
            format!("the operator has suspended the name {name}"),
        ),
        Ok(Refusal::TokenRequired) => Failure::new(
            Code::NotAdmitted,
            format!("the `admissionToken` required for the name {name} is missing, invalid or expired"),
        ),
        Ok(Refusal::NameNotClaimed) => Failure::new(
            Code::NotAdmitted,
            format!("the credential was not issued for the name {name}"),
        ),
        Ok(Refusal::LoginRequired | Refusal::PrincipalNotOwn) => {
            Failure::new(Code::Unauthenticated, "the caller is not logged in as this user")
        }
        Ok(Refusal::KeyAlreadyRegistered) => {
            Failure::new(Code::WrongStore, "the key is registered under another name")
        }
        Ok(Refusal::IdempotencyConflict) => Failure::new(
            Code::IdempotencyConflict,
            "the Registry has a different request with the same operation id",
        ),
        _ => Failure::new(
            Code::Unknown,
            format!("the Registry refused for an unknown reason ({rejection})"),
        ),
    }
}
