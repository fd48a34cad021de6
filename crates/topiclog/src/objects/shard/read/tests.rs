//! Tests that the frequent queries use indexes, so that they stay fast as the tables grow.

use conclave_proto::conclave::internal::v1::to_shard::Read;
use conclave_sql::native::Database;

use super::*;
use crate::objects::{
    migration,
    shard::{rows::envelope_rows, schema},
};

fn database() -> Database {
    let database = Database::in_memory().expect("a database");
    migration::migrate(&database, &schema::SCHEMA).expect("the schema");
    database
}

/// Returns SQLite's query plan, one line per step.
fn plan(database: &Database, statement: &str, parameters: &[Value]) -> Vec<String> {
    let explained = format!("EXPLAIN QUERY PLAN {statement}");
    let rows = database.query(&explained, parameters).expect("a plan");
    rows.iter()
        .map(|row| row.text(3).expect("a step").to_owned())
        .collect()
}

fn fill(database: &Database, topics: u32, envelopes: u32) {
    database
        .transaction(|| {
            database.execute(
                "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) \
                 INSERT INTO topic (id, topic) SELECT i, unhex(printf('00%032x', i)) FROM n",
                &[topics.into()],
            )?;
            database.execute(
                "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2) \
                 INSERT INTO envelope SELECT i, 1 + i % ?1, unhex(printf('%064x', i)), \
                 unhex('0000000000000001'), unhex('0000000000000000'), 0, 0, x'07', NULL, NULL, NULL FROM n",
                &[topics.into(), envelopes.into()],
            )
        })
        .unwrap_or_else(|error: SqlError| panic!("{error}"));
}

fn topic(n: u32) -> Bytes {
    let mut bytes = vec![0; 17];
    bytes[13..].copy_from_slice(&n.to_be_bytes());
    bytes.into()
}

#[test]
fn every_hot_path_query_uses_an_index() {
    let database = database();
    for size in [0, 1_000] {
        if size > 0 {
            fill(&database, 50, size);
            database.execute("ANALYZE", &[]).expect("analysed");
        }
        let list = || Value::from("[]");
        let some = |n: u32| Value::from(n);
        let blob = || Value::from(vec![0_u8; 17]);
        for (statement, parameters, seeks) in [
            (PAGE, vec![list(), some(1)], 2),
            (PAGE_CONCATENATED, vec![list(), some(1)], 2),
            (PAGE_SIZE, vec![list(), some(1), some(1)], 2),
            (PAGE_TOTAL, vec![list(), some(1)], 2),
            (NEWEST, vec![list()], 3),
            (NEWEST_FULL, vec![list()], 3),
            (NEWEST_BYTES, vec![list()], 3),
            (
                stream_history_reads::CANDIDATES,
                vec![list(), some(1), some(1)],
                3,
            ),
            (stream_history_reads::CHOSEN, vec![list()], 1),
            (stream_history_reads::CHOSEN_CONCATENATED, vec![list()], 1),
            (HEADS, vec![list()], 2),
            (PREVIOUS, vec![some(1), some(1)], 1),
            (envelope_rows::FIND, vec![blob(), blob()], 2),
            (envelope_rows::FIND_EACH, vec![list()], 2),
        ] {
            for bare in ["LIMIT ?", "= ?", "< ?", "> ?"] {
                let without_filters = statement.replace("running <= ?", "");
                assert!(
                    !without_filters.contains(bare),
                    "compiled on every call: {statement}"
                );
            }
            let steps = plan(&database, statement, &parameters);
            let scans: Vec<&String> = steps
                .iter()
                .filter(|step| {
                    step.contains("SCAN") && !step.contains("asked") && !step.contains("(subquery")
                })
                .collect();
            assert!(scans.is_empty(), "{statement}\n{steps:#?}");
            assert!(
                !steps.iter().any(|step| step.contains("TEMP B-TREE")),
                "{statement}\n{steps:#?}"
            );
            let searches = steps
                .iter()
                .filter(|step| step.contains("USING") && step.starts_with("SEARCH"))
                .count();
            assert_eq!(searches, seeks, "{statement}\n{steps:#?}");
        }
    }
}

