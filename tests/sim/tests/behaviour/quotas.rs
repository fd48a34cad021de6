//! Tests that one caller cannot monopolize a shard's time or an isolate's memory at the expense of other
//! callers.

use std::{cell::Cell, rc::Rc};

use bytes::Bytes;
use conclave_envelope::request::publish::ENVELOPES_MAX;
use conclave_grpc_web::{Code, Status};
use conclave_limits::Lease;
use conclave_proto::{
    Rpc as _,
    conclave::internal::v1::from_shard,
    xmtp::backend::v1::{
        PublishRequest, QueryRequest, publish_service::Publish, query_service::Query,
        subscription_service::Subscribe,
    },
};
use conclave_topiclog::{
    Backend,
    platform::{ObjectName, Platform as _},
};

use super::{
    budgets::{api_key_context, category},
    client::*,
    world::{MessageFate, Worker, World},
};

fn open(world: &World, backend: &Rc<Backend<Worker>>, name: &str) -> Duplex {
    let backend = Rc::clone(backend);
    let context = api_key_context(name);
    let opened = world.run(async move { backend.open_bidi_stream(Subscribe::PATH, &context).await });
    let (stream, requests) = opened.expect("a stream");
    Duplex { stream, requests }
}

fn publish_large(world: &World, group: &GroupId, fill: u8) {
    world
        .publish(vec![typed_message(group, APPLICATION, &vec![fill; 1_000_000])])
        .expect("stored");
}

#[test]
fn small_publish_is_served_before_the_backlog_of_another_caller() {
    let world = World::new(1);
    let first = world.publish_text(&group(0), "first");
    world.hold_syncs(ObjectName::Shard(0), true);
    let start = |name, topic, count: u32| {
        let envelopes = (0..count)
            .map(|n| message(&group(topic), &n.to_string()))
            .collect();
        let started = world.start(call::<Publish>(
            &world.client(),
            &PublishRequest { envelopes },
            api_key_context(name),
        ));
        world.settle();
        started
    };
    let flood = [1, 2, 3, 4].map(|topic| start("eve", topic, 300));
    let small = start("alice", 5, 1);
    world.hold_syncs(ObjectName::Shard(0), false);
    world.settle();
    let stored = small.take().expect("an answer").expect("stored");
    assert_eq!(
        ids(&stored.envelope_metas),
        [first + 301],
        "only the running batch goes first"
    );
    assert!(
        flood
            .iter()
            .all(|response| matches!(response.take(), Some(Ok(_))))
    );
}

#[test]
fn publish_rejects_more_than_the_maximum_number_of_envelopes() {
    let world = World::new(1);
    let copies = |count: u32| vec![message(&group(0), "copy"); count as usize];
    assert_eq!(
        world
            .publish(copies(ENVELOPES_MAX + 1))
            .expect_err("too many")
            .code,
        Code::InvalidArgument
    );
    assert_eq!(world.read_all(&group_topic(&group(0))), []);
    assert!(world.publish(copies(ENVELOPES_MAX)).is_ok());
}

#[test]
fn call_over_its_callers_memory_quota_waits_and_is_rejected_if_no_memory_is_freed() {
    let world = World::new(1);
    let backend = world.client();
    let request = QueryRequest {
        queries: vec![topic_query(&group_topic(&group(0)), 0)],
        limit: 1,
    };
    let read = |name| call::<Query>(&backend, &request, api_key_context(name));
    let mut held = backend.memory_lease(&api_key_context("eve"));
    held.resize(held.available_units());
    assert!(world.run(read("alice")).is_ok());
    let rejected = world.start(read("eve"));
    world.advance_ms(6_000);
    assert_eq!(
        category(&rejected.take().expect("an answer").expect_err("no room")),
        "memory"
    );
    let served = world.start(read("eve"));
    world.advance_ms(1_000);
    drop(held);
    world.advance_ms(1_000);
    assert!(matches!(served.take(), Some(Ok(_))));
}

