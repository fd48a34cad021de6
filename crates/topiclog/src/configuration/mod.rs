//! The operator's settings for the backend, and the part that is published to clients. The published limits
//! and retention are the same values that are enforced (CONF-069).
//!
//! `resource_budgets`, `archive` and `files` define the settings for storage and memory, the archive and
//! files.

mod archive;
mod files;
pub(crate) mod resource_budgets;

use conclave_envelope::{Limits, RetentionSeconds};
use conclave_identity::HandlePolicy;
use conclave_limits::{LimitScale, RateSettings};
use conclave_proto::xmtp::backend::v1 as wire;
use conclave_push::PushSettings;
use conclave_wallet::chain_node_routes::ChainNodeRoutes;

pub use archive::{ArchiveSettings, KEEP_DELETED_DAYS_MIN};
pub use files::{FILE_BYTES_MAX, FileSettings};
pub use resource_budgets::{DailyStorageBudget, ResourceBudgets};

/// The shard count of a new deployment if `CONCLAVE_SHARDS` is unset.
const DEFAULT_SHARD_COUNT: u32 = 1;

/// The default identifier of a deployment.
pub const DEFAULT_IDENTIFIER: &str = "conclave-local";
/// Default idle time before a stream sends a keepalive, in milliseconds.
pub const DEFAULT_KEEPALIVE_INTERVAL_MS: u32 = 30_000;
/// Default time to wait for a Pong, in milliseconds.
pub const DEFAULT_MAX_PONG_WAIT_MS: u32 = 90_000;
/// The default number of unary calls per WebSocket. Each call needs a few subrequests, and one Worker
/// invocation is limited to 10,000.
const DEFAULT_SOCKET_CALLS: u32 = 1_000;
/// Minimum keepalive interval, in milliseconds. Below it, a stream would be mostly keepalives.
pub const KEEPALIVE_INTERVAL_MS_MIN: u32 = 100;

/// Default timeout of a call to an object or a chain, in milliseconds.
pub const DEFAULT_MAX_CALL_DURATION_MS: u32 = 10_000;
/// Minimum call timeout, in milliseconds. Below it, no cross-shard publish would succeed.
pub const MAX_CALL_DURATION_MS_MIN: u32 = 100;

/// Default limit on the bytes queued for a stream's client, on top of any socket buffers.
pub const OUTPUT_BYTES_MAX: usize = 8 << 20;
/// The maximum number of rows in a page of a backup or a reshard. Bounds how long processing one page blocks
/// the object from serving calls.
pub(crate) const PAGE_ROWS: u32 = 1_000;

/// The configuration of a deployment.
#[derive(Clone, Debug, PartialEq)]
pub struct Configuration {
    /// The deployment's name; clients bind their databases to it, so it never changes. 1 to 256 bytes without
    /// whitespace or control characters.
    pub identifier: String,
    /// The number of shards in a new deployment, from 1 to 1024. Once the deployment exists, its deployment
    /// record is authoritative and this is only a Worker's initial guess.
    pub shard_count: u32,
    /// The limits that are published to clients.
    pub limits: Limits,
    /// The per-caller rate limits.
    pub rates: RateSettings,
    /// A global adjustment that disables or scales up every rate limit and budget. It does not affect the
    /// published limits.
    pub limit_scale: LimitScale,
    /// Minimum time to keep each kind of envelope, in seconds.
    pub retention: RetentionSeconds,
    /// The limits on storage and memory.
    pub budgets: ResourceBudgets,
    /// The settings for archiving old envelope bodies outside their shard.
    pub archive: ArchiveSettings,
    /// The push notification settings, such as which destinations are allowed.
    pub push: PushSettings,
    /// Whether files are stored, and their limits.
    pub files: FileSettings,
    /// Idle time before a stream sends a keepalive, in milliseconds.
    pub keepalive_interval_ms: u32,
    /// How long to wait for a client to respond to a Ping, in milliseconds (API-257). Longer than
    /// `keepalive_interval_ms`.
    pub max_pong_wait_ms: u32,
    /// The maximum number of unary calls that one WebSocket carries. If 0, all calls use HTTP.
    pub socket_calls: u32,
    /// The maximum number of bytes that a stream queues for a slow client. Not configurable through an
    /// environment variable.
    pub stream_output_bytes_max: usize,
    /// The maximum number of rows in one page that a reshard copies. At least 1. Not configurable through an
    /// environment variable.
    pub reshard_page_rows: u32,
    /// Timeout of a call to an object or a chain, in milliseconds. A client's deadline can shorten it.
    pub max_call_duration_ms: u32,
    /// The policy for which handles may be claimed. The minimum length is published; the reserved names are
    /// not.
    pub handles: HandlePolicy,
    /// The oldest client version that may connect, in SemVer 2.0.0 format, or empty for no minimum.
    pub min_libxmtp_version: String,
    /// The blockchains on which wallet signatures can be verified, and their node URLs.
    pub chains: ChainNodeRoutes,
    /// MLS settings recommended to clients. The backend does not enforce them.
    pub mls: MlsSettings,
    /// A label that the operator changes after rolling back the deployment's storage, or empty. Each distinct
    /// label yields a different Router instance id, which lets clients detect the rollback.
    pub restored: String,
    /// The published authentication settings. Requests are authenticated before they reach this crate
    /// (CONF-068).
    pub auth: wire::AuthConfiguration,
}

