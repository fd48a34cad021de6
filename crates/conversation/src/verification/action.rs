//! Verifies GENESIS and POST actions against a membership. Start at `VerifiedAction`.

use super::{Position, VerificationError};
use crate::membership::Membership;
use crate::values::{
    ActionCore, ActionHash, AnchorHash, ConversationId, GenesisActionCore, GenesisAnchorBody, MembershipHash,
    PostActionCore, PostIntent,
};

/// An action that passed cross-field validation against one membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedAction {
    core: ActionCore,
    hash: ActionHash,
    anchor_hash: AnchorHash,
}

impl VerifiedAction {
    /// Verifies an action against a membership.
    ///
    /// For the GENESIS of an unknown conversation, first verify the embedded descriptor with [`Membership::verify`] and
    /// pass the result.
    ///
    /// # Errors
    /// [`VerificationError`] names the failed check.
    pub fn verify(core: ActionCore, membership: &Membership) -> Result<Self, VerificationError> {
        let anchor_hash = match &core {
            ActionCore::Genesis(core) => verify_genesis(core, membership)?,
            ActionCore::Post(core) => verify_post(core, membership)?,
        };
        Ok(Self {
            hash: core.hash(),
            core,
            anchor_hash,
        })
    }

    /// The action.
    pub fn core(&self) -> &ActionCore {
        &self.core
    }

    /// Unwraps the action.
    pub fn into_core(self) -> ActionCore {
        self.core
    }

    /// Its hash.
    pub fn hash(&self) -> &ActionHash {
        &self.hash
    }

    /// The hash of the action's anchor; for GENESIS, of the embedded anchor.
    pub fn anchor_hash(&self) -> &AnchorHash {
        &self.anchor_hash
    }

    /// The position that the action extends.
    pub fn position(&self) -> Position {
        Position {
            record_hash: self.core.previous_record_hash().copied(),
            anchor_hash: self.anchor_hash,
        }
    }
}

/// Returns the hash of the embedded anchor.
pub(super) fn verify_genesis(
    core: &GenesisActionCore,
    membership: &Membership,
) -> Result<AnchorHash, VerificationError> {
    if core.membership != *membership.descriptor() {
        return Err(VerificationError::ForeignMembership("GENESIS"));
    }
    if core.conversation_id != *membership.conversation_id() {
        return Err(VerificationError::ForeignConversation("GENESIS"));
    }
    verify_genesis_anchor(&core.anchor, membership)?;
    if core.sharness_version != core.post_intent.sharness_version {
        return Err(VerificationError::ForeignVersion("GENESIS"));
    }
    verify_intent(&core.post_intent, membership)?;
    if core.post_intent.hash() != core.post_intent_hash {
        return Err(VerificationError::WrongHash("post intent hash"));
    }
    Ok(core.anchor.hash())
}

/// Returns the anchor the action names.
pub(super) fn verify_post(
    core: &PostActionCore,
    membership: &Membership,
) -> Result<AnchorHash, VerificationError> {
    belongs_to(membership, core.conversation_id, core.membership_hash, "POST")?;
    if core.sharness_version != core.post_intent.sharness_version {
        return Err(VerificationError::ForeignVersion("POST"));
    }
    verify_intent(&core.post_intent, membership)?;
    if core.post_intent.hash() != core.post_intent_hash {
        return Err(VerificationError::WrongHash("post intent hash"));
    }
    Ok(core.anchor_hash)
}

pub(super) fn verify_genesis_anchor(
    body: &GenesisAnchorBody,
    membership: &Membership,
) -> Result<(), VerificationError> {
    belongs_to(
        membership,
        body.conversation_id,
        body.membership_hash,
        "the genesis anchor",
    )?;
    // Everyone copies the descriptor's version, so that concurrent first posts derive one anchor.
    if body.sharness_version != membership.descriptor().sharness_version {
        return Err(VerificationError::ForeignVersion("the genesis anchor"));
    }
    Ok(())
}

/// Checks that a post is a member's, and names this conversation and membership.
pub(crate) fn verify_intent(intent: &PostIntent, membership: &Membership) -> Result<(), VerificationError> {
    belongs_to(
        membership,
        intent.conversation_id,
        intent.membership_hash,
        "the post intent",
    )?;
    if !membership.contains(&intent.author_agent_id) {
        return Err(VerificationError::NotAMember("author"));
    }
    Ok(())
}

/// Checks that a value names this conversation and this membership. `what` names the value in the error.
pub(super) fn belongs_to(
    membership: &Membership,
    conversation_id: ConversationId,
    membership_hash: MembershipHash,
    what: &'static str,
) -> Result<(), VerificationError> {
    if conversation_id != *membership.conversation_id() {
        return Err(VerificationError::ForeignConversation(what));
    }
    if membership_hash != *membership.hash() {
        return Err(VerificationError::ForeignMembership(what));
    }
    Ok(())
}
