//! Carries facts between `residence` and the other parts of a lazy engine (decision 0074). Start at `Engine::make_round`.

use conclave_crypto::base64url;

use super::Engine;
use super::io::{Context, Feed, OpenError, ResidenceInput, Step, StepBuilder, Use};
use super::residence::{Facts, Residence, Resident};
use super::run::Touched;
use super::topics::{Verdict, Watched};
use crate::address::{agent_address, canonical_address};
use crate::binding::{ConversationTopic, PushKey};
use crate::store::rows::{Index, Party, ReadTo, SummaryRow, UsageRow};
use crate::store::{Key, Read, Table, Transition};
use crate::values::ConversationId;

impl Engine {
    /// Handles [`TimerId::Round`](super::TimerId::Round): loads the conversations whose turn it is, and decides which leave at
    /// the end of the batch.
    pub fn make_round(&mut self, shell: &dyn Use, context: Context<'_>) -> Step {
        self.step(Touched::None, context, |engine, builder| {
            engine.prove_residents(builder);
            engine.judge_residents(shell, builder.now_ms);
            for id in engine
                .residence
                .as_mut()
                .map(Residence::begin_round)
                .unwrap_or_default()
            {
                let _ = engine.need(&id, builder);
            }
        })
    }

    /// Stops reading, and lets every conversation leave at the end of the batch. When that is committed,
    /// [`first_due_ms`](Self::first_due_ms) says when to open the engine again.
    pub fn rest(&mut self, shell: &dyn Use, context: Context<'_>) -> Step {
        self.step(Touched::None, context, |engine, builder| {
            let Some(residence) = &mut engine.residence else {
                return;
            };
            let rested = residence.rest(builder);
            let _ = engine.or_stop(rested);
            engine.judge_residents(shell, builder.now_ms);
            engine.feeds.cursors_mut().store_invitations(builder);
            engine.feeds.stop_all(builder);
        })
    }

    /// Whether the engine loads its conversations one by one. Its other questions then see only the loaded ones.
    pub fn is_lazy(&self) -> bool {
        self.residence.is_some()
    }

    /// Whether a conversation is due and not loaded yet.
    pub fn has_due_work(&self, with_strangers: bool, now_ms: u64) -> bool {
        let residence = self.residence.as_ref();
        residence.is_some_and(|residence| residence.has_waiting(with_strangers, now_ms))
    }

