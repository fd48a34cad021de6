//! Tests that a sealed body can be opened only by its recipients, only if unmodified, and only within its
//! original message.

use crate::support::hand_sealed::{HandSealed, entry_with_key, wrap};
use crate::support::{gcm_collision::collision, sealing::*, *};
use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit};
use conclave_crypto::{
    AgentCard, AgentId, AgentKey, PublicKey, SignedMessage, WIRE_VERSION,
    randomness::SeededRandomness,
    sealed_body::{
        SealedBodyOpeningError, SealedBodySealingError, open, plaintext_length_max, seal, sealed_length,
    },
};
use proptest::prelude::*;
use serde_json::{Value, json};

#[test]
fn the_test_helper_for_sealing_reproduces_the_known_answer_vectors() {
    assert_eq!(honest_sealing(vec![card_a()]).seal(), SEALED_BODY_A);
    assert_eq!(honest_sealing(vec![card_a(), card_b()]).seal(), SEALED_BODY_A_B);
}

#[test]
fn a_corrupt_ciphertext_iv_or_tag_makes_open_fail_for_both_recipients() {
    assert!(
        opens_for_a(&message_to_a_and_b(SEALED_BODY_A_B))
            && opens_for_b(&message_to_a_and_b(SEALED_BODY_A_B))
    );
    for member in ["ciphertext", "iv", "tag"] {
        let message = message_to_a_and_b(&edited_body(|body| body[member] = corrupt_string(&body[member])));
        assert!(!opens_for_a(&message) && !opens_for_b(&message), "{member}");
    }
}

#[test]
fn a_corrupt_recipient_entry_makes_open_fail_only_for_that_recipient() {
    let key = message_to_a_and_b(&edited_body(|body| {
        body["recipients"][0]["encrypted_key"] = corrupt_string(&body["recipients"][0]["encrypted_key"]);
    }));
    assert!(!opens_for_a(&key) && opens_for_b(&key));
    let ephemeral = message_to_a_and_b(&edited_body(|body| {
        let x = &mut body["recipients"][0]["header"]["epk"]["x"];
        *x = corrupt_string(x);
    }));
    assert!(!opens_for_a(&ephemeral) && opens_for_b(&ephemeral));
}

// CONV-B10
#[test]
fn open_rejects_a_body_reused_with_a_different_sender_or_message_id() {
    let recipients = [card_a().agent_id(), card_b().agent_id()];
    // The unchanged body, re-signed by another member.
    let resigned = SignedMessage::sign(
        &card_b(),
        &key_b(),
        &recipients,
        message_id(3),
        SEALED_BODY_A_B,
        WIRE_VERSION,
    )
    .unwrap();
    assert!(!opens_for_a(&resigned) && !opens_for_b(&resigned));
    // The same body under a different message id.
    let moved = message_from_a(&recipients, 5, SEALED_BODY_A_B);
    assert!(!opens_for_a(&moved) && !opens_for_b(&moved));
    // The body re-signed by another member, with the sender in the protected header rewritten to match.
    let rewritten = edited_body(|body| {
        let header = conclave_crypto::base64url::decode(body["protected"].as_str().unwrap()).unwrap();
        let header = String::from_utf8(header).unwrap();
        let header = header.replace(&recipients[0].to_string(), &recipients[1].to_string());
        body["protected"] = conclave_crypto::base64url::encode(header.as_bytes()).into();
    });
    assert_ne!(rewritten, SEALED_BODY_A_B);
    let rewritten = SignedMessage::sign(
        &card_b(),
        &key_b(),
        &recipients,
        message_id(3),
        &rewritten,
        WIRE_VERSION,
    )
    .unwrap();
    assert!(!opens_for_a(&rewritten) && !opens_for_b(&rewritten));
}

#[test]
fn open_rejects_reordered_recipient_entries() {
    let swapped = message_to_a_and_b(&edited_body(|body| {
        body["recipients"].as_array_mut().unwrap().swap(0, 1)
    }));
    assert!(!opens_for_a(&swapped) && !opens_for_b(&swapped));
}

#[test]
fn open_requires_exactly_one_entry_per_message_recipient() {
    let (third_key, third) = agent(3);
    let three = [card_a().agent_id(), card_b().agent_id(), third.agent_id()];
    let fewer = message_from_a(&three, 3, SEALED_BODY_A_B);
    assert!(!opens_for_a(&fewer) && open(&third, &third_key, &fewer).is_err());
    let more = honest_sealing(vec![card_a(), card_b(), third]).seal();
    assert!(!opens_for_a(&message_to_a_and_b(&more)));
    assert!(opens_for_a(&message_from_a(&three, 3, &more)));
}

