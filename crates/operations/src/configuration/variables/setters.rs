//! The table that maps each variable's name to its setting and its valid range.

use conclave_envelope::WireFormatEditions;
use conclave_identity::inbox_handle::MAX_NAME_LENGTH;
use conclave_push::settings::{ATTEMPTS_MAX, RECIPIENT_TTL_SECONDS_MIN, parse_contact};
use conclave_registry::AdmissionToken;
use conclave_topiclog::{
    configuration::{
        FILE_BYTES_MAX, KEEP_DELETED_DAYS_MIN, KEEPALIVE_INTERVAL_MS_MIN, MAX_CALL_DURATION_MS_MIN,
    },
    messages::routing::SHARD_COUNT_MAX,
};

use super::{IDENTIFIER, MAX_PONG_WAIT_MS, OPERATOR_TOKEN, SettingsBuilder};
use crate::configuration::{DurableObjectPlacement, Privilege, access_policy::OriginPattern, parse};

/// The maximum value of the published limit on members per group.
const GROUP_MEMBERS_MAX: u32 = 65_535;

/// The maximum value of the published limit on installations per inbox. This is as many as one identity
/// update can revoke (IDENT-094).
const INSTALLATIONS_MAX: u32 = 100;

/// Parses a variable's value and stores it, or returns why it is invalid.
type Setter = fn(&mut SettingsBuilder, &str) -> Result<(), String>;

