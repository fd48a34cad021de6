//! The error type that is passed to JavaScript: a stable code, a message and a cause.
//!
//! `ts/rules/errors.ts` converts it to a typed error.

use serde::ser::{Serialize, SerializeStruct as _, Serializer};
use wasm_bindgen::JsValue;

use crate::codes::{Code, HistoryCode, OpenCode, SendCode};
use crate::platform::to_js;
use crate::store::{StoreFailure, StoreFault};

/// An error of the package's public API.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    pub(crate) code: Code,
    pub(crate) message: String,
    /// Whether the same call can succeed later.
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

    /// A final failure of `Endpoint.open`.
    pub(crate) fn open(code: OpenCode, message: impl ToString) -> Self {
        Failure::new(Code::Open(code), message)
    }

    /// A final failure of `Endpoint.send`.
    pub(crate) fn send(code: SendCode, message: impl ToString) -> Self {
        Failure::new(Code::Send(code), message)
    }

    /// A final failure of `Endpoint.history`.
    pub(crate) fn history(code: HistoryCode, message: impl ToString) -> Self {
        Failure::new(Code::History(code), message)
    }

    /// Marks the failure as retryable.
    pub(crate) fn retryable(mut self) -> Self {
        self.is_retryable = true;
        self
    }

    /// Sets the failure's cause.
    pub(crate) fn because(mut self, source: Failure) -> Self {
        self.source = Some(Box::new(source));
        self
    }
}

/// Writes the `CoreFailure` of `ts/rules/errors.ts`.
impl Serialize for Failure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (operation, code) = self.code.texts();
        let mut fields = serializer.serialize_struct("Failure", 4 + usize::from(self.source.is_some()))?;
        fields.serialize_field("operation", operation)?;
        fields.serialize_field("code", code)?;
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
        let fault = failure.fault();
        Failure {
            code: Code::Store(fault),
            message: failure.to_string(),
            is_retryable: fault.is_retryable(),
            source: None,
        }
    }
}

/// Creates the failure for stored data that does not verify.
pub(crate) fn corrupt(message: impl ToString) -> Failure {
    Failure::new(Code::Store(StoreFault::Corrupt), message)
}
