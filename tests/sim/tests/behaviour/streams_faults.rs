//! Tests streams with lost, repeated and reordered messages, and with shards that hibernate or crash
//! (API-254).

use std::collections::BTreeMap;

use conclave_grpc_web::Code;
use conclave_proto::conclave::internal::v1::{FromShard, from_shard::Message};
use conclave_topiclog::{Configuration, StreamSession, platform::ObjectName};
use proptest::prelude::*;

use super::{
    client::*,
    streams::delivered_ids,
    world::{CallFate, MessageFate, Worker, World},
};

/// Long enough for the recovery alarm to run.
const ALARMS_MS: u64 = 30_000;

fn is_push(message: &FromShard) -> bool {
    matches!(message.message, Some(Message::Push(_)))
}

fn subscribe(world: &World, groups: &[GroupId]) -> StreamSession<Worker> {
    let topics = groups
        .iter()
        .map(|group| topic_query(&group_topic(group), 0))
        .collect();
    world.subscribe(topics).expect("a stream")
}

// API-254
#[test]
fn stream_recovers_a_lost_push_message_when_the_next_one_arrives() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let mut stream = subscribe(&world, &[group]);
        let mut count = 0;
        world.on_message(move |message| {
            count += u32::from(is_push(message));
            if is_push(message) && count % 3 != 0 {
                MessageFate::Drop
            } else {
                MessageFate::Deliver
            }
        });
        let expected: Vec<u64> = (0..9)
            .map(|n| world.publish_text(&group, &n.to_string()))
            .collect();
        let (frames, ended) = world.frames(&mut stream);
        assert_eq!(ended, None);
        assert_eq!(delivered_ids(&frames)[&group_topic(&group)], expected);
    }
}

// API-254
#[test]
fn stream_delivers_duplicated_or_reordered_push_messages_once_and_in_order() {
    for fate in [MessageFate::Duplicate, MessageFate::Overtake] {
        let world = World::new(1);
        let mut stream = subscribe(&world, &[group(1)]);
        let mut count = 0;
        world.on_message(move |message| {
            count += u32::from(is_push(message));
            if is_push(message) && count % 2 == 1 {
                fate
            } else {
                MessageFate::Deliver
            }
        });
        let expected: Vec<u64> = (0..10)
            .map(|n| world.publish_text(&group(1), &n.to_string()))
            .collect();
        assert_eq!(
            delivered_ids(&world.frames(&mut stream).0)[&group_topic(&group(1))],
            expected
        );
    }
}

// API-254
#[test]
fn hibernated_shard_resumes_delivering_to_its_streams_on_the_next_publish() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let groups: Vec<GroupId> = (0..4).map(|n| group_on_shard(&world, n % shards, n)).collect();
        let mut streams: Vec<_> = (0..3).map(|_| subscribe(&world, &groups)).collect();
        let mut expected: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
        let mut seen: Vec<Vec<_>> = vec![Vec::new(); 3];
        for n in 0..24 {
            let group = &groups[n % 4];
            expected
                .entry(group_topic(group))
                .or_default()
                .push(world.publish_text(group, &n.to_string()));
            for (stream, seen) in streams.iter_mut().zip(&mut seen) {
                let (frames, ended) = world.frames(stream);
                assert_eq!(ended, None);
                seen.extend(frames);
            }
            if n % 3 == 2 {
                (0..shards).for_each(|shard| world.hibernate(ObjectName::Shard(shard)));
            }
        }
        for seen in seen {
            assert_eq!(delivered_ids(&seen), expected);
        }
    }
}

// API-254
#[test]
fn retrying_a_publish_delivers_an_envelope_whose_push_was_lost_in_a_shard_crash() {
    let world = World::new(1);
    let mut stream = subscribe(&world, &[group(1)]);
    world.frames(&mut stream);
    world.on_message(|message| {
        if is_push(message) {
            MessageFate::Drop
        } else {
            MessageFate::Deliver
        }
    });
    let id = world.publish_text(&group(1), "x");
    world.crash_keeping_streams(ObjectName::Shard(0));
    world.clear_faults();
    assert!(world.frames(&mut stream).0.is_empty());
    assert_eq!(world.publish_text(&group(1), "x"), id, "the retry stores nothing");
    assert_eq!(
        delivered_ids(&world.frames(&mut stream).0)[&group_topic(&group(1))],
        [id]
    );
}

