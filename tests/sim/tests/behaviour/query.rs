//! Tests the Query and QueryNewest RPCs (section 4 of the backend API contract).

use std::collections::{BTreeMap, BTreeSet};

use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::TopicQuery;
use conclave_topiclog::{Configuration, platform::ObjectName};
use proptest::prelude::*;

use super::{
    client::*,
    world::{CallFate, World},
};

const SHARD_COUNTS: [u32; 2] = [1, 4];

fn has_more(page: &conclave_proto::xmtp::backend::v1::QueryResponse) -> bool {
    page.continuation.as_ref().expect("a continuation").has_more
}

/// Publishes `messages` messages to each of `groups` groups in round-robin order, and returns their ids by
/// topic.
fn fill(world: &World, groups: u32, messages: u32) -> BTreeMap<Vec<u8>, Vec<u64>> {
    let mut ids_by_topic: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
    for n in 0..messages {
        for g in 0..groups {
            let id = world.publish_text(&group(g), &format!("{n}"));
            ids_by_topic.entry(group_topic(&group(g))).or_default().push(id);
        }
    }
    ids_by_topic
}

// API-240
#[test]
fn query_returns_envelopes_after_the_cursor_and_sets_has_more_accurately() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let topic = group_topic(&group(0));
        let ids = fill(&world, 1, 5)[&topic].clone();
        for (cursor, limit, expected, more) in [
            (0, 5, &ids[..], false),
            (0, 4, &ids[..4], true),
            (ids[1], 3, &ids[2..], false),
            (ids[1], 2, &ids[2..4], true),
            (ids[4], 1, &[], false),
            (i64::MAX as u64, 1, &[], false),
            ((1 << 53) + 1, 1, &[], false),
        ] {
            let page = world
                .query(vec![topic_query(&topic, cursor)], limit)
                .expect("a page");
            assert_eq!(
                (&stored_ids(&page.envelopes)[..], has_more(&page)),
                (expected, more)
            );
        }
    }
}

// API-241
#[test]
fn query_limit_uses_the_default_for_zero_and_is_capped_at_the_maximum() {
    for shards in SHARD_COUNTS {
        let mut configuration = Configuration {
            shard_count: shards,
            ..Configuration::default()
        };
        configuration.limits.default_query_limit = 2;
        configuration.limits.max_query_limit = 3;
        let world = World::with_configuration(configuration);
        fill(&world, 2, 4);
        let queries: Vec<TopicQuery> = (0..2).map(|g| topic_query(&group_topic(&group(g)), 0)).collect();
        for (limit, length) in [(0, 2), (1, 1), (3, 3), (4, 3), (u32::MAX, 3)] {
            let page = world.query(queries.clone(), limit).expect("a page");
            assert_eq!((page.envelopes.len(), has_more(&page)), (length, true));
        }
    }
}

// API-242
#[test]
fn query_reads_a_repeated_topic_from_its_lowest_cursor() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let topic = group_topic(&group(0));
        let ids = fill(&world, 1, 4)[&topic].clone();
        let queries = vec![
            topic_query(&topic, ids[2]),
            topic_query(&topic, ids[0]),
            topic_query(&topic, ids[1]),
        ];
        let page = world.query(queries, 10).expect("a page");
        assert_eq!(stored_ids(&page.envelopes), ids[1..]);
    }
}

