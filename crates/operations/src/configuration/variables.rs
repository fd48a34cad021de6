//! Maps each variable to its setting. Start at the table `NAMED`.

use std::rc::Rc;

use conclave_credentials::{
    Credentials,
    configuration::{self as credentials, SigningKeys},
    key_set::KeySet,
};
use conclave_envelope::{Editions, Limits};
use conclave_identity::{
    HandlePolicy,
    handle::{DEFAULT_MIN_NAME_LENGTH, DEFAULT_RESERVED_NAMES, MAX_NAME_LENGTH},
};
use conclave_proto::xmtp::backend::v1::{AuthConfiguration, auth_configuration::SigningKey};
use conclave_push::settings::{ATTEMPTS_MAX, RECIPIENT_TTL_SECONDS_MIN, parse_contact};
use conclave_registry::{AdmissionToken, NamePolicy, RegistryConfiguration};
use conclave_topiclog::{
    Configuration,
    archive::KEEP_DELETED_DAYS_MIN,
    chain_routes::ChainRoutes,
    configuration::{KEEPALIVE_INTERVAL_MS_MIN, MAX_CALL_DURATION_MS_MIN},
    files::FILE_BYTES_MAX,
    routing::SHARD_COUNT_MAX,
};

use crate::configuration::{
    ConfigurationError, Exposure, OPERATOR, Operations, PREFIX, Placement, Privilege, Settings, Value,
    exposure::Allowed, parse,
};

/// The highest published limit on the members of a group.
const GROUP_MEMBERS_MAX: u32 = 65_535;

/// The highest published limit on the installations of an inbox. One identity update can revoke this many (IDENT-094).
const INSTALLATIONS_MAX: u32 = 100;

/// The only required variable. Clients bind their databases to its value (CONF-002).
const IDENTIFIER: &str = "IDENTIFIER";

/// Must exceed the keepalive interval, or a stream would end before its second Ping.
const MAX_PONG_WAIT_MS: &str = "MAX_PONG_WAIT_MS";

/// The secret token for the operator's commands.
const OPERATOR_TOKEN: &str = "OPERATOR_TOKEN";

/// The error message for a variable whose value is a list or an object.
const NOT_A_TEXT: &str = "is neither a text nor a number nor true or false";

/// Parses a variable's value and stores it, or returns why it is invalid.
type Set = fn(&mut SettingsBuilder, &str) -> Result<(), String>;

