//! Tests that a reshard changes nothing that a client can see, wherever it breaks off.

use conclave_grpc_web::{Code, Status};
use conclave_identity::building::{Account, Signer as _, Step};
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, ServerEnvelope, publish_error::Reason};
use conclave_topiclog::{
    host::{FINISH_AFTER_MS, GIVE_UP_AFTER_MS},
    platform::ObjectName,
    routing::Routing,
};
use serde_json::{Value, json};

use super::{
    archive::{DAY_MS, SHARD, assert_at_rest, delete_topic, fill, logs, world_with},
    client::*,
    identities::{ETHEREUM, HANDLE, refused},
    recipients::with_webhooks,
    world::{CallFate, World},
};

/// Enough groups to have one on each of four shards.
const GROUPS: u32 = 12;

/// Enough for shard 0 to switch the others, to prune a small deployment, and to end the reshard.
const FINISH_MS: u64 = 4 * FINISH_AFTER_MS;

impl World {
    /// Repeats the command until it reports `stage`.
    fn reshard_until(&self, shards: u32, stage: &str) -> Result<(), Status> {
        while self.operate("reshard", &json!({ "shards": shards }))?["stage"] != stage {}
        Ok(())
    }

    #[track_caller]
    fn reshard(&self, shards: u32) {
        self.reshard_until(shards, "done").expect("resharded");
        assert_eq!(self.status().shard_count, shards);
        assert_eq!(self.reshard_flaws(shards), [""; 0]);
    }

    fn abort_reshard(&self) -> Result<Value, Status> {
        self.operate("abort-reshard", &Value::Null)
    }

    /// Ends every object's run, as when the runtime is killed, and mends the network.
    fn kill_runtime(&self) {
        self.redeploy((*self.configuration()).clone());
        self.without_faults();
    }

    fn stored_shard_count(&self) -> u32 {
        let status = self.operate("status", &Value::Null).expect("a status");
        serde_json::from_value(status["shards"].clone()).expect("a count")
    }

    /// Asserts that each group has `count` envelopes and takes another, and that no object is left in a reshard.
    #[track_caller]
    fn assert_settled(&self, shards: u32, count: usize, case: &str) {
        let status = self.operate("status", &Value::Null).expect("a status");
        let objects = status["objects"].as_array().expect("objects");
        let is_settled =
            |object: &Value| object["state"] == "serving" && object["isAbortingReshard"].is_null();
        assert!(
            objects.iter().all(is_settled) && status["shards"] == shards,
            "{case}: {status}"
        );
        assert_eq!(self.reshard_flaws(shards), [""; 0], "{case}");
        self.publish(to_every_group("settled")).expect(case);
        assert!(every_log(self).iter().all(|log| log.len() == count + 1), "{case}");
    }

    /// Loses every step of a reshard after the first `delivered`.
    fn break_off_after(&self, delivered: usize) {
        let mut calls = 0;
        self.on_call(move |_, method| {
            calls += usize::from(method == "reshard");
            match calls > delivered && method == "reshard" {
                true => CallFate::LoseRequest,
                false => CallFate::Answer,
            }
        });
    }
}

fn to_every_group(text: &str) -> Vec<ClientEnvelope> {
    (0..GROUPS).map(|n| message(&group(n), text)).collect()
}

fn every_log(world: &World) -> Vec<Vec<ServerEnvelope>> {
    (0..GROUPS)
        .map(|n| world.read_all(&group_topic(&group(n))))
        .collect()
}

// API-222, API-289
#[test]
fn envelopes_keep_their_ids_and_new_ones_are_higher_under_the_same_router_instance() {
    let world = World::new(1);
    let instance = world.status().router_instance_id;
    for shards in [4, 16, 64] {
        let envelopes = to_every_group(&format!("before {shards}"));
        let stored = world.publish(envelopes.clone()).expect("published");
        let before = every_log(&world);
        world.reshard(shards);
        assert_eq!(every_log(&world), before);
        assert_eq!(world.publish(envelopes), Ok(stored.clone()));
        let new = world.publish_expecting(to_every_group(&format!("after {shards}")), &instance);
        assert!(ids(&new.expect("published")).first() > ids(&stored).last());
    }
    let status = world.status();
    assert_eq!(
        status.closed_allocation_boundary,
        Some(status.last_allocated_sequence_id)
    );
}

