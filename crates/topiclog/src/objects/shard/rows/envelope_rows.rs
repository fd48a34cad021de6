//! Finds envelopes by idempotency key (topic and hash), inserts new ones and deletes a topic's oldest.

use conclave_proto::conclave::internal::v1::{NewEnvelope, store_response::Receipt};
use conclave_sql::{Row, Sql, SqlError, Value};

use super::{
    json_parameters::{json_list, push_hex, unknown_topic_error},
    retention_epoch::RetentionEpoch,
};

/// Looks up a topic, and an envelope on that topic by hash. The `read` module explains the `+` before each
/// parameter.
pub(crate) const FIND: &str = "SELECT topic.id, envelope.seq, envelope.server_ns, envelope.expiry_ns, is_erased \
     FROM topic LEFT JOIN envelope ON envelope.topic_id = topic.id AND envelope.hash = +?2 \
     WHERE topic.topic = +?1";

/// Like `FIND`, for a list of `[topic, hash]` pairs. Unknown topics return no row.
pub(crate) const FIND_EACH: &str = "SELECT asked.key, topic.id, envelope.seq, envelope.server_ns, envelope.expiry_ns, \
     is_erased FROM json_each(?1) AS asked \
     CROSS JOIN topic ON topic.topic = unhex(json_extract(asked.value, '$[0]')) \
     LEFT JOIN envelope ON envelope.topic_id = topic.id \
       AND envelope.hash = unhex(json_extract(asked.value, '$[1]'))";

/// Maximum envelopes deleted per call when deleting a topic.
pub(crate) const DELETE_ROWS: u32 = 100;

/// Deletes up to `?3` of a topic's oldest envelopes, through sequence id `?2`. The topic's own row is kept,
/// because a batch that is waiting for its ids may refer to it.
pub(crate) const DELETE: &str = "DELETE FROM envelope WHERE seq IN (SELECT seq FROM envelope \
     WHERE topic_id = (SELECT id FROM topic WHERE topic = ?1) AND seq <= ?2 ORDER BY seq LIMIT ?3) RETURNING seq";

/// An envelope that has just been stored for the first time, with its receipt.
#[derive(Clone, Debug)]
pub(crate) struct InsertedEnvelope {
    pub(crate) envelope: NewEnvelope,
    pub(crate) topic_id: i64,
    pub(crate) receipt: Receipt,
}

/// The maximum number of `[topic, hash]` pairs per JSON parameter. That is about 600 KiB with 33-byte topics,
/// well under the 2 MB value limit.
const PAIRS_PER_STATEMENT: usize = 4_096;

const INSERT_TOPIC: &str = "INSERT INTO topic (topic) VALUES (?) RETURNING id";

const INSERT: &str = "INSERT INTO envelope \
     (seq, topic_id, hash, server_ns, expiry_ns, is_commit_or_proposal, epoch, body) \
     VALUES (?, ?, ?, ?, ?, ?, ?, ?)";

/// Returns `rows` in eight interleaved rounds, for reinsertion into the middle of the table. Inserting them
/// in ascending order would leave SQLite's pages a third empty.
pub(crate) fn interleave_for_reinsertion(rows: &[Row]) -> impl Iterator<Item = &Row> {
    const ROUNDS: usize = 8;
    (0..ROUNDS).flat_map(|round| rows.iter().skip(round).step_by(ROUNDS))
}

/// The result of looking up an idempotency key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum LookupResult {
    /// The envelope is stored.
    Stored(Receipt),
    /// The envelope is not stored.
    New {
        /// The topic's row id, if the topic exists.
        topic_id: Option<i64>,
    },
    /// The topic has been erased, and accepts no envelopes.
    ErasedTopic,
}

pub(crate) fn find(sql: &impl Sql, topic: &[u8], hash: &[u8]) -> Result<LookupResult, SqlError> {
    let rows = sql.query(FIND, &[topic.into(), hash.into()])?;
    let Some(row) = rows.first() else {
        return Ok(LookupResult::New { topic_id: None });
    };
    to_lookup_result(row, 0)
}

