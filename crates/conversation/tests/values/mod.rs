//! Tests the protocol's values: encoding, hashes, certificates and verification.

mod addresses;
mod catch_up;
mod certificates;
mod compact;
mod corruption;
mod encoding;
mod framing;
mod hashes;
mod hinted_messages;
mod invitations;
mod memberships;
mod outer_messages;
mod projections;
mod public_records;
mod records;
mod sizes;
mod topics;
mod vectors;

use conclave_conversation::test_support::history_versions;
use conclave_conversation::values::ClosedSchemaValue;
use conclave_crypto::canonical_json;
use serde_json::Value;

/// Changes a value's JSON and decodes it again. Returns `None` if decoding fails.
fn try_tamper<V: ClosedSchemaValue>(value: &V, change: impl FnOnce(&mut Value)) -> Option<V> {
    let mut json = serde_json::to_value(value).expect("JSON");
    change(&mut json);
    V::decode_with_versions(&history_versions(), &canonical_json::encode(&json)).ok()
}

/// Changes a value's JSON and decodes it again. Panics if decoding fails.
fn tamper<V: ClosedSchemaValue>(value: &V, change: impl FnOnce(&mut Value)) -> V {
    try_tamper(value, change).expect("still well formed")
}

/// Returns the value at a JSON pointer. Panics if there is none.
fn at_pointer<'a>(json: &'a mut Value, pointer: &str) -> &'a mut Value {
    json.pointer_mut(pointer)
        .unwrap_or_else(|| panic!("no member {pointer}"))
}
