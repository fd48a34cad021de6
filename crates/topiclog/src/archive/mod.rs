//! Stores old envelope bodies outside their shard (docs/decisions/0036-envelope-archive.md).
//!
//! A *segment* is the concatenated bodies of a run of neighbouring envelopes. It is immutable and has a
//! random name. It is stored either in the deployment's bucket or in a *volume*, an archive object that
//! belongs to one shard.
//!
//! - `catalog`: the shard's list of its segments. Start here;
//! - `store`: writes, reads and deletes segments in either location;
//! - `orphan_search`: finds the segments that a restore has orphaned;
//! - `volume_object`: the implementation of an archive object;
//! - [`storage_report`]: storage sizes and advice for the operator.
//!
//! `shard::archiving` decides which bodies to archive, and loads them for reads. [`crate::files`] also stores
//! its file pieces as segments.

pub(crate) mod catalog;
pub(crate) mod orphan_search;
pub mod storage_report;
pub(crate) mod store;
pub(crate) mod volume_object;

use conclave_limits::{Rate, Rates};

use crate::{host::SNAPSHOT_LIFETIME_MS, resource_budgets::MIB};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// How long an abandoned segment is kept before it is deleted, in milliseconds. This is long enough for a
/// timed-out write to finish.
pub(crate) const ABANDONED_MS: u64 = 60 * 60 * 1_000;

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

/// Returns the time at which a body stored at `stored_ms` is due for archiving. Waiting an extra eighth of
/// `age_ms` lets a quiet shard batch many bodies into one segment.
pub(crate) const fn archive_due_ms(stored_ms: u64, age_ms: u64) -> u64 {
    stored_ms + age_ms + age_ms / 8
}
