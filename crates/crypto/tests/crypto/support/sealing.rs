//! Helpers that embed a sealed body in a message from test agent A, with message id 3, and try to open it.

use super::hand_sealed::HandSealed;
use super::*;
use conclave_crypto::sealed_body::open;
use serde_json::Value;

pub(crate) const PLAINTEXT: &[u8] = b"sealed outer body";

/// Signs `body` as a message from agent A to itself, with message id 3.
pub(crate) fn message_to_a(body: &[u8]) -> SignedMessage {
    message_from_a(&[card_a().agent_id()], 3, body)
}

/// Signs `body` as a message from agent A to agents A and B, with message id 3.
pub(crate) fn message_to_a_and_b(body: &[u8]) -> SignedMessage {
    message_from_a(&[card_a().agent_id(), card_b().agent_id()], 3, body)
}

pub(crate) fn opens_for_a(message: &SignedMessage) -> bool {
    open(&card_a(), &key_a(), message).is_ok()
}

pub(crate) fn opens_for_b(message: &SignedMessage) -> bool {
    open(&card_b(), &key_b(), message).is_ok()
}

/// Returns the two-recipient test vector after applying `edit` to its JSON.
pub(crate) fn edited_body(edit: impl Fn(&mut Value)) -> Vec<u8> {
    let mut value: Value = serde_json::from_slice(SEALED_BODY_A_B).unwrap();
    edit(&mut value);
    conclave_crypto::canonical_json::encode(&value)
}

/// Returns a copy of a JSON string with its first character changed.
pub(crate) fn corrupt_string(text: &Value) -> Value {
    let text = text.as_str().unwrap();
    let first = if text.starts_with('A') { "B" } else { "A" };
    format!("{first}{}", &text[1..]).into()
}

pub(crate) fn honest_sealing(recipients: Vec<AgentCard>) -> HandSealed {
    HandSealed::honest(PLAINTEXT, recipients, card_a().agent_id(), message_id(3))
}
