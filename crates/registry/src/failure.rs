//! The Registry's internal error type, which lets `?` convert a storage error into a status.

use conclave_grpc_web::Status;
use conclave_sql::SqlError;

/// The error of a failed Registry operation. Returning it rolls back the transaction.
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
