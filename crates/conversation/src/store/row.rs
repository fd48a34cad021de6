//! The `Row` trait: a row's table, key and encoding.

use conclave_crypto::canonical_json;
use serde::de::DeserializeOwned;

use super::{Key, RowWrite, Table};

/// A row of one table.
pub trait Row: Sized {
    /// The table the row lives in.
    const TABLE: Table;

    /// Returns the row's key.
    fn key(&self) -> Key;

    /// Encodes the row for storage.
    fn encode(&self) -> Vec<u8>;

    /// Decodes the row that is stored at `key`.
    fn decode(key: &Key, bytes: &[u8]) -> Result<Self, CorruptRowError>;

    /// Returns the write that stores this row.
    fn put(&self) -> RowWrite {
        RowWrite::Put {
            table: Self::TABLE,
            key: self.key(),
            bytes: self.encode(),
        }
    }

    /// Returns the write that deletes this row.
    fn delete(&self) -> RowWrite {
        RowWrite::Delete {
            table: Self::TABLE,
            key: self.key(),
        }
    }
}

/// Implements [`Row`] for a type that is stored as JSON and whose key is derived from its content.
macro_rules! row {
    ($row:ty, $table:ident, |$this:ident| $key:expr) => {
        impl Row for $row {
            const TABLE: Table = Table::$table;

            fn key(&self) -> Key {
                let $this = self;
                $key
            }

            fn encode(&self) -> Vec<u8> {
                serde_json::to_vec(self).expect("a row is made of text and numbers")
            }

            fn decode(key: &Key, bytes: &[u8]) -> Result<Self, crate::store::CorruptRowError> {
                crate::store::row::decode_json(key, bytes)
            }
        }
    };
}

/// Decodes a JSON row, and checks that `key` matches its content.
pub(super) fn decode_json<R: Row + DeserializeOwned>(key: &Key, bytes: &[u8]) -> Result<R, CorruptRowError> {
    let row: R = canonical_json::parse_lenient_object(bytes)
        .map_err(|error| CorruptRowError::at(R::TABLE, key, error))?;
    if row.key() != *key {
        let problem = format!("the row's content belongs at {}", row.key());
        return Err(CorruptRowError::at(R::TABLE, key, problem));
    }
    Ok(row)
}

/// A stored row that is missing, malformed or inconsistent with other rows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the row {key} of {} is corrupt: {problem}", table.name())]
pub struct CorruptRowError {
    /// The table that the row belongs to.
    pub table: Table,
    /// The row's key.
    pub key: String,
    /// A description of what is wrong with the row.
    pub problem: String,
}

impl CorruptRowError {
    pub(crate) fn at(table: Table, key: &Key, problem: impl ToString) -> Self {
        CorruptRowError {
            table,
            key: key.to_string(),
            problem: problem.to_string(),
        }
    }
}
