//! Registers an agent's name and key, in one transaction.
//!
//! An attempt is identified by its key and operation id. Retrying a successful attempt returns the same agent
//! card, or a conflict if the content differs. Refusals are not stored, so a rejected caller cannot fill the
//! database.

use crate::{
    NamePolicy, Registry, failure::Failure, request::RegistrationAttempt, to_milliseconds, to_seconds,
};
use conclave_crypto::{
    AgentCard, AgentId, AgentName, IssuedAt, Randomness, UserId,
    agent_card::AgentCardClaims,
    randomness::random_array,
    registration::{PRINCIPAL_ID_DEFAULT, RegistrationRequest},
    user::{DEVICE_NAME_PREFIX, device_name},
};
use conclave_grpc_web::Status;
use conclave_limits::LoginStatus;
use conclave_proto::conclave::registry::v1::register_response::{Refusal, Result as RegisterResult};
use conclave_sql::{Sql, Value};
use sha2::{Digest, Sha256};

/// How many random agent ids a registration tries before it fails. An id has 16 bytes, so collisions mean
/// that the random source is broken.
pub const AGENT_ID_ATTEMPTS_MAX: usize = 8;

/// What a registration attempt is entitled to, provided that its proof of possession is valid.
enum Access {
    /// The operation has already succeeded, and gets this response. A retry needs no token, because the first
    /// attempt may have used up a one-time token, and is not rate-limited.
    Retry(RegisterResult),
    /// The operator or the app has granted the requested name to the caller, who is exempt from the admission
    /// token, the rate limit and the name policy.
    NameGranted,
    /// The caller may register, subject to the rate limit and the name policy.
    Admitted,
    /// The deployment requires an admission token, and the caller's is missing or wrong.
    Denied,
}

