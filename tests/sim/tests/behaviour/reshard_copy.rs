//! Tests that a deployment keeps serving while a reshard copies its data, and that the child shards receive
//! every change. Whenever a reshard switches to the new shards, the simulation also compares their rows with
//! those of their parents.

use conclave_grpc_web::Code;
use conclave_topiclog::{Configuration, objects::host::ABORT_AFTER_MS, platform::ObjectName};
use serde_json::{Value, json};

use super::{
    archive::{DAY_MS, SHARD, assert_archived_after, fill, logs, world_with},
    client::*,
    recipients::with_webhooks,
    reshard::{GROUPS, every_log, message_for_every_group},
    world::{CallFate, World},
};

/// Creates a one-shard deployment with an envelope in each group. A reshard copies it in pages of `rows`
/// rows.
fn world_with_page_rows(rows: u32) -> World {
    let world = world_with(false, |configuration| configuration.reshard_page_rows = rows);
    world
        .publish(message_for_every_group("before"))
        .expect("published");
    world
}

fn delete_group(world: &World, n: u32) {
    let topic = hex::encode(group_topic(&group(n)));
    world
        .run_command("delete-topic", &json!({ "topic": topic }))
        .expect("deleted");
}

fn count_rows(world: &World, rows: &str) -> u64 {
    world.run_sql(SHARD, &format!("SELECT count(*) FROM {rows}"))[0]
        .unsigned(0)
        .expect("a count")
}

/// Lets shard 1 write the next page of a reshard to two shards, but drops its response.
fn lose_next_response(world: &World) {
    world.on_call(|to, _| match to {
        ObjectName::Shard(1) => CallFate::LoseResponse,
        _ => CallFate::Respond,
    });
    assert_eq!(error_code(world.reshard_until(2, "done")), Code::Unavailable);
    world.clear_faults();
}

#[track_caller]
fn assert_reshard_keeps_logs(world: &World, shards: u32) {
    let before = every_log(world);
    world.reshard(shards);
    assert_eq!(every_log(world), before);
}

// API-222, API-254
#[test]
fn publishes_and_streams_keep_working_during_a_reshard_copy_and_after_it_is_aborted() {
    let world = world_with_page_rows(2);
    let mut stream = world
        .subscribe(vec![topic_query(&group_topic(&group(0)), 0)])
        .expect("a stream");
    let mut assert_serves = |text| {
        world.publish(message_for_every_group(text)).expect(text);
        let (frames, end) = world.frames(&mut stream);
        assert!(!frames.is_empty() && end.is_none(), "{text}: {end:?}");
    };
    for stage in ["copying", "catching-up"] {
        world.reshard_until(4, stage).expect(stage);
        assert_serves(stage);
    }
    world.abort_reshard().expect("given up");
    assert_serves("given up");
    world.reshard_until(4, "copying").expect("begun");
    world.advance_ms(ABORT_AFTER_MS - 1);
    world.publish(message_for_every_group("dead")).expect("published");
    world.advance_ms(1);
    world.assert_settled(1, 5, "after an hour");
    assert_eq!(
        count_rows(&world, "sqlite_master WHERE name GLOB 'maintenance_*'"),
        0
    );
}

#[test]
fn worker_configured_with_the_new_shard_count_still_serves_during_the_copy() {
    let world = world_with_page_rows(1_000);
    world.redeploy(Configuration {
        shard_count: 4,
        ..(*world.configuration()).clone()
    });
    world.reshard_until(4, "copying").expect("begun");
    for n in 0..GROUPS {
        world.publish_text(&group(n), "meanwhile");
        let mut stream = world
            .subscribe(vec![topic_query(&group_topic(&group(n)), 0)])
            .expect("a stream");
        assert_eq!(world.frames(&mut stream).1, None);
    }
    assert_eq!(world.status().shard_count, 1);
}

// API-222
#[test]
fn resending_a_snapshot_page_loses_no_data_even_if_its_rows_have_changed() {
    let world = world_with_page_rows(6);
    world.reshard_until(2, "copying").expect("begun");
    lose_next_response(&world);
    (0..6).for_each(|n| delete_group(&world, n));
    assert_reshard_keeps_logs(&world, 2);
}

// API-222
#[test]
fn resending_a_page_of_changes_loses_no_changes_made_between_the_attempts() {
    let world = world_with_page_rows(1_000);
    world.reshard_until(2, "catching-up").expect("copied");
    world.publish(message_for_every_group("sent")).expect("published");
    lose_next_response(&world);
    (0..GROUPS).for_each(|n| delete_group(&world, n));
    world
        .publish(message_for_every_group("in between"))
        .expect("published");
    assert_reshard_keeps_logs(&world, 2);
}

