//! Drives each engine: handles a batch of inputs, commits once, and then runs the effects in order, with a
//! possible crash at each point. Also simulates the host application.

use super::world::{MS, SECOND, ScheduledEvent, World};
use super::{absence::PendingEntries, bugs::Bug, crowd::HostEvent, faults::Fault, history::Event};
use conclave_conversation::{
    engine::{
        ConsentChoice, ConversationStatus, DeliveredMessage, Effect, Engine, EngineStep, FatalError,
        IgnoreReason, Input, OpenError, RequestId, SendRequest, StepBatch, StepContext,
    },
    store::{MemoryStore, Transition, rows::StagedRecordRow},
    values::{Content, ConversationId, PostId},
};

impl World {
    pub(super) fn open(&mut self, member: usize) {
        if self.members[member].engine.is_some() {
            return;
        }
        self.run_startup_trials(member);
        let now_us = self.now_us;
        let is_lazy = self.is_lazy(member);
        let this = &mut self.members[member];
        this.life += 1;
        this.active_us = now_us;
        let life = this.life;
        let local = this.local();
        let now_ms = this.clock_now_ms(now_us);
        let context = StepContext {
            now_ms,
            randomness: &mut this.randomness,
        };
        let opened = if is_lazy {
            Engine::open_lazy(local, this.store.source(), context)
        } else {
            Engine::open(local, &this.store.snapshot(), context)
        };
        match opened {
            Err(OpenError::KeyUsedElsewhere) => self.record_event(member, Event::StaysRetired),
            Err(error) => self.mark_broken(member, "startup", format!("the store does not open: {error}")),
            Ok((engine, step)) => {
                self.members[member].engine = Some(engine);
                self.record_event(member, Event::Opened);
                self.commit_and_run_effects(member, step);
                self.mark_members_known(member);
                if is_lazy {
                    self.on_lazy_opened();
                }
                let delay = self.latency_us();
                self.schedule(delay, ScheduledEvent::Attach { member, life });
            }
        }
    }

    /// Marks all other members as known, like a host that lists them in its options.
    fn mark_members_known(&mut self, member: usize) {
        if !self.history.are_friends {
            return;
        }
        for other in (0..self.members.len()).filter(|other| *other != member) {
            let choice = ConsentChoice::MarkKnown(self.members[other].agent.card.clone());
            self.handle_input(member, Input::Choice(Box::new(choice)));
        }
    }

    /// Simulates the owner accepting an invitation or granting more quota after a delay. Does nothing for a
    /// conversation created by a stranger.
    fn ask_owner(&mut self, member: usize, id: &ConversationId) {
        if let Some(known) = self
            .conversations
            .iter()
            .find(|known| known.conversation_id() == id)
        {
            let input = Box::new(Input::Choice(Box::new(ConsentChoice::Accept(known.clone()))));
            let life = self.members[member].life;
            let delay = self.random.between(MS, 5 * SECOND);
            if self.is_lazy(member) {
                // Send the owner's response through the host, so that it wakes the agent.
                return self.schedule_host_event(delay, HostEvent::Notify(*input));
            }
            self.schedule(delay, ScheduledEvent::Respond { member, life, input });
        }
    }

    /// Drops a member's engine and in-memory state, and schedules a restart.
    pub(super) fn crash(&mut self, member: usize) {
        let delay = self.random.between(10 * MS, 15 * SECOND);
        if self.members[member].engine.is_none() {
            return;
        }
        self.leave(member);
        self.history.is_disturbed = true;
        if self.members[member].is_broken && self.is_adversary_silent() {
            // Stay down, because every restart would fail again.
            return;
        }
        let life = self.members[member].life;
        self.schedule(delay, ScheduledEvent::Reopen { member, life });
    }

    /// Drops a member's engine and in-memory state.
    pub(super) fn leave(&mut self, member: usize) {
        let this = &mut self.members[member];
        this.engine = None;
        this.readers.clear();
        this.timers.clear();
        (this.batch, this.is_batch_open) = (StepBatch::default(), false);
        if let Some(synced) = this.synced.take() {
            this.store = MemoryStore::from_snapshot(synced);
            this.unsynced.clear();
        }
        self.record_event(member, Event::Crashed);
    }

