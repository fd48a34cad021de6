//! Tests that a restore appears atomic to callers, and that callers can detect that it has happened.

use std::collections::BTreeSet;

use conclave_grpc_web::Code;
use conclave_topiclog::{objects::host::FINISH_AFTER_MS, platform::ObjectName};
use serde_json::{Value, json};

use super::{
    client::*,
    world::{CallFate, World, with_shards},
};

fn publish_to_every_shard(world: &World, text: &str) -> Vec<u64> {
    let shards = 0..world.configuration().shard_count;
    let envelopes = shards.map(|shard| message(&group_on_shard(world, shard, 0), text));
    ids(&world.publish(envelopes.collect()).expect("published"))
}

/// Returns the number of envelopes in the test topic of each shard, skipping shards whose query fails.
fn counts(world: &World) -> Vec<usize> {
    let read = |shard| {
        world.query(
            vec![topic_query(&group_topic(&group_on_shard(world, shard, 0)), 0)],
            10,
        )
    };
    (0..world.configuration().shard_count)
        .flat_map(read)
        .map(|page| page.envelopes.len())
        .collect()
}

#[test]
fn restore_recovers_envelopes_changes_the_router_instance_and_does_not_reuse_ids() {
    for shards in [1, 4] {
        let world = World::new(shards);
        publish_to_every_shard(&world, "kept");
        let topic = group_topic(&group_on_shard(&world, 0, 0));
        let kept = world.read_all(&topic);
        let backup = world.back_up();
        world.redeploy((*world.configuration()).clone());
        let mut last = publish_to_every_shard(&world, "lost");
        let lost = last.clone();
        let mut instances = vec![world.status().router_instance_id];
        let empty = World::new(shards);
        // Only the clock tells an empty deployment which ids were lost.
        empty.set_clock_ns(world.now_ns() + 1_000_000_000);
        for (target, is_same) in [(&world, true), (&world, true), (&empty, false)] {
            target.restore(&backup).expect("restored");
            assert_eq!(target.read_all(&topic), kept);
            assert!(
                target.alarm_in_ms(ObjectName::Shard(0)).is_some(),
                "retention continues"
            );
            for old in &instances {
                assert_eq!(
                    error_code(target.publish_expecting(vec![message(&group(1), "x")], old)),
                    Code::FailedPrecondition
                );
            }
            instances.push(target.status().router_instance_id);
            let stream = target.subscribe(vec![topic_query(&topic, 0)]).expect("a stream");
            assert_eq!(stream.router_instance(), instances.last().map(String::as_str));
            let new = publish_to_every_shard(target, "new");
            assert!(new.first() > if is_same { last.last() } else { lost.last() });
            last = new;
        }
    }
}

#[test]
fn restore_interrupted_at_any_call_exposes_no_mixed_state_and_can_be_retried() {
    let world = World::new(2);
    publish_to_every_shard(&world, "kept");
    let backup = world.back_up();
    for delivered in 0.. {
        publish_to_every_shard(&world, "lost");
        let mut calls = 0;
        world.on_call(move |_, method| {
            calls += usize::from(method.starts_with("operator/"));
            if calls > delivered {
                CallFate::LoseRequest
            } else {
                CallFate::Respond
            }
        });
        if world.restore(&backup).is_ok() {
            assert!(delivered >= 16);
            break;
        }
        world.clear_faults();
        world.redeploy((*world.configuration()).clone());
        let seen = BTreeSet::from_iter(counts(&world));
        assert!(
            seen.len() <= 1 && !seen.contains(&0),
            "after {delivered} calls: {seen:?}"
        );
        assert_eq!(
            world.publish(vec![message(&group(1), "x")]).is_ok(),
            delivered == 0
        );
        world.restore(&backup).expect("restored");
        assert_eq!(counts(&world), [1, 1]);
    }
}

#[test]
fn deployment_finishes_a_restore_that_crashes_while_restarting_the_objects() {
    for shards in [1, 3] {
        let world = World::new(shards);
        publish_to_every_shard(&world, "kept");
        let backup = world.back_up();
        for delivered in 1.. {
            let mut calls = 0;
            world.on_call(move |_, method| {
                calls += usize::from(method == "operator/restore-start");
                match calls > delivered {
                    true => CallFate::LoseRequest,
                    false => CallFate::Respond,
                }
            });
            if world.restore(&backup).is_ok() {
                assert!(delivered >= 3);
                break;
            }
            world.redeploy((*world.configuration()).clone());
            world.clear_faults();
            world.advance_ms(FINISH_AFTER_MS + 1);
            let status = world
                .run_command("status", &json!({}))
                .expect("a status")
                .to_string();
            assert!(!status.contains("restoring"), "after {delivered} calls: {status}");
            publish_to_every_shard(&world, "new");
            assert_eq!(counts(&world), vec![2; shards as usize]);
        }
    }
}

#[test]
fn backup_and_restore_succeed_when_every_call_is_duplicated() {
    // The seed determines which copy of a duplicated call runs first.
    for seed in 1..=8 {
        let world = World::with_seed(with_shards(2), seed);
        publish_to_every_shard(&world, "kept");
        world.on_call(|_, _| CallFate::Repeat);
        let backup = world.back_up();
        publish_to_every_shard(&world, "lost");
        world.restore(&backup).expect("restored");
        assert_eq!(counts(&world), [1, 1], "seed {seed}");
    }
}

