//! Turns one input into one step. Start at `Engine::handle_before`.

use super::Engine;
use super::io::timing::RESEND_UNREAD_MS;
use super::io::{
    Context, Effect, Fatal, Feed, Input, NothingUnread, SendError, SendOutcome, Step, StepBuilder, TimerId,
    Unread,
};
use crate::binding::HeadMessage;
use crate::store::transition::RetireKey;
use crate::values::ConversationId;

/// The conversations whose stall or recovery state an input may change.
#[derive(Clone, Copy, Debug)]
pub(super) enum Touched {
    None,
    One(ConversationId),
    Every,
}

impl Touched {
    pub(super) fn of_feed(feed: Feed) -> Self {
        match feed {
            Feed::Conversation(id) => Touched::One(id),
            Feed::Invitations => Touched::None,
        }
    }

    fn by(input: &Input) -> Self {
        match input {
            Input::RouterInstance { .. }
            | Input::Nudge
            | Input::SendOutcome {
                outcome: SendOutcome::RouterRestarted { .. },
                ..
            } => Touched::Every,
            Input::Delivered(delivered) => Touched::of_feed(delivered.feed),
            Input::FeedGap { conversation_id } => Touched::One(*conversation_id),
            Input::Rows { read_id, .. } => Touched::One(read_id.conversation_id),
            Input::Send(request) => Touched::One(*request.membership.conversation_id()),
            Input::Timer(
                TimerId::Resend(id) | TimerId::Drain(id) | TimerId::CatchUp(id) | TimerId::Stall(id),
            ) => Touched::One(*id),
            Input::Timer(
                TimerId::Attach(_)
                | TimerId::Delivery(..)
                | TimerId::ProposalSlot
                | TimerId::Announce(_)
                | TimerId::Answer(_)
                | TimerId::Backlog
                | TimerId::Downloads
                | TimerId::Room
                | TimerId::Deletion
                | TimerId::Commit
                | TimerId::CacheTick
                | TimerId::InvitationCursor,
            )
            | Input::Newest(_)
            | Input::Choice(_)
            | Input::Forget(..)
            | Input::Cache(_)
            | Input::AskForHeads { .. }
            | Input::Acknowledge { .. }
            | Input::SendOutcome { .. } => Touched::None,
        }
    }
}

impl Engine {
    /// Like [`handle_before`](Self::handle_before), for a shell that has no unread envelopes queued.
    pub fn handle(&mut self, input: Input, context: Context<'_>) -> Step {
        self.handle_before(input, &NothingUnread, context)
    }

    /// Handles one input and returns the resulting step. `unread` holds the envelopes that are queued behind
    /// this input. The module documentation describes what the shell must do with the step.
    pub fn handle_before(&mut self, input: Input, unread: &dyn Unread, context: Context<'_>) -> Step {
        if let (Some(reason), Input::Send(request)) = (self.shared.fatal(), &input) {
            let mut builder = StepBuilder::new(context);
            builder.sent(request.request_id, Err(SendError::Stopped(reason.clone())));
            stop(reason.clone(), &mut builder);
            return builder.step;
        }
        self.step(Touched::by(&input), context, |engine, builder| {
            engine.on_input(input, unread, builder)
        })
    }

