use conclave_conversation::binding::{FramingError, RetentionEpoch, TopicKeys};
use conclave_conversation::test_support::Conversation;
use conclave_crypto::signed_message::SIGNED_MESSAGE_BYTES_MAX;
use proptest::prelude::*;

fn keys() -> TopicKeys {
    Conversation::new(2).keys()
}

fn seal(length: usize) -> Vec<u8> {
    keys().seal(RetentionEpoch::NONE, &vec![7; length])
}

#[test]
fn a_frame_has_the_byte_layout_of_an_mls_private_message() {
    let frame = keys().seal(RetentionEpoch::for_post(257), &[7; 10]);
    let ciphertext = &frame[34..];
    let mut expected = vec![0, 1, 0, 2, 16];
    expected.extend(keys().topic().group_id());
    expected.extend([0, 0, 0, 0, 0, 0, 1, 2]);
    expected.extend([1, 0, 0]);
    expected.extend([0x40 | (ciphertext.len() >> 8) as u8, ciphertext.len() as u8]);
    expected.extend(ciphertext);
    assert_eq!(frame, expected);
}

#[test]
fn short_and_long_contents_round_trip_through_seal_and_open() {
    for length in [0, 100, 16_000, 17_000, SIGNED_MESSAGE_BYTES_MAX] {
        assert_eq!(keys().open(&seal(length)), Ok(vec![7; length]));
    }
}

#[test]
fn a_frame_opens_for_any_retention_epoch_and_the_nonce_differs_per_epoch() {
    let keys = keys();
    let frames = [
        RetentionEpoch::NONE,
        RetentionEpoch::GENESIS,
        RetentionEpoch::for_post(u64::MAX),
    ]
    .map(|epoch| keys.seal(epoch, b"yes"));
    for (index, frame) in frames.iter().enumerate() {
        assert_eq!(keys.open(frame), Ok(b"yes".to_vec()));
        assert_ne!(
            keys.read_nonce(frame),
            keys.read_nonce(&frames[(index + 1) % frames.len()])
        );
    }
}

#[test]
fn open_rejects_a_frame_with_a_wrong_length_or_prefix() {
    let frame = seal(10);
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
fn short_contents_are_padded_to_one_size_and_only_equal_contents_share_a_nonce() {
    let keys = keys();
    let yes = keys.seal(RetentionEpoch::NONE, b"yes");
    let no = keys.seal(RetentionEpoch::NONE, b"no");
    assert_eq!(yes, keys.seal(RetentionEpoch::NONE, b"yes"));
    assert_ne!(keys.read_nonce(&yes), keys.read_nonce(&no));
    assert_eq!(yes.len(), no.len());
    assert_eq!(keys.seal(RetentionEpoch::NONE, &[1; 252]).len(), yes.len());
    assert_eq!(keys.seal(RetentionEpoch::NONE, &[1; 253]).len(), yes.len() + 256);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn open_rejects_a_frame_with_any_byte_changed(place: prop::sample::Index, other in 1..=255_u8) {
        let mut frame = seal(500);
        let place = place.index(frame.len());
        frame[place] ^= other;
        prop_assert!(keys().open(&frame).is_err());
    }

    #[test]
    fn open_rejects_random_bytes_after_a_valid_frame_prefix(bytes in proptest::collection::vec(any::<u8>(), 0..64), keep in 0..40_usize) {
        let frame = seal(1);
        let mixed = [&frame[..keep], bytes.as_slice()].concat();
        prop_assert!(keys().open(&mixed).is_err());
    }
}