#[test]
fn restore_fails_in_flight_publishes_and_open_streams_with_unavailable() {
    let world = World::new(2);
    publish_to_every_shard(&world, "kept");
    let backup = world.back_up();
    let group = group_on_shard(&world, 0, 0);
    let topics = vec![topic_query(&group_topic(&group), 0)];
    let mut stream = world.subscribe(topics.clone()).expect("a stream");
    let mut idle = world.open_duplex();
    world.on_method("allocate", CallFate::HoldResponse);
    let running = world.start(publish(&world.client(), vec![message(&group, "late")]));
    world.settle();
    world.restore(&backup).expect("restored");
    world.release_responses();
    world.settle();
    assert_eq!(counts(&world), [1, 1]);
    assert_eq!(running.take().map(error_code), Some(Code::Unavailable));
    assert_eq!(
        world.frames(&mut stream).1.map(|status| status.code),
        Some(Code::Unavailable)
    );
    idle.update(1, topics, &[]);
    assert_eq!(idle.frames(&world).1.map(error_code), Some(Code::Unavailable));
}

#[test]
fn restore_rejects_an_incompatible_backup_without_interrupting_service() {
    let world = World::new(2);
    let mut manifest = world.back_up().manifest;
    manifest["hasFiles"] = true.into();
    let assert_rejected = |changed: &Value, reason: &str| {
        let rejection = world.run_command("restore-begin", changed).expect_err(reason);
        assert_eq!(rejection.code, Code::FailedPrecondition);
        assert!(rejection.message.contains(reason), "{}", rejection.message);
        publish_to_every_shard(&world, &changed.to_string());
    };
    for kind in ["dispatcher", "files", "sequencer", "shard"] {
        for version in [json!(0), json!(1_000), Value::Null] {
            let mut changed = manifest.clone();
            changed["schemaVersions"][kind] = version;
            assert_rejected(&changed, kind);
        }
    }
    let mut unpublished = manifest.clone();
    unpublished["schemaVersions"]["shard"] = 6.into();
    assert_rejected(&unpublished, "requires at least 7");
    manifest["identifier"] = "other".into();
    assert_rejected(&manifest, "CONCLAVE_IDENTIFIER");
}

#[test]
fn restoring_into_a_new_one_shard_deployment_adopts_the_backups_shard_count() {
    let world = World::new(4);
    let new = World::new(1);
    publish_to_every_shard(&world, "kept");
    let backup = world.back_up();
    let lost = publish_to_every_shard(&world, "lost");
    assert_eq!(new.status().shard_count, 1);
    new.run_command("restore-begin", &backup.manifest)
        .expect("stopped");
    new.crash(ObjectName::Shard(0));
    new.restore(&backup).expect("restored");
    assert_eq!(new.status().shard_count, 4);
    for shard in 0..4 {
        assert_eq!(
            new.read_all(&group_topic(&group_on_shard(&world, shard, 0)))
                .len(),
            1
        );
    }
    assert!(publish_to_every_shard(&new, "new").first() > lost.last());
}

#[test]
fn restore_rejects_corrupt_mismatched_and_missing_pages() {
    let world = World::new(1);
    for letter in ["a", "b", "c"] {
        publish_to_every_shard(&world, &letter.repeat(600_000));
    }
    let backup = world.back_up();
    let other = world.back_up();
    let replaced = world
        .run_command("restore-begin", &backup.manifest)
        .expect("stopped");
    let restore = world
        .run_command("restore-begin", &backup.manifest)
        .expect("stopped");
    let mut damaged = backup.pages[0].clone();
    let mut misplaced = backup.pages[0].clone();
    damaged.data.truncate(100);
    misplaced.fields["object"] = "registry".into();
    assert_eq!(error_code(world.send_page(&restore, &damaged)), Code::DataLoss);
    for page in [&misplaced, &other.pages[0], &backup.pages[1]] {
        assert_eq!(error_code(world.send_page(&restore, page)), Code::InvalidArgument);
    }
    assert_eq!(
        error_code(world.send_page(&replaced, &backup.pages[0])),
        Code::Aborted
    );
    for page in &backup.pages {
        assert_eq!(
            error_code(world.run_command("restore-finish", &restore)),
            Code::FailedPrecondition
        );
        assert!(counts(&world).is_empty());
        world.send_page(&restore, page).expect("written");
        world.crash(ObjectName::Shard(0));
    }
    world.run_command("restore-finish", &restore).expect("finished");
    assert_eq!(counts(&world), [3]);
}

#[test]
fn restore_recovers_a_shard_whose_database_fails_to_open() {
    let world = World::new(1);
    publish_to_every_shard(&world, "kept");
    let backup = world.back_up();
    world.run_sql(ObjectName::Shard(0), "DROP TABLE decision");
    assert!(counts(&world).is_empty());
    world.restore(&backup).expect("restored");
    assert_eq!(counts(&world), [1]);
}
