//! Passes invitations, secrets and topic signatures to `topics`, and notifies the conversation of the
//! resulting changes. Start at `on_invitation`.

use crate::binding::{Invitation, InvitationError, TopicSignature};
use crate::engine::Engine;
use crate::engine::contacts::{ContactStatus, Party};
use crate::engine::io::{Feed, IgnoreReason, StepBuilder, TimerId};
use crate::engine::protocol::{Conversation, SharedState, can_seal_to_all};
use crate::engine::topics::{ConversationSetup, InvitationOutcome, InvitationUpdate, WatchedConversation};
use crate::store::rows::IndexRange;
use crate::values::ConversationId;

impl Engine {
    /// Handles an invitation from the invitation topic or from a direct topic.
    pub(super) fn on_invitation(
        &mut self,
        invitation: &Invitation,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let id = invitation.conversation_id;
        self.require_member(invitation)?;
        self.ensure_loaded(&id, builder)
            .map_err(|_| IgnoreReason::UnknownConversation)?;
        let Some(watched) = self.topics.get(&id) else {
            return self.on_first_invitation(invitation, builder);
        };
        let sender = watched.membership().card_with_key(&invitation.sender_key);
        let sender = sender.ok_or(InvitationError::NotAMember)?.agent_id();
        let status = self.contacts.contact_status(&sender);
        // An established group continues even with a blocked member, so that member must still be sent the
        // secret.
        if status == ContactStatus::Blocked && !watched.row().has_signed {
            return Err(IgnoreReason::Blocked);
        }
        let update = InvitationUpdate::verify(
            invitation,
            sender,
            status == ContactStatus::Known,
            self.conversation_setup(watched),
        )?;
        if self.apply_invitation_update(id, update, builder) {
            self.save_watched(&id, builder);
        }
        Ok(())
    }

    fn on_first_invitation(
        &mut self,
        invitation: &Invitation,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if !self.may_watch(&invitation.conversation_id) {
            return Err(IgnoreReason::Forgotten);
        }
        let (membership, sender) = self
            .topics
            .verify_first_invitation(invitation, self.shared.local())?;
        self.ensure_usage_loaded(membership.cards())
            .map_err(|_| IgnoreReason::UnknownConversation)?;
        if self.contacts.blocked_member(&membership).is_some() {
            return Err(IgnoreReason::Blocked);
        }
        if !can_seal_to_all(&membership) {
            return Err(IgnoreReason::NotSealable);
        }
        let party = Party::from_card(membership.card(&sender).ok_or(InvitationError::NotAMember)?);
        for pool in self.contacts.invitation_pools(party) {
            let unloaded = self.unloaded_index_rows(IndexRange::Invitations(pool));
            let loaded = self.topics.unsigned_invitations(&self.conversations);
            if let Some(oldest) = self.contacts.invitation_to_drop(pool, party, loaded, unloaded) {
                self.ensure_loaded(&oldest, builder)
                    .map_err(|_| IgnoreReason::UnknownConversation)?;
                self.delete_watched(oldest, builder);
            }
        }
        let is_known = self.contacts.party_status(party) == ContactStatus::Known;
        let watched =
            self.topics
                .get_or_create(&membership, sender, &self.shared.local().key, builder.now_ms);
        let setup = ConversationSetup::new(watched, None, self.shared.local_id());
        let update = InvitationUpdate::from_invitation(invitation, sender, is_known, setup);
        self.apply_invitation_update(invitation.conversation_id, update, builder);
        self.save_watched(&invitation.conversation_id, builder);
        Ok(())
    }

    /// Applies a verified invitation to a conversation's entry, switching topics if it brings a new secret.
    /// Returns whether the entry must be saved.
    fn apply_invitation_update(
        &mut self,
        id: ConversationId,
        update: InvitationUpdate,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        let Some(watched) = self.topics.get_mut(&id) else {
            return false;
        };
        let applied = watched.apply_invitation(update);
        self.announcer.schedule_check(id);
        if let InvitationOutcome::NewSecret { had_topic } = applied {
            if had_topic {
                self.feeds.change_topic(Feed::Conversation(id), builder);
            }
            self.switch_topic(id, builder);
        }
        applied != InvitationOutcome::Unchanged
    }

    /// Switches to the topic of a newly received secret: reads it from the start, and proposes the oldest
    /// unfinished post there.
    fn switch_topic(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        builder.cancel_timer(TimerId::Resend(id));
        self.start_reading(Feed::Conversation(id), builder);
        if let Some((conversation, shared)) = self.update_topic_state(&id) {
            conversation.propose_again(shared, builder);
            conversation.report_wait_state(shared, builder);
        }
    }

    /// Verifies and stores a member's topic signature. It is kept even if it arrives before the proposal,
    /// because the backend deduplicates identical envelopes and would not deliver it again.
    pub(super) fn on_topic_signature(
        &mut self,
        id: &ConversationId,
        signature: TopicSignature,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if self.conversations.get(id).is_some_and(Conversation::has_started) {
            return Err(IgnoreReason::Duplicate);
        }
        let watched = self.topics.get_mut(id).ok_or(IgnoreReason::UnknownConversation)?;
        watched.add_signature(signature, &self.shared.local_id())?;
        self.save_watched(id, builder);
        if let Some((conversation, shared)) = self.update_topic_state(id) {
            conversation.try_stage_and_certify(shared, builder);
        }
        Ok(())
    }

    /// Updates a stored conversation with the latest facts about its topic (the secret and topic signatures),
    /// and returns it so that the caller can act on them.
    pub(super) fn update_topic_state(
        &mut self,
        id: &ConversationId,
    ) -> Option<(&mut Conversation, &mut SharedState)> {
        let conversation = self.conversations.get_mut(id)?;
        conversation.set_topic(self.topics.get(id)?.topic_state(&self.shared.local_id()));
        Some((conversation, &mut self.shared))
    }

    /// Starts requesting a conversation's secret, if it is missing and the Router is reachable.
    pub(super) fn request_missing_secret(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        if let (Some(watched), Some(_)) = (self.topics.get_mut(&id), self.shared.router_instance()) {
            let is_stored = self.conversations.contains_key(&id);
            self.announcer.request_missing_secret(watched, is_stored, builder);
        }
    }

    /// Re-invites the members that have not signed a conversation's first post, if their invitations may have
    /// expired.
    ///
    /// The backend retains the proposal but not the invitations, and a member cannot find the topic without
    /// one. Restarting the endpoint resends them with the proposal, so this is for an endpoint that stays
    /// open after exhausting its resends.
    pub(super) fn reinvite_if_stale(&mut self, id: &ConversationId, now_ms: u64) {
        let is_starting = self
            .conversations
            .get(id)
            .is_some_and(|stored| !stored.has_started());
        if let Some(watched) = self.topics.get_mut(id).filter(|_| is_starting) {
            self.announcer.reinvite_if_stale(watched, now_ms);
        }
    }

    pub(super) fn conversation_setup<'a>(
        &'a self,
        watched: &'a WatchedConversation,
    ) -> ConversationSetup<'a> {
        ConversationSetup::new(
            watched,
            self.conversations.get(&watched.id()),
            self.shared.local_id(),
        )
    }
}
