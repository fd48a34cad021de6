//! Tests the `Subscribe` stream (contract section 5) with one shard and with several.

use std::collections::BTreeMap;

use conclave_grpc_web::Code;
use conclave_proto::{
    conclave::internal::v1::from_shard::Message,
    xmtp::backend::v1::{
        Ping, Pong, SubscribeResponse, TopicQuery, subscribe_request::Request, subscribe_response::Response,
    },
};
use conclave_topiclog::{Configuration, platform::ObjectName};

use super::{
    client::*,
    world::{MessageFate, World},
};

const SHARD_COUNTS: [u32; 2] = [1, 4];

/// Collects the sequence ids in `frames` by topic, in delivery order.
pub(crate) fn delivered_ids(frames: &[SubscribeResponse]) -> BTreeMap<Vec<u8>, Vec<u64>> {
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

/// The id of an acknowledged update, and each topic that it added with the topic's target sequence id.
type Acknowledgement = (u64, Vec<(Vec<u8>, u64)>);

/// Returns the update acknowledgements (`Applied` responses) in `frames`.
fn acknowledgements(frames: &[SubscribeResponse]) -> Vec<Acknowledgement> {
    let applied = frames.iter().filter_map(|frame| match &frame.response {
        Some(Response::Applied(applied)) => Some(applied),
        _ => None,
    });
    applied
        .map(|applied| {
            let targets = applied.added_targets.iter().map(|target| {
                let topic = target.topic.clone().expect("a topic").topic.to_vec();
                (topic, target.through_sequence_id)
            });
            (applied.id, targets.collect())
        })
        .collect()
}

fn pings(frames: &[SubscribeResponse]) -> Vec<u64> {
    let pings = frames.iter().filter_map(|frame| match &frame.response {
        Some(Response::Ping(ping)) => Some(ping.nonce),
        _ => None,
    });
    pings.collect()
}

fn queries_from_start(groups: &[GroupId]) -> Vec<TopicQuery> {
    let queries = groups.iter().map(|group| topic_query(&group_topic(group), 0));
    queries.collect()
}

fn groups_across_shards(world: &World, count: u32) -> Vec<GroupId> {
    (0..count)
        .map(|n| group_on_shard(world, n % world.configuration().shard_count, n))
        .collect()
}

/// Subscribes to `groups` from the start and waits for the acknowledgement.
pub(crate) fn subscribed_stream(world: &World, groups: &[GroupId]) -> Duplex {
    let mut stream = world.open_duplex();
    stream.update(1, queries_from_start(groups), &[]);
    let (frames, ended) = stream.frames(world);
    assert_eq!((acknowledgements(&frames).len(), ended), (1, None));
    stream
}

// API-250
#[test]
fn stream_sends_started_before_any_request_and_reports_its_router_instance() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let mut stream = world.open_duplex();
        let instance = stream.stream.router_instance().map(str::to_owned);
        assert_eq!(instance, Some(world.status().router_instance_id));
        let (frames, ended) = stream.frames(&world);
        assert!(
            matches!(&frames[..], [SubscribeResponse { response: Some(Response::Started(started)) }]
                if started.keepalive_interval_ms == 30_000)
        );
        assert_eq!(ended, None);
        let open = (0..shards)
            .map(|shard| world.open_stream_count(shard))
            .sum::<usize>();
        assert_eq!(open, 0, "no topic, no shard");
    }
}

// API-252, API-253, API-254
#[test]
fn topics_can_be_added_to_and_removed_from_an_open_stream() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 6);
        let first: Vec<u64> = groups
            .iter()
            .map(|group| world.publish_text(group, "first"))
            .collect();
        let mut stream = world.open_duplex();
        stream.update(1, queries_from_start(&groups[..3]), &[]);
        stream.update(2, queries_from_start(&groups[2..5]), &[group_topic(&groups[0])]);
        let (frames, ended) = stream.frames(&world);
        assert_eq!(ended, None);
        let targets = |range: std::ops::Range<usize>| -> Vec<(Vec<u8>, u64)> {
            range.map(|n| (group_topic(&groups[n]), first[n])).collect()
        };
        assert_eq!(
            acknowledgements(&frames),
            [(1, targets(0..3)), (2, targets(3..5))]
        );
        let late: Vec<u64> = groups
            .iter()
            .map(|group| world.publish_text(group, "late"))
            .collect();
        let (more, _) = stream.frames(&world);
        let shown = delivered_ids(&more);
        assert_eq!(shown.get(&group_topic(&groups[0])), None, "removed");
        assert_eq!(shown.get(&group_topic(&groups[5])), None, "never added");
        for n in 1..5 {
            assert_eq!(shown[&group_topic(&groups[n])], [late[n]]);
        }
        // A topic that is added again starts from the new cursor.
        stream.update(7, vec![topic_query(&group_topic(&groups[0]), first[0])], &[]);
        let (again, _) = stream.frames(&world);
        assert_eq!(
            acknowledgements(&again),
            [(7, vec![(group_topic(&groups[0]), late[0])])]
        );
        assert_eq!(delivered_ids(&again)[&group_topic(&groups[0])], [late[0]]);
    }
}

