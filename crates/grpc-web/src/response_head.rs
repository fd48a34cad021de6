//! Determines from the status and headers of an HTTP response whether a call has already failed.
//!
//! The TypeScript client implements the same rule in `statusFromResponseHead`. Both are tested against
//! `tests/support/status_by_head.txt`.

use crate::{
    Code, Encoding, Status, Trailers,
    trailers::{GRPC_MESSAGE, GRPC_STATUS, GRPC_STATUS_DETAILS},
};

impl Status {
    /// Returns the failure indicated by the HTTP status and headers of a response to a binary-encoded call,
    /// or `None` if the status follows in the body. `header` looks up a header by its lower-case name.
    pub fn from_response_head<'a>(
        http_status: u16,
        header: impl Fn(&str) -> Option<&'a str>,
    ) -> Option<Status> {
        let mut trailers = Trailers::default();
        for name in [GRPC_STATUS, GRPC_MESSAGE, GRPC_STATUS_DETAILS] {
            if let Some(value) = header(name) {
                trailers.push(name, value);
            }
        }
        let encoding = header("content-type").and_then(Encoding::from_content_type);
        match (trailers.status(), http_status) {
            // An OK status in the headers does not end the call: the message and the real status still follow
            // in the body.
            (Some(status), _) if !status.is_ok() => Some(status),
            (_, 200) if encoding == Some(Encoding::Binary) => None,
            (_, 200) => Some(Status::unknown("the backend's response is not gRPC-Web")),
            _ => Some(Status::new(
                Code::from_http_status(http_status),
                format!("the backend returned HTTP status {http_status}"),
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn from_response_head_matches_the_table_shared_with_the_typescript_client() {
        let table = include_str!("../../../tests/support/status_by_head.txt");
        for row in table.lines().filter(|row| !row.starts_with('#')) {
            let cells: Vec<&str> = row.split_whitespace().collect();
            let cell = |column: usize| Some(cells[column]).filter(|cell| *cell != "-");
            let status = Status::from_response_head(cells[0].parse().expect(row), |name| match name {
                "content-type" => cell(1),
                GRPC_STATUS => cell(2),
                _ => None,
            });
            assert_eq!(
                status.map(|status| status.code),
                cell(3).map(Code::from_header),
                "{row}"
            );
        }
    }

    #[test]
    fn an_error_status_in_the_response_headers_keeps_its_message_and_details() {
        let status = Status::unimplemented("50 %").with_detail("t", &b"d"[..]);
        let headers = Trailers::from_status(&status);
        assert_eq!(
            Status::from_response_head(200, |name| headers.get(name)),
            Some(status)
        );
    }
}
