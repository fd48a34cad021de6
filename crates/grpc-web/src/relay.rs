//! Forwards the messages of a body as they arrive, and extracts the trailers. Start at `FrameRelay`.
//!
//! Native gRPC and binary gRPC-Web use the same message framing, so a proxy between them need not buffer
//! messages. Only the trailer frame is buffered, up to its size limit.

use bytes::{Buf as _, Bytes, BytesMut};

use crate::{
    FrameError, Trailers,
    frame::{FrameKind, HEADER_BYTES, MAX_TRAILER_BYTES, parse_header},
};

/// A part of a body, as returned by `FrameRelay::next_part`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BodyPart {
    /// Unchanged bytes of one or more messages, possibly partial, including frame headers.
    Messages(Bytes),
    /// The trailers; nothing may follow them.
    Trailers(Trailers),
}

/// Where the next input byte falls in the body's framing.
#[derive(Debug)]
enum FramePosition {
    /// In a frame header, with the number of bytes received. 0 means between two frames.
    Header([u8; HEADER_BYTES], usize),
    /// In a message, with the number of bytes remaining.
    Message(usize),
    /// In the trailers, with the number of bytes remaining.
    Trailers(BytesMut, usize),
    /// After the trailers.
    End,
}

/// Tracks frames without buffering messages. Handles any input, with the same result however the body is
/// split.
///
/// After an error, do not forward the rest of the body.
#[derive(Debug)]
pub struct FrameRelay {
    max_message_bytes: usize,
    state: FramePosition,
}

impl FrameRelay {
    /// Creates a relay that rejects a message over `max_message_bytes` before forwarding any of its payload.
    /// Compressed messages are forwarded; the receiver decides whether to accept them.
    #[must_use]
    pub fn new(max_message_bytes: usize) -> FrameRelay {
        FrameRelay {
            max_message_bytes,
            state: FramePosition::Header([0; HEADER_BYTES], 0),
        }
    }

    /// Returns whether every frame so far is complete, so that the body may end here.
    #[must_use]
    pub fn is_between_frames(&self) -> bool {
        matches!(self.state, FramePosition::Header(_, 0) | FramePosition::End)
    }