impl<S: Sql> Registry<S> {
    /// Processes a registration attempt, and returns either the agent card or a refusal. Must be called
    /// inside a transaction.
    pub(crate) fn register(
        &self,
        attempt: &RegistrationAttempt,
        now_ns: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<RegisterResult, Failure> {
        let request = &attempt.request;
        let access = self.decide_access(attempt, now_ns)?;
        // Check the rate limit before the signature, so that a flood is cheap to reject.
        let charge = match access {
            Access::Retry(_) | Access::NameGranted => None,
            Access::Admitted | Access::Denied => self.check_rate_limit(&attempt.caller, now_ns)?,
        };
        // An invalid proof and an invalid admission token return the same error, so that a caller cannot tell
        // which check failed.
        if !request.is_proven_by(&attempt.proof) || matches!(access, Access::Denied) {
            return Err(Failure(Status::unauthenticated(
                "the proof of possession or the admission token is invalid",
            )));
        }
        if self.is_suspended(&request.agent_name)? {
            return Ok(RegisterResult::Refusal(Refusal::NameSuspended.into()));
        }
        if let Access::Retry(response) = access {
            return Ok(response);
        }
        if let Some(rejection) = self.find_rejection(attempt, &access, now_ns)? {
            return Ok(RegisterResult::Refusal(rejection.into()));
        }
        let card = self.issue_card(request, attempt.device_owner(), now_ns, randomness)?;
        self.delete_name_token(&request.agent_name)?;
        if let Some(charge) = charge {
            self.store_token_buckets(&attempt.caller, &charge)?;
        }
        Ok(RegisterResult::AgentCard(card.into()))
    }

    /// Classifies an attempt by the first rule that applies to it.
    fn decide_access(&self, attempt: &RegistrationAttempt, now_ns: u64) -> Result<Access, Failure> {
        if let Some(response) = self.find_response_for_retry(&attempt.request)? {
            return Ok(Access::Retry(response));
        }
        if attempt.is_authenticated_program() || self.has_name_token(attempt, now_ns)? {
            return Ok(Access::NameGranted);
        }
        // A user's login takes the place of the admission token when the user registers a device.
        if attempt.device_owner().is_some() {
            return Ok(Access::Admitted);
        }
        Ok(match &self.configuration.admission_token {
            None => Access::Admitted,
            Some(token) if token.matches(attempt.admission_token.as_deref()) => Access::Admitted,
            Some(_) => Access::Denied,
        })
    }

    /// Returns the first reason to refuse a new registration attempt, if any.
    fn find_rejection(
        &self,
        attempt: &RegistrationAttempt,
        access: &Access,
        now_ns: u64,
    ) -> Result<Option<Refusal>, Failure> {
        let name = &attempt.request.agent_name;
        if self.row_exists(
            "SELECT 1 FROM agent WHERE key_thumbprint = ?",
            &[thumbprint(&attempt.request)],
        )? {
            return Ok(Some(Refusal::KeyAlreadyRegistered));
        }
        if has_foreign_principal(attempt) {
            return Ok(Some(Refusal::PrincipalNotOwn));
        }
        if attempt.is_for_device() {
            return Ok(attempt.login.user().is_none().then_some(Refusal::LoginRequired));
        }
        if has_device_prefix(name) {
            return Ok(Some(Refusal::NameReserved));
        }
        if self.is_name_taken(name)? {
            return Ok(Some(Refusal::NameTaken));
        }
        if matches!(access, Access::NameGranted) {
            return Ok(None);
        }
        let is_reserved = self
            .configuration
            .reserved_names
            .iter()
            .any(|reserved| reserved == name.as_str());
        Ok(match (&attempt.login, &self.configuration.policy) {
            (LoginStatus::Program(_), _) => Some(Refusal::NameNotClaimed),
            // A user who could choose a name could pose as one of the app's programs.
            (LoginStatus::User(_), _) | (_, NamePolicy::Token) => Some(Refusal::TokenRequired),
            (_, NamePolicy::User(_)) if !attempt.has_api_key => Some(Refusal::TokenRequired),
            (_, NamePolicy::Claim(claim)) if !attempt.name_matches_claim(claim) => {
                Some(Refusal::NameNotClaimed)
            }
            _ => (is_reserved || self.is_reserved_by_token(name, now_ns)?).then_some(Refusal::NameReserved),
        })
    }

    pub(crate) fn is_name_taken(&self, name: &AgentName) -> Result<bool, Failure> {
        self.row_exists(
            "SELECT 1 FROM agent WHERE agent_name = ?",
            &[name.as_str().into()],
        )
    }

    /// Signs and stores a new agent card, and returns its canonical bytes. If `owner` is given, the agent is
    /// registered as a device of that user.
    fn issue_card(
        &self,
        request: &RegistrationRequest,
        owner: Option<&UserId>,
        now_ns: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<Vec<u8>, Failure> {
        let issued_at = IssuedAt::from_unix_seconds(to_seconds(now_ns))
            .ok_or_else(|| Failure(Status::internal("the Registry's clock is past the year 9999")))?;
        let agent_id = self.generate_agent_id(randomness)?;
        let (agent_name, principal_id) = match owner {
            Some(user) => (device_name(agent_id), user.principal_id()),
            None => (request.agent_name.clone(), request.principal_id),
        };
        let card = AgentCard::issue(
            self.signers.borrow().signing_key(),
            AgentCardClaims {
                agent_id,
                principal_id,
                agent_name,
                public_key: request.public_key,
                issued_at,
                version: self.wire_version,
            },
        );
        self.store_card(&card)?;
        self.sql.execute(
            "INSERT INTO operation (key_thumbprint, operation_id, request_hash, agent_id) VALUES (?, ?, ?, ?)",
            &[
                thumbprint(request),
                request.operation_id.as_bytes().as_slice().into(),
                request_hash(request).as_slice().into(),
                card.agent_id().as_bytes().as_slice().into(),
            ],
        )?;
        if let Some(user) = owner {
            self.add_device(&card, user, to_milliseconds(now_ns), now_ns)?;
        }
        Ok(card.encoded().to_canonical_bytes())
    }

    /// Stores an agent card, which permanently assigns its id, name and key.
    pub(crate) fn store_card(&self, card: &AgentCard) -> Result<(), Failure> {
        Ok(self.sql.execute(
            "INSERT INTO agent (agent_id, agent_name, key_thumbprint, card) VALUES (?, ?, ?, ?)",
            &[
                card.agent_id().as_bytes().as_slice().into(),
                card.agent_name().as_str().into(),
                card.public_key().thumbprint().as_slice().into(),
                card.encoded().to_canonical_bytes().as_slice().into(),
            ],
        )?)
    }

    /// Returns the response for a retry of a successful registration: the original agent card, or a conflict
    /// if the request has changed. Returns `None` if the operation has not succeeded before.
    fn find_response_for_retry(
        &self,
        request: &RegistrationRequest,
    ) -> Result<Option<RegisterResult>, Failure> {
        let rows = self.sql.query(
            "SELECT operation.request_hash, agent.card
             FROM operation JOIN agent ON agent.agent_id = operation.agent_id
             WHERE operation.key_thumbprint = ? AND operation.operation_id = ?",
            &[
                thumbprint(request),
                request.operation_id.as_bytes().as_slice().into(),
            ],
        )?;
        let Some(row) = rows.first() else { return Ok(None) };
        if row.array(0)? != request_hash(request) {
            return Ok(Some(RegisterResult::Refusal(Refusal::IdempotencyConflict.into())));
        }
        Ok(Some(RegisterResult::AgentCard(row.blob(1)?)))
    }

    fn generate_agent_id(&self, randomness: &mut dyn Randomness) -> Result<AgentId, Failure> {
        for _ in 0..AGENT_ID_ATTEMPTS_MAX {
            let bytes = random_array::<16>(randomness);
            if !self.row_exists(
                "SELECT 1 FROM agent WHERE agent_id = ?",
                &[bytes.as_slice().into()],
            )? {
                return Ok(AgentId::from_bytes(bytes));
            }
        }
        Err(Failure(Status::resource_exhausted(format!(
            "no free agent id was found in {AGENT_ID_ATTEMPTS_MAX} attempts"
        ))))
    }
}

/// Returns whether `name` has the prefix reserved for devices, whose names only the Registry may choose.
pub(crate) fn has_device_prefix(name: &AgentName) -> bool {
    name.as_str().starts_with(DEVICE_NAME_PREFIX)
}

/// Returns whether the request claims a principal id (the id of the user behind an agent) that does not
/// belong to the caller. Always `false` in a deployment without users, where principal ids have no meaning.
fn has_foreign_principal(attempt: &RegistrationAttempt) -> bool {
    let asked = attempt.request.principal_id;
    let own = attempt.device_owner().map(UserId::principal_id);
    match attempt.login {
        LoginStatus::NotOffered => false,
        // A device registration without a logged-in user is rejected later for the missing login, which is
        // the more helpful reason.
        LoginStatus::Absent | LoginStatus::Program(_) if attempt.is_for_device() => false,
        _ => asked != PRINCIPAL_ID_DEFAULT && Some(asked) != own,
    }
}

fn thumbprint(request: &RegistrationRequest) -> Value {
    request.public_key.thumbprint().as_slice().into()
}

/// Hashes a request, to detect a retry with different content.
fn request_hash(request: &RegistrationRequest) -> [u8; 32] {
    Sha256::digest(request.to_canonical_bytes()).into()
}
