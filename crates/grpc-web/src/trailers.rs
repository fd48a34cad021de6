//! Encodes and decodes response trailers: the status and any other final metadata.

use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use bytes::Bytes;

use crate::{Code, Status, percent_encoding};

/// The trailer that carries the status code.
pub const GRPC_STATUS: &str = "grpc-status";
/// The trailer that carries the percent-encoded status message.
pub const GRPC_MESSAGE: &str = "grpc-message";
/// The trailer that carries the status details, as a base64-encoded `google.rpc.Status`.
pub const GRPC_STATUS_DETAILS: &str = "grpc-status-details-bin";

/// Maximum size of an encoded `grpc-message`, in bytes. Longer messages are truncated, because servers and
/// proxies limit a header to as little as 8 KiB, and the status is lost if they reject it.
pub const MAX_MESSAGE_BYTES: usize = 4 * 1024;
/// Maximum size of the status details, in bytes before base64. Longer details are omitted, so that the
/// message and details always fit within the decoder's limit, [`crate::frame::MAX_TRAILER_BYTES`].
pub const MAX_DETAILS_BYTES: usize = 32 * 1024;

/// A base64 engine that encodes without padding and decodes with or without it, as gRPC requires for binary
/// metadata.
const BINARY_METADATA: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_encode_padding(false)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// The name-value pairs that end a response. Names are lower case.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trailers {
    entries: Vec<(String, String)>,
}

impl Trailers {
    /// Builds the trailers for a status, omitting an empty message or empty details. Applies
    /// [`MAX_MESSAGE_BYTES`] and [`MAX_DETAILS_BYTES`], so that a long message cannot stop the code from
    /// arriving.
    #[must_use]
    pub fn from_status(status: &Status) -> Trailers {
        let mut trailers = Trailers::default();
        trailers.push(GRPC_STATUS, status.code.number().to_string());
        if !status.message.is_empty() {
            trailers.push(
                GRPC_MESSAGE,
                percent_encoding::encode(&status.message, MAX_MESSAGE_BYTES),
            );
        }
        if (1..=MAX_DETAILS_BYTES).contains(&status.details.len()) {
            trailers.push(GRPC_STATUS_DETAILS, BINARY_METADATA.encode(&status.details));
        }
        trailers
    }

    /// Appends an entry. Removes invalid characters from the name and value, so that neither can inject a
    /// line break.
    pub fn push(&mut self, name: impl AsRef<str>, value: impl AsRef<str>) {
        let name = name
            .as_ref()
            .chars()
            .filter(|c| c.is_ascii_graphic() && *c != ':');
        let value: String = value
            .as_ref()
            .chars()
            .filter(|c| matches!(c, ' '..='~'))
            .collect();
        self.entries.push((
            name.map(|c| c.to_ascii_lowercase()).collect(),
            value.trim().to_owned(),
        ));
    }

