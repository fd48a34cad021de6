//! Applies each variable to its setting, and checks the settings against each other. Start at
//! `SettingsBuilder::set`.
//!
//! The table of variables is in `setters`.

mod setters;

use std::rc::Rc;

use conclave_credentials::{
    Credentials,
    configuration::{self as credentials, SigningKeys},
    key_set::KeySet,
};
use conclave_envelope::Limits;
use conclave_identity::{
    HandlePolicy,
    inbox_handle::{DEFAULT_MIN_NAME_LENGTH, DEFAULT_RESERVED_NAMES},
};
use conclave_proto::xmtp::backend::v1::{AuthConfiguration, auth_configuration::SigningKey};
use conclave_registry::{NamePolicy, RegistryConfiguration};
use conclave_topiclog::Configuration;
use conclave_wallet::chain_node_routes::ChainNodeRoutes;

use crate::configuration::{
    AccessPolicy, ConfigurationError, DurableObjectPlacement, OPERATOR, OperationsSettings, PREFIX, Settings,
    VariableValue, parse,
};
use setters::SETTERS;

/// The variable that identifies the deployment, and the only required one. Clients bind their databases to
/// its value (CONF-002).
const IDENTIFIER: &str = "IDENTIFIER";

/// The variable for the Pong timeout. Its value must exceed the keepalive interval, or a stream would end
/// before its second Ping.
const MAX_PONG_WAIT_MS: &str = "MAX_PONG_WAIT_MS";

/// The variable that holds the secret token for the operator's commands.
const OPERATOR_TOKEN: &str = "OPERATOR_TOKEN";

/// The error message for a variable whose value is a list or an object.
const NOT_A_TEXT: &str = "must be a string, a number or a boolean";

/// The name pattern of the per-chain variables, as written in the operator's documentation.
pub const CHAIN_VARIABLES: &str = "CONCLAVE_CHAIN_<number>_RPC_URL";

/// The name patterns of the rate variables.
const RATE_VARIABLES: [&str; 2] = ["CONCLAVE_RATE_<category>", "CONCLAVE_RATE_<category>_<kind>"];

/// Returns the names of all configuration variables. The per-chain variables appear once, as the pattern
/// [`CHAIN_VARIABLES`].
#[must_use]
pub fn all_names() -> Vec<String> {
    let named = SETTERS.iter().map(|(name, _)| format!("{PREFIX}{name}"));
    let limits = Limits::KEYS.iter().map(|key| limit_variable_name(key));
    let for_credentials = credentials::ALL_NAMES.map(str::to_owned);
    named
        .chain(limits)
        .chain(for_credentials)
        .chain(RATE_VARIABLES.map(str::to_owned))
        .chain([CHAIN_VARIABLES.to_owned()])
        .collect()
}

/// Returns the name of the configuration variable that sets `key`, one of the limits that are published to
/// clients.
fn limit_variable_name(key: &str) -> String {
    format!("{PREFIX}{}", key.to_ascii_uppercase())
}

/// A builder that holds the settings parsed so far, before they are checked against each other.
pub(crate) struct SettingsBuilder {
    has_identifier: bool,
    backend: Configuration,
    registry: RegistryConfiguration,
    placement: DurableObjectPlacement,
    /// The credential variables, which can only be parsed together.
    credentials: Vec<(String, String)>,
    /// The name of a credential variable that is not a string. Ignored if authentication is off.
    unreadable_credential: Option<String>,
    access_policy: AccessPolicy,
    operations: OperationsSettings,
    operator_token: Option<String>,
    min_name_length: u32,
    reserved_names: Vec<String>,
}

impl Default for SettingsBuilder {
    fn default() -> Self {
        Self {
            has_identifier: false,
            backend: Configuration::default(),
            registry: RegistryConfiguration::default(),
            placement: DurableObjectPlacement::default(),
            credentials: Vec::new(),
            unreadable_credential: None,
            access_policy: AccessPolicy::default(),
            operations: OperationsSettings::default(),
            operator_token: None,
            min_name_length: DEFAULT_MIN_NAME_LENGTH,
            reserved_names: DEFAULT_RESERVED_NAMES.map(str::to_owned).to_vec(),
        }
    }
}

impl SettingsBuilder {
    /// Applies one variable. `own_name` is its name without [`PREFIX`].
    pub(crate) fn set(&mut self, own_name: &str, value: &VariableValue) -> Result<(), String> {
        let VariableValue::Text(value) = value else {
            let name = format!("{PREFIX}{own_name}");
            if !name.starts_with(credentials::PREFIX) || name == credentials::ENABLED {
                return Err(NOT_A_TEXT.to_owned());
            }
            self.credentials.push((name.clone(), String::new()));
            self.unreadable_credential = Some(name);
            return Ok(());
        };
        if let Some((_, set)) = SETTERS.iter().find(|(name, _)| *name == own_name) {
            return set(self, value);
        }
        let name = format!("{PREFIX}{own_name}");
        if name.starts_with(credentials::PREFIX) {
            self.credentials.push((name, value.clone()));
            return Ok(());
        }
        if let Some(rate) = own_name.strip_prefix("RATE_") {
            return self.backend.rates.set(rate, value);
        }
        if let Some(chain_id) = ChainNodeRoutes::parse_chain_id(own_name) {
            return self.backend.chains.set(chain_id, value);
        }
        self.set_limit(own_name, value)
    }