/// Looks up each (topic, hash) pair. Returns the results in the same order.
pub(crate) fn find_each(sql: &impl Sql, keys: &[(&[u8], &[u8])]) -> Result<Vec<LookupResult>, SqlError> {
    if let [(topic, hash)] = keys {
        return Ok(vec![find(sql, topic, hash)?]);
    }
    let mut found = vec![LookupResult::New { topic_id: None }; keys.len()];
    for (keys, found) in keys
        .chunks(PAIRS_PER_STATEMENT)
        .zip(found.chunks_mut(PAIRS_PER_STATEMENT))
    {
        for row in sql.query(FIND_EACH, &[pairs_to_json(keys).into()])? {
            let index = usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX);
            *found.get_mut(index).ok_or_else(unknown_topic_error)? = to_lookup_result(&row, 1)?;
        }
    }
    Ok(found)
}

/// Decodes a lookup result from the columns starting at `first`: topic id, sequence id, server time,
/// expiry, and whether the topic is erased.
fn to_lookup_result(row: &Row, first: usize) -> Result<LookupResult, SqlError> {
    Ok(match row.optional_unsigned(first + 1)? {
        _ if row.unsigned(first + 4)? != 0 => LookupResult::ErasedTopic,
        None => LookupResult::New {
            topic_id: Some(row.integer(first)?),
        },
        Some(_) => LookupResult::Stored(to_receipt(row, first + 1)?),
    })
}

/// Decodes a receipt from the columns starting at `first`: sequence id, server time and expiry.
pub(crate) fn to_receipt(row: &Row, first: usize) -> Result<Receipt, SqlError> {
    Ok(Receipt {
        sequence_id: row.unsigned(first)?,
        server_ns: read_timestamp_ns(row, first + 1)?,
        expiry_ns: read_timestamp_ns(row, first + 2)?,
    })
}

fn pairs_to_json(keys: &[(&[u8], &[u8])]) -> String {
    json_list(keys, |json, (topic, hash)| {
        json.push('[');
        push_hex(json, topic);
        json.push(',');
        push_hex(json, hash);
        json.push(']');
    })
}

pub(crate) fn insert_topic(sql: &impl Sql, topic: &[u8]) -> Result<i64, SqlError> {
    let rows = sql.query(INSERT_TOPIC, &[topic.into()])?;
    rows.first()
        .ok_or(SqlError::Shape {
            column: 0,
            expected: "the id of a new topic",
            found: "no row",
        })?
        .integer(0)
}

/// Returns a topic's row id, inserting the topic if necessary.
pub(crate) fn ensure_topic_id(sql: &impl Sql, topic: &[u8]) -> Result<i64, SqlError> {
    let rows = sql.query("SELECT id FROM topic WHERE topic = +?", &[topic.into()])?;
    match rows.first() {
        Some(row) => row.integer(0),
        None => insert_topic(sql, topic),
    }
}

pub(crate) fn insert(
    sql: &impl Sql,
    topic_id: i64,
    envelope: &NewEnvelope,
    receipt: &Receipt,
) -> Result<(), SqlError> {
    sql.execute(
        INSERT,
        &[
            Value::integer(receipt.sequence_id)?,
            Value::integer(topic_id)?,
            Value::Blob(envelope.hash.clone()),
            receipt.server_ns.to_be_bytes().as_slice().into(),
            receipt.expiry_ns.to_be_bytes().as_slice().into(),
            envelope.is_commit_or_proposal.into(),
            RetentionEpoch::from_envelope(envelope).to_value()?,
            Value::Blob(envelope.body.clone()),
        ],
    )
}

/// Reads a nanosecond timestamp, stored as 8 big-endian bytes.
pub(crate) fn read_timestamp_ns(row: &Row, column: usize) -> Result<u64, SqlError> {
    row.array(column).map(u64::from_be_bytes)
}
