//! Tests that a reshard either completes or is aborted, no matter when its command or an object fails.

use conclave_grpc_web::Code;
use conclave_topiclog::{
    objects::host::{ABORT_AFTER_MS, FINISH_AFTER_MS},
    platform::ObjectName,
};
use serde_json::{Value, json};

use super::{
    archive::DAY_MS,
    client::*,
    reshard::{every_log, message_for_every_group},
    world::{CallFate, World},
};

/// Enough time for shard 0 to switch the other shards to the new layout, prune a small deployment, and finish
/// the reshard.
const FINISH_MS: u64 = 4 * FINISH_AFTER_MS;

impl World {
    /// Restarts every object, as if the runtime had been killed, and clears all injected faults.
    fn kill_runtime(&self) {
        self.redeploy((*self.configuration()).clone());
        self.clear_faults();
    }

    fn stored_shard_count(&self) -> u32 {
        let status = self.run_command("status", &Value::Null).expect("a status");
        serde_json::from_value(status["shards"].clone()).expect("a count")
    }

    /// Delivers the first `delivered` reshard calls and drops all later ones.
    fn lose_steps_after(&self, delivered: usize) {
        let mut calls = 0;
        self.on_call(move |_, method| {
            calls += usize::from(method == "reshard");
            match calls > delivered && method == "reshard" {
                true => CallFate::LoseRequest,
                false => CallFate::Respond,
            }
        });
    }
}

/// Creates a deployment that is partway through a reshard from two shards to four: shard 0 has switched to
/// the new layout, but shard 3 has not.
fn half_switched_world() -> World {
    let world = World::new(2);
    world
        .publish(message_for_every_group("before"))
        .expect("published");
    world.reshard_until_frozen(4);
    world.lose_steps(ObjectName::Shard(3), 0);
    assert!(world.reshard_until(4, "done").is_err());
    assert_eq!(world.stored_shard_count(), 4);
    world
}

#[test]
fn deployment_finishes_an_abandoned_reshard_even_if_its_takeover_fails_at_any_call() {
    for delivered in 0..16 {
        let world = half_switched_world();
        world.lose_steps_after(delivered);
        world.advance_ms(2 * FINISH_AFTER_MS);
        world.kill_runtime();
        world.advance_ms(FINISH_MS);
        world.assert_settled(4, 1, &format!("after {delivered} calls"));
    }
}

#[test]
fn deployment_retries_finishing_a_reshard_while_a_new_shard_is_unreachable() {
    let world = half_switched_world();
    world.advance_ms(600_000);
    let attempts = world.call_count(ObjectName::Shard(3), "reshard") as u64;
    assert!(
        (2..=2 * 600_000 / FINISH_AFTER_MS).contains(&attempts),
        "{attempts}"
    );
    world.kill_runtime();
    world.advance_ms(FINISH_MS);
    world.assert_settled(4, 1, "the shard is back");
}

#[test]
fn deployment_aborts_a_reshard_stuck_in_the_pause_even_if_the_command_keeps_retrying() {
    let world = World::new(2);
    world.reshard_until_frozen(4);
    world.lose_steps(ObjectName::Shard(1), 0);
    for _ in 0..5 {
        assert_eq!(error_code(world.reshard_until(4, "done")), Code::Unavailable);
        world.advance_ms(FINISH_AFTER_MS / 5);
    }
    world.clear_faults();
    world.advance_ms(FINISH_MS);
    world.assert_settled(2, 0, "given up");
}

#[test]
fn reshard_completes_all_committed_but_unapplied_publishes_in_one_round_trip() {
    let world = World::new(2);
    world.reshard_until(4, "catching-up").expect("copied");
    world.on_method("apply", CallFate::LoseRequest);
    for publish in 0..8 {
        let envelopes = (0..20).map(|n| message(&group(20 * publish + n), "decided"));
        assert_eq!(error_code(world.publish(envelopes.collect())), Code::Unavailable);
    }
    world.on_method("apply", CallFate::HoldResponse);
    let command = world.start(world.command("reshard", json!({ "shards": 4 }).into()));
    world.settle();
    world.release_responses();
    world.settle();
    assert!(command.take().is_some_and(|response| response.is_ok()));
    assert_eq!(world.stored_shard_count(), 4);
}

#[test]
fn reshard_does_not_pause_publishes_while_a_new_shard_or_sequencer_is_unreachable() {
    for object in [ObjectName::Sequencer, ObjectName::Shard(1)] {
        let world = World::new(1);
        world.reshard_until(2, "catching-up").expect("copied");
        world.lose_steps(object, 0);
        assert_eq!(error_code(world.reshard_until(2, "done")), Code::Unavailable);
        world
            .publish(message_for_every_group("served"))
            .expect("published");
    }
}

#[test]
fn abandoned_reshard_finishes_after_the_next_call_if_the_clock_jumps_back() {
    let world = half_switched_world();
    world.clear_faults();
    world.set_clock_ns(world.now_ns() - DAY_MS * 1_000_000);
    assert_eq!(world.stored_shard_count(), 4);
    world.advance_ms(FINISH_MS);
    world.assert_settled(4, 1, "a day earlier");
}

