//! Tests the limits on a publish request, which failure is reported, and the detection of duplicates within a
//! request.

use conclave_proto::xmtp::{
    backend::v1::{
        ClientEnvelope, GroupMessage, KeyPackage, WelcomeMessage,
        client_envelope::Payload,
        welcome_message::{V1, Version},
    },
    identity::associations::{self, CreateInbox, IdentityAction, IdentityUpdate, identity_action::Kind},
};
use proptest::prelude::*;

use super::*;

fn payload(payload: Payload) -> ClientEnvelope {
    ClientEnvelope {
        payload: Some(payload),
    }
}

/// Builds a Welcome envelope that carries `data` to the installation `[key; 32]`.
fn welcome(key: u8, data: &[u8]) -> ClientEnvelope {
    payload(Payload::WelcomeMessage(WelcomeMessage {
        version: Some(Version::V1(V1 {
            installation_key: vec![key; 32].into(),
            data: Bytes::copy_from_slice(data),
            ..V1::default()
        })),
    }))
}

fn malformed_envelope() -> ClientEnvelope {
    payload(Payload::GroupMessage(GroupMessage::default()))
}

fn key_package() -> ClientEnvelope {
    payload(Payload::KeyPackage(KeyPackage::default()))
}

/// Admits a request in encoded and in decoded form, and asserts that the results match.
fn admit(envelopes: &[ClientEnvelope], limits: &Limits) -> Result<AdmittedPublish, PublishFailure> {
    let request = PublishRequest {
        envelopes: envelopes.to_vec(),
    };
    let encoded = request.encode_to_vec();
    let decoded = AdmittedPublish::admit(&request, encoded.len() as u64, limits);
    assert_eq!(AdmittedPublish::decode(encoded.into(), limits), decoded);
    decoded
}

fn index_and_reason(failure: &PublishFailure) -> (Option<u32>, Reason) {
    let error = failure.to_publish_error().expect("a publish error");
    assert_eq!(
        error.message,
        failure.to_string(),
        "the detail says what the status says"
    );
    (error.index, error.reason())
}

// API-221, API-222
#[test]
fn duplicate_envelopes_keep_their_position_and_refer_to_their_first_occurrence() {
    let a = welcome(1, b"a");
    let b = welcome(1, b"b");
    let elsewhere = welcome(2, b"a");
    let publish = admit(
        &[a.clone(), b.clone(), a.clone(), elsewhere, b, a],
        &Limits::default(),
    )
    .expect("admitted");
    assert_eq!(publish.envelopes().len(), 6);
    assert_eq!(publish.first_occurrence_indexes(), [0, 1, 0, 3, 1, 0]);
    assert_eq!(
        publish
            .distinct_envelopes()
            .map(|(index, _)| index)
            .collect::<Vec<_>>(),
        [0, 1, 3]
    );
    assert_eq!(publish.topics().len(), 2);
    let (envelopes, first_copies) = publish.into_parts();
    assert_eq!(
        (envelopes[2].message_hash(), first_copies[2]),
        (envelopes[0].message_hash(), 0)
    );
}

#[test]
fn an_empty_publish_request_is_admitted() {
    assert_eq!(
        admit(&[], &Limits::default())
            .expect("admitted")
            .envelopes()
            .len(),
        0
    );
}

// API-223
#[test]
fn a_publish_failure_reports_the_index_of_the_first_invalid_envelope() {
    let limits = Limits {
        max_envelope_bytes: 60,
        ..Limits::default()
    };
    let large = welcome(1, &[0; 100]);
    let fine = welcome(1, b"");
    let failure =
        |envelopes: &[ClientEnvelope]| index_and_reason(&admit(envelopes, &limits).expect_err("refused"));
    assert_eq!(
        failure(&[fine.clone(), malformed_envelope(), large.clone()]),
        (Some(1), Reason::MalformedPayload)
    );
    assert_eq!(
        failure(&[fine.clone(), large.clone(), malformed_envelope()]),
        (Some(1), Reason::TooLarge)
    );
    assert_eq!(
        failure(&[malformed_envelope(), malformed_envelope(), fine]),
        (Some(0), Reason::MalformedPayload)
    );
    assert_eq!(
        failure(&[malformed_envelope(), key_package()]),
        (Some(0), Reason::MalformedPayload)
    );
}

