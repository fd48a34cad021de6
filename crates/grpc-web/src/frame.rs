//! Encodes and decodes the frames of a gRPC-Web body. Start at `FrameDecoder`.
//!
//! A frame is a flag byte, a four-byte length and the payload. Flag `0x80` marks the trailers, which end a
//! response. Bit `0x01` marks a compressed payload, which is not supported.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use prost::Message;

use crate::{
    Encoding, Status, Trailers,
    base64_text::{self, TextDecoder},
};

/// Size of a frame header (flag and length), in bytes.
pub const HEADER_BYTES: usize = 5;
/// Largest accepted trailer payload, in bytes. The caller sets the limit for messages.
pub const MAX_TRAILER_BYTES: usize = 64 * 1024;

const FLAG_COMPRESSED: u8 = 0x01;
const FLAG_TRAILERS: u8 = 0x80;

/// One frame of a body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// An encoded message.
    Message(Bytes),
    /// The trailers; nothing may follow them.
    Trailers(Trailers),
}

/// An error from decoding a body that is not a valid sequence of frames or exceeds a size limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// A frame has its compressed flag set.
    #[error("compressed messages are not supported")]
    Compressed,
    /// A flag byte has undefined bits set.
    #[error("unknown frame flags {0:#04x}")]
    UnknownFlags(u8),
    /// A payload exceeds its size limit.
    #[error("a message of {length} bytes exceeds the limit of {max} bytes")]
    TooLong {
        /// The declared length, in bytes.
        length: u64,
        /// The size limit, in bytes.
        max: u64,
    },
    /// The body ended in the middle of a frame.
    #[error("the body ends in the middle of a frame")]
    Truncated,
    /// Data follows the trailers.
    #[error("unexpected data after the trailers")]
    AfterTrailers,
    /// A text-encoded body is not valid base64.
    #[error("the body is not valid base64")]
    NotBase64,
}

impl FrameError {
    /// Returns the status with which a server rejects a request that has this error: OUT_OF_RANGE for an
    /// oversized message, UNIMPLEMENTED for a compressed one (API-281), and otherwise INTERNAL, gRPC's code
    /// for broken framing.
    ///
    /// INVALID_ARGUMENT is not used, because the Backend API contract reserves it for the cases that it
    /// lists, and requires an error detail with it for a publish (API-223).
    #[must_use]
    pub fn to_request_status(self) -> Status {
        match self {
            FrameError::Compressed => Status::unimplemented(self.to_string()),
            FrameError::TooLong { .. } => Status::out_of_range(self.to_string()),
            FrameError::UnknownFlags(_)
            | FrameError::Truncated
            | FrameError::AfterTrailers
            | FrameError::NotBase64 => Status::internal(self.to_string()),
        }
    }

    /// Returns the status a client reports for an unreadable response. Truncation is UNAVAILABLE, because the
    /// connection failed, not the server.
    #[must_use]
    pub fn to_response_status(self) -> Status {
        match self {
            FrameError::Truncated => Status::unavailable(self.to_string()),
            FrameError::TooLong { .. } => Status::out_of_range(self.to_string()),
            _ => Status::internal(format!("unreadable response: {self}")),
        }
    }
}

/// Encodes `message` and appends it to `out` as a frame.
///
/// # Panics
/// If the encoded message is longer than 2^32 - 1 bytes, which every caller's size limit rules out.
pub fn put_message(out: &mut BytesMut, message: &impl Message) {
    let length = message.encoded_len();
    out.reserve(HEADER_BYTES + length);
    put_header(out, 0, length);
    message.encode(out).expect("a BytesMut grows as needed");
}

/// Appends an already encoded message to `out` as a frame.
///
/// # Panics
/// If the message is longer than 2^32 - 1 bytes.
pub fn put_encoded_message(out: &mut BytesMut, encoded: &[u8]) {
    out.reserve(HEADER_BYTES + encoded.len());
    put_header(out, 0, encoded.len());
    out.put_slice(encoded);
}

