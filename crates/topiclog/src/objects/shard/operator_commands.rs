//! The operator's commands on a shard's tables. Each call does a bounded amount of work, and the command-line
//! tool repeats it until the command is complete.

use std::cmp::Reverse;

use conclave_envelope::Topic;
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_sql::{Row, Sql, SqlError, Value};
use serde_json::json;

use super::{
    Shard,
    publish::storage_usage::erase_caller_usage,
    read::read_heads,
    rows::{
        envelope_rows::{DELETE, DELETE_ROWS},
        erased_topics,
    },
};
use crate::{
    messages::{
        command::{CommandMessageBody, OperatorCommand},
        grpc_status::from_sql_error,
        shard_count_redirect,
    },
    platform::ObjectPlatform,
};

/// Maximum entries in the list of callers that have published the most bytes.
const CALLERS_MAX: u32 = 1_000;
/// Maximum envelopes scanned per call when finding the largest topics.
const SCAN_ROWS: u32 = 2_000;

/// Selects the count and total size per topic of the next envelopes after a `(topic_id, seq)` position.
/// SQLite's `length` does not load the body.
const SCAN: &str = "SELECT topic_id, max(seq), count(*), sum(size), (SELECT topic FROM topic WHERE id = topic_id) FROM (\
     SELECT topic_id, seq, coalesce(archived_bytes, length(body)) AS size FROM envelope \
     WHERE topic_id = ?1 AND seq > ?2 UNION ALL \
     SELECT topic_id, seq, coalesce(archived_bytes, length(body)) FROM envelope \
     WHERE topic_id > ?1 ORDER BY topic_id, seq LIMIT ?3) \
     GROUP BY topic_id ORDER BY topic_id";

impl<P: ObjectPlatform> Shard<P> {
    /// Runs an operator command on this shard.
    #[inline(never)] // Keeps it out of the dispatcher (decision 0001).
    pub(crate) fn run_command(&self, command: &OperatorCommand) -> Result<CommandMessageBody, Status> {
        let deleted_topics = match command {
            OperatorCommand::DeleteTopic { topic, .. } => std::slice::from_ref(topic),
            OperatorCommand::DeleteErased(erased) => &erased.topics,
            _ => &[],
        };
        for topic in deleted_topics {
            self.access.get().check("delete-topic")?;
            // A reshard may have switched the routing since the Worker chose this shard, leaving only a stale
            // copy of the topic here.
            if let Ok(routing) = self.deployment_record.routing()
                && routing.shard_for(topic.as_bytes()) != self.index
            {
                return Err(shard_count_redirect::moved_error(routing.shard_count()));
            }
        }
        dispatch_command(self.platform.sql(), command).inspect(|_| self.schedule_archiving())
    }
}

fn dispatch_command(sql: &impl Sql, command: &OperatorCommand) -> Result<CommandMessageBody, Status> {
    let response = match command {
        OperatorCommand::LargestTopics { limit, cursor, .. } => largest_topics(sql, *cursor, *limit as usize),
        OperatorCommand::LargestCallers { .. } => largest_callers(sql),
        OperatorCommand::DeleteTopic { topic, cursor } => delete_topic(sql, topic, *cursor),
        OperatorCommand::DeleteErased(erased) => erased_topics::erase_next_batch(sql, &erased.topics)
            .map(|is_done| json!({ "isDone": is_done }).into()),
        OperatorCommand::EraseUser { user, .. } => {
            erase_caller_usage(sql, &CallerId::user(user)).map(|()| CommandMessageBody::default())
        }
        _ => return Err(command.unimplemented_error()),
    };
    response.map_err(from_sql_error)
}

/// Scans the next batch of envelopes after `cursor`, and lists the `limit` largest topics among them. A topic
/// that spans several calls is reported with its running total, which the cursor carries.
fn largest_topics(
    sql: &impl Sql,
    mut cursor: [u64; 4],
    limit: usize,
) -> Result<CommandMessageBody, SqlError> {
    let [after_topic, after_id, envelopes_before, bytes_before] = cursor;
    let mut topics = Vec::new();
    let mut scanned = 0;
    for row in sql.query(
        SCAN,
        &[
            Value::integer(after_topic)?,
            Value::integer(after_id)?,
            SCAN_ROWS.into(),
        ],
    )? {
        let topic_id = row.unsigned(0)?;
        let mut envelopes = row.unsigned(2)?;
        let mut bytes = row.unsigned(3)?;
        scanned += envelopes;
        if topic_id == after_topic {
            envelopes = envelopes.saturating_add(envelopes_before);
            bytes = bytes.saturating_add(bytes_before);
        }
        cursor = [topic_id, row.unsigned(1)?, envelopes, bytes];
        topics.push((Reverse(bytes), envelopes, row.blob(4)?));
    }
    topics.sort_unstable();
    let topics = topics.iter().take(limit).map(|(Reverse(bytes), envelopes, topic)| {
        json!({ "topic": hex::encode(topic), "envelopes": envelopes, "bytes": bytes })
    });
    let cursor = (scanned == u64::from(SCAN_ROWS)).then_some(cursor);
    Ok(json!({ "topics": Vec::from_iter(topics), "scanned": scanned, "cursor": cursor }).into())
}

/// Lists the callers that have published the most bytes to this shard.
fn largest_callers(sql: &impl Sql) -> Result<CommandMessageBody, SqlError> {
    let statement = "SELECT caller, envelopes, bytes FROM usage \
         WHERE topic = x'' AND is_permanent = 0 ORDER BY bytes DESC LIMIT ?";
    let entry = |row: &Row| {
        let caller = row.text(0)?;
        let envelopes = row.unsigned(1)?;
        let bytes = row.unsigned(2)?;
        Ok(json!({ "caller": caller, "envelopes": envelopes, "bytes": bytes }))
    };
    let rows = sql.query(statement, &[CALLERS_MAX.into()])?;
    let callers = rows.iter().map(entry).collect::<Result<Vec<_>, SqlError>>()?;
    Ok(json!({ "callers": callers }).into())
}

/// Deletes a batch of a topic's oldest envelopes. `cursor` is the topic's head at the time of the first call,
/// so that a caller who keeps publishing cannot keep the command running forever.
fn delete_topic(sql: &impl Sql, topic: &Topic, cursor: Option<u64>) -> Result<CommandMessageBody, SqlError> {
    let topic = bytes::Bytes::copy_from_slice(topic.as_bytes());
    let head = match cursor {
        Some(head) => head,
        None => read_heads(sql, std::slice::from_ref(&topic))?.pop().unwrap_or(0),
    };
    let values = [Value::Blob(topic), Value::integer(head)?, DELETE_ROWS.into()];
    let deleted = sql.query(DELETE, &values)?.len();
    Ok(json!({ "deleted": deleted, "cursor": (deleted == DELETE_ROWS as usize).then_some(head) }).into())
}
