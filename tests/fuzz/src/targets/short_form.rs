//! Fuzzes the decrypted content of short-form messages, which fuzzing the encrypted envelopes cannot reach.

use conclave_conversation::{
    binding::{HintedMessage, MessageKindHint},
    compact,
    outer_message::seal_outer_message,
    test_support::{history_versions, wire},
};
use conclave_crypto::{WIRE_VERSION, randomness::SeededRandomness};

use super::outer_message::GROUP;

/// Treats the input as the summary (compact plaintext) of a short-form message. Checks that opening the
/// message fails if it is unsigned, and returns the original plaintext if it is signed.
pub fn run(summary: &[u8]) {
    let membership = &GROUP.membership;
    let sender = GROUP.agent(1);
    let reader = GROUP.agent(2);
    let open =
        |message: HintedMessage| message.open(membership, &reader.card, &reader.key, &history_versions());
    let randomness = &mut SeededRandomness::new(0);
    let plaintext = compact::unpack(summary, membership).ok();
    let hint = plaintext
        .as_ref()
        .map_or(MessageKindHint::Other, MessageKindHint::for_plaintext);
    let unsigned = wire::unsigned_short_form(membership, 1, summary, randomness);
    let length = unsigned.len();
    assert!(open(HintedMessage::new(hint, unsigned)).is_err());

    let Some(plaintext) = plaintext else { return };
    let signed = seal_outer_message(
        &plaintext.encode(),
        membership,
        &sender.card,
        &sender.key,
        WIRE_VERSION,
        randomness,
    );
    let message = wire::hinted_message(
        signed.expect("a compact plaintext fits").encoded(),
        membership,
        sender,
    );
    assert_eq!((message.hint(), message.wire_form().len()), (hint, length));
    assert_eq!(open(message).map(|outer| outer.plaintext), Ok(plaintext));
}
