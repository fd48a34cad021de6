//! Deletes the topics of an erased user, and closes their conversations' topics to new envelopes.
//!
//! Other Worker isolates learn of a device's retirement up to a minute late, so the device can still publish
//! after the deletion. Retention would keep that post forever, as the last one in its conversation.
//! Invitation topics stay open, because a group's other members publish to them, and their envelopes expire.

use conclave_envelope::{Topic, topic::TopicKind};
use conclave_grpc_web::Status;
use conclave_sql::{INTEGER_MAX, Sql, SqlError, Value};

use super::envelope_rows::{DELETE, DELETE_ROWS};

/// The migration that adds the mark of a closed topic.
pub(crate) const ADD_MARK: &[&str] = &["ALTER TABLE topic ADD COLUMN is_erased INTEGER NOT NULL DEFAULT 0"];

const CLOSE: &str = "UPDATE topic SET is_erased = 1 WHERE topic = ? AND NOT is_erased";

/// Closes `topics` and deletes a batch of their envelopes. Returns whether none are left.
pub(crate) fn erase_next_batch(sql: &impl Sql, topics: &[Topic]) -> Result<bool, SqlError> {
    let mut allowance = DELETE_ROWS;
    for topic in topics {
        if topic.kind() == TopicKind::GroupMessage {
            sql.execute(CLOSE, &[topic.as_bytes().into()])?;
        }
        let values = [
            topic.as_bytes().into(),
            Value::integer(INTEGER_MAX)?,
            allowance.into(),
        ];
        allowance -= sql.query(DELETE, &values)?.len() as u32;
    }
    Ok(allowance > 0)
}

/// Returns the error for a publish to a closed topic.
pub(crate) fn closed_error() -> Status {
    Status::permission_denied("the operator has erased the topic of one of the envelopes; nothing was stored")
}
