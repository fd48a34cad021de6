//! Reads a page as a single SQL value. Passing a row from SQLite to the object costs several times more than
//! finding it, so if a page fits in one value, SQLite concatenates its rows and `split_rows` splits them
//! without copying.
//!
//! Each row starts with four hexadecimal numbers: the topic's index in the request, the sequence id, the body
//! length and the commit-or-proposal flag. The two timestamps, the hash and the body follow as stored.

use bytes::{Buf as _, Bytes};
use conclave_proto::conclave::internal::v1::{StoredEnvelope, TopicPosition, store_response::Receipt};
use conclave_sql::SqlError;

use crate::messages::envelope_meta;

/// The SQL expression that concatenates a page's rows. SQLite treats them as text but preserves every byte.
macro_rules! joined_rows {
    () => {
        "CAST(group_concat(\
         printf('%08x%016x%08x%d', topic_index, seq, length(body), is_commit_or_proposal) \
         || server_ns || expiry_ns || hash || body, '') AS BLOB)"
    };
}
pub(super) use joined_rows;

pub(super) const TOPIC_INDEX_DIGITS: usize = 8;
pub(super) const ID_DIGITS: usize = 16;
pub(super) const LENGTH_DIGITS: usize = 8;
const TIME_BYTES: usize = 8;
const HASH_BYTES: usize = 32;

/// Size of a row without its body, in bytes.
pub(super) const HEAD_BYTES: u64 =
    (TOPIC_INDEX_DIGITS + ID_DIGITS + LENGTH_DIGITS + 1 + 2 * TIME_BYTES + HASH_BYTES) as u64;

/// Maximum size of the SQL value that holds a page's concatenated rows, in bytes. A Durable Object's limit is
/// 2 MB.
pub(super) const BYTES_MAX: u64 = 1_900_000;

/// Splits a page's concatenated rows into envelopes.
///
/// # Errors
/// Fails if the value is malformed.
pub(super) fn split_rows(
    mut joined: Bytes,
    positions: &[TopicPosition],
) -> Result<Vec<StoredEnvelope>, SqlError> {
    let mut envelopes = Vec::new();
    while !joined.is_empty() {
        let topic_index =
            usize::try_from(read_hex_number(&mut joined, TOPIC_INDEX_DIGITS)?).unwrap_or(usize::MAX);
        let topic = positions
            .get(topic_index)
            .ok_or_else(malformed_rows_error)?
            .topic
            .clone();
        let sequence_id = read_hex_number(&mut joined, ID_DIGITS)?;
        let length = usize::try_from(read_hex_number(&mut joined, LENGTH_DIGITS)?).unwrap_or(usize::MAX);
        let is_commit_or_proposal = read_hex_number(&mut joined, 1)? != 0;
        let receipt = Receipt {
            sequence_id,
            server_ns: read_timestamp(&mut joined)?,
            expiry_ns: read_timestamp(&mut joined)?,
        };
        let hash = read_bytes(&mut joined, HASH_BYTES)?;
        envelopes.push(StoredEnvelope {
            meta: Some(envelope_meta::build(topic, hash, is_commit_or_proposal, receipt)),
            envelope: read_bytes(&mut joined, length)?,
        });
    }
    Ok(envelopes)
}

/// Consumes `digits` hexadecimal digits from the front of `joined`, and returns their value.
pub(super) fn read_hex_number(joined: &mut Bytes, digits: usize) -> Result<u64, SqlError> {
    let mut number = 0;
    for digit in joined.get(..digits).ok_or_else(malformed_rows_error)? {
        number = number << 4 | u64::from(char::from(*digit).to_digit(16).ok_or_else(malformed_rows_error)?);
    }
    joined.advance(digits);
    Ok(number)
}

fn read_timestamp(joined: &mut Bytes) -> Result<u64, SqlError> {
    joined.try_get_u64().map_err(|_| malformed_rows_error())
}

fn read_bytes(joined: &mut Bytes, length: usize) -> Result<Bytes, SqlError> {
    if joined.len() < length {
        return Err(malformed_rows_error());
    }
    Ok(joined.split_to(length))
}

fn malformed_rows_error() -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "the concatenated rows of a page",
        found: "other bytes",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn split_rows_rejects_truncated_rows_and_rows_for_unrequested_topics() {
        let positions = [TopicPosition::default()];
        let row = [
            &b"00000000000000000000000700000003"[..],
            b"1",
            &5_u64.to_be_bytes(),
            &[0; 8],
            &[9; 32],
            b"abc",
        ]
        .concat();
        assert_eq!(row.len() as u64, HEAD_BYTES + 3);
        let whole = split_rows(row.clone().into(), &positions).expect("a row");
        assert_eq!(whole[0].envelope, b"abc"[..]);
        assert!(
            whole[0]
                .meta
                .as_ref()
                .is_some_and(|meta| meta.is_commit_or_proposal)
        );
        assert!(
            split_rows(row.clone().into(), &[]).is_err(),
            "a topic that nobody asked for"
        );
        for length in 1..row.len() {
            assert!(
                split_rows(row[..length].to_vec().into(), &positions).is_err(),
                "cut at {length}"
            );
        }
    }
}