    /// Returns whether the trailers have been received.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        matches!(self.state, FramePosition::End)
    }

    /// Takes the next piece from the front of `input`, or returns `None` once `input` is exhausted.
    ///
    /// # Errors
    /// [`FrameError`] at the first frame that cannot be forwarded.
    pub fn next_part(&mut self, input: &mut Bytes) -> Result<Option<BodyPart>, FrameError> {
        let passed = self.scan_message_bytes(input)?;
        if passed > 0 {
            return Ok(Some(BodyPart::Messages(input.split_to(passed))));
        }
        self.read_trailers(input)
    }

    /// Advances the parser over the leading bytes of `input` that belong to message frames, and returns their
    /// count.
    fn scan_message_bytes(&mut self, input: &[u8]) -> Result<usize, FrameError> {
        let mut passed = 0;
        while let Some(next) = input.get(passed) {
            match &mut self.state {
                FramePosition::Header(header, have) => {
                    header[*have] = *next;
                    if *have == 0 && FrameKind::from_flags(*next)? == FrameKind::Trailers {
                        header[0] = 0;
                        self.state = FramePosition::Trailers(BytesMut::new(), HEADER_BYTES);
                        break;
                    }
                    passed += 1;
                    *have += 1;
                    if *have == HEADER_BYTES {
                        let (_, length) = parse_header(*header, self.max_message_bytes)?;
                        self.state = if length == 0 {
                            FramePosition::Header([0; HEADER_BYTES], 0)
                        } else {
                            FramePosition::Message(length)
                        };
                    }
                }
                FramePosition::Message(rest) => {
                    let part = (*rest).min(input.len() - passed);
                    passed += part;
                    *rest -= part;
                    if *rest == 0 {
                        self.state = FramePosition::Header([0; HEADER_BYTES], 0);
                    }
                }
                FramePosition::Trailers(..) => break,
                FramePosition::End => return Err(FrameError::AfterTrailers),
            }
        }
        Ok(passed)
    }

    /// Buffers the trailer frame, and returns the trailers when it is complete.
    fn read_trailers(&mut self, input: &mut Bytes) -> Result<Option<BodyPart>, FrameError> {
        let FramePosition::Trailers(held, rest) = &mut self.state else {
            return Ok(None);
        };
        loop {
            let part = (*rest).min(input.len());
            held.extend_from_slice(&input[..part]);
            input.advance(part);
            *rest -= part;
            if *rest > 0 {
                return Ok(None);
            }
            let header = *held
                .first_chunk::<HEADER_BYTES>()
                .expect("the header is held first");
            let (_, length) = parse_header(header, MAX_TRAILER_BYTES)?;
            if held.len() == HEADER_BYTES + length {
                let trailers = Trailers::decode(&held[HEADER_BYTES..]);
                self.state = FramePosition::End;
                return Ok(Some(BodyPart::Trailers(trailers)));
            }
            *rest = length;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Encoding, Frame, FrameDecoder, Status, frame};

    const MAX: usize = 40;

    /// Relays `body` in chunks. Returns the forwarded bytes, the trailers and the final result.
    fn relay(body: &[u8], piece: usize) -> (Vec<u8>, Option<Trailers>, Result<bool, FrameError>) {
        let mut relay = FrameRelay::new(MAX);
        let mut passed = Vec::new();
        let mut trailers = None;
        for part in body.chunks(piece.max(1)) {
            let mut input = Bytes::copy_from_slice(part);
            loop {
                match relay.next_part(&mut input) {
                    Ok(Some(BodyPart::Messages(bytes))) => passed.extend_from_slice(&bytes),
                    Ok(Some(BodyPart::Trailers(found))) => trailers = Some(found),
                    Ok(None) => break,
                    Err(error) => return (passed, trailers, Err(error)),
                }
            }
            assert!(input.is_empty());
        }
        (passed, trailers, Ok(relay.is_between_frames()))
    }

    fn body(messages: &[Vec<u8>], status: &Status) -> (Vec<u8>, Vec<u8>) {
        let mut out = BytesMut::new();
        for message in messages {
            frame::put_encoded_message(&mut out, message);
        }
        let before = out.to_vec();
        frame::put_trailers(&mut out, &Trailers::from_status(status));
        (before, out.to_vec())
    }

    #[test]
    fn the_relay_forwards_compressed_messages_and_rejects_unknown_flags() {
        assert_eq!(
            relay(&[1, 0, 0, 0, 1, 7], 2),
            (vec![1, 0, 0, 0, 1, 7], None, Ok(true))
        );
        assert_eq!(relay(&[2, 0, 0, 0, 0], 5).2, Err(FrameError::UnknownFlags(2)));
        assert_eq!(relay(&[0x81, 0, 0, 0, 0], 5).2, Err(FrameError::Compressed));
    }

    #[test]
    fn the_relay_rejects_oversized_messages_and_trailers_from_the_frame_header() {
        let at_bound = [&[0, 0, 0, 0, 40][..], &[7; 40]].concat();
        assert_eq!(relay(&at_bound, 7), (at_bound.clone(), None, Ok(true)));
        let (passed, _, end) = relay(&[&[0, 0, 0, 0, 41][..], &[7; 41]].concat(), 50);
        assert_eq!(
            (passed.len(), end),
            (0, Err(FrameError::TooLong { length: 41, max: 40 }))
        );
        let trailers = [0x80, 0, 1, 0, 1];
        assert!(matches!(
            relay(&trailers, 5).2,
            Err(FrameError::TooLong { length: 65_537, .. })
        ));
    }

    #[test]
    fn the_relay_rejects_data_after_the_trailers() {
        let (_, mut whole) = body(&[], &Status::ok());
        whole.push(0);
        assert_eq!(relay(&whole, 100).2, Err(FrameError::AfterTrailers));
    }

    proptest! {
        #[test]
        fn the_relay_forwards_messages_unchanged_and_extracts_the_trailers(
            messages in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..MAX), 0..6),
            text in ".{0,20}",
            piece in 1usize..60,
        ) {
            let status = Status::aborted(text);
            let (before, whole) = body(&messages, &status);
            let (passed, trailers, end) = relay(&whole, piece);
            prop_assert_eq!(passed, before);
            prop_assert_eq!(trailers.and_then(|trailers| trailers.status()), Some(status));
            prop_assert_eq!(end, Ok(true));
        }

        #[test]
        fn the_relay_agrees_with_the_frame_decoder_regardless_of_chunk_boundaries(
            body in proptest::collection::vec(prop_oneof![3 => 0u8..6, 1 => Just(0x80u8), 1 => any::<u8>()], 0..80),
            piece in 1usize..9,
        ) {
            let by_piece = relay(&body, piece);
            let byte_by_byte = relay(&body, 1);
            prop_assert_eq!(&by_piece.1, &byte_by_byte.1);
            prop_assert_eq!(by_piece.2, byte_by_byte.2);
            let mut decoder = FrameDecoder::new(Encoding::Binary, MAX);
            decoder.push(&body);
            let mut trailers = None;
            let error = loop {
                match decoder.next_frame() {
                    Ok(Some(Frame::Trailers(found))) => trailers = Some(found),
                    Ok(Some(Frame::Message(_))) => {}
                    Ok(None) => break None,
                    Err(error) => break Some(error),
                }
            };
            match error {
                // The decoder rejects compressed messages, but the relay forwards them.
                Some(FrameError::Compressed) => {}
                Some(error) => prop_assert_eq!(by_piece.2, Err(error)),
                // The relay can reject a flag byte before the decoder has the whole header.
                None => {
                    prop_assert_eq!(by_piece.1, trailers);
                    if let Ok(between) = by_piece.2 {
                        prop_assert_eq!(between, decoder.finish().is_ok());
                    }
                }
            }
        }
    }
}
