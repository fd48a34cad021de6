//! The schema versions that this build can open, for each kind of object in a backup. The Worker records them
//! in a backup's manifest, and checks them before a restore.
//!
//! Each object asserts at compile time that its schema matches, so a new migration must also be counted here.

use std::ops::RangeInclusive;

use conclave_sql::Schema;

pub(crate) const SHARD: RangeInclusive<u32> = 7..=10;
pub(crate) const SEQUENCER: RangeInclusive<u32> = 2..=2;
pub(crate) const FILES: RangeInclusive<u32> = 4..=6;
pub(crate) const DISPATCHER: RangeInclusive<u32> = supported_by(&conclave_push::dispatcher::SCHEMA);

/// Returns the versions that `schema` can open, from its baseline to its current version.
#[must_use]
pub const fn supported_by(schema: &Schema) -> RangeInclusive<u32> {
    schema.baseline..=schema.current_version()
}

/// Panics unless `schema` can open exactly `versions`. Call it in a constant, so that the build fails.
pub(crate) const fn assert_matches(schema: &Schema, versions: &RangeInclusive<u32>) {
    assert!(
        schema.baseline == *versions.start() && schema.current_version() == *versions.end(),
        "the schema's versions have changed; update messages/schema_versions.rs"
    );
}