    /// Handles an input, and adds its step to the member's batch.
    pub(super) fn handle_input(&mut self, member: usize, input: Input) {
        self.handle(member, input, false);
    }

    /// Like [`Self::handle_input`], but if the input is junk, also records the transitions and calls that it
    /// causes.
    pub(super) fn handle(&mut self, member: usize, mut input: Input, is_junk: bool) {
        self.alter_input(member, &mut input);
        self.inputs += 1;
        let now_us = self.now_us;
        let is_forgery = self.is_forgery(&input);
        let this = &mut self.members[member];
        let now_ms = this.clock_now_ms(now_us);
        let Some(engine) = &mut this.engine else { return };
        let context = StepContext {
            now_ms,
            randomness: &mut this.randomness,
        };
        // Disable look-ahead for junk and forgeries, so that the step shows the cost of that input alone.
        // Disable it for Byzantine members too, whose engines may only see what has passed through
        // `intercept_incoming`.
        let sees_unread = self.history.honest[member] && this.is_online && !is_junk && !is_forgery;
        let unread = PendingEntries {
            router: &self.router,
            readers: &this.readers,
            page: if sees_unread { this.page } else { 0 },
        };
        let step = engine.handle_with_unread(input, &unread, context);
        self.record_early_apply(member, &step);
        if is_forgery {
            self.check_forgery_rejected(member, &step);
        }
        let this = &mut self.members[member];
        // An invalid invitation also counts as junk. If it waited in the backlog, the engine handles it on a
        // timer input, which is not flagged as junk.
        let is_junk = is_junk || matches!(step.ignored[..], [IgnoreReason::InvalidInvitation(_)]);
        let transitions = step.transitions.len();
        let mut calls = count_calls(&step);
        this.batch.add(step);
        if !is_junk {
            return self.open_batch(member);
        }
        // Publishes start at the end of a batch, so attribute them to the junk only if it is the batch's only
        // input.
        if !this.is_batch_open {
            let step = self.end_batch(member);
            calls = count_calls(&step);
            self.commit_and_run_effects(member, step);
        }
        self.record_event(member, Event::Junk { transitions, calls });
    }

    /// Schedules the end of a member's batch. Inputs that arrive before then are added to the batch.
    pub(super) fn open_batch(&mut self, member: usize) {
        if std::mem::replace(&mut self.members[member].is_batch_open, true) {
            return;
        }
        let is_busy = !self.history.is_exact && self.random.chance(250);
        let delay = if is_busy {
            self.random.between(MS, 60 * MS)
        } else {
            1
        };
        let life = self.members[member].life;
        self.schedule(delay, ScheduledEvent::EndBatch { member, life });
    }

    pub(super) fn end_batch(&mut self, member: usize) -> EngineStep {
        let this = &mut self.members[member];
        this.is_batch_open = false;
        let context = StepContext {
            now_ms: this.clock_now_ms(self.now_us),
            randomness: &mut this.randomness,
        };
        this.batch
            .end(this.engine.as_mut().expect("a running member"), context)
    }

    /// Commits a step and runs its effects, unless a crash interrupts.
    pub(super) fn commit_and_run_effects(&mut self, member: usize, step: EngineStep) {
        let EngineStep {
            transitions, effects, ..
        } = step;
        let crash = self.should_inject(Fault::Crash).then(|| self.random.below(3));
        let is_full = self.should_inject(Fault::Store) && !transitions.is_empty();
        if is_full || crash == Some(0) {
            if self.has_bug(Bug::TornTransactions) {
                let part = self.random.below(transitions.len() + 1);
                self.commit(member, transitions[..part].to_vec());
            }
            if self.has_bug(Bug::EffectsBeforeCommit) {
                self.run_effects(member, effects);
            }
            return self.crash(member);
        }
        if !self.commit(member, transitions) {
            return self.crash(member);
        }
        self.compare_after_load(&effects);
        match crash {
            None => self.run_effects(member, effects),
            Some(1) => self.crash(member),
            Some(_) => {
                let part = self.random.below(effects.len() + 1);
                let first = effects.into_iter().take(part).collect();
                self.run_effects(member, first);
                self.crash(member);
            }
        }
    }

