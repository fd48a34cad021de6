//! Tests each row of the contract's admission table, the stored encoding, and the metadata derived from a
//! payload.

use conclave_proto::xmtp::{
    backend::v1::{ClientEnvelope, KeyPackage, welcome_message},
    identity::associations::RecoverableEd25519Signature,
};
use proptest::prelude::*;

use super::*;
use crate::key_package::builder::{TestKeyPackage, encode_lifetime};

const GROUP_ID: [u8; 16] = [0x11; 16];

/// Builds a PrivateMessage. `group_id` and `ciphertext` must each be shorter than 64 bytes.
fn private_message(group_id: &[u8], content_type: u8, ciphertext: &[u8]) -> Bytes {
    let length = |bytes: &[u8]| u8::try_from(bytes.len()).expect("short");
    let mut data = vec![0, 1, 0, 2, length(group_id)];
    data.extend(group_id);
    data.extend([0, 0, 0, 0, 0, 0, 0, 0, content_type, 0]);
    data.extend([1, b's', length(ciphertext)]);
    data.extend(ciphertext);
    data.into()
}

fn group_message(data: Bytes) -> ClientEnvelope {
    let message = GroupMessage {
        data,
        sender_hmac: Bytes::from_static(b"hmac"),
        should_push: true,
        signature: Bytes::new(),
    };
    ClientEnvelope {
        payload: Some(Payload::GroupMessage(message)),
    }
}

fn welcome(version: Option<Version>) -> ClientEnvelope {
    ClientEnvelope {
        payload: Some(Payload::WelcomeMessage(WelcomeMessage { version })),
    }
}

fn commit_log_entry(serialized: Vec<u8>) -> ClientEnvelope {
    let entry = CommitLogEntry {
        serialized_commit_log_entry: serialized.into(),
        signature: None,
    };
    ClientEnvelope {
        payload: Some(Payload::CommitLogEntry(entry)),
    }
}

fn key_package(serialized: Bytes) -> ClientEnvelope {
    let package = KeyPackage {
        key_package_tls_serialized: serialized,
    };
    ClientEnvelope {
        payload: Some(Payload::KeyPackage(package)),
    }
}

fn identity_update(inbox_id: &str) -> ClientEnvelope {
    let update = IdentityUpdate {
        inbox_id: inbox_id.to_owned(),
        ..IdentityUpdate::default()
    };
    ClientEnvelope {
        payload: Some(Payload::IdentityUpdate(update)),
    }
}

fn admit(envelope: &ClientEnvelope) -> Result<AdmittedEnvelope, AdmissionError> {
    admit_bytes(&envelope.encode_to_vec(), WireFormatEditions::Both)
}

fn admit_bytes(encoded: &[u8], editions: WireFormatEditions) -> Result<AdmittedEnvelope, AdmissionError> {
    AdmittedEnvelope::from_decoded(
        &DecodedEnvelope::from_bytes(encoded.to_vec().into(), editions).expect("decodes"),
    )
}

fn assert_malformed(envelope: &ClientEnvelope) {
    match admit(envelope) {
        Err(rejected) => assert_eq!(rejected.reason(), Reason::MalformedPayload),
        Ok(admitted) => panic!("{admitted:?}"),
    }
}

// API-212, API-230
#[test]
fn a_group_message_goes_to_its_group_topic_and_commits_and_proposals_never_expire() {
    for (content_type, is_commit_or_proposal, retention) in [
        (1, false, Retention::GroupMessage),
        (2, true, Retention::Exempt),
        (3, true, Retention::Exempt),
    ] {
        let admitted =
            admit(&group_message(private_message(&GROUP_ID, content_type, b"x"))).expect("admitted");
        assert_eq!(admitted.topic().as_bytes(), [&[0][..], &GROUP_ID].concat());
        assert_eq!(admitted.is_commit_or_proposal(), is_commit_or_proposal);
        assert_eq!(admitted.retention(), retention);
    }
}

