//! A shard's read queries: pages after cursors, newest envelopes and heads. Each read is synchronous, so it
//! sees a single snapshot. An archived envelope counts towards limits with its real size, but is returned
//! with an empty body. Start at `read_page_unless_oversized`.
//!
//! A page query joins a JSON list of topics to the tables. It needs no ORDER BY, because order matters only
//! within a topic and the index provides that. The page's size is queried first, so that the object never
//! loads more bodies than it may send.
//!
//! A parameter in a LIMIT or a comparison is written `+?`. With a bare `?`, the runtime's SQLite plans the
//! query for the bound value, and therefore recompiles the statement on every call.
//!
//! - `concatenated_rows`: reads a page as a single SQL value;
//! - `stream_history_reads`: reads history for streams;
//! - `lookup`: finds duplicates, and looks up inboxes by identifier or handle.

mod concatenated_rows;
mod lookup;
pub(super) mod stream_history_reads;

use bytes::Bytes;
use conclave_proto::{
    conclave::internal::v1::{StoredEnvelope, TopicPosition, stored_newest},
    xmtp::backend::v1 as wire,
};
use conclave_sql::{INTEGER_MAX, Row, Sql, SqlError, Value};

use super::rows::{
    envelope_rows,
    json_parameters::{json_list, push_hex, topics_to_json, unknown_topic_error},
};
use crate::messages::{envelope_meta, oversized_read::OversizedReadRejection};

/// Maximum topics per JSON parameter. With 33-byte topics and their cursors this is about 800 KiB, well under
/// the 2 MB value limit.
const TOPICS_PER_STATEMENT: usize = 8_192;

/// Minimum number of topics in the first chunk queried for a page. The remaining topics are only queried if
/// that chunk does not fill the page.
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
pub(super) const PAGE_CONCATENATED: &str = concat!(
    "SELECT ",
    concatenated_rows::joined_rows!(),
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

/// Selects the number of eligible envelopes (up to `?2`), how many of them fit in `?3` bytes, and the total
/// body size of those that fit.
pub(super) const PAGE_SIZE: &str = concat!(
    "SELECT count(*), count(*) FILTER (WHERE running <= ?3), \
     coalesce(max(running) FILTER (WHERE running <= ?3), 0) \
     FROM (SELECT sum(size) OVER (ROWS UNBOUNDED PRECEDING) AS running",
    sizes!(),
    ")"
);

/// A faster version of [`PAGE_SIZE`] that returns the same columns, assuming that all envelopes fit.
pub(super) const PAGE_TOTAL: &str = concat!("SELECT count(*), count(*), coalesce(sum(size), 0)", sizes!());

/// The FROM clause for the newest envelope of each topic in a list.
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

/// Selects the sequence id that precedes a given one on a topic.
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
pub(super) struct EnvelopePage {
    pub(super) envelopes: Vec<StoredEnvelope>,
    /// Whether more envelopes were available than the envelope limit allowed.
    pub(super) has_more: bool,
    /// Whether the page reached the byte limit before the envelope limit.
    pub(super) cut_by_bytes: bool,
}

/// A page whose size is known but whose envelopes have not been loaded yet.
#[derive(Default)]
struct MeasuredPage<'a> {
    parts: Vec<PageSqlBatch<'a>>,
    has_more: bool,
    cut_by_bytes: bool,
}

/// The portion of a page that one SQL statement loads.
struct PageSqlBatch<'a> {
    positions: &'a [TopicPosition],
    /// `positions` as JSON.
    list: Value,
    count: u64,
    /// The total size of the bodies. It may include the one extra envelope that was measured to detect
    /// whether there are more after the page.
    bytes: u64,
}

/// Reads up to `bounds.limit` envelopes after the given cursors, topic by topic and oldest first. If their
/// bodies exceed `bounds.max_bytes`, returns `OversizedReadRejection` without loading any.
pub(super) fn read_page_unless_oversized(
    sql: &impl Sql,
    positions: &[TopicPosition],
    bounds: PageBounds,
) -> Result<Result<EnvelopePage, OversizedReadRejection>, SqlError> {
    let any_size = PageBounds {
        max_bytes: u64::MAX,
        ..bounds
    };
    let mut page = MeasuredPage::measure(sql, positions, any_size)?;
    // Measure again without the extra envelope after the page, which must not cause the page to be rejected.
    if page.bytes() > bounds.max_bytes
        && page.has_more
        && let Some(last) = page.parts.last_mut()
    {
        last.bytes = measure_envelopes(sql, &last.list, last.count, u64::MAX)?.unsigned(2)?;
    }
    let count = page.parts.iter().map(|part| part.count).sum();
    match page.bytes() {
        bytes if bytes > bounds.max_bytes => Ok(Err(OversizedReadRejection { bytes, count })),
        _ => page.load(sql).map(Ok),
    }
}

