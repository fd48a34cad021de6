//! Tests that the largest artifacts fit the limits, with full certificates and the longest names and content.

use conclave_conversation::outer_message::{open_outer_message, seal_outer_message};
use conclave_conversation::test_support::{Agent, Conversation};
use conclave_conversation::values::*;
use conclave_conversation::verification::VerifiedCatchUpPage;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::sealed_body;
use conclave_crypto::signed_message::BODY_BYTES_MAX;
use conclave_crypto::wire_version::{WIRE_VERSION, WireVersions};

fn largest_conversation() -> Conversation {
    let agents =
        (0..MEMBERS_MAX).map(|number| Agent::named(number, &format!("agent-{number:0>26}"), WIRE_VERSION));
    Conversation::from_agents(agents.collect())
}

fn largest_content() -> Content {
    let overhead = Content::text("").unwrap().encode().len();
    let content = Content::text("x".repeat(CONTENT_BYTES_MAX - overhead)).unwrap();
    assert_eq!(content.encode().len(), CONTENT_BYTES_MAX);
    content
}

/// Seals a plaintext to all 32 members, and checks that the last member can open and decode it.
fn assert_round_trips(conversation: &Conversation, plaintext: &Plaintext) {
    let bytes = plaintext.encode();
    assert!(
        bytes.len() <= PLAINTEXT_BYTES_MAX_AT_32_MEMBERS,
        "{} bytes",
        bytes.len()
    );
    let sender = conversation.agent(0);
    let reader = conversation.agent(31);
    let mut randomness = SeededRandomness::new(1);
    let message = seal_outer_message(
        &bytes,
        &conversation.membership,
        &sender.card,
        &sender.key,
        WIRE_VERSION,
        &mut randomness,
    )
    .unwrap();
    assert!(message.body().len() <= BODY_BYTES_MAX);
    let opened = open_outer_message(
        message.encoded(),
        &conversation.membership,
        &reader.card,
        &reader.key,
        &WireVersions::for_live_messages(),
    );
    assert_eq!(opened.unwrap().plaintext, *plaintext);
}

fn assert_verifies(conversation: &Conversation, page: &CatchUpPage) {
    let responder = conversation.agent(0).id();
    let verified = VerifiedCatchUpPage::verify(
        page.clone(),
        &responder,
        &conversation.membership,
        &mut Default::default(),
    );
    assert!(verified.is_ok(), "{verified:?}");
}

#[test]
fn the_plaintext_size_limits_match_those_of_sealed_body() {
    assert_eq!(
        sealed_body::plaintext_length_max(MEMBERS_MIN),
        PLAINTEXT_BYTES_MAX
    );
    assert_eq!(
        sealed_body::plaintext_length_max(MEMBERS_MAX),
        PLAINTEXT_BYTES_MAX_AT_32_MEMBERS
    );
}

// CONV-B08
#[test]
fn the_largest_catch_up_page_after_a_backend_restore_verifies_and_fits_in_a_message() {
    let conversation = largest_conversation();
    let genesis = conversation.certified_genesis(0, "hello");
    let record = *genesis.record().hash();
    let anchor = *genesis.record().anchor_hash();
    let reanchor = conversation.completed_reanchor(conversation.reanchor(anchor, record, 1));
    let intent = conversation.intent_with_content(1, largest_content());
    let post = conversation.post(intent, record, *reanchor.anchor_hash());
    let post = conversation.certified_record(post, reanchor.value().clone());
    let request = conversation.catch_up_request(1, Some((record, *reanchor.anchor_hash())));
    let page = conversation.catch_up_page(0, request, post.to_value().into());
    assert_verifies(&conversation, &page);
    assert_round_trips(&conversation, &Plaintext::Packet(page.into()));
}

// CONV-B08
#[test]
fn the_largest_catch_up_page_with_the_first_post_verifies_and_fits_in_a_message() {
    let conversation = largest_conversation();
    let genesis = conversation.genesis(conversation.intent_with_content(0, largest_content()));
    let genesis = conversation.certified_record(genesis, conversation.genesis_anchor());
    let request = conversation.catch_up_request(1, None);
    let page = conversation.catch_up_page(0, request, genesis.to_value().into());
    assert_verifies(&conversation, &page);
    assert_round_trips(&conversation, &Plaintext::Packet(page.into()));
}

// CONV-B09
#[test]
fn the_largest_attestation_fits_in_an_evidence_message() {
    let conversation = largest_conversation();
    let genesis = conversation.certified_genesis(0, "hello");
    let record = *genesis.record().hash();
    let anchor = *genesis.record().anchor_hash();
    let completed = conversation.completed_reanchor(conversation.reanchor(anchor, record, 1));
    let request = conversation.catch_up_request(1, Some((record, anchor)));
    let item = completed.value().clone().into();
    let attestation = conversation.attestation(0, &request, Some(&item), false);
    assert_round_trips(
        &conversation,
        &Plaintext::Evidence(Box::new(attestation.encoded().clone())),
    );
}
