//! Sends the envelopes that accompany no message: requests for a secret, their answers, notices and signed heads.
//!
//! They bypass the outbox, because they are due before a conversation is stored or has a topic. Only the fact that they
//! are due is kept. A failed attempt is repeated with new envelopes.

use std::mem::discriminant;

use conclave_crypto::AgentId;

use super::effect::{Effect, SendMode, Transmit};
use super::input::{AttemptId, SendOutcome, TimerId};
use super::run::Engine;
use super::step_builder::StepBuilder;
use super::timing::{SEND_ATTEMPTS_MAX, answer_interval, reconnect_delay};
use crate::binding::{FullNotice, HeadMessage, Publication};
use crate::values::ConversationId;

/// What a conversation has to announce.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Due {
    /// Ask the first two for the secret. A beginner does so by inviting all members.
    pub(super) ask: bool,
    /// Name the secret to all members that have not signed.
    pub(super) answer_all: bool,
    /// Name the secret to these members.
    askers: Vec<AgentId>,
    /// Tell the members that a share is used up.
    pub(super) full_notice: bool,
    /// The newest message of each kind about heads.
    head_messages: Vec<HeadMessage>,
}

impl Due {
    pub(super) fn answer(&mut self, asker: AgentId) {
        if !self.askers.contains(&asker) {
            self.askers.push(asker);
        }
    }

    pub(super) fn add_head_message(&mut self, message: HeadMessage) {
        self.head_messages
            .retain(|due| discriminant(due) != discriminant(&message));
        self.head_messages.push(message);
    }

    fn names_secret(&self) -> bool {
        self.answer_all || !self.askers.is_empty()
    }

    fn merge(&mut self, other: Due) {
        self.ask |= other.ask;
        self.answer_all |= other.answer_all;
        self.full_notice |= other.full_notice;
        for newer in std::mem::replace(&mut self.head_messages, other.head_messages) {
            self.add_head_message(newer);
        }
        for asker in other.askers {
            self.answer(asker);
        }
    }
}

/// The state of one conversation's announcements.
#[derive(Clone, Debug, Default)]
pub(super) struct Announcing {
    pub(super) due: Due,
    /// How often the secret was asked for on the current schedule.
    pub(super) asks: u32,
    /// When the secret was last asked for.
    pub(super) asked_ms: Option<u64>,
    /// All members were just invited without a proposal, so the first proposal needs no invitations.
    pub(super) has_invited: bool,
    /// How often the secret was named since the topic was opened.
    pub(super) answers: u32,
    /// When the secret was last named.
    answered_ms: Option<u64>,
    /// Failed attempts in a row.
    failures: u32,
}

/// An announcement that waits for its outcome. A conversation has at most one.
#[derive(Debug)]
pub(super) struct Announcement {
    attempt: AttemptId,
    since_ms: u64,
    conversation_id: ConversationId,
    due: Due,
}

impl Engine {
    /// Whether the Router has not yet accepted a conversation's announcement.
    pub(super) fn is_announcing(&self, id: &ConversationId) -> bool {
        self.announcements.iter().any(|sent| sent.conversation_id == *id)
    }