// API-243, API-281
#[test]
fn queries_reject_invalid_topics_invalid_cursors_and_too_many_topics() {
    let mut configuration = Configuration {
        shard_count: 4,
        ..Configuration::default()
    };
    configuration.limits.max_query_topics = 2;
    configuration.limits.max_newest_full_topics = 1;
    configuration.limits.max_newest_metadata_topics = 2;
    let world = World::with_configuration(configuration);
    let good = group_topic(&group(0));
    let key_package = [&[3][..], &[1; 32]].concat();
    let cursor_too_great = topic_query(&good, i64::MAX as u64 + 1);
    let absent = TopicQuery {
        topic: None,
        cursor: None,
    };
    for queries in [
        vec![topic_query(&key_package, 0)],
        vec![topic_query(&good, 0), topic_query(&[9; 17], 0)],
        vec![topic_query(&good[..16], 0)],
        vec![cursor_too_great],
        vec![absent],
        vec![topic_query(&good, 0); 3],
    ] {
        assert_eq!(
            world.query(queries, 1).expect_err("refused").code,
            Code::InvalidArgument
        );
    }
    for (topics, full) in [
        (vec![good.clone(); 2], true),
        (vec![good.clone(); 3], false),
        (vec![vec![]], false),
        (vec![vec![7; 33]], false),
    ] {
        assert_eq!(
            world.newest(&topics, full).expect_err("refused").code,
            Code::InvalidArgument
        );
    }
    assert!(
        world
            .newest(&[key_package], false)
            .expect("allowed")
            .results
            .is_empty()
    );
}

#[test]
fn query_without_topics_returns_an_empty_page() {
    for shards in SHARD_COUNTS {
        let page = World::new(shards).query(vec![], 5).expect("a page");
        assert!(page.envelopes.is_empty() && !has_more(&page));
    }
}

// API-244, API-245
#[test]
fn query_newest_returns_the_latest_envelope_of_each_distinct_non_empty_topic() {
    for shards in SHARD_COUNTS {
        let world = World::new(shards);
        let ids = fill(&world, 5, 3);
        let mut topics: Vec<Vec<u8>> = (0..7).map(|g| group_topic(&group(g))).collect();
        topics.push(topics[0].clone());
        for full in [false, true] {
            let results = world.newest(&topics, full).expect("an answer").results;
            let found: BTreeMap<Vec<u8>, u64> = results
                .iter()
                .map(|result| {
                    let meta = result.meta.as_ref().expect("metadata");
                    assert_eq!(meta.topic, result.topic);
                    assert_eq!(result.envelope.is_some(), full);
                    (
                        result.topic.clone().expect("a topic").topic.to_vec(),
                        meta_id(meta),
                    )
                })
                .collect();
            let expected: BTreeMap<Vec<u8>, u64> = ids
                .iter()
                .map(|(topic, ids)| (topic.clone(), *ids.last().expect("an id")))
                .collect();
            assert_eq!(results.len(), 5, "one result per distinct topic");
            assert_eq!(found, expected);
        }
    }
}

// API-282, API-283
#[test]
fn query_fails_with_out_of_range_if_its_response_would_exceed_the_size_limit() {
    for shards in SHARD_COUNTS {
        let mut configuration = Configuration {
            shard_count: shards,
            ..Configuration::default()
        };
        configuration.limits.max_envelope_bytes = 1_000;
        configuration.limits.max_response_bytes = 3_000;
        let world = World::with_configuration(configuration);
        let groups: Vec<_> = (0..4).map(|n| group_on_shard(&world, n % shards, n)).collect();
        for group in &groups {
            world
                .publish(vec![typed_message(group, APPLICATION, &[7; 700])])
                .expect("published");
        }
        let queries: Vec<TopicQuery> = groups
            .iter()
            .map(|group| topic_query(&group_topic(group), 0))
            .collect();
        assert_eq!(
            world.query(queries.clone(), 0).expect_err("too long").code,
            Code::OutOfRange
        );
        let page = world.query(queries.clone(), 3).expect("three fit");
        assert_eq!((page.envelopes.len(), has_more(&page)), (3, true));
        let topics: Vec<Vec<u8>> = groups.iter().map(group_topic).collect();
        assert_eq!(
            world.newest(&topics, true).expect_err("too long").code,
            Code::OutOfRange
        );
        assert_eq!(
            world.newest(&topics, false).expect("metadata fits").results.len(),
            4
        );
        assert_eq!(
            world.newest(&topics[..2], true).expect("two fit").results.len(),
            2
        );
    }
}

