//! Tests the cost of catching up on many topics (messages and SQL statements), and the frame sizes.

use std::{cell::RefCell, collections::BTreeMap, ops::Range, rc::Rc};

use conclave_proto::{
    conclave::internal::v1::from_shard::Message,
    xmtp::backend::v1::{SubscribeResponse, TopicQuery, subscribe_response::Response},
};
use conclave_topiclog::platform::ObjectName;

use super::{
    client::*,
    subscribe::delivered_ids,
    world::{MessageFate, World},
};

/// Publishes one message per number in `messages` to each of `topics` topics. Returns their sequence ids by
/// topic.
fn fill(world: &World, topics: u32, messages: Range<u32>) -> BTreeMap<Vec<u8>, Vec<u64>> {
    let of_topic = |n| {
        messages
            .clone()
            .map(move |text| message(&group(n), &text.to_string()))
    };
    let envelopes: Vec<_> = (0..topics).flat_map(of_topic).collect();
    let mut stored: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for batch in envelopes.chunks(500) {
        for meta in world.publish(batch.to_vec()).expect("stored") {
            let topic = meta.topic.as_ref().expect("a topic").topic.to_vec();
            stored.entry(topic).or_default().push(meta_id(&meta));
        }
    }
    stored
}

fn queries_from_start(topics: u32) -> Vec<TopicQuery> {
    (0..topics)
        .map(|n| topic_query(&group_topic(&group(n)), 0))
        .collect()
}

/// Records the number of topic heads or envelopes in each response from a shard.
fn record_response_sizes(world: &World) -> Rc<RefCell<Vec<usize>>> {
    let responses = Rc::new(RefCell::new(Vec::new()));
    let recorded = Rc::clone(&responses);
    world.on_message(move |response| {
        recorded.borrow_mut().push(match &response.message {
            Some(Message::Registered(registered)) => registered.heads.len(),
            Some(Message::Page(page)) => page.runs.iter().map(|run| run.envelopes.len()).sum(),
            _ => 0,
        });
        MessageFate::Deliver
    });
    responses
}

// API-254
#[test]
fn catch_up_needs_only_a_few_shard_responses_and_statements_per_thousand_rows() {
    // `each` is the number of envelopes per topic. `responses_max` covers responses to both registrations and
    // reads.
    for (shards, topics, each, responses_max) in [
        (4, 1_000, 1, 8),
        (16, 1_000, 1, 32),
        (1, 5_000, 1, 8),
        (4, 24, 130, 12),
    ] {
        let world = World::new(shards);
        let stored = fill(&world, topics, 0..each);
        let mut stream = world.open_duplex();
        let responses = record_response_sizes(&world);
        let calls = world.total_call_count();
        let statements = world.statement_count();
        stream.update(1, queries_from_start(topics), &[]);
        assert_eq!(delivered_ids(&stream.frames(&world).0), stored);
        let responses = responses.take().len();
        let statements = world.statement_count() - statements;
        assert!(
            responses <= responses_max && statements <= 2 * responses,
            "{topics} topics on {shards} shards: {responses} answers, {statements} statements"
        );
        assert_eq!(world.total_call_count(), calls);
    }
}

#[test]
fn a_catch_up_pauses_after_a_limited_number_of_rows() {
    for (shards, topics, each) in [(1, 4_000, 1), (4, 4_000, 1), (1, 40, 100)] {
        let world = World::new(shards);
        let stored = fill(&world, topics, 0..each);
        let mut stream = world.open_duplex();
        let responses = record_response_sizes(&world);
        world.set_min_delay_ms(1);
        stream.update(1, queries_from_start(topics), &[]);
        let mut frames = Vec::new();
        for _ in 0..12 {
            frames.extend(stream.frames(&world).0);
            let rows: usize = responses.take().iter().sum();
            assert!(rows <= 3_072, "{rows} rows without a pause");
            world.advance_ms(1);
        }
        assert_eq!(delivered_ids(&frames), stored);
    }
}

// API-252, API-254
#[test]
fn stream_loses_no_topics_if_a_shard_restarts_between_registration_batches() {
    let world = World::new(1);
    let mut stream = world.open_duplex();
    stream.frames(&world);
    world.set_min_delay_ms(1);
    stream.update(1, queries_from_start(5_000), &[]);
    assert_eq!(stream.frames(&world).0, [], "Applied waits for the last part");
    world.hibernate(ObjectName::Shard(0));
    world.advance_ms(10);
    assert_eq!(stream.frames(&world).0.len(), 1);

    // The first publish makes the stream register its topics again, in batches. The test then changes topics
    // in the last batch before that batch is sent.
    world.hibernate(ObjectName::Shard(0));
    let say = |n| (group_topic(&group(n)), vec![world.publish_text(&group(n), "new")]);
    let stored = BTreeMap::from([say(0), say(4_999)]);
    stream.update(2, Vec::new(), &[say(4_998).0]);
    world.advance_ms(10);
    let (frames, ended) = stream.frames(&world);
    assert_eq!((delivered_ids(&frames), ended), (stored, None));
}

// API-254
#[test]
fn frames_contain_at_most_128_envelopes_during_catch_up_and_live_delivery() {
    let counts = |frames: Vec<SubscribeResponse>| -> Vec<usize> {
        let count = |frame: SubscribeResponse| match frame.response {
            Some(Response::Messages(messages)) => Some(messages.envelopes.len()),
            _ => None,
        };
        frames.into_iter().filter_map(count).collect()
    };
    for (topics, each) in [(1, 129), (129, 1)] {
        let world = World::new(1);
        fill(&world, topics, 0..each);
        let mut stream = world.open_duplex();
        stream.update(1, queries_from_start(topics), &[]);
        assert_eq!(counts(stream.frames(&world).0), [128, 1]);
        fill(&world, topics, each..2 * each);
        assert_eq!(counts(stream.frames(&world).0), [128, 1]);
    }
}