    /// Sends what is due in a conversation, or sets the timer for when it may be sent.
    pub(super) fn announce(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(instance) = self.shared.instance.filter(|_| !self.is_announcing(&id)) else {
            return;
        };
        let Some(watched) = self.shared.watched.get_mut(&id) else {
            return;
        };
        let (now_ms, is_read) = (builder.now_ms, watched.is_read());
        let is_paced = watched.is_strangers && self.shared.local.policy.is_paced;
        let announcing = &mut watched.announcing;
        // A request that waits gets no answer: it would show that the owner is online.
        if announcing.due == Due::default() || !(is_read || announcing.due.full_notice) {
            return;
        }
        let answered_ms = announcing.answered_ms.filter(|_| announcing.due.names_secret());
        let mut wait_ms = answered_ms.map_or(0, |at_ms| {
            answer_interval(announcing.answers).saturating_sub(now_ms.abs_diff(at_ms))
        });
        if is_paced {
            wait_ms = wait_ms.max(self.pace.announcing_wait_ms(now_ms));
        }
        if wait_ms > 0 {
            return builder.set_timer(TimerId::Announce(id), now_ms + wait_ms);
        }
        let due = std::mem::take(&mut announcing.due);
        if due.names_secret() {
            announcing.answered_ms = Some(now_ms);
            announcing.answers += 1;
        }
        announcing.has_invited |= due.ask && watched.keys.is_none() && self.conversations.contains_key(&id);
        let envelopes = self.announcement(&id, &due, builder);
        if envelopes.is_empty() {
            return self.announced(&id, builder);
        }
        if is_paced {
            self.pace.charge_announcing(envelopes.len(), now_ms);
        }
        let attempt = self.shared.outbox.new_attempt();
        self.announcements.push(Announcement {
            attempt,
            since_ms: now_ms,
            conversation_id: id,
            due,
        });
        builder.effect(Effect::Transmit(Box::new(Transmit {
            attempt,
            mode: SendMode::Initial,
            expected_router_instance_id: instance,
            conversation_id: id,
            envelopes,
            messages: Vec::new(),
        })));
    }

    fn announcement(
        &self,
        id: &ConversationId,
        due: &Due,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<Publication> {
        let Some(watched) = self.shared.watched.get(id) else {
            return Vec::new();
        };
        let (membership, conversation) = (&watched.membership, self.conversations.get(id));
        let mut receivers = membership.agent_ids();
        let Some(keys) = &watched.keys else {
            let begins =
                conversation.is_some_and(|stored| stored.head.is_none() && !stored.intents.is_empty());
            receivers.retain(|member| due.ask && (begins || membership.is_among_first_two(member)));
            return self.invitations(watched, &receivers, begins, builder);
        };
        let lacking = self.may_lack_secret(membership);
        receivers
            .retain(|member| due.askers.contains(member) || (due.answer_all && lacking.contains(member)));
        let mut envelopes = self.invitations(watched, &receivers, false, builder);
        for message in &due.head_messages {
            envelopes.push(keys.publication(&message.encode()));
        }
        if due.full_notice && !watched.is_read() {
            let records = conversation.map_or(0, |stored| stored.next_ordinal);
            let notice = FullNotice::sign(membership, records, &self.shared.local.key);
            envelopes.extend(notice.map(|notice| keys.publication(&notice.encode())));
        }
        envelopes
    }

    /// Handles the outcome of an announcement. Returns false if `attempt` is not one.
    pub(super) fn on_announcement_outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        let Some(place) = self.announcements.iter().position(|sent| sent.attempt == attempt) else {
            return false;
        };
        let Announcement {
            conversation_id: id,
            due,
            since_ms,
            ..
        } = self.announcements.swap_remove(place);
        // Repeating a refused announcement cannot help, and no promise of the protocol depends on one.
        if let SendOutcome::Accepted { .. } | SendOutcome::MessageInvalid = outcome {
            self.shared.outbox.trip.measure(since_ms, builder.now_ms);
            self.announced(&id, builder);
            self.to_announce.push(id);
        } else if let Some(watched) = self.shared.watched.get_mut(&id) {
            let (announcing, holds_posts) = (&mut watched.announcing, due.ask);
            announcing.due.merge(due);
            let at_ms = builder.now_ms + reconnect_delay(announcing.failures, builder.randomness);
            builder.set_timer(TimerId::Announce(id), at_ms);
            announcing.failures = announcing.failures.saturating_add(1);
            if holds_posts && announcing.failures >= SEND_ATTEMPTS_MAX {
                self.stop_waiting(&id, builder);
            }
        }
        if let SendOutcome::RouterRestarted { router_instance_id } = *outcome {
            self.attach(router_instance_id, builder);
        }
        true
    }

    fn announced(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(watched) = self.shared.watched.get_mut(id) else {
            return;
        };
        watched.announcing.failures = 0;
        if watched.row.owes_secret && !watched.announcing.due.answer_all {
            watched.row.owes_secret = false;
            self.save(id, builder);
        }
    }
}
