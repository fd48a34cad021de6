//! One-time tokens. Each lets its holder register one name. Only a hash of the token is stored.

use crate::{
    Registry, failure::Failure, registration::has_device_prefix, request::RegistrationAttempt, to_seconds,
};
use conclave_crypto::{AgentName, Randomness, base64url, randomness::random_array};
use conclave_grpc_web::Status;
use conclave_sql::{Sql, Value};
use sha2::{Digest, Sha256};

/// The default lifetime of a one-time token, in seconds: a week.
pub const TOKEN_LIFETIME_SECONDS_DEFAULT: u32 = 7 * 86_400;

impl<S: Sql> Registry<S> {
    /// Creates a one-time token for registering `name`, which can be a reserved name. Any earlier token for
    /// the name is invalidated.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` if the name is already registered or starts with the prefix for device names,
    /// and `INTERNAL` if storage fails.
    pub fn issue_token(
        &self,
        name: &AgentName,
        lifetime_seconds: u32,
        now_ns: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<String, Status> {
        if has_device_prefix(name) {
            return Err(Status::failed_precondition(format!(
                "the name {name} starts with a prefix that is reserved for users' devices"
            )));
        }
        if self.is_name_taken(name)? {
            return Err(Status::failed_precondition(format!(
                "the name {name} is already registered"
            )));
        }
        let token = format!("nmt_{}", base64url::encode(&random_array::<24>(randomness)));
        let now = to_seconds(now_ns);
        self.in_transaction(|| {
            self.sql.execute("DELETE FROM name_token WHERE expires_seconds <= ?", &[Value::integer(now)?])?;
            Ok(self.sql.execute(
                "INSERT OR REPLACE INTO name_token (agent_name, token_hash, expires_seconds) VALUES (?, ?, ?)",
                &[name.as_str().into(), hash(&token), Value::integer(now + u64::from(lifetime_seconds))?],
            )?)
        })?;
        Ok(token)
    }

    /// Returns whether the registration attempt carries a valid one-time token for the requested name.
    pub(crate) fn has_name_token(&self, attempt: &RegistrationAttempt, now_ns: u64) -> Result<bool, Failure> {
        let Some(token) = &attempt.admission_token else {
            return Ok(false);
        };
        self.row_exists(
            "SELECT 1 FROM name_token WHERE agent_name = ? AND token_hash = ? AND expires_seconds > ?",
            &[
                attempt.request.agent_name.as_str().into(),
                hash(token),
                Value::integer(to_seconds(now_ns))?,
            ],
        )
    }

    /// Returns whether an unexpired one-time token exists for `name`, which reserves the name for the token's
    /// holder.
    pub(crate) fn is_reserved_by_token(&self, name: &AgentName, now_ns: u64) -> Result<bool, Failure> {
        self.row_exists(
            "SELECT 1 FROM name_token WHERE agent_name = ? AND expires_seconds > ?",
            &[name.as_str().into(), Value::integer(to_seconds(now_ns))?],
        )
    }

    pub(crate) fn delete_name_token(&self, name: &AgentName) -> Result<(), Failure> {
        Ok(self.sql.execute(
            "DELETE FROM name_token WHERE agent_name = ?",
            &[name.as_str().into()],
        )?)
    }
}

fn hash(token: &str) -> Value {
    Sha256::digest(token).as_slice().into()
}
