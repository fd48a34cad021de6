//! Tests that cross-shard publishes are atomic, stored once and always finish, despite crashes and lost
//! calls.

use conclave_grpc_web::Code;
use conclave_proto::{
    conclave::internal::v1::{NewEnvelope, PrepareRequest, TransactionId},
    xmtp::backend::v1::ClientEnvelope,
};
use conclave_topiclog::{
    messages::call_result,
    platform::{ObjectName, Platform as _},
};
use prost::Message as _;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{
    client::*,
    world::{CallFate, World},
};

/// Long enough for every pending alarm to fire a few times.
const ALARMS_MS: u64 = 30_000;

fn groups_on_shards(world: &World, shards: &[u32]) -> Vec<GroupId> {
    shards
        .iter()
        .map(|shard| group_on_shard(world, *shard, 1))
        .collect()
}

fn message_for_each(groups: &[GroupId], text: &str) -> Vec<ClientEnvelope> {
    groups.iter().map(|group| message(group, text)).collect()
}

fn count_copies(world: &World, groups: &[GroupId], text: &str) -> Vec<usize> {
    let count = |group: &GroupId| {
        let wanted = message(group, text);
        let stored = world.read_all(&group_topic(group));
        stored
            .iter()
            .filter(|stored| stored.envelope.as_ref() == Some(&wanted))
            .count()
    };
    groups.iter().map(count).collect()
}

/// Returns whether the shard has no pending alarm other than the retention alarm, which is days away.
fn is_done(world: &World, shard: u32) -> bool {
    let due = world.alarm_in_ms(ObjectName::Shard(shard));
    due.is_none_or(|due| due > 24 * 60 * 60 * 1_000)
}

/// Clears all faults, then asserts that the publish was stored either fully or not at all, and that a retry
/// is consistent with that result.
fn assert_recovers(world: &World, groups: &[GroupId], text: &str, returned: Option<Vec<u64>>, what: &str) {
    world.clear_faults();
    world.advance_ms(ALARMS_MS);
    let before = count_copies(world, groups, text);
    let all_or_nothing = before.iter().all(|count| *count == 1) || before.iter().all(|count| *count == 0);
    assert!(all_or_nothing, "{what}: {before:?}");
    for shard in 0..world.configuration().shard_count {
        assert!(is_done(world, shard), "{what}: shard {shard} is not done");
    }
    let retried = ids(&world.publish(message_for_each(groups, text)).expect("a retry"));
    assert!(
        count_copies(world, groups, text).iter().all(|count| *count == 1),
        "{what}"
    );
    if let Some(returned) = returned {
        assert_eq!(returned, retried, "{what}");
        assert!(before.iter().all(|count| *count == 1), "{what}");
    }
    for (group, id) in groups.iter().zip(&retried) {
        let stored = stored_ids(&world.read_all(&group_topic(group)));
        assert!(stored.is_sorted() && stored.contains(id), "{what}");
    }
    let status = world.status();
    assert_eq!(
        status.closed_allocation_boundary,
        Some(status.last_allocated_sequence_id),
        "{what}"
    );
}

/// Publishes to shards 0, 1 and 2, injects `fault` after `steps` simulation steps, and asserts that the
/// deployment recovers. Returns whether the publish finished before the fault.
fn publish_with_fault_at(steps: usize, seed: u64, fault: impl Fn(&World), what: &str) -> bool {
    let configuration = conclave_topiclog::Configuration {
        shard_count: 4,
        ..Default::default()
    };
    let world = World::with_seed(configuration, seed);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    let running = world.start(publish(&world.client(), message_for_each(&groups, "x")));
    world.step(steps);
    let response = running.take();
    let ended = response.is_some();
    fault(&world);
    world.settle();
    world.advance_ms(ALARMS_MS);
    let response = response
        .or_else(|| running.take())
        .expect("every publish is answered");
    let returned = response.ok().map(|metas| ids(&metas));
    assert_recovers(
        &world,
        &groups,
        "x",
        returned,
        &format!("{what} after {steps} steps"),
    );
    ended
}

// API-220, API-203
#[test]
fn publish_is_atomic_when_the_coordinator_and_a_participant_crash_at_any_step() {
    let crash = |world: &World| {
        world.crash(ObjectName::Shard(0));
        world.crash(ObjectName::Shard(2));
    };
    let mut steps = 0;
    while !publish_with_fault_at(steps, 11, crash, "two crashes") {
        steps += 1;
    }
}

