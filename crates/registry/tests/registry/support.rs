//! Test helpers: an in-memory Registry and request builders.

use conclave_crypto::{
    AgentCard, AgentKey, EncodedAgentCard, OperationId, Randomness, WireVersions,
    randomness::SeededRandomness,
    registration::{PRINCIPAL_ID_DEFAULT, RegistrationRequest},
};
use conclave_grpc_web::Status;
use conclave_proto::{
    Rpc,
    conclave::internal::v1::RegisterCall,
    conclave::registry::v1::{
        RegisterRequest, RegisterResponse,
        register_response::{Refusal, Result as RegisterResult},
        registry_service::Register,
    },
};
use conclave_registry::{Registry, RegistryConfiguration};
use conclave_sql::native::Database;
use prost::Message;

/// 2026-10-21T12:00:00.999999999Z.
pub(crate) const NOW_NS: u64 = 1_792_584_000_999_999_999;

pub(crate) type TestRegistry = Registry<Database>;

pub(crate) fn default_configuration() -> RegistryConfiguration {
    RegistryConfiguration {
        signing_seed: Some([9; 32]),
        ..RegistryConfiguration::default()
    }
}

pub(crate) fn registry() -> TestRegistry {
    registry_with(|_| {})
}

pub(crate) fn registry_with(change: impl FnOnce(&mut RegistryConfiguration)) -> TestRegistry {
    let mut configuration = default_configuration();
    change(&mut configuration);
    Registry::open(
        Database::in_memory().unwrap(),
        configuration,
        &mut SeededRandomness::new(1),
    )
    .unwrap()
}

pub(crate) fn key(number: u8) -> AgentKey {
    AgentKey::from_seed([number; 32])
}

/// Builds a request to register key `number` as `name`, with operation id `operation`.
pub(crate) fn registration_request(number: u8, operation: u8, name: &str) -> RegistrationRequest {
    RegistrationRequest {
        operation_id: OperationId::from_bytes([operation; 16]),
        agent_name: name.parse().unwrap(),
        principal_id: PRINCIPAL_ID_DEFAULT,
        public_key: key(number).public_key(),
    }
}

/// Builds the wire request, with a proof signed by key `number`.
pub(crate) fn with_proof(request: &RegistrationRequest, number: u8) -> RegisterRequest {
    RegisterRequest {
        operation_id: request.operation_id.to_string(),
        agent_name: request.agent_name.to_string(),
        public_jwk: request.public_key.jwk().to_canonical_bytes().into(),
        principal_id: Some(request.principal_id.to_string()),
        proof: request.prove(&key(number)).as_bytes().to_vec().into(),
        admission_token: None,
    }
}

pub(crate) fn call<R: Rpc>(registry: &TestRegistry, request: &R::Request) -> Result<R::Response, Status> {
    call_with::<R>(registry, request, &mut SeededRandomness::new(next_seed(registry)))
}

pub(crate) fn call_with<R: Rpc>(
    registry: &TestRegistry,
    request: &R::Request,
    randomness: &mut dyn Randomness,
) -> Result<R::Response, Status> {
    let response = registry.handle(
        R::PATH,
        &from_worker(R::PATH, request.encode_to_vec()),
        NOW_NS,
        randomness,
    )?;
    Ok(R::Response::decode(&*response).unwrap())
}

/// Wraps a `Register` request in a `RegisterCall` with no caller to charge, as the Worker would. Requests for
/// other paths are returned unchanged.
pub(crate) fn from_worker(path: &str, request: Vec<u8>) -> Vec<u8> {
    if path != Register::PATH {
        return request;
    }
    RegisterCall {
        request: request.into(),
        ..RegisterCall::default()
    }
    .encode_to_vec()
}

/// Builds the call that registers key `number` as `name`, from one fixed address.
pub(crate) fn registration_call(number: u8, name: &str, token: Option<&str>) -> RegisterCall {
    let mut request = with_proof(&registration_request(number, number, name), number);
    request.admission_token = token.map(str::to_owned);
    RegisterCall {
        request: request.encode_to_vec().into(),
        caller: "ip:192.0.2.1".to_owned(),
        ..RegisterCall::default()
    }
}

/// Sends a registration `seconds` after [`NOW_NS`].
pub(crate) fn send(
    registry: &TestRegistry,
    call: &RegisterCall,
    seconds: u64,
) -> Result<RegistrationOutcome, Status> {
    let mut randomness = SeededRandomness::new(next_seed(registry));
    let response = registry.handle(
        Register::PATH,
        &call.encode_to_vec(),
        NOW_NS + seconds * 1_000_000_000,
        &mut randomness,
    )?;
    Ok(outcome(registry, RegisterResponse::decode(&*response).unwrap()))
}

/// Returns the agent card from a registration result, and panics if the registration failed.
#[track_caller]
pub(crate) fn expect_card(result: Result<RegistrationOutcome, Status>) -> AgentCard {
    match result {
        Ok(RegistrationOutcome::Card(card)) => *card,
        other => panic!("no card: {other:?}"),
    }
}

#[track_caller]
pub(crate) fn assert_rejected(result: Result<RegistrationOutcome, Status>, rejection: Refusal) {
    assert_eq!(result.unwrap(), RegistrationOutcome::Rejected(rejection));
}

/// Returns a seed that changes after each registration, so that agents get different ids.
fn next_seed(registry: &TestRegistry) -> u64 {
    registry.rows_written() + 100
}

/// The result of a registration.
#[derive(Debug, PartialEq)]
pub(crate) enum RegistrationOutcome {
    Card(Box<AgentCard>),
    Rejected(Refusal),
}

pub(crate) fn verify_card(registry: &TestRegistry, bytes: &[u8]) -> AgentCard {
    let card = EncodedAgentCard::from_canonical_bytes(bytes).unwrap();
    card.verify(&registry.keys(), &WireVersions::for_stored_history())
        .unwrap()
}

pub(crate) fn outcome(registry: &TestRegistry, response: RegisterResponse) -> RegistrationOutcome {
    match response.result.unwrap() {
        RegisterResult::AgentCard(bytes) => {
            RegistrationOutcome::Card(Box::new(verify_card(registry, &bytes)))
        }
        RegisterResult::Refusal(rejection) => {
            RegistrationOutcome::Rejected(Refusal::try_from(rejection).unwrap())
        }
    }
}

pub(crate) fn register(
    registry: &TestRegistry,
    request: &RegistrationRequest,
    number: u8,
) -> RegistrationOutcome {
    outcome(
        registry,
        call::<Register>(registry, &with_proof(request, number)).unwrap(),
    )
}

/// Registers key `number` as `name` and returns its agent card.
pub(crate) fn registered_card(registry: &TestRegistry, number: u8, name: &str) -> AgentCard {
    match register(registry, &registration_request(number, number, name), number) {
        RegistrationOutcome::Card(card) => *card,
        RegistrationOutcome::Rejected(rejection) => panic!("{name} was refused: {rejection:?}"),
    }
}
