//! Implements `Sql` with in-process SQLite, for native tests and the simulation.

use std::{cell::Cell, path::Path};

use rusqlite::{
    Connection, ErrorCode, StatementStatus,
    backup::{Backup, StepResult},
    types::{ToSqlOutput, ValueRef},
};

use crate::{Integer, Row, Sql, SqlError, Value};

/// The page count that tells an SQLite backup step to copy the whole database.
const ALL_PAGES: i32 = -1;

/// The size of the prepared statement cache, enough for all statements of one Durable Object.
const PREPARED_STATEMENTS: usize = 128;

/// An SQLite database, in memory or in a file.
#[derive(Debug)]
pub struct Database {
    connection: Connection,
    depth: Cell<u32>,
    rows_written: Cell<u64>,
    instructions: Cell<u64>,
}

impl Database {
    /// Creates an empty in-memory database.
    ///
    /// # Errors
    /// Fails if SQLite cannot allocate the database.
    pub fn in_memory() -> Result<Self, SqlError> {
        Connection::open_in_memory()
            .map(Self::from_connection)
            .map_err(from_sqlite)
    }

    /// Opens the database file at `path`, creating it if it does not exist.
    ///
    /// # Errors
    /// Fails if the file cannot be opened or is not a database.
    pub fn open(path: &Path) -> Result<Self, SqlError> {
        Connection::open(path)
            .map(Self::from_connection)
            .map_err(from_sqlite)
    }

    /// Copies this database into a new in-memory one. Do not call it inside a transaction.
    ///
    /// # Errors
    /// Fails if SQLite cannot allocate the copy, or a transaction is open.
    pub fn copy(&self) -> Result<Self, SqlError> {
        let mut connection = Connection::open_in_memory().map_err(from_sqlite)?;
        let copied = Backup::new(&self.connection, &mut connection)
            .and_then(|backup| backup.step(ALL_PAGES))
            .map_err(from_sqlite)?;
        match copied {
            StepResult::Done => Ok(Self::from_connection(connection)),
            other => Err(SqlError::Database {
                message: format!("failed to copy the database: {other:?}"),
            }),
        }
    }

    /// Returns the number of SQLite virtual machine instructions that queries have executed. This is a proxy
    /// for rows read, which only a Durable Object reports.
    #[must_use]
    pub fn instruction_count(&self) -> u64 {
        self.instructions.get()
    }

    fn from_connection(connection: Connection) -> Self {
        connection.set_prepared_statement_cache_capacity(PREPARED_STATEMENTS);
        Self {
            connection,
            depth: Cell::new(0),
            rows_written: Cell::new(0),
            instructions: Cell::new(0),
        }
    }

    fn execute_control(&self, statement: &str) -> Result<(), SqlError> {
        let mut prepared = self.connection.prepare_cached(statement).map_err(from_sqlite)?;
        prepared.execute([]).map(drop).map_err(from_sqlite)
    }
}

impl Sql for Database {
    fn query(&self, statement: &str, parameters: &[Value]) -> Result<Vec<Row>, SqlError> {
        let mut prepared = self.connection.prepare_cached(statement).map_err(from_sqlite)?;
        let columns = prepared.column_count();
        let mut found = prepared
            .query(rusqlite::params_from_iter(parameters))
            .map_err(from_sqlite)?;
        let mut rows = Vec::new();
        while let Some(row) = found.next().map_err(from_sqlite)? {
            let values = (0..columns)
                .map(|column| from_column(row.get_ref(column).map_err(from_sqlite)?, column))
                .collect::<Result<_, _>>()?;
            rows.push(Row::new(values));
        }
        drop(found);
        let steps = prepared.reset_status(StatementStatus::VmStep).unsigned_abs();
        self.instructions.set(self.instructions.get() + u64::from(steps));
        if !prepared.readonly() {
            self.rows_written
                .set(self.rows_written.get() + self.connection.changes());
        }
        Ok(rows)
    }