// API-223
#[test]
fn an_undecodable_envelope_is_reported_with_its_index() {
    let fine = PublishRequest {
        envelopes: vec![welcome(1, b"")],
    }
    .encode_to_vec();
    let encoded = [&fine[..], &[0x0a, 1, 0xff], &fine].concat();
    let failure = AdmittedPublish::decode(encoded.into(), &Limits::default()).expect_err("refused");
    assert_eq!(index_and_reason(&failure), (Some(1), Reason::MalformedPayload));
}

// API-223
#[test]
fn an_undecodable_request_is_reported_without_an_envelope_index() {
    for encoded in [&[0xff][..], &[0x0a], &[0x0a, 5, 1], &[0x08, 1]] {
        let failure = AdmittedPublish::decode(Bytes::copy_from_slice(encoded), &Limits::default());
        assert_eq!(
            index_and_reason(&failure.expect_err("refused")),
            (None, Reason::MalformedPayload)
        );
    }
}

// API-223
#[test]
fn publish_limits_on_envelope_size_and_topic_count_are_inclusive() {
    let envelopes = [welcome(1, b"x"), welcome(2, b"x"), welcome(2, b"y")];
    let request_bytes = PublishRequest {
        envelopes: envelopes.to_vec(),
    }
    .encoded_len() as u64;
    let envelope_bytes = envelopes[0].encoded_len() as u64;
    let exact = Limits {
        max_request_bytes: request_bytes,
        max_envelope_bytes: envelope_bytes,
        max_publish_topics: 2,
        ..Limits::default()
    };
    assert!(admit(&envelopes, &exact).is_ok());
    let rejected = |limits: Limits| index_and_reason(&admit(&envelopes, &limits).expect_err("refused"));
    let limits = Limits {
        max_envelope_bytes: envelope_bytes - 1,
        ..exact
    };
    assert_eq!(rejected(limits), (Some(0), Reason::TooLarge));
    assert_eq!(
        rejected(Limits {
            max_publish_topics: 1,
            ..exact
        }),
        (None, Reason::TooLarge)
    );
}

/// Checks that an identity update with too many actions is rejected before decoding, because decoding a huge
/// number of actions could exhaust the Worker's memory.
// API-223
#[test]
fn an_identity_update_with_too_many_actions_is_rejected_before_decoding() {
    let update = |actions: usize| {
        let update = [0x0a, 0].repeat(actions);
        let envelope = [&[0x22][..], &length(update.len()), &update].concat();
        Bytes::from([&[0x0a][..], &length(envelope.len()), &envelope].concat())
    };
    let limits = Limits {
        max_envelope_bytes: 2_000,
        ..Limits::default()
    };
    let failure =
        |actions| index_and_reason(&AdmittedPublish::decode(update(actions), &limits).expect_err("refused"));
    assert_eq!(failure(2_000_000), (Some(0), Reason::TooLarge));
    assert_eq!(failure(1_001), (Some(0), Reason::TooLarge));
    // These updates fit within the size limit, but would not if each action had a signature.
    assert_eq!(failure(900), (Some(0), Reason::InvalidIdentityUpdate));
    assert_eq!(failure(63), (Some(0), Reason::InvalidIdentityUpdate));
    // This update has few enough actions to be decoded, and is rejected because its inbox id is missing.
    assert_eq!(failure(62), (Some(0), Reason::MalformedPayload));
}

