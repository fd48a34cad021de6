//! Finds orphaned segments: those that are in storage but missing from the catalog of the object that wrote
//! them. They occur only after that object's database has been replaced by an earlier copy or emptied by a
//! restore.

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};

use super::{
    ABANDONED_MS,
    catalog::{self, ArchiveProgress},
    store::{SegmentLocation, SegmentStore},
};
use crate::{
    Configuration, configuration::ArchiveSettings, messages::grpc_status::from_sql_error,
    platform::ObjectPlatform,
};

/// Lists the next batch of stored segments and schedules the deletion of those missing from the catalog.
/// After the last batch, records that the search is complete.
///
/// Each step stores the cursor, because a search can take longer than the object stays in memory.
pub(crate) async fn scan_next_batch<P: ObjectPlatform>(
    platform: &P,
    store: &SegmentStore<P>,
    configuration: &Configuration,
) -> Result<(), Status> {
    let sql = platform.sql();
    let label = configuration.restored.as_str();
    let progress = ArchiveProgress::load(sql).map_err(from_sql_error)?;
    // A cursor with another label dates from before the latest rollback, so the search must start again.
    let cursor = progress.search_cursor.filter(|_| progress.restore_label == label);
    let (location, after) = cursor.unwrap_or_default();
    let Some(mut names) = store.list(location, &after).await? else {
        return catalog::finish_orphan_search(sql, label).map_err(from_sql_error);
    };
    let now_ms = platform.now_ns() / 1_000_000;
    add_orphans(sql, &configuration.archive, location, &names, now_ms).map_err(from_sql_error)?;
    let (location, after) = match (names.pop(), location) {
        (Some(last), _) => (location, last),
        (None, SegmentLocation::Bucket) => (SegmentLocation::Volume(0), String::new()),
        (None, SegmentLocation::Volume(number)) => (SegmentLocation::Volume(number + 1), String::new()),
    };
    catalog::advance_orphan_search(sql, label, location, &after).map_err(from_sql_error)
}

fn add_orphans(
    sql: &impl Sql,
    settings: &ArchiveSettings,
    location: SegmentLocation,
    names: &[String],
    now_ms: u64,
) -> Result<(), SqlError> {
    // Restoring a backup is irreversible, so the segments that it orphans can be deleted soon. A
    // rollback of the state folder can be undone, so the segments that it orphans are kept longer.
    let keep_ms = match ArchiveProgress::load(sql)?.is_restored {
        true => ABANDONED_MS,
        false => settings.keep_deleted_ms(),
    };
    for name in names {
        if !catalog::contains_segment(sql, name)? {
            catalog::add_unused_segment(sql, location, name, 0, now_ms + keep_ms)?;
        }
    }
    Ok(())
}