#[test]
fn deployment_completes_a_reshard_abort_that_is_interrupted_at_any_call() {
    for delivered in 1.. {
        let world = World::new(2);
        world.reshard_until_frozen(4);
        world.lose_steps_after(delivered);
        if world.abort_reshard().is_ok() {
            assert!(delivered > 5);
            break;
        }
        world.kill_runtime();
        world.advance_ms(FINISH_MS);
        world.assert_settled(2, 0, &format!("after {delivered} calls"));
    }
}

#[test]
fn reshard_does_not_time_out_while_its_command_retries_an_unreachable_shard() {
    let world = World::new(2);
    let mut request = json!({ "shards": 4 });
    request["id"] = world.run_command("reshard", &request).expect("begun")["id"].take();
    world.lose_steps(ObjectName::Shard(1), 0);
    for _ in 0..3 {
        assert_eq!(
            error_code(world.run_command("reshard", &request)),
            Code::Unavailable
        );
        world.advance_ms(ABORT_AFTER_MS - 1);
    }
    world.clear_faults();
    assert_eq!(
        world.run_command("reshard", &request).expect("switched")["stage"],
        "pruning"
    );
}

#[test]
fn running_reshard_command_does_not_restart_an_aborted_reshard() {
    let world = World::new(1);
    let mut request = json!({ "shards": 2 });
    request["id"] = world.run_command("reshard", &request).expect("begun")["id"].take();
    assert_eq!(world.abort_reshard(), Ok(json!({ "aborted": true })));
    assert_eq!(error_code(world.run_command("reshard", &request)), Code::Aborted);
    world
        .publish(message_for_every_group("served"))
        .expect("published");
}

#[test]
fn aborting_a_reshard_resumes_publishes_even_if_a_new_shard_is_unreachable() {
    let world = World::new(1);
    world.reshard_until_frozen(2);
    world.lose_steps(ObjectName::Shard(1), 0);
    assert!(world.abort_reshard().is_err());
    world
        .publish(message_for_every_group("served"))
        .expect("published");
    world.clear_faults();
    // The status must not suggest running `reshard` now, because that would restart the reshard that the
    // operator has just aborted.
    let status = world
        .run_command("status", &Value::Null)
        .expect("a status")
        .to_string();
    assert!(
        status.contains(r#""isAbortingReshard":true"#) && !status.contains("reshardTo"),
        "{status}"
    );
    let rejection = world
        .run_command("backup-begin", &Value::Null)
        .expect_err("a backup must wait");
    assert!(rejection.message.contains("being aborted"), "{rejection:?}");
    world.reshard(2);
    assert!(every_log(&world).iter().all(|log| log.len() == 1));
}

mod thorough {
    use super::*;

    #[test]
    fn reshard_interrupted_at_any_call_loses_no_data_and_can_be_finished_or_aborted() {
        for (from, to, gives_up) in [(1, 3, false), (1, 3, true), (2, 4, false), (2, 4, true)] {
            for delivered in 0.. {
                let world = World::new(from);
                world
                    .publish(message_for_every_group("before"))
                    .expect("published");
                world.lose_steps_after(delivered);
                if world.reshard_until(to, "done").is_ok() {
                    assert!(delivered > 15);
                    break;
                }
                world.clear_faults();
                world.redeploy((*world.configuration()).clone());
                let mut count = 1 + usize::from(world.publish(message_for_every_group("meanwhile")).is_ok());
                let has_switched =
                    world.run_command("status", &Value::Null).expect("a status")["shards"] == to;
                if gives_up && has_switched {
                    assert_eq!(error_code(world.abort_reshard()), Code::FailedPrecondition);
                } else if gives_up {
                    world.abort_reshard().expect("given up");
                    assert_eq!(world.status().shard_count, from);
                    world
                        .publish(message_for_every_group("given up"))
                        .expect("published");
                    count += 1;
                }
                world.reshard(to);
                world
                    .publish(message_for_every_group("after"))
                    .expect("published");
                for log in every_log(&world) {
                    assert_eq!(log.len(), count + 1, "{from} to {to}, after {delivered} calls");
                }
            }
        }
    }

    #[test]
    fn deployment_finishes_or_aborts_a_reshard_after_a_crash_at_any_call() {
        for (from, to) in [(1, 3), (2, 4)] {
            let mut finished = 0;
            for delivered in 0.. {
                let world = World::new(from);
                world
                    .publish(message_for_every_group("before"))
                    .expect("published");
                world.lose_steps_after(delivered);
                if world.reshard_until(to, "done").is_ok() {
                    break;
                }
                let status = world.run_command("status", &Value::Null).expect("a status");
                let shards = match status.to_string().contains("paused") {
                    true => to,
                    false => world.stored_shard_count(),
                };
                world.kill_runtime();
                // No calls arrive during this time, so the objects have to wake up on their own.
                world.advance_ms(if shards == to {
                    FINISH_MS
                } else {
                    ABORT_AFTER_MS + 1
                });
                world.assert_settled(shards, 1, &format!("{from} to {to}, after {delivered} calls"));
                finished += usize::from(shards == to);
            }
            assert!(finished >= 8, "{finished}");
        }
    }
}