    /// Returns the first value for `name`, which must be lower case.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.entries
            .iter()
            .find(|(entry, _)| entry == name)
            .map(|(_, value)| value.as_str())
    }

    /// Iterates over the names and values, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the status, or `None` if `grpc-status` is missing. Ignores details that are not base64.
    #[must_use]
    pub fn status(&self) -> Option<Status> {
        let code = Code::from_header(self.get(GRPC_STATUS)?);
        let message = self
            .get(GRPC_MESSAGE)
            .map(percent_encoding::decode)
            .unwrap_or_default();
        let details = self
            .get(GRPC_STATUS_DETAILS)
            .and_then(|value| BINARY_METADATA.decode(value).ok())
            .map(Bytes::from)
            .unwrap_or_default();
        Some(Status {
            code,
            message,
            details,
        })
    }

    /// Encodes the payload of a trailer frame as `name:value` lines, with no space after the colon. This is
    /// the form that Cloudflare's edge translates to native gRPC.
    #[must_use]
    pub fn encode(&self) -> String {
        self.entries
            .iter()
            .flat_map(|(name, value)| [name, ":", value, "\r\n"])
            .collect()
    }

    /// Decodes the payload of a trailer frame. Skips lines without a name and value bytes outside printable
    /// ASCII, so that a malformed entry cannot hide the status.
    #[must_use]
    pub fn decode(payload: &[u8]) -> Trailers {
        let mut trailers = Trailers::default();
        for line in payload.split(|byte| *byte == b'\n') {
            let line = String::from_utf8_lossy(line);
            let Some((name, value)) = line.split_once(':') else {
                continue;
            };
            // Skip an invalid name instead of sanitising it, which could turn it into `grpc-status`.
            let name = name.trim();
            if !name.is_empty() && name.chars().all(|character| character.is_ascii_graphic()) {
                trailers.push(name, value);
            }
        }
        trailers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encode_writes_status_trailers_without_a_space_after_the_colon() {
        assert_eq!(Trailers::from_status(&Status::ok()).encode(), "grpc-status:0\r\n");
        let status = Status::invalid_argument("1: é").with_detail("t", &b"x"[..]);
        let text = Trailers::from_status(&status).encode();
        assert!(
            text.starts_with("grpc-status:3\r\ngrpc-message:1: %C3%A9\r\ngrpc-status-details-bin:"),
            "{text}"
        );
        assert!(!text.contains('='), "binary metadata is not padded: {text}");
    }

    #[test]
    fn decode_tolerates_mixed_case_extra_whitespace_and_lines_without_a_colon() {
        let trailers = Trailers::decode(b"Grpc-Status: 5\r\ngrpc-message:  a%20b \nX-Y:z:w\nno colon\r\n");
        assert_eq!(trailers.status(), Some(Status::not_found("a b")));
        assert_eq!(trailers.get("x-y"), Some("z:w"));
        assert_eq!(trailers.iter().count(), 3);
    }

    #[test]
    fn status_details_with_base64_padding_are_accepted() {
        let status = Status::internal("m").with_detail("t", &b"xy"[..]);
        let mut trailers = Trailers::from_status(&status);
        let text = trailers.get(GRPC_STATUS_DETAILS).expect("details").to_owned();
        let padded = format!("{text}{}", "=".repeat((4 - text.len() % 4) % 4));
        trailers.entries.retain(|(name, _)| name != GRPC_STATUS_DETAILS);
        trailers.push(GRPC_STATUS_DETAILS, padded);
        assert_eq!(trailers.status(), Some(status));
    }

    #[test]
    fn push_strips_line_breaks_to_prevent_trailer_injection() {
        let mut trailers = Trailers::default();
        trailers.push("a\r\nb:", "x\r\ngrpc-status:0");
        assert_eq!(trailers.encode(), "ab:xgrpc-status:0\r\n");
    }

    #[test]
    fn decode_skips_invalid_trailer_names_instead_of_sanitizing_them() {
        let trailers = Trailers::decode(
            b"grpc- status:0\r\ngrpc-\x01status:0\r\n:0\r\n\xffgrpc-status:0\r\ngrpc-status:5\r\n",
        );
        assert_eq!(trailers.iter().collect::<Vec<_>>(), [("grpc-status", "5")]);
    }

    #[test]
    fn an_oversized_status_is_truncated_to_fit_the_trailer_size_limit() {
        for (message, details) in [("é".repeat(100_000), MAX_DETAILS_BYTES), ("x".repeat(100_000), 1)] {
            let status = Status {
                details: vec![7; details].into(),
                ..Status::aborted(message.clone())
            };
            let payload = Trailers::from_status(&status).encode();
            assert!(payload.len() <= crate::frame::MAX_TRAILER_BYTES);
            let read = Trailers::decode(payload.as_bytes()).status().expect("a status");
            assert_eq!((read.code, read.details), (status.code, status.details));
            assert!(message.starts_with(&read.message) && read.message.len() > 1000);
        }
        let status = Status {
            details: vec![7; MAX_DETAILS_BYTES + 1].into(),
            ..Status::aborted("moved")
        };
        let read = Trailers::from_status(&status).status().expect("a status");
        assert_eq!(read, Status::aborted("moved"));
    }

    #[test]
    fn status_returns_none_without_a_grpc_status_trailer() {
        assert_eq!(Trailers::decode(b"a:b\r\n").status(), None);
        assert_eq!(Trailers::decode(b"grpc-message:m\r\n").status(), None);
    }

    proptest::proptest! {
        #[test]
        fn any_status_round_trips_through_trailers(number in 0u32..17, message in ".*", detail in proptest::collection::vec(0u8.., 0..40)) {
            let mut status = Status::new(Code::from_number(number).expect("a code"), message);
            if !detail.is_empty() {
                status = status.with_detail("type.googleapis.com/x", detail);
            }
            let read = Trailers::decode(Trailers::from_status(&status).encode().as_bytes());
            proptest::prop_assert_eq!(read.status(), Some(status));
        }

        #[test]
        fn decode_does_not_panic_on_arbitrary_bytes(payload in proptest::collection::vec(0u8.., 0..200)) {
            let _ = Trailers::decode(&payload).status();
        }
    }
}