// API-270, API-296
#[test]
fn identity_logs_identifiers_and_handles_are_found_on_their_new_shards() {
    const HANDLES: [&str; 6] = ["alice", "bobby", "carol", "david", "erika", "frank"];
    let world = World::new(1);
    let owners = [1, 2, 3, 4, 5, 6].map(Account::new);
    let inboxes = owners.each_ref().map(|owner| world.open(owner, 0));
    for ((owner, inbox), handle) in owners.iter().zip(&inboxes).zip(HANDLES) {
        let claim = inbox.update(2, &[Step::Claim(handle, owner)]);
        world.publish(vec![claim]).expect("claimed");
    }
    world.reshard(4);
    world.reshard(16);
    let rival = Account::new(9);
    let rivals_inbox = world.open(&rival, 0);
    for ((owner, inbox), handle) in owners.iter().zip(&inboxes).zip(HANDLES) {
        assert_eq!(world.look_up(handle, HANDLE).as_ref(), Some(&inbox.id));
        assert_eq!(
            world.look_up(&owner.identifier().to_string(), ETHEREUM).as_ref(),
            Some(&inbox.id)
        );
        assert_eq!(world.read_all(&inbox.topic()).len(), 2);
        let taken = world.publish(vec![rivals_inbox.update(2, &[Step::Claim(handle, &rival)])]);
        assert_eq!(refused(taken), (Some(0), Reason::HandleTaken));
    }
}

// PUSH-257
#[test]
fn a_push_that_was_listed_before_is_sent_once_and_old_and_new_subscriptions_work() {
    for parent_forgets in [false, true] {
        let world = World::with(with_webhooks(1));
        let subscribe = |first: u16| {
            Vec::from_iter((0..GROUPS).map(|n| world.webhook(first + n as u16, &group_topic(&group(n)))))
        };
        let early = subscribe(1);
        world.on_method("hand_over", CallFate::LoseRequest);
        let listed = ids(&world.publish(to_every_group("listed")).expect("published"));
        world.reshard(4);
        // Parent and child both list a moved push. Without the parent's list, each child's must be enough.
        let is_forgotten =
            |n: usize| parent_forgets && Routing::initial(4).shard_of(&group_topic(&group(n as u32))) == 0;
        if parent_forgets {
            world.run_sql(SHARD, "DELETE FROM push_event");
        }
        world.without_faults();
        world.advance_ms(60_000);
        let late = subscribe(101);
        let later = ids(&world.publish(to_every_group("later")).expect("published"));
        world.advance_ms(60_000);
        for n in 0..GROUPS as usize {
            assert_eq!(
                early[n].pushed(),
                [listed[n], later[n]][usize::from(is_forgotten(n))..]
            );
            assert_eq!(late[n].pushed(), [later[n]]);
        }
    }
}

#[test]
fn the_pause_refuses_writes_serves_reads_and_ends_the_streams_of_the_old_count() {
    let world = World::with(with_webhooks(2));
    world.publish(to_every_group("before")).expect("published");
    let (before, topic) = (every_log(&world), group_topic(&group(0)));
    let (backup, recipient) = (world.back_up(), world.webhook(1, &topic));
    world.reshard_until(4, "copying").expect("paused");
    world.redeploy((*world.configuration()).clone());
    assert_eq!(code(world.publish(to_every_group("paused"))), Code::Unavailable);
    assert_eq!(
        code(recipient.update(vec![super::recipients::to(&topic)], &[])),
        Code::Unavailable
    );
    assert_eq!(
        code(world.operate("delete-topic", &json!({ "topic": hex::encode(&topic) }))),
        Code::Unavailable
    );
    assert_eq!(every_log(&world), before);
    for refusal in [
        code(world.operate("backup-begin", &Value::Null)),
        code(world.restore(&backup)),
        code(world.reshard_until(8, "done")),
    ] {
        assert_eq!(refusal, Code::FailedPrecondition);
    }
    let mut stream = world.subscribe(vec![query_of(&topic, 0)]).expect("a stream");
    assert_eq!(world.frames(&mut stream).1, None);
    world.reshard(4);
    assert_eq!(
        world.frames(&mut stream).1.map(|status| status.code),
        Some(Code::Unavailable)
    );
}

// API-220
#[test]
fn a_publish_across_shards_that_was_decided_before_the_pause_arrives_whole() {
    let world = World::new(2);
    world.on_method("apply", CallFate::LoseRequest);
    assert_eq!(code(world.publish(to_every_group("decided"))), Code::Unavailable);
    assert_eq!(code(world.reshard_until(4, "done")), Code::Unavailable);
    world.without_faults();
    world.reshard(4);
    assert!(every_log(&world).iter().all(|log| log.len() == 1));
}

