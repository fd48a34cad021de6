//! Wraps crafted test messages in their wire forms and envelopes.

use conclave_crypto::randomness::{Randomness, random_array};
use conclave_crypto::sealed_body::SealingMaterial;
use conclave_crypto::{EncodedSignedMessage, MessageId};

use super::{Agent, history_versions};
use crate::binding::{
    HintedMessage, MessageKindHint, OutgoingEnvelope, RetentionEpoch, TopicContent, TopicKeys,
    message_short_form,
};
use crate::membership::Membership;
use crate::values::Plaintext;

/// Encodes a message as an honest `sender` would publish it, with its hint (an unsigned label that gives the
/// message's kind). A message that the sender cannot decrypt is encoded in packed form with
/// [`MessageKindHint::Other`].
pub fn hinted_message(
    signed: &EncodedSignedMessage,
    membership: &Membership,
    sender: &Agent,
) -> HintedMessage {
    let honest = || {
        let verified = signed.verify(&sender.card, &history_versions()).ok()?;
        let (seal, text) = SealingMaterial::open(&sender.card, &sender.key, &verified).ok()?;
        let plaintext = Plaintext::decode_with_versions(&history_versions(), &text).ok()?;
        Some(HintedMessage::from_signed(signed, &seal, &plaintext, membership))
    };
    honest().unwrap_or_else(|| HintedMessage::from_signed_packed(MessageKindHint::Other, signed))
}

/// Forges a message in the short (compact) wire form, whose encrypted content is `summary` for every member.
/// It claims to come from the member at index `sender`, who did not sign it.
pub fn unsigned_short_form(
    membership: &Membership,
    sender: u8,
    summary: &[u8],
    randomness: &mut dyn Randomness,
) -> Vec<u8> {
    let seal = SealingMaterial::generate(membership.cards(), randomness)
        .expect("members that bodies can be sealed to");
    let signature = Agent::new(0).key.sign(b"something else");
    let message_id = MessageId::from_bytes(random_array(randomness));
    message_short_form::encode(sender, message_id, signature.as_bytes(), &seal, summary)
}

/// Builds an envelope that carries `messages` and expires normally.
pub fn envelope(keys: &TopicKeys, messages: &[HintedMessage]) -> OutgoingEnvelope {
    keys.seal_publication(RetentionEpoch::NONE, &HintedMessage::encode_all(messages))
}

/// Returns the messages in an envelope's `data`, or an empty list if it has other content or cannot be
/// decrypted.
pub fn messages_in(keys: &TopicKeys, data: &[u8]) -> Vec<HintedMessage> {
    match keys.open(data).and_then(|content| TopicContent::parse(&content)) {
        Ok(TopicContent::Messages(messages)) => messages,
        _ => Vec::new(),
    }
}
