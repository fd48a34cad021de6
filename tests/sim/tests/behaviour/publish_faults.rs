//! Tests Publish with lost requests, responses and disk writes, and with concurrent publishes (section 3 of
//! the backend API contract).

use conclave_grpc_web::Code;
use conclave_topiclog::platform::ObjectName;

use super::{
    client::*,
    world::{CallFate, World},
};

const SHARD_COUNTS: [u32; 2] = [1, 4];

#[test]
fn publishes_lost_in_a_failed_disk_sync_can_be_retried_without_duplicates() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        world.publish_text(&group, "kept");
        world.fail_next_sync(ObjectName::Shard(0));
        let running: Vec<_> = (0..5)
            .map(|n| world.start(publish(&world.client(), vec![message(&group, &format!("{n}"))])))
            .collect();
        world.settle();
        let outcomes: Vec<_> = running
            .iter()
            .map(|slot| slot.take().expect("answered"))
            .collect();
        for outcome in &outcomes {
            let code = outcome.as_ref().err().map(|status| status.code);
            assert!(code.is_none() || code == Some(Code::Unavailable), "{outcome:?}");
        }
        assert!(outcomes.iter().any(Result::is_err));
        let retried: Vec<u64> = (0..5)
            .map(|n| world.publish_text(&group, &format!("{n}")))
            .collect();
        for (outcome, id) in outcomes.iter().zip(&retried) {
            assert!(outcome.as_ref().map_or(true, |metas| ids(metas) == [*id]));
        }
        assert_eq!(world.read_all(&group_topic(&group)).len(), 6);
    }
}

#[test]
fn retrying_a_publish_after_a_lost_response_returns_the_stored_id() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        world.on_method("store", CallFate::LoseResponse);
        let status = world.publish(vec![message(&group, "once")]).expect_err("lost");
        assert_eq!(status.code, Code::Unavailable);
        world.clear_faults();
        let stored = stored_ids(&world.read_all(&group_topic(&group)));
        assert_eq!(
            ids(&world.publish(vec![message(&group, "once")]).expect("published")),
            stored
        );
        assert_eq!(stored.len(), 1);
    }
}

#[test]
fn duplicated_store_call_stores_its_envelopes_once() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        world.on_call(|_, _| CallFate::Repeat);
        let group = group_on_shard(&world, 0, 1);
        let metas = world
            .publish(vec![message(&group, "a"), message(&group, "b")])
            .expect("published");
        assert_eq!(stored_ids(&world.read_all(&group_topic(&group))), ids(&metas));
    }
}

#[test]
fn rejected_publish_does_not_fail_a_concurrent_publish_of_the_same_envelope() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        world.publish_text(&group, "first");
        // All three publishes wait behind a blocked commit, so they share the next batch.
        world.hold_syncs(ObjectName::Shard(0), true);
        let opener = world.start(publish(&world.client(), vec![message(&group, "opener")]));
        world.settle();
        let context = conclave_topiclog::CallContext {
            expected_router_instance: Some("rti_another".to_owned()),
            ..conclave_topiclog::CallContext::operator()
        };
        let request = conclave_proto::xmtp::backend::v1::PublishRequest {
            envelopes: vec![message(&group, "shared")],
        };
        let rejected = world.start(
            call::<conclave_proto::xmtp::backend::v1::publish_service::Publish>(
                &world.client(),
                &request,
                context,
            ),
        );
        let accepted = world.start(publish(&world.client(), vec![message(&group, "shared")]));
        world.settle();
        world.hold_syncs(ObjectName::Shard(0), false);
        world.settle();
        assert!(opener.take().expect("answered").is_ok());
        assert_eq!(
            rejected.take().expect("answered").expect_err("refused").code,
            Code::FailedPrecondition
        );
        let metas = accepted.take().expect("answered").expect("published");
        assert_eq!(
            stored_ids(&world.read_all(&group_topic(&group))).last(),
            Some(&meta_id(&metas[0]))
        );
    }
}

#[test]
fn publishes_that_arrive_during_a_commit_are_batched_together() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        world.publish_text(&group, "warm");
        let syncs = world.sync_count(ObjectName::Shard(0));
        let allocations = world.call_count(ObjectName::Sequencer, "allocate");
        world.hold_syncs(ObjectName::Shard(0), true);
        let running: Vec<_> = (0..64)
            .map(|n| world.start(publish(&world.client(), vec![message(&group, &format!("{n}"))])))
            .collect();
        world.settle();
        world.hold_syncs(ObjectName::Shard(0), false);
        world.settle();
        assert!(
            running
                .iter()
                .all(|slot| slot.take().is_some_and(|outcome| outcome.is_ok()))
        );
        assert!(
            world.sync_count(ObjectName::Shard(0)) - syncs <= 4,
            "a few commits for 64 publishes"
        );
        assert!(world.call_count(ObjectName::Sequencer, "allocate") - allocations <= 4);
        assert_eq!(world.read_all(&group_topic(&group)).len(), 65);
    }
}

#[test]
fn shard_retries_an_id_allocation_whose_request_or_response_was_lost() {
    let world = World::new(4);
    let group = group_on_shard(&world, 2, 1);
    let mut losses = 2;
    world.on_call(move |_, method| {
        if method == "allocate" && losses > 0 {
            losses -= 1;
            return if losses == 1 {
                CallFate::LoseResponse
            } else {
                CallFate::LoseRequest
            };
        }
        CallFate::Respond
    });
    assert!(world.publish(vec![message(&group, "x")]).is_ok());
    world.on_method("allocate", CallFate::LoseResponse);
    assert_eq!(
        world
            .publish(vec![message(&group, "y")])
            .expect_err("no ids")
            .code,
        Code::Unavailable
    );
    world.clear_faults();
    assert_eq!(world.read_all(&group_topic(&group)).len(), 1);
}

#[test]
fn shard_accepts_publishes_after_its_incarnation_number_is_rolled_back() {
    let world = World::new(4);
    let group = group_on_shard(&world, 0, 1);
    for n in 0..3 {
        world.publish_text(&group, &n.to_string());
        world.crash(ObjectName::Shard(0));
    }
    world.run_sql(ObjectName::Shard(0), "UPDATE incarnation SET value = 0");
    world.publish_text(&group, "after");
    world.crash(ObjectName::Shard(0));
    world.publish_text(&group, "and after the next restart");
    assert_eq!(world.read_all(&group_topic(&group)).len(), 5);
    assert!(world.status().closed_allocation_boundary.is_some());
}
