//! Packs an outer message into fewer bytes, and rebuilds its exact text (decision 0032).
//!
//! A message's ciphertext is wrapped in base64url three times, which makes it 2.4 times as long. The packed
//! form is:
//!
//! | bytes | content |
//! | - | - |
//! | 1 | `0x80` |
//! | 2 + n, three times | a big-endian length, and one of the [`LAYERS`] with an empty base64url string |
//! | the rest | the ciphertext |

use conclave_crypto::base64url;
use conclave_crypto::signed_message::SIGNED_MESSAGE_BYTES_MAX;

use super::cipher::take_array;

/// The first byte of a packed message.
const PACKED: u8 = 0x80;

/// The text that precedes the base64url string in each layer, outermost first: the JWS, its payload, and the
/// sealed body.
const LAYERS: [&[u8]; 3] = [b"{\"payload\":\"", b",\"body\":\"", b"{\"ciphertext\":\""];

/// Returns the packed form of an outer message, or `None` if its body is not a sealed body.
pub(super) fn pack(content: &[u8]) -> Option<Vec<u8>> {
    if !content.starts_with(LAYERS[0]) {
        return None;
    }
    let mut packed = vec![PACKED];
    let mut layer = content.to_vec();
    for marker in LAYERS {
        let (before, rest) = split_after(&layer, marker)?;
        let rest = str::from_utf8(rest).ok()?;
        let (encoded, after) = rest.split_at(rest.find('"')?);
        packed.extend(u16::try_from(before.len() + after.len()).ok()?.to_be_bytes());
        packed.extend_from_slice(before);
        packed.extend_from_slice(after.as_bytes());
        layer = base64url::decode(encoded).ok()?;
    }
    packed.append(&mut layer);
    Some(packed)
}

/// Reverses [`pack`]. Returns `None` if the form is malformed, or if the rebuilt text would exceed the size
/// limit of a signed message.
pub(super) fn unpack(form: &[u8]) -> Option<Vec<u8>> {
    unpack_layers(form.strip_prefix(&[PACKED])?, &LAYERS).filter(|text| text.starts_with(LAYERS[0]))
}

fn unpack_layers(mut packed: &[u8], layers: &[&[u8]]) -> Option<Vec<u8>> {
    let Some((marker, inner_layers)) = layers.split_first() else {
        return Some(packed.to_vec());
    };
    let length = u16::from_be_bytes(take_array(&mut packed)?);
    let (layer, inner) = packed.split_at_checked(length.into())?;
    let (before, after) = split_after(layer, marker)?;
    // The base64url string must be empty here, or the same text would have several packed forms.
    if !str::from_utf8(after).ok()?.starts_with('"') {
        return None;
    }
    let inner = unpack_layers(inner, inner_layers)?;
    let fits = layer.len() + base64url::encoded_length(inner.len()) <= SIGNED_MESSAGE_BYTES_MAX;
    fits.then(|| [before, base64url::encode(&inner).as_bytes(), after].concat())
}

/// Splits `text` after the first `marker`.
fn split_after<'a>(text: &'a [u8], marker: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let start = text.windows(marker.len()).position(|window| window == marker)?;
    Some(text.split_at(start + marker.len()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn message(ciphertext: &[u8]) -> Vec<u8> {
        let body = format!(r#"{{"ciphertext":"{}"}}"#, base64url::encode(ciphertext));
        let payload = format!(r#"{{"a":1,"body":"{}"}}"#, base64url::encode(body.as_bytes()));
        format!(r#"{{"payload":"{}"}}"#, base64url::encode(payload.as_bytes())).into_bytes()
    }

    #[test]
    fn pack_outputs_the_three_json_layers_followed_by_the_raw_ciphertext() {
        let expected =
            b"\x80\0\x0e{\"payload\":\"\"}\0\x11{\"a\":1,\"body\":\"\"}\0\x11{\"ciphertext\":\"\"}\xff\"";
        assert_eq!(pack(&message(b"\xff\"")).unwrap(), expected);
    }

    #[test]
    fn unpack_rejects_input_that_would_expand_beyond_the_message_size_limit() {
        let packed = pack(&message(&vec![0; SIGNED_MESSAGE_BYTES_MAX / 2])).unwrap();
        assert_eq!(unpack(&packed), None);
    }

    proptest! {
        #[test]
        fn pack_and_unpack_round_trip(ciphertext: Vec<u8>) {
            let message = message(&ciphertext);
            prop_assert_eq!(unpack(&pack(&message).unwrap()), Some(message));
        }

        #[test]
        fn unpack_accepts_only_the_canonical_packed_form(index in 1..56_usize, byte: u8, length in 50..60_usize) {
            let mut packed = pack(&message(b"abc")).unwrap();
            packed[index] = byte;
            packed.truncate(length);
            if let Some(text) = unpack(&packed) {
                prop_assert_eq!(pack(&text), Some(packed));
            }
        }
    }
}
