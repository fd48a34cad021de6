//! Migrates an object's database to the current schema, and converts a failure into a gRPC status for the
//! object's callers.

use conclave_grpc_web::Status;
pub(crate) use conclave_sql::Schema;
use conclave_sql::{MigrationError, Sql, SqlError};

/// The error returned when an object's database cannot be opened or migrated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to open the object's storage: {0}")]
pub struct OpenError(MigrationError);

impl From<SqlError> for OpenError {
    fn from(error: SqlError) -> Self {
        Self(error.into())
    }
}

/// Calls to an object that failed to open get UNAVAILABLE, with the reason.
impl From<OpenError> for Status {
    fn from(error: OpenError) -> Self {
        Self::unavailable(error.to_string())
    }
}

/// Migrates the database to the current version of `schema`.
pub(crate) fn migrate(sql: &impl Sql, schema: &Schema) -> Result<(), OpenError> {
    schema.migrate(sql).map_err(OpenError)
}
