//! The base64 layer of `application/grpc-web-text`.
//!
//! The sender pads the base64 each time it flushes, so padding can appear in the middle of a body.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::{BufMut as _, BytesMut};

/// Characters in the smallest base64 group that decodes on its own.
const QUANTUM: usize = 4;

/// The error for a body that is not valid base64.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the body is not valid base64")]
pub struct InvalidBase64;

/// An incremental base64 decoder.
#[derive(Debug, Default)]
pub struct TextDecoder {
    /// The characters left over after the last complete four-character group.
    pending: Vec<u8>,
}

impl TextDecoder {
    /// Decodes all complete four-character groups into `out`. Groups before an invalid one are still
    /// appended, so the result does not depend on how the body was split.
    ///
    /// # Errors
    /// [`InvalidBase64`] at the first invalid group.
    pub fn push(&mut self, input: &[u8], out: &mut BytesMut) -> Result<(), InvalidBase64> {
        self.pending.extend_from_slice(input);
        let whole = self.pending.len() / QUANTUM * QUANTUM;
        let rest = self.pending.split_off(whole);
        let complete = std::mem::replace(&mut self.pending, rest);
        let mut start = 0;
        for end in (QUANTUM..=whole).step_by(QUANTUM) {
            if end == whole || complete[end - 1] == b'=' {
                decode_part(&complete[start..end], out)?;
                start = end;
            }
        }
        Ok(())
    }

    /// Returns whether the input so far ends on a complete four-character group.
    #[must_use]
    pub fn is_at_boundary(&self) -> bool {
        self.pending.is_empty()
    }
}

/// Decodes a run of complete four-character groups into `out`. Only the last group may be padded. On error,
/// the groups before the invalid one are still appended.
fn decode_part(part: &[u8], out: &mut BytesMut) -> Result<(), InvalidBase64> {
    if let Ok(bytes) = STANDARD.decode(part) {
        out.put_slice(&bytes);
        return Ok(());
    }
    for quantum in part.chunks(QUANTUM) {
        out.put_slice(&STANDARD.decode(quantum).map_err(|_| InvalidBase64)?);
    }
    Ok(())
}

/// Encodes `bytes` as one padded base64 string.
#[must_use]
pub fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode_in_pieces(text: &[u8], piece: usize) -> (Vec<u8>, bool) {
        let mut decoder = TextDecoder::default();
        let mut out = BytesMut::new();
        let fine = text
            .chunks(piece.max(1))
            .all(|input| decoder.push(input, &mut out).is_ok());
        (out.to_vec(), fine && decoder.is_at_boundary())
    }

    #[test]
    fn decoding_continues_after_padding_in_the_middle_of_a_body() {
        assert_eq!(decode_in_pieces(b"QQ==QkM=REVG", 5), (b"ABCDEF".to_vec(), true));
    }

    #[test]
    fn the_decoder_detects_an_incomplete_final_base64_group() {
        assert_eq!(decode_in_pieces(b"QUJDRA", 2), (b"ABC".to_vec(), false));
    }

    proptest::proptest! {
        #[test]
        fn decoding_does_not_depend_on_chunk_boundaries(text in "[A-Za-z0-9+/=]{0,60}", garble in 0u8.., at in 0usize..60, piece in 1usize..9) {
            let mut text = text.into_bytes();
            if let Some(byte) = text.get_mut(at) {
                *byte = garble;
            }
            proptest::prop_assert_eq!(decode_in_pieces(&text, piece), decode_in_pieces(&text, 1000));
        }

        #[test]
        fn separately_encoded_parts_decode_to_their_concatenation(parts in proptest::collection::vec(proptest::collection::vec(0u8.., 0..20), 0..6), piece in 1usize..9) {
            let text: String = parts.iter().map(|part| encode(part)).collect();
            proptest::prop_assert_eq!(decode_in_pieces(text.as_bytes(), piece), (parts.concat(), true));
        }
    }
}
