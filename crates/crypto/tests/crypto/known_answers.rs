//! Known-answer tests that compare agent cards, messages and sealed bodies created from fixed keys with the
//! expected bytes.

use crate::support::*;
use conclave_crypto::{AgentId, WIRE_VERSION};
use conclave_crypto::{
    EncodedAgentCard, EncodedSignedMessage, SignedMessage, WireVersions, sealed_body,
    signed_message::{BODY_BYTES_MAX, RECIPIENTS_MAX, SIGNED_MESSAGE_BYTES_MAX},
};

#[test]
fn agent_cards_match_the_test_vectors() {
    for (card, bytes, digest) in [
        (
            card_a(),
            CARD_A,
            "acd_uChyhU0In_5sPUEG-uFZDye3eOhvIxNRhXGT1utkxeU",
        ),
        (
            card_b(),
            CARD_B,
            "acd_XNzImZdcpYg3XaBF7e5ApiTzzAek0nGs8WJJzINI0aY",
        ),
    ] {
        assert_eq!(card.encoded().to_canonical_bytes(), bytes);
        assert_eq!(card.digest().to_string(), digest);
        let parsed = EncodedAgentCard::from_canonical_bytes(bytes).unwrap();
        assert_eq!(
            parsed.verify(&registry_key().public_key(), &WireVersions::for_stored_history()),
            Ok(card)
        );
    }
}

#[test]
fn agent_card_fields_match_the_test_vectors() {
    for (card, id, principal, x, thumbprint) in [
        (
            card_a(),
            "agt_AQEBAQEBAQEBAQEBAQEBAQ",
            "prn_EREREREREREREREREREREQ",
            "PUAXw-hDiVqStwqnTRt-vJyYLM8uxJaMwM1V8Sr0Zgw",
            "FtIu-VbGrfe_KB6CH7GNwODB72MNxj_ml11dEvO-7kk",
        ),
        (
            card_b(),
            "agt_AgICAgICAgICAgICAgICAg",
            "prn_IiIiIiIiIiIiIiIiIiIiIg",
            "_FHNjmIYoaONpH7QAjDwWAgW7RO6MwOsXeuRFUiQgCU",
            "FVV5umTuau890q59V-4Ga_R6qWb7ON_ivJc4EjvCwTM",
        ),
    ] {
        assert_eq!(card.agent_id().to_string(), id);
        assert_eq!(card.principal_id().to_string(), principal);
        assert_eq!(format!("{:?}", card.public_key()), x);
        assert!(card.public_key().thumbprint_uri().ends_with(thumbprint));
        assert_eq!(card.issued_at().to_string(), "2026-10-21T12:00:00Z");
        assert_eq!(card.version(), WIRE_VERSION);
    }
}

#[test]
fn a_signed_message_matches_the_test_vector() {
    let message = message_from_a(&[card_a().agent_id()], 4, b"{}");
    assert_eq!(message.encoded().to_canonical_bytes(), MESSAGE_A_TO_A);
    assert_eq!(
        message.digest().to_string(),
        "smd_se_LmEBt4eoQ9FptKVpSyjv8Prael78ZjUr0MY7O3KI"
    );
    let parsed = EncodedSignedMessage::from_canonical_bytes(MESSAGE_A_TO_A).unwrap();
    assert_eq!(
        parsed.verify(&card_a(), &WireVersions::for_live_messages()),
        Ok(message)
    );
}

#[test]
fn a_card_with_a_mixed_order_key_verifies_but_its_cofactored_signature_does_not() {
    // The key is the base point B plus the point of order 2. The signature is R = B, S = 1 + k, for an odd
    // challenge k.
    let versions = WireVersions::for_stored_history();
    let card = EncodedAgentCard::from_canonical_bytes(MIXED_ORDER_CARD).unwrap();
    let card = card.verify(&registry_key().public_key(), &versions).unwrap();
    assert_eq!(
        card.digest().to_string(),
        "acd_55ZoBzxzfgsa-dTyO-rlO2F4rlE7S0rRrOEYUrYx2ps"
    );
    assert_eq!(
        format!("{:?}", card.public_key()),
        "lZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZk"
    );
    assert!(
        card.public_key()
            .thumbprint_uri()
            .ends_with("7jTI1Cc6_T4lcL3Vui-LXIjwjxL7Yw9lwXS3UE9hnb4")
    );

    let message = EncodedSignedMessage::from_canonical_bytes(COFACTORED_MESSAGE).unwrap();
    assert_eq!(
        (message.sender(), message.agent_card_digest()),
        (card.agent_id(), card.digest())
    );
    for _ in 0..64 {
        assert!(message.clone().verify(&card, &versions).is_err());
    }
}

