//! Decides what a received invitation changes. Nothing is stored until the invitation is verified. Start at
//! `InvitationUpdate`.

use conclave_crypto::AgentId;

use super::beginning::Beginning;
use crate::binding::{ConversationSecret, Invitation, InvitationError, MisusedCards, TopicKeys};
use crate::engine::io::{Ignored, Local};
use crate::membership::MembershipError;

/// The changes that a received invitation makes to a conversation's `Watched` entry.
pub(crate) struct InvitationUpdate {
    pub(super) sender: AgentId,
    /// The conversation secret to adopt, if one of the two members that compute it (those with the lowest
    /// ids) sent a new one and ours is not yet final.
    pub(super) secret: Option<ConversationSecret>,
    /// Whether to send the secret to all members that may need it. Set when the initiator does not have the
    /// right secret, because then neither do the members it invited.
    pub(super) answer_all: bool,
    /// Whether the sender is requesting the secret and should be sent it.
    pub(super) answer_sender: bool,
    /// Whether a known agent is starting a conversation for which a stranger sent the first invitation.
    pub(super) known_beginner: bool,
}

/// The effect of applying an invitation to a conversation's entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Applied {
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
    pub(crate) fn read(
        invitation: &Invitation,
        sender: AgentId,
        is_known: bool,
        beginning: Beginning<'_>,
    ) -> Self {
        let watched = beginning.watched();
        let membership = watched.membership();
        let begins = !invitation.cards.is_empty();
        let own = watched.keys().map(TopicKeys::secret);
        let named = invitation
            .unverified_secret()
            .filter(|_| membership.is_among_first_two(&sender));
        // The secret under which a GENESIS was signed never changes.
        let is_final = watched.row().has_signed && own.is_some();
        let answers = beginning.names_secret();
        InvitationUpdate {
            sender,
            secret: named.filter(|_| !answers && named != own && !is_final),
            answer_all: answers && begins && named != own && !beginning.may_lack_secret().is_empty(),
            answer_sender: answers && !begins && !membership.is_among_first_two(&sender),
            known_beginner: begins && watched.is_strangers() && is_known,
        }
    }

    /// Determines what an invitation that claims to be from `sender` would change, and verifies its signature
    /// only if it would change something.
    pub(crate) fn verify(
        invitation: &Invitation,
        sender: AgentId,
        is_known: bool,
        beginning: Beginning<'_>,
    ) -> Result<Self, Ignored> {
        let update = InvitationUpdate::read(invitation, sender, is_known, beginning);
        if !(update.secret.is_some() || update.answer_all || update.answer_sender || update.known_beginner) {
            return Err(Ignored::InvitationKnown);
        }
        invitation.verify_signature(&beginning.local_id())?;
        Ok(update)
    }
}

/// Returns whether an invitation contains an agent card that no trusted Registry key has signed (decision
/// 0029).
pub(crate) fn has_unknown_signer(invitation: &Invitation, local: &Local) -> bool {
    let misused = &mut MisusedCards::default();
    matches!(
        invitation.verify(&local.card, &local.registry, &local.history, misused),
        Err(InvitationError::Membership(MembershipError::Card { .. }))
    )
}