/// All variables except those for limits, credentials and chains. Names omit [`PREFIX`].
const NAMED: &[(&str, Set)] = &[
    (IDENTIFIER, |builder, value| {
        builder.is_named = true;
        set(&mut builder.backend.identifier, parse::identifier(value))
    }),
    ("SHARDS", |builder, value| {
        set(
            &mut builder.backend.shard_count,
            parse::number(value, 1, SHARD_COUNT_MAX),
        )
    }),
    ("SIGNED_GROUPS", |builder, value| {
        let editions = |is_on| if is_on { Editions::Both } else { Editions::Contract };
        set(
            &mut builder.backend.limits.editions,
            parse::boolean(value).map(editions),
        )
    }),
    ("MIN_LIBXMTP_VERSION", |builder, value| {
        set(&mut builder.backend.min_libxmtp_version, parse::version(value))
    }),
    ("KEEPALIVE_INTERVAL_MS", |builder, value| {
        set(
            &mut builder.backend.keepalive_interval_ms,
            parse::number(value, KEEPALIVE_INTERVAL_MS_MIN, u32::MAX - 1),
        )
    }),
    ("SOCKET_CALLS", |builder, value| {
        set(
            &mut builder.backend.socket_calls,
            parse::number(value, 0, u32::MAX),
        )
    }),
    (MAX_PONG_WAIT_MS, |builder, value| {
        set(
            &mut builder.backend.max_pong_wait_ms,
            parse::number(value, KEEPALIVE_INTERVAL_MS_MIN + 1, u32::MAX),
        )
    }),
    ("MAX_CALL_DURATION_MS", |builder, value| {
        set(
            &mut builder.backend.max_call_duration_ms,
            parse::number(value, MAX_CALL_DURATION_MS_MIN, u32::MAX),
        )
    }),
    ("OPEN", |builder, value| {
        set(&mut builder.exposure.is_open, parse::boolean(value))
    }),
    ("ALLOWED_ORIGINS", |builder, value| {
        set(
            &mut builder.exposure.origins,
            Allowed::parse_list(value).map(Some),
        )
    }),
    ("RATE_OVERRIDES", |builder, value| {
        builder.backend.rates.set_overrides(value)
    }),
    ("RATE_MAX_MEMORY_MIB", |builder, value| {
        set(
            &mut builder.backend.rates.max_memory_mib,
            parse::number(value, 1, 1_024),
        )
    }),
    ("LIMITS_ENABLED", |builder, value| {
        set(&mut builder.backend.limit_scale.is_enabled, parse::boolean(value))
    }),
    ("LIMITS_FACTOR", |builder, value| {
        set(
            &mut builder.backend.limit_scale.factor,
            parse::number(value, 1, 1_000_000),
        )
    }),
    ("RETENTION_GROUP_MESSAGE_SECONDS", |builder, value| {
        set(
            &mut builder.backend.retention.group_message,
            parse::integer(value),
        )
    }),
    ("RETENTION_CONVERSATION_SECONDS", |builder, value| {
        set(
            &mut builder.backend.retention.conversation,
            parse::integer(value).map(Some),
        )
    }),
    ("RETENTION_WELCOME_SECONDS", |builder, value| {
        set(&mut builder.backend.retention.welcome, parse::integer(value))
    }),
    ("RETENTION_KEY_PACKAGE_SECONDS", |builder, value| {
        set(&mut builder.backend.retention.key_package, parse::integer(value))
    }),
    ("RETENTION_IDLE_GROUP_SECONDS", |builder, value| {
        set(
            &mut builder.backend.budgets.idle_group_seconds,
            parse::number(value, 0, u32::MAX),
        )
    }),
    ("BUDGET_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.all.mib,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_ENVELOPES", |builder, value| {
        set(
            &mut builder.backend.budgets.all.envelopes,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_PERMANENT_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.permanent.mib,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_PERMANENT_ENVELOPES", |builder, value| {
        set(
            &mut builder.backend.budgets.permanent.envelopes,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_TOPIC_PERCENT", |builder, value| {
        set(
            &mut builder.backend.budgets.topic_percent,
            parse::number(value, 1, 100),
        )
    }),
    ("SHARD_CAPACITY_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.shard_mib,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("ARCHIVE_AFTER_SECONDS", |builder, value| {
        set(
            &mut builder.backend.archive.after_seconds,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("ARCHIVE_CAPACITY_MIB", |builder, value| {
        set(
            &mut builder.backend.archive.capacity_mib,
            parse::number(value, 0, u32::MAX),
        )
    }),
    ("ARCHIVE_KEEP_DELETED_DAYS", |builder, value| {
        set(
            &mut builder.backend.archive.keep_deleted_days,
            parse::number(value, KEEP_DELETED_DAYS_MIN, 365),
        )
    }),
    ("ARCHIVE_READS", |builder, value| {
        set(&mut builder.backend.archive.reads, parse::from_text(value))
    }),
    ("FILES_ENABLED", |builder, value| {
        set(&mut builder.backend.files.is_enabled, parse::boolean(value))
    }),
    ("FILES_URL", |builder, value| {
        set(&mut builder.backend.files.base_url, parse::typed(value).map(Some))
    }),
    ("FILES_MAX_BYTES", |builder, value| {
        set(
            &mut builder.backend.files.max_bytes,
            parse::number(value, 1, FILE_BYTES_MAX),
        )
    }),
    ("FILES_RETENTION_SECONDS", |builder, value| {
        set(
            &mut builder.backend.files.retention_seconds,
            parse::number(value, 0, u32::MAX),
        )
    }),
    ("FILES_BUDGET_MIB", |builder, value| {
        set(
            &mut builder.backend.files.budget_mib,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("FILES_CAPACITY_MIB", |builder, value| {
        set(
            &mut builder.backend.files.capacity_mib,
            parse::number(value, 1, u32::MAX),
        )
    }),
    ("MEMORY_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.memory_mib,
            parse::number(value, 48, 2048),
        )
    }),
    ("BUDGET_EXEMPT", |builder, value| {
        let callers = value.split_whitespace().map(parse::from_text).collect();
        set(&mut builder.backend.budgets.exempt, callers)
    }),
    ("BUDGET_WIDE_PUBLISH", |builder, value| {
        set(&mut builder.backend.budgets.wide_publish, parse::from_text(value))
    }),
    ("PUSH_WEBHOOK_DOMAINS", |builder, value| {
        set(&mut builder.backend.push.webhook_domains, value.parse())
    }),
    ("PUSH_WEB_ENABLED", |builder, value| {
        set(&mut builder.backend.push.is_web_enabled, parse::boolean(value))
    }),
    ("PUSH_LOCAL_ORIGINS", |builder, value| {
        set(&mut builder.backend.push.local_origins, value.parse())
    }),
    ("PUSH_CONTACT", |builder, value| {
        set(&mut builder.backend.push.contact, parse_contact(value))
    }),
    ("PUSH_MAX_ATTEMPTS", |builder, value| {
        let attempts = parse::number(value, 1, ATTEMPTS_MAX);
        set(&mut builder.backend.push.max_attempts, attempts)
    }),
    ("PUSH_RECIPIENT_TTL_SECONDS", |builder, value| {
        let seconds = parse::number(value, RECIPIENT_TTL_SECONDS_MIN, u32::MAX);
        set(&mut builder.backend.push.recipient_ttl_seconds, seconds)
    }),
    ("MAX_PUSH_TOPICS", |builder, value| {
        let topics = parse::number(value, 1, i32::MAX.unsigned_abs());
        set(&mut builder.backend.push.max_topics, topics)
    }),
    ("HANDLES_MIN_NAME_LENGTH", |builder, value| {
        let max = u32::try_from(MAX_NAME_LENGTH).unwrap_or(u32::MAX);
        set(&mut builder.min_name_length, parse::number(value, 1, max))
    }),
    ("HANDLES_RESERVED_NAMES", |builder, value| {
        set(&mut builder.reserved_names, parse::names(value))
    }),
    ("MLS_MAX_GROUP_MEMBERS", |builder, value| {
        set(
            &mut builder.backend.mls.max_group_members,
            parse::number(value, 1, GROUP_MEMBERS_MAX),
        )
    }),
    ("MLS_MAX_INSTALLATIONS_PER_INBOX", |builder, value| {
        set(
            &mut builder.backend.mls.max_installations_per_inbox,
            parse::number(value, 1, INSTALLATIONS_MAX),
        )
    }),
    ("MLS_COMMIT_LOG_ENABLED", |builder, value| {
        set(&mut builder.backend.mls.commit_log_enabled, parse::boolean(value))
    }),
    ("REGISTRY_SEED", |builder, value| {
        set(&mut builder.registry.signing_seed, parse::seed(value).map(Some))
    }),
    ("REGISTRY_NEXT_SEED", |builder, value| {
        set(&mut builder.registry.next_seed, parse::seed(value).map(Some))
    }),
    ("REGISTRY_POLICY", |builder, value| {
        set(&mut builder.registry.policy, parse::typed(value))
    }),
    ("REGISTRY_RESERVED_NAMES", |builder, value| {
        set(&mut builder.registry.reserved_names, parse::agent_names(value))
    }),
    ("REGISTRY_RATE", |builder, value| {
        set(&mut builder.registry.rate, parse::typed(value))
    }),
    ("LOCATION_HINT", |builder, value| {
        set(
            &mut builder.placement.location_hint,
            parse::one_of(value, Placement::LOCATION_HINTS),
        )
    }),
    ("JURISDICTION", |builder, value| {
        set(
            &mut builder.placement.jurisdiction,
            parse::one_of(value, Placement::JURISDICTIONS),
        )
    }),
    ("REGISTRY_ADMISSION_TOKEN", |builder, value| {
        let token = AdmissionToken::parse(value)
            .map(Some)
            .map_err(|error| error.to_string());
        set(&mut builder.registry.admission_token, token)
    }),
    ("RESTORED", |builder, value| {
        set(&mut builder.backend.restored, parse::word(value))
    }),
    ("REQUEST_LOGGER", |builder, value| {
        set(&mut builder.operations.request_logger, parse::boolean(value))
    }),
    (OPERATOR_TOKEN, |builder, value| {
        builder.operator_token = Some(value.to_owned());
        let added = builder.operations.tokens.set(Privilege::Operator, value);
        added.map_err(|error| error.to_string())
    }),
    ("METRICS_TOKEN", |builder, value| {
        let added = builder.operations.tokens.set(Privilege::Metrics, value);
        added.map_err(|error| error.to_string())
    }),
];

fn set<T>(field: &mut T, value: Result<T, String>) -> Result<(), String> {
    *field = value?;
    Ok(())
}

/// The name pattern of the per-chain variables, as the operator's documentation writes it.
pub const CHAIN_VARIABLES: &str = "CONCLAVE_CHAIN_<number>_RPC_URL";

/// The name patterns of the rate variables.
const RATE_VARIABLES: [&str; 2] = ["CONCLAVE_RATE_<category>", "CONCLAVE_RATE_<category>_<kind>"];

/// Returns the names of all variables. [`CHAIN_VARIABLES`] represents all chains.
#[must_use]
pub fn all_names() -> Vec<String> {
    let named = NAMED.iter().map(|(name, _)| format!("{PREFIX}{name}"));
    let limits = Limits::KEYS.iter().map(|key| of_limit(key));
    let of_credentials = credentials::ALL_NAMES.map(str::to_owned);
    named
        .chain(limits)
        .chain(of_credentials)
        .chain(RATE_VARIABLES.map(str::to_owned))
        .chain([CHAIN_VARIABLES.to_owned()])
        .collect()
}

/// Returns the variable name for a published limit.
fn of_limit(key: &str) -> String {
    format!("{PREFIX}{}", key.to_ascii_uppercase())
}

/// The settings read so far, not yet checked against each other.
pub(crate) struct SettingsBuilder {
    is_named: bool,
    backend: Configuration,
    registry: RegistryConfiguration,
    placement: Placement,
    /// The credential variables, which can only be parsed together.
    credentials: Vec<(String, String)>,
    /// The name of a credential variable that is not a string. Ignored if authentication is off.
    unreadable_credential: Option<String>,
    exposure: Exposure,
    operations: Operations,
    operator_token: Option<String>,
    min_name_length: u32,
    reserved_names: Vec<String>,
}

impl Default for SettingsBuilder {
    fn default() -> Self {
        Self {
            is_named: false,
            backend: Configuration::default(),
            registry: RegistryConfiguration::default(),
            placement: Placement::default(),
            credentials: Vec::new(),
            unreadable_credential: None,
            exposure: Exposure::default(),
            operations: Operations::default(),
            operator_token: None,
            min_name_length: DEFAULT_MIN_NAME_LENGTH,
            reserved_names: DEFAULT_RESERVED_NAMES.map(str::to_owned).to_vec(),
        }
    }
}

impl SettingsBuilder {
    /// Applies one variable. `own_name` is its name without [`PREFIX`].
    pub(crate) fn set(&mut self, own_name: &str, value: &Value) -> Result<(), String> {
        let Value::Text(value) = value else {
            let name = format!("{PREFIX}{own_name}");
            if !name.starts_with(credentials::PREFIX) || name == credentials::ENABLED {
                return Err(NOT_A_TEXT.to_owned());
            }
            self.credentials.push((name.clone(), String::new()));
            self.unreadable_credential = Some(name);
            return Ok(());
        };
        if let Some((_, set)) = NAMED.iter().find(|(name, _)| *name == own_name) {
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
        if let Some(chain_id) = ChainRoutes::chain_of_key(own_name) {
            return self.backend.chains.set(chain_id, value).map_err(str::to_owned);
        }
        self.set_limit(own_name, value)
    }

    fn set_limit(&mut self, own_name: &str, value: &str) -> Result<(), String> {
        let unknown = || "is not a variable of this service".to_owned();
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
            name: of_limit(error.key),
            reason: error.problem,
        })?;
        if self.backend.max_pong_wait_ms <= self.backend.keepalive_interval_ms {
            return Err(ConfigurationError::Variable {
                name: format!("{PREFIX}{MAX_PONG_WAIT_MS}"),
                reason: "is not longer than the keepalive interval".to_owned(),
            });
        }
        let retention = self.backend.retention.validate(now_ns);
        retention.map_err(|error| ConfigurationError::Variable {
            name: of_limit(&format!("retention_{}", error.key)),
            reason: error.problem,
        })?;
        if !self.is_named {
            return Err(ConfigurationError::Variable {
                name: format!("{PREFIX}{IDENTIFIER}"),
                reason: "is not set, and a deployment has no name without it".to_owned(),
            });
        }
        let credentials = Credentials::from_variables(self.credentials);
        if let (Some(name), Ok(Some(_)) | Err(_)) = (self.unreadable_credential, &credentials) {
            return Err(ConfigurationError::Variable {
                name,
                reason: NOT_A_TEXT.to_owned(),
            });
        }
        let mut credentials = credentials.map_err(|error| ConfigurationError::Variable {
            name: error.key,
            reason: error.reason,
        })?;
        if let Some(credentials) = &mut credentials {
            self.backend.auth = published(credentials);
            if credentials.api_keys.names().any(|name| name == OPERATOR) {
                return Err(ConfigurationError::Variable {
                    name: format!("{}{OPERATOR}", credentials::API_KEY_PREFIX),
                    reason: "has the name that the operator's token has in the log".to_owned(),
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
        let verifies_tokens = credentials
            .as_ref()
            .is_some_and(|credentials| !matches!(credentials.signing_keys, SigningKeys::None));
        if matches!(self.registry.policy, NamePolicy::Claim(_)) && !verifies_tokens {
            return Err(ConfigurationError::Variable {
                name: format!("{PREFIX}REGISTRY_POLICY"),
                reason: "names a claim, but no keys are configured to verify tokens".to_owned(),
            });
        }
        self.registry.rate = self.backend.limit_scale.rates(self.registry.rate);
        Ok(Settings {
            backend: Rc::new(self.backend),
            registry: self.registry,
            placement: self.placement,
            credentials,
            exposure: self.exposure,
            operations: self.operations,
        })
    }
}

/// Builds the public authentication settings (CONF-068). Fetched keys are added later.
fn published(credentials: &Credentials) -> AuthConfiguration {
    let expectations = &credentials.expectations;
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