    pub(super) fn commit(&mut self, member: usize, mut transitions: Vec<Transition>) -> bool {
        if transitions.is_empty() {
            return true;
        }
        self.alter_commit(&mut transitions);
        let undeleted = self.undeleted_rows(member, &transitions);
        let is_relaxed = self.has_bug(Bug::DurabilityRelaxed);
        let this = &mut self.members[member];
        if is_relaxed && this.synced.is_none() {
            this.synced = Some(this.store.snapshot());
        }
        if let Err(error) = this.store.apply(&transitions) {
            self.mark_broken(member, "transitions", format!("a commit is refused: {error}"));
            return false;
        }
        this.store.put_raw_rows(undeleted);
        self.index_transitions(member, &transitions);
        if let Some(vandal) = &mut self.tamperer {
            vandal.remember_macs(member, &transitions);
        }
        if !is_relaxed {
            self.record_event(member, Event::Durable(transitions));
            return true;
        }
        let this = &mut self.members[member];
        this.unsynced.push(transitions);
        if self.random.chance(300) {
            let this = &mut self.members[member];
            this.synced = None;
            for transitions in std::mem::take(&mut this.unsynced) {
                self.record_event(member, Event::Durable(transitions));
            }
        }
        true
    }

    pub(super) fn index_transitions(&mut self, member: usize, transitions: &[Transition]) {
        for transition in transitions {
            let (row, is_certified) = match transition {
                Transition::StageRecord(stage) => (&stage.record, false),
                Transition::CertifyRecord(certify) => (&certify.record, true),
                Transition::SwitchAnchor(leave) => {
                    if let Some(tip) = self.tips.get_mut(&leave.anchor.conversation_id) {
                        tip.1 = leave.anchor.anchor_hash;
                    }
                    continue;
                }
                _ => continue,
            };
            if !self.history.records.contains_key(&row.record_hash) {
                self.maybe_restart_after_staging();
            }
            self.history.index_row(row);
            if is_certified && self.history.honest[member] {
                self.update_tip(row);
            }
        }
    }

    pub(super) fn update_tip(&mut self, row: &StagedRecordRow) {
        let tip = self.tips.get(&row.conversation_id).map(|(record, _)| *record);
        if row.previous_record_hash == tip {
            self.tips
                .insert(row.conversation_id, (row.record_hash, row.anchor_hash));
        }
    }

    pub(super) fn run_effects(&mut self, member: usize, effects: Vec<Effect>) {
        for effect in effects {
            self.run_effect(member, effect);
        }
    }

