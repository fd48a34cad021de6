//! Tests that expired envelopes are deleted lazily, without affecting topic heads or streams.

use conclave_proto::xmtp::backend::v1::{
    ClientEnvelope, EnvelopeMeta, GroupMessage, client_envelope::Payload,
};
use conclave_topiclog::{
    Configuration,
    objects::shard::retention::{EXPIRY_SLACK_MS, PASS_INTERVAL_MS, SKIP_ROWS, SWEEP_PAUSE_MS, SWEEP_ROWS},
    platform::ObjectName,
};
use serde_json::{Value, json};

use super::{
    client::*,
    world::{World, with_shards},
};

const HOUR_S: u64 = 3_600;

/// Creates a deployment in which group messages expire after an hour.
fn world_with(shard_count: u32) -> World {
    let mut configuration = Configuration {
        shard_count,
        ..Default::default()
    };
    configuration.retention.group_message = HOUR_S;
    World::with_configuration(configuration)
}

// OPS-001, OPS-002
#[test]
fn expired_envelopes_are_deleted_after_a_grace_period_except_commits_and_topic_heads() {
    for shards in [1, 4] {
        let world = world_with(shards);
        let busy = group_on_shard(&world, 0, 1);
        let quiet = group_on_shard(&world, 0, 2);
        world.publish_text(&busy, "a");
        let commit = meta_id(
            &world
                .publish(vec![typed_message(&busy, COMMIT, b"c")])
                .expect("published")[0],
        );
        world.publish_text(&busy, "b");
        let head = world.publish_text(&busy, "head");
        let only = world.publish_text(&quiet, "only");
        world.advance_ms(HOUR_S * 1_000 + EXPIRY_SLACK_MS - 60_000);
        assert_eq!(world.read_all(&group_topic(&busy)).len(), 4, "never hidden");
        world.advance_ms(120_000);
        assert_eq!(stored_ids(&world.read_all(&group_topic(&busy))), [commit, head]);
        assert_eq!(stored_ids(&world.read_all(&group_topic(&quiet))), [only]);
        // An envelope that is still stored counts as a duplicate, but a deleted one is stored again under a
        // new id.
        assert_eq!(world.publish_text(&busy, "head"), head);
        assert!(world.publish_text(&busy, "a") > head);
    }
}

// OPS-002
#[test]
fn retention_pass_deletes_in_bounded_batches_and_finishes_despite_restarts() {
    let world = world_with(1);
    let group = group_on_shard(&world, 0, 1);
    let total = SWEEP_ROWS as usize * 2 + 10;
    let envelopes: Vec<_> = (0..total).map(|n| message(&group, &n.to_string())).collect();
    world.publish(envelopes).expect("published");
    let due = world.alarm_in_ms(ObjectName::Shard(0)).expect("an alarm");
    world.crash(ObjectName::Shard(0));
    world.advance_ms(due);
    let left = total - SWEEP_ROWS as usize;
    assert_eq!(world.read_all(&group_topic(&group)).len(), left);
    world.crash(ObjectName::Shard(0));
    world.advance_ms(SWEEP_PAUSE_MS * 4);
    world.advance_ms(60_000);
    assert_eq!(world.read_all(&group_topic(&group)).len(), 1);
    assert_eq!(
        world.alarm_in_ms(ObjectName::Shard(0)),
        None,
        "nothing can expire any more"
    );
}

// OPS-002
#[test]
fn interrupted_retention_pass_resumes_after_a_restore_or_a_reshard() {
    let world = world_with(1);
    let per_group = SWEEP_ROWS as usize / 2;
    let groups = Vec::from_iter((0..8).map(group));
    for group in &groups {
        let envelopes = (0..per_group).map(|n| message(group, &n.to_string()));
        world.publish(envelopes.collect()).expect("published");
    }
    let left = |world: &World| {
        let logs = groups.iter().map(|group| world.read_all(&group_topic(group)));
        logs.map(|log| log.len()).sum::<usize>()
    };
    world.advance_ms(HOUR_S * 1_000 + EXPIRY_SLACK_MS + SWEEP_PAUSE_MS / 2);
    assert_eq!(left(&world), 6 * per_group + 2);
    let restored = world_with(1);
    restored.set_clock_ns(world.now_ns());
    restored.restore(&world.back_up()).expect("restored");
    world.reshard(4);
    for world in [world, restored] {
        world.advance_ms(60_000);
        assert_eq!(left(&world), groups.len());
    }
}

