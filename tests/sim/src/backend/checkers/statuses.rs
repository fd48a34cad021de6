//! Checks that requests fail only with codes that the status table allows for the simulated faults (API-281).
//! INTERNAL is not allowed, because it would mean that a stored value violates an invariant.

use conclave_grpc_web::Code;

use super::{Violation, indexes::HistoryIndexes, violation};
use crate::backend::history::{History, RecordedRequest, RecordedResponse};

pub(super) fn check(history: &History, _: &HistoryIndexes) -> Vec<Violation> {
    let mut found = Vec::new();
    for attempt in &history.attempts {
        let Some(RecordedResponse::Failure(code, _)) = &attempt.response else {
            continue;
        };
        let is_publish = matches!(attempt.request, RecordedRequest::Publish(_));
        let is_fair = match code {
            Code::Unavailable | Code::DeadlineExceeded | Code::OutOfRange => true,
            Code::Unimplemented => is_publish,
            Code::Aborted | Code::InvalidArgument => match attempt.request {
                RecordedRequest::Publish(number) => !history.publishes[number].conditions.is_empty(),
                _ => false,
            },
            Code::FailedPrecondition => match attempt.request {
                RecordedRequest::Publish(number) => history.publishes[number].is_misdirected,
                _ => false,
            },
            _ => false,
        };
        if !is_fair {
            found.push(violation(format!("an answer that cannot be: {attempt}"), []));
        }
    }
    found
}