/// Like [`read_page_unless_oversized`], but ends the page before the first envelope that would exceed
/// `bounds.max_bytes`, instead of rejecting it.
pub(super) fn read_page(
    sql: &impl Sql,
    positions: &[TopicPosition],
    bounds: PageBounds,
) -> Result<EnvelopePage, SqlError> {
    MeasuredPage::measure(sql, positions, bounds)?.load(sql)
}

impl<'a> MeasuredPage<'a> {
    fn measure(sql: &impl Sql, positions: &'a [TopicPosition], bounds: PageBounds) -> Result<Self, SqlError> {
        let mut page = Self::default();
        let mut room = u64::from(bounds.limit);
        // The first few topics often fill a short page, so query them separately to avoid encoding and
        // parsing the rest.
        let first_count = (bounds.limit as usize)
            .saturating_add(1)
            .clamp(FIRST_TOPICS_MIN, TOPICS_PER_STATEMENT);
        let (first, rest) = positions.split_at(first_count.min(positions.len()));
        for positions in std::iter::once(first).chain(rest.chunks(TOPICS_PER_STATEMENT)) {
            let list = Value::from(positions_to_json(positions));
            let size = measure_envelopes(sql, &list, room + 1, bounds.max_bytes - page.bytes())?;
            let eligible = size.unsigned(0)?;
            let fitting = size.unsigned(1)?;
            let bytes = size.unsigned(2)?;
            let count = eligible.min(room).min(fitting);
            if count > 0 {
                page.parts.push(PageSqlBatch {
                    positions,
                    list,
                    count,
                    bytes,
                });
            }
            page.has_more = eligible > room;
            page.cut_by_bytes = count < eligible.min(room);
            if page.has_more || page.cut_by_bytes {
                break;
            }
            room -= count;
        }
        Ok(page)
    }

    fn bytes(&self) -> u64 {
        self.parts.iter().map(|part| part.bytes).sum()
    }

    fn load(self, sql: &impl Sql) -> Result<EnvelopePage, SqlError> {
        let mut envelopes = Vec::new();
        for part in self.parts {
            let is_short =
                part.bytes + part.count * concatenated_rows::HEAD_BYTES <= concatenated_rows::BYTES_MAX;
            let parameters = [part.list, Value::integer(part.count)?];
            envelopes.extend(match is_short {
                true => concatenated_rows::split_rows(
                    sql.query_blob(PAGE_CONCATENATED, &parameters)?,
                    part.positions,
                )?,
                // Too long for one value, so read row by row.
                false => to_envelopes(sql.query(PAGE, &parameters)?, part.positions)?,
            });
        }
        Ok(EnvelopePage {
            envelopes,
            has_more: self.has_more,
            cut_by_bytes: self.cut_by_bytes,
        })
    }
}

