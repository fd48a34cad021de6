//! Tests the archive with backups and with a rollback of a shard's database.

use bytes::Bytes;
use conclave_topiclog::{Configuration, platform::ObjectName};

use super::{
    archive::{DAY_MS, SHARD, assert_archived_after, delete_topic, fill, logs, world_with},
    files::world_with_files,
    world::{CallFate, World},
};

#[test]
fn backup_includes_archived_bodies_and_restores_them_to_a_bucket_or_a_volume() {
    for from_bucket in [false, true] {
        let world = world_with(from_bucket, |_| {});
        fill(&world, 0..45);
        assert_archived_after(&world, 2);
        // Set up a snapshot with both live and obsolete segments, and with bodies that are archived while it
        // is being copied.
        delete_topic(&world, 0);
        fill(&world, 45..51);
        world.advance_ms(DAY_MS);
        let before = logs(&world);
        let manifest = world.start_backup();
        delete_topic(&world, 1);
        world.advance_ms(DAY_MS - 1_000);
        let backup = world.finish_backup(manifest, || {}).expect("a backup");
        for target in [world_with(!from_bucket, |_| {}), world] {
            target.on_call(|_, method| {
                if method.ends_with("restore-page") {
                    CallFate::Repeat
                } else {
                    CallFate::Respond
                }
            });
            target.restore(&backup).expect("restored");
            assert!(logs(&target) == before);
            assert_archived_after(&target, 5);
            assert!(logs(&target) == before);
        }
    }
}

#[test]
fn rolled_back_shard_still_reads_its_bodies_and_deletes_newer_segments() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |_| {});
        let for_each_table = |statement: &str| {
            for table in ["envelope", "segment", "archive"] {
                world.run_sql(SHARD, &statement.replace('%', table));
            }
        };
        fill(&world, 0..9);
        assert_archived_after(&world, 2);
        fill(&world, 9..18);
        let before = logs(&world);
        for_each_table("CREATE TABLE earlier_% AS SELECT * FROM %");
        delete_topic(&world, 0);
        world.advance_ms(3 * DAY_MS / 2);
        for_each_table("DELETE FROM %");
        for_each_table("INSERT INTO % SELECT * FROM earlier_%");
        world.redeploy(Configuration {
            restored: "today".to_owned(),
            ..(*world.configuration()).clone()
        });
        assert!(logs(&world) == before);
        assert_archived_after(&world, 3);
        assert!(logs(&world) == before);
    }
}

/// Adds `count` orphaned segments (which no catalog lists) to the bucket, with names that start with
/// `prefix`.
fn add_orphans(world: &World, owner: ObjectName, prefix: &str, count: u32) {
    let orphans = (0..count).map(|number| (format!("{prefix}{number}"), Bytes::new()));
    let mut folders = world.bucket().folders.borrow_mut();
    folders.entry(owner).or_default().extend(orphans);
}

/// Signals a rollback of the storage, which makes `owner` search for orphaned segments.
fn start_search(world: &World, owner: ObjectName, label: &str) {
    world.redeploy(Configuration {
        restored: label.to_owned(),
        ..(*world.configuration()).clone()
    });
    world
        .run_command("status", &serde_json::Value::Null)
        .expect("a status");
    assert!(world.is_awake(owner));
}

/// Runs one step of `owner`'s search for orphaned segments, then restarts `owner`. Returns the number of
/// segments found so far.
fn step_and_restart(world: &World, owner: ObjectName) -> usize {
    world.advance_ms(world.alarm_in_ms(owner).expect("an alarm") + 50);
    world.run_sql(owner, "SELECT 1 FROM segment").len()
}

#[test]
fn orphaned_segment_search_completes_despite_repeated_restarts() {
    for owner in [SHARD, ObjectName::Files] {
        let world = world_with_files(true, |_| {});
        add_orphans(&world, owner, "a", 1_100);
        start_search(&world, owner, "today");
        let found = [(); 3].map(|()| step_and_restart(&world, owner));
        assert_eq!(found, [500, 1_000, 1_100], "{owner}");
        world.advance_ms(120_000);
        assert!(world.alarm_in_ms(owner) > Some(DAY_MS), "{owner}");
    }
}

#[test]
fn point_in_time_recovery_or_restore_restarts_an_unfinished_search_for_orphaned_segments() {
    let world = world_with(true, |_| {});
    add_orphans(&world, SHARD, "c", 1_100);
    start_search(&world, SHARD, "today");
    assert_eq!(step_and_restart(&world, SHARD), 500);
    let backup = world.back_up();

    add_orphans(&world, SHARD, "b", 1);
    start_search(&world, SHARD, "tomorrow");
    world.advance_ms(60_000);
    assert_eq!(world.run_sql(SHARD, "SELECT 1 FROM segment").len(), 1_101);

    start_search(&world, SHARD, "today");
    world.restore(&backup).expect("restored");
    world.advance_ms(60_000);
    assert_eq!(world.run_sql(SHARD, "SELECT 1 FROM segment").len(), 1_101);
}
