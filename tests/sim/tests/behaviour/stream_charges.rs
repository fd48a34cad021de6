//! Tests how a stream is charged against its caller's rate limits: for staying open (rent), for updates and
//! catch-up reads (RATE-030 to RATE-034), and for live delivery.

use std::{ops::Range, rc::Rc};

use conclave_crypto::AgentId;
use conclave_grpc_web::Status;
use conclave_limits::rate_limited;
use conclave_proto::{
    Rpc as _,
    xmtp::backend::v1::{
        PublishRequest, QueryRequest, TopicQuery, publish_service::Publish, query_service::Query,
        subscribe_response::Response, subscription_service::Subscribe,
    },
};
use conclave_topiclog::{Backend, Configuration};

use super::{
    budgets::{api_key_context, category},
    client::*,
    world::{Worker, World},
};

fn rate_limited_world(name: &str, rates: &str) -> (World, Rc<Backend<Worker>>) {
    let mut configuration = Configuration {
        shard_count: 1,
        keepalive_interval_ms: 3_600_000,
        max_pong_wait_ms: 7_200_000,
        ..Configuration::default()
    };
    configuration.rates.set(name, rates).expect("valid rates");
    let world = World::with_configuration(configuration);
    let backend = world.client();
    (world, backend)
}

/// Opens a stream and consumes its `Started` frame.
fn open(world: &World, backend: &Rc<Backend<Worker>>) -> Result<Duplex, Status> {
    let mut context = api_key_context("app");
    context.caller.set_proven_agent(AgentId::from_bytes([1; 16]));
    let backend = Rc::clone(backend);
    let (stream, requests) =
        world.run(async move { backend.open_bidi_stream(Subscribe::PATH, &context).await })?;
    let mut duplex = Duplex { stream, requests };
    duplex.frames(world);
    Ok(duplex)
}

fn topics(numbers: Range<u32>) -> Vec<TopicQuery> {
    numbers.map(|n| topic_query(&group_topic(&group(n)), 0)).collect()
}

/// Drains the stream and returns the ids of the delivered envelopes. Asserts that the stream is still open.
fn delivered_ids(world: &World, stream: &mut Duplex) -> Vec<u64> {
    let (frames, ended) = stream.frames(world);
    assert_eq!(ended, None);
    let ids = frames.into_iter().flat_map(|frame| match frame.response {
        Some(Response::Messages(messages)) => stored_ids(&messages.envelopes),
        _ => Vec::new(),
    });
    ids.collect()
}

fn assert_rejected(world: &World, stream: &mut Duplex, category: &str, delay_ms: u64) {
    assert_eq!(
        stream.frames(world),
        (Vec::new(), Some(Err(rate_limited(category, delay_ms))))
    );
}

#[test]
fn stream_is_charged_on_open_and_every_minute_and_closes_when_rate_limited() {
    let (world, backend) = rate_limited_world("STREAM_RENT", "2/3600");
    let mut stream = open(&world, &backend).expect("a stream");
    world.advance_ms(60_000);
    assert_eq!(stream.frames(&world).1, None);
    world.advance_ms(60_000);
    assert_rejected(&world, &mut stream, "stream_rent", 1_680_000);
    assert!(open(&world, &backend).is_err());
}

#[test]
fn adding_topics_is_charged_incrementally_but_the_retry_delay_allows_for_reopening_the_stream() {
    let (world, backend) = rate_limited_world("STREAM_RENT", "3/60");
    let _other = open(&world, &backend).expect("a stream");
    let mut stream = open(&world, &backend).expect("a stream");
    stream.update(1, topics(0..1), &[]);
    stream.update(2, topics(1..1_000), &[]);
    assert_eq!(stream.frames(&world).0.len(), 2);
    stream.update(3, topics(1_000..1_001), &[]);
    assert_rejected(&world, &mut stream, "stream_rent", 60_000);
}

