//! Tests how the Durable Objects respond to calls from a newer Worker, and how they handle data from an older
//! version.

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_proto::conclave::internal::v1::{NewEnvelope, StoreRequest};
use conclave_sql::Row;
use conclave_topiclog::{
    messages::call_result,
    objects::host::FINISH_AFTER_MS,
    platform::{ObjectName, Platform as _},
};
use prost::Message as _;

use super::{
    client::*,
    conditions::{envelope, store},
    world::{CallFate, World},
};

/// An encoded protobuf field that this version does not know: field number 1,000 with the value 1.
const LATER_FIELD: [u8; 3] = [0xc0, 0x3e, 1];

fn expect_rejection(world: &World, object: ObjectName, method: &'static str, request: Vec<u8>) -> Status {
    let worker = world.worker();
    let encoded = world.run(async move { worker.call(object, method, request, 10_000).await });
    let result = call_result::decode(encoded.expect("an answer")).result;
    result.expect_err("refused")
}

#[test]
fn every_object_returns_unavailable_for_an_unknown_method_or_field() {
    let world = World::new(4);
    for (object, known) in [
        (ObjectName::Shard(0), "newest"),
        (ObjectName::Sequencer, "allocate"),
        (ObjectName::Dispatcher, "hand_over"),
        (ObjectName::Files, "find"),
        (ObjectName::Archive { shard: 0, volume: 0 }, "list"),
    ] {
        for (method, request) in [("later", &[][..]), (known, &LATER_FIELD)] {
            let code = expect_rejection(&world, object, method, request.to_vec()).code;
            assert_eq!(code, Code::Unavailable, "{object} {method}");
        }
        let command = expect_rejection(&world, object, "operator/later", b"{}\n".to_vec()).code;
        assert_eq!(command, Code::Unavailable, "{object}");
    }
}

#[test]
fn shard_returns_unavailable_and_stores_nothing_if_a_request_has_unknown_fields_or_values() {
    let world = World::new(1);
    let topic = Bytes::from(group_topic(&group(1)).to_vec());
    let known = envelope(&topic, "one");
    let mut nested = Vec::new();
    let later = [known.encode_to_vec(), LATER_FIELD.to_vec()].concat();
    prost::encoding::bytes::encode(1, &later, &mut nested);
    assert_eq!(
        expect_rejection(&world, ObjectName::Shard(0), "store", nested).code,
        Code::Unavailable
    );
    for (retention, callers) in [(99, vec![]), (0, vec!["later:one".to_owned()])] {
        let request = StoreRequest {
            envelopes: vec![NewEnvelope {
                retention,
                ..known.clone()
            }],
            callers,
            ..Default::default()
        };
        assert_eq!(
            store(&world, &request).expect_err("refused").code,
            Code::Unavailable
        );
    }
    assert!(world.read_all(&group_topic(&group(1))).is_empty());
}

fn all_rows(world: &World, object: ObjectName) -> Vec<Vec<Row>> {
    let tables = world.run_sql(object, "SELECT name FROM sqlite_master WHERE type = 'table'");
    let names = tables.iter().map(|table| table.text(0).expect("a name"));
    names
        .map(|name| world.run_sql(object, &format!("SELECT * FROM {name}")))
        .collect()
}

#[test]
fn every_object_rejects_the_data_of_an_unpublished_build_and_leaves_it_unchanged() {
    // The last schema version of each object before the first published release.
    for (object, method, version) in [
        (ObjectName::Shard(0), "newest", 6),
        (ObjectName::Sequencer, "allocate", 1),
        (ObjectName::Dispatcher, "hand_over", 2),
        (ObjectName::Files, "find", 3),
        (ObjectName::Archive { shard: 0, volume: 0 }, "list", 1),
    ] {
        let world = World::new(4);
        // The object creates its tables even if it rejects the call.
        expect_rejection(&world, object, method, LATER_FIELD.to_vec());
        world.run_sql(object, "DELETE FROM migration");
        world.run_sql(object, &format!("INSERT INTO migration VALUES ({version})"));
        let before = all_rows(&world, object);

        let Status { code, message, .. } = expect_rejection(&world, object, method, Vec::new());
        assert_eq!(code, Code::Unavailable, "{object}");
        assert!(
            message.contains(&format!("schema version {version},")),
            "{object}: {message}"
        );
        assert_eq!(all_rows(&world, object), before, "{object}");
    }
}

#[test]
fn restore_completes_when_a_shard_is_upgraded_between_the_check_and_start_steps() {
    let world = World::new(2);
    let shard = ObjectName::Shard(1);
    let group = group_on_shard(&world, 1, 0);
    let kept = world.publish_text(&group, "kept");
    let backup = world.back_up();
    world.on_call(move |object, method| {
        if object == shard && method.ends_with("restore-start") {
            CallFate::LoseRequest
        } else {
            CallFate::Respond
        }
    });
    world.restore(&backup).expect_err("interrupted");
    // Downgrade the shard to the schema of release 0.7.0, as if that release had run the restore's check
    // step.
    for statement in [
        "ALTER TABLE retention DROP COLUMN after_seq",
        "ALTER TABLE retention DROP COLUMN earliest_ns",
        "ALTER TABLE retention DROP COLUMN scans",
        "ALTER TABLE archive DROP COLUMN search_volume",
        "ALTER TABLE archive DROP COLUMN search_after",
        "ALTER TABLE topic DROP COLUMN is_erased",
        "DELETE FROM migration WHERE version > 7",
    ] {
        world.run_sql(shard, statement);
    }
    world.clear_faults();
    world.advance_ms(2 * FINISH_AFTER_MS);
    assert_eq!(stored_ids(&world.read_all(&group_topic(&group))), [kept]);
}
