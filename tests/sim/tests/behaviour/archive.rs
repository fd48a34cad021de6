//! Tests that old envelope bodies move from their shard to the archive, that reads are unaffected, and that
//! the archive retains no other data.

use bytes::Bytes;
use conclave_grpc_web::Code;
use conclave_limits::{Rate, Rates, limited_category};
use conclave_proto::{
    Rpc as _,
    xmtp::backend::v1::{
        ClientEnvelope, PublishRequest, QueryRequest, ServerEnvelope, publish_service::Publish,
        query_service::Query, subscription_service::Subscribe,
    },
};
use conclave_topiclog::{Configuration, platform::ObjectName};
use serde_json::{Value, json};

use super::{
    budgets::api_key_context,
    client::*,
    subscribe::delivered_ids,
    world::{CallFate, World},
};

pub(crate) const SHARD: ObjectName = ObjectName::Shard(0);
const VOLUME: ObjectName = ObjectName::Archive { shard: 0, volume: 0 };
const HOUR_MS: u64 = 3_600_000;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;

pub(crate) fn world_with(has_bucket: bool, change: impl FnOnce(&mut Configuration)) -> World {
    let mut configuration = Configuration {
        shard_count: 1,
        ..Configuration::default()
    };
    change(&mut configuration);
    let world = World::with_configuration(configuration);
    world.bucket().is_bound.set(has_bucket);
    world
}

fn sized_message(topic: u32, kind: u8, number: u32, bytes: usize) -> ClientEnvelope {
    typed_message(&group(topic), kind, &number.to_be_bytes().repeat(bytes / 4))
}

/// Publishes a 30 KB message for each of `numbers`, round-robin to groups 0, 1 and 2.
pub(crate) fn fill(world: &World, numbers: std::ops::Range<u32>) {
    let envelopes = numbers.map(|number| sized_message(number % 3, APPLICATION, number, 30_000));
    world.publish(envelopes.collect()).expect("published");
}

fn topics() -> [Vec<u8>; 3] {
    [0, 1, 2].map(|n| group_topic(&group(n)))
}

pub(crate) fn logs(world: &World) -> [Vec<ServerEnvelope>; 3] {
    topics().map(|topic| world.read_all(&topic))
}

pub(crate) fn delete_topic(world: &World, n: usize) {
    world
        .run_command("delete-topic", &json!({ "topic": hex::encode(&topics()[n]) }))
        .expect("deleted");
}

/// Advances time by `days`, then asserts that every eligible body has been archived and that the archive
/// contains nothing else.
#[track_caller]
pub(crate) fn assert_archived_after(world: &World, days: u64) {
    world.advance_ms(days * DAY_MS);
    assert_eq!(world.archive_problems(), [""; 0]);
}

fn report(world: &World) -> Value {
    world.run_command("status", &Value::Null).expect("a status")["objects"][0].take()
}

fn shard_bytes(world: &World) -> u64 {
    report(world)["bytes"].as_u64().expect("a size")
}

/// Publishes 3 MB as a caller that is subject to limits.
fn publish_large(world: &World, number: u32) -> Result<(), Code> {
    let envelopes = (0..3)
        .map(|topic| sized_message(topic, APPLICATION, number, 1_000_000))
        .collect();
    let published = call::<Publish>(
        &world.client(),
        &PublishRequest { envelopes },
        api_key_context("writer"),
    );
    world.run(published).map(drop).map_err(|status| status.code)
}

// API-222, API-240, API-254
#[test]
fn reads_and_duplicate_publishes_return_the_same_results_after_archiving() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |_| {});
        fill(&world, 0..45);
        world.publish_text(&group(0), "too short to move");
        let observe = || {
            let mut stream = world
                .subscribe(vec![topic_query(&topics()[0], 0)])
                .expect("a stream");
            let duplicate = world.publish(vec![sized_message(1, APPLICATION, 1, 30_000)]);
            let sizes = world.run_command("largest-topics", &json!({ "object": "shard-0", "limit": 3 }));
            (
                logs(&world),
                world.newest(&topics(), true),
                world.frames(&mut stream),
                duplicate,
                sizes,
            )
        };
        world.advance_ms(DAY_MS - 1);
        let before = observe();
        assert!(!world.is_awake(VOLUME) && world.bucket().requests.get() == 0);
        assert_archived_after(&world, 1);
        assert!(shard_bytes(&world) < 200_000);
        assert!(observe() == before);
        assert_eq!(world.is_awake(VOLUME), !has_bucket);
        assert!(
            world.alarm_in_ms(SHARD) > Some(80 * DAY_MS),
            "the shard sleeps until retention"
        );
    }
}

// API-283
#[test]
fn oversized_reads_skip_the_archive_and_adjacent_bodies_load_in_one_request() {
    let world = world_with(true, |configuration| {
        configuration.limits.max_response_bytes = 80_000
    });
    fill(&world, 0..9);
    assert_archived_after(&world, 2);
    world.bucket().requests.set(0);
    let page = |limit| {
        world
            .query(vec![topic_query(&topics()[0], 0)], limit)
            .err()
            .map(|status| status.code)
    };
    assert_eq!(page(3), Some(Code::OutOfRange));
    assert!(world.newest(&topics(), true).is_err() && world.newest(&topics(), false).is_ok());
    assert_eq!(page(2), None);
    assert_eq!(world.bucket().requests.get(), 1);
}