#[test]
fn open_fails_for_an_agent_that_the_body_was_not_sealed_to() {
    let (key, card) = agent(3);
    assert_eq!(
        open(&card, &key, &message_to_a_and_b(SEALED_BODY_A_B)),
        Err(SealedBodyOpeningError)
    );
    // Being a recipient of the message is not enough if the body was sealed to others.
    let recipients = [card_a().agent_id(), card.agent_id()];
    assert!(open(&card, &key, &message_from_a(&recipients, 3, SEALED_BODY_A_B)).is_err());
}

#[test]
fn a_sealed_body_must_have_between_1_and_128_recipients() {
    let cards: Vec<AgentCard> = (1..=129).map(|id| agent(id).1).collect();
    let sealed = |cards: &[AgentCard]| {
        seal(
            b"",
            cards,
            card_a().agent_id(),
            message_id(3),
            &mut SeededRandomness::new(1),
        )
    };
    assert_eq!(sealed(&[]), Err(SealedBodySealingError));
    assert_eq!(sealed(&cards), Err(SealedBodySealingError));
    let body = sealed(&cards[..128]).unwrap();
    assert_eq!(body.len(), sealed_length(0, 128));
    let ids: Vec<AgentId> = cards[..128].iter().map(AgentCard::agent_id).collect();
    let (key, card) = agent(128);
    assert_eq!(open(&card, &key, &message_from_a(&ids, 3, &body)), Ok(Vec::new()));

    let none = edited_body(|body| body["recipients"] = json!([]));
    assert!(!opens_for_a(&message_to_a_and_b(&none)));
    let mut hand = honest_sealing(cards);
    hand.ephemeral_secrets = (0..129).map(|entry| [entry; 32]).collect();
    assert!(!opens_for_a(&message_from_a(&ids, 3, &hand.seal())));
}

#[test]
fn seal_rejects_duplicate_recipients_and_keys_that_are_not_on_the_curve() {
    let sealed = |cards: &[AgentCard]| {
        seal(
            b"",
            cards,
            card_a().agent_id(),
            message_id(3),
            &mut SeededRandomness::new(1),
        )
    };
    assert_eq!(
        sealed(&[card_a(), card_b(), card_a()]),
        Err(SealedBodySealingError)
    );
    let no_point = (2..)
        .map(|y| {
            let mut bytes = [0; 32];
            bytes[0] = y;
            PublicKey::from_bytes(bytes).unwrap()
        })
        .find(|key| key.to_x25519().is_none())
        .unwrap();
    let card = AgentCard::issue(&registry_key(), claims(3, 3, "no-point", no_point));
    assert_eq!(sealed(&[card]), Err(SealedBodySealingError));
}

#[test]
fn seal_enforces_the_maximum_plaintext_length_for_the_recipient_count() {
    let cards = [card_a(), card_b()];
    let sealed = |length: usize| {
        seal(
            &vec![7; length],
            &cards,
            card_a().agent_id(),
            message_id(3),
            &mut SeededRandomness::new(1),
        )
    };
    let longest = plaintext_length_max(2);
    let body = sealed(longest).unwrap();
    assert_eq!(body.len(), sealed_length(longest, 2));
    assert_eq!(
        open(&card_b(), &key_b(), &message_to_a_and_b(&body)),
        Ok(vec![7; longest])
    );
    assert_eq!(sealed(longest + 1), Err(SealedBodySealingError));
}

#[test]
fn open_rejects_a_plaintext_that_does_not_match_the_commitment() {
    let hand = HandSealed {
        commitment: [0; 32],
        ..honest_sealing(vec![card_a()])
    };
    assert!(!opens_for_a(&message_to_a(&hand.seal())));
}

#[test]
fn open_rejects_a_salted_plaintext_shorter_than_the_salt() {
    use sha2::{Digest, Sha256};
    for (length, opened) in [(0, false), (31, false), (32, true)] {
        let salted = vec![0x5a; length];
        let commitment = Sha256::digest(&salted).into();
        let hand = HandSealed {
            salted,
            commitment,
            ..honest_sealing(vec![card_a()])
        };
        assert_eq!(opens_for_a(&message_to_a(&hand.seal())), opened, "{length}");
    }
}