// API-254
#[test]
fn stream_delivers_each_envelope_once_despite_lost_pushes_and_shard_hibernation() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = groups_across_shards(&world, 4);
        let mut stream = subscribed_stream(&world, &groups);
        let mut count = 0;
        world.on_message(move |message| {
            let is_push = matches!(message.message, Some(Message::Push(_)));
            count += u32::from(is_push);
            if is_push && count % 3 == 0 {
                MessageFate::Drop
            } else {
                MessageFate::Deliver
            }
        });
        let mut expected = BTreeMap::<Vec<u8>, Vec<u64>>::new();
        let mut frames = Vec::new();
        for n in 0..60usize {
            let group = &groups[n % 4];
            let id = world.publish_text(group, &n.to_string());
            expected.entry(group_topic(group)).or_default().push(id);
            if n % 7 == 6 {
                (0..shards).for_each(|shard| world.hibernate(ObjectName::Shard(shard)));
            }
            if n % 5 == 4 {
                frames.extend(stream.frames(&world).0);
            }
        }
        world.clear_faults();
        for group in &groups {
            let id = world.publish_text(group, "last");
            expected.entry(group_topic(group)).or_default().push(id);
        }
        frames.extend(stream.frames(&world).0);
        assert_eq!(delivered_ids(&frames), expected);
    }
}

// API-252, API-254
#[test]
fn adding_a_topic_after_shard_hibernation_keeps_the_existing_subscriptions() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let groups = [group_on_shard(&world, 0, 1), group_on_shard(&world, 0, 2)];
        let mut stream = subscribed_stream(&world, &groups[..1]);
        world.hibernate(ObjectName::Shard(0));
        stream.update(2, queries_from_start(&groups[1..]), &[]);
        let (frames, _) = stream.frames(&world);
        assert_eq!(
            acknowledgements(&frames),
            [(2, vec![(group_topic(&groups[1]), 0)])]
        );
        let id = world.publish_text(&groups[0], "x");
        assert_eq!(
            delivered_ids(&stream.frames(&world).0)[&group_topic(&groups[0])],
            [id]
        );
    }
}

// API-255, API-256, API-257
#[test]
fn idle_stream_is_pinged_and_times_out_without_a_pong() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let mut stream = subscribed_stream(&world, &groups_across_shards(&world, 2));
        for _ in 0..50 {
            world.advance_ms(30_000);
            let (frames, ended) = stream.frames(&world);
            assert_eq!((pings(&frames).len(), frames.len(), ended), (1, 1, None));
            stream.send(Request::Pong(Pong {
                nonce: pings(&frames)[0],
            }));
        }
        world.advance_ms(30_000);
        assert_eq!(pings(&stream.frames(&world).0).len(), 1);
        stream.send(Request::Ping(Ping { nonce: 5 }));
        let (frames, _) = stream.frames(&world);
        assert!(matches!(&frames[0].response, Some(Response::Pong(pong)) if pong.nonce == 5));
        world.advance_ms(89_999);
        let (frames, ended) = stream.frames(&world);
        assert_eq!((frames.len(), ended), (0, None), "no second Ping");
        world.advance_ms(1);
        let (_, ended) = stream.frames(&world);
        let code = ended.and_then(Result::err).map(|status| status.code);
        assert_eq!(code, Some(Code::DeadlineExceeded));
        let open = (0..shards)
            .map(|shard| world.open_stream_count(shard))
            .sum::<usize>();
        assert_eq!(open, 0);
    }
}

// API-259
#[test]
fn idle_stream_stays_open_without_calling_or_waking_its_shards() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let mut stream = subscribed_stream(&world, &groups_across_shards(&world, 4));
        (0..shards).for_each(|shard| world.hibernate(ObjectName::Shard(shard)));
        let calls = world.total_call_count();
        for _ in 0..100 {
            world.advance_ms(30_000);
            let (frames, ended) = stream.frames(&world);
            assert_eq!(ended, None);
            for nonce in pings(&frames) {
                stream.send(Request::Pong(Pong { nonce }));
            }
        }
        assert_eq!(world.total_call_count(), calls);
        assert!((0..shards).all(|shard| !world.is_awake(ObjectName::Shard(shard))));
    }
}

// API-259
#[test]
fn half_closed_stream_acknowledges_the_pending_update_and_ends_with_ok() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let mut stream = world.open_duplex();
        stream.update(1, queries_from_start(&groups_across_shards(&world, 3)), &[]);
        stream.requests.end();
        let (frames, ended) = stream.frames(&world);
        assert_eq!((acknowledgements(&frames).len(), ended), (1, Some(Ok(()))));
        let open = (0..shards)
            .map(|shard| world.open_stream_count(shard))
            .sum::<usize>();
        assert_eq!(open, 0);
    }
}

