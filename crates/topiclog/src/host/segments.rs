//! Adds a shard's archive, or the pieces of the files, to a backup: after the tables, one page for each segment that the snapshot uses.
//!
//! Archive objects are not backed up themselves. So a backup is the same with and without a bucket, and a restore puts
//! each segment where the deployment would put a new one.

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{BackupCursor, BackupPage, SegmentRange, backup_page};
use conclave_sql::{Sql, SqlError, Value};

use super::{Host, snapshot, tables::Table};
use crate::{
    archive::{
        catalog::{COLUMNS, Segment},
        store::Location,
    },
    platform::ObjectPlatform,
    status::from_sql_error,
};

impl<P: ObjectPlatform> Host<P> {
    /// Continues a backup that has no more tables with the next segment, if there is one.
    pub(super) async fn add_segment(
        &self,
        page: &mut BackupPage,
        cursor: &mut BackupCursor,
    ) -> Result<(), Status> {
        let Some(store) = self.archive.as_ref().filter(|_| page.is_last) else {
            return Ok(());
        };
        let Some(next) = next_used(self.platform.sql(), cursor.after_segment).map_err(from_sql_error)? else {
            return Ok(());
        };
        page.is_last = false;
        page.triggers.clear();
        // Rows and a segment together could be too long for a request.
        if page.rows.is_empty() {
            let whole = SegmentRange {
                name: next.name,
                start: 0,
                length: next.bytes,
            };
            let data = store.get(&[(next.location, whole)]).await?.swap_remove(0);
            page.segment = Some(backup_page::Segment { id: next.id, data });
            cursor.after_segment = next.id;
        }
        Ok(())
    }

    /// Writes the page's segment, if it has one. Returns its id, its location and its new name.
    pub(super) async fn put_segment(
        &self,
        page: &BackupPage,
    ) -> Result<Option<(u64, Location, String)>, Status> {
        let (Some(store), Some(segment)) = (&self.archive, &page.segment) else {
            return Ok(None);
        };
        let (location, name) = store.choose().await?;
        store.put(location, &name, segment.data.clone()).await?;
        Ok(Some((segment.id, location, name)))
    }
}

fn next_used(sql: &impl Sql, mut after: u64) -> Result<Option<Segment>, SqlError> {
    let statement = snapshot::select(&Table::describe(sql, "segment".to_owned())?, COLUMNS, true, 1);
    while let Some(row) = sql.query(&statement, &[Value::integer(after)?])?.first() {
        let segment = Segment::of(row)?;
        if segment.is_used {
            return Ok(Some(segment));
        }
        after = segment.id;
    }
    Ok(None)
}
