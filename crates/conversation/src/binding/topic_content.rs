//! The kinds of content that a conversation's envelopes carry, distinguished by their first byte.

use conclave_crypto::{AgentId, AgentKey, Signature};

use super::cipher::{take_array, with_domain_separator};
use super::message::MESSAGES;
use super::signed_history_head::{HEAD_REQUEST, HEAD_RESPONSE, HeadMessage};
use super::{FramingError, HintedMessage, Invitation, TopicKeys};
use crate::membership::Membership;

const TOPIC_SIGNATURE: u8 = 0x01;
pub(super) const INVITATION: u8 = 0x02;
const QUOTA_FULL_NOTICE: u8 = 0x03;
pub(super) const NUDGE: u8 = 0x05;

/// The content of an envelope, well formed but not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicContent {
    /// One or more outer messages of the conversation protocol, in order.
    Messages(Vec<HintedMessage>),
    /// A member's signature confirming that it reads this topic.
    Signature(TopicSignature),
    /// An invitation to a group, sent on the topic of a direct conversation.
    Invitation(Invitation),
    /// A member's announcement that it has stopped reading because a storage quota is exhausted.
    QuotaFull(QuotaFullNotice),
    /// A message of the exchange in which members confirm where the history ends, for an export.
    Head(HeadMessage),
    /// Random bytes whose only purpose is to wake members that are programs.
    Nudge([u8; 16]),
}

impl TopicContent {
    /// Decodes the content of a decrypted envelope.
    ///
    /// # Errors
    /// [`FramingError::Content`] if the content is malformed or of an unknown kind. The sender is at fault:
    /// ignore the envelope.
    pub fn parse(content: &[u8]) -> Result<Self, FramingError> {
        let parsed = match content {
            [MESSAGES, rest @ ..] => HintedMessage::decode_all(rest).map(Self::Messages),
            [TOPIC_SIGNATURE, rest @ ..] => TopicSignature::parse(rest).map(Self::Signature),
            [INVITATION, ..] => Invitation::parse(content).ok().map(Self::Invitation),
            [QUOTA_FULL_NOTICE, rest @ ..] => QuotaFullNotice::parse(rest).map(Self::QuotaFull),
            [HEAD_REQUEST..=HEAD_RESPONSE, ..] => HeadMessage::parse(content).map(Self::Head),
            [NUDGE, rest @ ..] => rest.try_into().ok().map(Self::Nudge),
            _ => None,
        };
        parsed.ok_or(FramingError::Content)
    }
}

/// A member's signed commitment to use this topic for the conversation permanently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicSignature {
    /// The signer's index in the membership.
    pub signer_index: u8,
    /// The signature over the conversation's id and [`TopicKeys::secret_check_value`].
    pub signature: Signature,
}

impl TopicSignature {
    /// Signs the topic. Returns `None` if `key` does not belong to a member.
    pub fn sign(membership: &Membership, keys: &TopicKeys, key: &AgentKey) -> Option<Self> {
        Some(Self {
            signer_index: member_index(membership, key)?,
            signature: key.sign(&Self::signed_bytes(membership, keys)),
        })
    }

    /// Returns the signer if the signature is valid for this topic.
    pub fn verified_signer(&self, membership: &Membership, keys: &TopicKeys) -> Option<AgentId> {
        verify(
            membership,
            self.signer_index,
            &Self::signed_bytes(membership, keys),
            &self.signature,
        )
    }

    /// Encodes the signature as the content of an envelope.
    pub fn encode(&self) -> Vec<u8> {
        [
            &[TOPIC_SIGNATURE, self.signer_index][..],
            self.signature.as_bytes(),
        ]
        .concat()
    }

    fn parse(mut bytes: &[u8]) -> Option<Self> {
        let [signer_index] = take_array(&mut bytes)?;
        let signature = Signature::from_bytes(bytes.try_into().ok()?).ok()?;
        Some(Self {
            signer_index,
            signature,
        })
    }

    fn signed_bytes(membership: &Membership, keys: &TopicKeys) -> Vec<u8> {
        with_domain_separator(
            "topic-signature",
            &[membership.conversation_id().as_bytes(), keys.secret_check_value()],
        )
    }
}

/// A member's signed announcement that one of its storage quotas is exhausted, so it has stopped reading
/// until its user or host application grants more space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaFullNotice {
    /// The signer's index in the membership.
    pub signer_index: u8,
    /// The number of certified records in the signer's history. A member with more records treats the
    /// announcement as stale.
    pub records: u64,
    /// The signature over the conversation's id and `records`.
    pub signature: Signature,
}

impl QuotaFullNotice {
    /// Signs the announcement. Returns `None` if `key` does not belong to a member.
    pub fn sign(membership: &Membership, records: u64, key: &AgentKey) -> Option<Self> {
        Some(Self {
            signer_index: member_index(membership, key)?,
            records,
            signature: key.sign(&Self::signed_bytes(membership, records)),
        })
    }

    /// Returns the signer if the signature is valid for this conversation.
    pub fn verified_signer(&self, membership: &Membership) -> Option<AgentId> {
        verify(
            membership,
            self.signer_index,
            &Self::signed_bytes(membership, self.records),
            &self.signature,
        )
    }

    /// Encodes the announcement as the content of an envelope.
    pub fn encode(&self) -> Vec<u8> {
        [
            &[QUOTA_FULL_NOTICE, self.signer_index][..],
            &self.records.to_be_bytes(),
            self.signature.as_bytes(),
        ]
        .concat()
    }

    fn parse(mut bytes: &[u8]) -> Option<Self> {
        let [signer_index] = take_array(&mut bytes)?;
        let records = u64::from_be_bytes(take_array(&mut bytes)?);
        let signature = Signature::from_bytes(bytes.try_into().ok()?).ok()?;
        Some(Self {
            signer_index,
            records,
            signature,
        })
    }

    fn signed_bytes(membership: &Membership, records: u64) -> Vec<u8> {
        with_domain_separator(
            "full-notice",
            &[membership.conversation_id().as_bytes(), &records.to_be_bytes()],
        )
    }
}

fn member_index(membership: &Membership, key: &AgentKey) -> Option<u8> {
    let mut cards = membership.cards().iter();
    cards
        .position(|card| card.public_key() == key.public_key())?
        .try_into()
        .ok()
}

fn verify(
    membership: &Membership,
    signer_index: u8,
    signed: &[u8],
    signature: &Signature,
) -> Option<AgentId> {
    let card = membership.cards().get(usize::from(signer_index))?;
    card.public_key().verify(signed, signature).ok()?;
    Some(card.agent_id())
}
