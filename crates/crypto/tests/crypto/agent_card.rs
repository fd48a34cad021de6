//! Tests that an agent card verifies only if it is canonical and signed by the pinned Registry key.

use crate::support::*;
use conclave_crypto::{
    AgentCardVerificationError, EncodedAgentCard, PublicKey, WireVersions, agent_card::AGENT_CARD_BYTES_MAX,
    canonical_json::CanonicalJsonError,
};
use proptest::prelude::*;

fn verifies(bytes: &[u8]) -> bool {
    EncodedAgentCard::from_canonical_bytes(bytes).is_ok_and(|card| {
        card.verify(&registry_key().public_key(), &WireVersions::for_stored_history())
            .is_ok()
    })
}

/// Signs `header` and `payload` with the Registry's key, and returns whether the resulting agent card
/// verifies.
fn forged_card_verifies(header: &str, payload: &str) -> bool {
    verifies(&forge_jws(&registry_key(), header, payload))
}

#[test]
fn the_forge_jws_helper_can_reproduce_a_valid_card() {
    let (header, payload) = jws_parts(CARD_A);
    assert_eq!(forge_jws(&registry_key(), &header, &payload), CARD_A);
    assert!(forged_card_verifies(&header, &payload));
}

#[test]
fn a_card_is_rejected_under_another_registry_key() {
    let card = EncodedAgentCard::from_canonical_bytes(CARD_A).unwrap();
    assert_eq!(
        card.verify(&key_b().public_key(), &WireVersions::for_stored_history()),
        Err(AgentCardVerificationError)
    );
    // The wrong key with the right `kid`, then the right key with the wrong `kid`.
    let (header, payload) = jws_parts(CARD_A);
    assert!(!verifies(&forge_jws(&key_b(), &header, &payload)));
    let registry = registry_key().public_key().thumbprint_uri();
    let foreign = header.replace(&registry, &key_b().public_key().thumbprint_uri());
    assert_ne!(foreign, header);
    assert!(!forged_card_verifies(&foreign, &payload));
}

#[test]
fn a_card_is_rejected_if_its_wire_version_is_not_accepted() {
    let card = EncodedAgentCard::from_canonical_bytes(CARD_A).unwrap();
    let signer = registry_key().public_key();
    let other = WireVersions::from_slice(&[version("2027.101.0")]);
    assert!(card.verify(&signer, &other).is_err());
    let both = WireVersions::from_slice(&[version("2027.101.0"), version("2026.1021.3")]);
    assert!(card.verify(&signer, &both).is_ok());
}