// API-251, API-281
#[test]
fn invalid_update_fails_its_stream_without_affecting_other_streams() {
    let world = World::new(4);
    let groups = groups_across_shards(&world, 2);
    let mut other = subscribed_stream(&world, &groups);
    let mut stream = subscribed_stream(&world, &groups);
    stream.update(1, Vec::new(), &[]);
    let (_, ended) = stream.frames(&world);
    let code = ended.and_then(Result::err).map(|status| status.code);
    assert_eq!(code, Some(Code::InvalidArgument));
    stream.update(9, Vec::new(), &[]);
    assert_eq!(
        stream.frames(&world).1,
        Some(Ok(())),
        "nothing comes after the status"
    );
    let id = world.publish_text(&groups[0], "x");
    assert_eq!(
        delivered_ids(&other.frames(&world).0)[&group_topic(&groups[0])],
        [id]
    );
}

// API-281
#[test]
fn stream_fails_with_unavailable_when_a_shard_crashes_or_is_unreachable() {
    let world = World::new(4);
    let groups = groups_across_shards(&world, 4);
    let mut stream = subscribed_stream(&world, &groups);
    world.crash(ObjectName::Shard(2));
    let (_, ended) = stream.frames(&world);
    let code = ended.and_then(Result::err).map(|status| status.code);
    assert_eq!(code, Some(Code::Unavailable));

    let mut stream = world.open_duplex();
    world.on_message(|_| MessageFate::Drop);
    stream.update(1, queries_from_start(&groups), &[]);
    world.advance_ms(30_000);
    let (frames, ended) = stream.frames(&world);
    assert!(acknowledgements(&frames).is_empty());
    let code = ended.and_then(Result::err).map(|status| status.code);
    assert_eq!(code, Some(Code::Unavailable));
}

// API-281
#[test]
fn stream_that_is_not_read_fails_with_resource_exhausted_while_others_continue() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let group = group_on_shard(&world, 0, 1);
        let mut idle = subscribed_stream(&world, &[group]);
        let mut busy = subscribed_stream(&world, &[group]);
        let mut seen = Vec::new();
        let mut expected = Vec::new();
        for n in 0..12u8 {
            let body = vec![n; 1_000_000];
            let published = world.publish(vec![typed_message(&group, APPLICATION, &body)]);
            expected.extend(ids(&published.expect("published")));
            let shown = delivered_ids(&busy.frames(&world).0);
            seen.extend(shown.into_values().flatten());
        }
        assert_eq!(seen, expected);
        let (_, ended) = idle.frames(&world);
        let code = ended.and_then(Result::err).map(|status| status.code);
        assert_eq!(code, Some(Code::ResourceExhausted));
    }
}

// API-261
#[test]
fn newly_added_topic_is_not_blocked_by_the_backlog_of_another_topic() {
    for shards in SHARD_COUNTS {
        let mut configuration = Configuration {
            shard_count: shards,
            // The output buffer is so small that history reads must wait for the client.
            stream_output_bytes_max: 100_000,
            ..Configuration::default()
        };
        // Topics take turns to send their history. Keep frames small enough that each turn fills a whole
        // frame.
        configuration.limits.max_envelope_bytes = 4_000;
        configuration.limits.max_response_bytes = 16_000;
        let world = World::with_configuration(configuration);
        let groups = groups_across_shards(&world, 2);
        for n in 0..1_500u32 {
            world.publish_text(&groups[0], &n.to_string());
        }
        let id = world.publish_text(&groups[1], "x");
        let mut stream = world.open_duplex();
        stream.update(1, queries_from_start(&groups[..1]), &[]);
        world.settle();
        stream.update(2, queries_from_start(&groups[1..]), &[]);
        let (frames, _) = stream.frames(&world);
        let index_of =
            |wanted: &dyn Fn(&SubscribeResponse) -> bool| frames.iter().position(wanted).expect("it comes");
        let acknowledged = index_of(&|frame| {
            acknowledgements(std::slice::from_ref(frame))
                .iter()
                .any(|(id, _)| *id == 2)
        });
        let shown = index_of(&|frame| {
            let ids = delivered_ids(std::slice::from_ref(frame));
            ids.get(&group_topic(&groups[1])).is_some_and(|ids| ids == &[id])
        });
        let between = frames[acknowledged..shown]
            .iter()
            .filter(|frame| !delivered_ids(std::slice::from_ref(*frame)).is_empty())
            .count();
        assert!(between <= 1, "{between} frames of the other came first");
        assert!(frames.len() - shown > 5, "and most of it comes later");
    }
}

// API-281
#[test]
fn failed_stream_discards_its_buffered_frames_if_the_client_never_reads_them() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let mut stream = world.open_duplex();
        stream.frames(&world);
        stream.update(1, vec![topic_query(&group_topic(&group(1)), 0)], &[]);
        world.settle();
        stream.update(1, vec![], &[]);
        world.settle();
        assert!(!stream.stream.is_drained(), "an acknowledgement waits");
        // Wait for the Pong timeout plus a few periodic checks.
        world.advance_ms(90_000 + 4 * 15_000);
        assert!(stream.stream.is_drained());
        let (frames, ended) = stream.frames(&world);
        let code = ended.and_then(Result::err).map(|status| status.code);
        assert_eq!((frames.len(), code), (0, Some(Code::InvalidArgument)));
    }
}
