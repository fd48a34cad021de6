//! Tests that a reshard preserves all state that is visible to clients.

use conclave_grpc_web::{Code, Status};
use conclave_identity::builder::{ActionSpec, EthereumAccountSigner, Signer as _};
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, ServerEnvelope, publish_error::Reason};
use conclave_topiclog::{messages::routing::ShardRouting, platform::ObjectName};
use serde_json::{Value, json};

use super::{
    archive::{DAY_MS, SHARD, assert_archived_after, delete_topic, fill, logs, world_with},
    client::*,
    identities::{ETHEREUM, HANDLE, expect_rejection},
    recipients::with_webhooks,
    world::{CallFate, World},
};

/// The number of groups in a test, which is enough to put at least one on each of four shards.
pub(crate) const GROUPS: u32 = 12;

impl World {
    /// Repeats the `reshard` command until it reports `stage`.
    pub(crate) fn reshard_until(&self, shards: u32, stage: &str) -> Result<(), Status> {
        while self.run_command("reshard", &json!({ "shards": shards }))?["stage"] != stage {}
        Ok(())
    }

    #[track_caller]
    pub(crate) fn reshard(&self, shards: u32) {
        self.reshard_until(shards, "done").expect("resharded");
        assert_eq!(self.status().shard_count, shards);
        assert_eq!(self.reshard_problems(shards), [""; 0]);
    }

    pub(crate) fn abort_reshard(&self) -> Result<Value, Status> {
        self.run_command("abort-reshard", &Value::Null)
    }

    /// Asserts that no object is still resharding, and that each group has `count` envelopes and accepts
    /// another.
    #[track_caller]
    pub(crate) fn assert_settled(&self, shards: u32, count: usize, case: &str) {
        let status = self.run_command("status", &Value::Null).expect("a status");
        let objects = status["objects"].as_array().expect("objects");
        let is_settled =
            |object: &Value| object["state"] == "serving" && object["isAbortingReshard"].is_null();
        assert!(
            objects.iter().all(is_settled) && status["shards"] == shards,
            "{case}: {status}"
        );
        assert_eq!(self.reshard_problems(shards), [""; 0], "{case}");
        self.publish(message_for_every_group("settled")).expect(case);
        assert!(every_log(self).iter().all(|log| log.len() == count + 1), "{case}");
    }

    /// Runs a reshard, and makes its command fail once all parent shards are frozen.
    pub(crate) fn reshard_until_frozen(&self, shards: u32) {
        self.reshard_until(shards, "catching-up").expect("copied");
        // Shard 0's next steps are `Send`, `Freeze` and `Drain`.
        self.lose_steps(SHARD, 3);
        assert_eq!(error_code(self.reshard_until(shards, "done")), Code::Unavailable);
        self.clear_faults();
    }

    /// Drops every call to `object`, starting at reshard step `number`. Steps are the `reshard` calls to
    /// shard 0, numbered from 1.
    pub(crate) fn lose_steps(&self, object: ObjectName, number: usize) {
        let mut steps = 0;
        self.on_call(move |to, method| {
            steps += usize::from(to == SHARD && method == "reshard");
            match to == object && steps >= number {
                true => CallFate::LoseRequest,
                false => CallFate::Respond,
            }
        });
    }
}

pub(crate) fn message_for_every_group(text: &str) -> Vec<ClientEnvelope> {
    (0..GROUPS).map(|n| message(&group(n), text)).collect()
}

pub(crate) fn every_log(world: &World) -> Vec<Vec<ServerEnvelope>> {
    (0..GROUPS)
        .map(|n| world.read_all(&group_topic(&group(n))))
        .collect()
}

