//! Tests that a backup is a consistent snapshot despite concurrent publishes and crashes, and that it never
//! leaves the deployment paused.

use std::{cell::Cell, rc::Rc};

use conclave_grpc_web::Code;
use conclave_topiclog::{
    Configuration,
    messages::command::{CommandMessageBody, SNAPSHOT_LIFETIME_MS, pause_ms_max},
    platform::{ObjectName, Platform as _},
};
use serde_json::{Value, json};

use super::{
    client::*,
    world::{CallFate, World},
};

const SHARD: ObjectName = ObjectName::Shard(0);
/// The shards that each of a writer's publishes goes to. The writer waits for each response before sending
/// the next publish.
const PUBLISHES: [&[u32]; 6] = [&[0, 1, 2], &[2], &[0], &[1, 2], &[1], &[0, 2]];

/// Starts a writer, and returns a counter of its acknowledged publishes.
fn start_writer(world: &World, writer: u32) -> Rc<Cell<usize>> {
    let groups = [0, 1, 2].map(|shard| group_on_shard(world, shard, writer));
    let client = world.client();
    let acknowledged = Rc::new(Cell::new(0));
    let count = Rc::clone(&acknowledged);
    world.start(async move {
        while let Some(shards) = PUBLISHES.get(count.get()) {
            let envelopes = shards
                .iter()
                .map(|shard| message(&groups[*shard as usize], &count.get().to_string()));
            let is_stored = publish(&client, envelopes.collect()).await.is_ok();
            count.set(count.get() + usize::from(is_stored));
        }
    });
    acknowledged
}

/// Returns how many of the writer's publishes are stored, or `None` if there is a gap or a partially stored
/// publish.
fn stored_prefix(world: &World, writer: u32) -> Option<usize> {
    let stored = [0, 1, 2].map(|shard| {
        world
            .read_all(&group_topic(&group_on_shard(world, shard, writer)))
            .len()
    });
    let after = |count| {
        [0, 1, 2].map(|shard| {
            PUBLISHES[..count]
                .iter()
                .filter(|shards| shards.contains(&shard))
                .count()
        })
    };
    (0..=PUBLISHES.len()).find(|count| after(*count) == stored)
}

/// Sends one step of a backup directly to an object, so that the test controls when it arrives.
fn start_step(world: &World, object: ObjectName, step: &'static str) {
    let worker = world.worker();
    let request = CommandMessageBody::from(json!({ "backup": "by hand", "shards": 3 })).encode();
    world.start(async move { worker.call(object, step, request, 1_000).await });
}

fn three_shards(seed: u64) -> World {
    World::with_seed(
        Configuration {
            shard_count: 3,
            ..Configuration::default()
        },
        seed,
    )
}

/// Restores the snapshot into an empty deployment, and returns `stored_prefix` for each writer.
fn restored_prefixes(world: &World, manifest: Value) -> [Option<usize>; 2] {
    let restored = World::new(3);
    restored
        .restore(&world.finish_backup(manifest, || {}).expect("a backup"))
        .expect("restored");
    restored.advance_ms(30_000);
    let prefixes = [0, 1].map(|writer| stored_prefix(&restored, writer));
    let status = restored.status();
    assert_eq!(
        status.closed_allocation_boundary,
        Some(status.last_allocated_sequence_id)
    );
    prefixes
}

#[test]
fn backup_fails_if_a_shard_restarts_while_paused() {
    let world = World::new(1);
    world.on_call(|_, method| {
        if method.ends_with("pause") {
            CallFate::HoldResponse
        } else {
            CallFate::Respond
        }
    });
    let started = world.start(world.command("backup-begin", CommandMessageBody::default()));
    world.hibernate(SHARD);
    world.release_responses();
    world.settle();
    assert_eq!(
        started.take().expect("an answer").map_err(|status| status.code),
        Err(Code::Unavailable)
    );
}

