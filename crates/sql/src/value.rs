//! Typed SQL parameters, column values and result rows.

use bytes::Bytes;

use crate::{INTEGER_MAX, SqlError};

/// An integer within ±[`INTEGER_MAX`], the range that every platform represents exactly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Integer(i64);

impl Integer {
    /// Returns the value as an `i64`.
    #[must_use]
    pub fn get(self) -> i64 {
        self.0
    }
}

impl TryFrom<i128> for Integer {
    type Error = SqlError;

    fn try_from(value: i128) -> Result<Self, SqlError> {
        match i64::try_from(value) {
            Ok(fits) if (-INTEGER_MAX..=INTEGER_MAX).contains(&fits) => Ok(Self(fits)),
            _ => Err(SqlError::IntegerRange { value }),
        }
    }
}

impl From<u32> for Integer {
    fn from(value: u32) -> Self {
        Self(i64::from(value))
    }
}

/// A bound parameter or a column value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// SQL NULL.
    Null,
    /// An exact integer.
    Integer(Integer),
    /// UTF-8 text.
    Text(String),
    /// A blob of at most 2 MB.
    Blob(Bytes),
}

impl Value {
    /// Creates an integer parameter.
    ///
    /// # Errors
    /// [`SqlError::IntegerRange`] if `value` is outside ±[`INTEGER_MAX`].
    pub fn integer(value: impl Into<i128>) -> Result<Self, SqlError> {
        Integer::try_from(value.into()).map(Self::Integer)
    }

    fn kind(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Integer(_) => "an integer",
            Self::Text(_) => "text",
            Self::Blob(_) => "a blob",
        }
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::Integer(Integer::from(u32::from(value)))
    }
}

impl From<u32> for Value {
    fn from(value: u32) -> Self {
        Self::Integer(Integer::from(value))
    }
}

impl From<&str> for Value {
    fn from(value: &str) -> Self {
        Self::Text(value.to_owned())
    }
}

impl From<String> for Value {
    fn from(value: String) -> Self {
        Self::Text(value)
    }
}

impl From<&[u8]> for Value {
    fn from(value: &[u8]) -> Self {
        Self::Blob(Bytes::copy_from_slice(value))
    }
}

impl From<Vec<u8>> for Value {
    fn from(value: Vec<u8>) -> Self {
        Self::Blob(value.into())
    }
}

/// A result row, with typed accessors for its columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row(Vec<Value>);

impl Row {
    /// Creates a row from its column values, in order.
    #[must_use]
    pub fn new(columns: Vec<Value>) -> Self {
        Self(columns)
    }

    /// Consumes the row and returns its column values, in order.
    #[must_use]
    pub fn into_values(self) -> Vec<Value> {
        self.0
    }

    fn column(&self, column: usize, expected: &'static str) -> Result<&Value, SqlError> {
        self.0.get(column).ok_or(SqlError::Shape {
            column,
            expected,
            found: "missing",
        })
    }

    fn type_mismatch(column: usize, expected: &'static str, found: &Value) -> SqlError {
        SqlError::Shape {
            column,
            expected,
            found: found.kind(),
        }
    }

    /// Returns the integer in `column`.
    ///
    /// # Errors
    /// [`SqlError::Shape`] if the column is missing or has a different type.
    pub fn integer(&self, column: usize) -> Result<i64, SqlError> {
        match self.column(column, "an integer")? {
            Value::Integer(value) => Ok(value.get()),
            other => Err(Self::type_mismatch(column, "an integer", other)),
        }
    }

    /// Returns the non-negative integer in `column`.
    ///
    /// # Errors
    /// [`SqlError::Shape`] if the column is missing, has a different type or is negative.
    pub fn unsigned(&self, column: usize) -> Result<u64, SqlError> {
        let value = self.integer(column)?;
        u64::try_from(value).map_err(|_| SqlError::Shape {
            column,
            expected: "a non-negative integer",
            found: "a negative integer",
        })
    }

    /// Returns the non-negative integer in `column`, or `None` if it is NULL.
    ///
    /// # Errors
    /// Same as [`Row::unsigned`].
    pub fn optional_unsigned(&self, column: usize) -> Result<Option<u64>, SqlError> {
        match self.column(column, "an integer or null")? {
            Value::Null => Ok(None),
            _ => self.unsigned(column).map(Some),
        }
    }

    /// Returns the text in `column`.
    ///
    /// # Errors
    /// [`SqlError::Shape`] if the column is missing or has a different type.
    pub fn text(&self, column: usize) -> Result<&str, SqlError> {
        match self.column(column, "text")? {
            Value::Text(value) => Ok(value),
            other => Err(Self::type_mismatch(column, "text", other)),
        }
    }

    /// Returns the blob in `column`. The bytes are shared with the row, not copied.
    ///
    /// # Errors
    /// [`SqlError::Shape`] if the column is missing or has a different type.
    pub fn blob(&self, column: usize) -> Result<Bytes, SqlError> {
        match self.column(column, "a blob")? {
            Value::Blob(value) => Ok(value.clone()),
            other => Err(Self::type_mismatch(column, "a blob", other)),
        }
    }

    /// Returns the blob in `column` as an array of exactly `N` bytes.
    ///
    /// # Errors
    /// [`SqlError::Shape`] if the column is missing or has a different type or length.
    pub fn array<const N: usize>(&self, column: usize) -> Result<[u8; N], SqlError> {
        self.blob(column)?[..].try_into().map_err(|_| SqlError::Shape {
            column,
            expected: "a fixed-length blob",
            found: "a blob of the wrong length",
        })
    }
}