// API-222, API-289
#[test]
fn reshard_preserves_envelope_ids_id_order_and_the_router_instance() {
    let world = World::new(1);
    let instance = world.status().router_instance_id;
    for shards in [4, 16, 64] {
        let envelopes = message_for_every_group(&format!("before {shards}"));
        let stored = world.publish(envelopes.clone()).expect("published");
        let before = every_log(&world);
        world.reshard(shards);
        assert_eq!(every_log(&world), before);
        assert_eq!(world.publish(envelopes), Ok(stored.clone()));
        let new = world.publish_expecting(message_for_every_group(&format!("after {shards}")), &instance);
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
fn reshard_preserves_identity_logs_identifiers_and_handles() {
    const HANDLES: [&str; 6] = ["alice", "bobby", "carol", "david", "erika", "frank"];
    let world = World::new(1);
    let owners = [1, 2, 3, 4, 5, 6].map(EthereumAccountSigner::new);
    let inboxes = owners.each_ref().map(|owner| world.open_inbox(owner, 0));
    for ((owner, inbox), handle) in owners.iter().zip(&inboxes).zip(HANDLES) {
        let claim = inbox.update(2, &[ActionSpec::Claim(handle, owner)]);
        world.publish(vec![claim]).expect("claimed");
    }
    world.reshard(4);
    world.reshard(16);
    let rival = EthereumAccountSigner::new(9);
    let rivals_inbox = world.open_inbox(&rival, 0);
    for ((owner, inbox), handle) in owners.iter().zip(&inboxes).zip(HANDLES) {
        assert_eq!(world.look_up(handle, HANDLE).as_ref(), Some(&inbox.id));
        assert_eq!(
            world.look_up(&owner.identifier().to_string(), ETHEREUM).as_ref(),
            Some(&inbox.id)
        );
        assert_eq!(world.read_all(&inbox.topic()).len(), 2);
        let taken = world.publish(vec![rivals_inbox.update(2, &[ActionSpec::Claim(handle, &rival)])]);
        assert_eq!(expect_rejection(taken), (Some(0), Reason::HandleTaken));
    }
}

// PUSH-257
#[test]
fn reshard_delivers_pending_pushes_once_and_old_and_new_subscriptions_work() {
    for parent_forgets in [false, true] {
        let world = World::with_configuration(with_webhooks(1));
        let subscribe = |first: u16| {
            Vec::from_iter((0..GROUPS).map(|n| world.webhook(first + n as u16, &group_topic(&group(n)))))
        };
        let early = subscribe(1);
        world.on_method("hand_over", CallFate::LoseRequest);
        let listed = ids(&world
            .publish(message_for_every_group("listed"))
            .expect("published"));
        world.reshard(4);
        // A pending push for a moved topic is recorded in both the parent and the child shard. If the
        // parent's records are deleted, the child's record must be enough to deliver it.
        let is_forgotten = |n: usize| {
            parent_forgets && ShardRouting::initial(4).shard_for(&group_topic(&group(n as u32))) == 0
        };
        if parent_forgets {
            world.run_sql(SHARD, "DELETE FROM push_event");
        }
        world.clear_faults();
        world.advance_ms(60_000);
        let late = subscribe(101);
        let later = ids(&world
            .publish(message_for_every_group("later"))
            .expect("published"));
        world.advance_ms(60_000);
        for n in 0..GROUPS as usize {
            assert_eq!(
                early[n].pushed_ids(),
                [listed[n], later[n]][usize::from(is_forgotten(n))..]
            );
            assert_eq!(late[n].pushed_ids(), [later[n]]);
        }
    }
}

#[test]
fn reshard_rejects_writes_but_serves_reads_while_paused_and_closes_streams_at_cutover() {
    let world = World::with_configuration(with_webhooks(2));
    world
        .publish(message_for_every_group("before"))
        .expect("published");
    let before = every_log(&world);
    let topic = group_topic(&group(0));
    let backup = world.back_up();
    let recipient = world.webhook(1, &topic);
    world.reshard_until_frozen(4);
    world.redeploy((*world.configuration()).clone());
    assert_eq!(
        error_code(world.publish(message_for_every_group("paused"))),
        Code::Unavailable
    );
    assert_eq!(
        error_code(recipient.update(vec![super::recipients::subscription_to(&topic)], &[])),
        Code::Unavailable
    );
    assert_eq!(
        error_code(world.run_command("delete-topic", &json!({ "topic": hex::encode(&topic) }))),
        Code::Unavailable
    );
    assert_eq!(every_log(&world), before);
    for rejection in [
        error_code(world.run_command("backup-begin", &Value::Null)),
        error_code(world.restore(&backup)),
        error_code(world.reshard_until(8, "done")),
    ] {
        assert_eq!(rejection, Code::FailedPrecondition);
    }
    let mut stream = world.subscribe(vec![topic_query(&topic, 0)]).expect("a stream");
    assert_eq!(world.frames(&mut stream).1, None);
    world.reshard(4);
    assert_eq!(
        world.frames(&mut stream).1.map(|status| status.code),
        Some(Code::Unavailable)
    );
}

// API-220
#[test]
fn reshard_fully_applies_a_cross_shard_publish_decided_before_the_pause() {
    let world = World::new(2);
    world.on_method("apply", CallFate::LoseRequest);
    assert_eq!(
        error_code(world.publish(message_for_every_group("decided"))),
        Code::Unavailable
    );
    assert_eq!(error_code(world.reshard_until(4, "done")), Code::Unavailable);
    world.clear_faults();
    world.reshard(4);
    assert!(every_log(&world).iter().all(|log| log.len() == 1));
}

#[test]
fn reshard_frees_the_storage_of_moved_rows_even_if_every_step_is_duplicated() {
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
    let before = every_log(&world);
    let pages_before = pages(0);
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
fn reshard_keeps_archived_bodies_readable_and_child_shards_copy_them_afterwards() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |_| {});
        fill(&world, 0..45);
        assert_archived_after(&world, 2);
        let before = logs(&world);
        let archive_calls = || {
            let volume = ObjectName::Archive { shard: 0, volume: 0 };
            world.bucket().reads.get() + world.call_count(volume, "get")
        };
        let calls = archive_calls();
        world.reshard(4);
        world.reshard(16);
        assert_eq!(archive_calls(), calls);
        assert!(logs(&world) == before);
        let is_copying = || {
            let status = world.run_command("status", &Value::Null).expect("a status");
            status.to_string().contains("still copying")
        };
        assert!(is_copying());
        let restored = World::new(16);
        restored.set_clock_ns(world.now_ns());
        restored.restore(&world.back_up()).expect("restored");
        delete_topic(&world, 0);
        assert_archived_after(&world, 3);
        assert!(!is_copying());
        assert!(logs(&world)[1..] == before[1..]);
        assert_archived_after(&restored, 3);
        assert!(logs(&restored) == before);
    }
}

#[test]
fn parent_shard_keeps_its_archive_segments_while_a_child_has_not_copied_them() {
    let world = world_with(true, |_| {});
    fill(&world, 0..45);
    assert_archived_after(&world, 2);
    let before = logs(&world);
    (1..4).for_each(|child| world.delay_alarms(ObjectName::Shard(child)));
    world.reshard(4);
    world.advance_ms(10 * DAY_MS);
    assert!(logs(&world) == before);
    assert!(
        world.call_count(ObjectName::Shard(1), "borrows") <= 4 * 10,
        "it asks every six hours"
    );
}
