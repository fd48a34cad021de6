//! Opens a *reference engine*, which is a fully loaded engine on a copy of the lazy member's store, and
//! records where the two engines differ.

use std::collections::VecDeque;

use conclave_conversation::{
    engine::{
        ContactStatus, ContactView, DeliveredEnvelope, Effect, Engine, EngineStep, Feed, Input, StepContext,
    },
    store::{
        Transition,
        rows::{ConversationSummaryRow, OutboundRow, Party, PartyUsageRow},
    },
    values::ConversationId,
};

use super::{AGENT, host::summary_topic};
use crate::conversation::{
    history::{Event, abbreviate},
    member::RandomBytes,
    router::Topic,
    sleepers::DAY,
    world::World,
};

/// The share of loads that are compared, in thousandths. Loads are sampled because opening the reference
/// engine verifies every record.
const COMPARED: u64 = 150;

impl World {
    /// Opens the reference engine. If the store fails to open, marks the run as broken and returns `None`.
    pub(in crate::conversation) fn open_reference_engine(&mut self) -> Option<(Engine, EngineStep)> {
        let this = &self.members[AGENT];
        let mut local = this.local();
        // Disable rate limiting, because the reference engine's clock does not advance.
        local.policy.is_rate_limited = false;
        let context = StepContext {
            now_ms: this.clock_now_ms(self.now_us),
            randomness: &mut RandomBytes::new(0),
        };
        let opened = Engine::open(local, &this.store.snapshot(), context);
        let failed = |error| {
            self.mark_broken(
                AGENT,
                "startup",
                format!("the store does not open whole: {error}"),
            )
        };
        opened.map_err(failed).ok()
    }

    /// Compares the lazy engine with the reference engine after a load has been committed, for a random
    /// sample of loads.
    pub(in crate::conversation) fn compare_after_load(&mut self, effects: &[Effect]) {
        let has_loaded = effects.iter().any(|effect| matches!(effect, Effect::Cache(_)));
        if !has_loaded || !self.random.chance(COMPARED) {
            return;
        }
        let Some((reference, _)) = self.open_reference_engine() else {
            return;
        };
        let lazy = self.lazy_engine();
        let summaries = self.summaries();
        let mut pairs = Vec::new();
        // A summary keeps its quota charges until the conversation is next loaded, even if the initiator has
        // since become known or been blocked. In a known agent's group, the same applies to each author.
        let is_of_known = |charge: &PartyUsageRow| {
            let mut known = reference
                .contacts()
                .filter(|view| view.contact_status == ContactStatus::Known);
            charge.unanswered_bytes == 0
                && known.any(|view| Some(Party::from_card(view.card)) == charge.party)
        };
        let is_booked = |row: &ConversationSummaryRow| {
            row.payer.is_none() == reference.is_stranger_feed(Feed::Conversation(row.conversation_id))
                && (row.payer.is_none() || row.peer.is_some() || row.charges.iter().all(is_of_known))
        };
        let are_booked = summaries.iter().all(is_booked);
        for known in &self.history.conversations {
            let id = &known.id;
            let name = abbreviate(&known.id);
            let summary = summaries.iter().find(|row| row.conversation_id == *id);
            let counts = |view: Option<(u64, u64)>| format!("{view:?}");
            let stored = summary.and_then(|row| Some((row.records?, row.unfinished)));
            let counted = reference
                .conversation(id)
                .map(|view| (view.records, view.unfinished as u64));
            pairs.push((format!("the summary of {name}"), [stored, counted].map(counts)));
            if lazy.membership(id).is_some() {
                pairs.push((
                    name.clone(),
                    [lazy, &reference].map(|engine| describe(engine, id)),
                ));
            }
            if lazy.membership(id).is_some() && are_booked {
                let verdicts =
                    [lazy, &reference].map(|engine| format!("{:?}", engine.agent_with_exhausted_quota(id)));
                pairs.push((format!("the verdict on {name}"), verdicts));
            }
        }
        for counted in reference.contacts().filter(|_| are_booked) {
            let usage = |view: ContactView<'_>| (view.contact_status, view.used_bytes, view.quota_bytes);
            let stored = lazy
                .stored_usage(Party::from_card(counted.card))
                .expect("a sound usage row");
            let loaded = lazy.contacts().find(|view| view.card == counted.card).map(usage);
            for found in loaded.into_iter().chain([stored]) {
                let usages = [found, usage(counted)].map(|usage| format!("{usage:?}"));
                pairs.push((format!("the usage of {}", counted.card.agent_name()), usages));
            }
        }
        for (what, [lazy, whole]) in pairs.into_iter().filter(|(_, [lazy, whole])| lazy != whole) {
            self.record_event(AGENT, Event::Differs { what, lazy, whole });
        }
    }

