//! Parses and validates the Registry's requests. Errors name the field and the problem.

use conclave_crypto::{
    AgentId, AgentName, EncodedAgentCard, PublicJwk, Signature, UserId,
    registration::{PRINCIPAL_ID_DEFAULT, RegistrationRequest},
    user::{device_name, new_device_name},
};
use conclave_grpc_web::Status;
use conclave_limits::LoginStatus;
use conclave_proto::{
    Rpc,
    conclave::internal::v1::{
        RegisterCall, UserCall,
        register_call::{Claim, Standing},
    },
    conclave::registry::v1::{
        ListRequest, LookupRequest, LookupUserRequest, lookup_request::By, lookup_user_request::By as UserBy,
        registry_service::Register,
    },
};
use prost::Message;
use std::{fmt::Display, str::FromStr};

/// The maximum size of an encoded request, in bytes. A registration with every field at its maximum length
/// takes about 900.
pub const REQUEST_BYTES_MAX: usize = 4_096;

/// A parsed registration whose proof and admission token are not yet checked.
pub(crate) struct RegistrationAttempt {
    pub(crate) request: RegistrationRequest,
    pub(crate) proof: Signature,
    pub(crate) admission_token: Option<String>,
    /// The id, in text form, of the caller whose rate limit is charged, or empty to charge no one.
    pub(crate) caller: String,
    /// The string claims of the caller's verified token.
    pub(crate) claims: Vec<Claim>,
    pub(crate) login: LoginStatus,
    pub(crate) has_api_key: bool,
}

impl RegistrationAttempt {
    /// Returns whether the request registers a new device, whose name the Registry chooses.
    pub(crate) fn is_for_device(&self) -> bool {
        self.request.agent_name == new_device_name()
    }

    /// Returns the user who would own the new device, or `None` unless this is a device registration by a
    /// logged-in user.
    pub(crate) fn device_owner(&self) -> Option<&UserId> {
        self.login.user().filter(|_| self.is_for_device())
    }

    /// Returns whether the app has authenticated the caller as a program with exactly the requested name.
    pub(crate) fn is_authenticated_program(&self) -> bool {
        matches!(&self.login, LoginStatus::Program(name) if *name == self.request.agent_name)
    }

    /// Returns whether the token claim called `name` exactly equals the requested agent name. Normalising the
    /// value would let two users claim the same name.
    pub(crate) fn name_matches_claim(&self, name: &str) -> bool {
        self.claims
            .iter()
            .any(|claim| claim.name == name && claim.value == self.request.agent_name.as_str())
    }
}

pub(crate) enum LookupKey {
    AgentId(AgentId),
    AgentName(AgentName),
}

/// The key for looking up a user: either the user id or the name of one of their devices.
pub(crate) enum UserLookupKey {
    UserId(UserId),
    Device(AgentName),
}

/// The identity that the Worker has verified for the sender of a user-related request.
pub(crate) struct VerifiedSender {
    pub(crate) user: Option<UserId>,
    agent: Option<AgentId>,
    /// The agent card included in the sender's proof.
    pub(crate) card: Option<EncodedAgentCard>,
}

impl VerifiedSender {
    pub(crate) fn require_user(&self) -> Result<&UserId, Status> {
        self.user
            .as_ref()
            .ok_or_else(|| Status::unauthenticated("this call requires a user's login"))
    }

    pub(crate) fn require_agent(&self) -> Result<AgentId, Status> {
        self.agent
            .ok_or_else(|| Status::permission_denied("this call requires a device's proof"))
    }
}

pub(crate) fn decode<R: Rpc>(bytes: &[u8]) -> Result<R::Request, Status> {
    if bytes.len() > REQUEST_BYTES_MAX {
        let message = format!(
            "the request is {} bytes, exceeding the limit of {REQUEST_BYTES_MAX}",
            bytes.len()
        );
        return Err(Status::invalid_argument(message));
    }
    R::Request::decode(bytes)
        .map_err(|error| Status::invalid_argument(format!("failed to decode the request: {error}")))
}

/// Decodes the wrapper in which the Worker passes a request and the caller's identity. Unknown fields are
/// rejected, because information added by a newer Worker must not be silently ignored.
fn decode_call<T: Message + Default>(bytes: &[u8]) -> Result<T, Status> {
    let call = T::decode(bytes).map_err(|error| invalid_field("the call", error))?;
    if call.encoded_len() < bytes.len() {
        return Err(Status::unimplemented("a call has an unknown field"));
    }
    Ok(call)
}