/// A deployment of two shards in which shard 0 has switched to four, and shard 3 has not.
fn half_switched() -> World {
    let world = World::new(2);
    world.publish(to_every_group("before")).expect("published");
    world.reshard_until(4, "copying").expect("paused");
    // Shard 0's next two steps are `Send` and `Switch`.
    let mut calls = 0;
    world.on_call(move |to, method| {
        calls += usize::from(to == SHARD && method == "reshard");
        match to == ObjectName::Shard(3) && calls >= 2 {
            true => CallFate::LoseRequest,
            false => CallFate::Answer,
        }
    });
    assert!(world.reshard_until(4, "done").is_err());
    assert_eq!(world.stored_shard_count(), 4);
    world
}

#[test]
fn the_deployment_finishes_although_its_own_attempt_dies_at_any_call() {
    for delivered in 0..16 {
        let world = half_switched();
        world.break_off_after(delivered);
        world.advance_ms(2 * FINISH_AFTER_MS);
        world.kill_runtime();
        world.advance_ms(FINISH_MS);
        world.assert_settled(4, 1, &format!("after {delivered} calls"));
    }
}

#[test]
fn the_deployment_keeps_trying_while_a_new_shard_does_not_answer() {
    let world = half_switched();
    world.advance_ms(600_000);
    let attempts = world.calls(ObjectName::Shard(3), "reshard") as u64;
    assert!(
        (2..=2 * 600_000 / FINISH_AFTER_MS).contains(&attempts),
        "{attempts}"
    );
    world.kill_runtime();
    world.advance_ms(FINISH_MS);
    world.assert_settled(4, 1, "the shard is back");
}

#[test]
fn a_clock_that_goes_back_delays_the_end_only_until_the_next_call() {
    let world = half_switched();
    world.without_faults();
    world.set_clock_ns(world.now_ns() - DAY_MS * 1_000_000);
    assert_eq!(world.stored_shard_count(), 4);
    world.advance_ms(FINISH_MS);
    world.assert_settled(4, 1, "a day earlier");
}

#[test]
fn giving_up_that_dies_at_any_call_is_finished_by_the_deployment() {
    for delivered in 1.. {
        let world = World::new(2);
        world.reshard_until(4, "copying").expect("paused");
        world.break_off_after(delivered);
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
    request["id"] = world.operate("reshard", &request).expect("paused")["id"].take();
    world.on_call(|to, _| match to {
        ObjectName::Shard(1) => CallFate::LoseRequest,
        _ => CallFate::Answer,
    });
    for _ in 0..3 {
        assert_eq!(code(world.operate("reshard", &request)), Code::Unavailable);
        world.advance_ms(GIVE_UP_AFTER_MS - 1);
    }
    world.without_faults();
    assert_eq!(
        world.operate("reshard", &request).expect("switched")["stage"],
        "pruning"
    );
}

#[test]
fn a_running_command_does_not_begin_again_what_another_has_given_up() {
    let world = World::new(1);
    let mut request = json!({ "shards": 2 });
    request["id"] = world.operate("reshard", &request).expect("paused")["id"].take();
    assert_eq!(world.abort_reshard(), Ok(json!({ "aborted": true })));
    assert_eq!(code(world.operate("reshard", &request)), Code::Aborted);
    world.publish(to_every_group("served")).expect("published");
}

#[test]
fn giving_up_ends_the_pause_although_a_new_shard_does_not_answer() {
    let world = World::new(1);
    world.reshard_until(2, "copying").expect("paused");
    world.on_call(|to, _| match to {
        ObjectName::Shard(1) => CallFate::LoseRequest,
        _ => CallFate::Answer,
    });
    assert!(world.abort_reshard().is_err());
    world.publish(to_every_group("served")).expect("published");
    world.without_faults();
    // Nothing may advise `reshard` now, because that would begin anew what the operator has given up.
    let status = world
        .operate("status", &Value::Null)
        .expect("a status")
        .to_string();
    assert!(
        status.contains(r#""isAbortingReshard":true"#) && !status.contains("reshardTo"),
        "{status}"
    );
    let refusal = world
        .operate("backup-begin", &Value::Null)
        .expect_err("a backup must wait");
    assert!(refusal.message.contains("giving up"), "{refusal:?}");
    world.reshard(2);
    assert!(every_log(&world).iter().all(|log| log.len() == 1));
}

#[test]
fn a_shard_of_many_pages_shrinks_with_its_share_although_every_step_arrives_twice() {
    let world = World::new(1);
    for batch in 0..30 {
        let envelopes = (0..100).map(|n| message(&group(n % GROUPS), &format!("{batch} {n}")));
        world.publish(envelopes.collect()).expect("published");
    }
    let pages = |shard| {
        let used = "SELECT page_count - freelist_count FROM pragma_page_count, pragma_freelist_count";
        world.run_sql(ObjectName::Shard(shard), used)[0]
            .unsigned(0)
            .expect("a count")
    };
    let (before, pages_before) = (every_log(&world), pages(0));
    world.on_method("reshard", CallFate::Repeat);
    while world.reshard_until(2, "done").is_err() {}
    assert_eq!(every_log(&world), before);
    assert!(
        pages(0) + pages(1) < pages_before * 5 / 4,
        "{pages_before} pages became {} and {}",
        pages(0),
        pages(1)
    );
}

#[test]
fn archived_bodies_stay_where_they_are_in_the_pause_and_end_with_their_own_shard() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |_| {});
        fill(&world, 0..45);
        assert_at_rest(&world, 2);
        let before = logs(&world);
        let archive_calls = || {
            let volume = ObjectName::Archive { shard: 0, volume: 0 };
            world.bucket().requests.get() + world.calls(volume, "get")
        };
        let calls = archive_calls();
        world.reshard(4);
        world.reshard(16);
        assert_eq!(archive_calls(), calls);
        assert!(logs(&world) == before);
        let is_copying = || {
            let status = world.operate("status", &Value::Null).expect("a status");
            status.to_string().contains("still copying")
        };
        assert!(is_copying());
        let restored = World::new(16);
        restored.set_clock_ns(world.now_ns());
        restored.restore(&world.back_up()).expect("restored");
        delete_topic(&world, 0);
        assert_at_rest(&world, 3);
        assert!(!is_copying());
        assert!(logs(&world)[1..] == before[1..]);
        assert_at_rest(&restored, 3);
        assert!(logs(&restored) == before);
    }
}