#[test]
fn open_rejects_an_agent_card_with_the_negated_public_key() {
    let mut negated = *key_a().public_key().as_bytes();
    negated[31] ^= 0x80;
    let negated = PublicKey::from_bytes(negated).unwrap();
    let card = AgentCard::issue(&registry_key(), claims(1, 0x11, "alice-agent", negated));
    let body = seal(
        PLAINTEXT,
        &[&card],
        card_a().agent_id(),
        message_id(3),
        &mut SeededRandomness::new(1),
    )
    .unwrap();
    // The body does decrypt with agent A's X25519 secret, so only the mismatch between card and key can make
    // `open` fail below.
    assert!(opens_for_a(&message_to_a(&body)));
    assert_eq!(
        open(&card, &key_a(), &message_to_a(&body)),
        Err(SealedBodyOpeningError)
    );
}

#[test]
fn open_rejects_an_ephemeral_key_of_small_order() {
    // The shared secret would be all zeros, so anyone could create a valid wrapped key.
    let wrapped =
        conclave_crypto::base64url::encode(&wrap(&[0; 32], &honest_sealing(vec![card_a()]).content_keys[0]));
    let mut order_four = [0; 32];
    order_four[0] = 1;
    for small in [[0; 32], order_four] {
        let entry: Value = serde_json::from_str(&entry_with_key(&wrapped, &small)).unwrap();
        let body = edited_body(|body| body["recipients"][0] = entry.clone());
        assert!(!opens_for_a(&message_to_a_and_b(&body)));
        assert!(opens_for_b(&message_to_a_and_b(&body)));
    }
}

// CONV-B10
#[test]
fn open_rejects_a_body_that_is_unsealed_or_not_canonical_json() {
    let signed = message_from_a(&[card_a().agent_id()], 4, b"{}")
        .encoded()
        .to_canonical_bytes();
    for body in [
        b"".as_slice(),
        PLAINTEXT,
        b"{}",
        b"[]",
        b"null",
        b"\xff",
        &signed,
        CARD_A,
    ] {
        assert!(!opens_for_a(&message_to_a(body)));
    }
    let text = String::from_utf8(SEALED_BODY_A.to_vec()).unwrap();
    for body in [
        format!("{text} "),
        format!("\u{feff}{text}"),
        text.replacen(r#","iv""#, r#", "iv""#, 1),
    ] {
        assert!(!opens_for_a(&message_to_a(body.as_bytes())));
    }
}

/// Uses a ciphertext that authenticates under two different keys. With GCM alone, a sender could use it to
/// show two members different plaintexts.
#[test]
fn open_rejects_a_ciphertext_that_authenticates_under_two_content_keys() {
    let keys = [[0x11; 32], [0x22; 32]];
    let hand = HandSealed {
        content_keys: keys.to_vec(),
        ..honest_sealing(vec![card_a(), card_b()])
    };
    let header = hand.protected_header();
    let (ciphertext, tag) = collision(&keys, &hand.iv, header.as_bytes());
    let mut plaintexts = Vec::new();
    for key in &keys {
        let mut plaintext = ciphertext.clone();
        Aes256Gcm::new(key.into())
            .decrypt_inout_detached(
                &hand.iv.into(),
                header.as_bytes(),
                plaintext.as_mut_slice().into(),
                &tag.into(),
            )
            .expect("the ciphertext authenticates under both keys");
        plaintexts.push(plaintext);
    }
    assert_ne!(plaintexts[0], plaintexts[1]);
    let message = message_to_a_and_b(&hand.body_with_ciphertext(&ciphertext, &tag));
    assert!(!opens_for_a(&message) && !opens_for_b(&message));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn seal_and_open_round_trip_for_every_recipient(
        plaintext in proptest::collection::vec(any::<u8>(), 0..400), recipients in 1_u8..8, seed: u64, id: u8,
    ) {
        let agents: Vec<(AgentKey, AgentCard)> = (1..=recipients).map(agent).collect();
        let cards: Vec<&AgentCard> = agents.iter().map(|(_, card)| card).rev().collect();
        let body =
            seal(&plaintext, &cards, card_a().agent_id(), message_id(id), &mut SeededRandomness::new(seed)).unwrap();
        prop_assert_eq!(body.len(), sealed_length(plaintext.len(), agents.len()));
        let ids: Vec<AgentId> = cards.iter().map(|card| card.agent_id()).collect();
        let message = message_from_a(&ids, id, &body);
        for (key, card) in &agents {
            let opened = open(card, key, &message);
            prop_assert_eq!(opened.as_ref(), Ok(&plaintext));
        }
    }

    #[test]
    fn open_rejects_arbitrary_bytes_without_panicking(bytes in proptest::collection::vec(any::<u8>(), 0..256)) {
        prop_assert!(!opens_for_a(&message_to_a(&bytes)));
    }
}
