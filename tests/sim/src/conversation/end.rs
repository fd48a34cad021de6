//! Finishes a run after the faults stop, and reads the final contents of every store.
//!
//! The conversation specification allows a conversation to stall. A proposal with no resends left waits for
//! the endpoint to restart, and conflicting locks caused by faults or by a Byzantine author wait for a
//! re-anchor. The following stages therefore run in order, each only if work remains: run until idle,
//! reconnect the transport, restart every endpoint, and restart the Router as a new instance. Afterwards,
//! every honest member must have certified every honest post. If all members are honest, the `liveness`
//! checker requires this before the last stage.

use std::collections::BTreeMap;

use conclave_conversation::{
    certificates::{quorum, successor_votes_needed},
    engine::{ConversationStatus, Engine, Feed, history},
    store::{
        CorruptRowError, Key, Snapshot,
        rows::{ConversationStateRow, ReanchorRow, StagedRecordRow},
    },
    test_support,
    values::{ContentPart, ConversationId, RecordHash},
};

use super::{
    history::{ConversationInfo, FinalState, StoredRecord},
    world::{MS, SECOND, ScheduledEvent, World},
};

/// The maximum number of inputs, per pair of members, before the simulation must be idle. The limit is
/// quadratic because in a permitted stall each member exhausts its retries, all the others respond, and every
/// member receives every response.
const INPUTS_MAX: u64 = 1_000;
/// The maximum virtual time before the simulation must be idle. It is several times longer than the full
/// retry schedule.
const END_US: u64 = 20_000 * SECOND;

impl World {
    /// Stops the faults and runs the recovery stages described in the module documentation until no work
    /// remains.
    pub(super) fn finish_run(&mut self) {
        self.stop_faults();
        self.let_liar_post();
        let mut is_at_rest = self.run_until_idle();
        self.history.is_exact &= !self.history.is_disturbed && self.history.byzantine_count() == 0;
        self.history.exact_until = self.history.events.len();
        let mut stages = 0;
        let mut router_restarted_at = None;
        for stage in 0..4 {
            if self.is_broken() || !is_at_rest || self.unfinished_reasons().is_empty() {
                break;
            }
            stages = stage + 1;
            self.history
                .add_note(self.now_us, format!("stage {stage} of the end"));
            match stage {
                0 => self.attach_all(),
                1 => self.reopen_all(),
                _ => {
                    router_restarted_at.get_or_insert(self.history.events.len());
                    self.restart_router();
                    self.attach_all();
                }
            }
            is_at_rest = self.run_until_idle();
        }
        let unfinished = self.unfinished_reasons();
        // The final state must also survive a restart.
        if is_at_rest {
            self.reopen_all();
            is_at_rest = self.run_until_idle();
        }
        self.history.end = FinalState {
            is_at_rest,
            stages,
            router_restarted_at,
            unfinished,
            ..FinalState::default()
        };
        self.read_stores();
    }

    pub(super) fn run_until_idle(&mut self) -> bool {
        let members = self.members.len() as u64;
        let inputs_max = INPUTS_MAX * members * members;
        self.run(self.now_us + END_US, inputs_max)
            && (self.host.is_none() || self.record_overlooked_work(inputs_max))
    }

    pub(super) fn attach_all(&mut self) {
        for member in 0..self.members.len() {
            let life = self.members[member].life;
            let delay = self.random.between(MS, SECOND);
            self.schedule(delay, ScheduledEvent::Attach { member, life });
        }
    }

    fn reopen_all(&mut self) {
        for member in 0..self.members.len() {
            self.crash(member);
        }
    }

    fn reference_engine(&mut self) -> Option<Engine> {
        self.history.lazy?;
        Some(self.open_reference_engine()?.0)
    }

    /// Returns an engine that has all of a member's conversations loaded. For the lazy member this is the
    /// reference engine, because loading them into the lazy engine would hide work that it forgot.
    fn fully_loaded_engine<'a>(&'a self, member: usize, reference: Option<&'a Engine>) -> Option<&'a Engine> {
        reference
            .filter(|_| self.is_lazy(member))
            .or(self.members[member].engine.as_ref())
    }

    /// Returns the unfinished conversations, each with the reasons why it is unfinished.
    fn unfinished_reasons(&mut self) -> BTreeMap<ConversationId, Vec<String>> {
        let mut all = BTreeMap::new();
        let reference = self.reference_engine();
        for known in &self.history.conversations {
            let mut reasons = Vec::new();
            let mut lengths = Vec::new();
            for member in known
                .members
                .iter()
                .filter(|member| self.history.honest[**member])
            {
                let Some(engine) = self.fully_loaded_engine(*member, reference.as_ref()) else {
                    reasons.push(format!("{member} is down"));
                    continue;
                };
                let view = engine
                    .conversations()
                    .find(|view| *view.membership.conversation_id() == known.id);
                let Some(view) = view else {
                    lengths.push(0);
                    continue;
                };
                lengths.push(view.records);
                if view.status != ConversationStatus::Recovered {
                    reasons.push(format!("{member} is {:?}", view.status));
                }
                if view.unfinished > 0 {
                    reasons.push(format!("{member} has {} unfinished posts", view.unfinished));
                }
            }
            if lengths.iter().any(|length| *length != lengths[0]) {
                reasons.push(format!("histories are {lengths:?} long"));
            }
            if !reasons.is_empty() && !self.may_stall(known, &lengths) {
                all.insert(known.id, reasons);
            }
        }
        all
    }

