//! Parses frame boundaries in one direction of a WebSocket (RFC 6455, section 5.2), without buffering or
//! unmasking payloads.

/// The maximum size of a frame header: two fixed bytes, an eight-byte extended length and a four-byte mask.
const HEAD_BYTES_MAX: usize = 14;

/// The kind of a WebSocket frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Opcode {
    /// The first frame of a text or binary message.
    First,
    /// A subsequent frame of a fragmented message.
    Continuation,
    Close,
    PingOrPong,
    /// An undefined opcode, or any frame with an extension (RSV) bit set, such as the one for compression.
    Reserved,
}

/// The complete header of a WebSocket frame.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FrameHead {
    bytes: [u8; HEAD_BYTES_MAX],
}

impl FrameHead {
    /// Returns the header's bytes as they were received.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        let mask_bytes = if self.bytes[1] & 0x80 == 0 { 0 } else { 4 };
        &self.bytes[..2 + self.length_bytes().len() + mask_bytes]
    }

    pub(crate) fn opcode(&self) -> Opcode {
        match self.bytes[0] & 0x7f {
            0 => Opcode::Continuation,
            1 | 2 => Opcode::First,
            8 => Opcode::Close,
            9 | 10 => Opcode::PingOrPong,
            _ => Opcode::Reserved,
        }
    }

    /// Returns whether this is the last frame of its message.
    pub(crate) fn is_final(&self) -> bool {
        self.bytes[0] & 0x80 != 0
    }

    /// Returns the payload length that the header declares.
    pub(crate) fn payload_bytes(&self) -> u64 {
        match self.length_bytes() {
            [] => u64::from(self.bytes[1] & 0x7f),
            bytes => bytes
                .iter()
                .fold(0, |length, byte| (length << 8) | u64::from(*byte)),
        }
    }

    fn length_bytes(&self) -> &[u8] {
        match self.bytes[1] & 0x7f {
            126 => &self.bytes[2..4],
            127 => &self.bytes[2..10],
            _ => &[],
        }
    }
}

/// One item of parser output: a frame's header, or a chunk of its payload.
#[derive(Debug)]
pub(crate) struct FramePart<'a> {
    pub(crate) head: FrameHead,
    /// The payload chunk, or `None` if this piece is the header.
    pub(crate) payload: Option<&'a [u8]>,
    pub(crate) ends_frame: bool,
}

#[derive(Debug)]
enum ParserState {
    Head { received: usize },
    Payload { left: u64 },
}

/// An incremental parser for a stream of WebSocket frames, whose input may be split at any byte.
#[derive(Debug)]
pub(crate) struct FrameParser {
    head: FrameHead,
    state: ParserState,
}

impl FrameParser {
    pub(crate) fn new() -> FrameParser {
        FrameParser {
            head: FrameHead::default(),
            state: ParserState::Head { received: 0 },
        }
    }

    /// Consumes the next header or payload chunk from `input`. Returns `None` when `input` is exhausted.
    pub(crate) fn parse_next<'a>(&mut self, input: &mut &'a [u8]) -> Option<FramePart<'a>> {
        let (payload, left) = match &mut self.state {
            ParserState::Head { received } => {
                // The second byte determines the header's length.
                while *received < 2 || *received < self.head.as_bytes().len() {
                    self.head.bytes[*received] = *input.split_off_first()?;
                    *received += 1;
                }
                (None, self.head.payload_bytes())
            }
            ParserState::Payload { left } => {
                let length = input.len().min(usize::try_from(*left).unwrap_or(usize::MAX));
                let payload = input.split_off(..length).filter(|payload| !payload.is_empty())?;
                (Some(payload), *left - length as u64)
            }
        };
        self.state = match left {
            0 => ParserState::Head { received: 0 },
            left => ParserState::Payload { left },
        };
        Some(FramePart {
            head: self.head,
            payload,
            ends_frame: left == 0,
        })
    }
}

/// Builds a client-to-server Close frame with `code`. The masking key is zero, because only the backend reads
/// the frame.
pub(crate) fn close_frame(code: u16) -> [u8; 8] {
    let [high, low] = code.to_be_bytes();
    [0x88, 0x82, 0, 0, 0, 0, high, low]
}
