//! The implementation of a volume (an archive object). It stores segments by name, and has no in-memory state
//! and no alarm.
//!
//! SQLite loads a whole value to read any part of it, so segments are stored in chunks to keep short reads
//! cheap.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    GetRangesRequest, GetRangesResponse, ListSegmentsRequest, ListSegmentsResponse, NamedSegment,
    SegmentRange,
};
use conclave_sql::{Sql, SqlError, Value};

use crate::{
    messages::{
        call_result::{EncodedResponse, decode_request},
        grpc_status::from_sql_error,
    },
    objects::migration::Schema,
};

pub(crate) const SCHEMA: Schema = Schema {
    baseline: 2,
    tables: &[
        "CREATE TABLE chunk (name TEXT NOT NULL, start INTEGER NOT NULL, data BLOB NOT NULL, PRIMARY KEY (name, start))",
        "CREATE TABLE was_used (id INTEGER PRIMARY KEY CHECK (id = 1))",
    ],
    migrations: &[],
};

/// The size of the chunks in which a segment is stored. This is part of the storage format.
const CHUNK_BYTES: usize = 64 << 10;

/// The query that reads bytes `?2..?3` of segment `?1`. `?4` is the offset of the chunk that contains the
/// first byte.
const READ: &str = "SELECT substr(data, max(?2, start) - start + 1, ?3 - max(?2, start)) FROM chunk \
     WHERE name = ?1 AND start >= ?4 AND start < ?3 ORDER BY start";

/// Handles a call to an archive object. Every method is idempotent.
#[inline(never)] // Keeps it out of the dispatcher (decision 0001).
pub(crate) fn handle(sql: &impl Sql, method: &str, request: Bytes) -> Result<EncodedResponse, Status> {
    let response = match method {
        "put" => put(sql, &decode_request(request)?).map(|()| EncodedResponse::from_message(&())),
        "get" => {
            let GetRangesRequest { ranges } = decode_request(request)?;
            let parts: Result<_, _> = ranges.iter().map(|range| read(sql, range)).collect();
            parts.map(|parts| EncodedResponse::from_message(&GetRangesResponse { parts }))
        }
        "list" => {
            list(sql, decode_request(request)?).map(|response| EncodedResponse::from_message(&response))
        }
        "delete" => {
            let NamedSegment { name, .. } = decode_request(request)?;
            sql.execute("DELETE FROM chunk WHERE name = ?", &[name.into()])
                .map(|()| EncodedResponse::from_message(&()))
        }
        _ => {
            return Err(Status::unimplemented(format!(
                "an archive object has no method {method:?}"
            )));
        }
    };
    response.map_err(from_sql_error)
}

fn put(sql: &impl Sql, NamedSegment { name, data }: &NamedSegment) -> Result<(), SqlError> {
    sql.transaction(|| {
        for (start, chunk) in (0_u32..).step_by(CHUNK_BYTES).zip(data.chunks(CHUNK_BYTES)) {
            let values = [
                name.as_str().into(),
                start.into(),
                Value::Blob(data.slice_ref(chunk)),
            ];
            sql.execute("INSERT OR IGNORE INTO chunk VALUES (?, ?, ?)", &values)?;
        }
        sql.execute("INSERT OR IGNORE INTO was_used VALUES (1)", &[])
    })
}

fn read(sql: &impl Sql, range: &SegmentRange) -> Result<Bytes, SqlError> {
    let parameters = [
        range.name.as_str().into(),
        Value::integer(range.start)?,
        Value::integer(range.start.saturating_add(range.length))?,
        Value::integer(range.start - range.start % CHUNK_BYTES as u64)?,
    ];
    let pieces: Result<Vec<_>, _> = sql
        .query(READ, &parameters)?
        .iter()
        .map(|row| row.blob(0))
        .collect();
    Ok(pieces?.concat().into())
}

fn list(sql: &impl Sql, request: ListSegmentsRequest) -> Result<ListSegmentsResponse, SqlError> {
    let statement = "SELECT name FROM chunk WHERE name > ? AND start = 0 ORDER BY name LIMIT ?";
    let rows = sql.query(statement, &[request.after.into(), request.limit.into()])?;
    Ok(ListSegmentsResponse {
        names: rows
            .iter()
            .map(|row| row.text(0).map(str::to_owned))
            .collect::<Result<_, _>>()?,
        bytes: sql.size_bytes()?,
        was_used: !sql.query("SELECT 1 FROM was_used", &[])?.is_empty(),
    })
}
