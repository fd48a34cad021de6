//! Tests that a read loads each row only once, even if it needs more memory than it initially acquired.

use std::ops::Range;

use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::{
    QueryNewestRequest, QueryRequest, Topic,
    query_service::{Query, QueryNewest},
};
use conclave_topiclog::platform::ObjectName;

use super::{
    archive::{SHARD, assert_archived_after, world_with},
    budgets::api_key_context,
    client::*,
    world::{CallFate, World},
};

/// Publishes one envelope to a topic on `shard` for each value in `fills`, with a payload of `bytes` copies
/// of that value. Returns the topic.
fn fill(world: &World, shard: u32, fills: Range<u8>, bytes: usize) -> Vec<u8> {
    let group = group_on_shard(world, shard, 0);
    let envelopes = fills.map(|fill| typed_message(&group, APPLICATION, &vec![fill; bytes]));
    world.publish(envelopes.collect()).expect("stored");
    group_topic(&group)
}

fn page_request(topics: &[Vec<u8>], limit: u32) -> QueryRequest {
    let queries = topics.iter().map(|topic| topic_query(topic, 0)).collect();
    QueryRequest { queries, limit }
}

/// Runs `read` and returns the number of bytes that it loaded from SQLite.
fn bytes_loaded_by(world: &World, read: impl FnOnce()) -> usize {
    let before = world.loaded_bytes();
    read();
    world.loaded_bytes() - before
}

// API-240
#[test]
fn concurrent_queries_load_no_more_bytes_each_than_a_single_query() {
    let loads_in_percent = [(1, 60), (1, 100), (4, 15)].map(|(shards, count)| {
        let world = World::new(shards);
        let topics = Vec::from_iter((0..shards).map(|shard| fill(&world, shard, 0..count, 10_000)));
        let backend = world.client();
        let read = || call::<Query>(&backend, &page_request(&topics, 100), api_key_context("alice"));
        let expected = world.run(read()).expect("a page");
        let alone = bytes_loaded_by(&world, || assert!(world.run(read()).is_ok()));
        let together = bytes_loaded_by(&world, || {
            world.on_method("page", CallFate::HoldResponse);
            let pages = [(); 4].map(|()| world.start(read()));
            world.settle();
            world.clear_faults();
            world.release_responses();
            world.settle();
            assert!(pages.iter().all(|page| page.take() == Some(Ok(expected.clone()))));
        });
        (100 * together).div_ceil(4 * alone)
    });
    assert_eq!(loads_in_percent, [100; 3]);
}

// API-240, API-283
#[test]
fn query_retried_with_more_memory_repeats_only_the_rejected_call_and_loads_bodies_once() {
    let world = world_with(true, |configuration| configuration.shard_count = 4);
    let topics = [fill(&world, 0, 0..1, 20_000), fill(&world, 1, 0..1, 900_000)];
    assert_archived_after(&world, 2);
    world.bucket().requests.set(0);
    let backend = world.client();
    let mut held = backend.memory_lease(&api_key_context("alice"));
    held.resize(held.available_units() / 2);

    let page = world.run(call::<Query>(
        &backend,
        &page_request(&topics, 9),
        api_key_context("alice"),
    ));
    assert_eq!(page.expect("a page").envelopes.len(), 2);
    let request = QueryNewestRequest {
        topics: topics.map(|topic| Topic { topic: topic.into() }).into(),
        include_full_envelope: true,
    };
    let newest = world.run(call::<QueryNewest>(&backend, &request, api_key_context("alice")));
    assert_eq!(newest.expect("results").results.len(), 2);

    let calls = |method| [0, 1].map(|shard| world.call_count(ObjectName::Shard(shard), method));
    assert_eq!(
        (calls("page"), calls("newest"), world.bucket().requests.get()),
        ([1, 2], [1, 2], 4)
    );
}

// API-283
#[test]
fn query_over_the_response_size_limit_fails_after_one_call_without_loading_bodies() {
    let world = world_with(false, |configuration| {
        configuration.limits.max_response_bytes = 80_000;
    });
    // A shard reads a long list of topics in batches, and the first batch alone would fit in a response.
    let topics = Vec::from_iter((0..40).map(|n| group_topic(&group(n))));
    let envelopes = [0, 39].map(|n| typed_message(&group(n), APPLICATION, &vec![7; 50_000]));
    world.publish(envelopes.into()).expect("stored");
    let loaded = bytes_loaded_by(&world, || {
        let rejection = world
            .call::<Query>(&page_request(&topics, 2))
            .expect_err("too long");
        assert_eq!((rejection.code, rejection.details.len()), (Code::OutOfRange, 0));
    });
    assert_eq!((world.call_count(SHARD, "page"), loaded), (1, 0));
}

// API-240
#[test]
fn query_returns_a_complete_page_if_the_page_grows_before_the_retry_with_more_memory() {
    let world = World::new(1);
    let topics = [fill(&world, 0, 0..1, 100_000)];
    let backend = world.client();
    let mut held = backend.memory_lease(&api_key_context("alice"));
    held.resize(held.available_units() / 2);
    world.on_method("page", CallFate::HoldResponse);
    let page = world.start(call::<Query>(
        &backend,
        &page_request(&topics, 9),
        api_key_context("alice"),
    ));
    world.settle();
    fill(&world, 0, 1..3, 100_000);
    world.clear_faults();
    world.release_responses();
    world.settle();
    let page = page.take().expect("an answer").expect("a page");
    assert_eq!((page.envelopes.len(), world.call_count(SHARD, "page")), (3, 3));
}

// API-240
#[test]
fn query_reserves_no_memory_for_shards_that_contribute_nothing_to_the_requested_page() {
    let world = World::new(8);
    let topics = Vec::from_iter((0..8).map(|shard| fill(&world, shard, 0..2, 25_000)));
    let backend = world.client();
    let mut held = backend.memory_lease(&api_key_context("alice"));
    held.resize(held.available_units() - 300_000);
    let page = world.start(call::<Query>(
        &backend,
        &page_request(&topics, 3),
        api_key_context("alice"),
    ));
    world.advance_ms(6_000);
    let page = page.take().expect("an answer").expect("a page");
    let has_more = page
        .continuation
        .is_some_and(|continuation| continuation.has_more);
    assert_eq!((page.envelopes.len(), has_more), (3, true));
}
