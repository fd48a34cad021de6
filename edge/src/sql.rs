//! A Durable Object's database as a [`Sql`].

use std::{cell::Cell, rc::Rc};

use conclave_sql::{Row, Sql, SqlError, Value};
use js_sys::Uint8Array;
use wasm_bindgen::{JsCast as _, JsValue};
use worker::{SqlCursor, SqlStorage, SqlStorageValue, Storage};

use crate::bindings::{self, error_message};

/// The text that the runtime includes in every constraint violation error.
const CONSTRAINT_FAILED: &str = "constraint failed";

const SCRATCH_BYTES: u32 = 64 * 1024;

thread_local! {
    /// Holds the blob parameters of the running statement. Allocating an array for each blob slows down large
    /// batches.
    static SCRATCH: Uint8Array = Uint8Array::new_with_length(SCRATCH_BYTES);
}

/// The database of one object.
#[derive(Clone, Debug)]
pub(crate) struct Database {
    storage: Rc<Storage>,
    sql: SqlStorage,
    rows_written: Rc<Cell<u64>>,
}

impl Database {
    pub(crate) fn new(storage: Storage) -> Self {
        Self {
            sql: storage.sql(),
            storage: Rc::new(storage),
            rows_written: Rc::default(),
        }
    }

    /// Runs a statement to completion. Fetches rows from the runtime only if `has_rows` returns true.
    fn run(
        &self,
        statement: &str,
        parameters: &[Value],
        has_rows: fn(&SqlCursor) -> bool,
    ) -> Result<Vec<Row>, SqlError> {
        let parameters = to_parameters(parameters);
        let cursor = self.sql.exec_raw(statement, parameters).map_err(to_sql_error)?;
        // Only the cursor's `raw` method catches JavaScript exceptions. With its other methods, a failed
        // statement would make the WebAssembly instance unusable.
        let rows = has_rows(&cursor).then(|| cursor.raw()).into_iter().flatten();
        let rows = rows.map(|row| to_row(row.map_err(to_sql_error)?)).collect();
        self.rows_written.update(|sum| sum + cursor.rows_written() as u64);
        rows
    }
}

impl Sql for Database {
    fn query(&self, statement: &str, parameters: &[Value]) -> Result<Vec<Row>, SqlError> {
        self.run(statement, parameters, |_| true)
    }

    fn execute(&self, statement: &str, parameters: &[Value]) -> Result<(), SqlError> {
        // A statement with result columns runs only as far as its rows are read.
        let has_rows = |cursor: &SqlCursor| !cursor.column_names().is_empty();
        self.run(statement, parameters, has_rows).map(drop)
    }

    fn transaction<T, E: From<SqlError>>(&self, body: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let mut outcome = None;
        // `worker` propagates only its own error type, so the real result is kept in `outcome`. Any error
        // rolls the transaction back.
        let finished = self.storage.transaction_sync(|| match outcome.insert(body()) {
            Ok(_) => Ok(()),
            Err(_) => Err("the transaction is rolled back".into()),
        });
        match (outcome, finished) {
            (Some(Ok(value)), Ok(())) => Ok(value),
            (Some(Err(error)), _) => Err(error),
            (Some(Ok(_)) | None, Err(error)) => Err(to_sql_error(error).into()),
            (None, Ok(())) => Err(SqlError::Database {
                message: "the transaction did not run".to_owned(),
            }
            .into()),
        }
    }

    fn size_bytes(&self) -> Result<u64, SqlError> {
        // `SqlStorage::database_size` returns a `usize`, which is limited to 4 GiB in WebAssembly.
        let storage: &bindings::Storage = self.storage.as_raw().unchecked_ref();
        Ok(storage.sql().database_size().map_err(to_sql_error)? as u64)
    }

    fn rows_written(&self) -> u64 {
        self.rows_written.get()
    }
}

/// Converts SQL parameters directly to JavaScript values. Going through [`SqlStorageValue`], which owns its
/// bytes, would copy every blob an extra time.
fn to_parameters(values: &[Value]) -> Vec<JsValue> {
    let mut used = 0;
    let parameters = values.iter().map(|value| match value {
        Value::Null => JsValue::NULL,
        Value::Integer(number) => (number.get() as f64).into(),
        Value::Text(text) => text.into(),
        Value::Blob(bytes) if bytes.len() as u32 <= SCRATCH_BYTES - used => {
            let part = SCRATCH.with(|scratch| scratch.subarray(used, used + bytes.len() as u32));
            part.copy_from(bytes);
            used += bytes.len() as u32;
            part.into()
        }
        Value::Blob(bytes) => Uint8Array::from(&bytes[..]).into(),
    });
    parameters.collect()
}

fn to_row(values: Vec<SqlStorageValue>) -> Result<Row, SqlError> {
    let values = values.into_iter().enumerate().map(|(column, value)| match value {
        SqlStorageValue::Null => Ok(Value::Null),
        SqlStorageValue::Integer(number) => Value::integer(number),
        SqlStorageValue::String(text) => Ok(text.into()),
        SqlStorageValue::Blob(bytes) => Ok(bytes.into()),
        SqlStorageValue::Float(_) | SqlStorageValue::Boolean(_) => Err(SqlError::Shape {
            column,
            expected: "an exact integer",
            found: "another number",
        }),
    });
    values.collect::<Result<_, _>>().map(Row::new)
}

fn to_sql_error(error: impl Into<worker::Error>) -> SqlError {
    let message = error_message(error);
    if message.contains(CONSTRAINT_FAILED) {
        SqlError::Constraint { message }
    } else {
        SqlError::Database { message }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn to_row_rejects_numbers_that_are_not_safe_integers() {
        for number in [0.5, f64::NAN, f64::INFINITY, 9_007_199_254_740_992.0] {
            assert!(to_row(vec![SqlStorageValue::Float(number)]).is_err(), "{number}");
        }
        assert!(to_row(vec![SqlStorageValue::Integer(1 << 53)]).is_err());
    }
}
