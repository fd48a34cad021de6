//! Brings all members onto one topic before a conversation begins (decision 0023).
//!
//! A member outside the first two uses the latest secret that one of them named, until it signs a GENESIS. In a group
//! that can bear a faulty member, each member also signs its topic, and nobody stages a GENESIS without all these
//! signatures. Otherwise one of the first two could name another secret to Carol, carry the messages between the two
//! topics until the group has begun, and then cut Carol off for good.

use conclave_crypto::AgentId;

use super::ignored::Ignored;
use super::input::{Feed, TimerId};
use super::run::Engine;
use super::shared::Shared;
use super::stall::Touched;
use super::step_builder::StepBuilder;
use super::timing::{RESEND_BASE_MS, RESENDS_MAX, jittered};
use super::watched::Watched;
use crate::binding::{ConversationSecret, TopicKeys, TopicSignature};
use crate::membership::Membership;
use crate::values::ConversationId;

/// Smaller groups need every member for every post, so cutting one off gains nothing over staying silent.
fn needs_topic_signatures(membership: &Membership) -> bool {
    membership.quorum() < membership.len()
}

impl Shared {
    pub(super) fn has_secret(&self, membership: &Membership) -> bool {
        let watched = self.watched.get(membership.conversation_id());
        watched.is_some_and(|watched| watched.keys.is_some())
    }

    /// The other members whose topic signature is needed before a GENESIS may be staged.
    pub(super) fn unconfirmed(&self, membership: &Membership) -> Vec<AgentId> {
        let watched = self.watched.get(membership.conversation_id());
        let Some(watched) = watched.filter(|_| needs_topic_signatures(membership)) else {
            return Vec::new();
        };
        let mut members = membership.agent_ids();
        members.retain(|member| *member != self.local_id && !watched.is_confirmed_by(member));
        members
    }
}

impl Watched {
    fn is_confirmed_by(&self, member: &AgentId) -> bool {
        let signer =
            |signature: &TopicSignature| self.membership.cards()[usize::from(signature.place)].agent_id();
        self.signatures
            .iter()
            .any(|signature| signer(signature) == *member)
    }

    /// Verifies another member's topic signature and keeps it.
    pub(super) fn add_signature(
        &mut self,
        signature: TopicSignature,
        local: &AgentId,
    ) -> Result<(), Ignored> {
        let card = self.membership.cards().get(usize::from(signature.place));
        let claimed = card.ok_or(Ignored::InvalidNotice)?.agent_id();
        if claimed == *local || self.is_confirmed_by(&claimed) {
            return Err(Ignored::Duplicate);
        }
        let signer = self
            .keys
            .as_ref()
            .and_then(|keys| signature.signer(&self.membership, keys));
        signer.ok_or(Ignored::InvalidNotice)?;
        self.signatures.push(signature);
        Ok(())
    }
}

impl Engine {
    /// Stores a topic signature, even before the proposal: the backend delivers equal envelopes only once.
    pub(super) fn on_topic_signature(
        &mut self,
        id: &ConversationId,
        signature: TopicSignature,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if self
            .conversations
            .get(id)
            .is_some_and(|conversation| conversation.head.is_some())
        {
            return Err(Ignored::Duplicate);
        }
        let watched = self
            .shared
            .watched
            .get_mut(id)
            .ok_or(Ignored::UnknownConversation)?;
        watched.add_signature(signature, &self.shared.local_id)?;
        self.save(id, builder);
        if let Some(conversation) = self.conversations.get_mut(id)
            && let Some(locked) = conversation.locked
        {
            conversation.evaluate(locked, &mut self.shared, builder);
        }
        Ok(())
    }

    /// The topic signatures to publish before each bundle: our own once we have signed a GENESIS, all once we have
    /// staged one, and none once it is certified.
    pub(super) fn signatures_to_show(&self, watched: &Watched, keys: &TopicKeys) -> Vec<TopicSignature> {
        let mut signatures = Vec::new();
        if let Some(conversation) = self.conversations.get(&watched.row.conversation_id)
            && conversation.head.is_none()
            && watched.row.has_signed
            && needs_topic_signatures(&watched.membership)
        {
            if conversation.staged_successor().is_some() {
                signatures.clone_from(&watched.signatures);
            }
            signatures.extend(TopicSignature::sign(
                &watched.membership,
                keys,
                &self.shared.local.key,
            ));
        }
        signatures
    }

