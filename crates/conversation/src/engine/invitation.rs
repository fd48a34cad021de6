//! Handles received invitations. Nothing is stored before an invitation is verified. Start at `on_invitation`.

use std::cmp::Reverse;

use conclave_crypto::AgentId;

use super::contacts::Standing;
use super::conversation::sealable;
use super::ignored::Ignored;
use super::limits::{REQUESTS_MAX, REQUESTS_PER_BEGINNER_MAX, REQUESTS_PER_CONTACT_MAX};
use super::run::Engine;
use super::step_builder::StepBuilder;
use super::watched::Watched;
use crate::binding::{ConversationSecret, Invitation, InvitationError, TopicKeys};
use crate::values::ConversationId;

/// What an invitation changes in a conversation's entry.
#[derive(Default, PartialEq)]
struct News {
    /// One of the first two names a secret that we may still take.
    secret: Option<ConversationSecret>,
    /// The beginner lacks the right secret, so the members that it invited lack it too.
    answer_all: bool,
    /// The sender asks for the secret.
    answer_sender: bool,
    /// A known agent begins a conversation that a stranger announced first.
    known_beginner: bool,
}

impl Engine {
    /// Handles an invitation from the invitation topic or from a direct topic.
    pub(super) fn on_invitation(
        &mut self,
        invitation: &Invitation,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let id = invitation.conversation_id;
        let Some(watched) = self.shared.watched.get(&id) else {
            return self.on_first_invitation(invitation, builder);
        };
        let sender = watched.membership.card_with_key(&invitation.sender_key);
        let sender = sender.ok_or(InvitationError::NotAMember)?.agent_id();
        // A group that has begun goes on with a blocked member, so that member must get the secret too.
        if !watched.row.has_signed && self.standing(&sender) == Standing::Blocked {
            return Err(Ignored::Blocked);
        }
        let news = self.news(invitation, &sender);
        if news == News::default() {
            return Err(Ignored::InvitationKnown);
        }
        invitation.verify_signature(&self.shared.local_id)?;
        if self.apply_news(id, sender, news, builder) {
            self.save(&id, builder);
        }
        Ok(())
    }

    fn on_first_invitation(
        &mut self,
        invitation: &Invitation,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if invitation.cards.is_empty() {
            return Err(Ignored::UnknownConversation);
        }
        let local = &self.shared.local;
        let (membership, sender) = invitation.verify(
            &local.card,
            &local.registry,
            &local.history,
            &mut self.misused_cards,
        )?;
        if self.blocked_member(&membership).is_some() {
            return Err(Ignored::Blocked);
        }
        if !sealable(&membership) {
            return Err(Ignored::NotSealable);
        }
        if let Some(oldest) = self.request_to_drop(&sender) {
            self.forget(oldest, builder);
        }
        self.watch(&membership, sender, builder.now_ms);
        self.apply_news(
            invitation.conversation_id,
            sender,
            self.news(invitation, &sender),
            builder,
        );
        self.save(&invitation.conversation_id, builder);
        Ok(())
    }

    fn news(&self, invitation: &Invitation, sender: &AgentId) -> News {
        let mut news = News::default();
        let Some(watched) = self.shared.watched.get(&invitation.conversation_id) else {
            return news;
        };
        let (membership, begins) = (&watched.membership, !invitation.cards.is_empty());
        let own = watched.keys.as_ref().map(TopicKeys::secret);
        let named = invitation
            .secret
            .filter(|_| membership.is_among_first_two(sender));
        news.known_beginner = begins && watched.is_strangers && self.standing(sender) == Standing::Known;
        if membership.is_among_first_two(&self.shared.local_id) {
            news.answer_all = begins && named != own && !self.may_lack_secret(membership).is_empty();
            news.answer_sender = !begins && !membership.is_among_first_two(sender);
        } else {
            // Only a conversation from before private topics can be signed and still lack its secret.
            let is_final = watched.row.has_signed && own.is_some();
            news.secret = named.filter(|_| named != own && !is_final);
        }
        news
    }

    /// Returns true if the entry must be saved.
    fn apply_news(
        &mut self,
        id: ConversationId,
        sender: AgentId,
        news: News,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        let Some(watched) = self.shared.watched.get_mut(&id) else {
            return false;
        };
        let before = watched.row.clone();
        if news.known_beginner {
            watched.row.beginner_agent_id = sender;
        }
        let due = &mut watched.announcing.due;
        due.answer_all |= news.answer_all;
        watched.row.owes_secret |= news.answer_all;
        if news.answer_sender {
            due.answer(sender);
        }
        let has_changed = watched.row != before || news.secret.is_some();
        self.to_announce.push(id);
        if let Some(secret) = news.secret {
            self.take_secret(id, secret, builder);
        }
        has_changed
    }

    /// The invitations that nothing was signed for, and that the owner has not decided on.
    pub(super) fn unsigned_requests(&self) -> Vec<&Watched> {
        let is_request = |watched: &&Watched| {
            !watched.row.consent.is_decided()
                && !self.conversations.contains_key(&watched.row.conversation_id)
        };
        self.shared
            .watched
            .values()
            .map(Box::as_ref)
            .filter(is_request)
            .collect()
    }

    /// Returns the request that must make room for one more of `beginner`. Only its own can make room for a contact's.
    fn request_to_drop(&self, beginner: &AgentId) -> Option<ConversationId> {
        let is_stranger = self.standing(beginner) != Standing::Known;
        let mut rivals = self.unsigned_requests();
        rivals.retain(|rival| rival.is_strangers == is_stranger);
        let count = |agent: &AgentId| {
            rivals
                .iter()
                .filter(|rival| rival.row.beginner_agent_id == *agent)
                .count()
        };
        let own_max = if is_stranger {
            REQUESTS_PER_BEGINNER_MAX
        } else {
            REQUESTS_PER_CONTACT_MAX
        };
        let drops_own = count(beginner) >= own_max;
        let is_full = is_stranger && rivals.len() >= REQUESTS_MAX;
        let rows = rivals.iter().map(|rival| &rival.row);
        rows.filter(|row| {
            if drops_own {
                row.beginner_agent_id == *beginner
            } else {
                is_full
            }
        })
        .max_by_key(|row| (count(&row.beginner_agent_id), Reverse(row.watch_sequence)))
        .map(|row| row.conversation_id)
    }
}