// API-240, API-283
#[test]
fn query_returns_complete_results_when_it_outgrows_its_initial_memory_lease() {
    let world = World::new(4);
    let groups = [0, 1, 3].map(|shard| group_on_shard(&world, shard, 0));
    let topics = groups.map(|group| group_topic(&group));
    for (fill, index) in [(0, 0), (1, 0), (2, 1), (3, 2)] {
        publish_large(&world, &groups[index], fill);
    }
    for (limit, expected) in [
        (1, (1, true)),
        (2, (2, true)),
        (3, (3, true)),
        (4, (4, false)),
        (9, (4, false)),
    ] {
        let page = world
            .query(topics.iter().map(|topic| topic_query(topic, 0)).collect(), limit)
            .expect("a page");
        assert_eq!(
            (page.envelopes.len(), page.continuation.expect("set").has_more),
            expected
        );
    }
    assert_eq!(world.newest(&topics, true).expect("results").results.len(), 3);
}

// API-254, API-281
#[test]
fn unread_streams_stay_within_the_callers_memory_quota_and_release_it_when_dropped() {
    let world = World::new(1);
    let backend = world.client();
    let quota = backend.memory_lease(&api_key_context("eve")).available_units();
    let mut streams =
        ["alice", "eve", "eve", "eve", "eve", "eve", "eve"].map(|name| open(&world, &backend, name));
    for stream in &streams {
        stream.update(1, vec![topic_query(&group_topic(&group(0)), 0)], &[]);
    }
    world.settle();
    (0..4).for_each(|fill| publish_large(&world, &group(0), fill));
    assert!((1..quota / 3).contains(&backend.memory_lease(&api_key_context("eve")).available_units()));
    let delivered = super::subscribe::delivered_ids(&streams[0].frames(&world).0);
    assert_eq!(delivered[&group_topic(&group(0))].len(), 4);
    drop(streams);
    assert_eq!(
        backend.memory_lease(&api_key_context("eve")).available_units(),
        quota
    );
}

/// Opens a stream for the caller `name` and subscribes it to `group`. The stream is read only when the test
/// polls for its frames.
pub(crate) fn subscribe(world: &World, backend: &Rc<Backend<Worker>>, name: &str, group: &GroupId) -> Duplex {
    let mut stream = open(world, backend, name);
    stream.update(1, vec![topic_query(&group_topic(group), 0)], &[]);
    stream.frames(world);
    stream
}

// API-254, API-281
#[test]
fn call_waiting_for_memory_evicts_a_stalled_stream_but_not_a_slow_one() {
    let world = World::new(1);
    let backend = world.client();
    let [mut slow, mut stalled] = [(); 2].map(|()| subscribe(&world, &backend, "office", &group(0)));
    (0..5).for_each(|fill| publish_large(&world, &group(0), fill));
    world.settle();
    let waiting = world.start({
        let backend = Rc::clone(&backend);
        async move {
            backend
                .acquire_request_memory(4_000_000, &api_key_context("office"))
                .await
        }
    });
    world.advance_ms(1_500);
    assert!(matches!(poll_once(&mut slow.stream), Some(Some(Ok(_)))));
    world.advance_ms(1_000);
    assert!(matches!(waiting.take(), Some(Ok(_))));
    world.publish_text(&group(0), "after the gap");
    let (frames, ending) = stalled.frames(&world);
    let code = ending.and_then(Result::err).map(|status| status.code);
    assert_eq!((frames.len(), code), (0, Some(Code::ResourceExhausted)));
    assert_eq!(slow.frames(&world).1, None);
}

// API-254
#[test]
fn active_stream_that_needs_memory_evicts_a_stalled_stream_even_mid_frame() {
    let world = World::new(1);
    let backend = world.client();
    let [mut stalled, mut reading] = [0, 1].map(|n| subscribe(&world, &backend, "office", &group(n)));
    publish_large(&world, &group(0), 0);
    world.settle();
    let frame = poll_once(&mut stalled.stream).flatten().expect("a frame");
    let piece = stalled
        .stream
        .split_off_first_piece(frame.expect("no failure").into());
    assert!(piece.len() < 100_000 && matches!(stalled.stream.next_piece(), Ok(Some(_))));
    let mut held = backend.memory_lease(&api_key_context("office"));
    held.resize(held.available_units() - 1_500_000);
    world.advance_ms(2_000);
    publish_large(&world, &group(1), 1);
    let (frames, ending) = reading.frames(&world);
    assert_eq!((frames.len(), ending), (1, None));
    assert!(stalled.stream.next_piece().is_err());
}