    /// Returns whether the conversation specification allows silent Byzantine members to stall this
    /// conversation forever.
    ///
    /// A GENESIS needs every member's signature. A GENESIS that an honest member has staged has all of them
    /// and must be certified, unless another GENESIS was staged too. A later stall is allowed only if all of
    /// these are true:
    ///
    /// - All histories have the same length.
    /// - Some honest members staged a successor of the head, but too few to certify it.
    /// - The other members are too few to re-anchor without them.
    /// - The members that staged the successor have too few votes for another member to stage it during a
    ///   re-anchor, or too many members cannot stage it because they have already voted to leave the anchor.
    fn may_stall(&self, known: &ConversationInfo, lengths: &[u64]) -> bool {
        let honest: Vec<usize> = known
            .members
            .iter()
            .copied()
            .filter(|member| self.history.honest[*member])
            .collect();
        if honest.len() == known.members.len() {
            return false;
        }
        let mut holders = BTreeMap::<RecordHash, usize>::new();
        let mut leaving = 0;
        for member in &honest {
            let store = self.members[*member].store.snapshot();
            let Ok((successor, is_leaving)) = head_status(&store, &known.id) else {
                return false;
            };
            if let Some(successor) = successor {
                *holders.entry(successor).or_default() += 1;
            }
            leaving += usize::from(is_leaving);
        }
        let quorum = quorum(known.members.len());
        let conversion = successor_votes_needed(known.members.len());
        if lengths.iter().all(|length| *length == 0) {
            return holders.len() != 1 && holders.values().all(|holders| *holders < quorum);
        }
        let free = honest.len() - holders.values().sum::<usize>();
        let able = honest.len() - leaving;
        let is_stuck = |holders: usize| holders < quorum && (holders < conversion || able < quorum);
        let is_equal = lengths.iter().all(|length| *length == lengths[0]);
        is_equal && free < quorum && !holders.is_empty() && holders.into_values().all(is_stuck)
    }

    /// Reads and verifies every honest member's store, and records its contents in the history.
    pub(super) fn read_stores(&mut self) {
        let conversations = self.history.conversations.clone();
        let reference = self.reference_engine();
        for known in &conversations {
            let honest = &self.history.honest;
            let members: Vec<usize> = known
                .members
                .iter()
                .copied()
                .filter(|member| honest[*member])
                .collect();
            for member in members {
                let store = self.members[member].store.snapshot();
                let found = history::read(
                    &store,
                    &known.id,
                    &test_support::registry(),
                    &test_support::history_versions(),
                );
                match found {
                    Err(error) => {
                        self.mark_broken(member, "startup", format!("the history does not verify: {error}"))
                    }
                    Ok(found) => {
                        let entries = found.map_or_else(Vec::new, |history| history.entries);
                        let chain: Vec<_> = entries
                            .into_iter()
                            .map(|entry| self.summarize_certified(entry))
                            .collect();
                        self.history.end.chains.insert((known.id, member), chain);
                    }
                }
                let topic = if self.is_lazy(member) {
                    self.read_topic(&known.id)
                } else {
                    let reader = self.members[member].readers.get(&Feed::Conversation(known.id));
                    reader.map(|reader| reader.topic.clone())
                };
                if let Some(topic) = topic {
                    self.history.end.topics.insert((known.id, member), topic);
                }
                let bound: Vec<_> = self
                    .fully_loaded_engine(member, reference.as_ref())
                    .into_iter()
                    .flat_map(|engine| engine.unfinished_posts(&known.id).map(|intent| intent.post_id))
                    .collect();
                self.history.end.bound.entry(member).or_default().extend(bound);
            }
        }
    }

    fn summarize_certified(&mut self, entry: history::HistoryEntry) -> StoredRecord {
        self.history.index_record(entry.record_hash, &entry.record_core);
        let (action, slot) = self.history.records[&entry.record_hash];
        let intent = entry.record_core.post_intent();
        let text = match intent.content.parts().as_slice() {
            [ContentPart::Text { text }] => text.clone(),
            _ => String::new(),
        };
        StoredRecord {
            record: entry.record_hash,
            action,
            slot,
            author: intent.author_agent_id,
            post: intent.post_id,
            text,
            signers: entry.action_signatures.into_keys().collect(),
            voters: entry.durability_votes.into_keys().collect(),
        }
    }
}

/// Returns the staged successor of the store's head record, if any, and whether the member has voted to leave
/// its current anchor.
fn head_status(
    store: &Snapshot,
    conversation: &ConversationId,
) -> Result<(Option<RecordHash>, bool), CorruptRowError> {
    let below = Key::single(conversation);
    let Some(state) = store.row::<ConversationStateRow>(&below)? else {
        return Ok((None, false));
    };
    let staged = store.rows_with_prefix::<StagedRecordRow>(&below)?;
    let successor = staged
        .into_iter()
        .find(|row| row.previous_record_hash == state.head_record_hash);
    let is_leaving = store.rows_with_prefix::<ReanchorRow>(&below)?.iter().any(|row| {
        row.canonical_completed_reanchor.is_none() && row.previous_anchor_hash == state.current_anchor_hash
    });
    Ok((successor.map(|row| row.record_hash), is_leaving))
}
