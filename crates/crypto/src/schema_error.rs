//! The error for an invalid JSON member in an agent card or a signed message.

use std::fmt::Display;

/// An error that identifies an invalid JSON member and describes what is wrong with it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct SchemaError(String);

/// Builds the error for an invalid JSON member, for example "agent card member kid: not a key's identifier".
#[cold]
pub(crate) fn member_error(artifact: &str, name: &str, problem: &dyn Display) -> SchemaError {
    SchemaError(format!("{artifact} member {name}: {problem}"))
}