// API-254
#[test]
fn stream_delivers_its_full_history_when_the_caller_is_low_on_memory() {
    let world = World::new(1);
    let backend = world.client();
    (0..4).for_each(|fill| publish_large(&world, &group(0), fill));
    let mut held = backend.memory_lease(&api_key_context("alice"));
    held.resize(held.available_units() - 2_500_000);
    let mut stream = open(&world, &backend, "alice");
    stream.update(1, vec![topic_query(&group_topic(&group(0)), 0)], &[]);
    let frames: Vec<_> = (0..4).flat_map(|_| stream.frames(&world).0).collect();
    assert_eq!(
        super::subscribe::delivered_ids(&frames)[&group_topic(&group(0))].len(),
        4
    );
}

/// Starts an upload by the caller `name` with a declared size of `length` bytes. It sends the first `fast`
/// bytes immediately, and then 16 KiB every `pause_ms`. Returns a function that takes the upload's result, if
/// it has finished.
fn upload(
    world: &World,
    backend: &Rc<Backend<Worker>>,
    name: &str,
    [length, fast]: [usize; 2],
    pause_ms: u32,
) -> impl Fn() -> Option<Result<usize, String>> + use<> {
    let backend = Rc::clone(backend);
    let context = api_key_context(name);
    let worker = world.worker();
    let started = world.start(async move {
        let mut sent = 0;
        let read = async |bytes: usize| {
            let bytes = if sent < fast {
                bytes.min(fast - sent)
            } else {
                worker.delay(pause_ms).await;
                bytes
            };
            sent += bytes;
            Ok(Bytes::from(vec![0; bytes]))
        };
        let received = backend.receive_request(length as u64, read, &context).await;
        received
            .map(|(body, _)| body.len())
            .map_err(|status| category(&status))
    });
    world.settle();
    move || started.take()
}

#[test]
fn upload_reserves_memory_for_the_bytes_received_rather_than_its_declared_length() {
    let world = World::new(1);
    let backend = world.client();
    let quota = backend.memory_lease(&api_key_context("eve")).available_units();
    let _silent = [(); 27].map(|()| upload(&world, &backend, "eve", [4_000_000, 200], 50_000));
    assert_eq!(
        quota - backend.memory_lease(&api_key_context("eve")).available_units(),
        27 * 4_096
    );
    assert_eq!(
        upload(&world, &backend, "eve", [4_000_000; 2], 0)(),
        Some(Ok(4_000_000))
    );
}

#[test]
fn fast_and_slow_uploads_all_finish_even_if_they_do_not_fit_in_memory_together() {
    let world = World::new(1);
    let backend = world.client();
    let slow = upload(&world, &backend, "alice", [500_000, 0], 1_500);
    let fast = [(); 6].map(|()| upload(&world, &backend, "alice", [3_000_000, 0], 2));
    world.advance_ms(55_000);
    assert_eq!(fast.map(|outcome| outcome()), [const { Some(Ok(3_000_000)) }; 6]);
    assert_eq!(slow(), Some(Ok(500_000)));
}

#[test]
fn small_upload_evicts_one_stalled_or_slow_upload_when_memory_is_full() {
    for pause_ms in [50_000, 1_000] {
        let world = World::new(1);
        let backend = world.client();
        let mut held = Vec::new();
        for name in ["eve", "mallory", "trudy"] {
            held.extend((0..8).map(|_| upload(&world, &backend, name, [1_000_000, 900_000], pause_ms)));
        }
        let mut rest = backend.memory_lease(&api_key_context("others"));
        rest.resize(rest.available_units());
        let honest = upload(&world, &backend, "alice", [500_000; 2], 0);
        assert_eq!(honest(), None);
        world.advance_ms(3_100);
        assert_eq!(honest(), Some(Ok(500_000)));
        let ended = Vec::from_iter(held.iter().filter_map(|outcome| outcome()));
        assert_eq!(ended, [Err("memory".to_owned())]);
    }
}

