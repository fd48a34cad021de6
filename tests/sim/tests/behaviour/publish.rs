//! Tests the Publish RPC (section 3 of the backend API contract).

use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{PublishError, publish_error::Reason};
use conclave_topiclog::{
    messages::envelope_meta::SEQUENCE_ID_MAX, objects::sequencer::MARK_STEP, platform::ObjectName,
};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use super::{client::*, world::World};

const SHARD_COUNTS: [u32; 2] = [1, 4];

// API-221, API-222
#[test]
fn publish_returns_metadata_for_each_envelope_in_order_including_duplicates() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let a = group_on_shard(&world, 0, 1);
        let b = group_on_shard(&world, 0, 2);
        let envelopes = vec![
            message(&a, "one"),
            message(&b, "two"),
            message(&a, "one"),
            message(&a, "three"),
        ];
        let metas = world.publish(envelopes.clone()).expect("published");
        assert_eq!(metas.len(), 4);
        assert_eq!(metas[0], metas[2]);
        let topics: Vec<_> = metas
            .iter()
            .map(|meta| meta.topic.clone().expect("a topic").topic)
            .collect();
        assert_eq!(
            topics,
            [group_topic(&a), group_topic(&b), group_topic(&a), group_topic(&a)]
        );
        assert_eq!(world.read_all(&group_topic(&a)).len(), 2);
        // Retry the identical request, then send one that mixes a duplicate with a new envelope.
        assert_eq!(world.publish(envelopes).expect("published again"), metas);
        let mixed = world
            .publish(vec![message(&b, "two"), message(&b, "four")])
            .expect("published");
        assert_eq!(mixed[0], metas[1]);
        assert!(meta_id(&mixed[1]) > meta_id(&metas[3]));
    }
}

/// The API contract does not guarantee this order, but conversations rely on it: within a bundle, a vote must
/// follow the copy of the message that it votes for.
#[test]
fn ids_within_a_topic_are_assigned_in_request_order() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = [
            group_on_shard(&world, 0, 1),
            group_on_shard(&world, shards - 1, 2),
        ];
        // With two topics and four shards, this is a cross-shard publish.
        for topics in [1, 2] {
            let envelope = |index: usize| message(&groups[index % topics], &format!("{index} of {topics}"));
            // Make the first envelope a duplicate, as happens when a client rebuilds a bundle after a crash.
            world.publish(vec![envelope(0)]).expect("published");
            let metas = world.publish((0..16).map(envelope).collect()).expect("published");
            for (earlier, later) in metas.iter().zip(&metas[topics..]) {
                assert!(meta_id(earlier) < meta_id(later));
            }
        }
    }
}

// API-210, API-211, API-212
#[test]
fn stored_envelopes_carry_the_metadata_the_backend_assigns() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 7);
        let envelopes = vec![
            message(&group, "hello"),
            typed_message(&group, COMMIT, b"commit"),
            message(&group, "again"),
        ];
        let metas = world.publish(envelopes.clone()).expect("published");
        let stored = world.read_all(&group_topic(&group));
        assert_eq!(
            stored
                .iter()
                .map(|s| s.meta.clone().expect("metadata"))
                .collect::<Vec<_>>(),
            metas
        );
        for ((stored, sent), meta) in stored.iter().zip(&envelopes).zip(&metas) {
            assert_eq!(stored.envelope.as_ref(), Some(sent));
            let hash = Sha256::digest(sent.encode_to_vec()).to_vec();
            let expected = conclave_proto::xmtp::backend::v1::message_hash::Hash::Sha256(hash.into());
            assert_eq!(
                meta.message_hash.as_ref().and_then(|hash| hash.hash.as_ref()),
                Some(&expected)
            );
            assert_eq!(meta.server_ns, world.now_ns());
        }
        let expiry = world.now_ns() + 7_776_000 * 1_000_000_000;
        assert_eq!(
            metas.iter().map(|meta| meta.expiry_ns).collect::<Vec<_>>(),
            [expiry, 0, expiry]
        );
        assert_eq!(
            metas
                .iter()
                .map(|meta| meta.is_commit_or_proposal)
                .collect::<Vec<_>>(),
            [false, true, false]
        );
    }
}