// API-220, API-222, API-224
#[test]
fn cross_shard_publish_recovers_from_any_lost_or_duplicated_call() {
    for fate in [CallFate::LoseRequest, CallFate::LoseResponse, CallFate::Repeat] {
        for method in ["prepare", "apply", "abort", "allocate", "store"] {
            for nth in 0..4 {
                let world = World::new(4);
                let groups = groups_on_shards(&world, &[0, 1, 2]);
                world
                    .publish(message_for_each(&groups, "warm"))
                    .expect("published");
                let mut seen = 0;
                world.on_call(move |_, called| {
                    seen += usize::from(called == method);
                    // With `nth == 3`, the fault affects every call to `method`.
                    match called == method && (seen == nth + 1 || nth == 3) {
                        true => fate,
                        false => CallFate::Respond,
                    }
                });
                let running = world.start(publish(&world.client(), message_for_each(&groups, "x")));
                world.advance_ms(ALARMS_MS);
                let response = running.take().expect("answered");
                let returned = response.ok().map(|metas| ids(&metas));
                assert_recovers(
                    &world,
                    &groups,
                    "x",
                    returned,
                    &format!("{fate:?} of {method} {nth}"),
                );
            }
        }
    }
}

// API-220
#[test]
fn repeated_prepare_returns_the_same_result_unless_a_deduplicated_envelope_was_deleted() {
    for wait in [false, true] {
        let world = World::new(2);
        let [old, new] = [1, 2].map(|number| group_on_shard(&world, 1, number));
        world.publish_text(&old, "x");
        let envelopes = [old, new].map(|group| {
            let body = message(&group, "x").encode_to_vec();
            NewEnvelope {
                topic: group_topic(&group).into(),
                hash: Sha256::digest(&body).to_vec().into(),
                body: body.into(),
                ..NewEnvelope::default()
            }
        });
        let request = PrepareRequest {
            transaction: Some(TransactionId::default()),
            envelopes: envelopes.into(),
            wait,
            ..PrepareRequest::default()
        };
        let prepare = || {
            let worker = world.worker();
            let request = request.encode_to_vec();
            let call = async move { worker.call(ObjectName::Shard(1), "prepare", request, 5_000).await };
            call_result::decode(world.run(call).expect("answered")).result
        };
        let first = prepare().expect("prepared");
        assert_eq!(prepare(), Ok(first));
        world
            .run_command(
                "delete-topic",
                &json!({ "topic": hex::encode(group_topic(&old)) }),
            )
            .expect("deleted");
        assert_eq!(prepare().map_err(|status| status.code), Err(Code::Unavailable));
    }
}

// API-202, API-224
#[test]
fn cross_shard_publish_does_not_succeed_until_it_is_visible_on_every_shard() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    world.on_call(|to, method| match (to, method) {
        (ObjectName::Shard(2), "apply") => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.publish(message_for_each(&groups, "x")).is_err());
    assert_eq!(count_copies(&world, &groups, "x"), [1, 1, 0]);
    // The publish is already decided, so the retry waits until the alarm applies it.
    let retry = world.start(publish(&world.client(), message_for_each(&groups, "x")));
    world.settle();
    assert!(retry.take().is_none());
    world.clear_faults();
    world.advance_ms(ALARMS_MS);
    assert_eq!(count_copies(&world, &groups, "x"), [1, 1, 1]);
    // API-212: all parts have the same timestamp, however late they were applied.
    let metas = world.publish(message_for_each(&groups, "x")).expect("published");
    assert!(metas.iter().all(|meta| meta.server_ns == metas[0].server_ns));
    assert!(metas[0].server_ns < world.now_ns() - 1_000_000_000);
}

// API-220
#[test]
fn participant_keeps_its_prepared_rows_if_the_outcome_is_still_undecided() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    world.hold_syncs(ObjectName::Shard(2), true);
    let running = world.start(publish(&world.client(), message_for_each(&groups, "x")));
    world.settle();
    // Only shard 1 has prepared so far. The first call after its restart makes it query the coordinator for
    // the outcome.
    world.crash(ObjectName::Shard(1));
    let asked = world.call_count(ObjectName::Shard(0), "outcome");
    assert_eq!(count_copies(&world, &groups[1..2], "x"), [0]);
    assert_eq!(world.call_count(ObjectName::Shard(0), "outcome"), asked + 1);
    world.hold_syncs(ObjectName::Shard(2), false);
    world.settle();
    let returned = running.take().expect("answered").expect("published");
    assert_recovers(&world, &groups, "x", Some(ids(&returned)), "an early question");
}

// API-203, API-291
#[test]
fn id_watermark_stays_below_a_committed_but_unapplied_publish_across_restarts() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    let before = world.status().closed_allocation_boundary;
    world.on_call(|_, method| match method {
        "apply" | "outcome" => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.publish(message_for_each(&groups, "x")).is_err());
    let later = world.publish_text(&group_on_shard(&world, 3, 9), "later");
    for crashed in [
        vec![],
        vec![ObjectName::Shard(0)],
        vec![ObjectName::Sequencer],
        vec![ObjectName::Shard(0), ObjectName::Sequencer, ObjectName::Shard(1)],
    ] {
        crashed.into_iter().for_each(|name| world.crash(name));
        assert_eq!(world.status().closed_allocation_boundary, before);
        // Another publish on the coordinator must not advance the boundary past the pending ids either.
        world.publish_text(&group_on_shard(&world, 0, 5), "another");
        assert_eq!(world.status().closed_allocation_boundary, before);
    }
    world.clear_faults();
    world.advance_ms(ALARMS_MS);
    assert_eq!(count_copies(&world, &groups, "x"), [1, 1, 1]);
    assert!(world.status().closed_allocation_boundary > Some(later));
}

