//! The format of an operator command's request and response: one line of JSON, followed by raw bytes.
//!
//! The command line, the Worker and the objects all use this format. Only backup pages use the raw bytes.

use std::{fmt::Display, ops::RangeInclusive, str::FromStr};

use bytes::Bytes;
use conclave_grpc_web::Status;
use serde_json::{Value, json};

/// The maximum size of an operator request, in bytes. It is enough for a backup page that contains the
/// largest possible row.
pub const REQUEST_BYTES_MAX: usize = 4 << 20;

/// The request or response of an operator command: one line of JSON, followed by raw bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandMessageBody {
    /// The JSON from the first line: an object, or null.
    pub fields: Value,
    /// The bytes after the first line.
    pub data: Bytes,
}

impl From<Value> for CommandMessageBody {
    fn from(fields: Value) -> Self {
        Self {
            fields,
            data: Bytes::new(),
        }
    }
}

/// Builds the response for a failed command.
impl From<Status> for CommandMessageBody {
    fn from(failure: Status) -> Self {
        json!({ "error": failure.message }).into()
    }
}

impl CommandMessageBody {
    /// Parses a body. Empty input yields a body with no fields.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the first line is not JSON.
    pub fn decode(mut bytes: Bytes) -> Result<Self, Status> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        let line_end = bytes.iter().position(|byte| *byte == b'\n');
        let data = bytes.split_off(line_end.map_or(bytes.len(), |at| at + 1));
        let fields = serde_json::from_slice(&bytes).map_err(|error| {
            Status::invalid_argument(format!("the first line is not valid JSON: {error}"))
        })?;
        Ok(Self { fields, data })
    }

    /// Serialises the body. This is the inverse of [`CommandMessageBody::decode`].
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [self.fields.to_string().as_bytes(), b"\n", &self.data].concat()
    }

    /// Returns the string in the field `name`.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or is not a string.
    pub(super) fn text(&self, name: &str) -> Result<String, Status> {
        self.fields[name]
            .as_str()
            .map(str::to_owned)
            .ok_or_else(|| invalid_field(name, &"expected a string"))
    }

    /// Returns the string in the field `name`, or `None` if the field is missing or null.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field has any other type.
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
        self.text(name)?
            .parse()
            .map_err(|error| invalid_field(name, &error))
    }

    /// Decodes the hexadecimal string in the field `name`.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or is not hexadecimal.
    pub(super) fn hex(&self, name: &str) -> Result<Vec<u8>, Status> {
        hex::decode(self.text(name)?)
            .map_err(|_| invalid_field(name, &"expected pairs of hexadecimal digits"))
    }

    /// Returns the integer in the field `name`.
    ///
    /// # Errors
    /// INVALID_ARGUMENT if the field is missing or outside `range`.
    pub(super) fn number(&self, name: &str, range: RangeInclusive<u32>) -> Result<u32, Status> {
        let number = self.fields[name]
            .as_u64()
            .and_then(|number| u32::try_from(number).ok());
        number.filter(|number| range.contains(number)).ok_or_else(|| {
            invalid_field(
                name,
                &format!("expected an integer from {} to {}", range.start(), range.end()),
            )
        })
    }
}

/// Returns the INVALID_ARGUMENT status for an invalid value in the field `name`.
#[must_use]
pub(crate) fn invalid_field(name: &str, reason: &dyn Display) -> Status {
    Status::invalid_argument(format!("invalid {name}: {reason}"))
}
