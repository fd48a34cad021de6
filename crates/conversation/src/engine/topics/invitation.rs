//! Decides what a received invitation changes. Nothing is stored until the invitation is verified. Start at
//! `InvitationUpdate`.

use conclave_crypto::AgentId;

use super::conversation_setup::ConversationSetup;
use crate::binding::{ConversationSecret, ForgedSenderCache, Invitation, InvitationError, TopicKeys};
use crate::engine::io::{IgnoreReason, LocalAgent};
use crate::membership::MembershipError;

/// The changes that a received invitation makes to a conversation's `WatchedConversation` entry.
pub(crate) struct InvitationUpdate {
    pub(super) sender: AgentId,
    /// The conversation secret to adopt, if one of the two members that compute it (those with the lowest
    /// ids) sent a new one and ours is not yet final.
    pub(super) secret: Option<ConversationSecret>,
    /// Whether to send the secret to all members that may need it. Set when the initiator does not have the
    /// right secret, because then neither do the members it invited.
    pub(super) send_secret_to_all: bool,
    /// Whether the sender is requesting the secret and should be sent it.
    pub(super) send_secret_to_sender: bool,
    /// Whether a known agent is starting a conversation for which a stranger sent the first invitation.
    pub(super) has_known_initiator: bool,
}

/// The effect of applying an invitation to a conversation's entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum InvitationOutcome {
    /// No stored state changed.
    Unchanged,
    /// The entry's row changed.
    Changed,
    /// The entry adopted a new secret, which changed both its row and its topic.
    NewSecret {
        /// Whether the conversation was previously on another topic.
        had_topic: bool,
    },
}

impl InvitationUpdate {
    /// Determines what an invitation from `sender` would change. `is_known` indicates whether the sender is a
    /// known agent rather than a stranger.
    ///
    /// No signature is checked, so use [`InvitationUpdate::verify`] unless the invitation is already
    /// verified.
    pub(crate) fn from_invitation(
        invitation: &Invitation,
        sender: AgentId,
        is_known: bool,
        setup: ConversationSetup<'_>,
    ) -> Self {
        let watched = setup.watched();
        let membership = watched.membership();
        let is_starting = !invitation.cards.is_empty();
        let own = watched.keys().map(TopicKeys::secret);
        let named = invitation
            .unverified_secret()
            .filter(|_| membership.can_derive_secret(&sender));
        // The secret under which a GENESIS was signed never changes.
        let is_final = watched.row().has_signed && own.is_some();
        let can_derive_secret = setup.can_derive_secret();
        InvitationUpdate {
            sender,
            secret: named.filter(|_| !can_derive_secret && named != own && !is_final),
            send_secret_to_all: can_derive_secret
                && is_starting
                && named != own
                && !setup.members_needing_secret().is_empty(),
            send_secret_to_sender: can_derive_secret
                && !is_starting
                && !membership.can_derive_secret(&sender),
            has_known_initiator: is_starting && watched.is_from_stranger() && is_known,
        }
    }

    /// Determines what an invitation that claims to be from `sender` would change, and verifies its signature
    /// only if it would change something.
    pub(crate) fn verify(
        invitation: &Invitation,
        sender: AgentId,
        is_known: bool,
        setup: ConversationSetup<'_>,
    ) -> Result<Self, IgnoreReason> {
        let update = InvitationUpdate::from_invitation(invitation, sender, is_known, setup);
        if !(update.secret.is_some()
            || update.send_secret_to_all
            || update.send_secret_to_sender
            || update.has_known_initiator)
        {
            return Err(IgnoreReason::InvitationKnown);
        }
        invitation.verify_signature(&setup.local_id())?;
        Ok(update)
    }
}

/// Returns whether an invitation contains an agent card that no trusted Registry key has signed (decision
/// 0029).
pub(crate) fn has_unknown_signer(invitation: &Invitation, local: &LocalAgent) -> bool {
    let misused = &mut ForgedSenderCache::default();
    matches!(
        invitation.verify(&local.card, &local.registry, &local.history, misused),
        Err(InvitationError::Membership(MembershipError::Card { .. }))
    )
}
