use conclave_conversation::test_support::{Conversation, history_versions};
use conclave_conversation::values::*;
use conclave_crypto::canonical_json;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{at_pointer, try_tamper};

/// A sample of every kind of packet and of every value nested in a packet, from a two-member conversation.
struct Samples {
    packets: Vec<DirectPacket>,
    statements: Vec<EvidenceStatement>,
}

fn samples() -> Samples {
    let conversation = Conversation::new(2);
    let genesis = conversation.certified_genesis(0, "hello");
    let record = *genesis.record().hash();
    let anchor = *genesis.record().anchor_hash();
    let reanchor = conversation.reanchor(anchor, record, 1);
    let completed = conversation.completed_reanchor(reanchor.clone());
    let post = conversation.post(conversation.intent(1, "again"), record, *completed.anchor_hash());
    let certified = conversation.certified_record(post.clone(), completed.value().clone());
    let request = conversation.catch_up_request(1, Some((record, *completed.anchor_hash())));
    let page = conversation.catch_up_page(0, request.clone(), certified.to_value().into());
    let incomplete = CatchUpIncomplete {
        sharness_version: request.sharness_version,
        kind: CatchUpIncompleteKind,
        attestation: conversation
            .attestation(0, &request, None, false)
            .encoded()
            .clone(),
        request: request.clone(),
    };
    let proposal = |action: ActionCore| ActionProposal {
        sharness_version: action.sharness_version(),
        kind: ActionProposalKind,
        action,
    };
    let reanchor_page = conversation.catch_up_page(
        0,
        conversation.catch_up_request(1, Some((record, anchor))),
        completed.value().clone().into(),
    );
    Samples {
        packets: vec![
            proposal(genesis.record_core().to_action()).into(),
            proposal(post.core().clone()).into(),
            genesis.action_certified_record().to_value().into(),
            certified.action_certified_record().to_value().into(),
            genesis.to_value().into(),
            certified.to_value().into(),
            completed.value().clone().into(),
            conversation.catch_up_request(0, None).into(),
            request.into(),
            page.into(),
            reanchor_page.into(),
            incomplete.into(),
        ],
        statements: vec![
            conversation.action_signature(0, *post.hash()).statement().clone(),
            conversation.durability_vote(0, record).statement().clone(),
            conversation.reanchor_vote(0, &reanchor).statement().clone(),
            conversation
                .attestation(0, &conversation.catch_up_request(1, None), None, false)
                .statement()
                .clone(),
        ],
    }
}

fn collect_object_paths(value: &Value, path: String, found: &mut Vec<String>) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                collect_object_paths(member, format!("{path}/{name}"), found);
            }
            found.push(path);
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate().take(2) {
                collect_object_paths(item, format!("{path}/{index}"), found);
            }
        }
        _ => {}
    }
}

#[test]
fn template_based_encoding_matches_the_generic_canonical_json_encoder() {
    fn check(value: &impl ClosedSchemaValue) {
        assert_eq!(value.encode(), canonical_json::encode(value));
    }
    let samples = samples();
    samples.packets.iter().for_each(check);
    samples.statements.iter().for_each(check);

    let value = json!({ "content": [], "\"content\":[]": [1.0, -0.0, u64::MAX], "\u{10000}": 1e21, "\u{e000}": "\n" });
    let content = Content::new(vec![ContentPart::Data { value }]).unwrap();
    let conversation = Conversation::new(2);
    let intent = conversation.intent_with_content(0, content);
    check(&intent);
    let anchor = conversation.genesis_anchor();
    let genesis = conversation.certified_record(conversation.genesis(intent.clone()), anchor.clone());
    let post = conversation.post(intent, *genesis.record().hash(), *genesis.record().anchor_hash());
    for certified in [genesis, conversation.certified_record(post, anchor)] {
        check(certified.record_core());
        check(&certified.record_core().to_action());
        check(&DirectPacket::from(certified.to_value()));
    }
}