// API-230
#[test]
fn a_truncated_group_message_is_rejected_as_malformed() {
    let data = private_message(&GROUP_ID, 1, b"ciphertext");
    for length in 0..data.len() {
        assert_malformed(&group_message(data.slice(..length)));
    }
}

// API-230
#[test]
fn trailing_bytes_after_the_mls_message_are_accepted_and_stored() {
    let data = Bytes::from([&private_message(&GROUP_ID, 1, b"x")[..], b"trailing"].concat());
    let admitted = admit(&group_message(data.clone())).expect("admitted");
    let stored = ClientEnvelope::decode(admitted.stored_bytes().clone()).expect("decodes");
    assert_eq!(stored, group_message(data));
}

// API-230
#[test]
fn a_group_id_of_invalid_length_is_rejected_as_malformed() {
    for length in [0, 15, 17, 31, 33] {
        assert_malformed(&group_message(private_message(&vec![1; length], 1, b"x")));
    }
}

// API-212, API-230
#[test]
fn both_welcome_versions_are_admitted_to_the_installation_topic() {
    let key = Bytes::from(vec![7; 32]);
    let v1 = welcome_message::V1 {
        installation_key: key.clone(),
        wrapper_algorithm: 99,
        ..welcome_message::V1::default()
    };
    let pointer = welcome_message::WelcomePointer {
        installation_key: key.clone(),
        wrapper_algorithm: 1,
        ..welcome_message::WelcomePointer::default()
    };
    for version in [Version::V1(v1), Version::WelcomePointer(pointer)] {
        let envelope = welcome(Some(version));
        let admitted = admit(&envelope).expect("admitted");
        assert_eq!(admitted.topic().as_bytes(), [&[1][..], &key].concat());
        assert_eq!(
            (admitted.is_commit_or_proposal(), admitted.retention()),
            (false, Retention::Welcome)
        );
        assert_eq!(
            ClientEnvelope::decode(admitted.stored_bytes().clone()),
            Ok(envelope)
        );
    }
}

// API-230
#[test]
fn a_welcome_with_no_version_or_an_invalid_key_length_is_rejected_as_malformed() {
    assert_malformed(&welcome(None));
    for length in [0, 31, 33] {
        let installation_key = Bytes::from(vec![7; length]);
        assert_malformed(&welcome(Some(Version::V1(welcome_message::V1 {
            installation_key: installation_key.clone(),
            ..welcome_message::V1::default()
        }))));
        assert_malformed(&welcome(Some(Version::WelcomePointer(
            welcome_message::WelcomePointer {
                installation_key,
                ..welcome_message::WelcomePointer::default()
            },
        ))));
    }
}

// API-212, API-230
#[test]
fn a_commit_log_entry_is_admitted_unchanged_to_its_group_topic_and_never_expires() {
    let plaintext = PlaintextCommitLogEntry {
        group_id: Bytes::copy_from_slice(&GROUP_ID),
        commit_result: 77,
        ..PlaintextCommitLogEntry::default()
    };
    // A commit-log entry is stored as received, even with unknown fields or a malformed signature.
    let serialized = [plaintext.encode_to_vec(), vec![0xfa, 0x01, 0x01, 0xff]].concat();
    let mut envelope = commit_log_entry(serialized);
    if let Some(Payload::CommitLogEntry(entry)) = &mut envelope.payload {
        entry.signature = Some(RecoverableEd25519Signature {
            bytes: Bytes::from_static(b"short"),
            public_key: Bytes::new(),
        });
    }
    let admitted = admit(&envelope).expect("admitted");
    assert_eq!(admitted.topic().as_bytes(), [&[4][..], &GROUP_ID].concat());
    assert_eq!(
        (admitted.is_commit_or_proposal(), admitted.retention()),
        (false, Retention::Exempt)
    );
    assert_eq!(
        ClientEnvelope::decode(admitted.stored_bytes().clone()),
        Ok(envelope)
    );
}

