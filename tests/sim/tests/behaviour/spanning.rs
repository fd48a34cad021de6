//! Tests cross-shard publishes (docs/decisions/0004-cross-shard-publish.md).

use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, EnvelopeMeta};
use conclave_topiclog::platform::ObjectName;

use super::{client::*, world::World};

/// Returns one group on each of the given shards.
fn groups_on_shards(world: &World, shards: &[u32]) -> Vec<GroupId> {
    shards
        .iter()
        .map(|shard| group_on_shard(world, *shard, 1))
        .collect()
}

fn message_for_each(groups: &[GroupId], text: &str) -> Vec<ClientEnvelope> {
    groups.iter().map(|group| message(group, text)).collect()
}

/// Asserts that the closed allocation boundary has reached the last allocated id, which means that no id is
/// still pending.
fn assert_settled(world: &World) {
    let status = world.status();
    assert_eq!(
        status.closed_allocation_boundary,
        Some(status.last_allocated_sequence_id)
    );
}

fn assert_visible(world: &World, groups: &[GroupId], metas: &[EnvelopeMeta]) {
    for (group, meta) in groups.iter().zip(metas) {
        let stored = world.read_all(&group_topic(group));
        assert!(stored.iter().any(|stored| stored.meta.as_ref() == Some(meta)));
    }
}

// API-220, API-221, API-202, API-212
#[test]
fn cross_shard_publish_stores_all_envelopes_with_one_timestamp_and_responds_in_order() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[3, 0, 2, 1]);
    let mut envelopes = message_for_each(&groups, "x");
    envelopes.push(message(&groups[0], "x"));
    envelopes.push(message(&groups[0], "y"));
    let metas = world.publish(envelopes).expect("published");
    assert_eq!(metas.len(), 6);
    assert_eq!(metas[4], metas[0]);
    assert!(metas.iter().all(|meta| meta.server_ns == world.now_ns()));
    assert!(meta_id(&metas[5]) > meta_id(&metas[0]));
    assert_visible(&world, &groups, &metas);
    let mut distinct = ids(&metas);
    distinct.sort_unstable();
    distinct.dedup();
    assert_eq!(distinct.len(), 5);
    assert_settled(&world);
}

// API-220, API-212
#[test]
fn mls_commit_and_its_welcome_messages_can_be_stored_in_one_cross_shard_publish() {
    let world = World::new(16);
    let group = group(1);
    let mut envelopes = vec![typed_message(&group, COMMIT, b"commit")];
    envelopes.extend((0..8).map(|n| welcome([n; 32], "come")));
    let metas = world.publish(envelopes.clone()).expect("published");
    assert!(metas[0].is_commit_or_proposal && metas[0].expiry_ns == 0);
    assert!(metas[1..].iter().all(|meta| meta.expiry_ns > world.now_ns()));
    for meta in &metas {
        let topic = meta.topic.clone().expect("a topic").topic;
        assert_eq!(
            world
                .read_all(&topic)
                .iter()
                .filter_map(|s| s.meta.as_ref())
                .collect::<Vec<_>>(),
            [meta]
        );
    }
    assert_eq!(world.publish(envelopes).expect("again"), metas);
    assert_settled(&world);
}

// API-222, API-224
#[test]
fn cross_shard_publish_of_only_duplicates_allocates_no_ids() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2, 3]);
    let first = world.publish(message_for_each(&groups, "x")).expect("published");
    let last = world.status().last_allocated_sequence_id;
    assert_eq!(
        world.publish(message_for_each(&groups, "x")).expect("again"),
        first
    );
    assert_eq!(world.status().last_allocated_sequence_id, last);
    let mut mixed = message_for_each(&groups, "x");
    mixed[2] = message(&groups[2], "new");
    let response = world.publish(mixed).expect("published");
    assert_eq!(
        (&response[0], &response[1], &response[3]),
        (&first[0], &first[1], &first[3])
    );
    assert!(meta_id(&response[2]) > last);
}

// API-220, API-221
#[test]
fn one_publish_can_store_2500_envelopes_across_1000_topics() {
    let world = World::new(16);
    let groups: Vec<GroupId> = (0..1_000).map(group).collect();
    let envelopes: Vec<ClientEnvelope> = (0..2_500)
        .map(|n| message(&groups[n % 1_000], &format!("{}", n / 1_000)))
        .collect();
    let metas = world.publish(envelopes.clone()).expect("published");
    assert_eq!(metas.len(), 2_500);
    for number in [0, 499, 999] {
        let stored = stored_ids(&world.read_all(&group_topic(&groups[number])));
        let returned_ids: Vec<u64> = (number..2_500)
            .step_by(1_000)
            .map(|n| meta_id(&metas[n]))
            .collect();
        assert_eq!(stored, returned_ids);
    }
    assert_eq!(world.publish(envelopes).expect("again"), metas);
    assert_settled(&world);
}

