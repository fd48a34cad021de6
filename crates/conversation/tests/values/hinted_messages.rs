//! Tests the wire forms of outer messages and their hints (decision 0032). A hint is an unsigned label that
//! states the kind of the message.

use conclave_conversation::binding::{
    FramingError, HintedMessage, MESSAGES_PER_ENVELOPE_MAX, MessageKindHint, TopicContent,
};
use conclave_conversation::compact;
use conclave_conversation::outer_message::{OuterMessage, OuterMessageError, seal_outer_message};
use conclave_conversation::test_support::{Conversation, SECOND_VERSION, history_versions, wire};
use conclave_conversation::values::{
    ActionProposal, ActionProposalKind, DirectPacket, Plaintext, RecordHash, RouterAnchor,
};
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{EncodedSignedMessage, WIRE_VERSION, WireVersion, WireVersions};
use sha2::{Digest, Sha256};

const PACKED: u8 = 0x80;
const SHORT: u8 = 0x81;
/// The index of the member that sends every message in these tests.
const SENDER: usize = 1;

fn sign(group: &Conversation, plaintext: &Plaintext, version: WireVersion) -> EncodedSignedMessage {
    let agent = group.agent(SENDER);
    let randomness = &mut SeededRandomness::new(1);
    seal_outer_message(
        &plaintext.encode(),
        &group.membership,
        &agent.card,
        &agent.key,
        version,
        randomness,
    )
    .unwrap()
    .into_encoded()
}

fn hinted_message(group: &Conversation, plaintext: &Plaintext, version: WireVersion) -> HintedMessage {
    wire::hinted_message(
        &sign(group, plaintext, version),
        &group.membership,
        group.agent(SENDER),
    )
}

fn open(
    group: &Conversation,
    member: usize,
    message: &HintedMessage,
) -> Result<OuterMessage, OuterMessageError> {
    let agent = group.agent(member);
    message.open(&group.membership, &agent.card, &agent.key, &history_versions())
}

fn vote(group: &Conversation) -> Plaintext {
    let vote = group.durability_vote(SENDER, RecordHash::from_bytes([1; 32]));
    vote.encoded().clone().into()
}

/// Returns a message of each kind, with its expected hint (its unsigned kind label) and the first byte of its
/// wire form.
fn samples(group: &Conversation) -> Vec<(Plaintext, MessageKindHint, u8)> {
    let genesis = group.certified_genesis(0, "first");
    let first = *genesis.record().hash();
    let body = group.reanchor(*genesis.record().anchor_hash(), first, 1);
    let action = group.post(group.intent(SENDER, "second"), first, body.hash());
    let action_hash = *action.hash();
    let reanchor_vote = group.reanchor_vote(SENDER, &body);
    let proposal = ActionProposal {
        sharness_version: WIRE_VERSION,
        kind: ActionProposalKind,
        action: action.core().clone(),
    };
    let anchor = RouterAnchor::from(group.completed_reanchor(body).value().clone());
    let head = group.certified_record(action, anchor);
    let record = *head.record().hash();
    let signature = group.action_signature(SENDER, action_hash);
    let relayed_vote = group.durability_vote(0, record);
    let packet = |packet: DirectPacket| Plaintext::Packet(packet);
    vec![
        (
            packet(proposal.into()),
            MessageKindHint::Proposal(action_hash),
            SHORT,
        ),
        (
            signature.encoded().clone().into(),
            MessageKindHint::Signature(action_hash),
            SHORT,
        ),
        (
            packet(head.action_certified_record().to_value().into()),
            MessageKindHint::Copy(record),
            SHORT,
        ),
        (
            relayed_vote.encoded().clone().into(),
            MessageKindHint::Vote(record),
            SHORT,
        ),
        (
            packet(head.to_value().into()),
            MessageKindHint::Head(record),
            SHORT,
        ),
        (
            packet(genesis.to_value().into()),
            MessageKindHint::Head(first),
            PACKED,
        ),
        (
            reanchor_vote.encoded().clone().into(),
            MessageKindHint::Other,
            PACKED,
        ),
        (
            packet(group.catch_up_request(SENDER, None).into()),
            MessageKindHint::Other,
            PACKED,
        ),
    ]
}

#[test]
fn every_kind_of_message_opens_from_both_its_default_and_its_packed_wire_form() {
    let group = Conversation::new(4);
    for (plaintext, hint, form) in samples(&group) {
        let signed = sign(&group, &plaintext, WIRE_VERSION);
        let message = hinted_message(&group, &plaintext, WIRE_VERSION);
        assert_eq!((message.hint(), message.wire_form()[0]), (hint, form));
        let expected = Ok(OuterMessage {
            sender: group.agent(SENDER).id(),
            message_id: signed.message_id(),
            plaintext,
        });
        for member in 0..4 {
            assert_eq!(open(&group, member, &message), expected);
        }
        assert_eq!(
            open(&group, 0, &HintedMessage::from_signed_packed(hint, &signed)),
            expected
        );
    }
}

/// Pins the bytes of the short wire forms. If this test fails because the compact encoding of a plaintext has
/// changed, change `LABEL` in `binding/message_short_form.rs` before updating the digest.
#[test]
fn the_short_wire_forms_match_their_recorded_digest() {
    let group = Conversation::new(4);
    let mut digest = Sha256::new();
    for (plaintext, ..) in &samples(&group)[..5] {
        digest.update(hinted_message(&group, plaintext, WIRE_VERSION).wire_form());
    }
    assert_eq!(
        hex::encode(digest.finalize()),
        "2dee4bf7f049624e085f4f986ff019bcaf35085a75947c69ecb0acacb0a700bb"
    );
}