#[test]
fn abandoned_backup_resumes_publishes_and_drops_its_snapshot_after_timeouts() {
    let world = World::new(1);
    let schema = || world.run_sql(SHARD, "SELECT name FROM sqlite_master ORDER BY name");
    world.publish_text(&group(1), "before");
    let before = schema();
    world.on_call(|_, method| match method {
        "operator/backup-resume" | "operator/backup-end" => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.run_command("backup-begin", &Value::Null).is_err());
    let waiting = world.start(publish(&world.client(), vec![message(&group(1), "during")]));
    world.settle();
    assert!(waiting.take().is_none());
    world.advance_ms(pause_ms_max(1).into());
    assert!(waiting.take().expect("an answer").is_ok());
    assert_ne!(schema(), before);
    world.advance_ms(SNAPSHOT_LIFETIME_MS);
    assert_eq!(schema(), before);
}

#[test]
fn backup_preserves_the_original_rows_when_tables_are_modified_between_pages() {
    let world = World::new(1);
    let run = |statements: &[&str]| {
        statements
            .iter()
            .map(|text| world.run_sql(ObjectName::Registry, text))
            .collect::<Vec<_>>()
    };
    run(&[
        "CREATE TABLE pair (note TEXT, b INTEGER, a TEXT, PRIMARY KEY (a, b)) WITHOUT ROWID",
        "CREATE TABLE large (id INTEGER PRIMARY KEY, body BLOB)",
        "CREATE TABLE keyless (value)",
        "CREATE INDEX pair_by_note ON pair (note)",
        "CREATE TRIGGER note_large AFTER INSERT ON large BEGIN INSERT INTO keyless VALUES (-NEW.id); END",
        "WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 2500) INSERT INTO pair SELECT NULL, i, i % 3 FROM n",
        "INSERT INTO large SELECT b, zeroblob(400000) FROM pair WHERE b <= 8",
    ]);
    let contents = [
        "SELECT * FROM pair ORDER BY a, b",
        "SELECT * FROM large",
        "SELECT * FROM keyless",
    ];
    let before = run(&contents);
    let mut round = 0;
    let backup = world.finish_backup(world.start_backup(), || {
        round += 1;
        run(&[
            "UPDATE pair SET note = coalesce(note, '') || 'x' WHERE b % 50 = 0",
            &format!("UPDATE pair SET b = -b WHERE b % 100 = {round}"),
            &format!("DELETE FROM pair WHERE b % 70 = {round}"),
            &format!("INSERT INTO pair VALUES ('new', 2000 + {round}, '2') ON CONFLICT DO UPDATE SET note = 'upsert'"),
            &format!("INSERT OR REPLACE INTO large VALUES (10 - {round}, x'00')"),
        ]);
    });
    let backup = backup.expect("a backup");
    assert!(backup.pages.iter().all(|page| page.data.len() < 1_500_000));
    assert!(run(&contents) != before);
    let schema = ["SELECT sql FROM sqlite_master ORDER BY name"];
    let schema_before = run(&schema);
    run(&["CREATE TABLE later (id INTEGER PRIMARY KEY)"]);
    world.restore(&backup).expect("restored");
    assert!(run(&contents) == before);
    assert_eq!(run(&schema), schema_before);
}

#[test]
fn backup_is_aborted_by_a_newer_backup_or_a_schema_change() {
    let world = World::new(1);
    let failure = |manifest| {
        world
            .finish_backup(manifest, || {})
            .err()
            .map(|status| status.code)
    };
    let first = world.start_backup();
    let second = world.start_backup();
    world.run_command("backup-end", &first).expect("nothing to end");
    assert_eq!((failure(first), failure(second)), (Some(Code::Aborted), None));
    let third = world.start_backup();
    world.run_sql(SHARD, "ALTER TABLE topic ADD COLUMN note TEXT");
    assert_eq!(failure(third), Some(Code::Aborted));
}

mod thorough {
    use super::*;

    // API-220, API-203
    #[test]
    fn backup_is_consistent_when_objects_take_their_snapshots_at_different_times() {
        for seed in 0..24 {
            let world = three_shards(seed);
            let mut manifest = world.start_backup();
            manifest["backup"] = "by hand".into();
            let writers = [0, 1].map(|writer| start_writer(&world, writer));
            world.step(seed as usize * 9);
            let mut objects = [
                SHARD,
                ObjectName::Shard(1),
                ObjectName::Shard(2),
                ObjectName::Sequencer,
                ObjectName::Dispatcher,
                ObjectName::Registry,
            ];
            objects.rotate_left(seed as usize % 6);
            for object in objects {
                start_step(&world, object, "operator/backup-pause");
                world.settle();
            }
            let acknowledged = writers.each_ref().map(|writer| writer.get());
            for object in objects {
                start_step(&world, object, "operator/backup-resume");
                world.settle();
            }
            assert_eq!(writers.map(|writer| writer.get()), [PUBLISHES.len(); 2]);
            for (stored, acknowledged) in restored_prefixes(&world, manifest).into_iter().zip(acknowledged) {
                assert!(
                    [Some(acknowledged), Some(acknowledged + 1)].contains(&stored),
                    "seed {seed}: {stored:?} of {acknowledged}"
                );
            }
        }
    }

    // API-220
    #[test]
    fn crash_during_a_backup_either_fails_it_or_leaves_it_consistent() {
        let mut failed = 0;
        let mut completed = 0;
        for seed in 0..36 {
            let world = three_shards(seed);
            let writers = [0, 1].map(|writer| start_writer(&world, writer));
            world.step(150);
            let before = writers.each_ref().map(|writer| writer.get());
            let started = world.start(world.command("backup-begin", CommandMessageBody::default()));
            world.step(seed as usize * 14);
            world.crash([SHARD, ObjectName::Shard(2), ObjectName::Sequencer][seed as usize % 3]);
            world.advance_ms(60_000);
            assert_eq!(
                writers.map(|writer| writer.get()),
                [PUBLISHES.len(); 2],
                "seed {seed}"
            );
            let Ok(manifest) = started.take().expect("an answer") else {
                failed += 1;
                continue;
            };
            completed += 1;
            for (stored, before) in restored_prefixes(&world, manifest.fields).into_iter().zip(before) {
                assert!(stored >= Some(before), "seed {seed}: {stored:?} of {before}");
            }
        }
        assert!(
            failed >= 3 && completed >= 3,
            "{failed} failed, {completed} completed"
        );
    }
}
