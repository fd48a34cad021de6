#![forbid(unsafe_code)]
//! A small SQL interface that lets the stores run the same statements in a Durable Object and natively.
//!
//! `edge` implements [`Sql`] on a Durable Object's storage. With the `rusqlite` feature, [`native::Database`]
//! implements it for tests and the simulation. Statements use SQLite's dialect and must stay within a Durable
//! Object's limits of 100 bound parameters and 5 terms in a compound SELECT, so pass a list as a single JSON
//! or BLOB value.

mod migration;
mod value;

#[cfg(feature = "rusqlite")]
pub mod native;

use bytes::Bytes;
pub use migration::{MigrationError, Schema};
pub use value::{Integer, Row, Value};

/// The largest integer that may be passed to SQL. A Durable Object silently binds anything larger as a
/// floating-point number.
pub const INTEGER_MAX: i64 = (1 << 53) - 1;

/// An error from running a statement or reading its rows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SqlError {
    /// The database rejected the statement or failed to run it.
    #[error("database error: {message}")]
    Database {
        /// The database's error message.
        message: String,
    },
    /// The change violates a uniqueness, check or foreign-key constraint.
    #[error("constraint violation: {message}")]
    Constraint {
        /// The database's error message.
        message: String,
    },
    /// A row does not have the expected shape, which means that the stored data violates one of our
    /// invariants.
    #[error("column {column} is {found}, expected {expected}")]
    Shape {
        /// The zero-based index of the column.
        column: usize,
        /// The expected type.
        expected: &'static str,
        /// The actual type.
        found: &'static str,
    },
    /// An integer outside ±[`INTEGER_MAX`].
    #[error("the integer {value} is outside the range that can be passed to SQL exactly")]
    IntegerRange {
        /// The out-of-range value.
        value: i128,
    },
}

/// A synchronous SQL database with a single writer.
///
/// On every platform, no other code runs between two calls unless there is an `.await` between them. An error
/// does not roll back earlier calls, however, so use [`Sql::transaction`] for any change to more than one
/// row.
pub trait Sql {
    /// Runs one statement and returns all of its rows.
    ///
    /// # Errors
    /// [`SqlError::Constraint`] if the change violates a constraint, and [`SqlError::Database`] for any other
    /// failure.
    fn query(&self, statement: &str, parameters: &[Value]) -> Result<Vec<Row>, SqlError>;

    /// Runs `body` in a transaction, which commits if `body` returns `Ok` and rolls back otherwise.
    /// Transactions may be nested.
    ///
    /// # Errors
    /// Returns the error from `body`, or from beginning or committing the transaction.
    fn transaction<T, E: From<SqlError>>(&self, body: impl FnOnce() -> Result<T, E>) -> Result<T, E>;

    /// Runs a statement and discards any rows that it returns.
    ///
    /// # Errors
    /// Same as [`Sql::query`].
    fn execute(&self, statement: &str, parameters: &[Value]) -> Result<(), SqlError> {
        self.query(statement, parameters).map(drop)
    }

    /// Runs a statement that yields a single row with a single blob, and returns that blob.
    ///
    /// # Errors
    /// Same as [`Sql::query`], plus [`SqlError::Shape`] if the statement yields no such row.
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

    /// Returns the size of the database in bytes, excluding free pages.
    ///
    /// # Errors
    /// Same as [`Sql::query`].
    fn size_bytes(&self) -> Result<u64, SqlError> {
        let statement = "SELECT (page_count - freelist_count) * page_size \
             FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
        self.query(statement, &[])?
            .first()
            .map_or(Ok(0), |row| row.unsigned(0))
    }

    /// Returns the number of rows written since the database was opened. Index rows are included, as they are
    /// in Durable Object billing.
    fn rows_written(&self) -> u64;
}
