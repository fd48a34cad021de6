//! Tests that the identifier index is updated atomically with its envelopes. The tests call the shards
//! directly.

use bytes::Bytes;
use conclave_proto::conclave::internal::v1::{Association, ResolveRequest, ResolveResponse, StoreRequest};
use conclave_topiclog::{
    messages::{call_result, routing::ShardRouting},
    platform::{ObjectName, Platform as _},
};
use prost::Message as _;

use super::{
    conditions::{envelope, key_on_shard, store, topic_on_shard},
    world::World,
};

fn association(key: &Bytes, inbox: &'static str, is_live: bool, envelope: u32) -> Association {
    Association {
        key: key.clone(),
        inbox: Bytes::from_static(inbox.as_bytes()),
        is_live,
        envelope,
    }
}

fn look_up_inbox(world: &World, key: &Bytes) -> String {
    let shard = ShardRouting::initial(world.configuration().shard_count).shard_for(key);
    let request = ResolveRequest {
        associations: vec![key.clone()],
        ..Default::default()
    };
    let worker = world.worker();
    let request = request.encode_to_vec();
    let encoded = world.run(async move {
        worker
            .call(ObjectName::Shard(shard), "resolve", request, 60_000)
            .await
    });
    let response = call_result::decode(encoded.expect("an answer"))
        .result
        .expect("found");
    let response = ResolveResponse::decode(response).expect("decodes");
    String::from_utf8(response.inboxes[0].to_vec()).expect("text")
}

/// Builds a request that contains an envelope for an unrelated topic, followed by one inbox update.
fn request(
    world: &World,
    topic: &Bytes,
    key: &Bytes,
    inbox: &'static str,
    body: &str,
    live: bool,
) -> StoreRequest {
    let other = topic_on_shard(world, 0, 70);
    StoreRequest {
        envelopes: vec![envelope(&other, body), envelope(topic, body)],
        associations: vec![association(key, inbox, live, 1)],
        ..Default::default()
    }
}

// API-270
#[test]
fn lookup_returns_the_latest_live_association_and_falls_back_after_a_revocation() {
    for shards in [1, 4] {
        let world = World::new(shards);
        for shard in 0..shards {
            let key = key_on_shard(&world, shard);
            let one = topic_on_shard(&world, shards - 1, shard);
            let two = topic_on_shard(&world, 0, 10 + shard);
            let store = |topic, inbox, body: &str, live| {
                store(
                    &world,
                    &request(&world, topic, &key, inbox, &format!("{shard} {body}"), live),
                )
                .expect("stored");
            };
            assert_eq!(look_up_inbox(&world, &key), "");
            store(&one, "one", "added", true);
            assert_eq!(look_up_inbox(&world, &key), "one");
            store(&two, "two", "added too", true);
            assert_eq!(look_up_inbox(&world, &key), "two");
            store(&two, "two", "revoked", false);
            assert_eq!(look_up_inbox(&world, &key), "one");
            store(&two, "two", "added again", true);
            store(&one, "one", "revoked too", false);
            assert_eq!(look_up_inbox(&world, &key), "two");
            // A late duplicate of an earlier update has no effect.
            store(&two, "two", "revoked", false);
            assert_eq!(look_up_inbox(&world, &key), "two");
            store(&one, "one", "added", true);
            assert_eq!(look_up_inbox(&world, &key), "two");
            // A late duplicate also has no effect when it is published together with a new envelope.
            let mut late = request(&world, &two, &key, "two", &format!("{shard} revoked"), false);
            late.envelopes[0] = envelope(&topic_on_shard(&world, 0, 71), &format!("{shard} new"));
            super::conditions::store(&world, &late).expect("stored");
            assert_eq!(look_up_inbox(&world, &key), "two");
        }
    }
}

// API-270
#[test]
fn higher_sequence_id_wins_when_one_publish_links_an_identifier_to_two_inboxes() {
    for shards in [1, 4] {
        let world = World::new(shards);
        for (n, shard) in (0..shards).enumerate() {
            let key = key_on_shard(&world, shard);
            let n = u32::try_from(n).expect("few");
            let topics = [
                topic_on_shard(&world, shards - 1, 20 + n),
                topic_on_shard(&world, 0, 30 + n),
            ];
            let both = StoreRequest {
                envelopes: topics.iter().map(|topic| envelope(topic, "x")).collect(),
                associations: vec![
                    association(&key, "first", true, 0),
                    association(&key, "second", true, 1),
                ],
                ..Default::default()
            };
            let receipts = store(&world, &both).expect("stored");
            let later = match receipts[0].sequence_id > receipts[1].sequence_id {
                true => "first",
                false => "second",
            };
            assert_eq!(look_up_inbox(&world, &key), later);
        }
    }
}

// API-220, API-270
#[test]
fn association_and_its_update_commit_atomically_despite_a_crash_at_any_step() {
    let mut steps = 0;
    loop {
        let world = World::new(4);
        for shard in 0..4 {
            let envelopes = vec![envelope(&topic_on_shard(&world, shard, 50), "warm")];
            let warm = StoreRequest {
                envelopes,
                ..Default::default()
            };
            assert!(store(&world, &warm).is_ok());
        }
        let key = key_on_shard(&world, 3);
        let topic = topic_on_shard(&world, 1, 1);
        let update = StoreRequest {
            envelopes: vec![envelope(&topic, "x")],
            associations: vec![association(&key, "one", true, 0)],
            ..Default::default()
        };
        // The crash may lose the response, which must not fail the test.
        let worker = world.worker();
        let bytes = update.encode_to_vec();
        let running = world.start(async move {
            worker
                .call(ObjectName::Shard(1), "store", bytes, 10_000)
                .await
                .is_ok()
        });
        world.step(steps);
        let has_ended = running.take().is_some();
        world.crash(ObjectName::Shard(3));
        world.crash(ObjectName::Shard(1));
        world.advance_ms(30_000);
        let is_stored = !world.read_all(&topic).is_empty();
        assert_eq!(
            look_up_inbox(&world, &key) == "one",
            is_stored,
            "after {steps} steps"
        );
        if has_ended {
            assert!(is_stored);
            break;
        }
        steps += 1;
    }
}
