//! Tests the deployment record, which fixes the shard count and rejects a changed deployment identifier.

use conclave_grpc_web::Code;
use conclave_topiclog::{CallContext, Configuration, platform::ObjectName};

use super::{
    client::*,
    world::{CallFate, World, with_shards},
};

#[test]
fn router_instance_id_persists_across_shard_and_sequencer_restarts() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let instance = world.status().router_instance_id;
        assert!(
            instance.starts_with("rti_") && instance.len() == 4 + 22,
            "{instance}"
        );
        for shard in 0..shards {
            world.publish_text(&group_on_shard(&world, shard, 1), "x");
            world.crash(ObjectName::Shard(shard));
        }
        world.crash(ObjectName::Sequencer);
        assert_eq!(world.status().router_instance_id, instance);
        let backend = world.client();
        let reply = world.run(async move {
            let query = bytes::Bytes::new();
            let path = "/xmtp.backend.v1.QueryService/Query";
            let first = backend
                .handle_unary(path, query.clone(), 0, &CallContext::operator())
                .await;
            drop(first);
            backend
                .handle_unary(
                    "/conclave.router.v1.RouterService/GetInstance",
                    query,
                    0,
                    &CallContext::operator(),
                )
                .await
        });
        assert_eq!(reply.router_instance.as_deref(), Some(&instance[..]));
    }
}

#[test]
fn different_deployments_have_different_router_instances() {
    let instance = |seed| World::with_seed(with_shards(4), seed).status().router_instance_id;
    assert_ne!(instance(1), instance(2));
}

#[test]
fn default_deployment_has_one_shard_and_publishes_to_many_topics_in_one_call() {
    let world = World::with_configuration(Configuration::default());
    world
        .publish((0..9).map(|n| message(&group(n), "x")).collect())
        .expect("published");
    assert_eq!(world.total_call_count(), 1);
    assert_eq!(world.status().shard_count, 1);
}

// API-202
#[test]
fn deployment_keeps_its_shard_count_when_the_configured_count_changes() {
    for (before, after) in [(1, 4), (16, 1), (4, 8), (16, 4)] {
        let world = World::new(before);
        for n in 0..8 {
            world.publish_text(&group(n), "x");
        }
        let instance = world.status().router_instance_id;
        world.redeploy(with_shards(after));
        // Each call below comes from a new Worker, which initially assumes the wrong shard count.
        let topics = Vec::from_iter((0..8).map(|n| group_topic(&group(n))));
        let queries = Vec::from_iter(topics.iter().map(|topic| topic_query(topic, 0)));
        let mut stream = world.subscribe(queries.clone()).expect("a stream");
        let mut duplex = world.open_duplex();
        duplex.update(1, queries.clone(), &[]);
        world
            .publish((0..8).map(|n| message(&group(n), "y")).collect())
            .expect("published");
        assert_eq!(world.query(queries, 100).expect("a page").envelopes.len(), 16);
        assert_eq!(world.newest(&topics, false).expect("the heads").results.len(), 8);
        assert!(world.frames(&mut stream).1.is_none() && duplex.frames(&world).1.is_none());
        let status = world.status();
        assert_eq!(
            (status.shard_count, status.router_instance_id),
            (before, instance)
        );
        let backup = world.back_up();
        assert_eq!(backup.manifest["shards"], before);
        for topic in &topics {
            let request = serde_json::json!({ "topic": hex::encode(topic) });
            assert_eq!(
                world.run_command("delete-topic", &request).expect("deleted")["deleted"],
                2
            );
        }
        world.restore(&backup).expect("restored");
        assert!(topics.iter().all(|topic| world.read_all(topic).len() == 2));
    }
}

#[test]
fn wrong_shard_count_misroutes_only_one_call_and_creates_no_extra_deployment_record() {
    let world = World::new(1);
    world.status();
    world.redeploy(with_shards(4));
    let worker = world.client();
    let group = group_on_shard(&world, 3, 0);
    for text in ["a", "b", "c"] {
        world
            .run(publish(&worker, vec![message(&group, text)]))
            .expect("published");
    }
    assert_eq!(
        [3, 0].map(|shard| world.call_count(ObjectName::Shard(shard), "store")),
        [1, 3]
    );
    world.status();
    for object in [ObjectName::Shard(3), ObjectName::Sequencer] {
        assert!(
            world
                .run_sql(object, "SELECT 1 FROM deployment_record")
                .is_empty()
        );
    }
}

#[test]
fn changed_deployment_identifier_is_rejected_with_an_error_naming_both_values() {
    for shards in [1, 4] {
        let world = World::new(shards);
        world.publish_text(&group(1), "x");
        world.redeploy(Configuration {
            identifier: "another".to_owned(),
            ..with_shards(shards)
        });
        let status = world.publish(vec![message(&group(1), "y")]).expect_err("refused");
        assert_eq!(status.code, Code::Unavailable);
        assert!(
            status.message.contains("another") && status.message.contains("conclave-local"),
            "{status}"
        );
    }
}

#[test]
fn shards_agree_on_the_router_instance_after_an_interrupted_first_start() {
    for interrupted in 0..12 {
        let world = World::new(4);
        let mut left = interrupted;
        world.on_call(move |_, _| {
            left -= 1;
            match left {
                -1 => CallFate::LoseResponse,
                -2 => CallFate::LoseRequest,
                -3 => CallFate::Repeat,
                _ => CallFate::Respond,
            }
        });
        let running: Vec<_> = (0..4)
            .map(|shard| {
                let group = group_on_shard(&world, shard, 1);
                world.start(publish(&world.client(), vec![message(&group, "x")]))
            })
            .collect();
        world.settle();
        drop(running);
        world.clear_faults();
        let instance = world.status().router_instance_id;
        for shard in 0..4 {
            let group = group_on_shard(&world, shard, 1);
            assert!(
                world
                    .publish_expecting(vec![message(&group, "x")], &instance)
                    .is_ok()
            );
        }
    }
}
