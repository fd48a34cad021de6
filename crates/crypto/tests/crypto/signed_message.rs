//! Tests that a message verifies only if it is unmodified, and only against its sender's agent card.

use crate::support::*;
use conclave_crypto::{
    AgentCard, AgentId, EncodedSignedMessage, SignedMessage, SignedMessageSigningError, WIRE_VERSION,
    WireVersions,
    canonical_json::CanonicalJsonError,
    signed_message::{BODY_BYTES_MAX, RECIPIENTS_MAX, SIGNED_MESSAGE_BYTES_MAX},
};
use proptest::prelude::*;

fn verifies(bytes: &[u8]) -> bool {
    EncodedSignedMessage::from_canonical_bytes(bytes).is_ok_and(|message| {
        message
            .verify(&card_a(), &WireVersions::for_live_messages())
            .is_ok()
    })
}

fn two_recipients() -> Vec<u8> {
    let recipients = [card_a().agent_id(), card_b().agent_id()];
    message_from_a(&recipients, 4, b"body")
        .encoded()
        .to_canonical_bytes()
}

#[test]
fn sign_sorts_the_recipients_and_verification_rejects_an_unsorted_or_invalid_list() {
    let a = card_a().agent_id();
    let b = card_b().agent_id();
    assert_eq!(message_from_a(&[b, a], 4, b"").recipients(), [a, b]);

    let (header, payload) = jws_parts(&two_recipients());
    let a = format!("\"{a}\"");
    let b = format!("\"{b}\"");
    let right = format!("[{a},{b}]");
    assert!(payload.contains(&right));
    for (list, accepted) in [
        (format!("[{a},{b}]"), true),
        (format!("[{b},{a}]"), false),
        (format!("[{a},{a}]"), false),
        ("[]".to_owned(), false),
        (format!("[{a},7]"), false),
        (a.clone(), false),
    ] {
        let message = forge_jws(&key_a(), &header, &payload.replace(&right, &list));
        assert_eq!(verifies(&message), accepted, "{list}");
    }
}

#[test]
fn a_message_must_have_between_1_and_128_distinct_recipients() {
    let ids: Vec<AgentId> = (0..=RECIPIENTS_MAX as u8)
        .map(|id| AgentId::from_bytes([id; 16]))
        .collect();
    let sign = |recipients: &[AgentId]| {
        SignedMessage::sign(&card_a(), &key_a(), recipients, message_id(1), b"", WIRE_VERSION)
    };
    assert!(sign(&ids[..1]).is_ok());
    assert!(sign(&ids[..RECIPIENTS_MAX]).is_ok());
    assert_eq!(sign(&[]), Err(SignedMessageSigningError));
    assert_eq!(sign(&ids), Err(SignedMessageSigningError));
    assert_eq!(sign(&[ids[0], ids[1], ids[0]]), Err(SignedMessageSigningError));

    // Decoding enforces the same limit on the number of recipients as signing.
    let message = sign(&ids[..RECIPIENTS_MAX])
        .unwrap()
        .encoded()
        .to_canonical_bytes();
    let (header, payload) = jws_parts(&message);
    let last = format!("\"{}\"", ids[RECIPIENTS_MAX - 1]);
    let longer = payload.replace(&last, &format!("{last},\"{}\"", ids[RECIPIENTS_MAX]));
    assert!(verifies(&forge_jws(&key_a(), &header, &payload)));
    assert!(!verifies(&forge_jws(&key_a(), &header, &longer)));
}