    /// Makes the reference engine read every topic once all members are idle, and records any work that the
    /// lazy engine missed. If any conversation is quarantined, then runs for up to two more days, and returns
    /// false if that exceeds `inputs_max`.
    pub(in crate::conversation) fn record_overlooked_work(&mut self, inputs_max: u64) -> bool {
        let summaries = self.summaries();
        let is_quarantined =
            |row: &&ConversationSummaryRow| row.due.is_some_and(|due| due.tries > 0 && due.at_ms > 0);
        let quarantined: Vec<_> = summaries
            .iter()
            .filter(is_quarantined)
            .map(|row| row.conversation_id)
            .collect();
        let mut found = self.reference_engine_work().unwrap_or_default();
        let unsent = self.members[AGENT].store.snapshot().rows::<OutboundRow>();
        let unsent = unsent.expect("a sound outbox").into_iter();
        let can_send = |id: &ConversationId| self.read_topic(id).is_some();
        found.extend(
            unsent
                .map(|row| (row.conversation_id, "send"))
                .filter(|(id, _)| can_send(id)),
        );
        for (conversation, work) in found.into_iter().filter(|(id, _)| !quarantined.contains(id)) {
            self.record_event(AGENT, Event::Overlooked { conversation, work });
        }
        quarantined.is_empty() || self.run(self.now_us + 2 * DAY, inputs_max)
    }

    fn reference_engine_work(&mut self) -> Option<Vec<(ConversationId, &'static str)>> {
        let (mut reference, opened) = self.open_reference_engine()?;
        let router_instance_id = self.router.instance();
        let this = &self.members[AGENT];
        let mut inputs = VecDeque::from([Input::RouterInstance { router_instance_id }]);
        let mut next = Some(opened);
        let mut found = Vec::new();
        let randomness = &mut RandomBytes::new(0);
        while let Some(step) = next {
            found.extend(step.transitions.iter().filter_map(protocol_step));
            for effect in step.effects {
                match effect {
                    Effect::Deliver(delivery) => found.push((delivery.conversation_id, "deliver")),
                    Effect::Watch {
                        feed,
                        topic,
                        after,
                        reader_id,
                    } => {
                        let entries = self.router.log(&topic).into_iter().flat_map(|log| &log.entries);
                        let unread = entries.filter(|entry| Some(entry.position) > after);
                        inputs.extend(unread.map(|entry| {
                            Input::Delivered(Box::new(DeliveredEnvelope {
                                feed,
                                reader_id,
                                data: entry.data.to_vec(),
                                position: entry.position,
                                router_instance_id,
                                stored_ms: this.clock_now_ms(entry.at_us),
                                router_ms: this.clock_now_ms(entry.at_us),
                            }))
                        }));
                    }
                    _ => {}
                }
            }
            let now_ms = this.clock_now_ms(self.now_us);
            next = inputs
                .pop_front()
                .map(|input| reference.handle(input, StepContext { now_ms, randomness }));
        }
        Some(found)
    }

    /// Returns the topic that the agent reads while the conversation is loaded, if any.
    pub(in crate::conversation) fn read_topic(&self, id: &ConversationId) -> Option<Topic> {
        summary_topic(&self.summary(id).filter(|summary| summary.is_read)?)
    }

    fn summaries(&self) -> Vec<ConversationSummaryRow> {
        let known = self.history.conversations.iter();
        known.filter_map(|known| self.summary(&known.id)).collect()
    }
}

/// Formats, for comparison, all the state that determines what an engine would sign, propose or display in a
/// conversation.
fn describe(engine: &Engine, id: &ConversationId) -> String {
    let members = engine
        .membership(id)
        .into_iter()
        .flat_map(|membership| membership.agent_ids());
    let standings: Vec<_> = members.map(|member| engine.contact_status(&member)).collect();
    let records = engine.conversation(id).map(|view| view.records);
    let locked = engine
        .locked_post(id)
        .map(|post| (abbreviate(&post.intent.post_id), post.stage));
    let unfinished: Vec<_> = engine
        .unfinished_posts(id)
        .map(|post| abbreviate(&post.post_id))
        .collect();
    let open: Vec<_> = engine
        .announced_posts(id)
        .map(|post| abbreviate(&post.intent.post_id))
        .collect();
    format!("{standings:?}, {records:?} records, locked {locked:?}, unfinished {unfinished:?}, open {open:?}")
}

/// Returns the protocol step that a transition performs, if any. Resending a message does not count as a
/// step.
fn protocol_step(transition: &Transition) -> Option<(ConversationId, &'static str)> {
    Some(match transition {
        Transition::LockProposal(locked) => (locked.lock.conversation_id, "sign"),
        Transition::LockGenesis(locked) => (locked.lock.conversation_id, "sign"),
        Transition::StageRecord(staged) => (staged.record.conversation_id, "vote"),
        Transition::CertifyRecord(certified) => (certified.record.conversation_id, "certify"),
        Transition::SwitchAnchor(left) => (left.anchor.conversation_id, "re-anchor"),
        _ => return None,
    })
}