// API-223, API-281
#[test]
fn an_oversized_identity_update_is_reported_as_too_large_regardless_of_action_count() {
    let limits = Limits {
        max_envelope_bytes: 2_000,
        ..Limits::default()
    };
    let reason = |actions: usize| {
        let action = IdentityAction {
            kind: Some(Kind::CreateInbox(CreateInbox {
                initial_identifier: "a".repeat(40),
                ..CreateInbox::default()
            })),
        };
        let update = IdentityUpdate {
            actions: vec![action; actions],
            inbox_id: "ab".repeat(32),
            ..IdentityUpdate::default()
        };
        let request = PublishRequest {
            envelopes: vec![ClientEnvelope {
                payload: Some(Payload::IdentityUpdate(update)),
            }],
        };
        AdmittedPublish::decode(request.encode_to_vec().into(), &limits)
            .map_err(|failure| index_and_reason(&failure))
            .map(drop)
    };
    assert_eq!(reason(40), Ok(()));
    for actions in [50, 62, 63, 64, 100, 1_000] {
        assert_eq!(reason(actions), Err((Some(0), Reason::TooLarge)), "{actions}");
    }
}

/// Encodes `bytes` as a protobuf length delimiter.
fn length(bytes: usize) -> Vec<u8> {
    let mut out = Vec::new();
    prost::encode_length_delimiter(bytes, &mut out).expect("a vector grows as needed");
    out
}

// API-281
#[test]
fn an_oversized_request_fails_with_wire_too_long_instead_of_a_publish_error() {
    let envelopes = [welcome(1, b"x")];
    let limits = Limits {
        max_request_bytes: 40,
        ..Limits::default()
    };
    let failure = admit(&envelopes, &limits).expect_err("too long");
    assert!(matches!(failure, PublishFailure::WireTooLong { max: 40, .. }));
    assert_eq!(failure.to_publish_error(), None);
}

// API-281
#[test]
fn the_re_encoded_request_size_includes_the_framing_of_every_envelope() {
    let request = PublishRequest {
        envelopes: vec![welcome(1, b"x"), welcome(2, &[0; 200])],
    };
    let reencoded = request.encoded_len() as u64;
    let admit = |max_request_bytes| {
        let limits = Limits {
            max_request_bytes,
            ..Limits::default()
        };
        AdmittedPublish::admit(&request, 0, &limits)
    };
    assert!(admit(reencoded).is_ok());
    let failure = admit(reencoded - 1).expect_err("one byte too long");
    assert_eq!(index_and_reason(&failure), (None, Reason::TooLarge));
}

// API-281
#[test]
fn a_request_is_rejected_if_it_exceeds_the_size_limit_once_re_encoded() {
    // We encode a negative enum value in ten bytes, but a client may send only the low five.
    let head = &[0x0a, 32][..];
    let short = [0x20, 0xff, 0xff, 0xff, 0xff, 0x0f];
    let v1 = [head, &[7; 32], &short].concat();
    let wrap =
        |tag: u8, inner: &[u8]| [&[tag, u8::try_from(inner.len()).expect("short")][..], inner].concat();
    let encoded = wrap(0x0a, &wrap(0x12, &wrap(0x0a, &v1)));
    let limits = Limits {
        max_request_bytes: encoded.len() as u64,
        ..Limits::default()
    };
    let failure = AdmittedPublish::decode(encoded.into(), &limits).expect_err("longer re-encoded");
    assert_eq!(index_and_reason(&failure), (None, Reason::TooLarge));
}

// API-223
#[test]
fn decode_prefix_returns_the_envelopes_before_the_first_invalid_one() {
    let request = PublishRequest {
        envelopes: vec![
            welcome(1, b"a"),
            welcome(1, b"a"),
            malformed_envelope(),
            welcome(2, b"b"),
        ],
    };
    let (before, failure) =
        AdmittedPublish::decode_prefix(request.encode_to_vec().into(), &Limits::default());
    assert_eq!(failure.and_then(|failure| failure.index()), Some(2));
    assert_eq!(before.first_occurrence_indexes(), [0, 0]);
    let whole = AdmittedPublish::decode_prefix(Bytes::new(), &Limits::default());
    assert_eq!(whole.1, None);
}

