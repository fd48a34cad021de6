//! Stores old envelope bodies outside their shard (docs/decisions/0036-archive.md).
//!
//! A *segment* is the bodies of some neighbouring envelopes, joined. It has a random name and never changes. It lies in
//! the deployment's bucket, or in a *volume*: an archive object that belongs to one shard.
//!
//! - `catalog`: the shard's list of its segments. Start here;
//! - `store`: writes, reads and deletes segments in either location;
//! - `search`: finds the segments that a restore has left behind;
//! - `volume`: the program of an archive object;
//! - [`report`]: the sizes and the advice for the operator.
//!
//! `shard::archiving` decides which bodies move, and loads them for reads. [`crate::files`] keeps its pieces as segments too.

pub(crate) mod catalog;
pub mod report;
pub(crate) mod search;
pub(crate) mod store;
pub(crate) mod volume;

use conclave_limits::{Rate, Rates};

use crate::{budgets::MIB, host::SNAPSHOT_LIFETIME_MS};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// How long a segment stays if nothing uses it, in milliseconds. A write that timed out has ended by then.
pub(crate) const ABANDONED_MS: u64 = 60 * 60 * 1_000;

/// The least `keep_deleted_days`. A backup needs no lock on the archive, because a segment outlives every snapshot.
pub const KEEP_DELETED_DAYS_MIN: u32 = 2;
const _: () = assert!(KEEP_DELETED_DAYS_MIN as u64 * DAY_MS > SNAPSHOT_LIFETIME_MS);

/// When bodies leave a shard, and the limits of its archive.
#[derive(Clone, Debug, PartialEq)]
pub struct ArchiveSettings {
    /// The age at which a body may move, in seconds. At least 1.
    pub after_seconds: u32,
    /// The size of one shard's archive at which no more bodies move, in MiB. With 0, none ever moves.
    pub capacity_mib: u32,
    /// How long a segment stays after its last use, in days. At least [`KEEP_DELETED_DAYS_MIN`].
    pub keep_deleted_days: u32,
    /// Limits the ranges of segments that one caller makes one shard load.
    pub reads: Rates,
    /// Shorter bodies stay in the shard, because moving them frees little. At least 1. No variable sets it.
    pub body_bytes_min: u64,
    /// The most bytes in a segment with several bodies. No variable sets it.
    pub segment_bytes: u64,
    /// The size at which a volume gets no more segments. An object holds 10 GB. No variable sets it.
    pub volume_bytes: u64,
}

impl Default for ArchiveSettings {
    fn default() -> Self {
        Self {
            after_seconds: 86_400,
            capacity_mib: 400_000,
            keep_deleted_days: KEEP_DELETED_DAYS_MIN,
            // A shard forgets these counts when it sleeps, which is after 10 seconds at the earliest.
            reads: Rates::of(&[Rate::new(2_000, 10)]),
            body_bytes_min: 256,
            segment_bytes: MIB,
            volume_bytes: 9_000 * MIB,
        }
    }
}

impl ArchiveSettings {
    /// The size of one shard's archive at which no more bodies move, in bytes.
    #[must_use]
    pub fn capacity_bytes(&self) -> u64 {
        u64::from(self.capacity_mib) * MIB
    }

    pub(crate) fn after_ms(&self) -> u64 {
        u64::from(self.after_seconds) * 1_000
    }

    pub(crate) fn keep_deleted_ms(&self) -> u64 {
        u64::from(self.keep_deleted_days) * DAY_MS
    }
}

/// When a body from `stored_ms` moves. The extra eighth lets a quiet shard collect many bodies for one segment.
pub(crate) const fn move_at_ms(stored_ms: u64, age_ms: u64) -> u64 {
    stored_ms + age_ms + age_ms / 8
}
