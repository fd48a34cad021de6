//! Tests publish signatures against the published test vectors, and against inputs that a lenient verifier
//! would accept.

use ed25519_dalek::Verifier as _;

use super::*;
use crate::topic::TopicKind;

fn bytes(hexadecimal: &str) -> Bytes {
    hex::decode(hexadecimal).expect("hexadecimal").into()
}

fn topic(kind: TopicKind, identifier: &[u8]) -> Topic {
    Topic::from_identifier(kind, identifier).expect("well formed")
}

/// Returns the topic and group message of the published test vector. The message's data is not valid MLS.
fn message() -> (Topic, GroupMessage) {
    let group_id = bytes("adcd82c18eff50a10a0e2415f220bc569e51a793dfe52b74a161a292f10aec44");
    let message = GroupMessage {
        data: (0..100u8)
            .map(|index| index.wrapping_mul(7).wrapping_add(3))
            .collect(),
        sender_hmac: (0x50..=0x6f).collect(),
        should_push: true,
        signature: bytes(
            "a07b0f95e2328494bb7360801633a95481b743560ef2e77c0b70152c1f53bf4c\
             5c2b83511c41f125b6869f94c4d257f79572707a800531771ffbf51b1fcbbc0d",
        ),
    };
    (topic(TopicKind::GroupMessage, &group_id), message)
}

/// Returns the sealed commit-log entry of the published test vector.
fn entry() -> SealedCommitLogEntry {
    SealedCommitLogEntry {
        commit_log_id: bytes("499feb6271ade551635d4f6345e791577a11c12f23772eb2c4cd6aeb4924029a"),
        nonce: bytes("bf001d8270aea5a657557275"),
        ciphertext: bytes(
            "19884f3398b81670acfba8cbb57a23904ba590a8f67c2f0e16e07e8cda6c0954\
             844ff2b94ddae6ca0bec41ee91f02ac8ebe2dce75647243793436bbbb31d51b1\
             dca38e475a102a550fa49e6a18eb903f837be6a1a22a390c31510d0cda56ce83\
             1935a7cc20371cec6d5627a62039f345e0eca39acc52ab23c0847849182c",
        ),
        signature: bytes(
            "648be03601e1668dae1ca6a84035e37d5d20e7256655c4585b62b64f314f0335\
             e19c405eaf1fdad959ca1cf749df31ffd2bd43cb6ffef1b2bf77e39206e62e0f",
        ),
    }
}

fn verify_message(topic: Topic, message: &GroupMessage) -> Result<(), InvalidSignature> {
    PublishSignature::from_message(topic, message)
        .expect("well formed")
        .verify()
}

fn verify_entry(entry: &SealedCommitLogEntry) -> Result<(), InvalidSignature> {
    let topic = topic(TopicKind::CommitLog, &entry.commit_log_id);
    PublishSignature::from_entry(topic, entry)
        .expect("well formed")
        .verify()
}

fn flip(field: &mut Bytes) {
    let mut changed = field.to_vec();
    changed[0] ^= 1;
    *field = changed.into();
}

#[test]
fn the_signatures_in_the_published_test_vectors_verify() {
    let (topic, message) = message();
    assert_eq!(verify_message(topic, &message), Ok(()));
    assert_eq!(verify_entry(&entry()), Ok(()));
}

#[test]
fn a_signature_covers_every_field_and_the_topic_kind() {
    let changes: [fn(&mut GroupMessage); 5] = [
        |message| flip(&mut message.data),
        |message| flip(&mut message.sender_hmac),
        |message| message.should_push = false,
        |message| flip(&mut message.signature),
        |message| {
            message.sender_hmac = [&message.data.split_off(99)[..], &message.sender_hmac]
                .concat()
                .into()
        },
    ];
    for change in changes {
        let (topic, mut message) = message();
        change(&mut message);
        assert_eq!(verify_message(topic, &message), Err(InvalidSignature::Signature));
    }
    let changes: [fn(&mut SealedCommitLogEntry); 4] = [
        |entry| flip(&mut entry.nonce),
        |entry| flip(&mut entry.ciphertext),
        |entry| flip(&mut entry.signature),
        |entry| entry.commit_log_id = message().0.identifier().to_vec().into(),
    ];
    for change in changes {
        let mut entry = entry();
        change(&mut entry);
        assert_eq!(verify_entry(&entry), Err(InvalidSignature::Signature));
    }
    let (own, message) = message();
    let other = topic(TopicKind::CommitLog, own.identifier());
    assert_eq!(verify_message(other, &message), Err(InvalidSignature::Signature));
}

#[test]
fn a_signature_with_the_group_order_added_to_s_is_rejected() {
    let order = bytes("edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010");
    let (topic, mut message) = message();
    let mut signature = message.signature.to_vec();
    let mut carry = 0;
    for (byte, added) in signature[32..].iter_mut().zip(order) {
        let [high, low] = (u16::from(*byte) + u16::from(added) + carry).to_be_bytes();
        (*byte, carry) = (low, high.into());
    }
    message.signature = signature.into();
    assert_eq!(verify_message(topic, &message), Err(InvalidSignature::Signature));
}

#[test]
fn verify_rejects_a_small_order_key_that_a_lenient_verifier_accepts() {
    let mut neutral = [0; 32];
    neutral[0] = 1;
    let message = GroupMessage {
        signature: [neutral, [0; 32]].concat().into(),
        ..message().1
    };
    let forged = PublishSignature::from_message(topic(TopicKind::GroupMessage, &neutral), &message)
        .expect("well formed");
    let lenient = VerifyingKey::from_bytes(&neutral).expect("a point");
    assert!(lenient.verify(&forged.signed_bytes(), &forged.signature).is_ok());
    assert_eq!(forged.verify(), Err(InvalidSignature::Key));
}

#[test]
fn only_the_canonical_encoding_of_a_key_is_accepted() {
    // The point with y = 3 is on the curve, and 2^255 - 19 + 3 is its non-canonical encoding.
    let mut canonical = [0; 32];
    let mut other = [0xff; 32];
    (canonical[0], other[0], other[31]) = (3, 0xed + 3, 0x7f);
    assert!(VerifyingKey::from_bytes(&other).is_ok_and(|key| !key.is_weak()));
    assert!(parse_key(canonical).is_some());
    assert_eq!(parse_key(other), None);
}
