//! Formats the log lines for a finished request (OPS-018) and for a rejected credential (OPS-013, AUTH-027).

use conclave_grpc_web::Code;
use serde::Serialize;

use crate::telemetry::{Route, TraceId, status_code_name::code_name};

/// The summary of a request whose response has ended, failed or been cancelled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompletedRequest {
    /// The RPC that was called.
    pub route: Route,
    /// The final gRPC status code.
    pub code: Code,
    /// The duration of the request, in milliseconds.
    pub duration_ms: u64,
    /// The size of the request body in bytes, including framing.
    pub request_bytes: u64,
    /// The size of the response body in bytes, including framing.
    pub response_bytes: u64,
}

/// The ids that identify a request in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestIds {
    /// The id that the server generates and returns in the response.
    pub request_id: String,
    /// The trace id that the caller sent, if any.
    pub trace_id: Option<TraceId>,
}

impl CompletedRequest {
    /// Formats the log line as one JSON object. `identifier` names the deployment; `principal` is the name of
    /// the caller's API key (AUTH-028).
    #[must_use]
    pub fn log_line(&self, request: &RequestIds, identifier: &str, principal: Option<&str>) -> String {
        to_json(&CompletionLogLine {
            message: "request completed",
            request_id: &request.request_id,
            identifier,
            method: self.route.path(),
            grpc_code: &code_name(self.code),
            duration_ms: self.duration_ms,
            request_size_bytes: self.request_bytes,
            response_size_bytes: self.response_bytes,
            trace_id: request.trace_id.as_ref().map(TraceId::as_str),
            auth_principal: principal,
        })
    }
}

/// Formats the log line for a rejected credential.
#[must_use]
pub fn rejection_log_line(request: &RequestIds, identifier: &str, reason: &'static str) -> String {
    to_json(&RejectionLogLine {
        message: "credential rejected",
        request_id: &request.request_id,
        identifier,
        reason,
    })
}

#[derive(Serialize)]
struct CompletionLogLine<'a> {
    message: &'a str,
    request_id: &'a str,
    identifier: &'a str,
    method: &'a str,
    grpc_code: &'a str,
    duration_ms: u64,
    request_size_bytes: u64,
    response_size_bytes: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    auth_principal: Option<&'a str>,
}

#[derive(Serialize)]
struct RejectionLogLine<'a> {
    message: &'a str,
    request_id: &'a str,
    identifier: &'a str,
    reason: &'a str,
}

fn to_json(line: &impl Serialize) -> String {
    serde_json::to_string(line).expect("strings and integers always serialize")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parsed(line: &str) -> Value {
        serde_json::from_str(line).expect("one JSON value")
    }

    fn request(trace_id: Option<TraceId>) -> RequestIds {
        RequestIds {
            request_id: "8d1f2e0c-0000-4000-8000-000000000000".to_owned(),
            trace_id,
        }
    }

    // OPS-013, OPS-018
    #[test]
    fn a_completed_request_is_logged_as_one_json_line_with_the_expected_fields() {
        let completion = CompletedRequest {
            route: Route::from_path(Some("/xmtp.backend.v1.QueryService/Query")),
            code: Code::InvalidArgument,
            duration_ms: 12,
            request_bytes: 34,
            response_bytes: 56,
        };
        let trace = TraceId::from_traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
        let line = completion.log_line(&request(trace), "talk \"example\"\\", Some("ops"));
        assert!(!line.contains('\n'));
        let expected = json!({
            "message": "request completed",
            "request_id": "8d1f2e0c-0000-4000-8000-000000000000",
            "identifier": "talk \"example\"\\",
            "method": "/xmtp.backend.v1.QueryService/Query",
            "grpc_code": "InvalidArgument",
            "duration_ms": 12,
            "request_size_bytes": 34,
            "response_size_bytes": 56,
            "trace_id": "4bf92f3577b34da6a3ce929d0e0e4736",
            "auth_principal": "ops",
        });
        assert_eq!(parsed(&line), expected);
        let bare = parsed(&completion.log_line(&request(None), "x", None));
        assert!(bare.get("trace_id").is_none() && bare.get("auth_principal").is_none());
    }

    proptest::proptest! {
        #[test]
        fn any_identifier_round_trips_through_a_log_line(identifier: String) {
            let line = parsed(&rejection_log_line(&request(None), &identifier, "expired"));
            assert_eq!(line["identifier"], identifier);
        }
    }

    // AUTH-027
    #[test]
    fn a_rejected_credential_logs_only_the_request_id_identifier_and_reason() {
        let line = rejection_log_line(&request(None), "x", "expired");
        let expected = json!({
            "message": "credential rejected",
            "request_id": "8d1f2e0c-0000-4000-8000-000000000000",
            "identifier": "x",
            "reason": "expired",
        });
        assert_eq!(parsed(&line), expected);
    }
}
