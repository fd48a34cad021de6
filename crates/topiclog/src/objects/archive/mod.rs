//! Stores old envelope bodies outside their shard (docs/decisions/0036-envelope-archive.md).
//!
//! A *segment* is the concatenated bodies of a run of neighbouring envelopes. It is immutable and has a
//! random name. It is stored either in the deployment's bucket or in a *volume*, an archive object that
//! belongs to one shard.
//!
//! - `catalog`: the shard's list of its segments. Start here;
//! - `store`: writes, reads and deletes segments in either location;
//! - `orphan_search`: finds the segments that a restore has orphaned;
//! - `volume_object`: the implementation of an archive object.
//!
//! `shard::archiving` decides which bodies to archive, and loads them for reads. [`super::files`] also stores
//! its file pieces as segments.

pub(crate) mod catalog;
pub(crate) mod orphan_search;
pub(crate) mod store;
pub(crate) mod volume_object;

/// How long an abandoned segment is kept before it is deleted, in milliseconds. This is long enough for a
/// timed-out write to finish.
pub(crate) const ABANDONED_MS: u64 = 60 * 60 * 1_000;

/// Returns the time at which a body stored at `stored_ms` is due for archiving. Waiting an extra eighth of
/// `age_ms` lets a quiet shard batch many bodies into one segment.
pub(crate) const fn archive_due_ms(stored_ms: u64, age_ms: u64) -> u64 {
    stored_ms + age_ms + age_ms / 8
}
