//! Seals and opens invitations. An invitation is a message on a member's welcome topic that announces a conversation.
//!
//! An invitation creates no conversation state. It is verified so that an agent only watches conversations whose cards
//! the Registry signed and whose members include both the inviter and the invitee.

use conclave_crypto::agent_card::AgentCard;
use conclave_crypto::identifiers::{AgentId, MessageId};
use conclave_crypto::randomness::{Randomness, random_array};
use conclave_crypto::sealed_body;
use conclave_crypto::signed_message::{EncodedSignedMessage, SignedMessage};
use conclave_crypto::wire_version::{WireVersion, WireVersions};
use conclave_crypto::{AgentKey, TrustedKeys};

use crate::membership::{Membership, MembershipError};
use crate::values::{
    ClosedValue, ConversationInvitation, ConversationInvitationKind, MembershipDescriptor,
    MembershipDescriptorKind, ValueError,
};

/// Why an invitation is rejected or cannot be created.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvitationError {
    /// The message is not addressed to the local agent alone.
    #[error("the invitation is not addressed to this agent alone")]
    NotForMe,
    /// The signature does not verify with the sender's card.
    #[error("the invitation's signature does not verify")]
    WrongSignature,
    /// The sealed body cannot be opened.
    #[error("the invitation does not open")]
    Sealed,
    /// The plaintext is not an invitation.
    #[error(transparent)]
    Malformed(#[from] ValueError),
    /// The cards are not a valid membership of the declared conversation.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// The inviter or the invitee is not a member, or is listed with a different card.
    #[error("the invitation's members do not include this agent and the inviter as they are")]
    NotAMember,
    /// Sealing or signing failed: the inviter's key does not match its card, or a card's key is not a curve point.
    #[error("the invitation could not be sealed and signed")]
    NotSigned,
}

/// A verified invitation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invitation {
    membership: Membership,
    inviter: AgentId,
}

impl Invitation {
    /// The conversation's membership.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// The member that sent the invitation.
    pub fn inviter(&self) -> &AgentId {
        &self.inviter
    }

    /// Consumes the invitation and returns its membership.
    pub fn into_membership(self) -> Membership {
        self.membership
    }
}

/// Seals and signs an invitation. The result is the `data` of a Welcome on the invitee's topic.
///
/// `version` must be a live wire version, as for any outer message.
///
/// # Errors
/// [`InvitationError::NotAMember`], [`InvitationError::NotSigned`].
pub fn seal_invitation(
    membership: &Membership,
    inviter: &AgentCard,
    key: &AgentKey,
    invitee: &AgentId,
    version: WireVersion,
    randomness: &mut (impl Randomness + ?Sized),
) -> Result<SignedMessage, InvitationError> {
    let (Some(invitee), Some(member)) = (membership.card(invitee), membership.card(&inviter.agent_id()))
    else {
        return Err(InvitationError::NotAMember);
    };
    if member != inviter {
        return Err(InvitationError::NotAMember);
    }
    let plaintext = ConversationInvitation {
        sharness_version: membership.descriptor().sharness_version,
        kind: ConversationInvitationKind,
        conversation_id: *membership.conversation_id(),
        members: membership.descriptor().members.clone(),
    }
    .encode();
    let message_id = MessageId::from_bytes(random_array(randomness));
    let body = sealed_body::seal(&plaintext, &[invitee], inviter.agent_id(), message_id, randomness)
        .map_err(|_| InvitationError::NotSigned)?;
    SignedMessage::sign(inviter, key, &[invitee.agent_id()], message_id, &body, version)
        .map_err(|_| InvitationError::NotSigned)
}

/// Opens and verifies an invitation.
///
/// `inviter` is the sender's card, looked up at the Registry by [`EncodedSignedMessage::sender`]. `registry` is the
/// pinned key that must have signed every card.
///
/// # Errors
/// [`InvitationError`]. The sender is at fault: ignore the message.
pub fn open_invitation(
    message: &EncodedSignedMessage,
    inviter: &AgentCard,
    local: &AgentCard,
    key: &AgentKey,
    registry: &dyn TrustedKeys,
    live: &WireVersions,
    history: &WireVersions,
) -> Result<Invitation, InvitationError> {
    if message.recipients() != [local.agent_id()] {
        return Err(InvitationError::NotForMe);
    }
    let message = message
        .verify(inviter, live)
        .map_err(|_| InvitationError::WrongSignature)?;
    let plaintext = sealed_body::open(local, key, &message).map_err(|_| InvitationError::Sealed)?;
    let invitation = ConversationInvitation::decode_over(history, &plaintext)?;
    let descriptor = MembershipDescriptor {
        sharness_version: invitation.sharness_version,
        kind: MembershipDescriptorKind,
        conversation_id: invitation.conversation_id,
        members: invitation.members,
    };
    let membership = Membership::verify(descriptor, registry, history)?;
    if [inviter, local]
        .iter()
        .any(|card| membership.card(&card.agent_id()) != Some(card))
    {
        return Err(InvitationError::NotAMember);
    }
    Ok(Invitation {
        membership,
        inviter: inviter.agent_id(),
    })
}
