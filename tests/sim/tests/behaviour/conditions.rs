//! Tests the preconditions and claims of single-shard and cross-shard publishes. Calls the shards directly.

use std::rc::Rc;

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_proto::{
    conclave::internal::v1::{
        Claim, NewEnvelope, Precondition, StoreRequest, StoreResponse, store_response::Receipt,
    },
    xmtp::backend::v1::PublishError,
};
use conclave_topiclog::{
    messages::{call_result, routing::ShardRouting, shard_placement::ShardPlacement},
    platform::{ObjectName, Platform as _},
};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use super::{
    client::{group_on_shard, group_topic, message},
    world::World,
};

/// Returns a topic that is stored on `shard`. Each `n` gives a different topic.
pub(crate) fn topic_on_shard(world: &World, shard: u32, n: u32) -> Bytes {
    group_topic(&group_on_shard(world, shard, n)).into()
}

pub(crate) fn key_on_shard(world: &World, shard: u32) -> Bytes {
    let routing = ShardRouting::initial(world.configuration().shard_count);
    (0u32..)
        .map(|n| Bytes::copy_from_slice(&[&b"handle"[..], &n.to_be_bytes()].concat()))
        .find(|key| routing.shard_for(key) == shard)
        .expect("some key lies there")
}

pub(crate) fn envelope(topic: &Bytes, text: &str) -> NewEnvelope {
    let body = message(&[0; 16], text).encode_to_vec();
    NewEnvelope {
        topic: topic.clone(),
        hash: Sha256::digest(&body).to_vec().into(),
        body: body.into(),
        ..Default::default()
    }
}

fn head_precondition(topic: &Bytes, expected_head: u64, index: u32) -> Precondition {
    Precondition {
        topic: topic.clone(),
        expected_head: Some(expected_head),
        max_entries: None,
        index,
    }
}

fn claim(key: &Bytes, owner: &'static str, index: u32) -> Claim {
    Claim {
        key: key.clone(),
        owner: Bytes::from_static(owner.as_bytes()),
        index,
    }
}

pub(crate) type StoreResult = Result<Vec<Receipt>, Status>;

fn start_store(world: &World, request: &StoreRequest) -> Rc<std::cell::Cell<Option<StoreResult>>> {
    let routing = ShardRouting::initial(world.configuration().shard_count);
    let home = ShardPlacement::compute(request, &routing).coordinator_shard();
    let worker = world.worker();
    let request = request.encode_to_vec();
    world.start(async move {
        let encoded = worker
            .call(ObjectName::Shard(home), "store", request, 60_000)
            .await
            .expect("an answer");
        call_result::decode(encoded)
            .result
            .map(|bytes| StoreResponse::decode(bytes).expect("decodes").receipts)
    })
}

pub(crate) fn store(world: &World, request: &StoreRequest) -> StoreResult {
    let slot = start_store(world, request);
    world.settle();
    slot.take().expect("answered")
}

fn error_detail(status: &Status) -> (Option<u32>, i32) {
    let detail = status
        .detail("type.googleapis.com/xmtp.backend.v1.PublishError")
        .expect("a detail");
    let detail = PublishError::decode(detail).expect("decodes");
    (detail.index, detail.reason)
}

const HANDLE_TAKEN: i32 = 6;
const INVALID_IDENTITY_UPDATE: i32 = 3;

// API-232
#[test]
fn stale_expected_head_aborts_the_whole_publish_unless_it_is_a_duplicate() {
    let world = World::new(4);
    // Test both a single-shard publish and one that also has envelopes on other shards.
    for others in [
        vec![],
        vec![topic_on_shard(&world, 3, 9), topic_on_shard(&world, 0, 9)],
    ] {
        let topic = topic_on_shard(&world, 2, others.len() as u32);
        let request = |body, head| StoreRequest {
            envelopes: [envelope(&topic, body)]
                .into_iter()
                .chain(others.iter().map(|other| envelope(other, body)))
                .collect(),
            preconditions: vec![head_precondition(&topic, head, 0)],
            ..Default::default()
        };
        let first = store(&world, &request("one", 0)).expect("stored");
        let rejected = store(&world, &request("two", 0)).expect_err("aborted");
        assert_eq!(rejected.code, Code::Aborted);
        for other in others.iter().chain([&topic]) {
            assert_eq!(world.read_all(other).len(), 1);
        }
        assert_eq!(store(&world, &request("one", 0)).expect("a duplicate"), first);
        assert!(store(&world, &request("two", first[0].sequence_id)).is_ok());
    }
}