// API-212
#[test]
fn envelope_expiry_follows_the_retention_period_of_its_kind() {
    let mut configuration = super::world::with_shards(16);
    configuration.retention.welcome = 60;
    let world = World::with_configuration(configuration);
    let envelopes = vec![welcome([9; 32], "come"), commit_log_entry(&group(1), 5)];
    let metas = world.publish(envelopes).expect("published");
    assert_eq!(metas[0].expiry_ns, world.now_ns() + 60_000_000_000);
    assert_eq!(metas[1].expiry_ns, 0);
}

// API-222
#[test]
fn duplicate_publish_returns_the_original_timestamp_and_expiry() {
    let world = World::new(1);
    let first = world.publish(vec![message(&group(1), "x")]).expect("published");
    world.set_clock_ns(world.now_ns() + 5_000_000_000);
    assert_eq!(
        world.publish(vec![message(&group(1), "x")]).expect("published"),
        first
    );
    world.set_clock_ns(1_000);
    assert_eq!(
        world.publish(vec![message(&group(1), "x")]).expect("published"),
        first
    );
}

// API-222
#[test]
fn concurrent_publishes_of_the_same_envelope_store_it_once() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, shards - 1, 1);
        let running: Vec<_> = (0..20)
            .map(|n| {
                let envelopes = vec![
                    message(&group, "same"),
                    message(&group, &format!("own {}", n % 5)),
                ];
                world.start(publish(&world.client(), envelopes))
            })
            .collect();
        world.settle();
        let metas: Vec<_> = running
            .iter()
            .map(|slot| slot.take().expect("answered").expect("published"))
            .collect();
        assert!(metas.iter().all(|response| response[0] == metas[0][0]));
        assert_eq!(world.read_all(&group_topic(&group)).len(), 6);
    }
}

// API-286, API-287, API-289
#[test]
fn ids_are_positive_and_strictly_increasing_across_topics_and_crashes() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let mut last = 0;
        for n in 0..60 {
            let id = world.publish_text(&group_on_shard(&world, n % shards, n % 7), &format!("{n}"));
            assert!(id > last && id <= i64::MAX as u64, "{id} after {last}");
            last = id;
            if n % 10 == 9 {
                world.crash(ObjectName::Shard(n % shards));
                world.crash(ObjectName::Sequencer);
            }
        }
    }
}

// API-286
#[test]
fn sequencer_restart_skips_at_most_one_block_of_reserved_ids() {
    let world = World::new(4);
    let first = world.publish_text(&group_on_shard(&world, 1, 1), "before");
    world.crash(ObjectName::Sequencer);
    let second = world.publish_text(&group_on_shard(&world, 2, 1), "after");
    assert!(
        second > first && second - first <= MARK_STEP + 1,
        "{first}, {second}"
    );
    assert!(second < SEQUENCE_ID_MAX);
}

// API-288, API-201, API-202
#[test]
fn queries_return_every_acknowledged_publish_with_stable_ids_across_restarts() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, shards - 1, 3);
        let mut published = Vec::new();
        for n in 0..30 {
            published.push(world.publish_text(&group, &format!("{n}")));
            assert_eq!(stored_ids(&world.read_all(&group_topic(&group))), published);
            match n % 9 {
                4 => world.crash(ObjectName::Shard(shards - 1)),
                8 => world.hibernate(ObjectName::Shard(shards - 1)),
                _ => {}
            }
        }
    }
}

// API-220, API-223
#[test]
fn publish_reports_the_index_of_a_malformed_envelope_and_stores_nothing() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let mut bad = message(&group, "x");
        bad.payload = None;
        let status = world
            .publish(vec![message(&group, "good"), bad])
            .expect_err("refused");
        assert_eq!(status.code, Code::InvalidArgument);
        let detail = status
            .detail("type.googleapis.com/xmtp.backend.v1.PublishError")
            .expect("a detail");
        let detail = PublishError::decode(detail).expect("decodes");
        assert_eq!(
            (detail.index, detail.reason()),
            (Some(1), Reason::MalformedPayload)
        );
        assert!(world.read_all(&group_topic(&group)).is_empty());
    }
}