/// Group settings recommended to clients (CONF section 2.4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MlsSettings {
    /// Maximum members per group.
    pub max_group_members: u32,
    /// Maximum installations per inbox.
    pub max_installations_per_inbox: u32,
    /// Whether clients write a commit log.
    pub commit_log_enabled: bool,
}

impl Default for MlsSettings {
    fn default() -> Self {
        Self {
            max_group_members: 250,
            max_installations_per_inbox: 10,
            commit_log_enabled: true,
        }
    }
}

impl Default for Configuration {
    fn default() -> Self {
        Self {
            identifier: DEFAULT_IDENTIFIER.to_owned(),
            shard_count: DEFAULT_SHARD_COUNT,
            limits: Limits::default(),
            rates: RateSettings::default(),
            limit_scale: LimitScale::default(),
            retention: RetentionSeconds::default(),
            budgets: ResourceBudgets::default(),
            archive: ArchiveSettings::default(),
            push: PushSettings::default(),
            files: FileSettings::default(),
            keepalive_interval_ms: DEFAULT_KEEPALIVE_INTERVAL_MS,
            max_pong_wait_ms: DEFAULT_MAX_PONG_WAIT_MS,
            socket_calls: DEFAULT_SOCKET_CALLS,
            stream_output_bytes_max: OUTPUT_BYTES_MAX,
            reshard_page_rows: PAGE_ROWS,
            max_call_duration_ms: DEFAULT_MAX_CALL_DURATION_MS,
            handles: HandlePolicy::default(),
            min_libxmtp_version: String::new(),
            chains: ChainNodeRoutes::default(),
            mls: MlsSettings::default(),
            restored: String::new(),
            auth: wire::AuthConfiguration::default(),
        }
    }
}

impl Configuration {
    /// Returns the published configuration (CONF-017), which is constant for the life of a process
    /// (CONF-012).
    #[must_use]
    pub fn to_wire(&self) -> wire::GetConfigurationResponse {
        wire::GetConfigurationResponse {
            identifier: self.identifier.clone(),
            server_version: crate::SERVER_VERSION.to_owned(),
            min_libxmtp_version: self.min_libxmtp_version.clone(),
            auth: Some(self.auth.clone()),
            retention: Some(self.retention.to_wire()),
            limits: Some(self.limits.to_wire()),
            mls: Some(wire::MlsConfiguration {
                max_group_members: self.mls.max_group_members,
                max_installations_per_inbox: self.mls.max_installations_per_inbox,
                commit_log_enabled: Some(self.mls.commit_log_enabled),
            }),
            smart_contract_wallet_chains: self.chains.names(),
            attachments: self.files.to_wire(),
            handles: Some(wire::HandlesConfiguration {
                min_name_length: self.handles.min_name_length(),
            }),
        }
    }
}
