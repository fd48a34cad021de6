//! Encodes lists as JSON parameters, so that one SQL statement can handle many topics.

use bytes::Bytes;
use conclave_sql::SqlError;

/// Encodes `topics` as a JSON array of hex strings.
pub(crate) fn topics_to_json(topics: &[Bytes]) -> String {
    json_list(topics, |json, topic| push_hex(json, topic))
}

/// Builds a JSON array with one element per item, using `push` to write each element.
pub(crate) fn json_list<T>(items: &[T], push: impl Fn(&mut String, &T)) -> String {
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
pub(crate) fn push_hex(out: &mut String, bytes: &[u8]) {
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

/// Returns the error for a row that refers to an index outside the list.
pub(crate) fn unknown_topic_error() -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "the index of a requested topic",
        found: "an unknown index",
    }
}
