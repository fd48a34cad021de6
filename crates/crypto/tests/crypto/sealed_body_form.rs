//! Tests that a sealed body has exactly one valid encoding. Any other encoding is rejected, even if it is
//! correctly authenticated.

use crate::support::hand_sealed::{HandSealed, Layout};
use crate::support::{sealing::*, *};
use conclave_crypto::{
    AgentCard, AgentId,
    sealed_body::{SealedBodyOpeningError, open},
};
use serde_json::{Value, json};

/// The sender authenticates the correct header but sends a different encoding of it, which the recipient must
/// not normalise.
#[test]
fn open_rejects_a_protected_header_that_was_re_encoded_after_sealing() {
    let respellings: [fn(&str) -> String; 4] = [
        |header| header.replace("\":\"A256GCM", "\": \"A256GCM"),
        |header| header.replace("A256GCM", "A256\\u0047CM"),
        |header| header.replace(r#""enc":"A256GCM""#, r#""enc":"A256GCM","enc":"A256GCM""#),
        |header| format!("{header} "),
    ];
    for respell in respellings {
        let body = edited_body(|body| {
            let header = conclave_crypto::base64url::decode(body["protected"].as_str().unwrap()).unwrap();
            let header = String::from_utf8(header).unwrap();
            let respelled = respell(&header);
            assert_ne!(respelled, header);
            body["protected"] = conclave_crypto::base64url::encode(respelled.as_bytes()).into();
        });
        assert!(!opens_for_a(&message_to_a_and_b(&body)) && !opens_for_b(&message_to_a_and_b(&body)));
    }
}

/// The sender authenticates and sends the same misencoded header, so only the encoding is wrong.
#[test]
fn open_rejects_a_non_canonical_or_invalid_header_even_if_it_is_authenticated() {
    let spellings: [fn(&str) -> Vec<u8>; 12] = [
        |header| {
            header
                .replace(
                    r#""alg":"ECDH-ES+A256KW","enc":"A256GCM""#,
                    r#""enc":"A256GCM","alg":"ECDH-ES+A256KW""#,
                )
                .into()
        },
        |header| header.replace("\":\"A256GCM", "\": \"A256GCM").into(),
        |header| format!("{header} ").into(),
        |header| header.replace("A256GCM", "A256\\u0047CM").into(),
        |header| {
            header
                .replace("org.social-harness/sender", "org.social-harness\\/sender")
                .into()
        },
        |header| {
            header
                .replace(r#""enc":"A256GCM""#, r#""enc":"A256GCM","enc":"A256GCM""#)
                .into()
        },
        |header| format!("\u{feff}{header}").into(),
        |header| header.replace(r#""enc""#, r#""kid":"x","enc""#).into(),
        |header| header.replace("A256GCM", "A128GCM").into(),
        |header| header.replace("ECDH-ES+A256KW", "ECDH-ES").into(),
        |header| header.replace(r#""enc":"A256GCM","#, "").into(),
        |_| b"\xff{}".to_vec(),
    ];
    for (index, spell_header) in spellings.into_iter().enumerate() {
        for recipients in [vec![card_a()], vec![card_a(), card_b()]] {
            let ids: Vec<AgentId> = recipients.iter().map(AgentCard::agent_id).collect();
            let body = HandSealed {
                spell_header,
                ..honest_sealing(recipients)
            }
            .seal();
            assert!(!opens_for_a(&message_from_a(&ids, 3, &body)), "spelling {index}");
        }
    }
}

#[test]
fn open_rejects_reordered_ephemeral_key_fields_in_a_single_recipient_header() {
    let spell_header: fn(&str) -> Vec<u8> = |header| {
        let (head, x) = header.split_once(r#""epk":{"#).unwrap();
        let x = x.split_once(',').unwrap().0;
        format!(r#"{head}"epk":{{"crv":"X25519","kty":"OKP",{x}}}}}"#).into()
    };
    assert!(!opens_for_a(&message_to_a(
        &HandSealed {
            spell_header,
            ..honest_sealing(vec![card_a()])
        }
        .seal()
    )));
}

#[test]
fn open_rejects_extra_missing_or_malformed_json_fields() {
    for member in ["aad", "unprotected", "header", "encrypted_key"] {
        let body = edited_body(|body| body[member] = json!("AAAA"));
        assert!(!opens_for_a(&message_to_a_and_b(&body)), "{member}");
    }
    for member in ["ciphertext", "iv", "protected", "recipients", "tag"] {
        let body = edited_body(|body| {
            body.as_object_mut().unwrap().remove(member);
        });
        assert!(!opens_for_a(&message_to_a_and_b(&body)), "{member}");
    }
    for edit in [
        |body: &mut Value| body["recipients"][0]["header"]["kid"] = json!("x"),
        |body: &mut Value| body["recipients"][0]["kid"] = json!("x"),
        |body: &mut Value| body["recipients"][0]["header"]["epk"]["alg"] = json!("x"),
        |body: &mut Value| body["recipients"][0]["header"]["epk"]["crv"] = json!("X448"),
        |body: &mut Value| body["recipients"][0] = json!(null),
        // A malformed entry for another recipient also fails, because the whole body is parsed before
        // decryption.
        |body: &mut Value| body["recipients"][1]["encrypted_key"] = json!("AAAA"),
        |body: &mut Value| body["iv"] = json!("AAAA"),
        |body: &mut Value| body["tag"] = json!("AAAA"),
        |body: &mut Value| body["ciphertext"] = json!("A"),
        |body: &mut Value| body["recipients"] = json!({}),
    ] {
        assert!(!opens_for_a(&message_to_a_and_b(&edited_body(edit))));
    }
}

#[test]
fn open_rejects_the_wrong_ephemeral_key_layout_for_the_recipient_count() {
    let shared = HandSealed {
        layout: Layout::InHeader,
        ..honest_sealing(vec![card_a(), card_b()])
    }
    .seal();
    assert!(!opens_for_a(&message_to_a_and_b(&shared)) && !opens_for_b(&message_to_a_and_b(&shared)));
    let own = HandSealed {
        layout: Layout::InEntries,
        ..honest_sealing(vec![card_a()])
    }
    .seal();
    assert!(!opens_for_a(&message_to_a(&own)));
}

#[test]
fn open_rejects_a_bit_flip_in_any_byte_of_a_single_recipient_body() {
    for position in 0..SEALED_BODY_A.len() {
        for flip in [0x01, 0x20, 0x80] {
            let mut damaged = SEALED_BODY_A.to_vec();
            damaged[position] ^= flip;
            assert!(
                !opens_for_a(&message_to_a(&damaged)),
                "byte {position} flipped by {flip:#x}"
            );
        }
    }
}

mod thorough {
    use super::*;

    /// Corrupting a sealed body must never alter the plaintext, and must make opening fail except in two
    /// places: another recipient's entry, which cannot be checked, and a coordinate's top bit, which X25519
    /// ignores (RFC 7748).
    #[test]
    fn a_bit_flip_in_a_two_recipient_body_is_rejected_or_leaves_the_plaintext_unchanged() {
        let text = std::str::from_utf8(SEALED_BODY_A_B).unwrap();
        let second_entry = text.find(r#"},{"encrypted_key""#).unwrap();
        let unchecked = second_entry..text.find(r#"],"tag""#).unwrap();
        let own_coordinate = text.find(r#""x":""#).unwrap() + 5;
        let top_bit = own_coordinate + 41..=own_coordinate + 42;
        for position in 0..text.len() {
            for flip in [0x01, 0x02, 0x20, 0x80] {
                let mut damaged = SEALED_BODY_A_B.to_vec();
                damaged[position] ^= flip;
                match open(&card_a(), &key_a(), &message_to_a_and_b(&damaged)) {
                    Err(SealedBodyOpeningError) => {}
                    Ok(plaintext) => {
                        assert_eq!(plaintext, PLAINTEXT);
                        assert!(
                            unchecked.contains(&position) || top_bit.contains(&position),
                            "byte {position}"
                        );
                    }
                }
            }
        }
    }
}