/// Appends the frame header for a message of `length` bytes.
pub(crate) fn put_message_header(out: &mut BytesMut, length: usize) {
    put_header(out, 0, length);
}

/// Appends `trailers` to `out` as a trailer frame.
///
/// # Panics
/// If the encoded trailers are longer than 2^32 - 1 bytes.
pub fn put_trailers(out: &mut BytesMut, trailers: &Trailers) {
    let payload = trailers.encode();
    out.reserve(HEADER_BYTES + payload.len());
    put_header(out, FLAG_TRAILERS, payload.len());
    out.put_slice(payload.as_bytes());
}

/// The type of a frame's payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FrameKind {
    Message,
    Trailers,
}

impl FrameKind {
    /// Parses the flag byte. A message may be compressed; trailers may not.
    pub(crate) fn from_flags(flags: u8) -> Result<FrameKind, FrameError> {
        match flags {
            0 | FLAG_COMPRESSED => Ok(FrameKind::Message),
            FLAG_TRAILERS => Ok(FrameKind::Trailers),
            _ if flags == FLAG_COMPRESSED | FLAG_TRAILERS => Err(FrameError::Compressed),
            _ => Err(FrameError::UnknownFlags(flags)),
        }
    }
}

/// Parses a frame header and checks the payload length against the limit for its kind.
pub(crate) fn parse_header(
    header: [u8; HEADER_BYTES],
    max_message_bytes: usize,
) -> Result<(FrameKind, usize), FrameError> {
    let [flags, length @ ..] = header;
    let kind = FrameKind::from_flags(flags)?;
    let max = match kind {
        FrameKind::Message => max_message_bytes,
        FrameKind::Trailers => MAX_TRAILER_BYTES,
    };
    let length = u32::from_be_bytes(length);
    usize::try_from(length)
        .ok()
        .filter(|length| *length <= max)
        .map(|length| (kind, length))
        .ok_or(FrameError::TooLong {
            length: u64::from(length),
            max: max as u64,
        })
}

pub(crate) fn put_header(out: &mut BytesMut, flags: u8, length: usize) {
    out.put_u8(flags);
    out.put_u32(u32::try_from(length).expect("bounded far below 4 GiB"));
}

/// Encodes complete frames for sending: unchanged, or as one padded base64 string.
#[must_use]
pub fn encode_body(frames: BytesMut, encoding: Encoding) -> Bytes {
    match encoding {
        Encoding::Binary => frames.freeze(),
        Encoding::Text => base64_text::encode(&frames).into(),
    }
}

/// Decodes frames incrementally. Handles any input, with the same result however the body is split.
///
/// After each [`push`](Self::push), call [`next_frame`](Self::next_frame) until it returns `None`. The
/// decoder then buffers at most one incomplete frame, within the size limit. Call [`finish`](Self::finish)
/// when the body ends. After an error, the buffer is dropped and every call returns that error.
#[derive(Debug)]
pub struct FrameDecoder {
    max_message_bytes: usize,
    text: Option<TextDecoder>,
    buffer: BytesMut,
    /// Whether base64 decoding has failed. The error is reported after the frames that precede it.
    text_failed: bool,
    ended: bool,
    failure: Option<FrameError>,
}

impl FrameDecoder {
    /// Creates a decoder that rejects a message over `max_message_bytes` as soon as its header arrives.
    #[must_use]
    pub fn new(encoding: Encoding, max_message_bytes: usize) -> FrameDecoder {
        FrameDecoder {
            max_message_bytes,
            text: (encoding == Encoding::Text).then(TextDecoder::default),
            buffer: BytesMut::new(),
            text_failed: false,
            ended: false,
            failure: None,
        }
    }

    /// Makes every later non-empty message fail with [`FrameError::TooLong`] as soon as its header arrives.
    pub(crate) fn reject_messages(&mut self) {
        self.max_message_bytes = 0;
    }

