//! How full a shard and its archive are, as the Worker reads it from the shard's report.

use serde_json::Value;

/// One shard's storage usage and status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShardStorageReport {
    /// The size of the shard's database, in bytes.
    pub bytes: u64,
    /// The size of the shard's archive, in bytes.
    pub archive_bytes: u64,
    /// How overdue the oldest body awaiting archiving is, in seconds.
    pub archive_lag_seconds: u64,
    /// Whether the shard needs relief that archiving cannot provide: it is so full that callers' storage
    /// budgets are being reduced, even though archiving is keeping up.
    pub needs_more_shards: bool,
    /// Whether a reshard has paused publishing on the shard.
    pub is_paused: bool,
}

impl ShardStorageReport {
    /// Parses a shard's response to the "inspect" command. Returns `None` if the shard did not report its
    /// size.
    pub(crate) fn from_report(report: &Value) -> Option<Self> {
        let archive = &report["archive"];
        Some(Self {
            bytes: report["bytes"].as_u64()?,
            archive_bytes: archive["bytes"].as_u64().unwrap_or(0),
            archive_lag_seconds: archive["lagSeconds"].as_u64().unwrap_or(0),
            needs_more_shards: archive["needsMoreShards"] == true,
            is_paused: report["state"] == "paused",
        })
    }
}
