//! Reads and validates all of a deployment's variables together, so that none is applied unless all are
//! valid.
//!
//! The input is a platform-independent list of names and values. The output is [`Settings`], or an error that
//! identifies the invalid variable.
//!
//! - [`variables`]: the list of variables, and the setting that each controls;
//! - [`Warning`]: settings that work but are unsafe;
//! - [`AccessPolicy`]: which web pages and machines may call the deployment;
//! - [`AccessRequest`]: the parts of a request that the access checks use;
//! - [`OperatorTokens`]: who may read the metrics and run commands;
//! - [`Settings::summary`]: the overview shown to the operator;
//! - `parse`: parsers for values.
//!
//! `docs/configuration.md` describes the variables for operators. A test checks it against the code.

mod access_policy;
mod access_request;
mod object_placement;
mod parse;
mod summary;
mod tokens;
pub mod variables;
mod warnings;

use std::rc::Rc;

use conclave_credentials::{
    CredentialConfiguration,
    algorithm::Algorithm,
    configuration::SigningKeys,
    key_set::{KEY_COUNT_MAX, KID_BYTES_MAX},
};
use conclave_proto::xmtp::backend::v1::{GetConfigurationResponse, auth_configuration::SigningKey};
use conclave_registry::RegistryConfiguration;
use conclave_topiclog::Configuration;
use prost::Message as _;

pub use access_policy::{AccessPolicy, RemoteAccessDecision};
pub use access_request::AccessRequest;
pub use object_placement::DurableObjectPlacement;
pub use tokens::{OPERATOR, OperatorTokens, Privilege};
use variables::SettingsBuilder;
pub use warnings::Warning;

/// The prefix of every Conclave variable.
pub const PREFIX: &str = "CONCLAVE_";

/// The maximum size of the GetConfiguration response, in bytes (CONF-009).
pub const PUBLISHED_BYTES_MAX: usize = 65_536;

/// The validated settings of a deployment.
#[derive(Debug)]
pub struct Settings {
    /// The backend's settings. The backend enforces the same values that it publishes (CONF-069).
    pub backend: Rc<Configuration>,
    /// The Registry's settings.
    pub registry: RegistryConfiguration,
    /// Where Cloudflare creates the deployment's Durable Objects.
    pub placement: DurableObjectPlacement,
    /// The credentials that callers must present, if authentication is on.
    pub credentials: CredentialConfiguration,
    /// Which web pages and machines may call the deployment.
    pub access_policy: AccessPolicy,
    /// The settings for logs and metrics.
    pub operations: OperationsSettings,
}

/// The settings for the request log and for access to metrics.
#[derive(Clone, Debug, PartialEq)]
pub struct OperationsSettings {
    /// Whether a line is written to the log for each request (OPS-018).
    pub request_logger: bool,
    /// The bearer tokens for the metrics and the operator's commands. Each feature is disabled unless a token
    /// for it is set.
    pub tokens: OperatorTokens,
}

impl Default for OperationsSettings {
    fn default() -> Self {
        Self {
            request_logger: true,
            tokens: OperatorTokens::default(),
        }
    }
}

/// Why a deployment's configuration is invalid (CONF-065).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigurationError {
    /// One variable is invalid. The reason never contains a secret.
    #[error("{name}: {reason}")]
    Variable {
        /// The variable's name.
        name: String,
        /// What is wrong with the variable, for the operator's log.
        reason: String,
    },
    /// The GetConfiguration response would be too large.
    #[error("the public configuration would be {bytes} bytes, exceeding the limit of {PUBLISHED_BYTES_MAX}")]
    TooLarge {
        /// The size of the encoded response, in bytes.
        bytes: usize,
    },
}

/// The value of a variable, as the platform provides it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VariableValue {
    /// A string.
    Text(String),
    /// A value that cannot be read as a string, such as a list.
    Other,
}

impl Settings {
    /// Builds the settings, using defaults for unset variables and ignoring names that do not start with
    /// [`PREFIX`]. `now_ns`, in nanoseconds since the Unix epoch, is used to check that the expiry of an
    /// envelope stored now does not overflow (OPS-020).
    ///
    /// # Errors
    /// Fails if a variable is unknown, malformed, out of range or in conflict with another, or if the
    /// identifier is not set (CONF-002).
    pub fn from_variables<N: AsRef<str>>(
        variables: impl IntoIterator<Item = (N, VariableValue)>,
        now_ns: u64,
    ) -> Result<Settings, ConfigurationError> {
        let mut builder = SettingsBuilder::default();
        for (name, value) in variables {
            let name = name.as_ref();
            if let Some(own_name) = name.strip_prefix(PREFIX) {
                builder
                    .set(own_name, &value)
                    .map_err(|reason| ConfigurationError::Variable {
                        name: name.to_owned(),
                        reason,
                    })?;
            }
        }
        let settings = builder.finish(now_ns)?;
        let bytes = settings.largest_published_response().encoded_len();
        if bytes > PUBLISHED_BYTES_MAX {
            return Err(ConfigurationError::TooLarge { bytes });
        }
        Ok(settings)
    }

    /// Returns whether `other` has the same credentials and the same rules about who may call.
    #[must_use]
    pub fn admits_same_callers(&self, other: &Self) -> bool {
        self.credentials == other.credentials
            && self.access_policy == other.access_policy
            && self.operations.tokens == other.operations.tokens
            && self.registry.policy == other.registry.policy
    }

    /// Returns the largest GetConfiguration response that these settings can produce. If the token signing
    /// keys are fetched from a URL, the largest possible key set is assumed.
    fn largest_published_response(&self) -> GetConfigurationResponse {
        let mut published = self.backend.to_wire();
        let is_fetched = self
            .credentials
            .as_ref()
            .is_some_and(|credentials| matches!(credentials.signing_keys, SigningKeys::Fetched { .. }));
        if is_fetched && let Some(auth) = &mut published.auth {
            let longest = SigningKey {
                kid: "k".repeat(KID_BYTES_MAX),
                alg: Algorithm::Rs256.name().to_owned(),
            };
            auth.keys = vec![longest; KEY_COUNT_MAX];
        }
        published
    }
}

#[cfg(test)]
mod tests;