// API-232
#[test]
fn only_one_of_several_concurrent_publishes_expecting_the_same_head_is_stored() {
    let world = World::new(4);
    let topic = topic_on_shard(&world, 2, 1);
    let other = topic_on_shard(&world, 0, 1);
    let bodies = ["a", "b", "c", "d"];
    let running: Vec<_> = bodies
        .into_iter()
        .enumerate()
        .map(|(n, body)| {
            let mut envelopes = vec![envelope(&topic, body)];
            envelopes.extend((n % 2 == 0).then(|| envelope(&other, body)));
            let request = StoreRequest {
                envelopes,
                preconditions: vec![head_precondition(&topic, 0, 0)],
                ..Default::default()
            };
            start_store(&world, &request)
        })
        .collect();
    world.settle();
    let codes: Vec<Option<Code>> = running
        .iter()
        .map(|slot| slot.take().expect("answered").err().map(|status| status.code))
        .collect();
    assert_eq!(codes.iter().filter(|code| code.is_none()).count(), 1, "{codes:?}");
    assert!(codes.iter().flatten().all(|code| *code == Code::Aborted));
    assert_eq!(world.read_all(&topic).len(), 1);
}

// API-234
#[test]
fn full_topic_rejects_new_envelopes_but_accepts_duplicates() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let topic = topic_on_shard(&world, shards - 1, 1);
        let other = topic_on_shard(&world, 0, 2);
        let request = |body| StoreRequest {
            envelopes: vec![envelope(&other, body), envelope(&topic, body)],
            preconditions: vec![Precondition {
                topic: topic.clone(),
                max_entries: Some(2),
                index: 1,
                ..Default::default()
            }],
            ..Default::default()
        };
        assert!(store(&world, &request("a")).is_ok() && store(&world, &request("b")).is_ok());
        let rejected = store(&world, &request("c")).expect_err("full");
        assert_eq!(
            (rejected.code, error_detail(&rejected)),
            (Code::InvalidArgument, (Some(1), INVALID_IDENTITY_UPDATE))
        );
        assert!(store(&world, &request("a")).is_ok());
        assert_eq!(world.read_all(&other).len(), 2);
    }
}

// API-296
#[test]
fn only_one_of_several_concurrent_claims_to_the_same_key_succeeds() {
    for shards in [1, 4] {
        for seed in 0..20 {
            let configuration = conclave_topiclog::Configuration {
                shard_count: shards,
                ..Default::default()
            };
            let world = World::with_seed(configuration, seed);
            let key = key_on_shard(&world, shards / 2);
            let owners = ["one", "two", "three"];
            let requests: Vec<StoreRequest> = owners
                .into_iter()
                .zip(0..)
                .map(|(owner, n)| StoreRequest {
                    envelopes: vec![envelope(&topic_on_shard(&world, n % shards, n), owner)],
                    claims: vec![claim(&key, owner, 0)],
                    ..Default::default()
                })
                .collect();
            let running: Vec<_> = requests
                .iter()
                .map(|request| start_store(&world, request))
                .collect();
            world.settle();
            let outcomes: Vec<StoreResult> = running
                .iter()
                .map(|slot| slot.take().expect("answered"))
                .collect();
            assert_eq!(outcomes.iter().filter(|outcome| outcome.is_ok()).count(), 1);
            for (outcome, request) in outcomes.iter().zip(&requests) {
                match outcome {
                    Ok(receipts) => assert_eq!(&store(&world, request).expect("a duplicate"), receipts),
                    Err(status) => {
                        assert_eq!(status.code, Code::InvalidArgument, "{status:?}");
                        assert_eq!(error_detail(status), (Some(0), HANDLE_TAKEN));
                        assert!(world.read_all(&request.envelopes[0].topic).is_empty());
                    }
                }
            }
        }
    }
}

