//! Tells the shell which envelopes must wait for the Registry's latest keys (decision 0029).

use super::input::{Delivered, Feed};
use super::run::Engine;
use crate::binding::{Invitation, InvitationError, MisusedCards, TopicContent, open_invitation};
use crate::membership::MembershipError;

impl Engine {
    /// Whether an envelope is an invitation with a card that no trusted key has signed. The engine would drop it, so a
    /// shell that is fetching keys should finish first. This costs as much as handling the invitation, and is not paced.
    pub fn may_need_new_key(&self, delivered: &Delivered) -> bool {
        self.invitation_in(delivered).is_some_and(|invitation| {
            let local = &self.shared.local;
            matches!(
                invitation.verify(
                    &local.card,
                    &local.registry,
                    &local.history,
                    &mut MisusedCards::default()
                ),
                Err(InvitationError::Membership(MembershipError::Card { .. }))
            )
        })
    }

    fn invitation_in(&self, Delivered { feed, data, .. }: &Delivered) -> Option<Invitation> {
        let Feed::Conversation(id) = feed else {
            return open_invitation(data, &self.shared.local_id, &self.shared.local.key).ok();
        };
        match TopicContent::parse(&self.topic_keys(id)?.open(data).ok()?).ok()? {
            TopicContent::Invitation(invitation) => Some(invitation),
            _ => None,
        }
    }
}
