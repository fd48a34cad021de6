//! The error type inside the Registry, which lets `?` turn a storage error into a status.

use conclave_grpc_web::Status;
use conclave_sql::SqlError;

/// Why an operation failed. Its transaction is rolled back.
#[derive(Debug)]
pub(crate) struct Failure(pub(crate) Status);

impl From<SqlError> for Failure {
    fn from(error: SqlError) -> Self {
        Self(Status::internal(format!(
            "the Registry's storage failed: {error}"
        )))
    }
}

impl From<Failure> for Status {
    fn from(failure: Failure) -> Self {
        failure.0
    }
}