// API-254
#[test]
fn envelope_applied_but_not_pushed_before_a_crash_is_delivered_without_another_publish() {
    let world = World::new(4);
    let groups = [group_on_shard(&world, 0, 1), group_on_shard(&world, 1, 1)];
    let both = || groups.iter().map(|group| message(group, "x")).collect();
    let mut stream = subscribe(&world, &groups[1..]);
    world.frames(&mut stream);
    world.on_message(|message| {
        if is_push(message) {
            MessageFate::Drop
        } else {
            MessageFate::Deliver
        }
    });
    // The publish is decided, but its `apply` call is lost, so shard 1 has to query the coordinator for the
    // outcome.
    world.on_call(|_, method| match method {
        "apply" => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    assert!(world.publish(both()).is_err());
    let stored = || stored_ids(&world.read_all(&group_topic(&groups[1])));
    for _ in 0..ALARMS_MS / 500 {
        if stored().is_empty() {
            world.advance_ms(500);
        }
    }
    let stored = stored();
    assert_eq!(stored.len(), 1);
    assert!(world.frames(&mut stream).0.is_empty());
    // No caller is waiting and the streams stay open, so this crash goes unnoticed.
    world.crash_keeping_streams(ObjectName::Shard(1));
    world.clear_faults();
    world.advance_ms(ALARMS_MS);
    assert_eq!(
        delivered_ids(&world.frames(&mut stream).0)[&group_topic(&groups[1])],
        stored
    );
}

// API-281
#[test]
fn stream_fails_with_unavailable_when_a_shard_read_times_out() {
    let world = World::new(1);
    world.publish_text(&group(1), "x");
    world.on_message(|message| match message.message {
        Some(Message::Page(_)) => MessageFate::Drop,
        _ => MessageFate::Deliver,
    });
    let mut stream = subscribe(&world, &[group(1)]);
    assert_eq!(world.frames(&mut stream).0.len(), 1);
    world.advance_ms(14_999);
    assert_eq!(world.frames(&mut stream).1, None);
    world.advance_ms(15_001);
    let ended = world.frames(&mut stream).1;
    assert_eq!(ended.map(|status| status.code), Some(Code::Unavailable));
}

// API-281
#[test]
fn opening_a_stream_fails_with_unavailable_if_the_shard_does_not_respond() {
    let world = World::new(4);
    world.on_message(|_| MessageFate::Drop);
    let backend = world.client();
    let request = conclave_proto::xmtp::backend::v1::SubscribeStaticRequest {
        topics: vec![topic_query(&group_topic(&group(1)), 0)],
    };
    let message = bytes::Bytes::from(prost::Message::encode_to_vec(&request));
    let opened = world.start(async move {
        let path = "/xmtp.backend.v1.SubscriptionService/SubscribeStatic";
        backend
            .open_server_stream(
                path,
                message.clone(),
                message.len(),
                &conclave_topiclog::CallContext::operator(),
            )
            .await
            .err()
    });
    world.settle();
    assert!(opened.take().is_none());
    world.advance_ms(10_000);
    let status = opened.take().expect("answered").expect("refused");
    assert_eq!(status.code, Code::Unavailable);
    assert_eq!(
        (0..4).map(|shard| world.open_stream_count(shard)).sum::<usize>(),
        0
    );
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Publish(usize, u8),
    Read(usize),
    Open,
    Sleep(u32),
    Crash(u32),
    CrashKeepingStreams(u32),
    Step(usize),
    Faults(u8),
}

fn events() -> impl Strategy<Value = Event> {
    prop_oneof![
        10 => (0usize..5, 1u8..40).prop_map(|(group, count)| Event::Publish(group, count)),
        5 => (0usize..4).prop_map(Event::Read),
        2 => Just(Event::Open),
        1 => (0u32..4).prop_map(Event::Sleep),
        1 => (0u32..4).prop_map(Event::Crash),
        1 => (0u32..4).prop_map(Event::CrashKeepingStreams),
        6 => (1usize..60).prop_map(Event::Step),
        1 => any::<u8>().prop_map(Event::Faults),
    ]
}

/// A stream and the frames it has delivered.
struct Watcher {
    stream: StreamSession<Worker>,
    frames: Vec<conclave_proto::xmtp::backend::v1::SubscribeStaticResponse>,
    is_over: bool,
}

impl Watcher {
    fn drain_frames(&mut self) {
        while let Some(next) = poll_once(&mut self.stream) {
            match next {
                Some(Ok(frame)) => self
                    .frames
                    .push(prost::Message::decode(&frame[..]).expect("a frame")),
                Some(Err(status)) => {
                    // Only a lost shard connection may end the stream.
                    assert_eq!(status.code, Code::Unavailable, "{status}");
                    self.is_over = true;
                }
                None => break,
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    // API-254, API-201
    #[test]
    fn stream_delivers_a_gapless_prefix_of_each_topic_under_faults_and_eventually_catches_up(
        seed in any::<u64>(),
        shards in prop_oneof![Just(1u32), Just(4u32)],
        small_frames in any::<bool>(),
        script in proptest::collection::vec(events(), 1..60),
    ) {
        let mut configuration = Configuration { shard_count: shards, ..Configuration::default() };
        if small_frames {
            configuration.limits.max_envelope_bytes = 500;
            configuration.limits.max_response_bytes = 1_000;
            // Responses to large publishes exceed this limit, but the test ignores their results.
        }
        let world = World::with_seed(configuration, seed);
        let groups: Vec<GroupId> = (0..5).map(|n| group_on_shard(&world, n % shards, n)).collect();
        let topics = || groups.iter().map(|group| topic_query(&group_topic(group), 0)).collect();
        let mut watchers: Vec<Watcher> = Vec::new();
        for (n, event) in script.into_iter().enumerate() {
            match event {
                Event::Publish(g, count) => {
                    let envelopes =
                        (0..count).map(|m| message(&groups[g], &format!("{n} {m}"))).collect();
                    drop(world.start(publish(&world.client(), envelopes)));
                }
                Event::Read(w) => {
                    if let Some(watcher) = watchers.get_mut(w) {
                        watcher.drain_frames();
                    }
                }
                Event::Open if watchers.len() < 4 => {
                    if let Some(Ok(stream)) = world.try_subscribe(topics()) {
                        watchers.push(Watcher { stream, frames: Vec::new(), is_over: false });
                    }
                }
                Event::Open => {}
                Event::Sleep(shard) => world.hibernate(ObjectName::Shard(shard % shards)),
                Event::Crash(shard) => world.crash(ObjectName::Shard(shard % shards)),
                Event::CrashKeepingStreams(shard) => {
                    world.crash_keeping_streams(ObjectName::Shard(shard % shards));
                }
                Event::Step(steps) => world.step(steps),
                Event::Faults(0) => world.clear_faults(),
                Event::Faults(kind) => {
                    let mut count = u32::from(kind);
                    world.on_message(move |message| {
                        count = count.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                        match (is_push(message), (count >> 16) % 6) {
                            (true, 0) => MessageFate::Drop,
                            (true, 1) => MessageFate::Duplicate,
                            (true, 2) => MessageFate::Overtake,
                            _ => MessageFate::Deliver,
                        }
                    });
                }
            }
        }
        // Once faults stop, a publish on every topic brings every open stream up to date.
        world.clear_faults();
        world.settle();
        for shard in (0..shards).filter(|_| seed % 2 == 0) {
            world.hibernate(ObjectName::Shard(shard));
        }
        for group in &groups {
            world.publish_text(group, "last");
        }
        let mut expected: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
        for group in &groups {
            let topic = group_topic(group);
            let mut cursor = 0;
            loop {
                let page = world.query(vec![topic_query(&topic, cursor)], 3).expect("a page");
                let ids = stored_ids(&page.envelopes);
                let Some(last) = ids.last() else { break };
                cursor = *last;
                expected.entry(topic.clone()).or_default().extend(ids);
            }
        }
        for watcher in &mut watchers {
            for _ in 0..2_000 {
                let before = watcher.frames.len();
                world.settle();
                watcher.drain_frames();
                if watcher.frames.len() == before {
                    break;
                }
            }
            let shown = delivered_ids(&watcher.frames);
            for (topic, ids) in &shown {
                prop_assert_eq!(&expected[topic][..ids.len()], &ids[..]);
            }
            prop_assert!(watcher.is_over || shown == expected, "a stream that lives shows everything");
        }
    }
}
