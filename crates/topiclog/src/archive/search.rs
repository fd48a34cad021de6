//! Finds orphaned segments: those that are in storage but missing from the catalog of the object that wrote
//! them. They occur only after that object's database has been replaced by an earlier copy or emptied by a
//! restore.

use std::cell::RefCell;

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};

use super::{
    ABANDONED_MS, ArchiveSettings,
    catalog::{self, Progress},
    store::{Location, Store},
};
use crate::{Configuration, platform::ObjectPlatform, status::from_sql_error};

/// The cursor of a search for orphaned segments: the current location and the last name seen there. It is
/// kept only in memory, because losing it merely repeats some work.
#[derive(Debug, Default)]
pub(crate) struct Search(RefCell<(Location, String)>);

impl Search {
    /// Lists the next batch of stored segments and schedules the deletion of those missing from the catalog.
    /// After the last batch, records that the search is complete.
    pub(crate) async fn step<P: ObjectPlatform>(
        &self,
        platform: &P,
        store: &Store<P>,
        configuration: &Configuration,
    ) -> Result<(), Status> {
        let sql = platform.sql();
        let (location, after) = self.0.borrow().clone();
        let Some(mut names) = store.list(location, &after).await? else {
            let statement = "UPDATE archive SET is_restored = 0, restore_label = ?";
            let label = configuration.restored.as_str();
            return sql.execute(statement, &[label.into()]).map_err(from_sql_error);
        };
        let now_ms = platform.now_ns() / 1_000_000;
        add_unlisted(sql, &configuration.archive, location, &names, now_ms).map_err(from_sql_error)?;
        self.0.replace(match (names.pop(), location) {
            (Some(last), _) => (location, last),
            (None, Location::Bucket) => (Location::Volume(0), String::new()),
            (None, Location::Volume(number)) => (Location::Volume(number + 1), String::new()),
        });
        Ok(())
    }
}

fn add_unlisted(
    sql: &impl Sql,
    settings: &ArchiveSettings,
    location: Location,
    names: &[String],
    now_ms: u64,
) -> Result<(), SqlError> {
    // Restoring a backup is irreversible, so the segments that it orphans can be deleted soon. A
    // point-in-time recovery can be undone, so the segments that it orphans are kept longer.
    let keep_ms = match Progress::load(sql)?.is_restored {
        true => ABANDONED_MS,
        false => settings.keep_deleted_ms(),
    };
    for name in names {
        if !catalog::is_listed(sql, name)? {
            catalog::add(sql, location, name, 0, now_ms + keep_ms)?;
        }
    }
    Ok(())
}
