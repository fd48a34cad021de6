//! Brings a conversation into a lazy engine's parts, and takes it out again (decision 0074). Start at `need`.
//!
//! Every input that names a conversation or a party calls one of the `need` functions before it changes anything. In an
//! engine that has loaded everything, they do nothing.

use conclave_crypto::AgentCard;

use super::cache::Residence;
use super::opening::Entry;
use crate::engine::io::{Choice, Effect, Fatal, Feed, OpenError, ResidenceEvent, StepBuilder, TimerId};
use crate::engine::notices::Notices;
use crate::engine::run::Touched;
use crate::engine::{Engine, Standing};
use crate::membership::Membership;
use crate::store::rows::{Index, IndexRow, Party, SummaryRow, UsageRow};
use crate::store::transition::KeepPage;
use crate::store::{Read, Source, Table};
use crate::values::ConversationId;

impl Engine {
    pub(super) fn become_lazy(
        &mut self,
        source: Box<dyn Source>,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        self.residence = Some(Residence::new(source, self.shared.local().policy.places, builder));
        self.read_accounts(vec![None])
    }

    /// Loads a conversation, or the fact that there is none. If its rows are refused, it is set aside, and the caller must
    /// leave it alone.
    pub(crate) fn need(
        &mut self,
        id: &ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let Some(residence) = &mut self.residence else {
            return Ok(());
        };
        if let Some(resident) = residence.get_mut(id) {
            resident.on_use(builder.now_ms);
            return Ok(());
        }
        let summary = residence.summary(id);
        let summary = self.or_stop(summary)?;
        let loaded = self.load(*id, summary.clone(), builder);
        match (&loaded, summary, &mut self.residence) {
            (Ok(()), ..) => {}
            (
                Err(damage @ (OpenError::Corrupt(_) | OpenError::OutboxTooOld { .. })),
                Some(summary),
                Some(residence),
            ) => {
                residence.set_aside(summary, Some(damage.clone()), builder);
            }
            (Err(error), ..) => self.shared.fail(Fatal::Unloadable(error.clone())),
        }
        loaded
    }

    /// Loads all that accepting a conversation can change: its entry, and the direct entry with each member.
    pub(crate) fn need_members(
        &mut self,
        membership: &Membership,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        self.need(membership.conversation_id(), builder)?;
        let mut cards = membership.cards().iter();
        cards.try_for_each(|card| self.need_contact(card, builder))
    }

    /// Loads an agent's account, and the direct entry with it. A stranger's invitations may wait until it is known, so they
    /// are loaded too.
    fn need_contact(&mut self, card: &AgentCard, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        self.need_parties(std::slice::from_ref(card))?;
        if self.is_lazy()
            && let Some(direct) = self.shared.local().direct_with(card)
        {
            self.need(direct.conversation_id(), builder)?;
            if self.contacts.standing_of(Party::of(card)) == Standing::Stranger {
                self.need_invitations(Party::of(card), builder)?;
            }
        }
        Ok(())
    }

    /// Loads the unsigned invitations that a party has sent.
    fn need_invitations(&mut self, party: Party, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        let mut invitations = self.unloaded(Index::Invitations(None));
        invitations.extend(self.unloaded(Index::Invitations(Some(party))));
        invitations.retain(|invitation| invitation.party == Some(party));
        let mut ids = invitations.iter().map(|invitation| &invitation.conversation_id);
        ids.try_for_each(|id| self.need(id, builder))
    }

    /// Loads the accounts of these agents' parties.
    pub(crate) fn need_parties(&mut self, cards: &[AgentCard]) -> Result<(), OpenError> {
        let read = self.read_accounts(self.parties(cards));
        self.or_stop(read)
    }

    /// Loads the entries of an index. One that is damaged is left out.
    pub(super) fn need_all(&mut self, index: Index<'_>, builder: &mut StepBuilder<'_>) {
        for row in self.unloaded(index) {
            let _ = self.need(&row.conversation_id, builder);
        }
    }

    /// Loads all that a choice can change.
    pub(crate) fn need_for(
        &mut self,
        choice: &Choice,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let cards = match choice {
            Choice::Admit(id) => return self.need(id, builder),
            Choice::Accept(membership) => {
                self.need_members(membership, builder)?;
                membership.cards()
            }
            Choice::Know(card) | Choice::Block(card) | Choice::Unblock(card) => {
                self.need_contact(card, builder)?;
                std::slice::from_ref(card)
            }
        };
        for party in self.parties(cards) {
            for id in self
                .contacts
                .unloaded(party)
                .map_or(Vec::new(), |account| account.blocked.clone())
            {
                self.need(&id, builder)?;
            }
            if let (Choice::Block(_), Some(party)) = (choice, party) {
                self.need_invitations(party, builder)?;
            }
        }
        Ok(())
    }

