use conclave_conversation::binding::{FramingError, TopicContent, TopicKeys};
use conclave_conversation::test_support::{Agent, Conversation};
use conclave_conversation::values::ActionHash;
use conclave_crypto::identifiers::MessageId;
use conclave_crypto::signed_message::{BODY_BYTES_MAX, EncodedSignedMessage, SignedMessage};
use conclave_crypto::wire_version::WIRE_VERSION;
use proptest::prelude::*;

fn message(body_length: usize) -> EncodedSignedMessage {
    let agent = Agent::new(0);
    let id = MessageId::from_bytes([1; 16]);
    SignedMessage::sign(
        &agent.card,
        &agent.key,
        &[agent.id()],
        id,
        &vec![7; body_length],
        WIRE_VERSION,
    )
    .unwrap()
    .into_encoded()
}

fn keys() -> TopicKeys {
    Conversation::new(2).keys()
}

fn seal(message: &EncodedSignedMessage) -> Vec<u8> {
    keys().seal(&message.to_canonical_bytes())
}

#[test]
fn a_frame_is_an_mls_private_message_with_everything_but_group_and_ciphertext_fixed() {
    let message = message(10);
    let frame = seal(&message);
    let ciphertext = &frame[34..];
    let mut expected = vec![0, 1, 0, 2, 16];
    expected.extend(keys().topic().group_id());
    expected.extend([0; 8]);
    expected.extend([1, 0, 0]);
    expected.extend([0x40 | (ciphertext.len() >> 8) as u8, ciphertext.len() as u8]);
    expected.extend(ciphertext);
    assert_eq!(frame, expected);
}

#[test]
fn short_and_long_messages_read_back_from_their_frames() {
    for body_length in [0, 100, 12_000, 13_000, BODY_BYTES_MAX] {
        let message = message(body_length);
        let frame = seal(&message);
        assert_eq!(
            TopicContent::parse(&keys().open(&frame).unwrap()),
            Ok(TopicContent::Message(message))
        );
    }
}

#[test]
fn any_other_framing_of_a_message_is_refused() {
    let message = message(10);
    let frame = seal(&message);
    let header = 32;
    let mut longer_header = frame[..header].to_vec();
    longer_header.extend([0x80, 0, frame[header] & 0x3f, frame[header + 1]]);
    longer_header.extend(&frame[header + 2..]);
    assert_eq!(keys().open(&longer_header), Err(FramingError::Length));
    assert_eq!(
        keys().open(&[frame.as_slice(), &[0]].concat()),
        Err(FramingError::Length)
    );
    assert_eq!(keys().open(&frame[..header]), Err(FramingError::Length));
    let elsewhere = Conversation::new(3).keys();
    assert_eq!(elsewhere.open(&frame), Err(FramingError::Prefix));
    assert_eq!(keys().open(b""), Err(FramingError::Prefix));
}

#[test]
fn short_contents_have_one_size_and_only_equal_ones_share_a_nonce() {
    let keys = keys();
    let (yes, no) = (keys.seal(b"yes"), keys.seal(b"no"));
    assert_eq!(yes, keys.seal(b"yes"));
    assert_ne!(keys.nonce_of(&yes), keys.nonce_of(&no));
    assert_eq!(yes.len(), no.len());
    assert_eq!(keys.seal(&[1; 252]).len(), yes.len());
    assert_eq!(keys.seal(&[1; 253]).len(), yes.len() + 256);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn a_changed_byte_is_refused(place: prop::sample::Index, other in 1..=255_u8) {
        let evidence = Conversation::new(2).action_signature(0, ActionHash::from_bytes([1; 32]));
        let mut frame = seal(evidence.encoded());
        let place = place.index(frame.len());
        frame[place] ^= other;
        prop_assert!(keys().open(&frame).is_err());
    }

    #[test]
    fn any_bytes_are_parsed_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..64), keep in 0..40_usize) {
        let frame = seal(&message(1));
        let mixed = [&frame[..keep], bytes.as_slice()].concat();
        prop_assert!(keys().open(&mixed).is_err());
    }
}