// API-224, API-283, API-290
#[test]
fn publish_is_committed_even_if_its_response_exceeds_the_size_limit() {
    let mut configuration = super::world::with_shards(16);
    configuration.limits.max_envelope_bytes = 200;
    configuration.limits.max_response_bytes = 500;
    let world = World::with_configuration(configuration);
    let envelopes: Vec<_> = (0..10).map(|n| message(&group(1), &n.to_string())).collect();
    let status = world.publish(envelopes).expect_err("too long");
    assert_eq!(status.code, Code::OutOfRange);
    let mut cursor = 0;
    for _ in 0..10 {
        let page = world
            .query(vec![topic_query(&group_topic(&group(1)), cursor)], 1)
            .expect("a page");
        cursor = stored_ids(&page.envelopes)[0];
    }
}

// API-220
#[test]
fn publish_fails_and_stores_nothing_if_an_expiry_time_overflows() {
    let world = World::new(1);
    let before = world.now_ns();
    world.set_clock_ns(i64::MAX as u64 - 1);
    let rejected = world.publish(vec![
        typed_message(&group(1), COMMIT, b"kept"),
        message(&group(1), "x"),
    ]);
    assert_eq!(rejected.expect_err("refused").code, Code::Internal);
    world.set_clock_ns(before);
    assert!(world.read_all(&group_topic(&group(1))).is_empty());
}

#[test]
fn publish_rejects_a_router_instance_mismatch_even_for_a_duplicate() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let instance = world.status().router_instance_id;
        let metas = world
            .publish_expecting(vec![message(&group, "a")], &instance)
            .expect("published");
        for text in ["a", "b"] {
            let rejected = world.publish_expecting(vec![message(&group, text)], "rti_another");
            assert_eq!(rejected.expect_err("refused").code, Code::FailedPrecondition);
        }
        assert_eq!(stored_ids(&world.read_all(&group_topic(&group))), ids(&metas));
        let again = world
            .publish_expecting(vec![message(&group, "a")], &instance)
            .expect("published");
        assert_eq!(again, metas);
    }
}

// API-222
#[test]
fn publish_makes_a_single_object_call_in_a_one_shard_deployment() {
    let world = World::new(1);
    world.publish_text(&group(1), "warm");
    let before = world.total_call_count();
    world.publish_text(&group(1), "x");
    assert_eq!(
        world.total_call_count() - before,
        1,
        "the Worker's call to the shard"
    );
}

// API-281, API-282
#[test]
fn publish_request_over_the_size_limit_fails_with_out_of_range() {
    let mut configuration = super::world::with_shards(16);
    configuration.limits.max_envelope_bytes = 500;
    configuration.limits.max_request_bytes = 1_000;
    let world = World::with_configuration(configuration);
    let long: Vec<_> = (0..20)
        .map(|n| message(&group(1), &format!("{n:0100}")))
        .collect();
    assert_eq!(world.publish(long).expect_err("too long").code, Code::OutOfRange);
    assert!(world.publish(vec![message(&group(1), "short")]).is_ok());
}

#[test]
fn single_shard_publish_writes_one_row_and_two_index_entries_per_envelope() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        world.publish_text(&group, "warm");
        let before = world.rows_written(ObjectName::Shard(0));
        let envelopes: Vec<_> = (0..200).map(|n| message(&group, &n.to_string())).collect();
        world.publish(envelopes).expect("published");
        world.publish_text(&group, "alone");
        // `rows_written` counts table rows only. Each envelope row also has two index entries.
        assert_eq!(world.rows_written(ObjectName::Shard(0)) - before, 201);
        let indexes = world.run_sql(
            ObjectName::Shard(0),
            "SELECT count(*) FROM sqlite_schema WHERE type = 'index' AND tbl_name = 'envelope'",
        );
        assert_eq!(indexes[0].unsigned(0), Ok(2));
    }
}