    /// Does what waited for the Router's instance in the conversations that were just loaded.
    pub(crate) fn receive_arrivals(&mut self, builder: &mut StepBuilder<'_>) {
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

    /// The rows of an index whose entries are not loaded.
    pub(crate) fn unloaded(&mut self, index: Index<'_>) -> Vec<IndexRow> {
        let rows = self.residence.as_ref().map(|residence| residence.unloaded(index));
        self.or_stop(rows.transpose()).ok().flatten().unwrap_or_default()
    }

    /// Stops the engine if rows cannot be read that all conversations depend on.
    pub(crate) fn or_stop<T>(&mut self, read: Result<T, OpenError>) -> Result<T, OpenError> {
        read.inspect_err(|error| self.shared.fail(Fatal::Unloadable(error.clone())))
    }

    fn parties(&self, cards: &[AgentCard]) -> Vec<Option<Party>> {
        let others = cards
            .iter()
            .filter(|card| card.agent_id() != self.shared.local_id());
        others.map(|card| Some(Party::of(card))).collect()
    }

    fn read_accounts(&mut self, parties: Vec<Option<Party>>) -> Result<(), OpenError> {
        let Some(residence) = &self.residence else {
            return Ok(());
        };
        for party in parties {
            if self.contacts.unloaded(party).is_none() {
                let key = UsageRow::key_of(party);
                let rows = residence
                    .source()
                    .read(&[Read::Row(Table::Summaries, key.clone())])?;
                self.contacts
                    .add_account(rows.row(&key)?.unwrap_or(UsageRow::of(party)));
            }
        }
        Ok(())
    }

    /// Changes no conversation unless every row verifies.
    fn load(
        &mut self,
        id: ConversationId,
        summary: Option<SummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let Some(residence) = &self.residence else {
            return Ok(());
        };
        let entry = Entry::load(residence.source(), id, summary.as_ref(), self.shared.local())?;
        let has_entry = entry.is_some();
        if let (Some(entry), Some(summary)) = (entry, &summary) {
            self.read_accounts(self.parties(entry.watched.membership().cards()))?;
            self.insert(entry, builder)?;
            self.contacts.on_loaded(&summary.charges);
        }
        if let Some(residence) = &mut self.residence {
            residence.admit(id, summary, builder);
        }
        if has_entry {
            builder.effect(Effect::Residence(ResidenceEvent::Loaded(id)));
            self.review(builder);
            if self.topics.is_read(&id) {
                self.open_conversation(&id, builder);
            }
            self.keep_summary(id, builder);
        }
        Ok(())
    }

    fn insert(&mut self, entry: Entry, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        let id = entry.watched.id();
        for (row, message, hinted, purpose) in entry.pending {
            self.shared.outbox_mut().restore(&row, message, hinted, purpose);
        }
        if let Some(conversation) = entry.conversation {
            self.conversations.insert(id, conversation);
        }
        match Notices::load(entry.notices, &self.conversations, &self.shared) {
            Ok(notices) => self.notices.append(notices),
            Err(corruption) => {
                self.remove(id, builder);
                return Err(corruption.into());
            }
        }
        self.nudges.on_news(id, self.shared.outbox());
        self.topics.insert(entry.watched);
        for page in entry.new_pages {
            builder.commit(KeepPage { page });
        }
        self.feeds.cursors_mut().restore(entry.cursor);
        let (deliveries, pending) = entry.completions.into_deliveries();
        // The host still has those of an earlier stay.
        let known = self.shared.deliveries_mut();
        let new = pending
            .into_iter()
            .filter(|new| known.conversation_of(&new.delivery_token).is_none());
        builder.step.effects.extend(new.map(Effect::Deliver));
        known.append(deliveries);
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.set_hold(self.notices.hold(conversation), &mut self.shared, builder);
            if let Some(instance) = self.shared.instance() {
                let read_from = self.feeds.cursors().instance(Feed::Conversation(id));
                conversation.suspend(
                    read_from.is_some_and(|other| other != instance),
                    &mut self.shared,
                    builder,
                );
            }
        }
        Ok(())
    }

    /// Takes the conversations out that leave with this batch, and forgets the accounts that no other needs.
    pub(super) fn unload_leaving(&mut self, builder: &mut StepBuilder<'_>) {
        let leaving = self
            .residence
            .as_ref()
            .map(Residence::leaving)
            .unwrap_or_default();
        if leaving.is_empty() {
            return;
        }
        for id in leaving {
            self.keep_summary(id, builder);
            let summary = self
                .residence
                .as_mut()
                .and_then(|residence| residence.release(id, builder));
            self.contacts
                .on_unloaded(summary.as_ref().map_or(&[], |summary| &summary.charges));
            self.remove(id, builder);
        }
        let cards = self.topics.iter().map(|watched| watched.membership().cards());
        let needed: Vec<_> = cards.flat_map(|cards| self.parties(cards)).collect();
        self.contacts.keep_accounts(&needed);
        self.contacts.count(&self.topics, &self.conversations);
    }

    /// Drops all that the parts have in memory about a conversation, as a crash would.
    fn remove(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        self.conversations.remove(&id);
        self.topics.remove(&id);
        self.notices.remove(&id);
        self.nudges.remove(&id);
        self.announcer.remove(&id);
        self.feeds.leave(Feed::Conversation(id), builder);
        self.shared.outbox_mut().remove(&id);
        self.shared.deliveries_mut().forget_acknowledged(&id);
        let timers = [
            TimerId::Resend,
            TimerId::Drain,
            TimerId::CatchUp,
            TimerId::Answer,
            TimerId::Stall,
            TimerId::Announce,
        ];
        for timer in timers {
            builder.cancel_timer(timer(id));
        }
    }
}
