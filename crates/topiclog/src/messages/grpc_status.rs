//! Maps platform and SQL errors to gRPC statuses (the status table of contract section 7).

use conclave_grpc_web::Status;
use conclave_sql::SqlError;

use crate::platform::CallError;

/// Converts a call error. The outcome is unknown, and the client may retry.
impl From<CallError> for Status {
    fn from(error: CallError) -> Self {
        match error {
            CallError::DeadlineExceeded { .. } => Status::deadline_exceeded(error.to_string()),
            CallError::OutcomeUnknown { .. } => Status::unavailable(error.to_string()),
        }
    }
}

/// Converts a database failure to UNAVAILABLE, and invalid data to INTERNAL.
pub(crate) fn from_sql_error(error: SqlError) -> Status {
    match error {
        SqlError::Database { .. } => Status::unavailable(format!("storage failed: {error}")),
        SqlError::Constraint { .. } | SqlError::Shape { .. } | SqlError::IntegerRange { .. } => {
            Status::internal(format!("a stored value violates an invariant: {error}"))
        }
    }
}

/// Returns the rate-limit status for a caller that has too much work in flight. The retry delay is short,
/// because calls finish quickly.
#[must_use]
pub fn busy_error(category: &str) -> Status {
    const DELAY_MS: u64 = 1_000;
    conclave_limits::rate_limited(category, DELAY_MS)
}

/// Returns the error with which the Registry fails to open when the deployment has lost its data. The Worker
/// then rejects every publish with the same error.
#[must_use]
pub fn data_lost_error() -> Status {
    Status::unavailable("the deployment has no data and is waiting for a restore")
}
