//! A shard's read queries: pages after cursors, newest envelopes and heads. Each read is synchronous, so it sees one
//! snapshot. Start at `page`. An archived envelope counts with its true size, but comes with an empty body.
//!
//! A page joins a JSON list of topics to the tables. It needs no ORDER BY: order matters only within a topic, and the
//! index provides that. Its size is queried first, so that the object never loads more bodies than it may send.
//!
//! A parameter in a LIMIT or a comparison is written `+?`. With a bare `?`, the runtime's SQLite plans for the value, and
//! so compiles the statement again on every call.

use bytes::Bytes;
use conclave_proto::{
    conclave::internal::v1::{StoredEnvelope, TopicPosition, stored_newest},
    xmtp::backend::v1 as wire,
};
use conclave_sql::{INTEGER_MAX, Row, Sql, SqlError, Value};

use super::{joined, rows};
use crate::meta;

/// Topics per JSON parameter. About 800 KiB with 33-byte topics and cursors, well under the 2 MB value limit.
const TOPICS_PER_STATEMENT: usize = 8_192;

/// The fewest topics that a page tries first.
const FIRST_TOPICS_MIN: usize = 16;

/// The FROM clause for the envelopes after the cursors in a list of `[topic, cursor]`.
macro_rules! eligible {
    () => {
        " FROM json_each(?1) AS asked \
          CROSS JOIN topic ON topic.topic = unhex(json_extract(asked.value, '$[0]')) \
          CROSS JOIN envelope ON envelope.topic_id = topic.id \
            AND envelope.seq > json_extract(asked.value, '$[1]') "
    };
}

/// Selects a page as one concatenated value.
pub(super) const PAGE_JOINED: &str = concat!(
    "SELECT ",
    joined::joined_rows!(),
    " FROM (SELECT asked.key AS topic_index, envelope.seq, envelope.server_ns, envelope.expiry_ns, \
     envelope.is_commit_or_proposal, envelope.hash, envelope.body",
    eligible!(),
    "LIMIT +?2)"
);

/// Selects a page as one row per envelope.
pub(super) const PAGE: &str = concat!(
    "SELECT asked.key, envelope.seq, envelope.server_ns, envelope.expiry_ns, \
     envelope.is_commit_or_proposal, envelope.hash, envelope.body",
    eligible!(),
    "LIMIT +?2"
);

/// The FROM clause for the body sizes of the first `?2` eligible envelopes.
macro_rules! sizes {
    () => {
        concat!(
            " FROM (SELECT coalesce(envelope.archived_bytes, length(envelope.body)) AS size",
            eligible!(),
            "LIMIT +?2)"
        )
    };
}

/// Selects the number of eligible envelopes (up to `?2`), how many of them fit in `?3` bytes, and the total body size
/// of those that fit.
pub(super) const PAGE_SIZE: &str = concat!(
    "SELECT count(*), count(*) FILTER (WHERE running <= ?3), \
     coalesce(max(running) FILTER (WHERE running <= ?3), 0) \
     FROM (SELECT sum(size) OVER (ROWS UNBOUNDED PRECEDING) AS running",
    sizes!(),
    ")"
);

/// Like [`PAGE_SIZE`], if all envelopes fit.
pub(super) const PAGE_TOTAL: &str = concat!("SELECT count(*), count(*), coalesce(sum(size), 0)", sizes!());

/// The newest envelope of each topic of a list.
macro_rules! newest {
    () => {
        " FROM json_each(?1) AS asked \
          CROSS JOIN topic ON topic.topic = unhex(asked.value) \
          CROSS JOIN envelope ON envelope.seq = \
            (SELECT max(seq) FROM envelope AS own WHERE own.topic_id = topic.id) "
    };
}

pub(super) const NEWEST: &str = concat!(
    "SELECT asked.key, envelope.seq, envelope.server_ns, envelope.expiry_ns, \
     envelope.is_commit_or_proposal, envelope.hash",
    newest!()
);

pub(super) const NEWEST_FULL: &str = concat!(
    "SELECT asked.key, envelope.seq, envelope.server_ns, envelope.expiry_ns, \
     envelope.is_commit_or_proposal, envelope.hash, envelope.body",
    newest!()
);

pub(super) const NEWEST_BYTES: &str = concat!(
    "SELECT coalesce(sum(coalesce(envelope.archived_bytes, length(envelope.body))), 0)",
    newest!()
);

/// Selects the head of each listed topic that exists.
pub(super) const HEADS: &str = "SELECT asked.key, \
     (SELECT max(seq) FROM envelope WHERE envelope.topic_id = topic.id) \
     FROM json_each(?1) AS asked CROSS JOIN topic ON topic.topic = unhex(asked.value)";

