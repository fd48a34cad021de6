//! Tests which streams catch up and which are closed when their caller has exhausted its memory quota or
//! transfer rate.

use conclave_grpc_web::Code;

use super::{
    archive::world_with,
    budgets::{api_key_context, category},
    client::*,
    quotas::subscribe,
    subscribe::delivered_ids,
    world::World,
};

/// The size of a test envelope. These tests scale envelopes, stream queues and caller quotas down to a tenth
/// of their real sizes.
const ENVELOPE_BYTES: usize = 100_000;
const QUOTA_BYTES: u64 = 1_600_000;

fn small_world() -> World {
    // Four streams together exceed this transfer rate, so charging for the stalled streams could close the
    // stream that is being read.
    world_with_rate("2400/3600")
}

fn world_with_rate(transfer: &str) -> World {
    world_with(false, |configuration| {
        configuration.stream_output_bytes_max /= 10;
        configuration
            .rates
            .set("TRANSFER", transfer)
            .expect("valid rates");
    })
}

/// Publishes three envelopes at once, and returns their ids.
fn publish_burst(world: &World, number: u8) -> Vec<u64> {
    let envelope = |n| typed_message(&group(0), APPLICATION, &vec![3 * number + n; ENVELOPE_BYTES]);
    let stored = world.publish((0..3).map(envelope).collect());
    ids(&stored.expect("stored"))
}

/// Drains the stream and returns the ids of the delivered envelopes. Asserts that the stream stays open.
#[track_caller]
fn read(world: &World, stream: &mut Duplex) -> Vec<u64> {
    let mut received = Vec::new();
    // A stream that is low on memory reads its next page only when its client polls for more.
    loop {
        let (frames, ending) = stream.frames(world);
        assert_eq!(ending, None);
        if frames.is_empty() {
            return received;
        }
        received.extend(delivered_ids(&frames).into_values().flatten());
    }
}

// API-254, API-281
#[test]
fn active_stream_receives_everything_while_its_callers_stalled_streams_are_closed() {
    for index in 0..4 {
        let world = small_world();
        let backend = world.client();
        let mut held = backend.memory_lease(&api_key_context("office"));
        held.resize(held.available_units() - QUOTA_BYTES);
        let mut stalled = Vec::from_iter((0..4).map(|_| subscribe(&world, &backend, "office", &group(0))));
        let mut reading = stalled.remove(index);
        let mut sent = Vec::new();
        let mut received = Vec::new();
        for number in 0..6 {
            // Simulate the caller's own publish request, which uses twice its size in memory until the
            // envelopes have reached the streams.
            let mut request = backend.memory_lease(&api_key_context("office"));
            request.resize(6 * ENVELOPE_BYTES as u64);
            sent.extend(publish_burst(&world, number));
            drop(request);
            received.extend(read(&world, &mut reading));
        }
        assert_eq!(world.open_stream_count(0), 1);
        world.advance_ms(100);
        received.extend(read(&world, &mut reading));
        assert_eq!(received, sent);
        for stream in &mut stalled {
            let failure = stream.frames(&world).1.and_then(Result::err).expect("a failure");
            assert_eq!(failure.code, Code::ResourceExhausted);
            assert!(failure.message.contains("is not reading"), "{failure}");
        }
    }
}

// API-254, API-281
#[test]
fn stream_waiting_for_memory_evicts_only_a_stalled_stream_of_the_same_caller() {
    let world = small_world();
    let backend = world.client();
    let [mut other, mut own] = ["alice", "eve"].map(|name| subscribe(&world, &backend, name, &group(0)));
    let sent = [0, 1].map(|number| publish_burst(&world, number)).concat();
    let mut held = backend.memory_lease(&api_key_context("eve"));
    held.resize(held.available_units() - 50_000);
    let mut waiting = subscribe(&world, &backend, "eve", &group(0));
    let loaded = world.loaded_bytes();
    world.advance_ms(1_900);
    assert_eq!(world.loaded_bytes(), loaded, "no page is read without room");
    world.advance_ms(200);
    assert_eq!(read(&world, &mut waiting), sent);
    assert!(matches!(own.frames(&world).1, Some(Err(_))));
    assert_eq!(read(&world, &mut other), sent);
}