/// The name and setter of every variable except those for limits, credentials and chains. Names omit
/// [`super::PREFIX`].
pub(super) const SETTERS: &[(&str, Setter)] = &[
    (IDENTIFIER, |builder, value| {
        builder.has_identifier = true;
        set(&mut builder.backend.identifier, parse::identifier(value))
    }),
    ("SHARDS", |builder, value| {
        set(
            &mut builder.backend.shard_count,
            parse::integer_in_range(value, 1, SHARD_COUNT_MAX),
        )
    }),
    ("SIGNED_GROUPS", |builder, value| {
        let editions = |is_on| {
            if is_on {
                WireFormatEditions::Both
            } else {
                WireFormatEditions::Contract
            }
        };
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
            parse::integer_in_range(value, KEEPALIVE_INTERVAL_MS_MIN, u32::MAX - 1),
        )
    }),
    ("MAX_SOCKET_CALLS", |builder, value| {
        set(
            &mut builder.backend.socket_calls,
            parse::integer_in_range(value, 0, u32::MAX),
        )
    }),
    (MAX_PONG_WAIT_MS, |builder, value| {
        set(
            &mut builder.backend.max_pong_wait_ms,
            parse::integer_in_range(value, KEEPALIVE_INTERVAL_MS_MIN + 1, u32::MAX),
        )
    }),
    ("MAX_CALL_DURATION_MS", |builder, value| {
        set(
            &mut builder.backend.max_call_duration_ms,
            parse::integer_in_range(value, MAX_CALL_DURATION_MS_MIN, u32::MAX),
        )
    }),
    ("ALLOW_ANONYMOUS", |builder, value| {
        set(&mut builder.access_policy.allows_anonymous, parse::boolean(value))
    }),
    ("ALLOWED_ORIGINS", |builder, value| {
        set(
            &mut builder.access_policy.origins,
            OriginPattern::parse_list(value).map(Some),
        )
    }),
    ("RATE_OVERRIDES", |builder, value| {
        builder.backend.rates.set_overrides(value)
    }),
    ("RATE_MAX_MEMORY_MIB", |builder, value| {
        set(
            &mut builder.backend.rates.max_memory_mib,
            parse::integer_in_range(value, 1, 1_024),
        )
    }),
    ("LIMITS_ENABLED", |builder, value| {
        set(&mut builder.backend.limit_scale.is_enabled, parse::boolean(value))
    }),
    ("LIMITS_FACTOR", |builder, value| {
        set(
            &mut builder.backend.limit_scale.factor,
            parse::integer_in_range(value, 1, 1_000_000),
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
            parse::integer_in_range(value, 0, u32::MAX),
        )
    }),
    ("BUDGET_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.all.mib,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_ENVELOPES", |builder, value| {
        set(
            &mut builder.backend.budgets.all.envelopes,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_PERMANENT_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.permanent.mib,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_PERMANENT_ENVELOPES", |builder, value| {
        set(
            &mut builder.backend.budgets.permanent.envelopes,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("BUDGET_TOPIC_PERCENT", |builder, value| {
        set(
            &mut builder.backend.budgets.topic_percent,
            parse::integer_in_range(value, 1, 100),
        )
    }),
    ("SHARD_CAPACITY_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.shard_mib,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("ARCHIVE_AFTER_SECONDS", |builder, value| {
        set(
            &mut builder.backend.archive.after_seconds,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("ARCHIVE_CAPACITY_MIB", |builder, value| {
        set(
            &mut builder.backend.archive.capacity_mib,
            parse::integer_in_range(value, 0, u32::MAX),
        )
    }),
    ("ARCHIVE_KEEP_DELETED_DAYS", |builder, value| {
        set(
            &mut builder.backend.archive.keep_deleted_days,
            parse::integer_in_range(value, KEEP_DELETED_DAYS_MIN, 365),
        )
    }),
    ("ARCHIVE_READ_RATE", |builder, value| {
        set(&mut builder.backend.archive.reads, parse::from_text(value))
    }),
    ("FILES_ENABLED", |builder, value| {
        set(&mut builder.backend.files.is_enabled, parse::boolean(value))
    }),
    ("FILES_URL", |builder, value| {
        set(
            &mut builder.backend.files.base_url,
            parse::from_text_with_raw_error(value).map(Some),
        )
    }),
    ("FILES_MAX_BYTES", |builder, value| {
        set(
            &mut builder.backend.files.max_bytes,
            parse::integer_in_range(value, 1, FILE_BYTES_MAX),
        )
    }),
    ("FILES_RETENTION_SECONDS", |builder, value| {
        set(
            &mut builder.backend.files.retention_seconds,
            parse::integer_in_range(value, 0, u32::MAX),
        )
    }),
    ("FILES_BUDGET_MIB", |builder, value| {
        set(
            &mut builder.backend.files.budget_mib,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("FILES_CAPACITY_MIB", |builder, value| {
        set(
            &mut builder.backend.files.capacity_mib,
            parse::integer_in_range(value, 1, u32::MAX),
        )
    }),
    ("MEMORY_MIB", |builder, value| {
        set(
            &mut builder.backend.budgets.memory_mib,
            parse::integer_in_range(value, 48, 2048),
        )
    }),
    ("BUDGET_EXEMPT", |builder, value| {
        let callers = value.split_whitespace().map(parse::from_text).collect();
        set(&mut builder.backend.budgets.exempt, callers)
    }),
    ("WIDE_PUBLISH_RATE", |builder, value| {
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
        let attempts = parse::integer_in_range(value, 1, ATTEMPTS_MAX);
        set(&mut builder.backend.push.max_attempts, attempts)
    }),
    ("PUSH_RECIPIENT_TTL_SECONDS", |builder, value| {
        let seconds = parse::integer_in_range(value, RECIPIENT_TTL_SECONDS_MIN, u32::MAX);
        set(&mut builder.backend.push.recipient_ttl_seconds, seconds)
    }),
    ("MAX_PUSH_TOPICS", |builder, value| {
        let topics = parse::integer_in_range(value, 1, i32::MAX.unsigned_abs());
        set(&mut builder.backend.push.max_topics, topics)
    }),
    ("HANDLES_MIN_NAME_LENGTH", |builder, value| {
        let max = u32::try_from(MAX_NAME_LENGTH).unwrap_or(u32::MAX);
        set(
            &mut builder.min_name_length,
            parse::integer_in_range(value, 1, max),
        )
    }),
    ("HANDLES_RESERVED_NAMES", |builder, value| {
        set(&mut builder.reserved_names, parse::handle_names(value))
    }),
    ("MLS_MAX_GROUP_MEMBERS", |builder, value| {
        set(
            &mut builder.backend.mls.max_group_members,
            parse::integer_in_range(value, 1, GROUP_MEMBERS_MAX),
        )
    }),
    ("MLS_MAX_INSTALLATIONS_PER_INBOX", |builder, value| {
        set(
            &mut builder.backend.mls.max_installations_per_inbox,
            parse::integer_in_range(value, 1, INSTALLATIONS_MAX),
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
    ("REGISTRY_KEY", |builder, value| {
        set(&mut builder.registry.pinned_key, parse::thumbprint_uri(value))
    }),
    ("REGISTRY_POLICY", |builder, value| {
        set(
            &mut builder.registry.policy,
            parse::from_text_with_raw_error(value),
        )
    }),
    ("REGISTRY_RESERVED_NAMES", |builder, value| {
        set(&mut builder.registry.reserved_names, parse::agent_names(value))
    }),
    ("REGISTRY_RATE", |builder, value| {
        set(&mut builder.registry.rate, parse::from_text_with_raw_error(value))
    }),
    ("LOCATION_HINT", |builder, value| {
        set(
            &mut builder.placement.location_hint,
            parse::one_of(value, DurableObjectPlacement::LOCATION_HINTS),
        )
    }),
    ("JURISDICTION", |builder, value| {
        set(
            &mut builder.placement.jurisdiction,
            parse::one_of(value, DurableObjectPlacement::JURISDICTIONS),
        )
    }),
    ("REGISTRY_ADMISSION_TOKEN", |builder, value| {
        let token = AdmissionToken::parse(value)
            .map(Some)
            .map_err(|error| error.to_string());
        set(&mut builder.registry.admission_token, token)
    }),
    ("RESTORED", |builder, value| {
        set(&mut builder.backend.restored, parse::short_ascii(value))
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
