//! Buffers each WebSocket message from a client until it is complete, before the backend sees it. Start at
//! `MessageBuffer::next_message`.
//!
//! workerd buffers an incomplete message of up to 32 MiB outside any limit, even on a socket that the Worker
//! has rejected. Messages therefore wait here, under the same limits as request bodies.

use bytes::Bytes;
use tokio::time::Instant;

use crate::{
    address::ClientKey,
    quota::QuotaPool,
    upload::UploadBuffer,
    websocket_frames::{FrameHead, FrameParser, Opcode},
};

/// The maximum number of frames in one message. workerd keeps a record of every frame, even an empty one.
const FRAMES_MAX: usize = 4_096;
/// The maximum payload size of a Close, Ping or Pong frame (RFC 6455, section 5.5).
const CONTROL_BYTES_MAX: u64 = 125;

/// Why the gateway closes a WebSocket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CloseReason {
    Malformed,
    TooSlow,
    TooLong,
    /// The client has exhausted its quota of upload memory.
    QuotaExceeded,
}

impl CloseReason {
    /// Returns the registered WebSocket close code for this violation (RFC 6455, section 11.7).
    pub(crate) fn close_code(self) -> u16 {
        match self {
            CloseReason::Malformed => 1002,
            CloseReason::TooSlow => 1008,
            CloseReason::TooLong => 1009,
            CloseReason::QuotaExceeded => 1013,
        }
    }
}

/// The raw bytes of a complete message or control frame, which the backend can process without waiting for
/// more.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum CompleteMessage {
    Message(Bytes),
    Control(Vec<u8>),
}

struct PartialMessage {
    upload: UploadBuffer,
    frames: usize,
    announced_bytes: u64,
}

/// A buffer for the frames that one client has sent but that have not yet been forwarded to the backend.
pub(crate) struct MessageBuffer {
    frames: FrameParser,
    message: Option<PartialMessage>,
    /// The control frame being received. It is buffered separately, because it may arrive between the frames
    /// of a message.
    control: Vec<u8>,
    memory: QuotaPool,
    client: ClientKey,
    max_message_bytes: usize,
}

impl MessageBuffer {
    pub(crate) fn new(memory: QuotaPool, client: ClientKey, max_message_bytes: usize) -> MessageBuffer {
        MessageBuffer {
            frames: FrameParser::new(),
            message: None,
            control: Vec::new(),
            memory,
            client,
            max_message_bytes,
        }
    }