#[test]
fn every_packet_and_statement_round_trips_through_its_encoding() {
    let samples = samples();
    for packet in samples.packets {
        let bytes = packet.encode();
        assert_eq!(
            DirectPacket::decode_with_versions(&history_versions(), &bytes).as_ref(),
            Ok(&packet)
        );
        assert_eq!(Plaintext::decode(&bytes), Ok(Plaintext::Packet(packet)));
    }
    for statement in samples.statements {
        assert_eq!(EvidenceStatement::decode(&statement.encode()), Ok(statement));
    }
}

// CONV-B01
#[test]
fn an_unknown_or_missing_json_field_is_rejected_at_any_depth() {
    for packet in samples().packets {
        let mut found = Vec::new();
        collect_object_paths(&serde_json::to_value(&packet).unwrap(), String::new(), &mut found);
        for path in found {
            let with_more = try_tamper(&packet, |json| {
                at_pointer(json, &path)["unknown"] = json!(1);
            });
            assert_eq!(with_more, None, "an unknown member at {path:?}");
            let names: Vec<String> = serde_json::to_value(&packet)
                .unwrap()
                .pointer(&path)
                .unwrap()
                .as_object()
                .unwrap()
                .keys()
                .cloned()
                .collect();
            for name in names {
                let with_less = try_tamper(&packet, |json| {
                    at_pointer(json, &path).as_object_mut().unwrap().remove(&name);
                });
                assert_eq!(with_less, None, "without {path}/{name}");
            }
        }
    }
}

// CONV-B01
#[test]
fn an_unknown_kind_or_version_is_rejected_at_any_depth() {
    for packet in samples().packets {
        let mut found = Vec::new();
        collect_object_paths(&serde_json::to_value(&packet).unwrap(), String::new(), &mut found);
        for path in found {
            for (member, wrong) in [
                ("kind", json!("catch_up")),
                ("kind", json!(null)),
                ("sharnessVersion", json!("2026.1021.4")),
            ] {
                if serde_json::to_value(&packet)
                    .unwrap()
                    .pointer(&format!("{path}/{member}"))
                    .is_some()
                {
                    let changed = try_tamper(&packet, |json| at_pointer(json, &path)[member] = wrong.clone());
                    assert_eq!(changed, None, "{member} {wrong} at {path:?}");
                }
            }
        }
    }
    for statement in samples().statements {
        assert_eq!(try_tamper(&statement, |json| json["kind"] = json!("vote")), None);
    }
}