// API-230
#[test]
fn a_commit_log_entry_that_is_undecodable_or_lacks_a_valid_group_id_is_rejected() {
    assert_malformed(&commit_log_entry(vec![]));
    assert_malformed(&commit_log_entry(vec![0x0a, 16, 1]));
    let short = PlaintextCommitLogEntry {
        group_id: vec![1; 15].into(),
        ..PlaintextCommitLogEntry::default()
    };
    assert_malformed(&commit_log_entry(short.encode_to_vec()));
}

// API-230
#[test]
fn an_envelope_without_a_payload_is_rejected_as_malformed() {
    assert_malformed(&ClientEnvelope { payload: None });
    // An unknown kind of payload decodes as no payload.
    let unknown = ClientEnvelope::decode(&[0x3a, 1, 0xaa][..]).expect("decodes");
    assert_malformed(&unknown);
}

// API-212, API-230
#[test]
fn a_key_package_is_admitted_to_its_installation_topic_with_validation_pending() {
    let serialized = Bytes::from(TestKeyPackage::valid().sign_and_encode());
    let envelope = key_package(serialized.clone());
    let admitted = admit(&envelope).expect("admitted");
    let topic = *ParsedKeyPackage::parse(&serialized).expect("parses").topic();
    assert_eq!(admitted.topic(), &topic);
    assert_eq!(topic.kind(), TopicKind::KeyPackage);
    assert_eq!(
        (admitted.is_commit_or_proposal(), admitted.retention()),
        (false, Retention::KeyPackage)
    );
    assert_eq!(
        admitted.pending_validation(),
        Some(&PendingValidation::KeyPackage(serialized))
    );
    assert_eq!(
        ClientEnvelope::decode(admitted.stored_bytes().clone()),
        Ok(envelope)
    );
}

// API-222, API-230
#[test]
fn admission_accepts_a_key_package_that_parses_but_is_expired_and_wrongly_signed() {
    let invalid = TestKeyPackage {
        wrong_package_signature: true,
        source: encode_lifetime(0, 1),
        ..TestKeyPackage::valid()
    };
    assert!(admit(&key_package(invalid.sign_and_encode().into())).is_ok());
}

// API-230
#[test]
fn a_key_package_that_does_not_parse_or_has_an_oversized_key_is_rejected_as_malformed() {
    let sound = TestKeyPackage::valid().sign_and_encode();
    assert_malformed(&key_package(Bytes::new()));
    assert_malformed(&key_package([&sound[..], &[0]].concat().into()));
    assert_malformed(&key_package(Bytes::copy_from_slice(&sound[..sound.len() - 1])));
    let long_key = TestKeyPackage {
        signature_key: Some(vec![4; 65]),
        ..TestKeyPackage::valid()
    };
    assert_malformed(&key_package(long_key.sign_and_encode().into()));
}

// API-212, API-230
#[test]
fn an_identity_update_is_admitted_to_its_inbox_topic_with_validation_pending() {
    for inbox_id in ["0a".repeat(32), "0A".repeat(32)] {
        let envelope = identity_update(&inbox_id);
        let admitted = admit(&envelope).expect("admitted");
        assert_eq!(admitted.topic().as_bytes(), [&[2][..], &[0x0a; 32]].concat());
        assert_eq!(
            (admitted.is_commit_or_proposal(), admitted.retention()),
            (false, Retention::Exempt)
        );
        let Some(Payload::IdentityUpdate(update)) = envelope.payload else {
            panic!("an identity update");
        };
        assert_eq!(
            admitted.pending_validation(),
            Some(&PendingValidation::IdentityUpdate(update))
        );
    }
    let whole = "0a".repeat(32);
    for inbox_id in [
        "",
        "not hexadecimal",
        &whole[1..],
        &whole[2..],
        &format!("{whole}0"),
        &format!("{whole}0a"),
    ] {
        assert_malformed(&identity_update(inbox_id));
    }
}