    pub(super) fn run_effect(&mut self, member: usize, effect: Effect) {
        let life = self.members[member].life;
        match effect {
            Effect::Transmit(transmit) => self.transmit(member, *transmit),
            Effect::Watch {
                feed,
                topic,
                after,
                reader_id,
            } => self.watch_feed(member, feed, topic, after, reader_id),
            Effect::Unwatch { feed } => {
                self.members[member].readers.remove(&feed);
            }
            Effect::SetTimer { id, at_ms } => {
                self.queued += 1;
                let set = self.queued;
                self.members[member].timers.insert(id, (set, at_ms));
                let delay = self.members[member].delay_until_us(at_ms, self.now_us);
                self.schedule(
                    delay,
                    ScheduledEvent::Timer {
                        member,
                        life,
                        id,
                        set,
                    },
                );
            }
            Effect::CancelTimer { id } => {
                self.members[member].timers.remove(&id);
            }
            Effect::IntentStored {
                request_id: request,
                post_id: post,
                ..
            } => {
                let text = post_text(request);
                self.record_event(member, Event::Bound { request, post, text });
            }
            Effect::Sent {
                request_id: request,
                result,
            } => {
                self.record_event(member, Event::Sent { request, result });
            }
            Effect::Deliver(delivery) if self.drops_delivery(member, &delivery) => {}
            Effect::Deliver(mut delivery) => {
                let message = delivery.canonical_message(&self.members[member].store);
                delivery.message = DeliveredMessage::Text(message.expect("a delivery's message is stored"));
                let token = delivery.delivery_token;
                self.record_event(member, Event::Delivered(delivery));
                if self.random.chance(750) {
                    let delay = self.random.between(0, 5 * SECOND);
                    self.schedule(delay, ScheduledEvent::Acknowledge { member, life, token });
                }
            }
            Effect::Acknowledged {
                delivery_token,
                result,
            } => {
                if result.is_ok() {
                    self.record_event(member, Event::Acknowledged(delivery_token.to_string()));
                }
            }
            Effect::Read { read_id, reads } => {
                let rows = self.members[member].store.read(&reads);
                let input = Box::new(Input::Rows {
                    read_id,
                    rows: Box::new(rows),
                });
                let delay = self.random.between(0, 20 * MS);
                self.schedule(delay, ScheduledEvent::Respond { member, life, input });
            }
            Effect::InvitationPending { conversation_id }
            | Effect::Quota {
                conversation_id,
                exhausted_by: Some(_),
            } => self.ask_owner(member, &conversation_id),
            Effect::Fatal {
                reason: FatalError::KeyUsedElsewhere,
            } => {
                self.record_event(member, Event::Retired);
                self.crash(member);
            }
            Effect::Fatal { reason } => self.mark_broken(member, "fatal", reason.to_string()),
            Effect::ConversationState {
                conversation_id: conversation,
                status,
            } => {
                let is_fenced = status != ConversationStatus::Recovered;
                self.record_event(
                    member,
                    Event::Fenced {
                        conversation,
                        is_fenced,
                    },
                );
            }
            Effect::Cache(event) => self.on_cache_event(event),
            Effect::PostChanged(_)
            | Effect::Preview { .. }
            | Effect::Recovery { .. }
            | Effect::Stalled { .. }
            | Effect::Quota { .. }
            | Effect::MemberQuotaFull { .. } => {}
        }
    }

    pub(super) fn record_event(&mut self, member: usize, event: Event) {
        self.history.push(self.now_us, member, event);
    }

    pub(super) fn is_broken(&self) -> bool {
        self.is_broken
    }

    pub(super) fn mark_broken(&mut self, member: usize, what: &'static str, text: String) {
        self.is_broken |= self.history.honest[member];
        self.members[member].is_broken = true;
        self.record_event(member, Event::Broken { what, text });
    }

    pub(super) fn go_online(&mut self, member: usize) {
        self.members[member].is_online = true;
        let life = self.members[member].life;
        self.schedule(0, ScheduledEvent::Attach { member, life });
    }

    /// Sends a post with a unique text.
    pub(super) fn post(&mut self, member: usize, conversation: usize) {
        self.post_as(None, member, conversation);
    }

    /// Like [`post`](Self::post), but with an optional fixed post id. If the member is down, it posts later
    /// and ignores `post_id`.
    pub(super) fn post_as(&mut self, post_id: Option<PostId>, member: usize, conversation: usize) {
        if self.is_lazy(member) {
            self.open(member);
        }
        if self.members[member].engine.is_none() {
            return self.schedule(SECOND, ScheduledEvent::Post { member, conversation });
        }
        self.requests += 1;
        let request_id = RequestId(self.requests);
        let content = Content::text(post_text(request_id)).expect("a short text is content");
        let request = SendRequest {
            request_id,
            membership: self.conversations[conversation].clone(),
            content,
            post_id,
            key: None,
        };
        self.handle_input(member, Input::Send(Box::new(request)));
    }
}

/// Counts a step's calls to the Router and the store.
fn count_calls(step: &EngineStep) -> usize {
    let is_call = |effect: &&Effect| matches!(effect, Effect::Transmit(_) | Effect::Read { .. });
    step.effects.iter().filter(is_call).count()
}

/// Returns the unique post text for a send request.
pub(super) fn post_text(request: RequestId) -> String {
    format!("post {}", request.0)
}