// API-222
#[test]
fn reshard_preserves_deletions_and_republishes_made_during_the_copy() {
    let world = world_with_page_rows(2);
    world.publish(message_for_every_group("gone")).expect("published");
    world.reshard_until(4, "catching-up").expect("copied");
    (0..GROUPS).for_each(|n| delete_group(&world, n));
    world
        .publish(message_for_every_group("before"))
        .expect("published");
    assert_reshard_keeps_logs(&world, 4);
}

// API-220, PUSH-257
#[test]
fn interrupted_publishes_and_pushes_complete_in_the_background_during_a_reshard_copy() {
    for lost in ["apply", "hand_over"] {
        let world = World::with_configuration(with_webhooks(2));
        world.reshard_until(4, "copying").expect("begun");
        let recipients =
            Vec::from_iter((0..GROUPS).map(|n| world.webhook(1 + n as u16, &group_topic(&group(n)))));
        world.on_method(lost, CallFate::LoseRequest);
        assert_eq!(
            world.publish(message_for_every_group("late")).is_err(),
            lost == "apply"
        );
        world.clear_faults();
        world.advance_ms(60_000);
        assert!(
            recipients
                .iter()
                .all(|recipient| recipient.pushed_ids().len() == 1),
            "{lost}"
        );
        assert_reshard_keeps_logs(&world, 4);
    }
}

/// Advances the clock by about `days` days during a reshard. The command keeps retrying, so the reshard is
/// not aborted, but every response from shard 1 is lost.
fn copy_for_days(world: &World, days: u64) {
    let wait_ms = ABORT_AFTER_MS - 1;
    for _ in 0..days * DAY_MS / wait_ms {
        lose_next_response(world);
        world.advance_ms(wait_ms);
    }
}

#[test]
fn archiving_continues_during_a_reshard_copy() {
    let world = world_with(true, |_| {});
    fill(&world, 0..45);
    let before = logs(&world);
    world.reshard_until(2, "copying").expect("begun");
    copy_for_days(&world, 2);
    assert_eq!(count_rows(&world, "envelope WHERE segment IS NULL"), 0);
    world.reshard(2);
    assert_archived_after(&world, 3);
    assert!(logs(&world) == before);
}

// OPS-001
#[test]
fn expiry_is_suspended_during_the_copy_and_resumes_when_the_reshard_is_aborted() {
    let world = world_with(false, |configuration| configuration.retention.group_message = 60);
    world.publish_text(&group(0), "old");
    world.publish_text(&group(0), "newest");
    world.reshard_until(2, "copying").expect("begun");
    copy_for_days(&world, 2);
    assert_eq!(every_log(&world)[0].len(), 2);
    world.abort_reshard().expect("given up");
    world.advance_ms(1);
    assert_eq!(count_rows(&world, "envelope"), 1);
}

#[test]
fn parent_shard_idles_for_twice_as_long_as_it_took_to_send_a_page() {
    let world = world_with_page_rows(2);
    world.reshard_until(2, "copying").expect("begun");
    world.hold_syncs(SHARD, true);
    world.start(world.command("reshard", json!({ "shards": 2 }).into()));
    world.advance_ms(100);
    let steps = world.call_count(SHARD, "reshard");
    world.hold_syncs(SHARD, false);
    world.advance_ms(199);
    assert_eq!(world.call_count(SHARD, "reshard"), steps);
    world.advance_ms(1);
    assert!(world.call_count(SHARD, "reshard") > steps);
}

#[test]
fn reshard_does_not_pause_publishes_while_a_few_large_changes_remain_unsent() {
    let world = world_with_page_rows(1_000);
    world.reshard_until(2, "catching-up").expect("copied");
    (0..4).for_each(|batch| fill(&world, batch * 90..(batch + 1) * 90));
    let progress = world
        .run_command("reshard", &json!({ "shards": 2 }))
        .expect("progress");
    assert_eq!(progress["stage"], "catching-up");
    assert!(
        (1..100).contains(&progress["changes"].as_u64().expect("a count")),
        "{progress}"
    );
}

#[test]
fn sql_cost_of_a_page_of_changes_does_not_grow_with_the_change_log() {
    let [short, long] = [2, 20].map(|batches| {
        let world = world_with_page_rows(5);
        world.reshard_until(2, "catching-up").expect("copied");
        for batch in 0..batches {
            let envelopes = (0..100).map(|n| message(&group(0), &format!("{batch} {n}")));
            world.publish(envelopes.collect()).expect("published");
        }
        // The first page of a round also counts the entries in the change log, so leave it out of the
        // measurement.
        world.reshard_until(2, "catching-up").expect("counted");
        let before = world.sql_instructions(SHARD);
        world.reshard_until(2, "catching-up").expect("sent");
        world.sql_instructions(SHARD) - before
    });
    assert!(long < short * 11 / 10, "{short} instructions became {long}");
}

