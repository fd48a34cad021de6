//! Turns one input into one step. Start at `Engine::handle_with_unread`.

use super::Engine;
use super::io::timing::RESEND_UNREAD_MS;
use super::io::{
    Effect, EngineStep, FatalError, Feed, Input, NoUnreadEnvelopes, SendError, SendOutcome, StepBuilder,
    StepContext, TimerId, UnreadEnvelopes,
};
use crate::binding::HeadMessage;
use crate::store::transition::RetireKey;
use crate::values::ConversationId;

/// The conversations whose stall or recovery state an input may change.
#[derive(Clone, Copy, Debug)]
pub(super) enum AffectedConversations {
    None,
    One(ConversationId),
    Every,
}

impl AffectedConversations {
    pub(super) fn from_feed(feed: Feed) -> Self {
        match feed {
            Feed::Conversation(id) => AffectedConversations::One(id),
            Feed::Invitations => AffectedConversations::None,
        }
    }

    fn from_input(input: &Input) -> Self {
        match input {
            Input::RouterInstance { .. }
            | Input::Nudge
            | Input::SendOutcome {
                outcome: SendOutcome::RouterRestarted { .. },
                ..
            } => AffectedConversations::Every,
            Input::Delivered(delivered) => AffectedConversations::from_feed(delivered.feed),
            Input::FeedGap { conversation_id } => AffectedConversations::One(*conversation_id),
            Input::Rows { read_id, .. } => AffectedConversations::One(read_id.conversation_id),
            Input::Send(request) => AffectedConversations::One(*request.membership.conversation_id()),
            Input::Timer(
                TimerId::Resend(id) | TimerId::Drain(id) | TimerId::CatchUp(id) | TimerId::Stall(id),
            ) => AffectedConversations::One(*id),
            Input::Timer(
                TimerId::SendWait(_)
                | TimerId::Delivery(..)
                | TimerId::ProposalSlot
                | TimerId::Announce(_)
                | TimerId::CatchUpResponse(_)
                | TimerId::Backlog
                | TimerId::Downloads
                | TimerId::QuotaGrowth
                | TimerId::Deletion
                | TimerId::Commit
                | TimerId::CacheTick
                | TimerId::InvitationCursor,
            )
            | Input::Newest(_)
            | Input::Choice(_)
            | Input::Forget(..)
            | Input::Cache(_)
            | Input::RequestHeads { .. }
            | Input::Acknowledge { .. }
            | Input::SendOutcome { .. } => AffectedConversations::None,
        }
    }
}

impl Engine {
    /// Like [`handle_with_unread`](Self::handle_with_unread), for a shell that has no unread envelopes
    /// queued.
    pub fn handle(&mut self, input: Input, context: StepContext<'_>) -> EngineStep {
        self.handle_with_unread(input, &NoUnreadEnvelopes, context)
    }

    /// Handles one input and returns the resulting step. `unread` holds the envelopes that are queued behind
    /// this input. The module documentation describes what the shell must do with the step.
    pub fn handle_with_unread(
        &mut self,
        input: Input,
        unread: &dyn UnreadEnvelopes,
        context: StepContext<'_>,
    ) -> EngineStep {
        if let (Some(reason), Input::Send(request)) = (self.shared.fatal_error(), &input) {
            let mut builder = StepBuilder::new(context);
            builder.emit_send_result(request.request_id, Err(SendError::Stopped(reason.clone())));
            stop_with_error(reason.clone(), &mut builder);
            return builder.step;
        }
        self.run_step(
            AffectedConversations::from_input(&input),
            context,
            |engine, builder| engine.on_input(input, unread, builder),
        )
    }

