//! Tests that a reshard is finished or given up, wherever its command or an object fails.

use conclave_grpc_web::Code;
use conclave_topiclog::{
    host::{ABORT_AFTER_MS, FINISH_AFTER_MS},
    platform::ObjectName,
};
use serde_json::{Value, json};

use super::{
    archive::DAY_MS,
    client::*,
    reshard::{every_log, message_for_every_group},
    world::{CallFate, World},
};

/// Enough for shard 0 to switch the others, to prune a small deployment, and to end the reshard.
const FINISH_MS: u64 = 4 * FINISH_AFTER_MS;

impl World {
    /// Ends every object's run, as when the runtime is killed, and mends the network.
    fn kill_runtime(&self) {
        self.redeploy((*self.configuration()).clone());
        self.clear_faults();
    }

    fn stored_shard_count(&self) -> u32 {
        let status = self.run_command("status", &Value::Null).expect("a status");
        serde_json::from_value(status["shards"].clone()).expect("a count")
    }

    /// Loses every step of a reshard after the first `delivered`.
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

/// A deployment of two shards in which shard 0 has switched to four, and shard 3 has not.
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
fn the_deployment_finishes_although_its_own_attempt_dies_at_any_call() {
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
fn the_deployment_keeps_trying_while_a_new_shard_does_not_answer() {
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
fn the_deployment_gives_up_a_pause_that_cannot_end_although_the_command_keeps_trying() {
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
fn the_pause_waits_one_round_trip_for_all_decided_publishes() {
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
fn no_pause_begins_while_a_new_object_does_not_answer() {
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
fn a_clock_that_goes_back_delays_the_end_only_until_the_next_call() {
    let world = half_switched_world();
    world.clear_faults();
    world.set_clock_ns(world.now_ns() - DAY_MS * 1_000_000);
    assert_eq!(world.stored_shard_count(), 4);
    world.advance_ms(FINISH_MS);
    world.assert_settled(4, 1, "a day earlier");
}

#[test]
fn giving_up_that_dies_at_any_call_is_finished_by_the_deployment() {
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
fn a_command_keeps_its_reshard_while_it_waits_for_a_slow_shard() {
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
fn a_running_command_does_not_begin_again_what_another_has_given_up() {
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
fn giving_up_ends_the_pause_although_a_new_shard_does_not_answer() {
    let world = World::new(1);
    world.reshard_until_frozen(2);
    world.lose_steps(ObjectName::Shard(1), 0);
    assert!(world.abort_reshard().is_err());
    world
        .publish(message_for_every_group("served"))
        .expect("published");
    world.clear_faults();
    // Nothing may advise `reshard` now, because that would begin anew what the operator has given up.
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
    fn a_reshard_that_breaks_off_at_any_call_loses_nothing_and_can_be_finished_or_given_up() {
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
    fn a_reshard_whose_command_and_runtime_die_at_any_call_is_finished_or_given_up_by_the_deployment() {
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
                // No call wakes an object meanwhile.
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