    /// Returns the time by which more of the incomplete message must arrive, or `None` if no message is in
    /// progress.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.message.as_ref().map(|message| message.upload.deadline())
    }

    /// Consumes bytes from `input` until a message or control frame is complete. Returns `None` when `input`
    /// is exhausted.
    ///
    /// # Errors
    /// Fails if the client violates the protocol or a limit. An oversized message is rejected as soon as a
    /// frame header declares its length. Close the socket after any error.
    pub(crate) fn next_message(&mut self, input: &mut &[u8]) -> Result<Option<CompleteMessage>, CloseReason> {
        while let Some(piece) = self.frames.parse_next(input) {
            if piece.payload.is_none() {
                self.start_frame(&piece.head)?;
            }
            let bytes = piece.payload.unwrap_or(piece.head.as_bytes());
            let is_data = matches!(piece.head.opcode(), Opcode::First | Opcode::Continuation);
            let Some(message) = self.message.as_mut().filter(|_| is_data) else {
                self.control.extend_from_slice(bytes);
                if piece.ends_frame {
                    return Ok(Some(CompleteMessage::Control(std::mem::take(&mut self.control))));
                }
                continue;
            };
            if !message.upload.push(bytes) {
                return Err(CloseReason::QuotaExceeded);
            }
            if let Some(message) = self
                .message
                .take_if(|_| piece.ends_frame && piece.head.is_final())
            {
                return Ok(Some(CompleteMessage::Message(message.upload.finish())));
            }
        }
        Ok(None)
    }

    fn start_frame(&mut self, head: &FrameHead) -> Result<(), CloseReason> {
        let is_short = head.is_final() && head.payload_bytes() <= CONTROL_BYTES_MAX;
        let message = match (head.opcode(), &mut self.message) {
            (Opcode::Close | Opcode::PingOrPong, _) if is_short => return Ok(()),
            (Opcode::Continuation, Some(message)) => message,
            (Opcode::First, none @ None) => none.insert(PartialMessage {
                upload: UploadBuffer::start(self.memory.empty_permit(Some(self.client))),
                frames: 0,
                announced_bytes: 0,
            }),
            _ => return Err(CloseReason::Malformed),
        };
        message.frames += 1;
        message.announced_bytes = message.announced_bytes.saturating_add(head.payload_bytes());
        if message.frames > FRAMES_MAX || message.announced_bytes > self.max_message_bytes as u64 {
            return Err(CloseReason::TooLong);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    const MAX: usize = 70_000;

    fn messages(memory: &QuotaPool) -> MessageBuffer {
        MessageBuffer::new(memory.clone(), IpAddr::from([192, 0, 2, 1]).into(), MAX)
    }

    fn head(first: u8, length: u64) -> Vec<u8> {
        let bytes = length.to_be_bytes();
        let length = match length {
            0..126 => vec![0x80 | bytes[7]],
            126..65_536 => [&[0xfe], &bytes[6..]].concat(),
            _ => [&[0xff], &bytes[..]].concat(),
        };
        [&[first], &length[..], b"mask"].concat()
    }

    fn frame(first: u8, length: usize) -> Vec<u8> {
        [head(first, length as u64), vec![0x88; length]].concat()
    }

    fn feed(messages: &mut MessageBuffer, mut input: &[u8]) -> Result<Vec<CompleteMessage>, CloseReason> {
        std::iter::from_fn(|| messages.next_message(&mut input).transpose()).collect()
    }

    #[test]
    fn message_buffer_yields_complete_messages_regardless_of_chunk_boundaries() {
        let first = frame(0x02, 300);
        let ping = frame(0x89, 5);
        let last = frame(0x80, MAX - 300);
        let empty = frame(0x81, 0);
        let close = frame(0x88, 0);
        let stream = [&first[..], &ping, &last, &empty, &close].concat();
        for cut in [1, 3, 13, 4_096, stream.len()] {
            let mut messages = messages(&QuotaPool::new(1 << 20, 1 << 20));
            let pieces = stream.chunks(cut).map(|piece| feed(&mut messages, piece));
            let passed: Vec<_> = pieces.flat_map(|piece| piece.expect("allowed")).collect();
            let expected = [
                CompleteMessage::Control(ping.clone()),
                CompleteMessage::Message([&first[..], &last].concat().into()),
                CompleteMessage::Message(empty.clone().into()),
                CompleteMessage::Control(close.clone()),
            ];
            assert!(passed == expected, "cut every {cut} bytes");
            assert_eq!(messages.deadline(), None);
        }
    }

    #[test]
    fn an_oversized_or_malformed_frame_is_rejected_from_its_header_alone() {
        let empty_parts = frame(0x00, 0).repeat(FRAMES_MAX);
        for (stream, violation) in [
            (head(0x82, MAX as u64 + 1), CloseReason::TooLong),
            (
                [frame(0x02, 1), head(0x80, MAX as u64)].concat(),
                CloseReason::TooLong,
            ),
            (
                [frame(0x02, 1), head(0x80, u64::MAX)].concat(),
                CloseReason::TooLong,
            ),
            ([frame(0x02, 0), empty_parts].concat(), CloseReason::TooLong),
            // A compressed frame (RSV1 set).
            (head(0xc2, 10), CloseReason::Malformed),
            (head(0x89, 126), CloseReason::Malformed),
            (head(0x09, 1), CloseReason::Malformed),
            (head(0x80, 1), CloseReason::Malformed),
            ([frame(0x02, 1), head(0x82, 1)].concat(), CloseReason::Malformed),
        ] {
            let mut messages = messages(&QuotaPool::new(1 << 20, 1 << 20));
            assert_eq!(feed(&mut messages, &stream), Err(violation));
        }
    }

    #[test]
    fn incomplete_messages_from_one_client_share_its_memory_quota() {
        let memory = QuotaPool::new(4_000, 1_000);
        let message = frame(0x82, 600);
        let mut first = messages(&memory);
        assert_eq!(feed(&mut first, &message[..600]), Ok(Vec::new()));
        assert_eq!(
            feed(&mut messages(&memory), &message),
            Err(CloseReason::QuotaExceeded)
        );
        drop(first);
        assert!(feed(&mut messages(&memory), &message).is_ok());
    }
}
