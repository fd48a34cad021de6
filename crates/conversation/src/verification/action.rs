//! Verifies GENESIS and POST actions against a membership. Start at `VerifiedAction`.

use super::{HistoryPosition, VerificationError};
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
    /// For the GENESIS of an unknown conversation, first verify the embedded descriptor with
    /// [`Membership::verify`] and pass the result.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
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

    /// Returns the underlying action core.
    pub fn core(&self) -> &ActionCore {
        &self.core
    }

    /// Unwraps the action.
    pub fn into_core(self) -> ActionCore {
        self.core
    }

    /// Returns the action's hash.
    pub fn hash(&self) -> &ActionHash {
        &self.hash
    }

    /// Returns the hash of the action's anchor. For a GENESIS, this is the hash of the embedded anchor.
    pub fn anchor_hash(&self) -> &AnchorHash {
        &self.anchor_hash
    }

    /// Returns the position that the action extends.
    pub fn position(&self) -> HistoryPosition {
        HistoryPosition {
            record_hash: self.core.previous_record_hash().copied(),
            anchor_hash: self.anchor_hash,
        }
    }
}

/// Verifies a GENESIS action against a membership, and returns the hash of its embedded anchor.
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

/// Verifies a POST action against a membership, and returns the anchor hash that it declares.
pub(super) fn verify_post(
    core: &PostActionCore,
    membership: &Membership,
) -> Result<AnchorHash, VerificationError> {
    check_same_conversation(membership, core.conversation_id, core.membership_hash, "POST")?;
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
    check_same_conversation(
        membership,
        body.conversation_id,
        body.membership_hash,
        "the genesis anchor",
    )?;
    // Every member copies the descriptor's version, so that concurrent first posts derive the same anchor.
    if body.sharness_version != membership.descriptor().sharness_version {
        return Err(VerificationError::ForeignVersion("the genesis anchor"));
    }
    Ok(())
}

/// Checks that a post's author is a member, and that the post refers to this conversation and membership.
pub(crate) fn verify_intent(intent: &PostIntent, membership: &Membership) -> Result<(), VerificationError> {
    check_same_conversation(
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

/// Checks that a value's conversation id and membership hash match `membership`. `what` describes the value
/// in the error.
pub(super) fn check_same_conversation(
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