// API-230
#[test]
fn unsigned_group_messages_welcomes_and_commit_log_entries_need_no_further_validation() {
    let plaintext = PlaintextCommitLogEntry {
        group_id: Bytes::copy_from_slice(&GROUP_ID),
        ..PlaintextCommitLogEntry::default()
    };
    let v1 = welcome_message::V1 {
        installation_key: vec![7; 32].into(),
        ..welcome_message::V1::default()
    };
    for envelope in [
        group_message(private_message(&GROUP_ID, 1, b"x")),
        welcome(Some(Version::V1(v1))),
        commit_log_entry(plaintext.encode_to_vec()),
    ] {
        assert_eq!(admit(&envelope).expect("admitted").pending_validation(), None);
    }
}

// API-211
#[test]
fn equivalent_protobuf_encodings_of_an_envelope_have_the_same_hash() {
    let envelope = group_message(private_message(&GROUP_ID, 1, b"x"));
    let canonical = envelope.encode_to_vec();
    // The same envelope with its fields reordered, with an unknown field, and split in two.
    let inner = canonical[2..].to_vec();
    let data_end = 2 + usize::from(inner[1]);
    let (data, rest) = inner.split_at(data_end);
    let wrap = |inner: &[u8]| [&[0x0a, u8::try_from(inner.len()).expect("short")][..], inner].concat();
    let variants = [
        wrap(&[rest, data].concat()),
        wrap(&[data, &[0xfa, 0x01, 0x01, 0xff], rest].concat()),
        [wrap(data), wrap(rest)].concat(),
        [canonical.clone(), vec![0xfa, 0x01, 0x01, 0xff]].concat(),
    ];
    let expected = admit(&envelope).expect("admitted");
    assert_eq!(expected.stored_bytes()[..], canonical[..]);
    assert_eq!(expected.message_hash()[..], Sha256::digest(&canonical)[..]);
    for variant in variants {
        let decoded = ClientEnvelope::decode(&variant[..]).expect("decodes");
        assert_eq!(admit(&decoded), Ok(expected.clone()), "{}", hex::encode(variant));
    }
}

// API-211
#[test]
fn fields_from_the_newest_api_edition_are_dropped_from_an_older_format_envelope() {
    let canonical = group_message(private_message(&GROUP_ID, 1, b"x")).encode_to_vec();
    let signature = [&[0x0a, 66, 0x22, 64][..], &[7; 64]].concat();
    let sealed = sealed_entry(32, 12, 16, 64).encode_to_vec();
    // The last three additions would fail to decode as the fields that the newest edition adds: they hold a
    // number instead of bytes, or a malformed message.
    let additions: [&[u8]; 5] = [
        &signature,
        &sealed,
        &[0x0a, 2, 0x20, 1],
        &[0x30, 1],
        &[0x32, 1, 0xaa],
    ];
    for editions in [WireFormatEditions::Contract, WireFormatEditions::Both] {
        for addition in additions {
            for variant in [
                [&canonical[..], addition].concat(),
                [addition, &canonical[..]].concat(),
            ] {
                let admitted = admit_bytes(&variant, editions).expect("admitted");
                assert_eq!(admitted.stored_bytes()[..], canonical[..]);
                assert_eq!(admitted.pending_validation(), None);
            }
        }
    }
}

fn signed_message(content_type: u8, signature_bytes: usize) -> ClientEnvelope {
    let message = GroupMessage {
        data: private_message(&[0x11; 32], content_type, b"x"),
        signature: vec![7; signature_bytes].into(),
        ..GroupMessage::default()
    };
    ClientEnvelope {
        payload: Some(Payload::GroupMessage(message)),
    }
}

/// Builds an envelope with a sealed commit-log entry whose fields have the given lengths.
fn sealed_entry(id: usize, nonce: usize, ciphertext: usize, signature: usize) -> ClientEnvelope {
    let entry = SealedCommitLogEntry {
        commit_log_id: vec![0x11; id].into(),
        nonce: vec![2; nonce].into(),
        ciphertext: vec![3; ciphertext].into(),
        signature: vec![7; signature].into(),
    };
    ClientEnvelope {
        payload: Some(Payload::SealedCommitLogEntry(entry)),
    }
}