// API-281
#[test]
fn stream_fails_after_waiting_five_seconds_for_memory() {
    let world = small_world();
    let backend = world.client();
    let mut stream = subscribe(&world, &backend, "eve", &group(0));
    let mut held = backend.memory_lease(&api_key_context("eve"));
    held.resize(held.available_units());
    publish_burst(&world, 0);
    world.advance_ms(4_900);
    assert!(read(&world, &mut stream).is_empty());
    world.advance_ms(200);
    let failure = stream.frames(&world).1.and_then(Result::err).expect("a failure");
    assert_eq!(category(&failure), "memory");
}

// API-281
#[test]
fn stalled_lagging_stream_on_a_quiet_topic_loads_nothing_and_closes_within_three_minutes() {
    let world = small_world();
    let backend = world.client();
    let mut stream = subscribe(&world, &backend, "eve", &group(0));
    let mut held = backend.memory_lease(&api_key_context("eve"));
    held.resize(held.available_units() - 250_000);
    publish_burst(&world, 0);
    world.settle();
    // Consume the only frame, as the network buffer would, so that the stream's queue is empty.
    assert!(matches!(poll_once(&mut stream.stream), Some(Some(Ok(_)))));
    let loaded = world.loaded_bytes();
    world.advance_ms(10_000);
    assert_eq!((world.open_stream_count(0), world.loaded_bytes()), (1, loaded));
    world.advance_ms(170_000);
    assert_eq!(world.open_stream_count(0), 0);
    let failure = stream.frames(&world).1.and_then(Result::err).expect("a failure");
    assert!(failure.message.contains("is not reading"), "{failure}");
}

// API-254, API-281
#[test]
fn active_stream_stays_live_after_stalled_streams_exhaust_the_live_delivery_limit() {
    let world = small_world();
    let backend = world.client();
    let [mut reading, _stalled @ ..] = [(); 4].map(|()| subscribe(&world, &backend, "office", &group(0)));
    let mut sent = Vec::new();
    let mut received = Vec::new();
    for number in 0..6 {
        sent.extend(publish_burst(&world, number));
        received.extend(read(&world, &mut reading));
    }
    assert_eq!((received, world.open_stream_count(0)), (sent, 1));
}

// API-254
#[test]
fn flood_of_publishes_does_not_close_a_slow_stream_that_is_still_catching_up() {
    let world = small_world();
    let mut sent = [0, 1].map(|number| publish_burst(&world, number)).concat();
    let mut slow = subscribe(&world, &world.client(), "alice", &group(1));
    slow.update(2, vec![topic_query(&group_topic(&group(0)), 0)], &[]);
    world.settle();
    sent.extend((2..6).flat_map(|number| publish_burst(&world, number)));
    assert_eq!(read(&world, &mut slow), sent);
}

// API-254
#[test]
fn throttled_streams_receive_an_entire_flood_and_then_resume_live_delivery() {
    let world = world_with_rate("3200/4");
    let backend = world.client();
    // The backend cannot tell these active streams from stalled ones until a stalled stream's network buffer
    // fills up.
    let mut streams = [(); 4].map(|()| (subscribe(&world, &backend, "office", &group(0)), Vec::new()));
    let mut sent = Vec::new();
    let mut read_all = || {
        for (stream, received) in &mut streams {
            received.extend(read(&world, stream));
        }
    };
    for number in 0..12 {
        sent.extend(publish_burst(&world, number));
        read_all();
    }
    for _ in 0..20 {
        world.advance_ms(1_000);
        read_all();
    }
    sent.push(world.publish_text(&group(0), "live"));
    read_all();
    assert!(streams.iter().all(|(_, received)| *received == sent));
}
