//! Adds a shard's archive, or the pieces of uploaded files, to a backup. The tables are followed by one page
//! for each segment that the snapshot uses.
//!
//! Archive objects are not backed up themselves, so a backup looks the same with or without a bucket, and a
//! restore writes each segment wherever the deployment would put a new one.

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{BackupCursor, BackupPage, SegmentRange, backup_page};
use conclave_sql::{Sql, SqlError, Value};

use super::{ObjectProgramHost, schema_introspection::Table, snapshot};
use crate::{
    messages::grpc_status::from_sql_error,
    objects::archive::{
        catalog::{COLUMNS, Segment},
        store::SegmentLocation,
    },
    platform::ObjectPlatform,
};

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    /// Continues a backup with the next archive segment, if all tables have been read and a segment remains.
    pub(super) async fn add_segment_to_page(
        &self,
        page: &mut BackupPage,
        cursor: &mut BackupCursor,
    ) -> Result<(), Status> {
        let Some(store) = self.archive.as_ref().filter(|_| page.is_last) else {
            return Ok(());
        };
        let Some(next) =
            next_used_segment(self.platform.sql(), cursor.after_segment).map_err(from_sql_error)?
        else {
            return Ok(());
        };
        page.is_last = false;
        page.triggers.clear();
        // Add the segment only to a page without rows, because the two together could exceed the request size
        // limit.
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

    /// Writes the page's archive segment to storage, if the page has one. Returns the segment's id, location
    /// and new name.
    pub(super) async fn restore_segment(
        &self,
        page: &BackupPage,
    ) -> Result<Option<(u64, SegmentLocation, String)>, Status> {
        let (Some(store), Some(segment)) = (&self.archive, &page.segment) else {
            return Ok(None);
        };
        let (location, name) = store.choose_location().await?;
        store.put(location, &name, segment.data.clone()).await?;
        Ok(Some((segment.id, location, name)))
    }
}

fn next_used_segment(sql: &impl Sql, mut after: u64) -> Result<Option<Segment>, SqlError> {
    let statement = snapshot::select_query(&Table::describe(sql, "segment".to_owned())?, COLUMNS, true, 1);
    while let Some(row) = sql.query(&statement, &[Value::integer(after)?])?.first() {
        let segment = Segment::from_row(row)?;
        if segment.is_used {
            return Ok(Some(segment));
        }
        after = segment.id;
    }
    Ok(None)
}
