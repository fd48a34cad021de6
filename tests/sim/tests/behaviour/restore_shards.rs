//! Tests that a restore brings back its backup's number of shards, and leaves nothing of the other shards.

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

/// Higher than any id that a restore derives from the clock.
const HIGH_MARK: u64 = 1 << 52;

/// A backup, and the logs that it has.
fn backup_with_shards(shards: u32) -> (Backup, Vec<Vec<ServerEnvelope>>) {
    let world = World::new(shards);
    world.publish(message_for_every_group("kept")).expect("published");
    (world.back_up(), every_log(&world))
}

/// A deployment that has used the ids up to [`HIGH_MARK`]. Each of its Workers first assumes `shards`, also
/// after a restore.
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

/// Asserts that a [`used_world`] has only the logs `kept`, reuses no id, and can grow into the shards that
/// were left over.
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
fn a_used_deployment_takes_a_backup_with_more_shards() {
    let (backup, kept) = backup_with_shards(4);
    for present in [1, 3] {
        let world = used_world(present);
        world.restore(&backup).expect("restored");
        assert_restored(&world, 4, &kept, &format!("into {present}"));
    }
}

#[test]
fn a_used_deployment_takes_a_backup_with_fewer_shards_even_if_every_step_arrives_twice() {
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
fn the_surplus_shards_are_found_although_shard_0_has_lost_their_number() {
    let (backup, kept) = backup_with_shards(1);
    let world = used_world(1);
    world.reshard(4);
    world.run_sql(ObjectName::Shard(0), "DROP TABLE deployment_record");
    world.restore(&backup).expect("restored");
    assert_restored(&world, 1, &kept, "damaged");
}

#[test]
fn a_backup_from_before_a_reshard_leaves_no_archived_body_of_the_later_shards() {
    for (has_bucket, grows_again) in [(false, false), (true, false), (true, true)] {
        let world = world_with(has_bucket, |_| {});
        fill(&world, 0..9);
        let backup = world.back_up();
        let kept = logs(&world);
        world.reshard(4);
        assert_archived_after(&world, 2);
        world.restore(&backup).expect("restored");
        if grows_again {
            // The surplus shards have listed their segments by then, and have deleted none.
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
    fn a_restore_that_breaks_off_while_objects_stop_or_start_can_be_followed_by_one_with_any_count() {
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