/// Builds an update that has wallet signatures in every kind of action.
fn wallet_update(pairs: usize) -> ClientEnvelope {
    let wallet = Some(associations::Signature {
        signature: Some(associations::signature::Signature::Erc6492(
            associations::SmartContractWalletSignature::default(),
        )),
    });
    let account = Some(associations::Signature {
        signature: Some(associations::signature::Signature::Erc191(
            associations::RecoverableEcdsaSignature::default(),
        )),
    });
    let add = |existing: &Option<associations::Signature>| {
        Kind::Add(associations::AddAssociation {
            existing_member_signature: existing.clone(),
            new_member_signature: wallet.clone(),
            ..Default::default()
        })
    };
    let mut kinds = vec![add(&wallet); pairs];
    kinds.extend([
        add(&account),
        Kind::CreateInbox(associations::CreateInbox {
            initial_identifier_signature: wallet.clone(),
            ..Default::default()
        }),
        Kind::Revoke(associations::RevokeAssociation {
            recovery_identifier_signature: wallet.clone(),
            ..Default::default()
        }),
        Kind::ChangeRecoveryAddress(associations::ChangeRecoveryAddress {
            existing_recovery_identifier_signature: wallet.clone(),
            ..Default::default()
        }),
        Kind::ClaimHandle(associations::ClaimHandle {
            signature: wallet.clone(),
            ..Default::default()
        }),
        Kind::CreateInbox(associations::CreateInbox {
            initial_identifier_signature: account,
            ..Default::default()
        }),
    ]);
    let actions = kinds
        .into_iter()
        .map(|kind| associations::IdentityAction { kind: Some(kind) });
    payload(Payload::IdentityUpdate(associations::IdentityUpdate {
        actions: actions.collect(),
        inbox_id: "0a".repeat(32),
        ..Default::default()
    }))
}

// API-223, API-222
#[test]
fn the_wallet_signature_limit_counts_signatures_in_every_kind_of_action() {
    // An update has `2 * pairs + 5` wallet signatures.
    let limits = Limits {
        max_scw_signatures: 9,
        ..Limits::default()
    };
    assert!(admit(&[wallet_update(2)], &limits).is_ok());
    let failure = admit(&[welcome(1, b""), wallet_update(3)], &limits).expect_err("eleven");
    assert_eq!(index_and_reason(&failure), (Some(1), Reason::TooLarge));
    // The limit on wallet signatures applies to each identity update separately.
    let mut other = wallet_update(2);
    if let Some(Payload::IdentityUpdate(update)) = &mut other.payload {
        update.inbox_id = "0b".repeat(32);
    }
    assert!(admit(&[wallet_update(2), other], &limits).is_ok());
}

// API-222
#[test]
fn duplicate_envelopes_count_towards_the_request_size_limit() {
    let envelope = welcome(1, b"x");
    let one = PublishRequest {
        envelopes: vec![envelope.clone()],
    }
    .encoded_len() as u64;
    let limits = Limits {
        max_request_bytes: one * 2,
        ..Limits::default()
    };
    assert!(admit(&[envelope.clone(), envelope.clone()], &limits).is_ok());
    assert!(admit(&[envelope.clone(), envelope.clone(), envelope], &limits).is_err());
}

proptest! {
    #[test]
    fn decode_does_not_panic_on_arbitrary_bytes(bytes in proptest::collection::vec(prop_oneof![3 => 0u8..40, 1 => 0u8..], 0..80)) {
        let _ = AdmittedPublish::decode(bytes.into(), &Limits::default());
    }

    #[test]
    fn first_occurrence_indexes_point_to_the_first_identical_envelope(picks in proptest::collection::vec((0u8..3, 0u8..3), 0..20)) {
        let envelopes: Vec<_> = picks.iter().map(|(key, data)| welcome(*key, &[*data])).collect();
        let publish = admit(&envelopes, &Limits::default()).expect("admitted");
        let expected: Vec<_> =
            picks.iter().map(|pick| picks.iter().position(|other| other == pick).expect("itself")).collect();
        prop_assert_eq!(publish.first_occurrence_indexes(), &expected[..]);
    }
}