/// Selects the preceding sequence id on a topic.
pub(super) const PREVIOUS: &str = "SELECT max(seq) FROM envelope WHERE topic_id = +? AND seq < +?";

/// The limits of a page.
#[derive(Clone, Copy, Debug)]
pub(super) struct PageBounds {
    /// Maximum number of envelopes.
    pub(super) limit: u32,
    /// Maximum total size of the bodies.
    pub(super) max_bytes: u64,
}

/// One page of envelopes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Page {
    pub(super) envelopes: Vec<StoredEnvelope>,
    /// Whether more were eligible than the limit allowed.
    pub(super) has_more: bool,
    /// Whether the page reached the byte limit before the envelope limit.
    pub(super) cut_by_bytes: bool,
}

/// Reads the envelopes after each cursor, oldest first and topic by topic, up to `bounds`.
pub(super) fn page(
    sql: &impl Sql,
    positions: &[TopicPosition],
    bounds: PageBounds,
) -> Result<Page, SqlError> {
    let mut page = Page::default();
    let mut bytes_left = bounds.max_bytes;
    // The first topics often fill a short page. The others then need not be encoded and parsed.
    let first_count = (bounds.limit as usize)
        .saturating_add(1)
        .clamp(FIRST_TOPICS_MIN, TOPICS_PER_STATEMENT);
    let (first, rest) = positions.split_at(first_count.min(positions.len()));
    for chunk in std::iter::once(first).chain(rest.chunks(TOPICS_PER_STATEMENT)) {
        let room = u64::from(bounds.limit).saturating_sub(page.envelopes.len() as u64);
        let list = Value::from(positions_to_json(chunk));
        let size = measure(sql, &list, room + 1, bytes_left)?;
        let (eligible, fitting) = (size.unsigned(0)?, size.unsigned(1)?);
        let taken = eligible.min(room).min(fitting);
        if taken > 0 {
            let is_short = size.unsigned(2)? + taken * joined::HEAD_BYTES <= joined::BYTES_MAX;
            let parameters = [list, Value::integer(taken)?];
            let envelopes = match is_short {
                true => joined::cut(sql.query_blob(PAGE_JOINED, &parameters)?, chunk)?,
                // Too long for one value, so read row by row.
                false => to_envelopes(sql.query(PAGE, &parameters)?, chunk)?,
            };
            bytes_left = bytes_left.saturating_sub(size.unsigned(2)?);
            page.envelopes.extend(envelopes);
        }
        page.has_more = eligible > room;
        page.cut_by_bytes = taken < eligible.min(room);
        if page.has_more || page.cut_by_bytes {
            break;
        }
    }
    Ok(page)
}

/// Returns the row of [`PAGE_SIZE`]. Its running sum is slow, and only a page that exceeds `max_bytes` needs it.
fn measure(sql: &impl Sql, list: &Value, count_max: u64, max_bytes: u64) -> Result<Row, SqlError> {
    let max_bytes = max_bytes.min(INTEGER_MAX as u64);
    let parameters = [
        list.clone(),
        Value::integer(count_max)?,
        Value::integer(max_bytes)?,
    ];
    let only_row = |statement, parameters| {
        sql.query(statement, parameters)?.pop().ok_or(SqlError::Shape {
            column: 0,
            expected: "counts",
            found: "no row",
        })
    };
    match only_row(PAGE_TOTAL, &parameters[..2])? {
        total if total.unsigned(2)? <= max_bytes => Ok(total),
        _ => only_row(PAGE_SIZE, &parameters),
    }
}

/// Converts rows that have the columns of [`PAGE`].
pub(super) fn to_envelopes(rows: Vec<Row>, chunk: &[TopicPosition]) -> Result<Vec<StoredEnvelope>, SqlError> {
    // Free each row after converting it, because a page can be as large as the transport limit.
    rows.into_iter()
        .map(|row| to_stored(&row, &chunk_topic(chunk, &row)?))
        .collect()
}

