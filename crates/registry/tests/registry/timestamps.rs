//! Tests the signed timestamps that the Registry issues.

use crate::{
    devices::{DANA, new_device, retire},
    support::*,
};
use conclave_crypto::{AgentId, RegistryKeys, Signature, randomness::SeededRandomness};
use conclave_grpc_web::Code;
use conclave_limits::CallerId;
use conclave_proto::conclave::registry::v1::{
    TimestampRequest, TimestampResponse, registry_service::Timestamp,
};
use conclave_registry::TIMESTAMP_AGENTS_MAX;

fn request_timestamp(registry: &TestRegistry, hash: &[u8]) -> Result<TimestampResponse, Code> {
    request_timestamp_for(registry, hash, Vec::new())
}

fn request_timestamp_for(
    registry: &TestRegistry,
    hash: &[u8],
    agent_ids: Vec<String>,
) -> Result<TimestampResponse, Code> {
    let sha256 = hash.to_vec().into();
    call::<Timestamp>(registry, &TimestampRequest { sha256, agent_ids }).map_err(|status| status.code)
}

#[test]
fn a_timestamp_signs_the_sorted_and_deduplicated_states_of_the_requested_agents() {
    let registry = registry();
    let [laptop, phone, erased] =
        [(DANA, 1), (DANA, 2), ("erik", 3)].map(|(user, key)| new_device(&registry, user, key));
    let [shop, stolen, barred] =
        [(4, "shop"), (5, "stolen"), (6, "barred")].map(|(key, name)| registered_card(&registry, key, name));
    retire(&registry, Some(DANA), &laptop, 0).unwrap();
    retire(&registry, Some("erik"), &erased, 0).unwrap();
    registry.erase_user(&"erik".parse().unwrap(), 1).unwrap();
    registry.suspend(stolen.agent_name()).unwrap();
    registry
        .suspend_caller(&CallerId::agent(barred.agent_id()))
        .unwrap();
    let by_name = registered_card(&registry, 7, "by-name");
    registry
        .suspend_caller(&CallerId::program(by_name.agent_name()))
        .unwrap();
    let suspended = r#"{"since":null,"state":"suspended"}"#;
    let retired = r#"{"since":"2026-10-21T12:00:00Z","state":"retired"}"#;
    let active = r#"{"since":null,"state":"active"}"#;
    let unknown = r#"{"since":null,"state":"unknown"}"#;
    let expected = [
        (laptop.agent_id(), retired),
        (phone.agent_id(), active),
        (erased.agent_id(), retired),
        (shop.agent_id(), active),
        (barred.agent_id(), suspended),
        (by_name.agent_id(), suspended),
        // As in a lookup, an agent whose name is suspended is indistinguishable from one that never existed.
        (stolen.agent_id(), unknown),
        (AgentId::from_bytes([7; 16]), unknown),
    ];

    let twice = expected
        .iter()
        .chain(&expected)
        .map(|(agent, _)| agent.to_string());
    let response = request_timestamp_for(&registry, &[1; 32], twice.collect()).unwrap();
    let mut fields = expected.map(|(agent, state)| format!(r#""{agent}":{state}"#));
    fields.sort();
    assert_eq!(response.states, format!("{{{}}}", fields.join(",")));
    let signed = [
        &b"conclave/registry/v1/timestamp\0"[..],
        &[1; 32],
        response.time.as_bytes(),
        response.states.as_bytes(),
    ]
    .concat();
    let signature = Signature::from_bytes(response.signature[..].try_into().unwrap()).unwrap();
    assert!(registry.signer().verify(&signed, &signature).is_ok());
}

#[test]
fn a_timestamp_request_with_too_many_or_malformed_agent_ids_is_rejected() {
    let stamp = |agent_ids| request_timestamp_for(&registry(), &[1; 32], agent_ids).map(|_| ());
    let id = AgentId::from_bytes([7; 16]).to_string();
    assert_eq!(stamp(vec![id.clone(); TIMESTAMP_AGENTS_MAX]), Ok(()));
    assert_eq!(
        stamp(vec![id; TIMESTAMP_AGENTS_MAX + 1]),
        Err(Code::InvalidArgument)
    );
    assert_eq!(stamp(vec![r#"a":{},"b"#.to_owned()]), Err(Code::InvalidArgument));
}

#[test]
fn a_timestamp_is_rounded_up_to_the_next_second_and_writes_no_rows() {
    let registry = registry();
    let written = registry.rows_written();
    assert_eq!(
        request_timestamp(&registry, &[1; 32]).unwrap().time,
        "2026-10-21T12:00:01Z"
    );
    assert_eq!(registry.rows_written(), written);
}

#[test]
fn a_timestamp_request_is_rejected_unless_the_hash_is_32_bytes() {
    for length in [0, 31, 33, 64] {
        assert_eq!(
            request_timestamp(&registry(), &vec![1; length]),
            Err(Code::InvalidArgument)
        );
    }
}

#[test]
fn a_timestamp_after_key_rotation_can_be_verified_starting_from_the_original_key() {
    let file = crate::opening::File::new("timestamp");
    let registry = file.open(None, 1).unwrap();
    registry
        .rotate_key(0, NOW_NS, &mut SeededRandomness::new(1_000))
        .unwrap();
    let response = request_timestamp(&registry, &[1; 32]).unwrap();
    let mut keys = RegistryKeys::from(registry.signer());
    assert_eq!(keys.apply_rotations(&response.rotations), Ok(true));
    let signed = [
        &b"conclave/registry/v1/timestamp\0"[..],
        &[1; 32],
        response.time.as_bytes(),
        b"{}",
    ]
    .concat();
    let signature = Signature::from_bytes(response.signature[..].try_into().unwrap()).unwrap();
    assert!(keys.newest().verify(&signed, &signature).is_ok());
}