#[test]
fn archive_rolls_over_to_a_new_volume_when_full_and_can_switch_to_a_bucket() {
    let world = world_with(false, |configuration| {
        configuration.archive.volume_bytes = 500_000
    });
    fill(&world, 0..60);
    assert_archived_after(&world, 2);
    assert_eq!(
        [0, 1].map(|volume| world.call_count(ObjectName::Archive { shard: 0, volume }, "put")),
        [1, 1]
    );
    world.bucket().is_bound.set(true);
    fill(&world, 60..63);
    let before = logs(&world);
    assert_archived_after(&world, 2);
    assert!(logs(&world) == before);
    world.bucket().is_bound.set(false);
    assert_eq!(
        world.newest(&topics(), true).expect_err("no bucket").code,
        Code::Unavailable
    );
}

// OPS-001, OPS-002
#[test]
fn expired_bodies_are_deleted_from_the_archive_while_unexpired_ones_are_kept() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |_| {});
        fill(&world, 0..9);
        let kept = vec![
            sized_message(0, COMMIT, 0, 5_000),
            sized_message(1, APPLICATION, 0, 1_000),
        ];
        world.publish(kept.clone()).expect("published");
        assert_archived_after(&world, 95);
        assert!(
            Vec::from_iter(
                logs(&world)
                    .into_iter()
                    .flatten()
                    .filter_map(|stored| stored.envelope)
            ) == kept
        );
        assert_eq!(world.alarm_in_ms(SHARD), None);
    }
}

#[test]
fn topic_deleted_during_archiving_or_a_segment_rewrite_is_removed_from_the_archive() {
    let world = world_with(false, |_| {});
    fill(&world, 0..9);
    let [_, _, kept] = logs(&world);
    world.on_method("put", CallFate::HoldResponse);
    for topic in [0, 1] {
        world.advance_ms(2 * DAY_MS);
        assert_eq!(world.call_count(VOLUME, "put"), topic + 1);
        delete_topic(&world, topic);
        world.release_responses();
    }
    world.clear_faults();
    assert_archived_after(&world, 3);
    assert!(logs(&world) == [Vec::new(), Vec::new(), kept]);
    delete_topic(&world, 2);
    assert_archived_after(&world, 3);
}

#[test]
fn crash_at_any_step_of_archiving_loses_no_bodies_and_leaves_no_orphans() {
    for steps in 0..80 {
        let world = world_with(steps % 2 == 0, |_| {});
        fill(&world, 0..3);
        let before = logs(&world);
        world.set_clock_ns(world.now_ns() + 2 * DAY_MS * 1_000_000);
        world.step(steps / 2);
        world.crash(SHARD);
        assert_archived_after(&world, 1);
        assert!(logs(&world) == before);
    }
}

#[test]
fn read_fails_if_an_archive_segment_is_corrupt_or_missing() {
    let world = world_with(true, |_| {});
    fill(&world, 0..3);
    assert_archived_after(&world, 2);
    let failure = || world.newest(&topics(), true).expect_err("damage").code;
    for (_, data) in world.bucket().folders.borrow_mut().values_mut().flatten() {
        *data = Bytes::from(vec![7; data.len()]);
    }
    assert_eq!(failure(), Code::Internal);
    world.bucket().folders.take();
    assert_eq!(failure(), Code::Internal);
}

#[test]
fn archive_read_rate_limit_rejects_queries_and_pauses_streams() {
    let world = world_with(true, |configuration| {
        configuration.archive.segment_bytes = 1;
        configuration.archive.reads = Rates::from_slice(&[Rate::new(4, 10)]);
    });
    fill(&world, 0..9);
    assert_archived_after(&world, 2);
    let [topic, ..] = topics();
    let request = QueryRequest {
        queries: vec![topic_query(&topic, 0)],
        limit: 10,
    };
    let read = |name| world.run(call::<Query>(&world.client(), &request, api_key_context(name)));
    let page = read("stranger").expect("a page");
    world.bucket().requests.set(0);
    assert_eq!(
        limited_category(&read("stranger").expect_err("a limit")).as_deref(),
        Some("archive_read")
    );
    let backend = world.client();
    let opened = world.run(async move {
        backend
            .open_bidi_stream(Subscribe::PATH, &api_key_context("stranger"))
            .await
    });
    let mut stream = opened
        .map(|(stream, requests)| Duplex { stream, requests })
        .expect("a stream");
    stream.update(1, request.queries.clone(), &[]);
    assert!(delivered_ids(&stream.frames(&world).0).is_empty());
    assert_eq!(world.bucket().requests.get(), 0);
    assert!(read("other").is_ok());
    world.advance_ms(10_000);
    assert_eq!(
        delivered_ids(&stream.frames(&world).0)[&topic],
        stored_ids(&page.envelopes)
    );
}