pub(crate) fn parse_registration(call: &[u8]) -> Result<RegistrationAttempt, Status> {
    let call = decode_call::<RegisterCall>(call)?;
    let request = decode::<Register>(&call.request)?;
    let public_jwk = PublicJwk::from_canonical_bytes(&request.public_jwk)
        .map_err(|error| invalid_field("public_jwk", error))?;
    let principal_id = match request.principal_id {
        Some(text) => parse_field("principal_id", &text)?,
        None => PRINCIPAL_ID_DEFAULT,
    };
    let proof = <[u8; 64]>::try_from(&*request.proof).map_err(|_| {
        invalid_field(
            "proof",
            format_args!("{} bytes instead of 64", request.proof.len()),
        )
    })?;
    let login = match &call.standing {
        Some(Standing::UserId(user)) => LoginStatus::User(parse_field("the user id", user)?),
        Some(Standing::ProgramName(name)) => LoginStatus::Program(parse_field("the program's name", name)?),
        _ if call.has_users => LoginStatus::Absent,
        _ => LoginStatus::NotOffered,
    };
    Ok(RegistrationAttempt {
        request: RegistrationRequest {
            operation_id: parse_field("operation_id", &request.operation_id)?,
            agent_name: parse_field("agent_name", &request.agent_name)?,
            principal_id,
            public_key: public_jwk.public_key(),
        },
        proof: Signature::from_bytes(proof).map_err(|error| invalid_field("proof", error))?,
        admission_token: request.admission_token,
        caller: call.caller,
        claims: call.claims,
        login,
        has_api_key: matches!(call.standing, Some(Standing::ApiKey(_))),
    })
}

pub(crate) fn parse_user_call<R: Rpc>(call: &[u8]) -> Result<(R::Request, VerifiedSender), Status> {
    let call = decode_call::<UserCall>(call)?;
    let sender = VerifiedSender {
        user: call
            .user_id
            .map(|text| parse_field("the user id", &text))
            .transpose()?,
        agent: call
            .agent_id
            .map(|text| parse_field("the agent id", &text))
            .transpose()?,
        card: call
            .agent_card
            .map(|bytes| {
                EncodedAgentCard::from_canonical_bytes(&bytes)
                    .map_err(|error| invalid_field("the card", error))
            })
            .transpose()?,
    };
    Ok((decode::<R>(&call.request)?, sender))
}

pub(crate) fn parse_user_key(request: LookupUserRequest) -> Result<UserLookupKey, Status> {
    match request.by {
        Some(UserBy::UserId(text)) => parse_field("user_id", &text).map(UserLookupKey::UserId),
        Some(UserBy::AgentId(text)) => parse_field("agent_id", &text)
            .map(device_name)
            .map(UserLookupKey::Device),
        Some(UserBy::AgentName(text)) => parse_field("agent_name", &text).map(UserLookupKey::Device),
        None => Err(Status::invalid_argument(
            "exactly one of user_id, agent_id and agent_name is required",
        )),
    }
}

pub(crate) fn parse_agent_id(bytes: &[u8]) -> Result<AgentId, Status> {
    bytes
        .try_into()
        .map(AgentId::from_bytes)
        .map_err(|error| invalid_field("the agent id", error))
}

pub(crate) fn parse_lookup(request: LookupRequest) -> Result<LookupKey, Status> {
    match request.by {
        Some(By::AgentId(text)) => parse_field("agent_id", &text).map(LookupKey::AgentId),
        Some(By::AgentName(text)) => parse_field("agent_name", &text).map(LookupKey::AgentName),
        None => Err(Status::invalid_argument(
            "exactly one of agent_id and agent_name is required",
        )),
    }
}

pub(crate) fn parse_list(request: ListRequest) -> Result<Option<AgentId>, Status> {
    request
        .after_agent_id
        .map(|text| parse_field("after_agent_id", &text))
        .transpose()
}

pub(crate) fn parse_field<T: FromStr<Err: Display>>(name: &str, text: &str) -> Result<T, Status> {
    text.parse().map_err(|error| invalid_field(name, error))
}

fn invalid_field(name: &str, problem: impl Display) -> Status {
    Status::invalid_argument(format!("{name}: {problem}"))
}