    /// The earliest time at which a conversation is due, as far as that is committed.
    ///
    /// # Errors
    /// [`OpenError`] if the list of work is damaged or cannot be read.
    pub fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        self.residence.as_ref().map_or(Ok(None), Residence::first_due_ms)
    }

    /// Goes through an [index](Index) after a key. Returns about `rows_max` summaries, and the key after which the index goes on.
    ///
    /// # Errors
    /// [`OpenError`] if a summary is damaged or cannot be read.
    pub fn summaries(&self, after: &Key, rows_max: u32) -> Result<(Vec<SummaryRow>, Option<Key>), OpenError> {
        let residence = self.residence.as_ref();
        residence.map_or(Ok(Default::default()), |residence| {
            residence.page(after, rows_max)
        })
    }

    /// A party's committed standing, its used bytes and its share.
    ///
    /// # Errors
    /// [`OpenError`] if the account is damaged or cannot be read.
    pub fn stored_account(&self, party: Party) -> Result<(super::Standing, u64, u64), OpenError> {
        let (key, mut row) = (UsageRow::key_of(Some(party)), None);
        if let Some(residence) = &self.residence {
            row = residence
                .source()
                .read(&[Read::Row(Table::Summaries, key.clone())])?
                .row(&key)?;
        }
        Ok(self.contacts.judge(&row.unwrap_or(UsageRow::of(Some(party)))))
    }

    /// The key of a push subscription to a conversation's topic.
    pub fn push_key(&self, topic: &ConversationTopic) -> PushKey {
        PushKey::derive(&self.shared.local().key, topic)
    }

    pub(super) fn on_residence_input(&mut self, input: ResidenceInput, builder: &mut StepBuilder<'_>) {
        let (Some(residence), instance) = (&mut self.residence, self.shared.instance()) else {
            return;
        };
        match input {
            ResidenceInput::Load(id) => drop(self.need(&id, builder)),
            ResidenceInput::LoadAddress(address) => {
                for id in residence.ids() {
                    let resident = residence.get_mut(&id);
                    if let Some(resident) =
                        resident.filter(|here| here.summary().is_some_and(|row| row.address == address))
                    {
                        resident.on_use(builder.now_ms);
                    }
                }
                self.need_all(Index::Address(&address), builder);
            }
            ResidenceInput::News { topic, position } => {
                let is_read = |row: &SummaryRow| {
                    instance.is_some()
                        && row.read_to.instance == instance
                        && (1..=row.read_to.position).contains(&position)
                };
                let noted = residence.on_news(&topic, position, &is_read, builder);
                let _ = self.or_stop(noted);
            }
            ResidenceInput::Subscribed(topics) => {
                for topic in topics {
                    residence.on_subscribed(&topic, builder.now_ms);
                }
            }
            ResidenceInput::Gap { until_ms } => residence.on_gap(until_ms),
        }
    }

    /// A loaded conversation's stay, if the engine is lazy.
    pub(super) fn resident(&mut self, id: &ConversationId) -> Option<&mut Resident> {
        self.residence.as_mut()?.get_mut(id)
    }

    /// Does what waited for the Router's instance in the conversations that were just loaded.
    pub(super) fn receive_arrivals(&mut self, builder: &mut StepBuilder<'_>) {
        let (Some(residence), Some(_)) = (&mut self.residence, self.shared.instance()) else {
            return;
        };
        for (id, (has_gap, has_waited)) in residence.take_arrivals(builder.now_ms) {
            if has_gap {
                self.on_gap(&id, builder);
            }
            if has_waited {
                self.nudge_one(&id, builder);
            }
            self.show_waits(Touched::One(id), builder);
        }
    }

    /// Adds the summaries to the step that has changed their conversations.
    pub(super) fn keep_summaries(&mut self, builder: &mut StepBuilder<'_>) {
        let Some(residence) = &mut self.residence else {
            return;
        };
        let mut ids = Vec::new();
        for transition in &builder.step.transitions {
            // A conversation that this batch has judged to be done stays if a timer has made a message since.
            if let Transition::Enqueue(enqueue) = transition
                && let Some(resident) = residence.get_mut(&enqueue.outbound.conversation_id)
            {
                resident.on_use(builder.now_ms);
            }
            let Some(id) = transition.changes_summary_of() else {
                continue;
            };
            if let Some(resident) = residence.get_mut(&id) {
                match transition {
                    Transition::AcknowledgeDelivery(_) | Transition::CertifyRecord(_) => {
                        resident.on_progress(builder.now_ms)
                    }
                    _ => resident.on_activity(builder.now_ms),
                }
            }
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        for id in ids {
            self.keep_summary(id, builder);
        }
    }

    pub(super) fn keep_summary(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let watched = self.topics.get(&id).filter(|_| self.is_lazy());
        let summary = watched.and_then(|watched| self.summarize(watched));
        if let Some(residence) = &mut self.residence {
            residence.keep(id, summary, builder);
        }
    }

    /// Lets the conversations leave that a round has judged, and gives their places to others.
    pub(super) fn end_round(&mut self, builder: &mut StepBuilder<'_>) {
        self.unload_leaving(builder);
        let ended = self
            .residence
            .as_mut()
            .map(|residence| residence.end_batch(builder));
        let _ = self.or_stop(ended.transpose());
    }

    fn summarize(&self, watched: &Watched) -> Option<SummaryRow> {
        let (id, local_id, membership) = (watched.id(), self.shared.local_id(), watched.membership());
        let (conversation, beginner) = (
            self.conversations.get(&id),
            membership.card(&watched.row().beginner_agent_id)?,
        );
        let peer = watched.peer(&local_id).map(Party::of);
        let is_invitation = conversation.is_none() && !watched.row().consent.is_decided();
        Some(SummaryRow {
            conversation_id: id,
            address: canonical_address(membership, &local_id)?,
            beginner: agent_address(beginner.agent_name()),
            keys: membership
                .cards()
                .iter()
                .filter(|card| card.agent_id() != local_id)
                .map(|card| base64url::encode(card.public_key().as_bytes()))
                .collect(),
            beginner_party: Party::of(beginner),
            topic: watched
                .keys()
                .map(|keys| base64url::encode(keys.topic().as_bytes())),
            peer,
            payer: (!watched.is_strangers()).then(|| peer.unwrap_or(Party::of(beginner))),
            records: conversation.map(|stored| stored.records()),
            unfinished: conversation.map_or(0, |stored| stored.view().unfinished as u64),
            is_read: watched.is_read(),
            invitation: is_invitation.then_some(watched.row().watch_sequence),
            charges: self.contacts.bill(watched, conversation, &self.notices),
            read_to: ReadTo::default(),
            due: None,
        })
    }

    fn prove_residents(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self.residence.as_ref().map(Residence::ids).unwrap_or_default() {
            if self
                .resident(&id)
                .is_some_and(|resident| resident.prove(builder.now_ms))
            {
                self.keep_summary(id, builder);
            }
        }
    }

    fn judge_residents(&mut self, shell: &dyn Use, now_ms: u64) {
        let Some(mut residence) = self.residence.take() else {
            return;
        };
        let taken = residence.places_needed();
        for id in residence.ids() {
            let facts = self.topics.get(&id).map(|watched| self.facts(watched, shell));
            let pressure = residence.pressure(&id, taken);
            if let Some(resident) = residence.get_mut(&id) {
                resident.judge(facts.unwrap_or_default(), pressure, now_ms);
            }
        }
        self.residence = Some(residence);
    }

    fn facts(&self, watched: &Watched, shell: &dyn Use) -> Facts {
        let (id, feed) = (watched.id(), Feed::Conversation(watched.id()));
        let conversation = self.conversations.get(&id);
        let is_at_head = !self.is_behind(watched)
            && self
                .reading(feed)
                .is_some_and(|reading| shell.is_read_to_head(reading));
        let instance = self.shared.instance().filter(|_| is_at_head);
        let is_waiting = conversation
            .is_some_and(|stored| stored.view().unfinished > 0 || stored.stall(&self.shared).is_some());
        Facts {
            is_pinned: conversation.is_some_and(|stored| {
                stored.held_items().answers > 0 || stored.senders().any(|send| shell.awaits(send))
            }) || self
                .waiting
                .iter()
                .any(|send| *send.membership.conversation_id() == id),
            is_sending: self.is_sending(watched),
            has_feed: watched.is_read() && watched.keys().is_some(),
            head: instance.map(|instance| {
                (
                    instance,
                    self.feeds.cursors().read_up_to(feed, instance).unwrap_or(0),
                )
            }),
            is_recovering: conversation.is_some_and(|stored| !stored.is_recovered()),
            has_deliveries: self.shared.deliveries().has_pending(&id),
            is_waiting,
            needs_nudge: is_waiting && self.may_nudge(watched),
            lacks_room: matches!(watched.verdict(), Some(Verdict::Waits | Verdict::UsedUp(_))),
        }
    }
}