#[test]
fn open_rejects_a_message_with_the_wrong_hint() {
    let group = Conversation::new(2);
    let samples = samples(&group);
    for (plaintext, own, _) in &samples {
        let form = hinted_message(&group, plaintext, WIRE_VERSION)
            .wire_form()
            .to_vec();
        for (_, hint, _) in samples.iter().filter(|(_, hint, _)| hint != own) {
            let lie = HintedMessage::new(*hint, form.clone());
            assert_eq!(open(&group, 0, &lie), Err(OuterMessageError::FalseHint));
        }
    }
}

#[test]
fn a_message_uses_the_packed_form_if_its_version_differs_from_the_membership() {
    let group = Conversation::new(2);
    let message = hinted_message(&group, &vote(&group), SECOND_VERSION);
    assert_eq!(message.wire_form()[0], PACKED);
    assert_eq!(open(&group, 0, &message).unwrap().plaintext, vote(&group));
}

#[test]
fn a_short_form_message_is_rejected_once_its_wire_version_is_retired() {
    let group = Conversation::new(2);
    let message = hinted_message(&group, &vote(&group), WIRE_VERSION);
    let agent = group.agent(0);
    let live = WireVersions::from_slice(&[SECOND_VERSION]);
    assert_eq!(
        message.open(&group.membership, &agent.card, &agent.key, &live),
        Err(OuterMessageError::WrongSignature)
    );
}

#[test]
fn a_corrupted_truncated_or_extended_short_form_message_is_rejected() {
    let group = Conversation::new(2);
    let message = hinted_message(&group, &vote(&group), WIRE_VERSION);
    let is_rejected = |form: Vec<u8>| open(&group, 0, &HintedMessage::new(message.hint(), form)).is_err();
    for place in 0..message.wire_form().len() {
        let mut changed = message.wire_form().to_vec();
        changed[place] ^= 1;
        assert!(is_rejected(changed), "byte {place}");
        assert!(
            is_rejected(message.wire_form()[..place].to_vec()),
            "{place} bytes"
        );
    }
    assert!(is_rejected([message.wire_form(), &[0]].concat()));
}

#[test]
fn a_short_form_message_needs_a_well_formed_summary_signed_by_a_member() {
    let group = Conversation::new(2);
    let summary = compact::pack(&vote(&group), &group.membership).unwrap();
    let rejection = |sender, summary: &[u8]| {
        let form =
            wire::unsigned_short_form(&group.membership, sender, summary, &mut SeededRandomness::new(1));
        open(
            &group,
            0,
            &HintedMessage::new(MessageKindHint::for_plaintext(&vote(&group)), form),
        )
        .unwrap_err()
    };
    assert_eq!(rejection(1, &summary), OuterMessageError::WrongSignature);
    assert_eq!(rejection(2, &summary), OuterMessageError::NotAMember);
    let longer = [&summary[..], &[0]].concat();
    assert!(matches!(rejection(1, &longer), OuterMessageError::Summary(_)));
}

#[test]
fn a_short_form_message_does_not_contain_the_post_text_in_the_clear() {
    let group = Conversation::new(2);
    let (proposal, ..) = &samples(&group)[0];
    let shows_text = |bytes: &[u8]| bytes.windows(6).any(|window| window == b"second");
    assert!(shows_text(&compact::pack(proposal, &group.membership).unwrap()));
    assert!(!shows_text(
        hinted_message(&group, proposal, WIRE_VERSION).wire_form()
    ));
}

#[test]
fn the_estimated_number_of_signed_statements_in_a_message_is_a_close_upper_bound() {
    let group = Conversation::new(4);
    for ((plaintext, ..), statements) in samples(&group).iter().zip([0, 1, 8, 1, 12]) {
        let estimate = hinted_message(&group, plaintext, WIRE_VERSION).rebuilt_statement_count_max(4);
        assert!(
            (statements..=statements + 3).contains(&estimate),
            "{estimate} for {statements}"
        );
    }
}

#[test]
fn an_envelope_must_contain_1_to_16_complete_messages() {
    let message = HintedMessage::new(MessageKindHint::Vote(RecordHash::from_bytes([1; 32])), vec![2; 3]);
    let content = |count| HintedMessage::encode_all(&vec![message.clone(); count]);
    assert_eq!(
        content(1),
        [&[6, 4][..], &[1; 32], &[0, 0, 0, 3, 2, 2, 2]].concat()
    );
    for count in [1, MESSAGES_PER_ENVELOPE_MAX] {
        let expected = TopicContent::Messages(vec![message.clone(); count]);
        assert_eq!(TopicContent::parse(&content(count)), Ok(expected));
    }
    let mut wrong = vec![
        content(MESSAGES_PER_ENVELOPE_MAX + 1),
        [content(1), vec![0]].concat(),
    ];
    wrong.extend((0..content(1).len()).map(|length| content(1)[..length].to_vec()));
    wrong.push(vec![6, 0xff, 0, 0, 0, 0]);
    wrong.push(vec![6, 0, 0xff, 0xff, 0xff, 0xff]);
    for content in wrong {
        assert_eq!(TopicContent::parse(&content), Err(FramingError::Content));
    }
}