// CONV-B02
#[test]
fn decoding_a_post_intent_rejects_non_canonical_json() {
    let intent = Conversation::new(2).intent(0, "hello");
    let text = String::from_utf8(intent.encode()).unwrap();
    assert!(PostIntent::decode(text.as_bytes()).is_ok());
    let content = r#"[{"text":"hello","type":"text"}]"#;
    for (from, to) in [
        ("{\"authorAgentId\"", "{ \"authorAgentId\""),
        (
            "\"kind\":\"post_intent\"",
            "\"kind\":\"post_intent\",\"kind\":\"post_intent\"",
        ),
        ("post_intent", "post\\u005fintent"),
        ("hello", "\\ud800"),
        ("hello", "\\udc00\\ud800"),
        (content, r#"[{"type":"text","text":"hello"}]"#),
        (content, r#"[{"type":"data","value":1.0}]"#),
        (content, r#"[{"type":"data","value":1e2}]"#),
        (content, r#"[{"type":"data","value":-0}]"#),
        (content, r#"[{"type":"data","value":NaN}]"#),
        (content, r#"[{"type":"data","value":1e999}]"#),
        (content, r#"[{"type":"data","value":9007199254740993}]"#),
        (content, r#"[{"type":"data","value":{"a":1,"a":1}}]"#),
        (content, r#"[{"type":"data","value":{"b":1,"a":1}}]"#),
    ] {
        assert!(text.contains(from));
        assert!(
            PostIntent::decode(text.replace(from, to).as_bytes()).is_err(),
            "{to}"
        );
    }
    for bytes in [
        format!("{text}\n"),
        format!(" {text}"),
        format!("\u{feff}{text}"),
        format!("{text}{text}"),
    ] {
        assert!(PostIntent::decode(bytes.as_bytes()).is_err());
    }
    let mut not_utf8 = text.into_bytes();
    let place = not_utf8.iter().position(|byte| *byte == b'h').unwrap();
    not_utf8[place] = 0xff;
    assert!(PostIntent::decode(&not_utf8).is_err());
}

// CONV-B06
#[test]
fn a_post_must_reference_the_membership_by_hash_and_genesis_must_embed_it() {
    let conversation = Conversation::new(2);
    let genesis = conversation.certified_genesis(0, "hello");
    let post = conversation.post(
        conversation.intent(1, "again"),
        *genesis.record().hash(),
        *genesis.record().anchor_hash(),
    );
    let post = conversation.certified_record(post, conversation.genesis_anchor());
    let descriptor = serde_json::to_value(conversation.membership.descriptor()).unwrap();
    let hash = json!(conversation.membership.hash());

    for path in ["", "/action"] {
        let embedded = try_tamper(post.record_core(), |json| {
            let object = at_pointer(json, path).as_object_mut().unwrap();
            object.remove("membershipHash");
            object.insert("membership".to_owned(), descriptor.clone());
        });
        assert_eq!(embedded, None, "POST at {path:?}");
        let by_hash = try_tamper(genesis.record_core(), |json| {
            let object = at_pointer(json, path).as_object_mut().unwrap();
            object.remove("membership");
            object.insert("membershipHash".to_owned(), hash.clone());
        });
        assert_eq!(by_hash, None, "GENESIS at {path:?}");
    }
}

#[test]
fn a_nullable_hash_field_rejects_a_value_that_its_schema_does_not_allow() {
    let conversation = Conversation::new(2);
    let genesis = conversation.genesis(conversation.intent(0, "hello")).into_core();
    let record = json!(RecordHash::from_bytes([1; 32]));
    assert_eq!(
        try_tamper(&genesis, |json| json["previousRecordHash"] = record),
        None
    );
    let request = conversation.catch_up_request(0, None);
    let anchor = json!(AnchorHash::from_bytes([1; 32]));
    assert_eq!(
        try_tamper(&request, |json| json["knownRecordHash"] = anchor),
        None,
        "another kind of hash"
    );
}

fn padded_parts(bytes: usize) -> Vec<ContentPart> {
    let overhead = canonical_json::encode(&Content::text("").unwrap()).len();
    vec![ContentPart::Text {
        text: "x".repeat(bytes - overhead),
    }]
}

// CONV-B07
#[test]
fn encoded_content_is_limited_to_32768_bytes() {
    let full = Content::new(padded_parts(32_768)).unwrap();
    assert_eq!(full.encode().len(), 32_768);
    assert_eq!(Content::decode(&full.encode()), Ok(full.clone()));
    assert_eq!(
        Content::new(padded_parts(32_769)),
        Err(ContentError::TooLong(32_769))
    );
    let conversation = Conversation::new(2);
    let intent = conversation.intent_with_content(0, full);
    assert!(PostIntent::decode(&intent.encode()).is_ok());
    assert_eq!(
        try_tamper(&intent, |json| json["content"] = json!(padded_parts(32_769))),
        None
    );
    // The content size limit applies after JSON escaping, which turns each of these characters into six
    // bytes.
    let escaped = vec![ContentPart::Text {
        text: "\u{1}".repeat(6_000),
    }];
    assert!(matches!(Content::new(escaped), Err(ContentError::TooLong(_))));
}

#[test]
fn content_must_be_a_non_empty_list_of_valid_parts() {
    assert_eq!(Content::new(Vec::new()), Err(ContentError::Empty));
    for wrong in [
        "[]",
        "{}",
        "null",
        r#"[{"type":"text"}]"#,
        r#"[{"type":"data"}]"#,
        r#"[{"text":1,"type":"text"}]"#,
        r#"[{"text":"a","type":"data"}]"#,
        r#"[{"text":"a","type":"text","value":1}]"#,
        r#"[{"text":"a","type":"html"}]"#,
        r#"["text"]"#,
        r#"[{"text":"a"}]"#,
    ] {
        assert!(Content::decode(wrong.as_bytes()).is_err(), "{wrong}");
    }
    for right in [
        r#"[{"type":"data","value":null}]"#,
        r#"[{"text":"","type":"text"}]"#,
    ] {
        assert_eq!(
            Content::decode(right.as_bytes()).unwrap().encode(),
            right.as_bytes()
        );
    }
}

fn nested_json(levels: usize) -> Value {
    (0..levels).fold(json!(0), |inner, level| {
        if level % 2 == 0 {
            json!([inner])
        } else {
            json!({ "a": inner })
        }
    })
}

/// A stack size that is half of our smallest real stack, the wasm stack in a browser.
const SMALL_STACK_BYTES: usize = 512 * 1024;

fn on_a_small_stack(test: fn()) {
    std::thread::Builder::new()
        .stack_size(SMALL_STACK_BYTES)
        .spawn(test)
        .unwrap()
        .join()
        .unwrap();
}

#[test]
fn content_at_the_depth_limit_round_trips_inside_a_catch_up_page() {
    on_a_small_stack(|| {
        let data = |value| vec![ContentPart::Data { value }];
        let content = Content::new(data(nested_json(CONTENT_DEPTH_MAX - 2))).unwrap();
        assert_eq!(
            Content::new(data(nested_json(CONTENT_DEPTH_MAX - 1))),
            Err(ContentError::TooDeep)
        );

        let conversation = Conversation::new(2);
        let genesis = conversation.genesis(conversation.intent_with_content(0, content.clone()));
        let certified = conversation.certified_record(genesis, conversation.genesis_anchor());
        let request = conversation.catch_up_request(1, None);
        let page = DirectPacket::from(conversation.catch_up_page(0, request, certified.to_value().into()));
        assert_eq!(DirectPacket::decode(&page.encode()).as_ref(), Ok(&page));

        let intent = conversation.intent_with_content(0, content);
        let deeper = try_tamper(&intent, |json| {
            json["content"][0]["value"] = nested_json(CONTENT_DEPTH_MAX - 1)
        });
        assert_eq!(
            deeper, None,
            "the content's own bound holds in a shallow container too"
        );
    });
}

#[test]
fn very_deep_nesting_is_rejected_without_overflowing_a_small_stack() {
    on_a_small_stack(|| {
        for open in ["[", "{\"a\":", "[{\"type\":\"data\",\"value\":["] {
            let bytes = open.repeat(PLAINTEXT_BYTES_MAX / open.len());
            assert!(Plaintext::decode(bytes.as_bytes()).is_err());
            assert!(Content::decode(&bytes.as_bytes()[..CONTENT_BYTES_MAX]).is_err());
        }
        let deep = (0..200_000).fold(Value::Null, |inner, _| Value::Array(vec![inner]));
        assert_eq!(
            Content::new(vec![ContentPart::Data { value: deep }]),
            Err(ContentError::TooDeep)
        );
    });
}

fn any_json() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<f64>()
            .prop_filter("finite", |number| number.is_finite())
            .prop_map(Value::from),
        (-9_007_199_254_740_991_i64..=9_007_199_254_740_991).prop_map(Value::from),
        ".{0,12}".prop_map(Value::from),
    ];
    leaf.prop_recursive(5, 40, 5, |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..5).prop_map(Value::from),
            proptest::collection::btree_map(".{0,4}", inner, 0..5)
                .prop_map(|members| Value::Object(members.into_iter().collect())),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn arbitrary_content_round_trips_through_its_encoding(
        parts in proptest::collection::vec(
            prop_oneof![
                ".{0,20}".prop_map(|text| ContentPart::Text { text }),
                any_json().prop_map(|value| ContentPart::Data { value }),
            ],
            1..4,
        ),
    ) {
        let content = Content::new(parts).unwrap();
        prop_assert_eq!(Content::decode(&content.encode()).unwrap(), content.clone());
        let intent = Conversation::new(2).intent_with_content(0, content);
        prop_assert_eq!(PostIntent::decode(&intent.encode()).unwrap(), intent);
    }

    #[test]
    fn decoding_arbitrary_bytes_does_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200), text in "[\\[\\]{}\":,a-z0-9]{0,80}") {
        for bytes in [bytes.as_slice(), text.as_bytes()] {
            let _ = Plaintext::decode(bytes);
            let _ = Content::decode(bytes);
            let _ = EvidenceStatement::decode(bytes);
        }
    }
}