#[test]
fn stream_update_counts_against_the_request_rate_only_if_it_adds_a_new_topic() {
    let (world, backend) = rate_limited_world("REQUEST", "3/60");
    let mut stream = open(&world, &backend).expect("a stream");
    for (id, count) in (1..).zip([1, 2, 3, 3]) {
        stream.update(id, topics(0..count), &[]);
    }
    assert_eq!(stream.frames(&world).0.len(), 4);
    stream.update(5, topics(0..4), &[]);
    assert_rejected(&world, &mut stream, "request", 40_000);
}

// API-254
#[test]
fn rate_limited_catch_up_read_is_delayed_without_gaps_while_live_delivery_continues() {
    let (world, backend) = rate_limited_world("REQUEST", "1/40");
    let old = world.publish_text(&group(0), "old");
    let mut stream = open(&world, &backend).expect("a stream");
    stream.update(1, topics(0..2), &[]);
    assert!(delivered_ids(&world, &mut stream).is_empty());
    let behind = world.publish_text(&group(0), "behind");
    let live = world.publish_text(&group(1), "live");
    world.advance_ms(39_000);
    assert_eq!(delivered_ids(&world, &mut stream), [live]);
    world.advance_ms(1_000);
    assert_eq!(delivered_ids(&world, &mut stream), [old, behind]);
}

/// Publishes an envelope that counts as 10 KiB of transfer when delivered, and returns its id.
fn publish_large(world: &World, topic: u32, n: u32) -> u64 {
    world.publish_text(&group(topic), &format!("{n:09900}"))
}

// API-254
#[test]
fn flooded_topic_is_throttled_without_gaps_while_another_topic_stays_live() {
    let (world, backend) = rate_limited_world("TRANSFER_AGENT", "55/55");
    let mut stream = open(&world, &backend).expect("a stream");
    stream.update(1, topics(0..2), &[]);
    stream.frames(&world);
    let flood = Vec::from_iter((0..13).map(|n| publish_large(&world, 0, n)));
    let mut seen = delivered_ids(&world, &mut stream);
    assert!(seen.len() < flood.len(), "{seen:?}");
    let friend = world.publish_text(&group(1), "hello");
    assert_eq!(delivered_ids(&world, &mut stream), [friend]);
    world.advance_ms(30_000);
    seen.extend(delivered_ids(&world, &mut stream));
    assert_eq!(seen, flood);
}

#[test]
fn streams_on_one_topic_share_their_callers_transfer_rate_and_excess_streams_are_closed() {
    let (world, backend) = rate_limited_world("TRANSFER", "100/100");
    let mut streams = [(); 40].map(|()| open(&world, &backend).expect("a stream"));
    for stream in &mut streams {
        stream.update(1, topics(0..1), &[]);
        stream.frames(&world);
    }
    publish_large(&world, 0, 0);
    let outcomes = streams.each_mut().map(|stream| stream.frames(&world));
    let served = outcomes.iter().filter(|(frames, _)| !frames.is_empty()).count();
    let endings = outcomes
        .iter()
        .filter_map(|(_, ended)| ended.as_ref()?.as_ref().err());
    assert_eq!(
        served, 20,
        "ten within the live limit, and ten within that of reads"
    );
    assert_eq!(Vec::from_iter(endings.map(category)), ["transfer"; 10]);
    let mut replacement = open(&world, &backend).expect("a stream");
    replacement.update(1, topics(0..1), &[]);
    // A single 10 KiB envelope already exceeds the overdraft cap, so the other nine closed streams do not
    // increase the retry delay.
    assert_rejected(&world, &mut replacement, "transfer", 11_000);
}

#[test]
fn caller_over_its_transfer_rate_limit_can_still_publish() {
    let (world, backend) = rate_limited_world("TRANSFER", "15/15");
    let _stored = [0, 1].map(|n| publish_large(&world, 0, n));
    let query = QueryRequest {
        queries: topics(0..1),
        limit: 2,
    };
    let read = || world.run(call::<Query>(&backend, &query, api_key_context("app")));
    assert!(read().is_ok());
    assert_eq!(category(&read().expect_err("no room")), "transfer");
    let envelopes = vec![message(&group(1), "to a friend")];
    assert!(
        world
            .run(call::<Publish>(
                &backend,
                &PublishRequest { envelopes },
                api_key_context("app")
            ))
            .is_ok()
    );
}