// OPS-002
#[test]
fn status_warns_when_a_retention_pass_is_a_day_overdue() {
    let shard = ObjectName::Shard(0);
    let world = world_with(1);
    let advice = || {
        let mut status = world.run_command("status", &Value::Null).expect("a status");
        status["objects"][0]["archive"]["advice"].take()
    };
    world.publish_text(&group(0), "expires");
    world.publish_text(&group(0), "head");
    world.run_sql(
        shard,
        "CREATE TRIGGER failing BEFORE DELETE ON envelope BEGIN SELECT RAISE(ABORT, 'failed'); END",
    );
    let skip_ms = |milliseconds: u64| world.set_clock_ns(world.now_ns() + milliseconds * 1_000_000);
    skip_ms(HOUR_S * 1_000 + EXPIRY_SLACK_MS + PASS_INTERVAL_MS - 60_000);
    assert_eq!(advice(), json!([]));
    skip_ms(120_000);
    let overdue =
        "is 24 h behind on deleting expired envelopes; if this persists, check whether it keeps restarting";
    assert_eq!(advice(), json!([overdue]));
    world.run_sql(shard, "DROP TRIGGER failing");
    world.advance_ms(60_000);
    assert_eq!(advice(), json!([]));
}

/// The longest time between two frames for a client that keeps reading, in milliseconds.
const KEEPALIVE_MS: u64 = 30_000;

// OPS-002
#[test]
fn live_stream_continues_after_expired_envelopes_are_deleted() {
    for shards in [1, 4] {
        let world = world_with(shards);
        let group = group_on_shard(&world, 0, 1);
        let topic = group_topic(&group);
        for n in 0..5 {
            world.publish_text(&group, &n.to_string());
        }
        let mut stream = world.subscribe(vec![topic_query(&topic, 0)]).expect("a stream");
        let delivered = |frames: Vec<conclave_proto::xmtp::backend::v1::SubscribeStaticResponse>| {
            frames
                .into_iter()
                .filter_map(|frame| match frame.response {
                    Some(
                        conclave_proto::xmtp::backend::v1::subscribe_static_response::Response::Messages(
                            messages,
                        ),
                    ) => Some(stored_ids(&messages.envelopes)),
                    _ => None,
                })
                .flatten()
                .collect::<Vec<_>>()
        };
        assert_eq!(delivered(world.frames(&mut stream).0).len(), 5);
        for _ in 0..(HOUR_S * 1_000 + EXPIRY_SLACK_MS + 10_000) / KEEPALIVE_MS + 1 {
            world.advance_ms(KEEPALIVE_MS);
            assert!(delivered(world.frames(&mut stream).0).is_empty());
        }
        assert_eq!(world.read_all(&topic).len(), 1);
        let next = world.publish_text(&group, "next");
        assert_eq!(delivered(world.frames(&mut stream).0), [next]);
        // A client with an old cursor gets the remaining envelopes.
        let mut late = world.subscribe(vec![topic_query(&topic, 1)]).expect("a stream");
        assert_eq!(delivered(world.frames(&mut late).0).last(), Some(&next));
    }
}

// OPS-002
#[test]
fn retention_runs_once_a_day_when_envelopes_expire_at_different_times() {
    let world = world_with(1);
    let group = group_on_shard(&world, 0, 1);
    for n in 0..4 {
        world.publish_text(&group, &n.to_string());
        world.advance_ms(60_000);
    }
    // After this delay, all four envelopes are past their grace period. Only one of them was past it when the
    // first retention pass ran.
    world.advance_ms(HOUR_S * 1_000 + EXPIRY_SLACK_MS);
    assert_eq!(world.read_all(&group_topic(&group)).len(), 3);
    world.advance_ms(PASS_INTERVAL_MS);
    assert_eq!(world.read_all(&group_topic(&group)).len(), 1);
}

