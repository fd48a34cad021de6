//! Lets the child shards of a [reshard](crate::messages::reshard) read archived bodies in place, so that the
//! switchover does not have to wait for any to be copied.
//!
//! A child *borrows* its parent's segments: it lists each one in its catalogue as `PARENT/NAME` and marks it
//! as due, so compaction soon replaces them with the child's own segments. The *lender* deletes no segments
//! until no other shard lists any of them.

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};
use futures_util::future::join_all;
use prost::Message as _;

use crate::{
    messages::{call_result::decode_message, grpc_status::from_sql_error},
    objects::{
        archive::catalog::{self, integer_params},
        shard::Shard,
    },
    platform::ObjectPlatform,
};

/// The schema of the `loan` table, which has one row while other shards may be borrowing this shard's archive
/// segments.
pub(in crate::objects::shard) const TABLE: &str = "CREATE TABLE loan (id INTEGER PRIMARY KEY CHECK (id = 1))";

/// How long a shard waits before checking again whether other shards still borrow its archive segments, in
/// milliseconds.
const RECHECK_MS: u64 = 6 * 60 * 60 * 1_000;

/// Marks a reshard's parent shard as a lender, so that it keeps its archive segments while its children still
/// refer to them.
pub(crate) fn mark_as_lender(sql: &impl Sql) -> Result<(), SqlError> {
    sql.execute("INSERT OR IGNORE INTO loan VALUES (1)", &[])
}

/// Marks the segments in a child shard's copy of the archive catalogue of `parent` as borrowed from `parent`.
/// Segments that the parent had itself borrowed keep their original lender.
pub(crate) fn mark_as_borrowed(sql: &impl Sql, parent: u32) -> Result<(), SqlError> {
    sql.execute("DELETE FROM segment WHERE is_used = 0", &[])?;
    sql.execute(
        "UPDATE segment SET name = iif(instr(name, '/'), name, ? || name), due_ms = 0",
        &[format!("{parent}/").into()],
    )?;
    // Reset the archive's counters, and schedule a new search for orphaned segments, because a restore may
    // have emptied this shard, and copying the parent's catalogue has overwritten this shard's list of
    // segments to delete.
    sql.execute("UPDATE archive SET bytes = 0, failure = ''", &[])?;
    catalog::request_orphan_search(sql)
}

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "borrows" call: returns whether this shard's archive catalogue lists any segment that
    /// belongs to the shard `lender`, whether used or not.
    pub(in crate::objects::shard) fn is_borrowing_from(&self, lender: u32) -> Result<bool, Status> {
        // '0' follows '/' in ASCII, so this range matches exactly the names that start with `LENDER/`.
        let statement = "SELECT 1 FROM segment WHERE name > ?1 || '/' AND name < ?1 || '0' LIMIT 1";
        let rows = self.platform.sql().query(statement, &[lender.to_string().into()]);
        Ok(!rows.map_err(from_sql_error)?.is_empty())
    }

    /// Returns whether this shard may delete its unused archive segments. If another shard still borrows any
    /// of its segments, postpones all deletions and returns `false`.
    pub(super) async fn may_delete_segments(&self) -> Result<bool, Status> {
        let sql = self.platform.sql();
        if sql
            .query("SELECT 1 FROM loan", &[])
            .map_err(from_sql_error)?
            .is_empty()
        {
            return Ok(true);
        }
        // A child shard always has a higher index than its parent, so only those shards can be borrowers.
        let later = self.index + 1..self.deployment_record.routing()?.shard_count();
        let responses =
            join_all(later.map(|shard| self.call_shard(shard, "borrows", self.index.encode_to_vec())));
        for response in responses.await {
            if decode_message(response?)? {
                let postpone = "UPDATE segment SET due_ms = ?1 WHERE is_used = 0 AND due_ms < ?1";
                let later_ms = integer_params([self.archive_now_ms() + RECHECK_MS]);
                let postponed = later_ms.and_then(|later_ms| sql.execute(postpone, &later_ms));
                return postponed.map(|()| false).map_err(from_sql_error);
            }
        }
        sql.execute("DELETE FROM loan", &[]).map_err(from_sql_error)?;
        Ok(true)
    }
}
