//! The error type that is passed to JavaScript: a stable code, a message and a cause.
//!
//! `ts/wasm/core_errors.ts` converts it to a typed error.

use serde::ser::{Serialize, SerializeStruct as _, Serializer};
use wasm_bindgen::JsValue;

use crate::error_codes::Code;
use crate::platform::to_js;
use crate::store::StoreFailure;

/// An error reported through the package's public API.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    pub(crate) code: Code,
    pub(crate) message: String,
    /// Whether retrying the same call can succeed.
    pub(crate) is_retryable: bool,
    pub(crate) source: Option<Box<Failure>>,
}

impl Failure {
    /// Creates a failure that is not retryable.
    pub(crate) fn new(code: Code, message: impl ToString) -> Self {
        Failure {
            code,
            message: message.to_string(),
            is_retryable: false,
            source: None,
        }
    }

    /// Marks the failure as retryable.
    pub(crate) fn retryable(mut self) -> Self {
        self.is_retryable = true;
        self
    }

    /// Sets the failure's cause.
    pub(crate) fn with_cause(mut self, source: Failure) -> Self {
        self.source = Some(Box::new(source));
        self
    }
}

/// Serialises the failure as a `CoreFailure` (see `ts/wasm/core_errors.ts`).
impl Serialize for Failure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Failure", 3 + usize::from(self.source.is_some()))?;
        fields.serialize_field("code", self.code.text())?;
        fields.serialize_field("message", &self.message)?;
        fields.serialize_field("retryable", &self.is_retryable)?;
        if let Some(cause) = &self.source {
            fields.serialize_field("cause", cause)?;
        }
        fields.end()
    }
}

impl From<Failure> for JsValue {
    fn from(failure: Failure) -> Self {
        to_js(&failure)
    }
}

impl From<StoreFailure> for Failure {
    fn from(failure: StoreFailure) -> Self {
        Failure {
            code: failure.code(),
            message: failure.to_string(),
            is_retryable: failure.is_retryable(),
            source: None,
        }
    }
}

/// Creates a `corrupt` failure, for stored data that fails verification.
pub(crate) fn corrupt_failure(message: impl ToString) -> Failure {
    Failure::new(Code::Corrupt, message)
}