// CONV-B01
#[test]
fn a_card_payload_with_missing_extra_invalid_or_non_canonical_fields_is_rejected() {
    let (header, payload) = jws_parts(CARD_A);
    for (from, to) in [
        // Payloads with a field missing.
        (r#""agentName":"alice-agent","#, ""),
        (r#""kind":"agentCard","#, ""),
        (r#","sharnessVersion":"2026.1021.3""#, ""),
        // Payloads with an extra field.
        (r#"{"agentId""#, r#"{"a":1,"agentId""#),
        (r#""2026.1021.3"}"#, r#""2026.1021.3","z":null}"#),
        (r#"{"crv""#, r#"{"alg":"Ed25519","crv""#),
        // Payloads with a wrong kind, a field of the wrong type, or an invalid value.
        ("agentCard", "signedMessage"),
        (r#""alice-agent""#, "7"),
        ("alice-agent", "Alice-agent"),
        ("agt_AQEBAQEBAQEBAQEBAQEBAQ", "prn_AQEBAQEBAQEBAQEBAQEBAQ"),
        ("agt_AQEBAQEBAQEBAQEBAQEBAQ", "agt_AQEBAQEBAQEBAQEBAQEBAR"),
        ("2026-10-21T12:00:00Z", "2026-02-30T12:00:00Z"),
        ("2026-10-21T12:00:00Z", "2026-10-21T12:00:60Z"),
        ("2026-10-21T12:00:00Z", "2026-10-21T12:00:00.000Z"),
        ("2026.1021.3", "2026.1021.03"),
        ("sharnessVersion", "srarnessVersion"),
        (
            "PUAXw-hDiVqStwqnTRt-vJyYLM8uxJaMwM1V8Sr0Zgw",
            "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
        ),
        // Payloads that are not canonical JSON.
        (r#""kind":"agentCard""#, r#""kind": "agentCard""#),
        (r#""kind":"agentCard""#, r#""kind":"agent\u0043ard""#),
        (
            r#""kind":"agentCard""#,
            r#""kind":"agentCard","kind":"agentCard""#,
        ),
    ] {
        let changed = payload.replace(from, to);
        assert_ne!(changed, payload, "{from}");
        assert!(!forged_card_verifies(&header, &changed), "{changed}");
    }
    assert!(!forged_card_verifies(&header, &format!("{payload} ")));
    assert!(!forged_card_verifies(&header, &format!("\u{feff}{payload}")));
    assert!(!forged_card_verifies(&header, "[]"));
}

#[test]
fn a_card_with_the_media_type_of_an_older_wire_version_is_rejected() {
    let (header, payload) = jws_parts(CARD_A);
    assert!(forged_card_verifies(&header, &payload));
    assert!(!forged_card_verifies(
        &header.replace("vnd.sharness.", "vnd.moltzap."),
        &payload
    ));
}

#[test]
fn a_card_header_with_missing_extra_invalid_or_non_canonical_fields_is_rejected() {
    let (header, payload) = jws_parts(CARD_A);
    for (from, to) in [
        (r#""alg":"Ed25519","#, ""),
        (r#""alg":"Ed25519""#, r#""alg":"EdDSA""#),
        (r#""alg":"Ed25519""#, r#""alg":"none""#),
        (r#"{"alg""#, r#"{"a":1,"alg""#),
        (r#""kid""#, r#""b64":true,"kid""#),
        (r#""kid""#, r#""crit":[],"kid""#),
        (r#""kid""#, r#""cty":"json","kid""#),
        (
            r#""kid""#,
            r#""jwk":{"crv":"Ed25519","kty":"OKP","x":"PUAXw-hDiVqStwqnTRt-vJyYLM8uxJaMwM1V8Sr0Zgw"},"kid""#,
        ),
        (r#""kid""#, r#""jku":"x","kid""#),
        (r#","typ""#, r#","kid2":"x","typ""#),
        ("agent-card", "signed-message"),
        (r#""alg":"Ed25519","kid""#, r#""alg":"Ed25519", "kid""#),
    ] {
        let changed = header.replace(from, to);
        assert_ne!(changed, header, "{from}");
        assert!(!forged_card_verifies(&changed, &payload), "{changed}");
    }
    let (alg, rest) = header.split_once(',').unwrap();
    let reordered = format!(
        "{{{},{}}}",
        rest.trim_end_matches('}'),
        alg.trim_start_matches('{')
    );
    assert!(!forged_card_verifies(&reordered, &payload));
}

/// A malformed `kid` is rejected at parse time, so even an unverified card cannot carry a `kid` of arbitrary
/// length.
#[test]
fn a_card_parses_only_if_its_kid_is_a_jwk_thumbprint_uri() {
    let (header, payload) = jws_parts(CARD_A);
    let registry = registry_key().public_key().thumbprint_uri();
    let reads = |key_id: &str| {
        let header = header.replace(&registry, key_id);
        EncodedAgentCard::from_canonical_bytes(&forge_jws(&registry_key(), &header, &payload)).is_ok()
    };
    assert!(reads(&registry) && reads(&key_b().public_key().thumbprint_uri()));
    for wrong in [
        "",
        "registry",
        &registry.replace("urn:", "URN:"),
        &registry.replace("sha-256", "sha-512"),
        &registry[..registry.len() - 1],
        &format!("{registry}A"),
        // The correct thumbprint, but with an unused bit set in its last base64url character.
        &format!("{}l", &registry[..registry.len() - 1]),
    ] {
        assert!(!reads(wrong), "{wrong}");
    }
}

#[test]
fn a_card_must_use_the_general_jws_format_with_exactly_one_signature() {
    let text = String::from_utf8(CARD_A.to_vec()).unwrap();
    let value: serde_json::Value = serde_json::from_str(&text).unwrap();
    let payload = &value["payload"];
    let entry = &value["signatures"][0];
    let protected = &entry["protected"];
    let signature = &entry["signature"];
    let compact = |part: &serde_json::Value| part.as_str().unwrap().to_owned();
    for wrong in [
        format!(
            r#""{}.{}.{}""#,
            compact(protected),
            compact(payload),
            compact(signature)
        ),
        format!(r#"{{"payload":{payload},"protected":{protected},"signature":{signature}}}"#),
        format!(r#"{{"signatures":[{entry}]}}"#),
        format!(r#"{{"payload":{payload},"signatures":[]}}"#),
        format!(r#"{{"payload":{payload},"signatures":[{entry},{entry}]}}"#),
        format!(r#"{{"header":{{}},"payload":{payload},"signatures":[{entry}]}}"#),
        format!(
            r#"{{"payload":{payload},"signatures":[{{"header":{{}},"protected":{protected},"signature":{signature}}}]}}"#
        ),
        format!(r#"{{"payload":{payload},"signatures":[{{"protected":{protected}}}]}}"#),
        format!(r#"{{"payload":{payload},"signatures":{entry}}}"#),
        format!(r#"{{"payload":null,"signatures":[{entry}]}}"#),
        format!(r#"{{"signatures":[{entry}],"payload":{payload}}}"#),
        format!("{text}\n"),
        format!("[{text}]"),
        String::new(),
    ] {
        assert!(!verifies(wrong.as_bytes()), "{wrong}");
    }
    assert!(verifies(text.as_bytes()));
}

#[test]
fn a_card_with_the_trivial_ed25519_signature_is_rejected() {
    let value: serde_json::Value = serde_json::from_slice(CARD_A).unwrap();
    let mut signature = [0; 64];
    signature[0] = 1;
    let protected = value["signatures"][0]["protected"].as_str().unwrap();
    assert!(!verifies(&jws_text(
        value["payload"].as_str().unwrap(),
        protected,
        &signature
    )));
}

#[test]
fn the_longest_card_fits_the_size_limit_and_oversized_input_is_rejected() {
    let claims = claims(255, 255, &"x".repeat(32), key_a().public_key());
    let card = conclave_crypto::AgentCard::issue(&registry_key(), claims);
    let bytes = card.encoded().to_canonical_bytes();
    assert!(bytes.len() * 2 < AGENT_CARD_BYTES_MAX, "{}", bytes.len());
    assert!(matches!(
        EncodedAgentCard::from_canonical_bytes(&vec![b' '; AGENT_CARD_BYTES_MAX + 1]),
        Err(CanonicalJsonError::TooLong { .. })
    ));
}

#[test]
fn a_card_list_is_accepted_only_in_its_canonical_encoding() {
    let cards = vec![card_a().encoded().clone(), card_b().encoded().clone()];
    let text = String::from_utf8(conclave_crypto::canonical_json::encode(&cards)).unwrap();
    let decode = |text: &str| EncodedAgentCard::list_from_canonical_bytes(text.as_bytes());
    assert_eq!(decode(&text), Ok(cards));
    let open = &text[..text.len() - 1];
    for other in [
        "[]",
        open,
        &format!("{open},]"),
        &format!("{text} "),
        &text.replace("},{", "}, {"),
        &text.replace("},{", "}{"),
    ] {
        assert!(decode(other).is_err(), "{other}");
    }
}

#[test]
fn cards_round_trip_when_nested_in_a_json_array() {
    let cards = vec![card_a().encoded().clone(), card_b().encoded().clone()];
    let bytes = conclave_crypto::canonical_json::encode(&cards);
    let limits = conclave_crypto::canonical_json::Limits::for_identity_artifact(bytes.len());
    assert_eq!(
        conclave_crypto::canonical_json::decode::<Vec<EncodedAgentCard>>(&bytes, limits),
        Ok(cards)
    );
}

#[test]
fn every_single_byte_corruption_of_a_card_is_rejected() {
    for position in 0..CARD_A.len() {
        for flip in [0x01, 0x20, 0x80] {
            let mut damaged = CARD_A.to_vec();
            damaged[position] ^= flip;
            assert!(!verifies(&damaged), "byte {position} flipped by {flip:#x}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn a_card_with_any_byte_replaced_is_rejected(position in 0..CARD_A.len(), byte: u8) {
        prop_assume!(CARD_A[position] != byte);
        let mut damaged = CARD_A.to_vec();
        damaged[position] = byte;
        prop_assert!(!verifies(&damaged));
    }

    #[test]
    fn any_issued_card_round_trips_and_verifies(
        id: u8, principal: u8, name in "[a-z0-9]{1,10}(-[a-z0-9]{2,6}){1,3}", seed: [u8; 32],
    ) {
        let key = conclave_crypto::AgentKey::from_seed(seed).public_key();
        let claims = claims(id, principal, &name, key);
        let card = conclave_crypto::AgentCard::issue(&registry_key(), claims.clone());
        let read = EncodedAgentCard::from_canonical_bytes(&card.encoded().to_canonical_bytes()).unwrap();
        prop_assert_eq!(read.unverified_claims(), &claims);
        let signer: PublicKey = registry_key().public_key();
        prop_assert_eq!(read.verify(&signer, &WireVersions::for_stored_history()), Ok(card));
    }

    #[test]
    fn arbitrary_bytes_do_not_verify_as_a_card(bytes in proptest::collection::vec(any::<u8>(), 0..256)) {
        prop_assert!(!verifies(&bytes));
    }
}
