//! Lets the children of a [reshard](crate::reshard) read archived bodies where they are, so that the switch waits for none of them.
//!
//! A child *borrows* its parent's segments: it lists each as `PARENT/NAME`, and as due. So compaction soon replaces them with
//! segments of its own. Until no shard lists a segment of the *lender* any more, the lender deletes none.

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};
use futures_util::future::join_all;
use prost::Message as _;

use crate::{
    answer::decode_message, archive::catalog::integers, platform::ObjectPlatform, shard::Shard,
    status::from_sql_error,
};

/// Has a row while other shards may borrow from this one.
pub(in crate::shard) const TABLE: &str = "CREATE TABLE loan (id INTEGER PRIMARY KEY CHECK (id = 1))";

/// How long a lender waits before it asks its borrowers again, in milliseconds.
const ASK_AGAIN_MS: u64 = 6 * 60 * 60 * 1_000;

/// Makes a parent keep its segments.
pub(crate) fn lend(sql: &impl Sql) -> Result<(), SqlError> {
    sql.execute("INSERT OR IGNORE INTO loan VALUES (1)", &[])
}

/// Turns a child's copy of the list of `parent` into borrowed segments. Those that the parent has borrowed keep their lender.
pub(crate) fn borrow(sql: &impl Sql, parent: u32) -> Result<(), SqlError> {
    sql.execute("DELETE FROM segment WHERE is_used = 0", &[])?;
    sql.execute(
        "UPDATE segment SET name = iif(instr(name, '/'), name, ? || name), due_ms = 0",
        &[format!("{parent}/").into()],
    )?;
    // A restore may have emptied this shard, and the copy has replaced its list of segments to delete. So it searches again.
    sql.execute("UPDATE archive SET bytes = 0, failure = '', is_restored = 1", &[])
}

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "borrows" call: whether this shard lists a segment of `lender`, used or not.
    pub(in crate::shard) fn borrows(&self, lender: u32) -> Result<bool, Status> {
        // '0' follows '/'.
        let statement = "SELECT 1 FROM segment WHERE name > ?1 || '/' AND name < ?1 || '0' LIMIT 1";
        let rows = self.platform.sql().query(statement, &[lender.to_string().into()]);
        Ok(!rows.map_err(from_sql_error)?.is_empty())
    }

    /// Whether this shard may delete its unused segments. If a borrower is left, postpones all of them.
    pub(super) async fn may_delete_segments(&self) -> Result<bool, Status> {
        let sql = self.platform.sql();
        if sql
            .query("SELECT 1 FROM loan", &[])
            .map_err(from_sql_error)?
            .is_empty()
        {
            return Ok(true);
        }
        // A child has a higher number than its parent.
        let later = self.index + 1..self.deployment_record.routing()?.shard_count();
        let answers =
            join_all(later.map(|shard| self.call_shard(shard, "borrows", self.index.encode_to_vec())));
        for answer in answers.await {
            if decode_message(answer?)? {
                let postpone = "UPDATE segment SET due_ms = ?1 WHERE is_used = 0 AND due_ms < ?1";
                let later_ms = integers([self.archive_now_ms() + ASK_AGAIN_MS]);
                let postponed = later_ms.and_then(|later_ms| sql.execute(postpone, &later_ms));
                return postponed.map(|()| false).map_err(from_sql_error);
            }
        }
        sql.execute("DELETE FROM loan", &[]).map_err(from_sql_error)?;
        Ok(true)
    }
}