    /// Runs `act` and returns the resulting step. If the engine has stopped, skips `act` and reports the
    /// fatal error instead.
    pub(super) fn run_step(
        &mut self,
        affected: AffectedConversations,
        context: StepContext<'_>,
        act: impl FnOnce(&mut Self, &mut StepBuilder<'_>),
    ) -> EngineStep {
        let mut builder = StepBuilder::new(context);
        let instance = self.shared.router_instance();
        if self.shared.fatal_error().is_none() {
            act(self, &mut builder);
            // Any input that changed the Router instance affects every conversation.
            let is_same = self.shared.router_instance() == instance;
            self.end_step(
                if is_same {
                    affected
                } else {
                    AffectedConversations::Every
                },
                &mut builder,
            );
        }
        if let Some(reason) = self.shared.fatal_error() {
            stop_with_error(reason.clone(), &mut builder);
        }
        builder.step
    }

    /// Starts the publishes that are due. Call this once after each batch of inputs, so that their messages
    /// are published together.
    pub fn start_publishes(&mut self, context: StepContext<'_>) -> EngineStep {
        let mut builder = StepBuilder::new(context);
        if self.shared.fatal_error().is_none() {
            self.start_sending(&mut builder);
            self.report_unsent_evidence(&mut builder);
            self.store_buckets(&mut builder);
            self.end_tick(&mut builder);
            if let Some(reason @ FatalError::Unloadable(_)) = self.shared.fatal_error() {
                stop_with_error(reason.clone(), &mut builder);
            }
        }
        builder.step
    }

    fn on_input(&mut self, input: Input, unread: &dyn UnreadEnvelopes, builder: &mut StepBuilder<'_>) {
        match input {
            Input::RouterInstance { router_instance_id } => {
                self.on_router_connected(router_instance_id, builder)
            }
            Input::Delivered(delivered) => {
                let feed = delivered.feed;
                self.apply_record_from_unread(&delivered, unread, builder);
                self.on_delivered(*delivered, builder);
                self.trim_preview(feed, builder);
            }
            Input::Newest(envelopes) => self.rebuild_preview(&envelopes, builder),
            Input::FeedGap { conversation_id } => {
                if self.ensure_loaded(&conversation_id, builder).is_ok() {
                    self.on_feed_gap(&conversation_id, builder);
                }
            }
            Input::Cache(input) => self.on_cache_input(input, builder),
            Input::Rows { read_id, rows } => {
                if let Some(conversation) = self.conversations.get_mut(&read_id.conversation_id) {
                    conversation.on_catch_up_rows_read(read_id.requester, &rows, &mut self.shared, builder);
                }
            }
            Input::Choice(choice) => self.apply_choice(*choice, builder),
            Input::Forget(name, card) => self.forget_agent(&name, card.as_deref(), builder),
            Input::Send(request) => self.send(*request, builder),
            Input::Acknowledge { delivery_token } => {
                // Load the conversation so that a lazy engine re-evaluates whether it still has work due.
                if let Some(id) = self.shared.deliveries().conversation_for_token(&delivery_token) {
                    self.load_if_possible(&id, builder);
                }
                let result = self.shared.deliveries_mut().acknowledge(delivery_token, builder);
                builder.emit(Effect::Acknowledged {
                    delivery_token,
                    result,
                });
            }
            Input::RequestHeads {
                conversation_id,
                member_mask,
            } => {
                self.load_if_possible(&conversation_id, builder);
                let requester = self.shared.local_id();
                let requested_ms = builder.now_ms;
                let request = HeadMessage::Request {
                    requester,
                    member_mask,
                    requested_ms,
                };
                self.queue_head_message(&conversation_id, request);
            }
            Input::Nudge => self.send_wake_up_nudges(builder),
            Input::Timer(timer) => self.on_timer(timer, unread, builder),
            Input::SendOutcome { attempt, outcome } => self.on_send_outcome(attempt, &outcome, builder),
        }
    }

    fn on_timer(&mut self, timer: TimerId, unread: &dyn UnreadEnvelopes, builder: &mut StepBuilder<'_>) {
        match timer {
            TimerId::SendWait(request_id) => self.on_send_wait_timeout(request_id, builder),
            TimerId::Delivery(id, request_id) => self.on_delivery_timeout(id, request_id, builder),
            TimerId::Announce(id) => self.announcer.schedule_check(id),
            TimerId::Backlog => self.process_backlog(builder),
            TimerId::Downloads => {
                for feed in self.feeds.resume(builder) {
                    self.start_reading(feed, builder);
                }
            }
            TimerId::InvitationCursor => self.feeds.cursors_mut().store_invitations(builder),
            TimerId::Deletion => self.tombstones.delete_record_page(builder),
            TimerId::QuotaGrowth => self.contacts.mark_all_usage_stale(),
            TimerId::Resend(id) => {
                let resend_delay_ms = self.resend_delay_ms(id, unread, builder.now_ms);
                let conversation = self.conversations.get_mut(&id);
                let rtt = self.shared.outbox().rtt();
                if let Some(watched) = self.topics.get_mut(&id) {
                    self.announcer
                        .retry_secret_request(watched, conversation.is_some(), rtt, builder);
                }
                if let Some(conversation) = conversation {
                    conversation.resend(resend_delay_ms, &mut self.shared, builder);
                }
            }
            TimerId::CatchUp(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id) {
                    conversation.retry_catch_up(&mut self.shared, builder);
                }
            }
            TimerId::CatchUpResponse(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id)
                    && self.topics.should_read(&id)
                {
                    conversation.respond_to_postponed_requests(&mut self.shared, builder);
                }
            }
            TimerId::Stall(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id) {
                    conversation.on_stall_timer();
                }
            }
            TimerId::Drain(id) => self.shared.outbox_mut().on_timer(&id),
            // The work for these timers is done by the shell or at the end of the batch.
            TimerId::Commit | TimerId::CacheTick | TimerId::ProposalSlot => {}
        }
    }

    /// Returns how many milliseconds to postpone resending a proposal because load may explain its missing
    /// signatures: they may be in unread envelopes, or the signers may still be busy with our broadcast.
    fn resend_delay_ms(&mut self, id: ConversationId, unread: &dyn UnreadEnvelopes, now_ms: u64) -> u64 {
        let reader_id = self.reader_id(Feed::Conversation(id));
        let has_unread = reader_id.is_some_and(|reader_id| unread.peek_after(reader_id, 0).is_some());
        let unread_ms = if has_unread { RESEND_UNREAD_MS } else { 0 };
        self.window.response_grace_ms(now_ms).max(unread_ms)
    }

    /// Finishes a step: propagates the changes in the conversations to the engine's other parts, and reports
    /// what the conversations are waiting for.
    fn end_step(&mut self, affected: AffectedConversations, builder: &mut StepBuilder<'_>) {
        self.process_waiting_sends(builder);
        self.complete_loads(builder);
        self.dispatch_protocol_events(builder);
        for id in self.shared.take_recovered_conversations() {
            self.feeds.cursors().store(Feed::Conversation(id), builder);
        }
        self.update_read_statuses(builder);
        // `update_read_statuses` may have ended a preview of a conversation's newest posts. Process the sends
        // that were waiting for that now, so that a later send cannot overtake them.
        self.process_waiting_sends(builder);
        // `update_read_statuses` may have woken a dormant conversation and started a recovery, which discards
        // its queued post notices. Process that event now, so that they are resent.
        self.dispatch_protocol_events(builder);
        // Junk on the invitation feed does not trigger a commit, so the feed's cursor piggybacks on any other
        // change.
        if !builder.step.transitions.is_empty() {
            self.feeds.cursors_mut().store_invitations(builder);
        }
        self.store_summaries(builder);
        self.store_checkpoint_pages(builder);
        self.report_wait_states(affected, builder);
    }

    /// Reports changes in the stall and recovery state of the affected conversations.
    pub(super) fn report_wait_states(
        &mut self,
        affected: AffectedConversations,
        builder: &mut StepBuilder<'_>,
    ) {
        match affected {
            AffectedConversations::None => {}
            AffectedConversations::One(id) => {
                if let Some(conversation) = self.conversations.get_mut(&id) {
                    conversation.report_wait_state(&self.shared, builder);
                }
            }
            AffectedConversations::Every => {
                for (_, conversation) in &mut self.conversations {
                    conversation.report_wait_state(&self.shared, builder);
                }
            }
        }
    }
}

/// Discards a stopped engine's step, except for its send errors, and reports the fatal `reason`. Also marks
/// the key as retired in the store if it was used elsewhere.
fn stop_with_error(reason: FatalError, builder: &mut StepBuilder<'_>) {
    builder.step.transitions.clear();
    builder.step.is_behind = false;
    if reason == FatalError::KeyUsedElsewhere {
        builder.commit(RetireKey);
    }
    builder
        .step
        .effects
        .retain(|effect| matches!(effect, Effect::Sent { result: Err(_), .. }));
    builder.emit(Effect::Fatal { reason });
}
