//! The request and the response of an operator's command: one line of JSON, followed by raw bytes.
//!
//! The command line, the Worker and the objects all use this form. Only the pages of a backup use the raw bytes.

use std::{fmt::Display, ops::RangeInclusive, str::FromStr};

use bytes::Bytes;
use conclave_grpc_web::Status;
use serde_json::{Value, json};

/// The largest request, in bytes. A page of a backup with the largest possible row fits.
pub const REQUEST_BYTES_MAX: usize = 4 << 20;

/// A request or a response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Body {
    /// A JSON object, or null.
    pub fields: Value,
    /// The bytes after the first line.
    pub data: Bytes,
}

impl From<Value> for Body {
    fn from(fields: Value) -> Self {
        Self {
            fields,
            data: Bytes::new(),
        }
    }
}

/// The response of a command that failed.
impl From<Status> for Body {
    fn from(failure: Status) -> Self {
        json!({ "error": failure.message }).into()
    }
}

impl Body {
    /// Parses a body. An empty one has no fields.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the first line is not JSON.
    pub fn decode(mut bytes: Bytes) -> Result<Self, Status> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        let line_end = bytes.iter().position(|byte| *byte == b'\n');
        let data = bytes.split_off(line_end.map_or(bytes.len(), |at| at + 1));
        let fields = serde_json::from_slice(&bytes)
            .map_err(|error| Status::invalid_argument(format!("the first line is not JSON: {error}")))?;
        Ok(Self { fields, data })
    }

    /// The inverse of [`Body::decode`].
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [self.fields.to_string().as_bytes(), b"\n", &self.data].concat()
    }

    /// The text in the field `name`.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or is not text.
    pub(super) fn text(&self, name: &str) -> Result<String, Status> {
        self.fields[name]
            .as_str()
            .map(str::to_owned)
            .ok_or_else(|| invalid(name, &"text is required"))
    }

    /// The text in the field `name`, or `None` if the field is missing or null.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field has another type.
    pub(super) fn optional_text(&self, name: &str) -> Result<Option<String>, Status> {
        (!self.fields[name].is_null())
            .then(|| self.text(name))
            .transpose()
    }

    /// Parses the text in the field `name`.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or does not parse.
    pub(super) fn parse<T: FromStr<Err: Display>>(&self, name: &str) -> Result<T, Status> {
        self.text(name)?.parse().map_err(|error| invalid(name, &error))
    }

    /// The bytes in the field `name`, which is written in hexadecimal.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or is not hexadecimal.
    pub(super) fn hex(&self, name: &str) -> Result<Vec<u8>, Status> {
        hex::decode(self.text(name)?).map_err(|_| invalid(name, &"pairs of hexadecimal digits are required"))
    }

    /// The whole number in the field `name`.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or outside `range`.
    pub(super) fn number(&self, name: &str, range: RangeInclusive<u32>) -> Result<u32, Status> {
        let number = self.fields[name]
            .as_u64()
            .and_then(|number| u32::try_from(number).ok());
        number.filter(|number| range.contains(number)).ok_or_else(|| {
            invalid(
                name,
                &format!(
                    "a whole number from {} to {} is required",
                    range.start(),
                    range.end()
                ),
            )
        })
    }
}

/// The status for a bad value in the field `name`.
#[must_use]
pub(crate) fn invalid(name: &str, reason: &dyn Display) -> Status {
    Status::invalid_argument(format!("invalid {name}: {reason}"))
}
