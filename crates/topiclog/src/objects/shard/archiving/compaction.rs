//! Compacts the archive by removing the bodies of deleted envelopes. Start at `Shard::compact_segment`.
//!
//! When one of a segment's envelopes is deleted, the segment is replaced by a new one with the remaining
//! bodies, so that a single envelope that never expires cannot keep its neighbours' bytes in storage. The old
//! segment is kept for several days, because a read or backup that started earlier may still need it.

use conclave_grpc_web::Status;
use conclave_sql::Sql as _;

use super::{load_bodies, move_bodies::SegmentEntry};
use crate::{
    messages::grpc_status::from_sql_error,
    objects::{
        archive::catalog::{self, Segment, integer_params},
        shard::Shard,
    },
    platform::ObjectPlatform,
};

const RELINK: &str = "UPDATE envelope SET segment = ?, archived_start = ? WHERE seq = ?";

impl<P: ObjectPlatform> Shard<P> {
    /// Rewrites or deletes one archive segment that is due for compaction, if there is one.
    pub(super) async fn compact_segment(&self) -> Result<(), Status> {
        let sql = self.platform.sql();
        match catalog::take_due_segment(sql, self.archive_now_ms(), self.archive_retry_at_ms())
            .map_err(from_sql_error)?
        {
            None => Ok(()),
            Some(segment) if segment.is_used => self.rewrite_segment(&segment).await,
            Some(segment) if segment.is_stored_by_other_shard() => {
                catalog::remove(sql, &segment).map_err(from_sql_error)
            }
            Some(_) if !self.may_delete_segments().await? => Ok(()),
            Some(segment) => {
                // Syncing fails if a newer instance of this shard has taken over, in which case this
                // instance's segment catalogue may be stale.
                self.platform.sync().await?;
                self.archiving
                    .store
                    .delete(segment.location, &segment.name)
                    .await?;
                catalog::remove(sql, &segment).map_err(from_sql_error)
            }
        }
    }

    async fn rewrite_segment(&self, old: &Segment) -> Result<(), Status> {
        let sql = self.platform.sql();
        let remaining = load_bodies::locate_segment_bodies(sql, old).map_err(from_sql_error)?;
        // The bodies are all in one segment, so it is cheapest to read them as a single range, gaps included.
        let bodies = self.load_bodies(&remaining, u64::MAX).await?;
        let relink = |new: u64, entries: &[SegmentEntry]| {
            entries.iter().try_for_each(|entry| {
                sql.execute(RELINK, &integer_params([new, entry.start, entry.sequence_id])?)
            })
        };
        self.write_segment(bodies, &relink).await?;
        let due_ms = self.archive_now_ms() + self.configuration.archive.keep_deleted_ms();
        catalog::mark_unused(sql, old.id, due_ms).map_err(from_sql_error)
    }
}