    /// After a post was signed or certified: makes the secret final, and drops topic signatures that are needed no more.
    pub(super) fn keep_beginning(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let (Some(conversation), Some(watched)) =
            (self.conversations.get(id), self.shared.watched.get_mut(id))
        else {
            return;
        };
        let mut has_changed = !std::mem::replace(&mut watched.row.has_signed, true);
        if conversation.head.is_some() {
            has_changed |= !std::mem::take(&mut watched.signatures).is_empty();
        }
        if has_changed {
            self.save(id, builder);
        }
    }

    /// Moves to the topic of a newly named secret: reads it from its start, and proposes the oldest post there.
    pub(super) fn take_secret(
        &mut self,
        id: ConversationId,
        secret: ConversationSecret,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(watched) = self.shared.watched.get_mut(&id) else {
            return;
        };
        watched.row.secret = Some(secret);
        watched.signatures.clear();
        if watched.keys.replace(TopicKeys::new(&secret, &id)).is_some() {
            self.leave_topic(id, builder);
        }
        builder.cancel_timer(TimerId::Resend(id));
        self.start_reading(Feed::Conversation(id), builder);
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.close_proposal(builder);
            if conversation.dormant.is_none() {
                conversation.rearm(&mut self.shared, builder);
                conversation.propose(&mut self.shared, builder);
            }
        }
        self.show_waits(Touched::One(id), builder);
    }

    /// Starts asking for a conversation's secret, if it is missing.
    ///
    /// A stored conversation asks at once, and again on the schedule of proposals. An invited member normally gets the
    /// secret without asking. It asks once after a delay, because the answer may have overtaken the invitation.
    pub(super) fn seek_secret(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(watched) = self.shared.watched.get_mut(&id) else {
            return;
        };
        if watched.keys.is_some() || !watched.is_read() || self.shared.instance.is_none() {
            return;
        }
        watched.announcing.asks = 0;
        let is_overdue = builder.now_ms.abs_diff(watched.row.created_ms) >= RESEND_BASE_MS;
        if self.conversations.contains_key(&id) || is_overdue {
            self.ask_for_secret(id, builder);
        } else {
            schedule_ask(id, 0, builder);
        }
    }

    /// Handles the resend timer while the secret is missing.
    pub(super) fn ask_again(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let lacking = self
            .shared
            .watched
            .get(&id)
            .filter(|watched| watched.keys.is_none());
        let asked_ms = lacking.and_then(|watched| watched.announcing.asked_ms);
        match asked_ms.and_then(|asked_ms| self.shared.outbox.trip.postponed(asked_ms, builder.now_ms)) {
            Some(at_ms) => builder.set_timer(TimerId::Resend(id), at_ms),
            None => self.ask_for_secret(id, builder),
        }
    }

    /// Asks for the secret, if it is still missing.
    fn ask_for_secret(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(watched) = self
            .shared
            .watched
            .get_mut(&id)
            .filter(|watched| watched.keys.is_none())
        else {
            return;
        };
        let announcing = &mut watched.announcing;
        announcing.due.ask = true;
        announcing.asked_ms = Some(builder.now_ms);
        self.to_announce.push(id);
        if self.conversations.contains_key(&id) && announcing.asks < RESENDS_MAX {
            schedule_ask(id, announcing.asks, builder);
            announcing.asks += 1;
        }
    }

    /// The other members whose signature on the GENESIS is missing.
    pub(super) fn unsigned_members(&self, membership: &Membership) -> Vec<AgentId> {
        let mut members = match self.conversations.get(membership.conversation_id()) {
            Some(conversation) if conversation.head.is_some() => Vec::new(),
            Some(conversation) => {
                conversation.missing(conversation.locked_action().map(|locked| &locked.signatures))
            }
            None => membership.agent_ids(),
        };
        members.retain(|member| *member != self.shared.local_id);
        members
    }

    /// The other members that have not signed the GENESIS and cannot compute the secret.
    pub(super) fn may_lack_secret(&self, membership: &Membership) -> Vec<AgentId> {
        let mut members = self.unsigned_members(membership);
        members.retain(|member| !membership.is_among_first_two(member));
        members
    }
}

fn schedule_ask(id: ConversationId, doublings: u32, builder: &mut StepBuilder<'_>) {
    let at_ms = builder.now_ms + jittered(RESEND_BASE_MS, doublings, builder.randomness);
    builder.set_timer(TimerId::Resend(id), at_ms);
}