#[test]
fn sql_cost_of_a_snapshot_page_does_not_grow_with_new_or_changed_rows() {
    let cost = |batches: u32, are_new: bool| {
        let world = world_with_page_rows(5);
        let publish = || {
            for batch in 0..batches {
                let envelopes = (0..100).map(|n| message(&group(0), &format!("{batch} {n}")));
                world.publish(envelopes.collect()).expect("published");
            }
        };
        if are_new {
            // Add enough rows that the measured pages are still part of the snapshot.
            world
                .publish(message_for_every_group("second"))
                .expect("published");
            world
                .publish(message_for_every_group("third"))
                .expect("published");
            world.reshard_until(2, "copying").expect("begun");
            publish();
        } else {
            publish();
            world.reshard_until(2, "copying").expect("begun");
            // Update a range of adjacent rows, as archiving does.
            world.run_sql(SHARD, "UPDATE envelope SET body = body");
        }
        let before = world.sql_instructions(SHARD);
        world.reshard_until(2, "copying").expect("sent");
        world.sql_instructions(SHARD) - before
    };
    let costs = [true, false].map(|are_new| [1, 10].map(|batches| cost(batches, are_new)));
    assert!(costs.iter().all(|[few, many]| *many < few * 11 / 10), "{costs:?}");
}

#[test]
fn reshard_that_cannot_keep_up_with_writes_pauses_them_only_if_the_operator_allows_it() {
    let world = world_with_page_rows(1);
    world.reshard_until(2, "catching-up").expect("copied");
    let race = |request: Value| {
        let mut responses = (0..50).map(|n| {
            world
                .publish(message_for_every_group(&format!("{request} {n}")))
                .expect("published");
            world
                .run_command("reshard", &request)
                .map(|mut response| response["stage"].take())
        });
        responses
            .find(|stage| *stage != Ok(json!("catching-up")))
            .expect("an end")
    };
    let rejection = race(json!({ "shards": 2 })).expect_err("too fast");
    assert!(rejection.message.contains("--accept-pause"), "{rejection:?}");
    assert_eq!(
        race(json!({ "shards": 2, "acceptPause": true })),
        Ok(json!("paused"))
    );
    assert_reshard_keeps_logs(&world, 2);
}

#[test]
fn schema_change_during_the_copy_fails_the_reshard_but_not_publishes() {
    let world = world_with_page_rows(1_000);
    world.reshard_until(2, "catching-up").expect("copied");
    world.run_sql(SHARD, "ALTER TABLE claim ADD COLUMN later INTEGER");
    assert_eq!(error_code(world.reshard_until(2, "done")), Code::Aborted);
    world
        .publish(message_for_every_group("served"))
        .expect("published");
    world.abort_reshard().expect("given up");
    assert_reshard_keeps_logs(&world, 2);
}

// API-222
#[test]
fn parent_shard_that_fails_to_open_drops_its_triggers_and_fails_the_reshard() {
    let world = world_with_page_rows(1_000);
    world.reshard_until(2, "catching-up").expect("copied");
    // The reshard's triggers do not block any released migration, so simulate a blocked migration by making
    // it fail in another way.
    world.run_sql(SHARD, "INSERT INTO migration VALUES (99)");
    assert_eq!(
        error_code(world.publish(message_for_every_group("refused"))),
        Code::Unavailable
    );
    assert_eq!(
        count_rows(&world, "sqlite_master WHERE name GLOB 'maintenance_*'"),
        0
    );
    world.run_sql(SHARD, "DELETE FROM migration WHERE version = 99");
    world
        .publish(message_for_every_group("unmarked"))
        .expect("published");
    assert_eq!(error_code(world.reshard_until(2, "done")), Code::Aborted);
    world.abort_reshard().expect("given up");
    assert_reshard_keeps_logs(&world, 2);
}

#[test]
fn delete_topic_racing_with_the_shard_switch_reports_success_only_if_the_topic_was_deleted() {
    let world = world_with_page_rows(1_000);
    world.on_method("layout", CallFate::HoldResponse);
    let deletions = Vec::from_iter((0..GROUPS).map(|n| {
        let request = json!({ "topic": hex::encode(group_topic(&group(n))) });
        world.start(world.command("delete-topic", request.into()))
    }));
    world.settle();
    world.clear_faults();
    world.reshard_until(2, "pruning").expect("switched");
    world.release_responses();
    world.settle();
    for (deletion, log) in deletions.iter().zip(every_log(&world)) {
        assert_eq!(deletion.take().expect("an answer").is_ok(), log.is_empty());
    }
}
