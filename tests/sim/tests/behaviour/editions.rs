//! Tests the two editions of the wire format together: who may write to a signed topic, and that topics of
//! different editions stay separate.

use conclave_envelope::{WireFormatEditions, request::publish::SIGNED_ENVELOPES_MAX};
use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{
    ClientEnvelope, GroupMessage, ServerEnvelope, client_envelope::Payload, publish_error::Reason,
};
use conclave_sim::backend::signer::Signer;
use prost::Message as _;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{
    archive::{SHARD, assert_archived_after, world_with},
    client::*,
    edition::Edition::{Contract, Newest},
    identities::expect_rejection,
    subscribe::delivered_ids,
    world::World,
};

fn signed_message(text: &str) -> ClientEnvelope {
    Newest.message(&group(1), APPLICATION, text.as_bytes())
}

fn with_changed_message(
    mut envelope: ClientEnvelope,
    change: impl FnOnce(GroupMessage) -> GroupMessage,
) -> ClientEnvelope {
    let Some(Payload::GroupMessage(message)) = envelope.payload.take() else {
        panic!("a group message")
    };
    ClientEnvelope {
        payload: Some(Payload::GroupMessage(change(message))),
    }
}

fn forged_message(text: &str) -> ClientEnvelope {
    with_changed_message(signed_message(text), |message| {
        Signer::from_name(b"stranger").sign_message(message)
    })
}

fn bodies(stored: Vec<ServerEnvelope>) -> Vec<ClientEnvelope> {
    stored.into_iter().filter_map(|stored| stored.envelope).collect()
}

// API-220, API-223
#[test]
fn forged_or_unsigned_envelope_on_a_signed_topic_fails_the_whole_publish() {
    let unsigned = with_changed_message(signed_message("x"), |message| GroupMessage {
        signature: Vec::new().into(),
        ..message
    });
    let mut entry = Signer::from_name(b"stranger").sealed_entry(1);
    entry.commit_log_id = Signer::from_name(&group(1)).id().to_vec().into();
    let entry = ClientEnvelope {
        payload: Some(Payload::SealedCommitLogEntry(entry)),
    };
    for shards in [1, 4] {
        let world = World::new(shards);
        for (bad, reason) in [
            (forged_message("x"), Reason::InvalidSignature),
            (entry.clone(), Reason::InvalidSignature),
            (unsigned.clone(), Reason::MalformedPayload),
        ] {
            let envelopes = vec![
                signed_message("good"),
                bad,
                forged_message("later"),
                ClientEnvelope::default(),
            ];
            assert_eq!(
                expect_rejection(world.publish(envelopes[..2].to_vec())),
                (Some(1), reason)
            );
            assert_eq!(expect_rejection(world.publish(envelopes)), (Some(1), reason));
        }
        assert_eq!(world.read_all(&Newest.group_topic(&group(1))), []);
    }
}

// API-222
#[test]
fn duplicate_envelope_is_accepted_even_if_its_signature_is_invalid() {
    let world = World::new(1);
    let stored = world.publish(vec![signed_message("x")]).expect("published");
    let hash = hex::encode(Sha256::digest(forged_message("x").encode_to_vec()));
    world.run_sql(SHARD, &format!("UPDATE envelope SET hash = x'{hash}'"));
    assert_eq!(
        ids(&world.publish(vec![forged_message("x")]).expect("a duplicate")),
        ids(&stored)
    );
}

#[test]
fn publish_rejects_more_than_a_thousand_signed_envelopes() {
    let world = World::new(1);
    let mut envelopes = vec![signed_message("x"); SIGNED_ENVELOPES_MAX as usize];
    envelopes.push(Contract.message(&group(1), APPLICATION, b"not counted"));
    world.publish(envelopes.clone()).expect("published");
    envelopes.push(signed_message("x"));
    assert_eq!(
        expect_rejection(world.publish(envelopes)),
        (None, Reason::TooLarge)
    );
}

#[test]
fn short_topic_stays_separate_from_a_signed_topic_with_the_same_prefix() {
    let long = Newest.group_topic(&group(1));
    let prefix: GroupId = long[1..17].try_into().expect("16 bytes");
    let topics = [Contract.group_topic(&prefix), long];
    let padded = [&topics[0][..], &[0; 16]].concat();
    let sent = [
        Contract.message(&prefix, COMMIT, &[1; 1_000]),
        Newest.message(&group(1), COMMIT, &[2; 1_000]),
    ];

    let world = world_with(false, |_| {});
    let mut stream = world.open_duplex();
    stream.update(
        1,
        vec![
            topic_query(&padded, 0),
            topic_query(&topics[0], 0),
            topic_query(&topics[1], 0),
        ],
        &[],
    );
    stream.update(2, Vec::new(), std::slice::from_ref(&padded));
    assert_eq!(stream.frames(&world).1, None);
    let ids = ids(&world.publish(sent.to_vec()).expect("published"));
    let expected = [0, 1].map(|n| (topics[n].clone(), vec![ids[n]]));
    assert_eq!(delivered_ids(&stream.frames(&world).0), expected.into());
    drop(stream);

    assert_archived_after(&world, 2);
    let restored = world_with(true, |_| {});
    restored.restore(&world.back_up()).expect("restored");
    for world in [&world, &restored] {
        let both = world.query(vec![topic_query(&padded, 0), topic_query(&topics[0], 0)], 9);
        assert_eq!(bodies(both.expect("a page").envelopes), sent[..1]);
        assert_eq!(world.newest(&topics, true).expect("heads").results.len(), 2);
        world
            .run_command("delete-topic", &json!({ "topic": hex::encode(&topics[0]) }))
            .expect("deleted");
        assert_eq!(world.read_all(&topics[0]), []);
        assert_eq!(bodies(world.read_all(&topics[1])), sent[1..]);
    }
}

// API-230, API-281
#[test]
fn deployment_limited_to_the_older_wire_format_rejects_signed_envelopes_and_signed_topics() {
    let world = world_with(false, |configuration| {
        configuration.limits.editions = WireFormatEditions::Contract
    });
    for envelope in [signed_message("x"), Newest.commit_log_entry(&group(1), 1)] {
        assert_eq!(
            expect_rejection(world.publish(vec![envelope])),
            (Some(0), Reason::MalformedPayload)
        );
    }
    let plain = vec![
        Contract.message(&group(1), APPLICATION, b"x"),
        Contract.commit_log_entry(&group(1), 1),
    ];
    world.publish(plain).expect("published");
    let topic = Newest.group_topic(&group(1));
    let entries = vec![topic_query(&topic, 0)];
    let topics = [topic];
    let updated = |adds, removes: &[Vec<u8>]| {
        let mut stream = world.open_duplex();
        stream.update(1, adds, removes);
        stream.frames(&world).1.and_then(Result::err)
    };
    let failures = [
        world.query(entries.clone(), 1).err(),
        world.newest(&topics, false).err(),
        world.subscribe(entries.clone()).err(),
        updated(entries, &[]),
        updated(Vec::new(), &topics),
    ];
    assert_eq!(
        failures.map(|failure| failure.map(|status| status.code)),
        [Some(Code::InvalidArgument); 5]
    );
}
