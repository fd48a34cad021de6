//! The plaintext of an outer message: a direct packet, one evidence message, or a post notice. Start at
//! `Plaintext`.

use conclave_crypto::signed_message::EncodedSignedMessage;
use conclave_crypto::wire_version::WireVersions;

use super::closed_schema_value::{ClosedSchemaValue, ValueError, closed_value, kind_union};
use super::{
    ActionCertifiedRecord, ActionCore, CatchUpIncomplete, CatchUpPage, CatchUpRequest, CertifiedRecord,
    CompletedReanchor, PostIntent,
};

closed_value! {
    /// A proposal for the next record. The outer message must be sent by the post's author, and its signature
    /// does not count as evidence.
    pub struct ActionProposal (ActionProposalKind = "action_proposal") {
        /// The proposed action.
        pub action: ActionCore,
    }
}

kind_union! {
    /// A packet that is carried directly in a sealed body, without an inner signed message around it.
    pub enum DirectPacket {
        /// A candidate action.
        ActionProposal(ActionProposal),
        /// A record with its action certificate.
        ActionCertifiedRecord(ActionCertifiedRecord),
        /// A record with both certificates.
        CertifiedRecord(CertifiedRecord),
        /// A completed re-anchor.
        CompletedReanchor(CompletedReanchor),
        /// A catch-up request.
        CatchUpRequest(CatchUpRequest),
        /// A catch-up response that carries the next item.
        CatchUpPage(CatchUpPage),
        /// A catch-up response that carries no item.
        CatchUpIncomplete(CatchUpIncomplete),
    }
    encode_with_signature = super::content_splicing::encode;
}

impl ClosedSchemaValue for EncodedSignedMessage {
    const NAME: &'static str = "EncodedSignedMessage";
    /// The maximum nesting depth of a signed message. It is the limit of the specification's Identity layer,
    /// which defines this format.
    const DEPTH_MAX: usize = conclave_crypto::canonical_json::DEPTH_MAX_IDENTITY;
}

/// The first byte of a post notice. The specification's plaintexts are JSON objects, so a notice cannot be
/// mistaken for one.
const NOTICE: u8 = 0x04;

/// The decrypted body of an outer message: a direct packet or a signed statement, as the specification
/// defines them, or a post notice, which is our extension.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Plaintext {
    /// A direct packet, such as a proposal, a record or a catch-up message.
    Packet(DirectPacket),
    /// A single inner evidence message (a signed statement), not yet verified.
    Evidence(Box<EncodedSignedMessage>),
    /// A post notice: an author's early announcement of a post (decision 0060). This message is not part of
    /// the specification.
    Notice(Box<PostIntent>),
}

impl From<DirectPacket> for Plaintext {
    fn from(packet: DirectPacket) -> Self {
        Self::Packet(packet)
    }
}

impl From<EncodedSignedMessage> for Plaintext {
    fn from(evidence: EncodedSignedMessage) -> Self {
        Self::Evidence(Box::new(evidence))
    }
}

impl Plaintext {
    /// Returns the post that the plaintext proposes or carries in a record, if any. The post is not verified.
    pub fn post(&self) -> Option<&PostIntent> {
        let Plaintext::Packet(packet) = self else {
            return None;
        };
        let record = match packet {
            DirectPacket::ActionProposal(proposal) => return Some(proposal.action.post_intent()),
            DirectPacket::ActionCertifiedRecord(record) => record,
            DirectPacket::CertifiedRecord(record) => &record.action_certified_record,
            DirectPacket::CatchUpPage(page) => match &page.item {
                super::CatchUpItem::CertifiedRecord(record) => &record.action_certified_record,
                super::CatchUpItem::CompletedReanchor(_) => return None,
            },
            DirectPacket::CompletedReanchor(_)
            | DirectPacket::CatchUpRequest(_)
            | DirectPacket::CatchUpIncomplete(_) => return None,
        };
        Some(record.record_core.post_intent())
    }
}

/// The error returned when a plaintext decodes neither as a packet nor as a signed message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("neither a direct packet ({packet}) nor a signed message ({message})")]
pub struct PlaintextError {
    /// The error from decoding the plaintext as a packet, or as a post notice if it starts with the notice
    /// byte.
    pub packet: ValueError,
    /// The error from decoding the plaintext as a signed message.
    pub message: ValueError,
}

impl Plaintext {
    /// Decodes a decrypted body as a post notice or a [`DirectPacket`], falling back to a single
    /// [`EncodedSignedMessage`].
    ///
    /// # Errors
    /// [`PlaintextError`] if the body is none of these. The sender is at fault, so ignore the message and
    /// continue with the next one.
    pub fn decode(bytes: &[u8]) -> Result<Self, PlaintextError> {
        Self::decode_with_versions(&WireVersions::for_stored_history(), bytes)
    }

    /// Like [`decode`](Self::decode), but accepts the given versions.
    ///
    /// # Errors
    /// As [`decode`](Self::decode).
    pub fn decode_with_versions(versions: &WireVersions, bytes: &[u8]) -> Result<Self, PlaintextError> {
        let decoded = match bytes {
            [NOTICE, post @ ..] => {
                PostIntent::decode_with_versions(versions, post).map(|post| Self::Notice(Box::new(post)))
            }
            _ => DirectPacket::decode_with_versions(versions, bytes).map(Self::Packet),
        };
        let packet = match decoded {
            Ok(plaintext) => return Ok(plaintext),
            Err(error) => error,
        };
        match EncodedSignedMessage::decode_with_versions(versions, bytes) {
            Ok(message) => Ok(Self::Evidence(Box::new(message))),
            Err(message) => Err(PlaintextError { packet, message }),
        }
    }

    /// Encodes the plaintext as the canonical bytes to seal.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Packet(packet) => packet.encode(),
            Self::Notice(post) => [&[NOTICE][..], &post.encode()].concat(),
            Self::Evidence(message) => message.to_canonical_bytes(),
        }
    }
}
