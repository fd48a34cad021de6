//! The changes that are durable, but not in their own tables yet. Start at `Recent`.
//!
//! They are stored as one row of text, with a line for each change: a JSON array of the table and the key's parts, then a tab
//! and the row. A deletion has no tab and no row.

use conclave_crypto::canonical_json;
use serde_json::Value;

use super::{Key, KeyPart, Table, Write};

/// The last change of each row, in the order of first changes.
#[derive(Clone, Debug, Default)]
pub(super) struct Recent(Vec<Change>);

#[derive(Clone, Debug)]
struct Change {
    write: Write,
    /// Whether the row's table has an older version of it.
    hides_row: bool,
}

impl Recent {
    /// Adds a change. `existed` says whether the row existed before it.
    ///
    /// A row that is created and deleted here leaves nothing, so it never reaches its table.
    pub(super) fn add(&mut self, write: Write, existed: bool) {
        let earlier = self
            .0
            .iter()
            .position(|change| change.write.place() == write.place());
        let hides_row = earlier.map_or(existed, |index| self.0[index].hides_row);
        let is_needed = hides_row || matches!(write, Write::Put { .. });
        match (earlier, is_needed) {
            (Some(index), true) => self.0[index].write = write,
            (Some(index), false) => drop(self.0.remove(index)),
            (None, true) => self.0.push(Change { write, hides_row }),
            (None, false) => {}
        }
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = &Write> {
        self.0.iter().map(|change| &change.write)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes all changes, and returns the writes that bring them into their tables.
    pub(super) fn take(&mut self) -> impl Iterator<Item = Write> {
        self.0.drain(..).map(|change| change.write)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut text = Vec::new();
        for Change { write, .. } in &self.0 {
            let (table, key) = write.place();
            let parts = key.parts().iter().map(|part| match part {
                KeyPart::Number(number) => Value::from(*number),
                KeyPart::Text(text) => Value::from(text.as_str()),
            });
            let place: Value = [Value::from(table.name())].into_iter().chain(parts).collect();
            text.extend_from_slice(place.to_string().as_bytes());
            if let Write::Put { bytes, .. } = write {
                text.push(b'\t');
                text.extend_from_slice(bytes);
            }
            text.push(b'\n');
        }
        text
    }

    /// Decodes the stored changes. An error is the number of the first malformed line, from 1.
    pub(super) fn decode(text: &[u8]) -> Result<Vec<Write>, usize> {
        let lines = text.split_inclusive(|byte| *byte == b'\n');
        lines
            .zip(1..)
            .map(|(line, number)| decode_line(line).ok_or(number))
            .collect()
    }
}

fn decode_line(line: &[u8]) -> Option<Write> {
    let mut halves = line.strip_suffix(b"\n")?.splitn(2, |byte| *byte == b'\t');
    let place: Value = canonical_json::read(halves.next()?).ok()?;
    let (name, parts) = place.as_array()?.split_first()?;
    let table = Table::ALL
        .into_iter()
        .find(|table| table.is_short_lived() && name.as_str() == Some(table.name()))?;
    let part = |part: &Value| match part.as_str() {
        Some(text) => Some(KeyPart::from(text)),
        None => part
            .as_u64()
            .filter(|number| *number <= KeyPart::NUMBER_MAX)
            .map(KeyPart::Number),
    };
    let key = Key::new(parts.iter().map(part).collect::<Option<Vec<_>>>()?);
    Some(match halves.next() {
        Some(bytes) => Write::Put {
            table,
            key,
            bytes: bytes.to_vec(),
        },
        None => Write::Delete { table, key },
    })
}