#[test]
fn a_message_body_may_be_empty_but_must_not_exceed_the_size_limit() {
    let recipients = [card_a().agent_id()];
    let sign = |body: &[u8]| {
        SignedMessage::sign(
            &card_a(),
            &key_a(),
            &recipients,
            message_id(1),
            body,
            WIRE_VERSION,
        )
    };
    assert_eq!(sign(b"").unwrap().body(), b"");
    let longest = vec![0; BODY_BYTES_MAX];
    assert!(verifies(&sign(&longest).unwrap().encoded().to_canonical_bytes()));
    assert_eq!(sign(&vec![0; BODY_BYTES_MAX + 1]), Err(SignedMessageSigningError));

    let (header, payload) = jws_parts(&sign(b"").unwrap().encoded().to_canonical_bytes());
    let body = conclave_crypto::base64url::encode(&vec![0; BODY_BYTES_MAX + 1]);
    let longer = payload.replace(r#""body":"""#, &format!(r#""body":"{body}""#));
    assert!(!verifies(&forge_jws(&key_a(), &header, &longer)));
    assert!(matches!(
        EncodedSignedMessage::from_canonical_bytes(&vec![b' '; SIGNED_MESSAGE_BYTES_MAX + 1]),
        Err(CanonicalJsonError::TooLong { .. })
    ));
}

#[test]
fn the_error_for_an_invalid_message_names_the_member_and_does_not_quote_the_input() {
    let error = |bytes: &[u8]| EncodedSignedMessage::from_canonical_bytes(bytes).unwrap_err();
    let (header, payload) = jws_parts(MESSAGE_A_TO_A);
    let other_type = error(&forge_jws(&key_a(), &header.replace("+jws", ""), &payload));
    assert!(other_type.to_string().contains("protected"), "{other_type}");
    let quoted = error(br#"{"signatures":"secret"}"#);
    assert_eq!(quoted.to_string(), "unexpected value: see column 22");
    assert!(matches!(error(b"{"), CanonicalJsonError::NotJson { .. }));
}

#[test]
fn sign_rejects_a_key_that_does_not_match_the_agent_card() {
    let recipients = [card_a().agent_id()];
    assert_eq!(
        SignedMessage::sign(&card_a(), &key_b(), &recipients, message_id(1), b"", WIRE_VERSION),
        Err(SignedMessageSigningError)
    );
}

#[test]
fn verify_accepts_only_the_exact_agent_card_that_the_sender_signed_with() {
    let message = EncodedSignedMessage::from_canonical_bytes(MESSAGE_A_TO_A).unwrap();
    let live = WireVersions::for_live_messages();
    assert!(message.verify(&card_a(), &live).is_ok());
    assert!(message.verify(&card_b(), &live).is_err());
    // Verify against a different card for the same agent and key, and then against a card with the same
    // claims that was issued by a different Registry.
    let mut claims = claims_a();
    claims.agent_name = "alice-other".parse().unwrap();
    assert!(
        message
            .verify(&AgentCard::issue(&registry_key(), claims), &live)
            .is_err()
    );
    assert!(
        message
            .verify(&AgentCard::issue(&key_b(), claims_a()), &live)
            .is_err()
    );
}

#[test]
fn a_message_rebuilt_from_parts_verifies_only_with_its_original_signature() {
    let card = card_a();
    let recipients = [card_a().agent_id()];
    let version = WIRE_VERSION;
    let sign =
        |body| SignedMessage::sign(&card, &key_a(), &recipients, message_id(1), body, version).unwrap();
    let rebuild = |recipients: &[_], signed: &SignedMessage| {
        let signature = *signed.encoded().signature().as_bytes();
        EncodedSignedMessage::from_parts(
            &card,
            recipients,
            message_id(1),
            b"body".to_vec(),
            version,
            signature,
        )
    };
    let signed = sign(b"body");
    let rebuilt = rebuild(&recipients, &signed).unwrap();
    assert_eq!(
        rebuilt.to_canonical_bytes(),
        signed.encoded().to_canonical_bytes()
    );
    assert!(rebuilt.verify(&card, &WireVersions::for_live_messages()).is_ok());
    let forged = rebuild(&recipients, &sign(b"else")).unwrap();
    assert!(forged.verify(&card, &WireVersions::for_live_messages()).is_err());
    assert_eq!(rebuild(&[], &signed), None);
}

#[test]
fn verify_rejects_a_wire_version_that_is_not_in_the_accepted_set() {
    let coming = version("2027.101.0");
    let recipients = [card_a().agent_id()];
    let message = SignedMessage::sign(&card_a(), &key_a(), &recipients, message_id(1), b"", coming).unwrap();
    let bytes = message.encoded().to_canonical_bytes();
    let read = EncodedSignedMessage::from_canonical_bytes(&bytes).unwrap();
    assert_eq!(read.version(), coming);
    assert!(
        read.verify(&card_a(), &WireVersions::for_live_messages())
            .is_err()
    );
    assert!(
        read.verify(&card_a(), &WireVersions::from_slice(&[coming]))
            .is_ok()
    );
    assert!(
        read.verify(&card_a(), &WireVersions::from_slice(&[coming, WIRE_VERSION]))
            .is_ok()
    );
}

/// Changes one payload or header field at a time while keeping the original signature. Also tries a changed
/// header that the sender has re-signed, a signature by another agent's key, and a trivial signature.
#[test]
fn verification_fails_if_a_payload_field_header_field_or_the_signature_changes() {
    let bytes = two_recipients();
    let (header, payload) = jws_parts(&bytes);
    let value: serde_json::Value = serde_json::from_slice(&bytes).unwrap();
    let signature =
        conclave_crypto::base64url::decode_array(value["signatures"][0]["signature"].as_str().unwrap())
            .unwrap();
    let encode = |text: &str| conclave_crypto::base64url::encode(text.as_bytes());
    let a = card_a();
    let b = card_b();
    let id_a = a.agent_id().to_string();
    let id_b = b.agent_id().to_string();
    assert!(verifies(&jws_text(
        &encode(&payload),
        &encode(&header),
        &signature
    )));
    for (from, to) in [
        (
            format!(r#""senderAgentId":"{id_a}""#),
            format!(r#""senderAgentId":"{id_b}""#),
        ),
        (format!(r#""{id_a}","{id_b}""#), format!(r#""{id_a}""#)),
        (
            "msg_BAQEBAQEBAQEBAQEBAQEBA".to_owned(),
            "msg_AwMDAwMDAwMDAwMDAwMDAw".to_owned(),
        ),
        (
            format!(r#""body":"{}""#, encode("body")),
            format!(r#""body":"{}""#, encode("Body")),
        ),
        ("2026.1021.3".to_owned(), "2026.1021.4".to_owned()),
        (a.digest().to_string(), b.digest().to_string()),
    ] {
        let changed = payload.replace(&from, &to);
        assert_ne!(changed, payload, "{from}");
        assert!(
            !verifies(&jws_text(&encode(&changed), &encode(&header), &signature)),
            "{changed}"
        );
    }
    let key_ids = (a.public_key().thumbprint_uri(), b.public_key().thumbprint_uri());
    for changed in [
        header.replace(&key_ids.0, &key_ids.1),
        header.replace("signed-message", "agent-card"),
    ] {
        assert_ne!(changed, header);
        assert!(!verifies(&jws_text(
            &encode(&payload),
            &encode(&changed),
            &signature
        )));
        assert!(!verifies(&forge_jws(&key_a(), &changed, &payload)));
    }
    assert!(!verifies(&forge_jws(&key_b(), &header, &payload)));
    let mut trivial = [0; 64];
    trivial[0] = 1;
    assert!(!verifies(&jws_text(
        &encode(&payload),
        &encode(&header),
        &trivial
    )));
}

// CONV-B01
#[test]
fn a_payload_with_a_missing_extra_or_malformed_field_is_rejected() {
    let (header, payload) = jws_parts(&two_recipients());
    assert!(verifies(&forge_jws(&key_a(), &header, &payload)));
    for (from, to) in [
        (r#","kind":"signedMessage""#, ""),
        (r#""body":"Ym9keQ","#, ""),
        (r#","sharnessVersion":"2026.1021.3""#, ""),
        (r#""body":"Ym9keQ","#, r#""body":"Ym9keQ","extra":1,"#),
        ("signedMessage\"", "agentCard\""),
        (r#""Ym9keQ""#, r#""Ym9keR""#),
        (r#""Ym9keQ""#, r#""Ym9keQ==""#),
        (r#""Ym9keQ""#, "null"),
        ("msg_BAQ", "agt_BAQ"),
    ] {
        let changed = payload.replace(from, to);
        assert_ne!(changed, payload, "{from}");
        assert!(!verifies(&forge_jws(&key_a(), &header, &changed)), "{changed}");
    }
}

#[test]
fn a_message_with_a_bit_flip_in_any_byte_is_rejected() {
    for position in 0..MESSAGE_A_TO_A.len() {
        for flip in [0x01, 0x20, 0x80] {
            let mut damaged = MESSAGE_A_TO_A.to_vec();
            damaged[position] ^= flip;
            assert!(!verifies(&damaged), "byte {position} flipped by {flip:#x}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn any_signed_message_round_trips_and_verifies(
        body in proptest::collection::vec(any::<u8>(), 0..300),
        recipients in proptest::collection::btree_set(any::<[u8; 16]>(), 1..20),
        id: [u8; 16],
    ) {
        let recipients: Vec<AgentId> = recipients.into_iter().rev().map(AgentId::from_bytes).collect();
        let id = conclave_crypto::MessageId::from_bytes(id);
        let message =
            SignedMessage::sign(&card_a(), &key_a(), &recipients, id, &body, WIRE_VERSION).unwrap();
        let read = EncodedSignedMessage::from_canonical_bytes(&message.encoded().to_canonical_bytes()).unwrap();
        prop_assert_eq!(read.digest(), message.digest());
        prop_assert_eq!(read.message_id(), id);
        let verified = read.verify(&card_a(), &WireVersions::for_live_messages()).unwrap();
        prop_assert_eq!(verified.body(), &body);
        prop_assert_eq!(verified, message);
    }

    #[test]
    fn a_message_with_any_one_byte_replaced_is_rejected(position in 0..MESSAGE_A_TO_A.len(), byte: u8) {
        prop_assume!(MESSAGE_A_TO_A[position] != byte);
        let mut damaged = MESSAGE_A_TO_A.to_vec();
        damaged[position] = byte;
        prop_assert!(!verifies(&damaged));
    }

    #[test]
    fn arbitrary_bytes_are_rejected_without_panicking(bytes in proptest::collection::vec(any::<u8>(), 0..256)) {
        prop_assert!(!verifies(&bytes));
    }
}