/// The newest envelope of each topic that has one, or `None` when their bodies exceed `max_bytes`.
pub(super) fn newest(
    sql: &impl Sql,
    topics: &[Bytes],
    include_full_envelope: bool,
    max_bytes: u64,
) -> Result<Option<Vec<stored_newest::Result>>, SqlError> {
    let mut results = Vec::new();
    let mut bytes_left = max_bytes;
    for chunk in topics.chunks(TOPICS_PER_STATEMENT) {
        let list = Value::from(topics_to_json(chunk));
        if include_full_envelope {
            let rows = sql.query(NEWEST_BYTES, std::slice::from_ref(&list))?;
            let bytes = rows.first().map_or(Ok(0), |row| row.unsigned(0))?;
            let Some(left) = bytes_left.checked_sub(bytes) else {
                return Ok(None);
            };
            bytes_left = left;
        }
        let statement = if include_full_envelope {
            NEWEST_FULL
        } else {
            NEWEST
        };
        for row in sql.query(statement, &[list])? {
            let topic = chunk
                .get(usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX))
                .cloned()
                .ok_or_else(unasked)?;
            let body = include_full_envelope.then(|| row.blob(6)).transpose()?;
            results.push(stored_newest::Result {
                topic: Some(wire::Topic { topic: topic.clone() }),
                meta: Some(to_meta(&row, &topic)?),
                envelope: body,
            });
        }
    }
    Ok(Some(results))
}

/// The head of each topic, in the order given; 0 for one without envelopes.
pub(super) fn heads(sql: &impl Sql, topics: &[Bytes]) -> Result<Vec<u64>, SqlError> {
    let mut heads = vec![0; topics.len()];
    for (chunk, heads) in topics
        .chunks(TOPICS_PER_STATEMENT)
        .zip(heads.chunks_mut(TOPICS_PER_STATEMENT))
    {
        for row in sql.query(HEADS, &[Value::from(topics_to_json(chunk))])? {
            let topic_index = usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX);
            *heads.get_mut(topic_index).ok_or_else(unasked)? = row.optional_unsigned(1)?.unwrap_or(0);
        }
    }
    Ok(heads)
}

/// The sequence id before `sequence_id` on its topic; 0 for the first.
pub(super) fn previous(sql: &impl Sql, topic_id: i64, sequence_id: u64) -> Result<u64, SqlError> {
    let rows = sql.query(
        PREVIOUS,
        &[Value::integer(topic_id)?, Value::integer(sequence_id)?],
    )?;
    rows.first()
        .map_or(Ok(0), |row| Ok(row.optional_unsigned(0)?.unwrap_or(0)))
}

const HASH_BYTES: usize = 32;

/// Columns from 1: sequence id, server_ns, expiry_ns, is_commit_or_proposal, hash.
fn to_meta(row: &Row, topic: &Bytes) -> Result<wire::EnvelopeMeta, SqlError> {
    let hash = Bytes::copy_from_slice(&row.array::<HASH_BYTES>(5)?);
    let receipt = rows::to_receipt(row, 1)?;
    Ok(meta::build(topic.clone(), hash, row.unsigned(4)? != 0, receipt))
}

fn to_stored(row: &Row, topic: &Bytes) -> Result<StoredEnvelope, SqlError> {
    Ok(StoredEnvelope {
        meta: Some(to_meta(row, topic)?),
        envelope: row.blob(6)?,
    })
}

fn chunk_topic(chunk: &[TopicPosition], row: &Row) -> Result<Bytes, SqlError> {
    let topic_index = usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX);
    chunk
        .get(topic_index)
        .map(|position| position.topic.clone())
        .ok_or_else(unasked)
}

pub(super) fn unasked() -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "the index of a topic that was asked for",
        found: "another number",
    }
}

/// Encodes `[["hex", cursor], …]`. Cursors are capped at the highest possible sequence id (API-286).
pub(super) fn positions_to_json(positions: &[TopicPosition]) -> String {
    json_list(positions, |json, position| {
        json.push('[');
        push_hex(json, &position.topic);
        json.push(',');
        json.push_str(&position.after.min(INTEGER_MAX as u64).to_string());
        json.push(']');
    })
}

/// `["hex", …]`.
pub(super) fn topics_to_json(topics: &[Bytes]) -> String {
    json_list(topics, |json, topic| push_hex(json, topic))
}

/// A JSON array with one element for each item, written by `push`.
pub(super) fn json_list<T>(items: &[T], push: impl Fn(&mut String, &T)) -> String {
    let mut json = String::with_capacity(2 + items.len() * 90);
    json.push('[');
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            json.push(',');
        }
        push(&mut json, item);
    }
    json.push(']');
    json
}

/// Appends `bytes` as a JSON string of hex digits.
pub(super) fn push_hex(out: &mut String, bytes: &[u8]) {
    const DIGITS: [char; 16] = [
        '0', '1', '2', '3', '4', '5', '6', '7', '8', '9', 'a', 'b', 'c', 'd', 'e', 'f',
    ];
    out.push('"');
    for byte in bytes {
        out.push(DIGITS[usize::from(byte >> 4)]);
        out.push(DIGITS[usize::from(byte & 15)]);
    }
    out.push('"');
}

#[cfg(test)]
#[path = "read_tests.rs"]
mod tests;
