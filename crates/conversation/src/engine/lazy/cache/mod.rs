//! Decides which conversations a lazy engine has in memory, and keeps the others' work due (decision 0074). Start at
//! `Residence`.
//!
//! | file | purpose |
//! | - | - |
//! | `resident` | decides when one conversation leaves, and when it is due again |
//! | `turns` | decides which due conversations get the free places |
//!
//! The [`Source`] shows only committed rows. So a conversation leaves only at the end of a batch that is committed at once,
//! and the summaries that the batch changes are read from memory until then.

mod due_queue;
mod entry;

use litemap::LiteMap;

use self::due_queue::Turns;
use crate::engine::io::limits::RECORDS_PER_PLACE;
use crate::engine::io::timing::{CROWDED_ROUND_MS, DAY_MS, ROUND_MS};
use crate::engine::io::{Effect, OpenError, ResidenceEvent, StepBuilder, TimerId};
use crate::store::rows::{Due, Index, IndexRow, Party, SummaryRow};
use crate::store::transition::KeepSummary;
use crate::store::{Corruption, Key, Read, Source, Table};
use crate::values::ConversationId;

pub(crate) use self::entry::{Facts, Pressure, Resident};

/// A conversation with more tries than this is loaded alone, to learn whether the resets are its fault.
const TRUSTED_TRIES_MAX: u32 = 2;

/// A conversation is set aside after this many tries.
const TRIES_MAX: u32 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The time for which the timer of the next round is set, if it is.
    Waiting(Option<u64>),
    /// A round has begun, and ends with the batch.
    Round,
    /// The engine is about to close, and takes no more work.
    Resting,
}

/// The loaded conversations, and the way to all others.
pub(crate) struct Residence {
    source: Box<dyn Source>,
    places: usize,
    residents: LiteMap<ConversationId, Resident>,
    /// The summaries that this batch has changed, of conversations that are not loaded.
    changed: LiteMap<ConversationId, Option<SummaryRow>>,
    /// The conversations that the next round loads. Their try is stored first, so that it counts if the load ends in a reset.
    chosen: Vec<ConversationId>,
    /// The conversations that were loaded because it was their turn. Only these keep others from theirs: anybody can have a
    /// conversation loaded at once, with an invitation.
    with_turn: Vec<ConversationId>,
    turns: Turns,
    gap_until_ms: u64,
    phase: Phase,
}

impl Residence {
    /// Has nothing loaded. The first round reads the list of work.
    pub(crate) fn new(source: Box<dyn Source>, places: usize, builder: &mut StepBuilder<'_>) -> Self {
        let mut residence = Residence {
            source,
            places,
            residents: LiteMap::new(),
            changed: LiteMap::new(),
            chosen: Vec::new(),
            with_turn: Vec::new(),
            turns: Turns::default(),
            gap_until_ms: 0,
            phase: Phase::Waiting(None),
        };
        residence.turns.on_added(0);
        residence.set_timer(builder);
        residence
    }

    pub(crate) fn source(&self) -> &dyn Source {
        &*self.source
    }

    pub(crate) fn get(&self, id: &ConversationId) -> Option<&Resident> {
        self.residents.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: &ConversationId) -> Option<&mut Resident> {
        self.residents.get_mut(id)
    }

    pub(crate) fn ids(&self) -> Vec<ConversationId> {
        self.residents.keys().copied().collect()
    }

    pub(crate) fn is_resting(&self) -> bool {
        self.phase == Phase::Resting
    }

    /// Whether a due conversation is not loaded yet.
    pub(crate) fn has_waiting(&self, with_strangers: bool, now_ms: u64) -> bool {
        !self.chosen.is_empty() || !self.changed.is_empty() || self.turns.has_waiting(with_strangers, now_ms)
    }