// API-240
#[test]
fn read_page_and_read_heads_are_correct_for_small_and_large_tables() {
    for (topics, envelopes) in [(3, 30), (300, 30_000)] {
        let database = database();
        fill(&database, topics, envelopes);
        let positions = vec![
            TopicPosition {
                topic: topic(1),
                after: 0,
            },
            TopicPosition {
                topic: topic(2),
                after: 5,
            },
            TopicPosition {
                topic: topic(topics + 1),
                after: 0,
            },
        ];
        let bounds = PageBounds {
            limit: 7,
            max_bytes: 1_000,
        };
        let page = read_page(&database, &positions, bounds).expect("a page");
        assert_eq!(page.envelopes.len(), 7);
        assert!(page.has_more && !page.cut_by_bytes);
        let heads = read_heads(&database, &[topic(1), topic(topics + 1)]).expect("heads");
        assert_eq!(heads, [u64::from(envelopes), 0]);
    }
}

// API-283
#[test]
fn read_page_stops_before_the_envelope_that_would_exceed_the_byte_limit() {
    let database = database();
    fill(&database, 1, 10);
    let positions = [TopicPosition {
        topic: topic(1),
        after: 0,
    }];
    let read = |limit, max_bytes| {
        let bounds = PageBounds { limit, max_bytes };
        let page = read_page(&database, &positions, bounds).expect("a page");
        (page.envelopes.len(), page.has_more, page.cut_by_bytes)
    };
    assert_eq!(read(10, 10), (10, false, false));
    assert_eq!(read(9, 10), (9, true, false));
    assert_eq!(read(10, 9), (9, false, true));
    assert_eq!(read(5, 4), (4, true, true));
    assert_eq!(read(5, 0), (0, true, true));
}

// API-283
#[test]
fn an_oversized_page_is_rejected_with_the_exact_size_of_its_envelopes() {
    let database = database();
    fill(&database, 1, 10);
    let positions = [TopicPosition {
        topic: topic(1),
        after: 0,
    }];
    let read = |limit, max_bytes| {
        let page =
            read_page_unless_oversized(&database, &positions, PageBounds { limit, max_bytes }).expect("read");
        page.map(|page| (page.envelopes.len(), page.has_more))
    };
    assert_eq!(read(5, 5), Ok((5, true)));
    assert_eq!(read(5, 4), Err(OversizedReadRejection { bytes: 5, count: 5 }));
    assert_eq!(read(99, 0), Err(OversizedReadRejection { bytes: 10, count: 10 }));
}

// API-240
#[test]
fn reads_handle_more_topics_than_fit_in_one_sql_statement() {
    let database = database();
    fill(&database, 20_000, 20_000);
    let topics: Vec<Bytes> = (1..=20_000).map(topic).collect();
    let positions: Vec<TopicPosition> = topics
        .iter()
        .map(|topic| TopicPosition {
            topic: topic.clone(),
            after: 0,
        })
        .collect();
    let bounds = |limit| PageBounds {
        limit,
        max_bytes: 1_000_000,
    };
    for (limit, length, has_more) in [
        (20_000, 20_000, false),
        (19_999, 19_999, true),
        (9_000, 9_000, true),
    ] {
        let page = read_page(&database, &positions, bounds(limit)).expect("a page");
        assert_eq!((page.envelopes.len(), page.has_more), (length, has_more));
    }
    let page_of_exactly_one_statement = read_page(&database, &positions, bounds(8_192)).expect("a page");
    assert!(page_of_exactly_one_statement.has_more);
    assert!(
        read_heads(&database, &topics)
            .expect("heads")
            .iter()
            .all(|head| *head > 0)
    );
    assert_eq!(
        read_newest(&database, &topics, true, 20_000)
            .expect("read")
            .map(|found| found.len()),
        Ok(20_000)
    );
    assert_eq!(
        read_newest(&database, &topics, true, 19_999),
        Ok(Err(OversizedReadRejection {
            bytes: 20_000,
            count: 0
        }))
    );
}

// API-222
#[test]
fn batch_envelope_lookup_matches_individual_lookups() {
    let database = database();
    fill(&database, 3, 30);
    let hash = |n: u32| {
        let mut bytes = [0; 32];
        bytes[28..].copy_from_slice(&n.to_be_bytes());
        bytes
    };
    let hashes: Vec<[u8; 32]> = (0..40).map(hash).collect();
    let topics: Vec<Bytes> = (0..5).map(topic).collect();
    let keys: Vec<(&[u8], &[u8])> = topics
        .iter()
        .flat_map(|topic| hashes.iter().map(|hash| (&topic[..], &hash[..])))
        .collect();
    let one_by_one: Vec<envelope_rows::LookupResult> = keys
        .iter()
        .map(|(topic, hash)| envelope_rows::find(&database, topic, hash).expect("found or not"))
        .collect();
    let is_stored =
        |found: &&envelope_rows::LookupResult| matches!(found, envelope_rows::LookupResult::Stored(_));
    assert_eq!(one_by_one.iter().filter(is_stored).count(), 30);
    for count in [0, 1, keys.len()] {
        let found = envelope_rows::find_each(&database, &keys[..count]).expect("found or not");
        assert_eq!(found, one_by_one[..count]);
    }
}

