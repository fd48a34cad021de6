//! The kinds of content in a conversation's envelopes. The first byte tells them apart.

use conclave_crypto::{AgentId, AgentKey, Signature};

use super::cipher::{separated, take};
use super::head::{HEAD_ANSWER, HEAD_REQUEST, HeadMessage};
use super::message::MESSAGES;
use super::{FramingError, HintedMessage, Invitation, TopicKeys};
use crate::membership::Membership;

const TOPIC_SIGNATURE: u8 = 0x01;
pub(super) const INVITATION: u8 = 0x02;
const FULL_NOTICE: u8 = 0x03;
pub(super) const NUDGE: u8 = 0x05;

/// The content of an envelope, well formed but not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicContent {
    /// One or more outer messages of the conversation protocol, in order.
    Messages(Vec<HintedMessage>),
    /// A member confirms the topic.
    Signature(TopicSignature),
    /// An invitation to a group, on the topic of a direct conversation.
    Invitation(Invitation),
    /// A member has stopped reading.
    Full(FullNotice),
    /// Members confirm where the history ends, for an export.
    Head(HeadMessage),
    /// Random bytes that only wake the members that are programs.
    Nudge([u8; 16]),
}

impl TopicContent {
    /// Decodes the content of an opened envelope.
    ///
    /// # Errors
    /// [`FramingError::Content`]. The sender is at fault: ignore the envelope.
    pub fn parse(content: &[u8]) -> Result<Self, FramingError> {
        let parsed = match content {
            [MESSAGES, rest @ ..] => HintedMessage::split(rest).map(Self::Messages),
            [TOPIC_SIGNATURE, rest @ ..] => TopicSignature::parse(rest).map(Self::Signature),
            [INVITATION, ..] => Invitation::parse(content).ok().map(Self::Invitation),
            [FULL_NOTICE, rest @ ..] => FullNotice::parse(rest).map(Self::Full),
            [HEAD_REQUEST..=HEAD_ANSWER, ..] => HeadMessage::parse(content).map(Self::Head),
            [NUDGE, rest @ ..] => rest.try_into().ok().map(Self::Nudge),
            _ => None,
        };
        parsed.ok_or(FramingError::Content)
    }
}

/// A member's promise to read this topic for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicSignature {
    /// The signer's index in the membership.
    pub signer_index: u8,
    /// The signature over the conversation's id and [`TopicKeys::check`].
    pub signature: Signature,
}

impl TopicSignature {
    /// Signs the topic. Returns `None` if `key` is no member's.
    pub fn sign(membership: &Membership, keys: &TopicKeys, key: &AgentKey) -> Option<Self> {
        Some(Self {
            signer_index: index_of(membership, key)?,
            signature: key.sign(&Self::signed(membership, keys)),
        })
    }

    /// Returns the signer if the signature is valid for this topic.
    pub fn signer(&self, membership: &Membership, keys: &TopicKeys) -> Option<AgentId> {
        verify(
            membership,
            self.signer_index,
            &Self::signed(membership, keys),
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
        let [signer_index] = take(&mut bytes)?;
        let signature = Signature::from_bytes(bytes.try_into().ok()?).ok()?;
        Some(Self {
            signer_index,
            signature,
        })
    }

    fn signed(membership: &Membership, keys: &TopicKeys) -> Vec<u8> {
        separated(
            "topic-signature",
            &[membership.conversation_id().as_bytes(), keys.check()],
        )
    }
}

/// A member's notice that one of its storage quotas is used up, so that it reads no further until its owner agrees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FullNotice {
    /// The signer's index in the membership.
    pub signer_index: u8,
    /// How many certified records the signer has. The notice is out of date for a member that has more.
    pub records: u64,
    /// The signature over the conversation's id and `records`.
    pub signature: Signature,
}

impl FullNotice {
    /// Signs a notice. Returns `None` if `key` is no member's.
    pub fn sign(membership: &Membership, records: u64, key: &AgentKey) -> Option<Self> {
        Some(Self {
            signer_index: index_of(membership, key)?,
            records,
            signature: key.sign(&Self::signed(membership, records)),
        })
    }

    /// Returns the signer if the signature is valid for this conversation.
    pub fn signer(&self, membership: &Membership) -> Option<AgentId> {
        verify(
            membership,
            self.signer_index,
            &Self::signed(membership, self.records),
            &self.signature,
        )
    }

    /// Encodes the notice as the content of an envelope.
    pub fn encode(&self) -> Vec<u8> {
        [
            &[FULL_NOTICE, self.signer_index][..],
            &self.records.to_be_bytes(),
            self.signature.as_bytes(),
        ]
        .concat()
    }

    fn parse(mut bytes: &[u8]) -> Option<Self> {
        let [signer_index] = take(&mut bytes)?;
        let records = u64::from_be_bytes(take(&mut bytes)?);
        let signature = Signature::from_bytes(bytes.try_into().ok()?).ok()?;
        Some(Self {
            signer_index,
            records,
            signature,
        })
    }

    fn signed(membership: &Membership, records: u64) -> Vec<u8> {
        separated(
            "full-notice",
            &[membership.conversation_id().as_bytes(), &records.to_be_bytes()],
        )
    }
}

fn index_of(membership: &Membership, key: &AgentKey) -> Option<u8> {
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