// API-222
#[test]
fn concurrent_identical_cross_shard_publishes_are_stored_once() {
    for seed in 0..40 {
        let configuration = conclave_topiclog::Configuration {
            shard_count: 4,
            ..Default::default()
        };
        let world = World::with_seed(configuration, seed);
        let groups = groups_on_shards(&world, &[0, 1, 3]);
        let running: Vec<_> = (0..3)
            .map(|_| world.start(publish(&world.client(), message_for_each(&groups, "same"))))
            .collect();
        world.settle();
        let responses: Vec<_> = running
            .iter()
            .map(|slot| slot.take().expect("answered").expect("published"))
            .collect();
        assert!(
            responses.iter().all(|response| *response == responses[0]),
            "seed {seed}"
        );
        for group in &groups {
            assert_eq!(world.read_all(&group_topic(group)).len(), 1, "seed {seed}");
        }
        assert_settled(&world);
    }
}

// API-201, API-289
#[test]
fn concurrent_publishes_to_the_same_shards_in_opposite_order_do_not_deadlock() {
    for seed in 0..40 {
        let configuration = conclave_topiclog::Configuration {
            shard_count: 4,
            ..Default::default()
        };
        let world = World::with_seed(configuration, seed);
        let groups = groups_on_shards(&world, &[0, 1, 2, 3]);
        let mut reversed = groups.clone();
        reversed.reverse();
        let running = [
            world.start(publish(&world.client(), message_for_each(&groups, "one"))),
            world.start(publish(&world.client(), message_for_each(&reversed, "two"))),
            world.start(publish(&world.client(), message_for_each(&groups[1..], "three"))),
            world.start(publish(&world.client(), message_for_each(&groups[2..3], "four"))),
        ];
        world.settle();
        for slot in &running {
            assert!(slot.take().expect("answered").is_ok(), "seed {seed}");
        }
        let lengths: Vec<usize> = groups
            .iter()
            .map(|group| world.read_all(&group_topic(group)).len())
            .collect();
        assert_eq!(lengths, [2, 3, 4, 3]);
        assert_settled(&world);
    }
}

// API-201
#[test]
fn prepared_publish_blocks_later_publishes_to_its_topic_but_not_to_other_topics() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 2]);
    let other = group_on_shard(&world, 2, 77);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    world.hold_syncs(ObjectName::Shard(0), true);
    // The publish is prepared on shard 2, but cannot be decided while shard 0's disk writes are blocked.
    let spanning = world.start(publish(&world.client(), message_for_each(&groups, "spanning")));
    world.settle();
    let behind = world.start(publish(&world.client(), vec![message(&groups[1], "behind")]));
    let aside = world.start(publish(&world.client(), vec![message(&other, "aside")]));
    world.settle();
    assert!(aside.take().is_some_and(|response| response.is_ok()));
    assert!(behind.take().is_none() && spanning.take().is_none());
    assert_eq!(world.read_all(&group_topic(&groups[1])).len(), 1);
    world.hold_syncs(ObjectName::Shard(0), false);
    world.settle();
    let first = spanning.take().expect("answered").expect("published");
    let second = behind.take().expect("answered").expect("published");
    assert_eq!(
        stored_ids(&world.read_all(&group_topic(&groups[1])))[1..],
        [meta_id(&first[1]), meta_id(&second[0])]
    );
}

#[test]
fn cross_shard_publish_rejects_a_router_instance_mismatch_and_stores_nothing() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[1, 2, 3]);
    let instance = world.status().router_instance_id;
    let rejected = world.publish_expecting(message_for_each(&groups, "x"), "rti_another");
    assert_eq!(rejected.expect_err("refused").code, Code::FailedPrecondition);
    assert!(
        groups
            .iter()
            .all(|group| world.read_all(&group_topic(group)).is_empty())
    );
    let metas = world
        .publish_expecting(message_for_each(&groups, "x"), &instance)
        .expect("published");
    assert_visible(&world, &groups, &metas);
    let duplicate = world.publish_expecting(message_for_each(&groups, "x"), "rti_another");
    assert_eq!(duplicate.expect_err("refused").code, Code::FailedPrecondition);
    assert_eq!(
        world
            .publish_expecting(message_for_each(&groups, "x"), &instance)
            .expect("again"),
        metas
    );
}

// API-220
#[test]
fn cross_shard_publish_fails_and_stores_nothing_if_an_expiry_time_overflows() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[1, 2]);
    let before = world.now_ns();
    world.set_clock_ns(i64::MAX as u64 - 1);
    let rejected = world.publish(message_for_each(&groups, "x"));
    assert_eq!(rejected.expect_err("refused").code, Code::Internal);
    world.set_clock_ns(before);
    assert!(
        groups
            .iter()
            .all(|group| world.read_all(&group_topic(group)).is_empty())
    );
}

#[test]
fn publish_across_four_shards_makes_eight_calls() {
    let world = World::new(4);
    let groups = groups_on_shards(&world, &[0, 1, 2, 3]);
    world
        .publish(message_for_each(&groups, "warm"))
        .expect("published");
    let before = world.total_call_count();
    world.publish(message_for_each(&groups, "x")).expect("published");
    // Expect the client's call, three `prepare` calls, one `allocate` call and three `apply` calls.
    assert_eq!(world.total_call_count() - before, 8);
}