// API-240
#[test]
fn a_concatenated_page_read_matches_a_row_by_row_read() {
    let database = database();
    let bodies: Vec<Vec<u8>> = vec![
        vec![0; 300],
        (0..=255).collect(),
        "\u{10348}'%\0\n".as_bytes().to_vec(),
        vec![0xff],
        vec![0xc3, 0x28, 0, 0xed, 0xa0, 0x80],
        vec![7; 100_000],
    ];
    fill(&database, 3, 1);
    for (index, body) in (1_u32..).zip(&bodies) {
        database
            .execute(
                "INSERT INTO envelope VALUES (?1, 1 + ?1 % 2, ?2, ?3, ?4, ?1 % 2, 0, ?5, NULL, NULL, NULL)",
                &[
                    (index * 1_000_003).into(),
                    vec![u8::try_from(index).expect("small"); 32].into(),
                    vec![0x80; 8].into(),
                    vec![0; 8].into(),
                    body.clone().into(),
                ],
            )
            .expect("stored");
    }
    let asked: Vec<TopicPosition> = (0..4)
        .map(|n| TopicPosition {
            topic: topic(n),
            after: 0,
        })
        .collect();
    let list = || Value::from(positions_to_json(&asked));
    let held = bodies.len() as u64 + 1;
    for count in 1..=held + 1 {
        let parameters = [list(), Value::integer(count).expect("a count")];
        let joined = database
            .query_blob(PAGE_CONCATENATED, &parameters)
            .expect("a value");
        let joined = concatenated_rows::split_rows(joined, &asked).expect("a page");
        assert_eq!(
            joined,
            to_envelopes(database.query(PAGE, &parameters).expect("rows"), &asked).expect("a page")
        );
        assert_eq!(joined.len() as u64, count.min(held));
    }
}

// API-254
#[test]
fn a_multi_topic_history_read_matches_reading_each_topic_separately() {
    let database = database();
    fill(&database, 40, 4_000);
    // Topics 0 and 41 do not exist. Every other topic has 100 one-byte envelopes.
    for (after, max_envelopes, max_topic_bytes, max_bytes, reached) in [
        (0, 3, 999, 9_999, 42),
        (0, 128, 999, 9_999, 21),
        (0, 100, 999, 9_999, 21),
        (0, 63, 999, 9_999, 32),
        (0, 9, 4, 10, 4),
        (0, 9, 0, 9_999, 42),
        (3_980, 1, 999, 9_999, 42),
        (u64::MAX, 1, 999, 9_999, 42),
    ] {
        let positions = (0..42)
            .map(|n| TopicPosition {
                topic: topic(n),
                after,
            })
            .collect();
        let request = Read {
            id: 1,
            positions,
            max_envelopes,
            max_topic_bytes,
            max_bytes,
            ..Read::default()
        };
        let runs = stream_history_reads::read(&database, &request).expect("runs");
        assert_eq!(runs.len(), reached);
        for (run, position) in runs.into_iter().zip(request.positions) {
            let bounds = PageBounds {
                limit: max_envelopes,
                max_bytes: max_topic_bytes.max(1),
            };
            let page = read_page(&database, &[position], bounds).expect("a page");
            assert_eq!(run.envelopes, page.envelopes);
            assert_eq!(run.has_more, page.has_more || page.cut_by_bytes);
        }
    }
}

// API-254
#[test]
fn a_history_read_too_large_for_one_sql_value_falls_back_to_reading_rows() {
    let database = database();
    fill(&database, 3, 3);
    database
        .execute("UPDATE envelope SET body = zeroblob(1000000)", &[])
        .expect("updated");
    let positions = (1..=3)
        .map(|n| TopicPosition {
            topic: topic(n),
            after: 0,
        })
        .collect();
    let request = Read {
        id: 1,
        positions,
        max_envelopes: 9,
        max_topic_bytes: 9,
        max_bytes: 1 << 20,
        ..Read::default()
    };
    let runs = stream_history_reads::read(&database, &request).expect("runs");
    let envelopes: Vec<_> = runs.into_iter().flat_map(|run| run.envelopes).collect();
    let bounds = PageBounds {
        limit: 2,
        max_bytes: u64::MAX,
    };
    assert_eq!(
        envelopes,
        read_page(&database, &request.positions, bounds)
            .expect("a page")
            .envelopes
    );
}
