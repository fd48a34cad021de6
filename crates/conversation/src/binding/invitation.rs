//! Signs and verifies invitations. An invitation is self-contained, so verifying it requires no lookups.
//!
//! Its meaning depends on what it carries. The *first two* are the members with the lowest ids, who alone can
//! derive the conversation's secret.
//!
//! | cards | secret | meaning |
//! | - | - | - |
//! | yes | yes | one of the first two starts the conversation |
//! | yes | no | another member starts it, and needs the secret |
//! | no | yes | one of the first two shares the secret |
//! | no | no | a member requests the secret |

use conclave_crypto::canonical_json::{self, CanonicalJsonError};
use conclave_crypto::randomness::{Randomness, random_array};
use conclave_crypto::{
    AgentCard, AgentCardDigest, AgentId, AgentKey, EncodedAgentCard, PublicKey, Signature, TrustedKeys,
    WireVersions,
};

use super::ConversationSecret;
use super::cipher::{take_array, with_domain_separator};
use super::topic_content::INVITATION;
use crate::membership::{Membership, MembershipError};
use crate::values::{ConversationId, MEMBERS_MAX};

/// The maximum size of an invitation in bytes, whether encrypted or not. A test checks that 32 agent cards
/// with the longest names fit.
pub const INVITATION_BYTES_MAX: usize = 48 * 1_024;

/// The placeholder that is encoded when an invitation carries no secret.
const NO_SECRET: [u8; 32] = [0; 32];

/// The capacity of [`ForgedSenderCache`]. Each entry takes 32 bytes.
const MISUSED_CARDS_MAX: usize = 1_024;

/// The genuine agent cards most recently seen as the sender of an invitation with an invalid signature,
/// oldest first.
///
/// For these cards the invitation's signature is checked before the card, so that a repeated forgery costs
/// only one verification. No check is skipped.
#[derive(Debug, Default)]
pub struct ForgedSenderCache(Vec<AgentCardDigest>);

impl ForgedSenderCache {
    fn contains(&self, card: &EncodedAgentCard) -> bool {
        self.0.contains(&card.digest())
    }

    fn add(&mut self, card: &AgentCard) {
        if self.0.len() == MISUSED_CARDS_MAX {
            self.0.remove(0);
        }
        self.0.push(card.digest());
    }
}

/// Why an invitation is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvitationError {
    /// The invitation exceeds the size limit.
    #[error("the invitation is {0} bytes; the limit is {INVITATION_BYTES_MAX}")]
    TooLong(usize),
    /// The invitation is not encrypted to this agent.
    #[error("failed to decrypt the invitation")]
    Sealed,
    /// A field before the cards is missing or invalid.
    #[error("the invitation's header is malformed")]
    Malformed,
    /// The signature is not valid for the sender's key and this receiver.
    #[error("the invitation's signature does not verify")]
    WrongSignature,
    /// The `cards` field is not a canonical JSON array of agent cards.
    #[error("the invitation's cards are malformed: {0}")]
    Cards(#[from] CanonicalJsonError),
    /// The agent cards do not form a valid membership of the declared conversation.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// The sender and the receiver are not two distinct members of the conversation.
    #[error("the invitation's members do not include both its sender and this agent")]
    NotAMember,
}

/// A well-formed invitation that is not verified yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invitation {
    /// Random bytes that make each invitation unique, so that the backend delivers a resent invitation
    /// instead of deduplicating it.
    pub salt: [u8; 16],
    /// The conversation that the receiver is invited to.
    pub conversation_id: ConversationId,
    secret: Option<ConversationSecret>,
    /// The sender's key.
    pub sender_key: PublicKey,
    /// The sender's signature over the receiver's id and all other fields.
    pub signature: Signature,
    /// The canonical JSON array of all members' agent cards, or empty if they are omitted.
    pub cards: Vec<u8>,
}

impl Invitation {
    /// Signs an invitation for one receiver.
    pub fn sign(
        membership: &Membership,
        secret: Option<ConversationSecret>,
        with_cards: bool,
        key: &AgentKey,
        receiver: &AgentId,
        randomness: &mut dyn Randomness,
    ) -> Self {
        let cards = with_cards.then(|| canonical_json::encode(&membership.descriptor().members));
        let mut invitation = Invitation {
            salt: random_array(randomness),
            conversation_id: *membership.conversation_id(),
            secret,
            sender_key: key.public_key(),
            signature: Signature::from_bytes([0; 64]).expect("zeros are a reduced encoding"),
            cards: cards.unwrap_or_default(),
        };
        invitation.signature = key.sign(&invitation.signed_bytes(receiver));
        invitation
    }

