//! Decodes an envelope in either edition of XMTP's wire format. Start at `DecodedEnvelope::from_bytes`.
//!
//! The newest edition adds two fields to those in the contract: a group message's signature, and the
//! `sealed_commit_log_entry` payload. Under the contract these are unknown fields, which may contain anything
//! and are dropped. An envelope is therefore first decoded without them, and they are read only if the
//! contract's edition would reject it (docs/decisions/0051-xmtp-wire-editions.md).

use bytes::Bytes;
use conclave_proto::xmtp::{
    backend::v1::{
        ClientEnvelope, CommitLogEntry, GroupMessage, KeyPackage, WelcomeMessage, client_envelope::Payload,
    },
    identity::associations::IdentityUpdate,
};
use prost::{DecodeError, Message as _};

use crate::{mls::MessageFraming, topic::KEY_BYTES};

/// The editions of XMTP's wire format that a deployment supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WireFormatEditions {
    /// Only the edition that the Backend API contract defines, with 16-byte group ids and plaintext
    /// commit-log entries.
    Contract,
    /// Both the contract's edition and the newest one, which adds 32-byte group ids with publish signatures,
    /// and sealed commit-log entries.
    Both,
}

/// A decoded envelope that contains only the fields defined by its edition of the wire format.
#[derive(Clone, Debug, PartialEq)]
pub struct DecodedEnvelope {
    envelope: ClientEnvelope,
    editions: WireFormatEditions,
}

impl DecodedEnvelope {
    /// Decodes a `ClientEnvelope` for a deployment that supports `editions`.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] if the bytes are not a valid protobuf message in the envelope's edition.
    pub fn from_bytes(encoded: Bytes, editions: WireFormatEditions) -> Result<DecodedEnvelope, DecodeError> {
        let payload = ContractEditionEnvelope::decode(encoded.clone())?
            .payload
            .map(Payload::from);
        let envelope = match editions {
            WireFormatEditions::Both if may_be_newest_edition(payload.as_ref()) => {
                ClientEnvelope::decode(encoded)?
            }
            _ => ClientEnvelope { payload },
        };
        Ok(DecodedEnvelope { envelope, editions })
    }

    /// Returns the envelope as it will be re-encoded and stored.
    #[must_use]
    pub const fn envelope(&self) -> &ClientEnvelope {
        &self.envelope
    }

    pub(crate) const fn editions(&self) -> WireFormatEditions {
        self.editions
    }
}

/// Returns whether `payload`, as decoded under the contract's edition, may really belong to the newest
/// edition: it is missing, or is a group message with a 32-byte group id.
fn may_be_newest_edition(payload: Option<&Payload>) -> bool {
    match payload {
        None => true,
        Some(Payload::GroupMessage(message)) => {
            MessageFraming::parse(&message.data).is_ok_and(|framing| framing.group_id.len() == KEY_BYTES)
        }
        Some(_) => false,
    }
}

/// `ClientEnvelope` as the contract defines it.
#[derive(prost::Message)]
struct ContractEditionEnvelope {
    #[prost(oneof = "ContractEditionPayload", tags = "1, 2, 3, 4, 5")]
    payload: Option<ContractEditionPayload>,
}

#[derive(prost::Oneof)]
enum ContractEditionPayload {
    #[prost(message, tag = "1")]
    GroupMessage(ContractEditionGroupMessage),
    #[prost(message, tag = "2")]
    WelcomeMessage(WelcomeMessage),
    #[prost(message, tag = "3")]
    KeyPackage(KeyPackage),
    #[prost(message, tag = "4")]
    IdentityUpdate(IdentityUpdate),
    #[prost(message, tag = "5")]
    CommitLogEntry(CommitLogEntry),
}

/// `GroupMessage` as the contract defines it.
#[derive(prost::Message)]
struct ContractEditionGroupMessage {
    #[prost(bytes = "bytes", tag = "1")]
    data: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    sender_hmac: Bytes,
    #[prost(bool, tag = "3")]
    should_push: bool,
}

impl From<ContractEditionPayload> for Payload {
    fn from(payload: ContractEditionPayload) -> Payload {
        match payload {
            ContractEditionPayload::GroupMessage(message) => Payload::GroupMessage(GroupMessage {
                data: message.data,
                sender_hmac: message.sender_hmac,
                should_push: message.should_push,
                signature: Bytes::new(),
            }),
            ContractEditionPayload::WelcomeMessage(welcome) => Payload::WelcomeMessage(welcome),
            ContractEditionPayload::KeyPackage(package) => Payload::KeyPackage(package),
            ContractEditionPayload::IdentityUpdate(update) => Payload::IdentityUpdate(update),
            ContractEditionPayload::CommitLogEntry(entry) => Payload::CommitLogEntry(entry),
        }
    }
}