    fn set_limit(&mut self, own_name: &str, value: &str) -> Result<(), String> {
        let unknown = || "is not a recognised variable".to_owned();
        let key = Limits::KEYS
            .iter()
            .find(|key| key.to_ascii_uppercase() == own_name)
            .ok_or_else(unknown)?;
        let value = parse::integer(value)?;
        let set = self.backend.limits.set(key, value);
        set.ok_or_else(unknown)?.map_err(|error| error.problem)
    }

    /// Checks the rules that involve several variables, and returns the settings.
    pub(crate) fn finish(mut self, now_ns: u64) -> Result<Settings, ConfigurationError> {
        self.backend.handles = HandlePolicy::new(self.min_name_length, self.reserved_names);
        let limits = self.backend.limits.validate();
        limits.map_err(|error| ConfigurationError::Variable {
            name: limit_variable_name(error.key),
            reason: error.problem,
        })?;
        if self.backend.max_pong_wait_ms <= self.backend.keepalive_interval_ms {
            return Err(ConfigurationError::Variable {
                name: format!("{PREFIX}{MAX_PONG_WAIT_MS}"),
                reason: "must be longer than the keepalive interval".to_owned(),
            });
        }
        let retention = self.backend.retention.validate(now_ns);
        retention.map_err(|error| ConfigurationError::Variable {
            name: limit_variable_name(&format!("retention_{}", error.key)),
            reason: error.problem,
        })?;
        if !self.has_identifier {
            return Err(ConfigurationError::Variable {
                name: format!("{PREFIX}{IDENTIFIER}"),
                reason: "is required, because it identifies the deployment".to_owned(),
            });
        }
        let credentials = Credentials::from_variables(self.credentials);
        if let (Some(name), Ok(Some(_)) | Err(_)) = (self.unreadable_credential, &credentials) {
            return Err(ConfigurationError::Variable {
                name,
                reason: NOT_A_TEXT.to_owned(),
            });
        }
        let mut credentials = credentials.map_err(from_credentials_error)?;
        if let Some(credentials) = &mut credentials {
            self.backend.auth = published_auth_configuration(credentials);
            if credentials.api_keys.names().any(|name| name == OPERATOR) {
                return Err(ConfigurationError::Variable {
                    name: format!("{}{OPERATOR}", credentials::API_KEY_PREFIX),
                    reason: "this name is reserved for the operator's token".to_owned(),
                });
            }
            // The operator's token also works as an API key.
            if let Some(token) = &self.operator_token {
                let added = credentials.api_keys.add(OPERATOR, token);
                added.map_err(|error| ConfigurationError::Variable {
                    name: format!("{PREFIX}{OPERATOR_TOKEN}"),
                    reason: error.to_string(),
                })?;
            }
        }
        if let NamePolicy::Claim(claim) | NamePolicy::User(claim) = &self.registry.policy {
            let with_keys = credentials
                .as_mut()
                .filter(|found| found.signing_keys != SigningKeys::None);
            let with_keys = with_keys.ok_or_else(|| ConfigurationError::Variable {
                name: format!("{PREFIX}REGISTRY_POLICY"),
                reason: "refers to a claim, but no keys are configured to verify tokens".to_owned(),
            })?;
            with_keys
                .set_identity_claim(claim)
                .map_err(from_credentials_error)?;
        }
        self.registry.rate = self.backend.limit_scale.scale_rates(self.registry.rate);
        Ok(Settings {
            backend: Rc::new(self.backend),
            registry: self.registry,
            placement: self.placement,
            credentials,
            access_policy: self.access_policy,
            operations: self.operations,
        })
    }
}

fn from_credentials_error(error: credentials::ConfigurationError) -> ConfigurationError {
    ConfigurationError::Variable {
        name: error.key,
        reason: error.reason,
    }
}

/// Builds the authentication settings that are published to clients (CONF-068). Signing keys that are fetched
/// from a URL are added later.
fn published_auth_configuration(credentials: &Credentials) -> AuthConfiguration {
    let expectations = &credentials.requirements;
    AuthConfiguration {
        enabled: true,
        keys: match &credentials.signing_keys {
            SigningKeys::Inline(keys) => published_keys(keys),
            SigningKeys::None | SigningKeys::Fetched { .. } => Vec::new(),
        },
        audiences: expectations.audiences.clone(),
        issuers: expectations.issuers.clone(),
        required_scopes: expectations.required_scopes.clone(),
    }
}

/// Returns the id and algorithm of each signing key. The keys themselves are never published (CONF-011).
#[must_use]
pub fn published_keys(keys: &KeySet) -> Vec<SigningKey> {
    let published = keys.keys().iter().map(|key| SigningKey {
        kid: key.kid.clone().unwrap_or_default(),
        alg: key.algorithm.name().to_owned(),
    });
    published.collect()
}