    /// The present summary of a conversation, if it has an entry.
    pub(crate) fn summary(&self, id: &ConversationId) -> Result<Option<SummaryRow>, OpenError> {
        if let Some(resident) = self.residents.get(id) {
            return Ok(resident.summary().cloned());
        }
        if let Some(changed) = self.changed.get(id) {
            return Ok(changed.clone());
        }
        let key = SummaryRow::key_of(*id);
        let rows = self.source.read(&[Read::Row(Table::Summaries, key.clone())])?;
        Ok(rows.row(&key)?)
    }

    /// Returns the summaries that the next committed rows of an index name, and the key after which more are found.
    pub(crate) fn page(
        &self,
        after: &Key,
        rows_max: u32,
    ) -> Result<(Vec<SummaryRow>, Option<Key>), OpenError> {
        let is_of_index = |key: &Key| key.parts().first() == after.parts().first();
        let (page, mut summaries) = (self.source.page(Table::Summaries, after, rows_max)?, Vec::new());
        for (key, _) in page.rows.iter().filter(|(key, _)| is_of_index(key)) {
            summaries.extend(self.summary(&IndexRow::parse(key)?.conversation_id)?);
        }
        Ok((summaries, page.next.filter(is_of_index)))
    }

    /// The rows of an index whose conversations are not loaded.
    pub(crate) fn unloaded(&self, index: Index<'_>) -> Result<Vec<IndexRow>, OpenError> {
        let rows = self
            .source
            .read(&[Read::Prefix(Table::Summaries, index.prefix())])?;
        let mut found = Vec::new();
        for key in rows.keys(Table::Summaries) {
            let row = IndexRow::parse(key)?;
            found.extend((!self.residents.contains_key(&row.conversation_id)).then_some(row));
        }
        Ok(found)
    }