/// Fills the isolate's memory with three streams and many small leases. The second stream's caller uses the
/// most memory.
fn fill_with_streams(world: &World, backend: &Rc<Backend<Worker>>) -> ([Duplex; 3], Vec<Lease>) {
    let mut streams = ["eve", "mallory", "trudy"].map(|name| open(world, backend, name));
    for (stream, updates) in streams.iter_mut().zip([2, 3, 2]) {
        for update in 1..=updates {
            let adds = (0..8_000).map(|n| topic_query(&group_topic(&group(update * 8_000 + n)), 0));
            stream.update(update.into(), adds.collect(), &[]);
            assert_eq!(stream.frames(world).1, None);
        }
    }
    // Fill the remaining memory with leases, which is faster than subscribing to many more topics.
    let leases = (0..).map(|n| backend.memory_lease(&api_key_context(&format!("user {n}"))));
    let rest = leases.map_while(|mut lease| lease.try_resize(410_000, 0).then_some(lease));
    (streams, rest.collect())
}

#[test]
fn small_upload_evicts_the_largest_callers_stream_when_memory_is_full() {
    let world = World::new(1);
    let backend = world.client();
    let (mut streams, _rest) = fill_with_streams(&world, &backend);
    let honest = upload(&world, &backend, "alice", [200_000; 2], 0);
    assert_eq!(honest(), None);
    world.advance_ms(1_100);
    assert_eq!(honest(), Some(Ok(200_000)));

    let endings = streams.each_mut().map(|stream| {
        let ending = stream.frames(&world).1;
        ending.and_then(Result::err).map(|status| category(&status))
    });
    assert_eq!(endings, [None, Some("memory".to_owned()), None]);
}

#[test]
fn full_memory_wait_queue_does_not_prevent_an_eviction_for_a_small_upload() {
    let world = World::new(1);
    let backend = world.client();
    let _full = fill_with_streams(&world, &backend);
    let wait = |name: String| {
        let backend = Rc::clone(&backend);
        world.start(async move {
            backend
                .acquire_request_memory(4_000_000, &api_key_context(&name))
                .await
        })
    };
    let _waiting = Vec::from_iter((0..900).map(|n| wait(format!("waiter {n}"))));
    world.settle();
    let honest = upload(&world, &backend, "alice", [200_000; 2], 0);
    assert_eq!(honest(), Some(Ok(200_000)));
}

// API-254
#[test]
fn concurrent_history_reads_are_limited_per_caller_and_excess_streams_are_queued() {
    let world = World::new(1);
    let backend = world.client();
    let topic = group_topic(&group(0));
    world.publish_text(&group(0), "history");
    let mut streams = ["eve"; 10].map(|name| open(&world, &backend, name));
    // Drop every page, so that each read stays in progress.
    let pages = Rc::new(Cell::new(0));
    let counted = Rc::clone(&pages);
    world.on_message(move |message| match message.message {
        Some(from_shard::Message::Page(_)) => {
            counted.update(|count| count + 1);
            MessageFate::Drop
        }
        _ => MessageFate::Deliver,
    });
    for stream in &streams {
        stream.update(1, vec![topic_query(&topic, 0)], &[]);
        world.advance_ms(10);
    }
    assert_eq!(pages.get(), 7);
    world.clear_faults();
    streams[0].requests.fail(Status::cancelled("the client has gone"));
    world.advance_ms(1_000);
    for stream in &mut streams[7..] {
        assert_eq!(
            super::subscribe::delivered_ids(&stream.frames(&world).0)[&topic].len(),
            1
        );
    }
}