#[test]
fn a_lender_keeps_its_segments_for_a_child_that_cannot_copy_them() {
    let world = world_with(true, |_| {});
    fill(&world, 0..45);
    assert_at_rest(&world, 2);
    let before = logs(&world);
    (1..4).for_each(|child| world.delay_alarms(ObjectName::Shard(child)));
    world.reshard(4);
    world.advance_ms(10 * DAY_MS);
    assert!(logs(&world) == before);
    assert!(
        world.calls(ObjectName::Shard(1), "borrows") <= 4 * 10,
        "it asks every six hours"
    );
}

mod thorough {
    use super::*;

    #[test]
    fn a_reshard_that_breaks_off_at_any_call_loses_nothing_and_can_be_finished_or_given_up() {
        for (from, to, gives_up) in [(1, 3, false), (1, 3, true), (2, 4, false), (2, 4, true)] {
            for delivered in 0.. {
                let world = World::new(from);
                world.publish(to_every_group("before")).expect("published");
                world.break_off_after(delivered);
                if world.reshard_until(to, "done").is_ok() {
                    assert!(delivered > 15);
                    break;
                }
                world.without_faults();
                world.redeploy((*world.configuration()).clone());
                let mut count = 1 + usize::from(world.publish(to_every_group("meanwhile")).is_ok());
                let has_switched = world.operate("status", &Value::Null).expect("a status")["shards"] == to;
                if gives_up && has_switched {
                    assert_eq!(code(world.abort_reshard()), Code::FailedPrecondition);
                } else if gives_up {
                    world.abort_reshard().expect("given up");
                    assert_eq!(world.status().shard_count, from);
                    world.publish(to_every_group("given up")).expect("published");
                    count += 1;
                }
                world.reshard(to);
                world.publish(to_every_group("after")).expect("published");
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
                world.publish(to_every_group("before")).expect("published");
                world.break_off_after(delivered);
                if world.reshard_until(to, "done").is_ok() {
                    break;
                }
                let shards = world.stored_shard_count();
                world.kill_runtime();
                // No call wakes an object meanwhile.
                world.advance_ms(if shards == to {
                    FINISH_MS
                } else {
                    GIVE_UP_AFTER_MS + 1
                });
                world.assert_settled(shards, 1, &format!("{from} to {to}, after {delivered} calls"));
                finished += usize::from(shards == to);
            }
            assert!(finished >= 8, "{finished}");
        }
    }
}