    /// Runs `act` and returns the resulting step. If the engine has stopped, skips `act` and reports the
    /// fatal error instead.
    pub(super) fn step(
        &mut self,
        touched: Touched,
        context: Context<'_>,
        act: impl FnOnce(&mut Self, &mut StepBuilder<'_>),
    ) -> Step {
        let mut builder = StepBuilder::new(context);
        let instance = self.shared.instance();
        if self.shared.fatal().is_none() {
            act(self, &mut builder);
            // Any input that changed the Router instance affects every conversation.
            let is_same = self.shared.instance() == instance;
            self.end_step(if is_same { touched } else { Touched::Every }, &mut builder);
        }
        if let Some(reason) = self.shared.fatal() {
            stop(reason.clone(), &mut builder);
        }
        builder.step
    }

    /// Starts the publishes that are due. Call this once after each batch of inputs, so that their messages
    /// are published together.
    pub fn begin(&mut self, context: Context<'_>) -> Step {
        let mut builder = StepBuilder::new(context);
        if self.shared.fatal().is_none() {
            self.begin_sending(&mut builder);
            self.store_buckets(&mut builder);
            self.end_tick(&mut builder);
            if let Some(reason @ Fatal::Unloadable(_)) = self.shared.fatal() {
                stop(reason.clone(), &mut builder);
            }
        }
        builder.step
    }

    fn on_input(&mut self, input: Input, unread: &dyn Unread, builder: &mut StepBuilder<'_>) {
        match input {
            Input::RouterInstance { router_instance_id } => self.attach(router_instance_id, builder),
            Input::Delivered(delivered) => {
                let feed = delivered.feed;
                self.look_ahead(&delivered, unread, builder);
                self.deliver(*delivered, builder);
                self.trim_preview(feed, builder);
            }
            Input::Newest(envelopes) => self.take_newest(&envelopes, builder),
            Input::FeedGap { conversation_id } => {
                if self.ensure_loaded(&conversation_id, builder).is_ok() {
                    self.on_gap(&conversation_id, builder);
                }
            }
            Input::Cache(input) => self.on_cache_input(input, builder),
            Input::Rows { read_id, rows } => {
                if let Some(conversation) = self.conversations.get_mut(&read_id.conversation_id) {
                    conversation.on_rows(read_id.requester, &rows, &mut self.shared, builder);
                }
            }
            Input::Choice(choice) => self.choose(*choice, builder),
            Input::Forget(name, card) => self.forget(&name, card.as_deref(), builder),
            Input::Send(request) => self.send(*request, builder),
            Input::Acknowledge { delivery_token } => {
                // Load the conversation so that a lazy engine re-evaluates whether it still has work due.
                if let Some(id) = self.shared.deliveries().conversation_of(&delivery_token) {
                    self.load_if_possible(&id, builder);
                }
                let result = self.shared.deliveries_mut().acknowledge(delivery_token, builder);
                builder.effect(Effect::Acknowledged {
                    delivery_token,
                    result,
                });
            }
            Input::AskForHeads {
                conversation_id,
                member_mask,
            } => {
                self.load_if_possible(&conversation_id, builder);
                let asker = self.shared.local_id();
                let asked_ms = builder.now_ms;
                let request = HeadMessage::Request {
                    asker,
                    member_mask,
                    asked_ms,
                };
                self.send_head_message(&conversation_id, request);
            }
            Input::Nudge => self.nudge(builder),
            Input::Timer(timer) => self.on_timer(timer, unread, builder),
            Input::SendOutcome { attempt, outcome } => self.on_outcome(attempt, &outcome, builder),
        }
    }

    fn on_timer(&mut self, timer: TimerId, unread: &dyn Unread, builder: &mut StepBuilder<'_>) {
        match timer {
            TimerId::Attach(request_id) => self.give_up_waiting(request_id, builder),
            TimerId::Delivery(id, request_id) => self.give_up_delivery(id, request_id, builder),
            TimerId::Announce(id) => self.announcer.check(id),
            TimerId::Backlog => self.serve_backlog(builder),
            TimerId::Downloads => {
                for feed in self.feeds.resume(builder) {
                    self.start_reading(feed, builder);
                }
            }
            TimerId::InvitationCursor => self.feeds.cursors_mut().store_invitations(builder),
            TimerId::Deletion => self.tombstones.delete_page(builder),
            TimerId::Room => self.contacts.on_change(),
            TimerId::Resend(id) => {
                let busy_ms = self.busy_ms(id, unread, builder.now_ms);
                let conversation = self.conversations.get_mut(&id);
                let rtt = self.shared.outbox().rtt();
                if let Some(watched) = self.topics.get_mut(&id) {
                    self.announcer
                        .ask_again(watched, conversation.is_some(), rtt, builder);
                }
                if let Some(conversation) = conversation {
                    conversation.resend(busy_ms, &mut self.shared, builder);
                }
            }
            TimerId::CatchUp(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id) {
                    conversation.retry_catch_up(&mut self.shared, builder);
                }
            }
            TimerId::Answer(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id)
                    && self.topics.is_read(&id)
                {
                    conversation.answer_postponed(&mut self.shared, builder);
                }
            }
            TimerId::Stall(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id) {
                    conversation.wait_lasts();
                }
            }
            TimerId::Drain(id) => self.shared.outbox_mut().on_timer(&id),
            // The work for these timers is done by the shell or at the end of the batch.
            TimerId::Commit | TimerId::CacheTick | TimerId::ProposalSlot => {}
        }
    }

    /// Returns how many milliseconds to postpone resending a proposal because load may explain its missing
    /// signatures: they may be in unread envelopes, or the signers may still be busy with our broadcast.
    fn busy_ms(&mut self, id: ConversationId, unread: &dyn Unread, now_ms: u64) -> u64 {
        let reading = self.reading(Feed::Conversation(id));
        let has_unread = reading.is_some_and(|reading| unread.after(reading, 0).is_some());
        let unread_ms = if has_unread { RESEND_UNREAD_MS } else { 0 };
        self.window.answering_ms(now_ms).max(unread_ms)
    }

    /// Finishes a step: propagates the changes in the conversations to the engine's other parts, and reports
    /// what the conversations are waiting for.
    fn end_step(&mut self, touched: Touched, builder: &mut StepBuilder<'_>) {
        self.bind_waiting(builder);
        self.complete_loads(builder);
        self.follow_facts(builder);
        for id in self.shared.take_recovered() {
            self.feeds.cursors().store(Feed::Conversation(id), builder);
        }
        self.review(builder);
        // `review` may have ended a preview of a conversation's newest posts. Process the sends that were
        // waiting for that now, so that a later send cannot overtake them.
        self.bind_waiting(builder);
        // `review` may have woken a dormant conversation and started a recovery, which discards its queued
        // post notices. Process that event now, so that they are resent.
        self.follow_facts(builder);
        // Junk on the invitation feed does not trigger a commit, so the feed's cursor piggybacks on any other
        // change.
        if !builder.step.transitions.is_empty() {
            self.feeds.cursors_mut().store_invitations(builder);
        }
        self.store_summaries(builder);
        self.store_pages(builder);
        self.show_waits(touched, builder);
    }

    /// Reports changes in the stall and recovery state of the affected conversations.
    pub(super) fn show_waits(&mut self, touched: Touched, builder: &mut StepBuilder<'_>) {
        match touched {
            Touched::None => {}
            Touched::One(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id) {
                    conversation.show_wait(&self.shared, builder);
                }
            }
            Touched::Every => {
                for (_, conversation) in &mut self.conversations {
                    conversation.show_wait(&self.shared, builder);
                }
            }
        }
    }
}

/// Discards a stopped engine's step, except for its send errors, and reports the fatal `reason`. Also marks
/// the key as retired in the store if it was used elsewhere.
fn stop(reason: Fatal, builder: &mut StepBuilder<'_>) {
    builder.step.transitions.clear();
    builder.step.is_behind = false;
    if reason == Fatal::KeyUsedElsewhere {
        builder.commit(RetireKey);
    }
    builder
        .step
        .effects
        .retain(|effect| matches!(effect, Effect::Sent { result: Err(_), .. }));
    builder.effect(Effect::Fatal { reason });
}