// API-296
#[test]
fn publish_with_two_conflicting_claims_is_rejected_at_the_second_claim() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let key = key_on_shard(&world, 0);
        let request = StoreRequest {
            envelopes: vec![
                envelope(&topic_on_shard(&world, 0, 1), "one"),
                envelope(&topic_on_shard(&world, shards - 1, 2), "two"),
            ],
            claims: vec![claim(&key, "one", 0), claim(&key, "two", 1)],
            ..Default::default()
        };
        let rejected = store(&world, &request).expect_err("taken");
        assert_eq!(error_detail(&rejected), (Some(1), HANDLE_TAKEN));
    }
}

// API-223
#[test]
fn rejection_reports_the_lowest_failing_index_across_all_shards() {
    let world = World::new(4);
    let topics: Vec<Bytes> = (0..4).map(|shard| topic_on_shard(&world, shard, 1)).collect();
    let full = |shard: usize, index| Precondition {
        topic: topics[shard].clone(),
        max_entries: Some(0),
        index,
        ..Default::default()
    };
    for failing in [vec![3, 1], vec![0, 2], vec![2, 3, 1, 0], vec![1]] {
        // Indexes count down from 3, so the last shard in `failing` gets the lowest one.
        let lowest = 3 - (failing.len() as u32 - 1);
        let request = StoreRequest {
            envelopes: topics.iter().map(|topic| envelope(topic, "x")).collect(),
            preconditions: failing
                .iter()
                .zip(0..)
                .map(|(shard, n)| full(*shard, 3 - n))
                .collect(),
            ..Default::default()
        };
        let rejected = store(&world, &request).expect_err("full");
        assert_eq!(
            error_detail(&rejected),
            (Some(lowest), INVALID_IDENTITY_UPDATE),
            "{failing:?}"
        );
    }
    assert!(topics.iter().all(|topic| world.read_all(topic).is_empty()));
    // The rejected publishes must not have left any topic locked.
    let request = StoreRequest {
        envelopes: topics.iter().map(|topic| envelope(topic, "x")).collect(),
        ..Default::default()
    };
    assert!(store(&world, &request).is_ok());
}

// API-220, API-296
#[test]
fn claim_and_its_envelope_commit_atomically_despite_a_crash_at_any_step() {
    let mut steps = 0;
    loop {
        let world = World::new(4);
        let key = key_on_shard(&world, 3);
        let topic = topic_on_shard(&world, 1, 1);
        for shard in 0..4 {
            let warm = topic_on_shard(&world, shard, 50);
            let envelopes = vec![envelope(&warm, "warm")];
            assert!(
                store(
                    &world,
                    &StoreRequest {
                        envelopes,
                        ..Default::default()
                    }
                )
                .is_ok()
            );
        }
        let request = StoreRequest {
            envelopes: vec![envelope(&topic, "x")],
            claims: vec![claim(&key, "one", 0)],
            ..Default::default()
        };
        // The response may be lost, so the outcome is determined below by reading the topic.
        let worker = world.worker();
        let bytes = request.encode_to_vec();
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
        let rival = StoreRequest {
            envelopes: vec![envelope(&topic_on_shard(&world, 2, 2), "rival")],
            claims: vec![claim(&key, "two", 0)],
            ..Default::default()
        };
        assert_eq!(store(&world, &rival).is_err(), is_stored, "after {steps} steps");
        if has_ended {
            assert!(is_stored);
            break;
        }
        steps += 1;
    }
}

// API-220
#[test]
fn publish_succeeds_with_a_precondition_on_an_unrelated_empty_topic_on_any_shard() {
    let world = World::new(4);
    for shard in 0..4 {
        let topic = topic_on_shard(&world, 2, shard);
        let request = StoreRequest {
            envelopes: vec![envelope(&topic, "one")],
            preconditions: vec![head_precondition(&topic_on_shard(&world, shard, 99), 0, 0)],
            ..Default::default()
        };
        store(&world, &request).expect("stored");
        assert_eq!(world.read_all(&topic).len(), 1);
    }
}
