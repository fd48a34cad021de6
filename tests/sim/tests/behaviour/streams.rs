//! Tests the SubscribeStatic RPC (section 5 of the backend API contract).

use std::collections::BTreeMap;

use conclave_grpc_web::{Code, Status};
use conclave_proto::xmtp::backend::v1::{
    SubscribeStaticResponse, TopicQuery,
    subscribe_static_response::{Response, Started},
};
use conclave_topiclog::{
    Configuration, StreamSession, configuration::OUTPUT_BYTES_MAX, platform::ObjectName,
};

use super::{
    client::*,
    world::{Worker, World},
};

const SHARD_COUNTS: [u32; 2] = [1, 4];

fn started_frame(frame: &SubscribeStaticResponse) -> &Started {
    match frame.response.as_ref().expect("a response") {
        Response::Started(started) => started,
        other => panic!("{other:?} came before Started"),
    }
}

/// Collects the sequence ids in `frames` by topic, in delivery order.
pub(crate) fn delivered_ids(frames: &[SubscribeStaticResponse]) -> BTreeMap<Vec<u8>, Vec<u64>> {
    let mut ids: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
    for frame in frames {
        if let Some(Response::Messages(messages)) = &frame.response {
            for stored in &messages.envelopes {
                let meta = stored.meta.as_ref().expect("metadata");
                let topic = meta.topic.clone().expect("a topic").topic.to_vec();
                ids.entry(topic).or_default().push(meta_id(meta));
            }
        }
    }
    ids
}

fn open(world: &World, topics: Vec<TopicQuery>) -> (StreamSession<Worker>, Vec<SubscribeStaticResponse>) {
    let mut stream = world.subscribe(topics).expect("a stream");
    let (frames, ended) = world.frames(&mut stream);
    assert_eq!(ended, None);
    (stream, frames)
}

fn queries_from_start(groups: &[GroupId]) -> Vec<TopicQuery> {
    groups
        .iter()
        .map(|group| topic_query(&group_topic(group), 0))
        .collect()
}

fn groups_across_shards(world: &World, count: u32) -> Vec<GroupId> {
    (0..count)
        .map(|n| group_on_shard(world, n % world.configuration().shard_count, n))
        .collect()
}

// API-260
#[test]
fn started_frame_reports_the_head_of_every_topic_in_request_order() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 6);
        let heads: Vec<u64> = groups
            .iter()
            .map(|group| {
                if group[3] == 4 {
                    0
                } else {
                    world.publish_text(group, "x")
                }
            })
            .collect();
        let (stream, frames) = open(&world, queries_from_start(&groups));
        let started = started_frame(&frames[0]);
        assert_eq!(started.keepalive_interval_ms, 30_000);
        let targets: Vec<(Vec<u8>, u64)> = started
            .targets
            .iter()
            .map(|target| {
                (
                    target.topic.clone().expect("a topic").topic.to_vec(),
                    target.through_sequence_id,
                )
            })
            .collect();
        let expected: Vec<_> = groups.iter().map(group_topic).zip(heads).collect();
        assert_eq!(targets, expected);
        assert_eq!(
            stream.router_instance(),
            Some(&world.status().router_instance_id[..])
        );
    }
}

// API-260, API-281
#[test]
fn subscribe_static_rejects_an_empty_duplicated_oversized_or_invalid_topic_list() {
    let mut configuration = super::world::with_shards(16);
    configuration.limits.max_static_topics = 3;
    let world = World::with_configuration(configuration);
    let topic = |n| topic_query(&group_topic(&group(n)), 0);
    for topics in [
        vec![],
        vec![topic(1), topic(2), topic(1)],
        (0..4).map(topic).collect(),
        vec![topic_query(&[0; 3], 0)],
        vec![topic_query(&group_topic(&group(1)), u64::MAX)],
    ] {
        assert_eq!(
            world.subscribe(topics).expect_err("refused").code,
            Code::InvalidArgument
        );
    }
}

// API-254
#[test]
fn stream_delivers_history_and_live_envelopes_exactly_once_and_in_order() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 5);
        let mut expected: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
        for n in 0..40 {
            let group = &groups[n % 4];
            expected
                .entry(group_topic(group))
                .or_default()
                .push(world.publish_text(group, &n.to_string()));
        }
        let (mut stream, mut frames) = open(&world, queries_from_start(&groups));
        assert_eq!(delivered_ids(&frames), expected);
        for n in 40..80 {
            let group = &groups[n % 5];
            expected
                .entry(group_topic(group))
                .or_default()
                .push(world.publish_text(group, &n.to_string()));
            if n % 3 == 0 {
                frames.extend(world.frames(&mut stream).0);
            }
        }
        frames.extend(world.frames(&mut stream).0);
        assert_eq!(delivered_ids(&frames), expected);
    }
}

