//! Tests the Registry's timestamps.

use crate::support::*;
use conclave_crypto::{RegistryKeys, Signature, randomness::SeededRandomness};
use conclave_grpc_web::Code;
use conclave_proto::conclave::registry::v1::{
    TimestampRequest, TimestampResponse, registry_service::Timestamp,
};

fn stamp(registry: &TestRegistry, hash: &[u8]) -> Result<TimestampResponse, Code> {
    let sha256 = hash.to_vec().into();
    call::<Timestamp>(registry, &TimestampRequest { sha256 }).map_err(|status| status.code)
}

#[test]
fn a_timestamp_names_the_next_second_and_stores_nothing() {
    let registry = registry();
    let written = registry.rows_written();
    assert_eq!(stamp(&registry, &[1; 32]).unwrap().time, "2026-10-21T12:00:01Z");
    assert_eq!(registry.rows_written(), written);
}

#[test]
fn only_32_bytes_are_signed() {
    for length in [0, 31, 33, 64] {
        assert_eq!(stamp(&registry(), &vec![1; length]), Err(Code::InvalidArgument));
    }
}

#[test]
fn after_a_rotation_the_first_key_still_leads_to_the_signer() {
    let file = crate::opening::File::new("timestamp");
    let registry = file.open(None, 1).unwrap();
    registry
        .rotate(0, NOW_NS, &mut SeededRandomness::new(1_000))
        .unwrap();
    let answer = stamp(&registry, &[1; 32]).unwrap();
    let mut keys = RegistryKeys::from(registry.signer());
    assert_eq!(keys.learn(&answer.rotations), Ok(true));
    let signed = [
        &b"conclave/registry/v1/timestamp\0"[..],
        &[1; 32],
        answer.time.as_bytes(),
    ]
    .concat();
    let signature = Signature::from_bytes(answer.signature[..].try_into().unwrap()).unwrap();
    assert!(keys.newest().verify(&signed, &signature).is_ok());
}
