//! Tracks what one conversation has to announce, and how often its secret has been requested and sent. Start
//! at `AnnouncementState`.

use std::mem::discriminant;

use conclave_crypto::{AgentId, Randomness};

use crate::binding::HeadMessage;
use crate::engine::io::timing::{
    REINVITE_AFTER_MS, RESENDS_MAX, SEND_ATTEMPTS_MAX, reconnect_delay_ms, secret_resend_interval_ms,
};
use crate::engine::outbox::MessagePurpose;

/// The pending contents of a conversation's next announcement (a publish that bypasses the outbox).
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PendingAnnouncement {
    /// Whether to request the conversation's secret from the two members with the lowest ids, which can
    /// compute it. The conversation's initiator makes this request by inviting all members.
    pub(super) request_secret: bool,
    /// Whether to re-invite the members that have not signed the first post.
    pub(super) reinvite: bool,
    /// Whether to send the conversation's secret to all members that have not signed the first post.
    pub(super) send_secret_to_all: bool,
    /// The members that have requested the conversation's secret and are to be sent it.
    pub(super) secret_requesters: Vec<AgentId>,
    /// Whether to notify the members that a storage quota is exhausted.
    pub(super) quota_full_notice: bool,
    /// Whether to send a nudge, which wakes the members that are sleeping programs.
    pub(super) nudge: bool,
    /// The messages to publish for the exchange in which members confirm where the history ends. Only the
    /// newest of each kind is kept.
    pub(super) head_messages: Vec<HeadMessage>,
}

impl PendingAnnouncement {
    fn send_secret_to(&mut self, requester: AgentId) {
        if !self.secret_requesters.contains(&requester) {
            self.secret_requesters.push(requester);
        }
    }

    fn add_head_message(&mut self, message: HeadMessage) {
        self.head_messages
            .retain(|due| discriminant(due) != discriminant(&message));
        self.head_messages.push(message);
    }

    fn includes_secret(&self) -> bool {
        self.send_secret_to_all || !self.secret_requesters.is_empty()
    }

    fn merge(&mut self, other: PendingAnnouncement) {
        self.request_secret |= other.request_secret;
        self.reinvite |= other.reinvite;
        self.send_secret_to_all |= other.send_secret_to_all;
        self.quota_full_notice |= other.quota_full_notice;
        self.nudge |= other.nudge;
        for newer in std::mem::replace(&mut self.head_messages, other.head_messages) {
            self.add_head_message(newer);
        }
        for requester in other.secret_requesters {
            self.send_secret_to(requester);
        }
    }
}

/// The state of one conversation's announcements.
#[derive(Clone, Debug, Default)]
pub(super) struct AnnouncementState {
    due: PendingAnnouncement,
    /// The number of requests for the secret since the retry schedule was last reset.
    secret_requests: u32,
    /// When the conversation's secret was last requested.
    secret_requested_ms: Option<u64>,
    /// Whether all members were just invited without a proposal, so that the first proposal need not include
    /// invitations.
    has_invited: bool,
    /// When this engine last sent invitations for a conversation that the local agent is starting.
    invited_ms: Option<u64>,
    /// The number of times the secret has been sent since the engine last started reading the topic.
    secret_sends: u32,
    /// When the conversation's secret was last sent to other members.
    secret_sent_ms: Option<u64>,
    /// The number of consecutive failed attempts.
    failures: u32,
}

impl AnnouncementState {
    /// Creates the initial state. `owes_secret` indicates whether the conversation's secret must still be
    /// sent to all members that have not signed the first post.
    pub(super) fn new(owes_secret: bool) -> Self {
        let mut announcing = AnnouncementState::default();
        announcing.due.send_secret_to_all = owes_secret;
        announcing
    }

    /// Schedules sending the conversation's secret to `requester`.
    pub(super) fn send_secret_to(&mut self, requester: AgentId) {
        self.due.send_secret_to(requester);
    }

    /// Schedules sending the conversation's secret to all members that have not signed the first post.
    pub(super) fn send_secret_to_all(&mut self) {
        self.due.send_secret_to_all = true;
    }

    /// Returns whether the conversation's secret is due to be sent to all members that have not signed the
    /// first post.
    pub(super) fn must_send_secret_to_all(&self) -> bool {
        self.due.send_secret_to_all
    }

    pub(super) fn set_quota_full_notice(&mut self, is_due: bool) {
        self.due.quota_full_notice = is_due;
    }