// API-254
#[test]
fn stream_delivers_only_envelopes_after_each_topics_cursor() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 2);
        let ids: Vec<u64> = (0..6)
            .map(|n| world.publish_text(&groups[n % 2], &n.to_string()))
            .collect();
        let topics = vec![
            topic_query(&group_topic(&groups[0]), ids[2]),
            topic_query(&group_topic(&groups[1]), ids[5] + 1_000),
        ];
        let (mut stream, mut frames) = open(&world, topics);
        let late = [
            world.publish_text(&groups[0], "late"),
            world.publish_text(&groups[1], "late"),
        ];
        frames.extend(world.frames(&mut stream).0);
        let delivered = delivered_ids(&frames);
        assert_eq!(delivered[&group_topic(&groups[0])], [ids[4], late[0]]);
        assert_eq!(
            delivered.get(&group_topic(&groups[1])),
            None,
            "the cursor lies above it"
        );
    }
}

// API-254
#[test]
fn stream_delivers_a_complete_history_that_spans_many_frames() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let mut expected = Vec::new();
        for n in 0..30u8 {
            let envelopes = (0..20u8)
                .map(|m| typed_message(&group, APPLICATION, &[n, m].repeat(15_000)))
                .collect();
            expected.extend(ids(&world.publish(envelopes).expect("published")));
        }
        let (_stream, frames) = open(&world, queries_from_start(&[group]));
        assert!(frames.len() > 5);
        assert_eq!(delivered_ids(&frames)[&group_topic(&group)], expected);
    }
}

// API-261
#[test]
fn catch_up_interleaves_topics_so_a_long_history_does_not_starve_short_ones() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 6);
        let say_300 = |group, first: u32| {
            let messages = (first..first + 300).map(|n| message(group, &n.to_string()));
            world.publish(messages.collect()).expect("published");
        };
        for first in (0..1_500).step_by(300) {
            say_300(&groups[0], first);
        }
        for group in &groups[1..] {
            say_300(group, 0);
        }
        let mut configuration = (*world.configuration()).clone();
        // Topics take turns to send their history. Make frames small enough that each turn fills a whole
        // frame.
        configuration.limits.max_envelope_bytes = 4_000;
        configuration.limits.max_response_bytes = 16_000;
        world.redeploy(configuration);
        let (_stream, frames) = open(&world, queries_from_start(&groups));
        // Count the frames that each topic appears in. No unfinished topic may be more than one frame ahead
        // of another.
        let totals = delivered_ids(&frames);
        assert_eq!(totals.values().map(Vec::len).sum::<usize>(), 3_000);
        let mut got: BTreeMap<Vec<u8>, (usize, usize)> = BTreeMap::new();
        for frame in &frames {
            for (topic, ids) in delivered_ids(std::slice::from_ref(frame)) {
                let entry = got.entry(topic).or_default();
                *entry = (entry.0 + 1, entry.1 + ids.len());
            }
            let unfinished: Vec<usize> = totals
                .iter()
                .map(|(topic, all)| (got.get(topic).copied().unwrap_or_default(), all.len()))
                .filter(|((_, envelopes), all)| envelopes < all)
                .map(|((frames, _), _)| frames)
                .collect();
            let least = unfinished.iter().min();
            let most = unfinished.iter().max();
            assert!(most.unwrap_or(&0) <= &(least.unwrap_or(&0) + 1), "{got:?}");
        }
    }
}

// API-255
#[test]
fn stream_sends_a_keepalive_only_after_a_full_interval_without_frames() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let (mut stream, _) = open(&world, queries_from_start(&[group]));
        let mut kinds = |milliseconds| -> Vec<&'static str> {
            world.advance_ms(milliseconds);
            let (frames, ended) = world.frames(&mut stream);
            assert_eq!(ended, None);
            let kind = |frame: &SubscribeStaticResponse| match frame.response {
                Some(Response::Keepalive(_)) => "keepalive",
                Some(Response::Messages(_)) => "messages",
                _ => "other",
            };
            frames.iter().map(kind).collect()
        };
        assert!(kinds(29_999).is_empty());
        assert_eq!(kinds(1), ["keepalive"]);
        assert!(kinds(20_000).is_empty());
        world.publish_text(&group, "x");
        assert_eq!(kinds(0), ["messages"]);
        assert!(kinds(29_999).is_empty());
        assert_eq!(kinds(1), ["keepalive"]);
        assert_eq!(kinds(30_000), ["keepalive"]);
    }
}