    /// The earliest time in the committed list of work.
    pub(crate) fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        let mut after = Some(Index::Work.prefix());
        while let Some(key) = after {
            let page = self.source.page(Table::Summaries, &key, 1)?;
            if let Some((key, _)) = page.rows.first() {
                return Ok(Some(IndexRow::parse(key)?.number));
            }
            after = page.next;
        }
        Ok(None)
    }

    /// Takes in a conversation that the engine has verified, or the fact that there is none.
    pub(crate) fn admit(
        &mut self,
        id: ConversationId,
        summary: Option<SummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        self.changed.remove(&id);
        self.residents.insert(id, Resident::new(summary, builder.now_ms));
        self.set_timer(builder);
    }

    /// Stores the summary of a loaded conversation, if it has changed.
    pub(crate) fn keep(
        &mut self,
        id: ConversationId,
        summary: Option<SummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        let resident = self.residents.get_mut(&id);
        // The store refuses a new summary for a conversation that has one, so a load that was left out changes nothing.
        let [before, after] = match resident {
            Some(resident) => resident.replace_summary(summary),
            None => [None, summary],
        };
        commit(id, before, after, builder);
    }

    /// Moves a conversation that is not loaded to another place in the list of work.
    fn set_due(&mut self, summary: SummaryRow, due: Due, builder: &mut StepBuilder<'_>) {
        let (id, due) = (summary.conversation_id, Some(due));
        let after = SummaryRow {
            due,
            ..summary.clone()
        };
        if after != summary {
            self.changed.insert(id, Some(after.clone()));
            commit(id, Some(summary), Some(after), builder);
        }
    }

    /// Makes a conversation due because its topic has an envelope. `is_read` says whether its summary shows that as read.
    pub(crate) fn on_news(
        &mut self,
        topic: &str,
        position: u64,
        is_read: &dyn Fn(&SummaryRow) -> bool,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let now_ms = builder.now_ms;
        for resident in self.with_topic(topic) {
            resident.on_news(position, now_ms);
        }
        for row in self.unloaded(Index::Topic(topic))? {
            let Some(summary) = self
                .summary(&row.conversation_id)?
                .filter(|summary| !is_read(summary))
            else {
                continue;
            };
            // More news neither moves a conversation back in the list, nor ends its day aside.
            if summary.due.is_none_or(|due| due.at_ms > now_ms && due.tries == 0) {
                let (at_ms, since_ms) = (now_ms, now_ms);
                self.set_due(
                    summary,
                    Due {
                        at_ms,
                        since_ms,
                        tries: 0,
                    },
                    builder,
                );
            }
        }
        Ok(())
    }

    pub(crate) fn on_subscribed(&mut self, topic: &str, now_ms: u64) {
        for resident in self.with_topic(topic) {
            resident.on_subscribed(now_ms);
        }
    }

    fn with_topic(&mut self, topic: &str) -> impl Iterator<Item = &mut Resident> {
        let residents = self.residents.iter_mut().map(|(_, resident)| resident);
        residents.filter(move |resident| {
            resident
                .summary()
                .is_some_and(|row| row.topic.as_deref() == Some(topic))
        })
    }

    pub(crate) fn on_gap(&mut self, until_ms: u64) {
        self.gap_until_ms = self.gap_until_ms.max(until_ms);
    }

    /// Returns the conversations that were loaded since the last call, each with whether envelopes may have expired unread,
    /// and whether it has waited long enough for a nudge.
    pub(crate) fn take_arrivals(&mut self, now_ms: u64) -> Vec<(ConversationId, (bool, bool))> {
        let (residents, gap_until_ms) = (self.residents.iter_mut(), self.gap_until_ms);
        residents
            .filter_map(|(id, resident)| Some((*id, resident.arrive(gap_until_ms, now_ms)?)))
            .collect()
    }

    /// Leaves a conversation alone for a day, and tells the host.
    pub(crate) fn set_aside(
        &mut self,
        summary: SummaryRow,
        damage: Option<OpenError>,
        builder: &mut StepBuilder<'_>,
    ) {
        let address = summary.address.clone();
        builder.effect(Effect::Residence(ResidenceEvent::SetAside { address, damage }));
        let due = Due {
            at_ms: builder.now_ms + DAY_MS,
            since_ms: builder.now_ms,
            tries: TRIES_MAX - 1,
        };
        self.set_due(summary, due, builder);
    }

    /// Begins a round. Returns the conversations to load now.
    pub(crate) fn begin_round(&mut self) -> Vec<ConversationId> {
        if self.is_resting() {
            return Vec::new();
        }
        self.phase = Phase::Round;
        self.with_turn.retain(|id| self.residents.contains_key(id));
        self.with_turn.extend(&self.chosen);
        std::mem::take(&mut self.chosen)
    }

    /// Gives up all turns, before the engine closes.
    pub(crate) fn rest(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        self.phase = Phase::Resting;
        builder.cancel_timer(TimerId::Round);
        for id in std::mem::take(&mut self.chosen) {
            let unloaded = self.summary(&id)?.filter(|_| self.get(&id).is_none());
            if let Some((mut due, summary)) = unloaded.and_then(|summary| Some((summary.due?, summary))) {
                due.tries = due.tries.saturating_sub(1);
                self.set_due(summary, due, builder);
            }
        }
        Ok(())
    }

    /// How much a loaded conversation's place is needed.
    pub(crate) fn pressure(&self, id: &ConversationId, taken: usize) -> Pressure {
        let payer = self
            .get(id)
            .and_then(Resident::summary)
            .and_then(|summary| summary.payer);
        if self.is_resting() {
            Pressure::Closing
        } else if (taken > self.places && !self.with_turn.contains(id)) || self.turns.is_crowded(payer) {
            Pressure::Crowded
        } else {
            Pressure::None
        }
    }

    /// The number of places that all loaded conversations would need.
    pub(crate) fn places_needed(&self) -> usize {
        self.taken(&self.ids()).len()
    }

    /// The payer of each place that these conversations take. A long one takes several, because it needs more memory.
    fn taken(&self, ids: &[ConversationId]) -> Vec<Option<Party>> {
        let mut taken = Vec::new();
        for resident in ids
            .iter()
            .filter_map(|id| self.get(id))
            .filter(|resident| resident.takes_place())
        {
            let Some(summary) = resident.summary() else {
                continue;
            };
            let posts = summary.records.unwrap_or_default() + summary.unfinished;
            taken
                .extend((0..=(posts / RECORDS_PER_PLACE).min(self.places as u64 / 2)).map(|_| summary.payer));
        }
        taken
    }

    /// The conversations that leave at the end of this batch.
    pub(crate) fn leaving(&self) -> Vec<ConversationId> {
        let leaving = self
            .residents
            .iter()
            .filter(|(_, resident)| resident.is_leaving());
        leaving.map(|(id, _)| *id).collect()
    }

    /// Lets a conversation go, after its last [`keep`](Self::keep). Returns its summary.
    pub(crate) fn release(
        &mut self,
        id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> Option<SummaryRow> {
        let [before, summary] = self.residents.remove(&id)?.leave();
        commit(id, before, summary.clone(), builder);
        self.changed.insert(id, summary.clone());
        let (conversation_id, address) = (id, summary.as_ref()?.address.clone());
        // The batch cannot hold this effect back, so it is committed at once.
        builder.effect(Effect::Residence(ResidenceEvent::Unloaded {
            conversation_id,
            address,
        }));
        summary
    }

    /// Gives the free places to due conversations if a round ends with this batch, and sets the timer for the next round.
    pub(crate) fn end_batch(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        if self.phase == Phase::Round {
            self.phase = Phase::Waiting(None);
            self.choose(builder)?;
        }
        for (id, summary) in std::mem::take(&mut self.changed) {
            if let Some(due) = summary
                .and_then(|summary| summary.due)
                .filter(|_| !self.chosen.contains(&id))
            {
                self.turns.on_added(due.at_ms);
            }
        }
        self.set_timer(builder);
        Ok(())
    }

    fn choose(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        let (now_ms, taken) = (builder.now_ms, self.taken(&self.with_turn));
        let is_here = |id: &ConversationId| self.residents.contains_key(id) || self.changed.contains_key(id);
        let mut has_suspect = self.residents.values().any(Resident::is_suspect);
        for id in self
            .turns
            .choose(&*self.source, self.places, taken, &is_here, now_ms)?
        {
            let summary = self.summary(&id)?;
            let Some((mut due, summary)) = summary.and_then(|summary| Some((summary.due?, summary))) else {
                let problem = "the list of work names a conversation that is not due";
                return Err(Corruption::at(Table::Summaries, &SummaryRow::key_of(id), problem).into());
            };
            due.tries += 1;
            if due.tries > TRIES_MAX {
                self.set_aside(summary, None, builder);
            } else if due.tries > TRUSTED_TRIES_MAX && std::mem::replace(&mut has_suspect, true) {
                self.turns.on_added(now_ms + ROUND_MS);
            } else {
                self.set_due(summary, due, builder);
                self.chosen.push(id);
            }
        }
        Ok(())
    }

    fn set_timer(&mut self, builder: &mut StepBuilder<'_>) {
        let (Phase::Waiting(set_ms), now_ms) = (self.phase, builder.now_ms) else {
            return;
        };
        let pause_ms = if self.residents.len() > self.places {
            CROWDED_ROUND_MS
        } else {
            ROUND_MS
        };
        let times = [
            (!self.chosen.is_empty()).then_some(now_ms),
            (!self.residents.is_empty()).then_some(now_ms + pause_ms),
            self.turns.next_ms(),
        ];
        let next_ms = times.into_iter().flatten().min();
        if let Some(at_ms) = next_ms.filter(|at_ms| set_ms.is_none_or(|set_ms| *at_ms < set_ms)) {
            self.phase = Phase::Waiting(Some(at_ms));
            builder.set_timer(TimerId::Round, at_ms);
        }
    }
}

fn commit(
    conversation_id: ConversationId,
    before: Option<SummaryRow>,
    after: Option<SummaryRow>,
    builder: &mut StepBuilder<'_>,
) {
    if before != after {
        builder.commit(KeepSummary {
            conversation_id,
            before: before.map(Box::new),
            after: after.map(Box::new),
        });
    }
}
