//! Tests publishes that are sent over a stream's existing connection to a shard instead of in a separate
//! call.

use std::rc::Rc;

use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{PublishRequest, publish_service::Publish};
use conclave_topiclog::{Backend, CallContext, platform::ObjectName};

use super::{
    client::*,
    subscribe::{delivered_ids, subscribed_stream},
    world::{Worker, World},
};

const FIRST: ObjectName = ObjectName::Shard(0);

fn client_over_stream(world: &World, stream: &Duplex) -> Rc<Backend<Worker>> {
    Rc::new(world.client().with_shard_links(stream.requests.shard_links()))
}

// API-222, API-254
#[test]
fn publish_over_a_stream_is_idempotent_and_makes_no_separate_rpc_even_after_hibernation() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let mut stream = subscribed_stream(&world, &[group]);
        let backend = client_over_stream(&world, &stream);
        let mut stored = Vec::new();
        for text in ["awake", "asleep"] {
            let send = || world.run(publish(&backend, vec![message(&group, text)]));
            let metas = send().expect("published");
            assert_eq!(send(), Ok(metas.clone()));
            stored.extend(ids(&metas));
            world.hibernate(FIRST);
        }
        assert_eq!(world.call_count(FIRST, "store"), 0);
        assert_eq!(
            delivered_ids(&stream.frames(&world).0)[&group_topic(&group)],
            stored
        );
    }
}

// API-220
#[test]
fn cross_shard_publish_uses_the_stream_only_if_it_is_connected_to_the_lowest_shard() {
    let world = World::new(4);
    let groups = [0, 1, 2].map(|shard| group_on_shard(&world, shard, shard));
    let stream = subscribed_stream(&world, &groups[1..2]);
    let backend = client_over_stream(&world, &stream);
    for pair in groups.windows(2) {
        let envelopes = pair.iter().map(|to| message(to, &format!("{pair:?}"))).collect();
        world.run(publish(&backend, envelopes)).expect("published");
    }
    let calls = [0, 1].map(|shard| world.call_count(ObjectName::Shard(shard), "store"));
    assert_eq!(calls, [1, 0]);
    assert_eq!(
        groups.map(|group| world.read_all(&group_topic(&group)).len()),
        [1, 2, 1]
    );
}

// API-224
#[test]
fn publish_over_a_stream_fails_with_unavailable_if_the_shard_crashes_before_syncing() {
    let world = World::new(1);
    let stream = subscribed_stream(&world, &[group(1)]);
    let backend = client_over_stream(&world, &stream);
    let send = || publish(&backend, vec![message(&group(1), "x")]);
    world.hold_syncs(FIRST, true);
    let outcome = world.start(send());
    world.settle();
    assert!(outcome.take().is_none());
    world.crash(FIRST);
    world.hold_syncs(FIRST, false);
    world.settle();
    let failure = outcome.take().expect("answered").expect_err("lost");
    assert_eq!(failure.code, Code::Unavailable);
    let retried = world.run(send()).expect("published by a call");
    assert_eq!(
        stored_ids(&world.read_all(&group_topic(&group(1)))),
        ids(&retried)
    );
}

#[test]
fn pending_publish_fails_with_unavailable_when_its_stream_is_dropped() {
    let world = World::new(1);
    let stream = subscribed_stream(&world, &[group(1)]);
    world.hold_syncs(FIRST, true);
    let outcome = world.start(publish(
        &client_over_stream(&world, &stream),
        vec![message(&group(1), "x")],
    ));
    world.settle();
    drop(stream);
    world.settle();
    let failure = outcome.take().expect("answered").expect_err("unknown");
    assert_eq!(failure.code, Code::Unavailable);
}

// API-224
#[test]
fn late_response_to_a_timed_out_publish_is_not_returned_to_the_next_publish() {
    let world = World::new(1);
    let mut stream = subscribed_stream(&world, &[group(1)]);
    let backend = client_over_stream(&world, &stream);
    let request = PublishRequest {
        envelopes: vec![message(&group(1), "late")],
    };
    let context = CallContext {
        deadline_ms: Some(100),
        ..CallContext::operator()
    };
    world.hold_syncs(FIRST, true);
    let late = world.start(call::<Publish>(&backend, &request, context));
    world.advance_ms(100);
    let failure = late.take().expect("answered").expect_err("late");
    assert_eq!(failure.code, Code::DeadlineExceeded);
    let next = world.start(publish(&backend, vec![message(&group(1), "next")]));
    world.settle();
    world.hold_syncs(FIRST, false);
    let (frames, ended) = stream.frames(&world);
    let next = next.take().expect("answered").expect("published");
    assert_eq!(delivered_ids(&frames)[&group_topic(&group(1))][1..], ids(&next));
    assert_eq!(ended, None);
}

#[test]
fn rejected_publish_returns_the_same_error_as_a_unary_call_and_keeps_the_stream_open() {
    let world = World::new(1);
    let mut stream = subscribed_stream(&world, &[group(1)]);
    let request = PublishRequest {
        envelopes: vec![message(&group(1), "x")],
    };
    let context = CallContext {
        expected_router_instance: Some("rti_AAAAAAAAAAAAAAAAAAAAAA".to_owned()),
        ..CallContext::operator()
    };
    let rejected = world.run(call::<Publish>(
        &client_over_stream(&world, &stream),
        &request,
        context,
    ));
    assert_eq!(world.call_count(FIRST, "store"), 0);
    let called = world.publish_expecting(request.envelopes, "rti_AAAAAAAAAAAAAAAAAAAAAA");
    assert_eq!(rejected.expect_err("refused"), called.expect_err("refused"));
    assert_eq!(stream.frames(&world), (Vec::new(), None));
}