// API-259
#[test]
fn idle_stream_stays_open_without_calling_or_waking_its_shard() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let (mut stream, _) = open(&world, queries_from_start(&[group]));
        world.hibernate(ObjectName::Shard(0));
        let calls = world.total_call_count();
        for _ in 0..100 {
            world.advance_ms(60_000);
            assert_eq!(world.frames(&mut stream).1, None);
        }
        assert_eq!(world.total_call_count(), calls);
        assert!(!world.is_awake(ObjectName::Shard(0)));
    }
}

#[test]
fn dropping_a_stream_immediately_closes_all_of_its_shard_connections() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 4);
        let (stream, _) = open(&world, queries_from_start(&groups));
        assert_eq!(
            (0..shards)
                .map(|shard| world.open_stream_count(shard))
                .sum::<usize>(),
            shards as usize
        );
        drop(stream);
        assert_eq!(
            (0..shards)
                .map(|shard| world.open_stream_count(shard))
                .sum::<usize>(),
            0
        );
        world.publish_text(&groups[0], "x");
    }
}

// API-281
#[test]
fn stream_delivers_queued_frames_and_then_fails_with_unavailable_if_a_shard_crashes() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 4);
        let (mut stream, _) = open(&world, queries_from_start(&groups));
        let id = world.publish_text(&groups[0], "x");
        world.settle();
        world.crash(ObjectName::Shard(shards - 1));
        let (frames, ended) = world.frames(&mut stream);
        assert_eq!(delivered_ids(&frames)[&group_topic(&groups[0])], [id]);
        assert_eq!(ended.map(|status| status.code), Some(Code::Unavailable));
        assert_eq!(poll_once(&mut stream), Some(None));
        assert_eq!(
            (0..shards)
                .map(|shard| world.open_stream_count(shard))
                .sum::<usize>(),
            0
        );
    }
}

// API-281
#[test]
fn unread_stream_fails_with_resource_exhausted_without_affecting_other_streams() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let (mut idle, _) = open(&world, queries_from_start(&[group]));
        let (mut busy, _) = open(&world, queries_from_start(&[group]));
        let mut seen = 0;
        for n in 0..12u8 {
            world
                .publish(vec![typed_message(&group, APPLICATION, &vec![n; 1_000_000])])
                .expect("published");
            seen += delivered_ids(&world.frames(&mut busy).0)
                .values()
                .map(Vec::len)
                .sum::<usize>();
        }
        assert_eq!(seen, 12);
        let (frames, ended) = world.frames(&mut idle);
        assert_eq!(ended.map(|status| status.code), Some(Code::ResourceExhausted));
        let bytes: usize = frames.iter().map(prost::Message::encoded_len).sum();
        assert!(bytes <= OUTPUT_BYTES_MAX + 1_000);
    }
}

// API-282
#[test]
fn stream_frames_stay_within_the_size_limit_without_splitting_envelopes() {
    let mut configuration = Configuration {
        shard_count: 4,
        ..Configuration::default()
    };
    configuration.limits.max_envelope_bytes = 2_000;
    configuration.limits.max_response_bytes = 2_500;
    let world = World::with_configuration(configuration);
    let groups = groups_across_shards(&world, 3);
    for n in 0..60usize {
        let body = vec![7; 1 + n * 30];
        world
            .publish(vec![typed_message(&groups[n % 3], APPLICATION, &body)])
            .expect("published");
    }
    let (mut stream, mut frames) = open(&world, queries_from_start(&groups));
    for n in 0..60usize {
        let body = vec![8; 1 + n * 30];
        world
            .publish(vec![typed_message(&groups[n % 3], APPLICATION, &body)])
            .expect("published");
    }
    frames.extend(world.frames(&mut stream).0);
    assert!(
        frames
            .iter()
            .all(|frame| prost::Message::encoded_len(frame) <= 2_500)
    );
    assert_eq!(delivered_ids(&frames).values().map(Vec::len).sum::<usize>(), 120);
}

#[test]
fn stream_fails_with_deadline_exceeded_at_the_clients_deadline() {
    let world = World::new(1);
    let backend = world.client();
    let topics = queries_from_start(&[group(1)]);
    let request = conclave_proto::xmtp::backend::v1::SubscribeStaticRequest { topics };
    let message = bytes::Bytes::from(prost::Message::encode_to_vec(&request));
    let mut stream = world
        .run(async move {
            let context = conclave_topiclog::CallContext {
                deadline_ms: Some(5_000),
                ..conclave_topiclog::CallContext::operator()
            };
            let path = "/xmtp.backend.v1.SubscriptionService/SubscribeStatic";
            backend
                .open_server_stream(path, message.clone(), message.len(), &context)
                .await
        })
        .expect("a stream");
    assert_eq!(world.frames(&mut stream).0.len(), 1);
    world.advance_ms(5_000);
    let ended = world.frames(&mut stream).1;
    assert_eq!(
        ended.map(|status: Status| status.code),
        Some(Code::DeadlineExceeded)
    );
}
