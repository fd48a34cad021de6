//! Tests that a restore adopts the backup's shard count, and leaves no data behind on surplus shards.

use conclave_proto::xmtp::backend::v1::ServerEnvelope;
use conclave_topiclog::platform::ObjectName;
use serde_json::json;

use super::{
    archive::{assert_archived_after, fill, logs, world_with},
    client::*,
    operator::Backup,
    reshard::{every_log, message_for_every_group},
    world::{CallFate, World},
};

/// A sequence id higher than any that a restore derives from the clock.
const HIGH_MARK: u64 = 1 << 52;

/// Creates a backup of a deployment with `shards` shards, and returns it with the topic logs that it
/// contains.
fn backup_with_shards(shards: u32) -> (Backup, Vec<Vec<ServerEnvelope>>) {
    let world = World::new(shards);
    world.publish(message_for_every_group("kept")).expect("published");
    (world.back_up(), every_log(&world))
}

/// Creates a deployment that has allocated ids up to [`HIGH_MARK`]. Each of its Workers initially assumes
/// that there are `shards` shards, even after a restore.
fn used_world(shards: u32) -> World {
    let world = World::new(shards);
    world.publish(message_for_every_group("lost")).expect("published");
    world.settle();
    let sequencer = match shards {
        1 => ObjectName::Shard(0),
        _ => ObjectName::Sequencer,
    };
    world.run_sql(sequencer, &format!("UPDATE sequencer SET mark = {HIGH_MARK}"));
    world
}

/// Asserts that a restored [`used_world`] contains exactly the logs in `kept`, does not reuse ids, and can be
/// resharded onto the surplus shards.
#[track_caller]
fn assert_restored(world: &World, shards: u32, kept: &[Vec<ServerEnvelope>], case: &str) {
    assert_eq!(world.status().shard_count, shards, "{case}");
    assert!(every_log(world) == kept, "{case}");
    let new = world.publish(message_for_every_group("new")).expect(case);
    assert!(ids(&new)[0] > HIGH_MARK, "{case}");
    let before = every_log(world);
    world.reshard(4);
    assert!(every_log(world) == before, "{case}");
}

#[test]
fn non_empty_deployment_can_restore_a_backup_with_more_shards() {
    let (backup, kept) = backup_with_shards(4);
    for present in [1, 3] {
        let world = used_world(present);
        world.restore(&backup).expect("restored");
        assert_restored(&world, 4, &kept, &format!("into {present}"));
    }
}

#[test]
fn non_empty_deployment_can_restore_a_backup_with_fewer_shards_despite_duplicated_calls() {
    for shards in [1, 2] {
        let (backup, kept) = backup_with_shards(shards);
        let world = used_world(4);
        let topic = group_topic(&group_on_shard(&world, 3, 0));
        let mut stream = world.subscribe(vec![topic_query(&topic, 0)]).expect("a stream");
        world.on_call(|_, _| CallFate::Repeat);
        world.restore(&backup).expect("restored");
        world.clear_faults();
        assert!(world.frames(&mut stream).1.is_some(), "the stream has ended");
        let left = world.run_sql(ObjectName::Shard(3), "SELECT seq FROM envelope");
        assert!(left.is_empty());
        assert_restored(&world, shards, &kept, &format!("of {shards}"));
    }
}

#[test]
fn restore_clears_surplus_shards_even_if_shard_0_has_lost_the_shard_count() {
    let (backup, kept) = backup_with_shards(1);
    let world = used_world(1);
    world.reshard(4);
    world.run_sql(ObjectName::Shard(0), "DROP TABLE deployment_record");
    world.restore(&backup).expect("restored");
    assert_restored(&world, 1, &kept, "damaged");
}

#[test]
fn restoring_a_backup_from_before_a_reshard_deletes_the_archives_of_surplus_shards() {
    for (has_bucket, grows_again) in [(false, false), (true, false), (true, true)] {
        let world = world_with(has_bucket, |_| {});
        fill(&world, 0..9);
        let backup = world.back_up();
        let kept = logs(&world);
        world.reshard(4);
        assert_archived_after(&world, 2);
        world.restore(&backup).expect("restored");
        if grows_again {
            // After this delay, the surplus shards have listed their archive segments but have not deleted
            // any yet.
            world.advance_ms(60_000);
            world.reshard(4);
        }
        assert_archived_after(&world, 5);
        assert!(logs(&world) == kept);
    }
}

mod thorough {
    use super::*;

    #[test]
    fn interrupted_restore_can_be_followed_by_a_restore_with_any_shard_count() {
        for (present, first, second) in [(1, 3, 1), (1, 2, 2), (3, 2, 1)] {
            let (abandoned, _) = backup_with_shards(first);
            let (backup, kept) = backup_with_shards(second);
            for delivered in 1.. {
                let world = used_world(present);
                let mut calls = 0;
                world.on_call(move |to, method| {
                    let is_counted = matches!(to, ObjectName::Shard(_) | ObjectName::Sequencer)
                        && matches!(method, "operator/restore-stop" | "operator/restore-start");
                    calls += usize::from(is_counted);
                    match calls > delivered {
                        true => CallFate::LoseRequest,
                        false => CallFate::Respond,
                    }
                });
                if world.restore(&abandoned).is_ok() {
                    break;
                }
                world.redeploy((*world.configuration()).clone());
                world.clear_faults();
                let case = format!("{present}, {first}, {second} shards, after {delivered} calls");
                let status = world.run_command("status", &json!({})).expect(&case);
                assert!(status.to_string().contains("restoring"), "{case}");
                world.restore(&backup).expect(&case);
                assert_restored(&world, second, &kept, &case);
            }
        }
    }
}
