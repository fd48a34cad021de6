//! Tests that each publish gets a later `server_ns` than the previous one. The clock is frozen unless a test
//! changes it.

use std::collections::BTreeSet;

use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use super::{
    client::*,
    world::{CallFate, World, with_shards},
};

const HOUR_NS: u64 = 3_600_000_000_000;

/// Publishes to one group on each of `shards`, and returns the `server_ns` of the publish.
fn publish_and_get_time(world: &World, shards: &[u32], text: &str) -> u64 {
    let envelopes = shards
        .iter()
        .map(|shard| message(&group_on_shard(world, *shard, 0), text));
    common_server_ns(&world.publish(envelopes.collect()).expect("published"))
}

fn common_server_ns(metas: &[EnvelopeMeta]) -> u64 {
    assert!(metas.iter().all(|meta| meta.server_ns == metas[0].server_ns));
    metas[0].server_ns
}

fn restart(world: &World) {
    world.redeploy((*world.configuration()).clone());
}

// API-212
#[test]
fn publishes_within_one_millisecond_get_timestamps_in_sequence_id_order() {
    for (shards, seed) in [(1, 1), (4, 1), (4, 2), (4, 3)] {
        let world = World::with_seed(with_shards(shards), seed);
        let running: Vec<_> = (0..60)
            .map(|n| {
                // Every third publish crosses shards.
                let on = [n % shards, (n + u32::from(n % 3 == 0)) % shards];
                let envelopes = (0..)
                    .zip(on)
                    .map(|(k, shard)| message(&group_on_shard(&world, shard, n % 5), &format!("{n} {k}")));
                world.start(publish(&world.client(), envelopes.collect()))
            })
            .collect();
        world.settle();
        let stored = running
            .iter()
            .map(|slot| slot.take().expect("answered").expect("published"));
        let by_id: BTreeSet<(u64, u64)> = stored
            .map(|metas| (meta_id(&metas[0]), common_server_ns(&metas)))
            .collect();
        assert!(
            by_id.iter().is_sorted_by(|earlier, later| earlier.1 < later.1),
            "{by_id:?}"
        );
        let millisecond = world.now_ns()..world.now_ns() + 1_000_000;
        assert!(by_id.iter().all(|(_, time)| millisecond.contains(time)));
    }
}

#[test]
fn timestamps_increase_across_restarts_when_the_clock_is_set_back() {
    // Each publish shares a shard with the previous one, but often has a different coordinator.
    for (shards, publishes) in [
        (1, [&[0][..]; 5]),
        (4, [&[3][..], &[0, 3], &[3], &[1, 2, 3], &[0, 2]]),
    ] {
        let world = World::new(shards);
        let mut last = 0;
        for (n, on) in publishes.into_iter().enumerate() {
            let time = publish_and_get_time(&world, on, &n.to_string());
            assert!(time > last, "publish {n} of {shards} shards");
            last = time;
            world.set_clock_ns(world.now_ns() - HOUR_NS);
            restart(&world);
        }
    }
}

#[test]
fn timestamps_increase_after_a_restore_on_a_machine_whose_clock_is_behind() {
    for (shards, on) in [(1, &[0][..]), (4, &[1, 3])] {
        let world = World::new(shards);
        let kept = publish_and_get_time(&world, on, "kept");
        let restored = World::new(shards);
        restored.set_clock_ns(world.now_ns() - HOUR_NS);
        restored.restore(&world.back_up()).expect("restored");
        assert!(publish_and_get_time(&restored, &[shards - 1], "new") > kept);
    }
}

#[test]
fn restarted_shard_keeps_its_highest_timestamp_even_if_it_is_on_an_older_envelope() {
    let world = World::new(2);
    let now_ns = world.now_ns();
    // A cross-shard publish commits while the clock is an hour ahead, but its `apply` call to shard 1 is
    // lost.
    world.set_clock_ns(now_ns + HOUR_NS);
    world.on_method("apply", CallFate::LoseRequest);
    let both = || {
        [0, 1]
            .map(|shard| message(&group_on_shard(&world, shard, 0), "early"))
            .to_vec()
    };
    assert!(world.publish(both()).is_err());
    // A publish to another topic on shard 1 gets a higher sequence id but an earlier timestamp.
    world.set_clock_ns(now_ns);
    restart(&world);
    world.on_call(|_, method| {
        if ["apply", "outcome"].contains(&method) {
            CallFate::LoseRequest
        } else {
            CallFate::Respond
        }
    });
    let newest = world.publish(vec![message(&group_on_shard(&world, 1, 1), "newest")]);
    world.clear_faults();
    world.advance_ms(20_000);
    let early = common_server_ns(&world.publish(both()).expect("a duplicate"));
    assert!(common_server_ns(&newest.expect("published")) < early);
    restart(&world);
    assert!(publish_and_get_time(&world, &[1], "next") > early);
}

#[test]
fn timestamp_a_year_in_the_future_does_not_affect_later_publishes() {
    for (shards, on) in [(1, &[0][..]), (4, &[1, 3])] {
        let world = World::new(shards);
        let now_ns = world.now_ns();
        world.set_clock_ns(now_ns + 365 * 24 * HOUR_NS);
        publish_and_get_time(&world, on, "misdated");
        world.set_clock_ns(now_ns);
        assert_eq!(publish_and_get_time(&world, on, "next"), now_ns);
        restart(&world);
        assert!((now_ns + 1..now_ns + 9).contains(&publish_and_get_time(&world, on, "last")));
    }
}