    /// Returns the number of bytes received but not yet returned as a frame.
    #[must_use]
    pub fn buffered_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// Appends the next chunk of the body, of any length.
    pub fn push(&mut self, piece: &[u8]) {
        if self.failure.is_some() || self.text_failed {
            return;
        }
        match &mut self.text {
            None => self.buffer.put_slice(piece),
            Some(text) => self.text_failed = text.push(piece, &mut self.buffer).is_err(),
        }
    }

    /// Like [`push`](Self::push), but avoids a copy if the chunk is binary and starts at a frame boundary.
    pub fn push_bytes(&mut self, piece: Bytes) {
        if self.text.is_none() && self.failure.is_none() && self.buffer.is_empty() {
            self.buffer = piece.into();
        } else {
            self.push(&piece);
        }
    }

    /// Returns the next complete frame, or `None` if more input is needed.
    ///
    /// # Errors
    /// [`FrameError`] at the first frame that cannot be decoded.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, FrameError> {
        if let Some(failure) = self.failure {
            return Err(failure);
        }
        match self.take_frame() {
            Ok(None) if self.text_failed => self.fail(FrameError::NotBase64),
            Ok(frame) => Ok(frame),
            Err(error) => self.fail(error),
        }
    }

    /// Checks that the body ended at a frame boundary and that all frames were read.
    ///
    /// # Errors
    /// An earlier error, or [`FrameError::Truncated`].
    pub fn finish(&mut self) -> Result<(), FrameError> {
        if let Some(failure) = self.failure {
            return Err(failure);
        }
        if self.text_failed {
            return self.fail(FrameError::NotBase64);
        }
        if !self.buffer.is_empty() || self.text.as_ref().is_some_and(|text| !text.is_at_boundary()) {
            return self.fail(FrameError::Truncated);
        }
        Ok(())
    }

    fn take_frame(&mut self) -> Result<Option<Frame>, FrameError> {
        if self.ended && !self.buffer.is_empty() {
            return Err(FrameError::AfterTrailers);
        }
        let Some(header) = self.buffer.first_chunk::<HEADER_BYTES>() else {
            return Ok(None);
        };
        if header[0] & FLAG_COMPRESSED != 0 && FrameKind::from_flags(header[0]).is_ok() {
            return Err(FrameError::Compressed);
        }
        let (kind, length) = parse_header(*header, self.max_message_bytes)?;
        if self.buffer.len() - HEADER_BYTES < length {
            return Ok(None);
        }
        self.buffer.advance(HEADER_BYTES);
        let payload = self.buffer.split_to(length).freeze();
        if self.buffer.len() < length {
            // Copy the remaining bytes, which would otherwise keep the payload's allocation alive.
            self.buffer = BytesMut::from(&self.buffer[..]);
        }
        Ok(Some(if kind == FrameKind::Trailers {
            self.ended = true;
            Frame::Trailers(Trailers::decode(&payload))
        } else {
            Frame::Message(payload)
        }))
    }

    fn fail<T>(&mut self, error: FrameError) -> Result<T, FrameError> {
        self.failure = Some(error);
        self.buffer = BytesMut::new();
        Err(error)
    }
}

/// Decodes input that consists of exactly one frame, such as a WebSocket message.
///
/// # Errors
/// [`FrameError`] for any other input. Extra frames result in [`FrameError::AfterTrailers`] or
/// [`FrameError::Truncated`].
pub fn decode_single(bytes: impl Into<Bytes>, max_message_bytes: usize) -> Result<Frame, FrameError> {
    let mut decoder = FrameDecoder::new(Encoding::Binary, max_message_bytes);
    decoder.push_bytes(bytes.into());
    let frame = decoder.next_frame()?.ok_or(FrameError::Truncated)?;
    decoder.finish()?;
    Ok(frame)
}

#[cfg(test)]
#[path = "frame_tests.rs"]
mod tests;