    pub(super) fn schedule_nudge(&mut self) {
        self.due.nudge = true;
    }

    pub(super) fn add_head_message(&mut self, message: HeadMessage) {
        // A sleeping program has to be woken before it can respond to a request.
        self.due.nudge |= matches!(message, HeadMessage::Request { .. });
        self.due.add_head_message(message);
    }

    /// Schedules a request for the conversation's secret. Returns the backoff exponent for the next retry, or
    /// `None` if the conversation is not stored or has used up its retries.
    pub(super) fn request_secret(&mut self, is_stored: bool, now_ms: u64) -> Option<u32> {
        self.due.request_secret = true;
        self.secret_requested_ms = Some(now_ms);
        let doublings = (is_stored && self.secret_requests < RESENDS_MAX).then_some(self.secret_requests)?;
        self.secret_requests += 1;
        Some(doublings)
    }

    /// Schedules new invitations if the last ones are so old that they may have expired.
    pub(super) fn reinvite_if_stale(&mut self, now_ms: u64) {
        let is_stale = |invited_ms| now_ms.saturating_sub(invited_ms) >= REINVITE_AFTER_MS;
        self.due.reinvite |= self.invited_ms.is_some_and(is_stale);
    }

    /// Returns when the conversation's secret was last requested.
    pub(super) fn secret_requested_ms(&self) -> Option<u64> {
        self.secret_requested_ms
    }

    /// Resets the retry schedule for requesting the conversation's secret.
    pub(super) fn reset_request_backoff(&mut self) {
        self.secret_requests = 0;
    }

    /// Resets the backoff between responses to requests for the secret to its shortest interval.
    pub(super) fn reset_response_backoff(&mut self) {
        self.secret_sends = 0;
    }

    /// Returns the delay in milliseconds before the next announcement may be sent, or `None` if none is due.
    pub(super) fn wait_ms(&self, should_read: bool, now_ms: u64) -> Option<u64> {
        // Don't respond to an invitation that has not been admitted, as that would reveal that the local
        // agent is online.
        if self.due == PendingAnnouncement::default() || !(should_read || self.due.quota_full_notice) {
            return None;
        }
        let secret_sent_ms = self.secret_sent_ms.filter(|_| self.due.includes_secret());
        Some(secret_sent_ms.map_or(0, |at_ms| {
            secret_resend_interval_ms(self.secret_sends).saturating_sub(now_ms.abs_diff(at_ms))
        }))
    }

    /// Returns and clears what is due, for publishing now. `request_invites` indicates whether a request for
    /// the secret also invites all members.
    pub(super) fn take_due(&mut self, request_invites: bool, now_ms: u64) -> PendingAnnouncement {
        let due = std::mem::take(&mut self.due);
        if due.includes_secret() {
            self.secret_sent_ms = Some(now_ms);
            self.secret_sends += 1;
        }
        self.has_invited |= due.request_secret && request_invites;
        if due.reinvite || (due.request_secret && request_invites) {
            self.invited_ms = Some(now_ms);
        }
        due
    }

    /// Returns whether all members were just invited, so that the next bundle of outbox messages need not
    /// include invitations.
    pub(super) fn has_invited(&self) -> bool {
        self.has_invited
    }

    /// Records that a bundle of outbox messages was built for publishing. `purpose` is that of its first
    /// message.
    pub(super) fn on_bundle_built(&mut self, purpose: MessagePurpose, now_ms: u64) {
        self.has_invited = false;
        if purpose == MessagePurpose::Genesis {
            self.invited_ms = Some(now_ms);
        }
    }

    pub(super) fn on_success(&mut self) {
        self.failures = 0;
    }

    /// Reschedules the contents of a failed announcement, and returns when to retry.
    pub(super) fn on_failure(
        &mut self,
        due: PendingAnnouncement,
        randomness: &mut dyn Randomness,
    ) -> AnnouncementRetry {
        let delays_posts = due.request_secret;
        let delay_ms = reconnect_delay_ms(self.failures, randomness);
        self.due.merge(due);
        self.failures = self.failures.saturating_add(1);
        AnnouncementRetry {
            delay_ms,
            delays_posts: delays_posts && self.failures >= SEND_ATTEMPTS_MAX,
        }
    }
}

/// How to retry a failed announcement.
pub(super) struct AnnouncementRetry {
    pub(super) delay_ms: u64,
    /// Whether the announcement is holding up posts and has failed so often that their callers should stop
    /// waiting.
    pub(super) delays_posts: bool,
}
