//! Tests the archive with backups, and with a database that returns to an earlier state.

use conclave_topiclog::Configuration;

use super::{
    archive::{DAY_MS, SHARD, assert_at_rest, delete_topic, fill, logs, world_with},
    world::CallFate,
};

#[test]
fn a_backup_has_the_archived_bodies_of_its_moment_and_restores_to_either_location() {
    for from_bucket in [false, true] {
        let world = world_with(from_bucket, |_| {});
        fill(&world, 0..45);
        assert_at_rest(&world, 2);
        // The snapshot has used and unused segments, and bodies that move while it is copied.
        delete_topic(&world, 0);
        fill(&world, 45..51);
        world.advance_ms(DAY_MS);
        let before = logs(&world);
        let manifest = world.begin_backup();
        delete_topic(&world, 1);
        world.advance_ms(DAY_MS - 1_000);
        let backup = world.copy(manifest, || {}).expect("a backup");
        for target in [world_with(!from_bucket, |_| {}), world] {
            target.on_call(|_, method| {
                if method.ends_with("restore-page") {
                    CallFate::Repeat
                } else {
                    CallFate::Answer
                }
            });
            target.restore(&backup).expect("restored");
            assert!(logs(&target) == before);
            assert_at_rest(&target, 5);
            assert!(logs(&target) == before);
        }
    }
}

#[test]
fn a_shard_that_returns_to_yesterday_finds_its_bodies_and_deletes_the_later_segments() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |_| {});
        let for_each_table = |statement: &str| {
            for table in ["envelope", "segment", "archive"] {
                world.run_sql(SHARD, &statement.replace('%', table));
            }
        };
        fill(&world, 0..9);
        assert_at_rest(&world, 2);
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
        assert_at_rest(&world, 3);
        assert!(logs(&world) == before);
    }
}