// OPS-002
#[test]
fn large_envelope_expires_even_if_it_is_the_newest_in_its_topic() {
    let world = world_with(1);
    let large = typed_message(&group(0), APPLICATION, &[7; 3_000]);
    let topic = group_topic(&group(0));
    let deleted = ids(&world.publish(vec![large]).expect("published"))[0];
    world.advance_ms(HOUR_S * 1_000 + EXPIRY_SLACK_MS + 60_000);
    assert_eq!(world.read_all(&topic), []);
    let mut stream = world.open_duplex();
    stream.update(1, vec![topic_query(&topic, deleted)], &[]);
    world.settle();
    let next = world.publish_text(&group(0), "next");
    assert_eq!(
        super::subscribe::delivered_ids(&stream.frames(&world).0)[&topic],
        [next]
    );
}

#[test]
fn commits_of_an_idle_group_are_deleted_only_if_an_idle_limit_is_configured() {
    let world = world_with(1);
    let idle = group(0);
    let active = group(1);
    let commits = |group: &GroupId| {
        let stored = world.read_all(&group_topic(group));
        stored
            .into_iter()
            .filter_map(|stored| stored.meta)
            .filter(|meta| meta.is_commit_or_proposal)
            .count()
    };
    for group in [&idle, &active] {
        world
            .publish(vec![typed_message(group, COMMIT, b"c"), message(group, "last")])
            .expect("published");
    }
    world.advance_ms(100 * PASS_INTERVAL_MS);
    assert_eq!((commits(&idle), commits(&active)), (1, 1));
    let mut configuration = (*world.configuration()).clone();
    configuration.budgets.idle_group_seconds = 10 * 24 * 3_600;
    world.redeploy(configuration);
    // This message expires long before the group counts as idle.
    world
        .publish(vec![typed_message(&active, APPLICATION, &[7; 3_000])])
        .expect("published");
    world.advance_ms(10 * PASS_INTERVAL_MS);
    assert_eq!((commits(&idle), commits(&active)), (0, 1));
    world.advance_ms(3 * PASS_INTERVAL_MS);
    assert_eq!(commits(&active), 0);
}

// OPS-002
#[test]
fn retention_pass_skips_unexpired_rows_in_one_step_and_deletes_them_once_they_expire() {
    let world = world_with(1);
    for thousand in 0..SKIP_ROWS / 1_000 {
        let welcomes = (0..1_000).map(|n| welcome([1; 32], &format!("{thousand} {n}")));
        world.publish(welcomes.collect()).expect("published");
    }
    world.publish_text(&group(0), "expires");
    let head = world.publish_text(&group(0), "head");
    world.advance_ms(HOUR_S * 1_000 + EXPIRY_SLACK_MS + 3 * SWEEP_PAUSE_MS / 2);
    assert_eq!(stored_ids(&world.read_all(&group_topic(&group(0)))), [head]);
    world.advance_ms(92 * PASS_INTERVAL_MS);
    assert_eq!(world.read_all(&[1; 33]).len(), 1);
}

#[test]
fn conversation_retention_setting_does_not_apply_to_mls_group_messages() {
    for shards in [1, 4] {
        let mut configuration = with_shards(shards);
        configuration.retention.conversation = Some(HOUR_S);
        let published = configuration.retention.to_wire().group_message_seconds;
        let world = World::with_configuration(configuration);
        let of_mls = GroupMessage {
            // A PrivateMessage whose sender data is "s", and whose ciphertext is "c".
            data: [&[0, 1, 0, 2, 16][..], &group(2), &[0; 8], b"\x01\x00\x01s\x01c"]
                .concat()
                .into(),
            ..GroupMessage::default()
        };
        let of_mls = ClientEnvelope {
            payload: Some(Payload::GroupMessage(of_mls)),
        };
        let mut envelopes =
            Vec::from_iter((0..shards).map(|shard| message(&group_on_shard(&world, shard, 1), "x")));
        envelopes.push(of_mls);
        let metas = world.publish(envelopes).expect("published");
        let kept_s = |meta: &EnvelopeMeta| (meta.expiry_ns - meta.server_ns + 500_000_000) / 1_000_000_000;
        let (of_mls, of_conversations) = metas.split_last().expect("metadata");
        assert!(of_conversations.iter().all(|meta| kept_s(meta) == HOUR_S));
        assert_eq!(kept_s(of_mls), published);
    }
}
