//! The plaintext of an outer message: a direct packet, one evidence message, or a notice. Start at `Plaintext`.

use conclave_crypto::signed_message::EncodedSignedMessage;
use conclave_crypto::wire_version::WireVersions;

use super::closed::{ClosedValue, ValueError, closed_value, kind_union};
use super::{
    ActionCertifiedRecord, ActionCore, CatchUpIncomplete, CatchUpPage, CatchUpRequest, CertifiedRecord,
    CompletedReanchor, PostIntent,
};

closed_value! {
    /// A candidate for the next record. The outer sender must be the author; the outer signature is not evidence.
    pub struct ActionProposal (ActionProposalKind = "action_proposal") {
        /// The candidate.
        pub action: ActionCore,
    }
}

kind_union! {
    /// Every packet that travels directly in a sealed body.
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
        /// A catch-up answer with an item.
        CatchUpPage(CatchUpPage),
        /// A catch-up answer without one.
        CatchUpIncomplete(CatchUpIncomplete),
    }
    encode_with = super::splice::encode;
}

impl ClosedValue for EncodedSignedMessage {
    const NAME: &'static str = "EncodedSignedMessage";
    /// Uses the limit of the Identity layer, which defines this format.
    const DEPTH_MAX: usize = conclave_crypto::canonical_json::DEPTH_MAX_IDENTITY;
}

/// The first byte of a notice. The specification's plaintexts are JSON objects, so no notice can be taken for one.
const NOTICE: u8 = 0x04;

/// The opened body of an outer message: one of the specification's two disjoint representations, or our notice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Plaintext {
    /// A packet.
    Packet(DirectPacket),
    /// One stable inner evidence message, not yet verified.
    Evidence(Box<EncodedSignedMessage>),
    /// A post that its author announces (decision 0060). It is no message of the specification.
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
    /// The post that the plaintext proposes, or carries in a record. Nothing about it is verified.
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

/// Why a plaintext is neither of its two representations.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("neither a direct packet ({packet}) nor one signed message ({message})")]
pub struct PlaintextError {
    /// The error from decoding it as a packet, or as a notice if it begins like one.
    pub packet: ValueError,
    /// The error from decoding it as a signed message.
    pub message: ValueError,
}

impl Plaintext {
    /// Decodes an opened body: a [`DirectPacket`] first, and one [`EncodedSignedMessage`] if that fails.
    ///
    /// # Errors
    /// [`PlaintextError`] when it is neither. That is its sender's fault: ignore the message, process the next.
    pub fn decode(bytes: &[u8]) -> Result<Self, PlaintextError> {
        Self::decode_over(&WireVersions::history(), bytes)
    }

    /// Like [`decode`](Self::decode), but accepts the given versions.
    ///
    /// # Errors
    /// As [`decode`](Self::decode).
    pub fn decode_over(versions: &WireVersions, bytes: &[u8]) -> Result<Self, PlaintextError> {
        let decoded = match bytes {
            [NOTICE, post @ ..] => {
                PostIntent::decode_over(versions, post).map(|post| Self::Notice(Box::new(post)))
            }
            _ => DirectPacket::decode_over(versions, bytes).map(Self::Packet),
        };
        let packet = match decoded {
            Ok(plaintext) => return Ok(plaintext),
            Err(error) => error,
        };
        match EncodedSignedMessage::decode_over(versions, bytes) {
            Ok(message) => Ok(Self::Evidence(Box::new(message))),
            Err(message) => Err(PlaintextError { packet, message }),
        }
    }

    /// The canonical bytes to seal.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Packet(packet) => packet.encode(),
            Self::Notice(post) => [&[NOTICE][..], &post.encode()].concat(),
            Self::Evidence(message) => message.to_canonical_bytes(),
        }
    }
}
