//! The operator's settings for the envelope archive (docs/decisions/0036-envelope-archive.md).

use conclave_limits::{Rate, Rates};

use super::resource_budgets::{DAY_MS, MIB};
use crate::messages::command::SNAPSHOT_LIFETIME_MS;

/// The minimum value of `keep_deleted_days`. An archive segment that is no longer used is therefore kept for
/// longer than any backup snapshot lasts, so backups need not lock the archive.
pub const KEEP_DELETED_DAYS_MIN: u32 = 2;
const _: () = assert!(KEEP_DELETED_DAYS_MIN as u64 * DAY_MS > SNAPSHOT_LIFETIME_MS);

/// The settings that control when a shard archives envelope bodies, and the limits of its archive.
#[derive(Clone, Debug, PartialEq)]
pub struct ArchiveSettings {
    /// The age at which an envelope body becomes eligible for archiving, in seconds. At least 1.
    pub after_seconds: u32,
    /// The capacity of each shard's archive, in MiB. Archiving stops at this size, and 0 disables it.
    pub capacity_mib: u32,
    /// How long an archive segment is kept after it becomes unused, in days. At least
    /// [`KEEP_DELETED_DAYS_MIN`].
    pub keep_deleted_days: u32,
    /// The rate limit on archive reads, counted in byte ranges loaded, per caller and shard.
    pub reads: Rates,
    /// The size of the smallest body worth archiving; moving a smaller one would free little space. At
    /// least 1. Not configurable through an environment variable.
    pub body_bytes_min: u64,
    /// The maximum size of a segment that holds more than one body. Not configurable through an environment
    /// variable.
    pub segment_bytes: u64,
    /// The size at which a volume (an archive object) stops receiving new segments. A Durable Object can hold
    /// 10 GB. Not configurable through an environment variable.
    pub volume_bytes: u64,
}

impl Default for ArchiveSettings {
    fn default() -> Self {
        Self {
            after_seconds: 86_400,
            capacity_mib: 400_000,
            keep_deleted_days: KEEP_DELETED_DAYS_MIN,
            // The window is 10 seconds because a shard loses its rate counters when it sleeps, which can
            // happen after that much idle time.
            reads: Rates::from_slice(&[Rate::new(2_000, 10)]),
            body_bytes_min: 256,
            segment_bytes: MIB,
            volume_bytes: 9_000 * MIB,
        }
    }
}

impl ArchiveSettings {
    /// Returns the capacity of each shard's archive, in bytes. Archiving stops at this size.
    #[must_use]
    pub fn capacity_bytes(&self) -> u64 {
        u64::from(self.capacity_mib) * MIB
    }

    pub(crate) fn archive_after_ms(&self) -> u64 {
        u64::from(self.after_seconds) * 1_000
    }

    pub(crate) fn keep_deleted_ms(&self) -> u64 {
        u64::from(self.keep_deleted_days) * DAY_MS
    }
}