    /// Decodes an invitation, leaving its agent cards unparsed.
    ///
    /// # Errors
    /// [`InvitationError::TooLong`], [`InvitationError::Malformed`].
    pub fn parse(content: &[u8]) -> Result<Self, InvitationError> {
        if content.len() > INVITATION_BYTES_MAX {
            return Err(InvitationError::TooLong(content.len()));
        }
        let fields = |mut bytes: &[u8]| {
            Some(Invitation {
                salt: take_array(&mut bytes)?,
                conversation_id: ConversationId::from_bytes(take_array(&mut bytes)?),
                secret: Some(take_array(&mut bytes)?)
                    .filter(|secret| *secret != NO_SECRET)
                    .map(ConversationSecret::from_bytes),
                sender_key: PublicKey::from_bytes(take_array(&mut bytes)?).ok()?,
                signature: Signature::from_bytes(take_array(&mut bytes)?).ok()?,
                cards: bytes.to_vec(),
            })
        };
        content
            .strip_prefix(&[INVITATION])
            .and_then(fields)
            .ok_or(InvitationError::Malformed)
    }

    /// Returns the conversation secret that the invitation carries, if any. Anyone could have written it, so
    /// trust it only after verifying the signature, and only if the sender is one of the two members with the
    /// lowest ids.
    pub fn unverified_secret(&self) -> Option<ConversationSecret> {
        self.secret
    }

    /// Encodes the invitation as the content of an envelope.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_with_signature(self.signature.as_bytes())
    }

    /// Returns the bytes that the sender signs when inviting `receiver`.
    pub fn signed_bytes(&self, receiver: &AgentId) -> Vec<u8> {
        with_domain_separator(
            "invitation",
            &[receiver.as_bytes(), &self.encode_with_signature(&[])],
        )
    }

    /// Verifies only the signature, which is sufficient when the membership is already known.
    ///
    /// # Errors
    /// [`InvitationError::WrongSignature`].
    pub fn verify_signature(&self, receiver: &AgentId) -> Result<(), InvitationError> {
        self.sender_key
            .verify(&self.signed_bytes(receiver), &self.signature)
            .map_err(|_| InvitationError::WrongSignature)
    }

    /// Verifies the signature and the agent cards, cheapest check first. Returns the membership and the
    /// sender.
    ///
    /// # Errors
    /// [`InvitationError`]. The sender is at fault: ignore the invitation.
    pub fn verify(
        &self,
        local: &AgentCard,
        registry: &dyn TrustedKeys,
        history: &WireVersions,
        misused: &mut ForgedSenderCache,
    ) -> Result<(Membership, AgentId), InvitationError> {
        let members = EncodedAgentCard::list_from_canonical_bytes(&self.cards)?;
        if members.len() > MEMBERS_MAX {
            return Err(MembershipError::Size(members.len()).into());
        }
        let own = members.iter().position(|card| card == local.encoded());
        let sender = members
            .iter()
            .position(|card| card.unverified_claims().public_key == self.sender_key);
        let Some((own, sender)) = own.zip(sender).filter(|(own, sender)| own != sender) else {
            return Err(InvitationError::NotAMember);
        };
        let verify_card = |index: usize| {
            let card = members[index].verify(registry, history);
            card.map_err(|_| MembershipError::Card { index })
        };
        // Authenticate the sender first, so that only a registered agent can make us verify the other cards.
        let sender_card = if misused.contains(&members[sender]) {
            self.verify_signature(&local.agent_id())?;
            verify_card(sender)?
        } else {
            let card = verify_card(sender)?;
            self.verify_signature(&local.agent_id())
                .inspect_err(|_| misused.add(&card))?;
            card
        };
        let mut cards = vec![local.clone(), sender_card];
        for index in (0..members.len()).filter(|index| ![own, sender].contains(index)) {
            cards.push(verify_card(index)?);
        }
        let membership = Membership::from_cards(cards, history)?;
        let sorted = &membership.descriptor().members;
        if let Some(index) = (0..members.len()).find(|index| members[*index] != sorted[*index]) {
            return Err(MembershipError::Order { index }.into());
        }
        if *membership.conversation_id() != self.conversation_id {
            return Err(MembershipError::ForeignConversation.into());
        }
        Ok((membership, members[sender].unverified_claims().agent_id))
    }

    fn encode_with_signature(&self, signature: &[u8]) -> Vec<u8> {
        [
            &[INVITATION][..],
            &self.salt,
            self.conversation_id.as_bytes(),
            self.secret
                .as_ref()
                .map_or(&NO_SECRET, |secret| secret.as_bytes()),
            self.sender_key.as_bytes(),
            signature,
            &self.cards,
        ]
        .concat()
    }
}
