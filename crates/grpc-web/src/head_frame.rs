//! The *head frame*: a call's headers, sent before its message
//! (docs/decisions/0012-streams-and-websocket-calls.md).
//!
//! A web page sends a head frame where HTTP headers would trigger a CORS preflight, and on a WebSocket, whose
//! messages have no headers. The frame has the flag `0x40` and contains `name:value` lines, like a trailer
//! frame. Start at [`CallHead::parse_head_frame`].

use bytes::{BufMut as _, BytesMut};

use crate::{
    Trailers,
    cors::{AGENT_HEADER, EXPECTED_ROUTER_INSTANCE_HEADER},
    frame::{HEADER_BYTES, put_header},
};

/// Maximum size of a head frame, in bytes. Large enough for the longest token and the longest agent proof
/// together.
pub const HEAD_BYTES_MAX: usize = 16 << 10;
const LINES_MAX: usize = 16;
const FLAG: u8 = 0x40;

/// The only headers that a head frame may set. Others, such as `origin` and `cf-connecting-ip`, can be
/// trusted only when a browser or proxy sets them.
const SETTABLE_HEADERS: [&str; 5] = [
    "authorization",
    "grpc-timeout",
    "traceparent",
    AGENT_HEADER,
    EXPECTED_ROUTER_INSTANCE_HEADER,
];

/// Returns whether `content_type` is `text/plain; format=grpc-web`, which marks a body that starts with a
/// head frame. A script can send this type without a CORS preflight, whereas an HTML form cannot send it at
/// all.
#[must_use]
pub fn is_head_frame_content_type(content_type: &str) -> bool {
    let mut parts = content_type.split(';').map(str::trim);
    parts
        .next()
        .is_some_and(|part| part.eq_ignore_ascii_case("text/plain"))
        && parts.any(|part| part.eq_ignore_ascii_case("format=grpc-web"))
}

/// The reason why the input does not start with a valid head frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeadError {
    /// The first frame is not a head frame. Contains its flag byte.
    #[error("expected a head frame, got a frame with the flags {0:#04x}")]
    OtherFrame(u8),
    /// The input ends in the middle of the frame.
    #[error("the head frame is incomplete")]
    Truncated,
    /// The frame has too many bytes or too many lines.
    #[error("the head frame exceeds {HEAD_BYTES_MAX} bytes or {LINES_MAX} lines")]
    TooLong,
}

/// A parsed head frame, which carries a call's headers ahead of its message.
#[derive(Clone, PartialEq, Eq)]
pub struct CallHead(Trailers);

impl CallHead {
    /// Parses the head frame at the start of `bytes`, and returns it with its length in bytes.
    ///
    /// # Errors
    /// [`HeadError`] if `bytes` does not start with a valid head frame.
    pub fn parse_head_frame(bytes: &[u8]) -> Result<(Self, usize), HeadError> {
        let (&[flags, length @ ..], rest) = bytes
            .split_first_chunk::<HEADER_BYTES>()
            .ok_or(HeadError::Truncated)?;
        let length = u32::from_be_bytes(length) as usize;
        if flags != FLAG {
            return Err(HeadError::OtherFrame(flags));
        }
        if length > HEAD_BYTES_MAX - HEADER_BYTES {
            return Err(HeadError::TooLong);
        }
        let lines = rest.get(..length).ok_or(HeadError::Truncated)?;
        if lines
            .split_inclusive(|byte| *byte == b'\n')
            .nth(LINES_MAX)
            .is_some()
        {
            return Err(HeadError::TooLong);
        }
        Ok((Self(Trailers::decode(lines)), HEADER_BYTES + length))
    }

    /// Returns the headers in the frame, skipping any that a head frame is not allowed to set. The values are
    /// printable ASCII.
    pub fn headers(&self) -> impl Iterator<Item = (&'static str, &str)> {
        SETTABLE_HEADERS
            .into_iter()
            .filter_map(|name| Some((name, self.0.get(name)?)))
    }

    /// Returns the id and method path of a call made over a WebSocket, or `None` if either is missing or the
    /// id is not a number.
    #[must_use]
    pub fn socket_call_id_and_path(&self) -> Option<(u32, &str)> {
        self.0.get("id")?.parse().ok().zip(self.0.get("path"))
    }

    /// Returns whether the first frame on a WebSocket promises that the client will make calls only while a
    /// recent HTTP response has named the same user as the socket's greeting.
    #[must_use]
    pub fn promises_to_confirm_login(&self) -> bool {
        self.0.get("calls") == Some("confirm-login")
    }
}

impl std::fmt::Debug for CallHead {
    // Omits the header lines, because they may contain a bearer token.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("CallHead").finish_non_exhaustive()
    }
}

/// Encodes a head frame.
#[must_use]
pub fn encode(fields: &Trailers) -> BytesMut {
    let mut frame = BytesMut::new();
    let lines = fields.encode();
    put_header(&mut frame, FLAG, lines.len());
    frame.put_slice(lines.as_bytes());
    frame
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(lines: &str) -> BytesMut {
        encode(&Trailers::decode(lines.as_bytes()))
    }

    #[test]
    fn a_head_frame_cannot_set_headers_reserved_for_browsers_and_proxies() {
        let head = frame(
            "Origin:a\ncf-connecting-ip:b\nhost:c\ncf-ray:d\ncontent-length:0\nAuthorization: Bearer e",
        );
        let (read, length) = CallHead::parse_head_frame(&[&head[..], b"rest"].concat()).expect("valid");
        assert_eq!(Vec::from_iter(read.headers()), [("authorization", "Bearer e")]);
        assert_eq!(length, head.len());
    }

    #[test]
    fn parse_head_frame_rejects_a_truncated_frame_an_oversized_frame_and_other_frame_types() {
        let head = frame("id:1");
        for end in 0..head.len() {
            assert_eq!(
                CallHead::parse_head_frame(&head[..end]),
                Err(HeadError::Truncated)
            );
        }
        assert_eq!(CallHead::parse_head_frame(&[0; 5]), Err(HeadError::OtherFrame(0)));
        assert_eq!(
            CallHead::parse_head_frame(&[FLAG, 255, 255, 255, 255]),
            Err(HeadError::TooLong)
        );
        assert!(CallHead::parse_head_frame(&frame(&"a:b\n".repeat(LINES_MAX))).is_ok());
        assert_eq!(
            CallHead::parse_head_frame(&frame(&"a:b\n".repeat(LINES_MAX + 1))),
            Err(HeadError::TooLong)
        );
    }

    #[test]
    fn only_the_exact_field_promises_to_confirm_the_login() {
        for (lines, promises) in [("calls:confirm-login", true), ("calls:stop", false), ("", false)] {
            let (head, _) = CallHead::parse_head_frame(&frame(lines)).expect("valid");
            assert_eq!(head.promises_to_confirm_login(), promises, "{lines}");
        }
    }

    #[test]
    fn the_head_frame_content_type_requires_text_plain_with_format_grpc_web() {
        assert!(is_head_frame_content_type(
            "Text/Plain;charset=utf-8; format=grpc-web"
        ));
        for other in [
            "text/plain",
            "text/plain; charset=utf-8",
            "text/html; format=grpc-web",
        ] {
            assert!(!is_head_frame_content_type(other), "{other}");
        }
    }
}