#[test]
fn a_signed_envelope_is_admitted_unchanged_with_signature_verification_pending() {
    for (envelope, kind, retention) in [
        (signed_message(1, 64), 0, Retention::GroupMessage),
        (signed_message(3, 64), 0, Retention::Exempt),
        (sealed_entry(32, 12, 16, 64), 4, Retention::Exempt),
    ] {
        let admitted = admit(&envelope).expect("admitted");
        assert_eq!(admitted.topic().as_bytes(), [&[kind][..], &[0x11; 32]].concat());
        assert_eq!(admitted.retention(), retention);
        assert_eq!(admitted.stored_bytes()[..], envelope.encode_to_vec());
        assert!(matches!(
            admitted.pending_validation(),
            Some(PendingValidation::Signature(_))
        ));
        assert!(admit_bytes(admitted.stored_bytes(), WireFormatEditions::Contract).is_err());
    }
}

#[test]
fn a_signed_envelope_with_a_field_of_the_wrong_length_is_rejected_as_malformed() {
    for length in [0, 63, 65] {
        assert_malformed(&signed_message(1, length));
        assert_malformed(&sealed_entry(32, 12, 16, length));
    }
    for (id, nonce, ciphertext) in [
        (0, 12, 16),
        (16, 12, 16),
        (33, 12, 16),
        (32, 11, 16),
        (32, 13, 16),
        (32, 12, 15),
    ] {
        assert_malformed(&sealed_entry(id, nonce, ciphertext, 64));
    }
}

#[test]
fn a_plaintext_commit_log_entry_is_rejected_on_a_signed_topic() {
    let plaintext = PlaintextCommitLogEntry {
        group_id: vec![0x11; 32].into(),
        ..PlaintextCommitLogEntry::default()
    };
    assert_eq!(
        admit(&commit_log_entry(plaintext.encode_to_vec())),
        Err(AdmissionError::PlainEntryOnSignedTopic)
    );
}

proptest! {
    // API-211
    #[test]
    fn admission_preserves_every_field_of_a_group_message(
        ciphertext in proptest::collection::vec(0u8.., 0..40),
        trailing in proptest::collection::vec(0u8.., 0..40),
        sender_hmac in proptest::collection::vec(0u8.., 0..40),
        should_push in any::<bool>(),
    ) {
        let data = [&private_message(&GROUP_ID, 1, &ciphertext)[..], &trailing].concat().into();
        let message = GroupMessage { data, sender_hmac: sender_hmac.into(), should_push, signature: Bytes::new() };
        let envelope = ClientEnvelope { payload: Some(Payload::GroupMessage(message)) };
        let admitted = admit(&envelope).expect("admitted");
        prop_assert_eq!(admitted.reencoded_bytes(), envelope.encoded_len());
        prop_assert_eq!(&ClientEnvelope::decode(admitted.stored_bytes().clone()).expect("decodes"), &envelope);
        let digest: MessageHash = Sha256::digest(admitted.stored_bytes()).into();
        prop_assert_eq!(admitted.message_hash(), &digest);
    }

    // API-211
    #[test]
    fn admission_preserves_unknown_enum_values(wrapper_algorithm in any::<i32>()) {
        let envelope = welcome(Some(Version::V1(welcome_message::V1 {
            installation_key: vec![7; 32].into(),
            wrapper_algorithm,
            ..welcome_message::V1::default()
        })));
        let stored = admit(&envelope).expect("admitted").stored_bytes().clone();
        prop_assert_eq!(ClientEnvelope::decode(stored), Ok(envelope));
    }

    #[test]
    fn admission_does_not_panic_on_arbitrary_bytes(bytes in proptest::collection::vec(0u8.., 0..120)) {
        if let Ok(envelope) = ClientEnvelope::decode(&bytes[..]) {
            let _ = admit(&envelope);
        }
        let _ = admit(&group_message(bytes.clone().into()));
        let _ = admit(&commit_log_entry(bytes));
    }
}
