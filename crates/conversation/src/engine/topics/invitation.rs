//! Decides what a received invitation changes. Nothing is stored before an invitation is verified. Start at
//! `InvitationUpdate`.

use conclave_crypto::AgentId;

use super::beginning::Beginning;
use crate::binding::{ConversationSecret, Invitation, InvitationError, MisusedCards, TopicKeys};
use crate::engine::io::{Ignored, Local};
use crate::membership::MembershipError;

/// What an invitation changes in a conversation's entry.
pub(crate) struct InvitationUpdate {
    pub(super) sender: AgentId,
    /// One of the first two names a secret that we may still take.
    pub(super) secret: Option<ConversationSecret>,
    /// The beginner lacks the right secret, so the members that it invited lack it too.
    pub(super) answer_all: bool,
    /// The sender asks for the secret.
    pub(super) answer_sender: bool,
    /// A known agent begins a conversation that a stranger announced first.
    pub(super) known_beginner: bool,
}

/// What an invitation changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Applied {
    /// Nothing that is stored.
    Unchanged,
    /// The entry's row.
    Changed,
    /// The entry's row and its topic.
    NewSecret {
        /// Whether the conversation leaves another topic.
        had_topic: bool,
    },
}

impl InvitationUpdate {
    /// Works out what an invitation from `sender` would change. `is_known` says whether the owner knows the sender.
    ///
    /// This checks no signature. Use [`InvitationUpdate::verify`] unless the invitation is verified already.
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

    /// Reads an invitation that claims to be from `sender`. Verifies its signature only if it would change anything.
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

/// Whether an invitation has a card that no trusted key of the Registry has signed (decision 0029).
pub(crate) fn has_unknown_signer(invitation: &Invitation, local: &Local) -> bool {
    let misused = &mut MisusedCards::default();
    matches!(
        invitation.verify(&local.card, &local.registry, &local.history, misused),
        Err(InvitationError::Membership(MembershipError::Card { .. }))
    )
}