#[test]
fn reads_blocked_on_a_slow_archive_are_limited_by_a_per_caller_memory_quota() {
    let world = world_with(false, |_| {});
    fill(&world, 0..60);
    assert_archived_after(&world, 2);
    world.on_method("get", CallFate::HoldResponse);
    let request = QueryRequest {
        queries: topics().map(|topic| topic_query(&topic, 0)).into(),
        limit: 100,
    };
    // Each read comes from a different isolate, so only the shard can track the reads' total memory use.
    let read = |name| world.try_run(call::<Query>(&world.client(), &request, api_key_context(name)));
    let rejection = (0..6)
        .find_map(|_| read("stranger"))
        .expect("an answer")
        .expect_err("no room");
    assert_eq!(limited_category(&rejection).as_deref(), Some("memory"));
    assert!(read("other").is_none());
    for name in ["a", "b", "c", "d"].repeat(4) {
        read(name);
    }
    assert_eq!(publish_large(&world, 0), Ok(()), "publishes still have room");
}

#[test]
fn storage_budgets_shrink_as_the_archive_fills() {
    for (capacity_mib, second) in [(100, Ok(())), (2, Err(Code::ResourceExhausted))] {
        let world = world_with(true, |configuration| {
            (configuration.budgets.all.mib, configuration.archive.capacity_mib) = (64, capacity_mib);
        });
        fill(&world, 0..60);
        assert_archived_after(&world, 2);
        assert_eq!(
            [0, 1].map(|number| publish_large(&world, number)),
            [Ok(()), second]
        );
    }
}

#[test]
fn shard_low_on_space_archives_early_until_the_archive_is_full() {
    let world = world_with(false, |configuration| {
        (
            configuration.budgets.shard_mib,
            configuration.archive.capacity_mib,
        ) = (4, 1);
    });
    fill(&world, 0..70);
    assert_eq!(report(&world)["archive"]["needsMoreShards"], true);
    world.advance_ms(HOUR_MS);
    assert_eq!(report(&world)["archive"]["needsMoreShards"], false);
    fill(&world, 70..190);
    world.advance_ms(3 * DAY_MS);
    let archive = report(&world)["archive"].take();
    assert!(archive["bytes"].as_u64() < Some(2 << 20) && archive["lagSeconds"].as_u64() > Some(86_400));
    assert!(
        archive["advice"]
            .to_string()
            .contains("CONCLAVE_ARCHIVE_CAPACITY_MIB")
    );
    assert_eq!(archive["needsMoreShards"], false, "a larger archive would do");
    assert!(world.alarm_in_ms(SHARD) > Some(80 * DAY_MS));
}

#[test]
fn status_reports_the_error_when_archiving_fails() {
    let world = world_with(false, |_| {});
    fill(&world, 0..3);
    world.on_method("put", CallFate::LoseResponse);
    world.advance_ms(27 * HOUR_MS + 150_000);
    assert_eq!(world.call_count(VOLUME, "put"), 3, "one attempt a minute");
    assert!(
        report(&world)["archive"]["advice"]
            .to_string()
            .contains("the call was lost")
    );
    world.clear_faults();
    assert_archived_after(&world, 1);
    assert_eq!(report(&world)["archive"]["advice"], json!([]));
}

mod thorough {
    use super::*;

    #[test]
    fn forty_four_thousand_posts_a_day_archive_without_lag_and_fit_one_shard_for_90_days() {
        const POSTS_A_DAY: u64 = 44_000;
        const POSTS: u32 = 1_000;
        /// The sizes of the 14 envelopes that make up one post, 75 KiB in total.
        const BYTES: [usize; 14] = [
            6_000, 1_500, 1_500, 1_500, 1_500, 12_000, 12_000, 12_000, 12_000, 1_500, 1_500, 1_500, 1_500,
            10_800,
        ];
        let world = world_with(true, |configuration| configuration.archive.after_seconds = 240);
        world.publish_text(&group(0), "first");
        // Start from large ids, so that they take up as many bytes as they would in a full shard.
        for statement in [
            "INSERT INTO topic (id, topic) VALUES (10000, x'')",
            "INSERT INTO segment (id, name, bytes) VALUES (300000, '', 0)",
        ] {
            world.run_sql(SHARD, statement);
        }
        let empty = shard_bytes(&world);
        for post in 0..POSTS {
            let envelopes = (post * 14..)
                .zip(BYTES)
                .map(|(number, bytes)| sized_message(post % 50, APPLICATION, number, bytes));
            world.publish(envelopes.collect()).expect("published");
            world.advance_ms(DAY_MS / POSTS_A_DAY);
        }
        assert_eq!(report(&world)["archive"]["lagSeconds"], 0);
        assert_archived_after(&world, 1);
        let post_bytes = (shard_bytes(&world) - empty) / u64::from(POSTS);
        println!("{post_bytes} bytes stay of a post");
        // Retention deletes up to two days late, and the bodies of the last 34 minutes are still in the
        // shard.
        let full_bytes = POSTS_A_DAY * (92 * post_bytes + 75 * 1_024 * 34 / 1_440);
        assert!(full_bytes <= 10_000_000_000, "{full_bytes}");
    }
}