    fn transaction<T, E: From<SqlError>>(&self, body: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let depth = self.depth.get();
        self.execute_control(&format!("SAVEPOINT nested_{depth}"))?;
        self.depth.set(depth + 1);
        let outcome = body();
        self.depth.set(depth);
        match outcome {
            Ok(value) => {
                self.execute_control(&format!("RELEASE nested_{depth}"))?;
                Ok(value)
            }
            Err(error) => {
                self.execute_control(&format!("ROLLBACK TO nested_{depth}"))?;
                self.execute_control(&format!("RELEASE nested_{depth}"))?;
                Err(error)
            }
        }
    }

    /// Returns the number of table rows written. Unlike a Durable Object, native SQLite does not count index
    /// rows.
    fn rows_written(&self) -> u64 {
        self.rows_written.get()
    }
}

impl rusqlite::ToSql for Value {
    fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
        Ok(ToSqlOutput::Borrowed(match self {
            Self::Null => ValueRef::Null,
            Self::Integer(value) => ValueRef::Integer(value.get()),
            Self::Text(value) => ValueRef::Text(value.as_bytes()),
            Self::Blob(value) => ValueRef::Blob(value),
        }))
    }
}

fn from_column(value: ValueRef<'_>, column: usize) -> Result<Value, SqlError> {
    Ok(match value {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(value) => Value::Integer(Integer::try_from(i128::from(value))?),
        ValueRef::Real(_) => {
            return Err(SqlError::Shape {
                column,
                expected: "an exact value",
                found: "a floating-point number",
            });
        }
        ValueRef::Text(value) => Value::Text(
            std::str::from_utf8(value)
                .map_err(|_| SqlError::Shape {
                    column,
                    expected: "UTF-8 text",
                    found: "other bytes",
                })?
                .to_owned(),
        ),
        ValueRef::Blob(value) => value.into(),
    })
}

fn from_sqlite(error: rusqlite::Error) -> SqlError {
    let message = error.to_string();
    match error.sqlite_error_code() {
        Some(ErrorCode::ConstraintViolation) => SqlError::Constraint { message },
        _ => SqlError::Database { message },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers() -> Database {
        let database = Database::in_memory().expect("a database in memory");
        database
            .execute("CREATE TABLE number (value INTEGER PRIMARY KEY)", &[])
            .expect("a table");
        database
    }

    fn count(database: &Database) -> i64 {
        database.query("SELECT count(*) FROM number", &[]).expect("rows")[0]
            .integer(0)
            .expect("a count")
    }

    #[test]
    fn a_failed_transaction_is_rolled_back() {
        let database = numbers();
        let outcome: Result<(), SqlError> = database.transaction(|| {
            database.execute("INSERT INTO number VALUES (?)", &[1.into()])?;
            database.execute("INSERT INTO number VALUES (?)", &[1.into()])
        });
        assert!(matches!(outcome, Err(SqlError::Constraint { .. })));
        assert_eq!(count(&database), 0);
    }

    #[test]
    fn a_failed_nested_transaction_does_not_roll_back_the_outer_one() {
        let database = numbers();
        let outcome: Result<(), SqlError> = database.transaction(|| {
            database.execute("INSERT INTO number VALUES (?)", &[1.into()])?;
            let inner: Result<(), SqlError> = database.transaction(|| {
                database.execute("INSERT INTO number VALUES (?)", &[2.into()])?;
                database.execute("INSERT INTO number VALUES (?)", &[1.into()])
            });
            assert!(inner.is_err());
            Ok(())
        });
        assert_eq!(outcome, Ok(()));
        assert_eq!(count(&database), 1);
    }

    #[test]
    fn integers_outside_the_safe_float_range_are_rejected() {
        assert!(Value::integer(crate::INTEGER_MAX).is_ok());
        assert_eq!(
            Value::integer(1_i64 << 53),
            Err(SqlError::IntegerRange { value: 1 << 53 })
        );
    }
}