#[test]
fn a_query_calls_each_involved_shard_once() {
    let world = World::new(4);
    let queries: Vec<TopicQuery> = (0..12)
        .map(|n| topic_query(&group_topic(&group_on_shard(&world, n % 3, n)), 0))
        .collect();
    world.query(queries.clone(), 10).expect("a page");
    let before = world.total_call_count();
    world.query(queries, 10).expect("a page");
    assert_eq!(world.total_call_count() - before, 3);
}

// API-281
#[test]
fn query_fails_with_unavailable_if_a_shard_is_unreachable() {
    let world = World::new(4);
    world.publish_text(&group(0), "x");
    world.on_call(|to, _| {
        if to == ObjectName::Shard(2) {
            CallFate::LoseResponse
        } else {
            CallFate::Respond
        }
    });
    let queries = (0..20).map(|g| topic_query(&group_topic(&group(g)), 0)).collect();
    assert_eq!(
        world.query(queries, 10).expect_err("unreachable").code,
        Code::Unavailable
    );
}

/// Generates a query: a list of topics (some of them empty), a cursor position in each, and a limit.
fn query_strategy() -> impl Strategy<Value = (Vec<(u32, usize, u64)>, u32)> {
    (
        proptest::collection::vec((0u32..8, 0usize..8, 0u64..3), 1..12),
        1u32..12,
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    // API-240, API-242, API-201
    #[test]
    fn paging_to_the_end_reads_every_envelope_once_and_in_order(
        shards in prop_oneof![Just(1u32), Just(4u32)],
        script in proptest::collection::vec(0u32..6, 0..40),
        (asked, limit) in query_strategy(),
    ) {
        let world = World::new(shards);
        let mut model: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
        for (n, g) in script.iter().enumerate() {
            let id = world.publish_text(&group(*g), &n.to_string());
            model.entry(group_topic(&group(*g))).or_default().push(id);
        }
        let mut cursors: BTreeMap<Vec<u8>, u64> = BTreeMap::new();
        let mut queries = Vec::new();
        for (g, index, offset) in asked {
            let topic = group_topic(&group(g));
            let cursor = model.get(&topic).and_then(|ids| ids.get(index)).map_or(0, |id| id + offset);
            queries.push(topic_query(&topic, cursor));
            let lowest = cursors.entry(topic).or_insert(cursor);
            *lowest = cursor.min(*lowest);
        }
        loop {
            let eligible = |topic: &Vec<u8>, cursor: u64| -> Vec<u64> {
                model.get(topic).into_iter().flatten().copied().filter(|id| *id > cursor).collect()
            };
            let total: usize = cursors.iter().map(|(topic, cursor)| eligible(topic, *cursor).len()).sum();
            let page = world.query(queries.clone(), limit).expect("a page");
            prop_assert_eq!(page.envelopes.len(), total.min(limit as usize));
            prop_assert_eq!(has_more(&page), total > limit as usize);
            let mut by_topic: BTreeMap<Vec<u8>, Vec<u64>> = BTreeMap::new();
            for stored in &page.envelopes {
                let meta = stored.meta.as_ref().expect("metadata");
                by_topic.entry(meta.topic.clone().expect("a topic").topic.to_vec()).or_default().push(meta_id(meta));
            }
            for (topic, ids) in &by_topic {
                prop_assert_eq!(&eligible(topic, cursors[topic])[..ids.len()], &ids[..]);
            }
            let distinct: BTreeSet<u64> = stored_ids(&page.envelopes).into_iter().collect();
            prop_assert_eq!(distinct.len(), page.envelopes.len());
            if !has_more(&page) {
                break;
            }
            for (topic, ids) in by_topic {
                cursors.insert(topic, *ids.last().expect("an id"));
            }
            queries = cursors.iter().map(|(topic, cursor)| topic_query(topic, *cursor)).collect();
        }
    }
}
