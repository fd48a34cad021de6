//! Keeps what one conversation has to announce, and how often it has asked and answered. Start at `Announcing`.

use std::mem::discriminant;

use conclave_crypto::{AgentId, Randomness};

use crate::binding::HeadMessage;
use crate::engine::io::timing::{
    REINVITE_AFTER_MS, RESENDS_MAX, SEND_ATTEMPTS_MAX, answer_interval, reconnect_delay,
};
use crate::engine::outbox::Purpose;

/// What a conversation has to announce.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Due {
    /// Ask the first two for the secret. A beginner does so by inviting all members.
    pub(super) ask: bool,
    /// Re-invite the members that have not signed the first post.
    pub(super) reinvite: bool,
    /// Name the secret to all members that have not signed.
    pub(super) answer_all: bool,
    /// Name the secret to these members.
    pub(super) askers: Vec<AgentId>,
    /// Tell the members that a quota is used up.
    pub(super) full_notice: bool,
    /// Wake the members that are programs.
    pub(super) nudge: bool,
    /// The newest message of each kind about heads.
    pub(super) head_messages: Vec<HeadMessage>,
}

impl Due {
    fn answer(&mut self, asker: AgentId) {
        if !self.askers.contains(&asker) {
            self.askers.push(asker);
        }
    }

    fn add_head_message(&mut self, message: HeadMessage) {
        self.head_messages
            .retain(|due| discriminant(due) != discriminant(&message));
        self.head_messages.push(message);
    }

    fn names_secret(&self) -> bool {
        self.answer_all || !self.askers.is_empty()
    }

    fn merge(&mut self, other: Due) {
        self.ask |= other.ask;
        self.reinvite |= other.reinvite;
        self.answer_all |= other.answer_all;
        self.full_notice |= other.full_notice;
        self.nudge |= other.nudge;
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
    due: Due,
    /// How often the secret was asked for on the current schedule.
    asks: u32,
    /// When the secret was last asked for.
    asked_ms: Option<u64>,
    /// All members were just invited without a proposal, so the first proposal needs no invitations.
    has_invited: bool,
    /// When this engine last invited the members to a first post of the local agent.
    invited_ms: Option<u64>,
    /// How often the secret was named since the topic was opened.
    answers: u32,
    /// When the secret was last named.
    answered_ms: Option<u64>,
    /// Failed attempts in a row.
    failures: u32,
}

impl Announcing {
    /// `owes_secret` says whether the secret must still be named to all members that have not signed.
    pub(super) fn new(owes_secret: bool) -> Self {
        let mut announcing = Announcing::default();
        announcing.due.answer_all = owes_secret;
        announcing
    }

    /// Makes it due to name the secret to one member.
    pub(super) fn answer(&mut self, asker: AgentId) {
        self.due.answer(asker);
    }

    /// Makes it due to name the secret to all members that have not signed.
    pub(super) fn answer_all(&mut self) {
        self.due.answer_all = true;
    }

    /// Whether it is due to name the secret to all members that have not signed.
    pub(super) fn owes_all(&self) -> bool {
        self.due.answer_all
    }

    pub(super) fn set_full_notice(&mut self, is_due: bool) {
        self.due.full_notice = is_due;
    }

    pub(super) fn nudge(&mut self) {
        self.due.nudge = true;
    }

    pub(super) fn add_head_message(&mut self, message: HeadMessage) {
        // A program cannot answer while it sleeps.
        self.due.nudge |= matches!(message, HeadMessage::Request { .. });
        self.due.add_head_message(message);
    }

    /// Makes it due to ask for the secret. Only a conversation that `is_stored` asks again: then this returns how often
    /// the delay until the next request doubles.
    pub(super) fn ask(&mut self, is_stored: bool, now_ms: u64) -> Option<u32> {
        self.due.ask = true;
        self.asked_ms = Some(now_ms);
        let doublings = (is_stored && self.asks < RESENDS_MAX).then_some(self.asks)?;
        self.asks += 1;
        Some(doublings)
    }

    /// Schedules new invitations if the last ones are so old that they may have expired.
    pub(super) fn reinvite_if_stale(&mut self, now_ms: u64) {
        let is_stale = |invited_ms| now_ms.saturating_sub(invited_ms) >= REINVITE_AFTER_MS;
        self.due.reinvite |= self.invited_ms.is_some_and(is_stale);
    }

    /// When the secret was last asked for.
    pub(super) fn asked_ms(&self) -> Option<u64> {
        self.asked_ms
    }

    /// Begins the schedule of requests for the secret again.
    pub(super) fn restart_asking(&mut self) {
        self.asks = 0;
    }

    /// Returns to the shortest interval between two answers.
    pub(super) fn restart_answering(&mut self) {
        self.answers = 0;
    }

    /// How many milliseconds the next announcement must wait; `None` if none is due.
    pub(super) fn wait_ms(&self, is_read: bool, now_ms: u64) -> Option<u64> {
        // An invitation that waits gets no answer: it would show that the owner is online.
        if self.due == Due::default() || !(is_read || self.due.full_notice) {
            return None;
        }
        let answered_ms = self.answered_ms.filter(|_| self.due.names_secret());
        Some(answered_ms.map_or(0, |at_ms| {
            answer_interval(self.answers).saturating_sub(now_ms.abs_diff(at_ms))
        }))
    }

    /// Takes what is due, to publish it now. `asking_invites` says whether a request for the secret invites all members.
    pub(super) fn take_due(&mut self, asking_invites: bool, now_ms: u64) -> Due {
        let due = std::mem::take(&mut self.due);
        if due.names_secret() {
            self.answered_ms = Some(now_ms);
            self.answers += 1;
        }
        self.has_invited |= due.ask && asking_invites;
        if due.reinvite || (due.ask && asking_invites) {
            self.invited_ms = Some(now_ms);
        }
        due
    }

    /// Whether all members were just invited, so that the next bundle needs no invitations.
    pub(super) fn has_invited(&self) -> bool {
        self.has_invited
    }

    /// Notes that a bundle was made, whose first message has this `purpose`.
    pub(super) fn on_bundled(&mut self, purpose: Purpose, now_ms: u64) {
        self.has_invited = false;
        if purpose == Purpose::Genesis {
            self.invited_ms = Some(now_ms);
        }
    }

    pub(super) fn on_success(&mut self) {
        self.failures = 0;
    }

    /// Makes a failed announcement due again.
    pub(super) fn on_failure(&mut self, due: Due, randomness: &mut dyn Randomness) -> Retry {
        let delays_posts = due.ask;
        let delay_ms = reconnect_delay(self.failures, randomness);
        self.due.merge(due);
        self.failures = self.failures.saturating_add(1);
        Retry {
            delay_ms,
            delays_posts: delays_posts && self.failures >= SEND_ATTEMPTS_MAX,
        }
    }
}

/// The plan after a failed announcement.
pub(super) struct Retry {
    pub(super) delay_ms: u64,
    /// Whether posts wait for the announcement, and it has failed so often that their callers should stop waiting.
    pub(super) delays_posts: bool,
}