/// Measures up to `count_max` envelopes after the cursors in `list`, and returns a row with the columns of
/// [`PAGE_SIZE`]. That query's running sum is slow, so it is only used if the total size exceeds `max_bytes`.
fn measure_envelopes(sql: &impl Sql, list: &Value, count_max: u64, max_bytes: u64) -> Result<Row, SqlError> {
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

/// Converts rows with the columns of [`PAGE`] to envelopes.
pub(super) fn to_envelopes(rows: Vec<Row>, chunk: &[TopicPosition]) -> Result<Vec<StoredEnvelope>, SqlError> {
    // Free each row after converting it, because a page can be as large as the transport limit.
    rows.into_iter()
        .map(|row| to_stored_envelope(&row, &topic_for_row(chunk, &row)?))
        .collect()
}

/// Returns the newest envelope of each topic that has one. If bodies are requested and exceed `max_bytes`,
/// returns `OversizedReadRejection` without loading any.
pub(super) fn read_newest(
    sql: &impl Sql,
    topics: &[Bytes],
    include_full_envelope: bool,
    max_bytes: u64,
) -> Result<Result<Vec<stored_newest::Result>, OversizedReadRejection>, SqlError> {
    let chunks = topics.chunks(TOPICS_PER_STATEMENT);
    let lists = Vec::from_iter(chunks.clone().map(|chunk| Value::from(topics_to_json(chunk))));
    if include_full_envelope {
        let mut bytes = 0;
        for list in &lists {
            let rows = sql.query(NEWEST_BYTES, std::slice::from_ref(list))?;
            bytes += rows.first().map_or(Ok(0), |row| row.unsigned(0))?;
        }
        if bytes > max_bytes {
            return Ok(Err(OversizedReadRejection { bytes, count: 0 }));
        }
    }
    let mut results = Vec::new();
    for (chunk, list) in chunks.zip(lists) {
        let statement = if include_full_envelope {
            NEWEST_FULL
        } else {
            NEWEST
        };
        for row in sql.query(statement, &[list])? {
            let topic = chunk
                .get(usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX))
                .cloned()
                .ok_or_else(unknown_topic_error)?;
            let body = include_full_envelope.then(|| row.blob(6)).transpose()?;
            results.push(stored_newest::Result {
                topic: Some(wire::Topic { topic: topic.clone() }),
                meta: Some(to_meta(&row, &topic)?),
                envelope: body,
            });
        }
    }
    Ok(Ok(results))
}

/// Returns the highest sequence id of each topic, in the order given, or 0 for a topic with no envelopes.
pub(super) fn read_heads(sql: &impl Sql, topics: &[Bytes]) -> Result<Vec<u64>, SqlError> {
    let mut heads = vec![0; topics.len()];
    for (chunk, heads) in topics
        .chunks(TOPICS_PER_STATEMENT)
        .zip(heads.chunks_mut(TOPICS_PER_STATEMENT))
    {
        for row in sql.query(HEADS, &[Value::from(topics_to_json(chunk))])? {
            let topic_index = usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX);
            *heads.get_mut(topic_index).ok_or_else(unknown_topic_error)? =
                row.optional_unsigned(1)?.unwrap_or(0);
        }
    }
    Ok(heads)
}

/// Returns the sequence id that precedes `sequence_id` on its topic, or 0 if there is none.
pub(super) fn previous_sequence_id(sql: &impl Sql, topic_id: i64, sequence_id: u64) -> Result<u64, SqlError> {
    let rows = sql.query(
        PREVIOUS,
        &[Value::integer(topic_id)?, Value::integer(sequence_id)?],
    )?;
    rows.first()
        .map_or(Ok(0), |row| Ok(row.optional_unsigned(0)?.unwrap_or(0)))
}

const HASH_BYTES: usize = 32;

/// Builds an envelope's metadata from columns 1 to 5 of `row`: the sequence id, `server_ns`, `expiry_ns`,
/// `is_commit_or_proposal` and the hash.
fn to_meta(row: &Row, topic: &Bytes) -> Result<wire::EnvelopeMeta, SqlError> {
    let hash = Bytes::copy_from_slice(&row.array::<HASH_BYTES>(5)?);
    let receipt = envelope_rows::to_receipt(row, 1)?;
    Ok(envelope_meta::build(
        topic.clone(),
        hash,
        row.unsigned(4)? != 0,
        receipt,
    ))
}

fn to_stored_envelope(row: &Row, topic: &Bytes) -> Result<StoredEnvelope, SqlError> {
    Ok(StoredEnvelope {
        meta: Some(to_meta(row, topic)?),
        envelope: row.blob(6)?,
    })
}

fn topic_for_row(chunk: &[TopicPosition], row: &Row) -> Result<Bytes, SqlError> {
    let topic_index = usize::try_from(row.unsigned(0)?).unwrap_or(usize::MAX);
    chunk
        .get(topic_index)
        .map(|position| position.topic.clone())
        .ok_or_else(unknown_topic_error)
}

/// Encodes `positions` as the JSON array `[["hex", cursor], …]`. Cursors are capped at the highest possible
/// sequence id (API-286).
pub(super) fn positions_to_json(positions: &[TopicPosition]) -> String {
    json_list(positions, |json, position| {
        json.push('[');
        push_hex(json, &position.topic);
        json.push(',');
        json.push_str(&position.after.min(INTEGER_MAX as u64).to_string());
        json.push(']');
    })
}

#[cfg(test)]
mod tests;
