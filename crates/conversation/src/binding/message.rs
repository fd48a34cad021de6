//! Encodes the outer messages in an envelope, each with its hint (decision 0032). Start at `HintedMessage`.
//!
//! The content is `0x06`, followed by these fields for each message:
//!
//! | bytes | content |
//! | - | - |
//! | 1, 33 or 49 | the [`MessageKindHint`]: its kind, and its hash or its author and post id |
//! | 4 | the length of the form, big-endian |
//! | n | the form: a short form if the message has one, otherwise the packed message |

use conclave_crypto::sealed_body::SealingMaterial;
use conclave_crypto::{AgentCard, AgentKey, EncodedSignedMessage, WireVersions};

use super::MessageKindHint;
use super::cipher::take_array;
use super::framing::FRAMING_BYTES_MAX;
use super::message_packing::{pack, unpack};
use super::message_short_form::{self, SHORT};
use crate::membership::Membership;
use crate::outer_message::{OuterMessage, OuterMessageError, open_outer_message};
use crate::values::Plaintext;

/// The first byte of envelope content that holds outer messages.
pub(super) const MESSAGES: u8 = 0x06;

/// The maximum number of messages in one envelope. A member processes them all in a single step.
pub const MESSAGES_PER_ENVELOPE_MAX: usize = 16;

/// An outer message in its wire form, together with its hint. Nothing about it is verified until
/// [`open`](Self::open).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HintedMessage {
    hint: MessageKindHint,
    wire_form: Vec<u8>,
}

impl HintedMessage {
    /// Creates a message from an arbitrary hint and wire form, without validating either.
    pub fn new(hint: MessageKindHint, wire_form: Vec<u8>) -> Self {
        Self { hint, wire_form }
    }

    /// Converts a signed message to its wire form, preferring the short form. `seal` must be what produced
    /// the message's body from `plaintext`. The result is deterministic, so a retry sends identical bytes.
    pub fn from_signed(
        signed: &EncodedSignedMessage,
        seal: &SealingMaterial,
        plaintext: &Plaintext,
        membership: &Membership,
    ) -> Self {
        let hint = MessageKindHint::for_plaintext(plaintext);
        match message_short_form::shorten(signed, seal, plaintext, membership) {
            Some(wire_form) => Self { hint, wire_form },
            None => Self::from_signed_packed(hint, signed),
        }
    }

    /// Converts a signed message to its packed form. If the body is not a sealed body, the form is empty and
    /// no member can open it.
    pub fn from_signed_packed(hint: MessageKindHint, signed: &EncodedSignedMessage) -> Self {
        Self::new(hint, pack(&signed.to_canonical_bytes()).unwrap_or_default())
    }

    /// Returns the hint: the envelope publisher's unverified claim about what the message is.
    pub fn hint(&self) -> MessageKindHint {
        self.hint
    }

    /// Returns the message's wire bytes, in either short or packed form.
    pub fn wire_form(&self) -> &[u8] {
        &self.wire_form
    }

    /// Returns an upper bound on the bytes that the message adds to a publish, even if it is sent in an
    /// envelope of its own.
    pub fn published_bytes_max(&self) -> usize {
        FRAMING_BYTES_MAX + 1 + MessageKindHint::BYTES_MAX + size_of::<u32>() + self.wire_form.len()
    }

    /// Returns an upper bound on the number of signed statements that [`open`](Self::open) rebuilds. Each
    /// takes only 64 bytes on the wire, but is far more expensive to process than that suggests.
    pub fn rebuilt_statement_count_max(&self, members: usize) -> usize {
        match self.wire_form.first() {
            Some(&SHORT) => message_short_form::statement_count_max(self.wire_form.len(), members),
            _ => 0,
        }
    }

    /// Rebuilds, verifies and decrypts the message for the member that holds `card`, and checks its hint.
    ///
    /// # Errors
    /// [`OuterMessageError`]. A member is at fault: ignore the message and process the next.
    pub fn open(
        &self,
        membership: &Membership,
        card: &AgentCard,
        key: &AgentKey,
        live: &WireVersions,
    ) -> Result<OuterMessage, OuterMessageError> {
        let outer = match self.wire_form.split_first() {
            Some((&SHORT, form)) => message_short_form::open(form, membership, card, key, live)?,
            _ => {
                let text = unpack(&self.wire_form).ok_or(OuterMessageError::Form)?;
                let signed = EncodedSignedMessage::from_canonical_bytes(&text);
                let signed = signed.map_err(|_| OuterMessageError::Form)?;
                open_outer_message(&signed, membership, card, key, live)?
            }
        };
        // Reject a false hint. Otherwise members that skip the message because of its hint and members that
        // open it would see different messages on the same topic.
        if MessageKindHint::for_plaintext(&outer.plaintext) != self.hint {
            return Err(OuterMessageError::FalseHint);
        }
        Ok(outer)
    }

    /// Encodes 1 to [`MESSAGES_PER_ENVELOPE_MAX`] messages as the content of one envelope.
    pub fn encode_all<'a>(messages: impl IntoIterator<Item = &'a Self>) -> Vec<u8> {
        let mut content = vec![MESSAGES];
        for message in messages {
            message.hint.write(&mut content);
            content.extend_from_slice(&(message.wire_form.len() as u32).to_be_bytes());
            content.extend_from_slice(&message.wire_form);
        }
        content
    }

    /// Reverses [`encode_all`](Self::encode_all), given the content without its leading kind byte.
    pub(super) fn decode_all(mut bytes: &[u8]) -> Option<Vec<Self>> {
        let mut messages = Vec::new();
        while messages.len() < MESSAGES_PER_ENVELOPE_MAX {
            let hint = MessageKindHint::read(&mut bytes)?;
            let length = u32::from_be_bytes(take_array(&mut bytes)?);
            let (form, rest) = bytes.split_at_checked(length as usize)?;
            messages.push(Self::new(hint, form.to_vec()));
            if rest.is_empty() {
                return Some(messages);
            }
            bytes = rest;
        }
        None
    }
}
