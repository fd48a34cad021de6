#![forbid(unsafe_code)]
//! A small SQL interface, so that the stores run the same statements in a Durable Object and natively.
//!
//! `edge` implements [`Sql`] on a Durable Object's storage. With the feature `rusqlite`, [`native::Database`]
//! implements it for tests and the simulation. Statements use SQLite's dialect within a Durable Object's limits: 100
//! bound parameters, and 5 terms in a compound SELECT. So pass a list as one JSON or BLOB value.

mod migration;
mod value;

#[cfg(feature = "rusqlite")]
pub mod native;

use bytes::Bytes;
pub use migration::{MigrationError, Schema};
pub use value::{Integer, Row, Value};

/// The largest integer allowed in SQL. Above it, a Durable Object silently binds a floating-point number.
pub const INTEGER_MAX: i64 = (1 << 53) - 1;

/// Why a statement or a reading of its rows failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SqlError {
    /// The database refused or could not run the statement.
    #[error("the database failed: {message}")]
    Database {
        /// The database's error message.
        message: String,
    },
    /// A uniqueness, check or foreign-key constraint refused the change.
    #[error("a constraint refused the change: {message}")]
    Constraint {
        /// The database's error message.
        message: String,
    },
    /// A row does not have the shape its reader expects: the stored data breaks an invariant of ours.
    #[error("column {column} is {found}, expected {expected}")]
    Shape {
        /// Index of the column in the row, from 0.
        column: usize,
        /// The expected type.
        expected: &'static str,
        /// The actual type.
        found: &'static str,
    },
    /// An integer outside ±[`INTEGER_MAX`].
    #[error("the integer {value} does not survive the crossing into SQL")]
    IntegerRange {
        /// The refused number.
        value: i128,
    },
}

/// A synchronous SQL database whose owner is its only writer.
///
/// On every platform, no other code runs between calls that have no `.await` between them. But an error does not undo
/// earlier calls, so use [`Sql::transaction`] for every change of more than one row.
pub trait Sql {
    /// Runs one statement and returns all of its rows.
    ///
    /// # Errors
    /// [`SqlError::Constraint`] when a constraint refuses the change, [`SqlError::Database`] for everything else.
    fn query(&self, statement: &str, parameters: &[Value]) -> Result<Vec<Row>, SqlError>;

    /// Runs `body` so that all of its changes are kept if it returns `Ok` and none otherwise. May be nested.
    ///
    /// # Errors
    /// What `body` returns, or the failure to begin or commit.
    fn transaction<T, E: From<SqlError>>(&self, body: impl FnOnce() -> Result<T, E>) -> Result<T, E>;

    /// Runs a statement whose rows do not matter.
    ///
    /// # Errors
    /// As [`Sql::query`].
    fn execute(&self, statement: &str, parameters: &[Value]) -> Result<(), SqlError> {
        self.query(statement, parameters).map(drop)
    }

    /// Runs a statement that returns one row with one blob.
    ///
    /// # Errors
    /// As [`Sql::query`], and [`SqlError::Shape`] where the statement gives no such row.
    fn query_blob(&self, statement: &str, parameters: &[Value]) -> Result<Bytes, SqlError> {
        match self.query(statement, parameters)?.first() {
            Some(row) => row.blob(0),
            None => Err(SqlError::Shape {
                column: 0,
                expected: "bytes",
                found: "no row",
            }),
        }
    }

    /// The size of the database's pages that are in use, in bytes.
    ///
    /// # Errors
    /// As [`Sql::query`].
    fn size_bytes(&self) -> Result<u64, SqlError> {
        let statement = "SELECT (page_count - freelist_count) * page_size \
             FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
        self.query(statement, &[])?
            .first()
            .map_or(Ok(0), |row| row.unsigned(0))
    }

    /// Counts the rows written since the database was opened, including index rows, as a Durable Object is billed.
    fn rows_written(&self) -> u64;
}