// API-220
#[test]
fn prepared_publish_survives_a_restart_and_is_released_after_a_lost_abort() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    // Shard 1 prepares, shard 2 never does, and the abort is lost.
    world.on_call(|to, method| match (to, method) {
        (ObjectName::Shard(2), "prepare") | (_, "abort") => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.publish(message_for_each(&groups, "x")).is_err());
    world.clear_faults();
    world.on_call(|_, method| match method {
        "outcome" => CallFate::LoseResponse,
        _ => CallFate::Respond,
    });
    world.crash(ObjectName::Shard(1));
    let held = world.start(publish(&world.client(), vec![message(&groups[1], "behind")]));
    world.settle();
    assert!(held.take().is_none(), "the topic is locked across the restart");
    world.clear_faults();
    world.advance_ms(9_000);
    assert!(held.take().is_some_and(|response| response.is_ok()));
    assert_eq!(count_copies(&world, &groups, "x"), [0, 0, 0]);
    assert_recovers(&world, &groups, "x", None, "a forgotten publish");
}

// API-220
#[test]
fn setting_the_clock_back_does_not_delay_resolving_a_prepared_publish() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    let before_ns = world.now_ns();
    world.set_clock_ns(before_ns + 600_000_000_000);
    // Shard 1 prepares, shard 2 never does, and the abort is lost.
    world.on_call(|to, method| match (to, method) {
        (ObjectName::Shard(2), "prepare") | (_, "abort") => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.publish(message_for_each(&groups, "x")).is_err());
    world.clear_faults();
    world.set_clock_ns(before_ns);
    let behind = world.start(publish(&world.client(), vec![message(&groups[1], "behind")]));
    world.advance_ms(9_000);
    assert!(behind.take().is_some_and(|response| response.is_ok()));
}

// API-220
#[test]
fn incoming_call_resolves_a_prepared_publish_if_the_shards_alarm_does_not_fire() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    world.delay_alarms(ObjectName::Shard(1));
    // Shard 1 prepares, shard 2 never does, and the abort is lost.
    world.on_call(|to, method| match (to, method) {
        (ObjectName::Shard(2), "prepare") | (_, "abort") => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.publish(message_for_each(&groups, "x")).is_err());
    world.clear_faults();
    world.advance_ms(ALARMS_MS);
    let behind = world.start(publish(&world.client(), vec![message(&groups[1], "behind")]));
    world.advance_ms(3_000);
    assert!(behind.take().is_some_and(|response| response.is_ok()));
}

#[test]
fn completed_cross_shard_publishes_leave_no_alarm_except_for_retention() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2, 3]);
    for n in 0..10 {
        world
            .publish(message_for_each(&groups, &n.to_string()))
            .expect("published");
    }
    world.advance_ms(ALARMS_MS);
    for shard in 0..4 {
        assert!(is_done(&world, shard));
    }
}

#[test]
fn publish_fails_with_a_descriptive_error_if_prepared_rows_are_corrupt() {
    let world = World::new(4);
    let shard = ObjectName::Shard(1);
    let group = group_on_shard(&world, 1, 0);
    world.publish_text(&group, "before");
    for number in 1..=2 {
        let row = format!("x'{number:040x}', 0, x'00', zeroblob(32), 0, 1, x'00', x''");
        world.run_sql(shard, &format!("INSERT INTO prepared VALUES ({row})"));
    }
    let failure = world
        .publish(vec![message(&group, "after")])
        .expect_err("damaged");
    assert!(failure.message.contains("two prepared publishes"), "{failure}");
    world.run_sql(shard, "DELETE FROM prepared");
    world.publish_text(&group, "after");
}

mod thorough {
    use super::*;

    // API-220, API-222, API-224, API-203
    #[test]
    fn cross_shard_publish_is_atomic_and_terminates_when_any_object_crashes_at_any_step() {
        for (name, keep) in [
            (ObjectName::Shard(0), false),
            (ObjectName::Shard(1), false),
            (ObjectName::Shard(2), true),
            (ObjectName::Sequencer, false),
        ] {
            let crash = |world: &World| match keep {
                true => world.crash_keeping_streams(name),
                false => world.crash(name),
            };
            let mut steps = 0;
            while !publish_with_fault_at(steps, 7, crash, &format!("a crash of {name:?}")) {
                steps += 1;
            }
            assert!(steps > 20, "{steps} steps are no publish across shards");
        }
    }

    // API-220
    #[test]
    fn cross_shard_publish_is_atomic_when_a_disk_sync_fails_at_any_step() {
        for shard in 0..3 {
            let lose = |world: &World| world.fail_next_sync(ObjectName::Shard(shard));
            let mut steps = 0;
            while !publish_with_fault_at(steps, 3, lose, &format!("lost writes of {shard}")) {
                steps += 2;
            }
        }
    }
}
