//! The percent encoding of `grpc-message`.

use percent_encoding::{percent_decode_str, percent_encode_byte};

/// Encodes a `grpc-message`: `%` and all bytes outside printable ASCII become `%XX`. So does a leading or
/// trailing space, because header parsers trim it.
///
/// Truncates the output to `max_bytes` at a character boundary.
pub(crate) fn encode(message: &str, max_bytes: usize) -> String {
    let mut out = String::with_capacity(message.len().min(max_bytes));
    for (at, character) in message.char_indices() {
        let is_at_an_end = at == 0 || at + character.len_utf8() == message.len();
        let is_plain = match character {
            ' ' => !is_at_an_end,
            '!'..='~' => character != '%',
            _ => false,
        };
        let bytes = if is_plain { 1 } else { 3 * character.len_utf8() };
        if out.len() + bytes > max_bytes {
            break;
        }
        if is_plain {
            out.push(character);
        } else {
            out.extend(
                character
                    .encode_utf8(&mut [0; 4])
                    .bytes()
                    .map(percent_encode_byte),
            );
        }
    }
    out
}

/// Decodes a `grpc-message`. Keeps invalid escapes and replaces invalid UTF-8, because a malformed message
/// must not hide the status code.
pub(crate) fn decode(header: &str) -> String {
    percent_decode_str(header).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encode_escapes_line_breaks_percent_signs_and_non_ascii_characters() {
        assert_eq!(
            encode("50 %\r\ngrpc-status:0 é", 100),
            "50 %25%0D%0Agrpc-status:0 %C3%A9"
        );
    }

    #[test]
    fn encode_escapes_only_leading_and_trailing_spaces() {
        assert_eq!(encode(" a b ", 100), "%20a b%20");
        assert_eq!(encode(" ", 100), "%20");
    }

    #[test]
    fn encode_truncates_at_a_character_boundary() {
        assert_eq!(encode("aéb", 7), "a%C3%A9");
        assert_eq!(encode("aéb", 6), "a");
        assert_eq!(encode("aéb", 0), "");
    }

    #[test]
    fn decode_keeps_invalid_escapes_and_replaces_invalid_utf8() {
        assert_eq!(decode("100% of %zz and %4"), "100% of %zz and %4");
        assert_eq!(decode("%c3%A9%ff"), "é\u{fffd}");
    }

    proptest::proptest! {
        #[test]
        fn any_message_encodes_to_printable_ascii_and_round_trips(message in ".*") {
            let encoded = encode(&message, usize::MAX);
            proptest::prop_assert!(encoded.bytes().all(|byte| matches!(byte, b' '..=b'~')));
            proptest::prop_assert_eq!(encoded.trim(), &encoded);
            proptest::prop_assert_eq!(decode(&encoded), message);
        }

        #[test]
        fn a_truncated_message_fits_the_limit_and_is_a_prefix_of_the_original(message in ".*", max_bytes in 0usize..60) {
            let encoded = encode(&message, max_bytes);
            proptest::prop_assert!(encoded.len() <= max_bytes);
            proptest::prop_assert!(message.starts_with(&decode(&encoded)));
        }
    }
}