#[test]
fn sealed_bodies_match_the_test_vectors() {
    let a = card_a();
    let b = card_b();
    let plaintext = b"sealed outer body";
    let alone = sealed_body::seal(
        plaintext,
        &[&a],
        a.agent_id(),
        message_id(3),
        &mut scripted_seal(1),
    );
    assert_eq!(alone.as_deref(), Ok(SEALED_BODY_A));
    // Sealing sorts the recipients, so the caller's order does not matter.
    for recipients in [[&a, &b], [&b, &a]] {
        let both = sealed_body::seal(
            plaintext,
            &recipients,
            a.agent_id(),
            message_id(3),
            &mut scripted_seal(2),
        );
        assert_eq!(both.as_deref(), Ok(SEALED_BODY_A_B));
    }
}

#[test]
fn the_sealed_body_vectors_open_to_the_expected_plaintext() {
    let a = card_a();
    let b = card_b();
    let message = message_from_a(&[b.agent_id(), a.agent_id()], 3, SEALED_BODY_A_B);
    assert_eq!(message.encoded().to_canonical_bytes().len(), 2_236);
    assert_eq!(
        message.digest().to_string(),
        "smd_xRf52RAfLm_yZq6pYfpQKJMOK1tJ4nz_KMUP1uCswqs"
    );
    let text = String::from_utf8(message.encoded().to_canonical_bytes()).unwrap();
    assert!(
        text.contains(
            "BGXSNcZMLPrf01aTVj7qW4DsLei71k4gLj1PjF0bp5TGgo6I0AgSESGJWDZPUV8bb5rH_OQkwHxn74RrlcWsDA"
        )
    );
    for (card, key) in [(&a, key_a()), (&b, key_b())] {
        assert_eq!(
            sealed_body::open(card, &key, &message).as_deref(),
            Ok(b"sealed outer body".as_slice())
        );
    }
    let alone = message_from_a(&[a.agent_id()], 3, SEALED_BODY_A);
    assert_eq!(
        sealed_body::open(&a, &key_a(), &alone).as_deref(),
        Ok(b"sealed outer body".as_slice())
    );
}

#[test]
fn sealed_body_lengths_match_the_expected_formula() {
    for (recipients, constant, plaintext_max) in [
        (1, 605, 196_122),
        (2, 759, 196_006),
        (3, 930, 195_878),
        (32, 5_889, 192_159),
        (128, 22_305, 179_847),
    ] {
        assert_eq!(
            sealed_body::plaintext_length_max(recipients),
            plaintext_max,
            "{recipients}"
        );
        for plaintext in [0_usize, 1, 2, 1_000, plaintext_max] {
            let length = (4 * (plaintext + 32)).div_ceil(3) + constant;
            assert_eq!(sealed_body::sealed_length(plaintext, recipients), length);
        }
        assert!(sealed_body::sealed_length(plaintext_max, recipients) <= BODY_BYTES_MAX);
        assert!(sealed_body::sealed_length(plaintext_max + 1, recipients) > BODY_BYTES_MAX);
    }
    for (plaintext, recipients, length) in [(0, 1, 648), (1, 2, 803), (1_000, 3, 2_306), (1_000, 32, 7_265)] {
        assert_eq!(sealed_body::sealed_length(plaintext, recipients), length);
    }
}

#[test]
fn the_longest_signed_message_is_exactly_at_the_size_limit_and_verifies() {
    let recipients: Vec<AgentId> = (0..RECIPIENTS_MAX as u8)
        .map(|id| AgentId::from_bytes([id; 16]))
        .collect();
    let message = message_from_a(&recipients, 4, &vec![0xff; BODY_BYTES_MAX]);
    let bytes = message.encoded().to_canonical_bytes();
    assert_eq!(bytes.len(), SIGNED_MESSAGE_BYTES_MAX);
    let parsed = EncodedSignedMessage::from_canonical_bytes(&bytes).unwrap();
    assert_eq!(
        parsed
            .verify(&card_a(), &WireVersions::for_live_messages())
            .map(SignedMessage::into_encoded),
        Ok(parsed)
    );
}
