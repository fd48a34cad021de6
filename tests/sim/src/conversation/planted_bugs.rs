//! Planted bugs that imitate engine defects by altering an engine's commits and messages.

use conclave_conversation::{
    engine::{ConversationStatus, Delivery, Input},
    store::{Key, Row, RowRead, Table, Transition, rows::EvidenceRow},
    values::{ConversationId, Plaintext},
};

use super::{
    bugs::Bug,
    history::{Event, MessageSummary},
    world::World,
};

impl World {
    /// Applies the planted bug, if any, to a commit before it reaches the store.
    pub(super) fn alter_commit(&self, transitions: &mut Vec<Transition>) {
        if self.has_bug(Bug::CursorWithoutNotice) {
            transitions.retain(|transition| {
                !matches!(transition, Transition::PutPostNotice(keep) if keep.notice.canonical_intent.is_some())
            });
        }
        for transition in transitions {
            match transition {
                Transition::SwitchAnchor(leave) if self.has_bug(Bug::LockSurvivesReanchor) => {
                    leave.released = None;
                }
                Transition::SupersedeLock(supersede) if self.has_bug(Bug::SupersedeWithoutCertificate) => {
                    supersede.certificate.truncate(1);
                }
                _ => {}
            }
        }
    }

    /// Returns the rows that a planted bug prevents this commit from deleting or updating.
    pub(super) fn undeleted_rows(
        &self,
        member: usize,
        transitions: &[Transition],
    ) -> Vec<(Table, Key, Vec<u8>)> {
        let mut rows = Vec::new();
        for transition in transitions {
            if self.has_bug(Bug::UsageNotStored)
                && matches!(transition, Transition::PutConversationSummary(_))
            {
                let read = RowRead::Prefix(Table::Summaries, Key::single("account"));
                let found = self.members[member].store.rows(&read).into_iter();
                rows.extend(found.map(|(key, bytes)| (Table::Summaries, key, bytes)));
            }
            if self.has_bug(Bug::RestartKeepsSignatures)
                && let Transition::ReplaceGenesisAnchor(restart) = transition
            {
                let read = RowRead::Prefix(EvidenceRow::TABLE, Key::single(restart.anchor.conversation_id));
                let found = self.members[member].store.rows(&read);
                rows.extend(
                    found
                        .into_iter()
                        .map(|(key, bytes)| (EvidenceRow::TABLE, key, bytes)),
                );
            }
            if self.has_bug(Bug::ReleasedLockKeepsEvidence)
                && let Transition::SwitchAnchor(leave) = transition
            {
                // Keep the rows that the transition deletes when it releases a lock. They are the rows that
                // it would not read if it released no lock.
                let mut without_lock = leave.clone();
                without_lock.released = None;
                let other_reads = Transition::SwitchAnchor(without_lock).reads();
                for read in transition
                    .reads()
                    .iter()
                    .filter(|read| !other_reads.contains(read))
                {
                    let (RowRead::Row(table, _) | RowRead::Prefix(table, _)) = read;
                    let found = self.members[member].store.rows(read);
                    rows.extend(found.into_iter().map(|(key, bytes)| (*table, key, bytes)));
                }
            }
        }
        rows
    }

    /// Returns whether a planted bug makes the host drop this delivery as a duplicate because it has already
    /// seen a higher sequence number.
    pub(super) fn drops_delivery(&self, member: usize, delivery: &Delivery) -> bool {
        let mut events = self
            .history
            .events
            .iter()
            .filter(|happened| happened.member == member);
        self.has_bug(Bug::OlderDeliveryDropped)
            && events.any(|happened| {
                matches!(&happened.event, Event::Delivered(had) if had.delivery_sequence > delivery.delivery_sequence)
            })
    }

    /// Returns whether a planted bug prevents `member` from sending this message.
    pub(super) fn withholds(&self, member: usize, said: MessageSummary) -> bool {
        let MessageSummary::Copy(record) = said else {
            return false;
        };
        let history = &self.history;
        self.has_bug(Bug::OnlyAuthorShares)
            && history.actions[&history.records[&record].0].author != history.agents[member]
    }

    /// Applies the planted bug, if any, to an input before it reaches a member's engine.
    pub(super) fn alter_input(&mut self, member: usize, input: &mut Input) {
        let Input::Delivered(delivered) = input else {
            return;
        };
        if self.has_bug(Bug::AnswersWaitForRecovery) {
            self.filter_delivered(member, delivered, |world, id, _, outer| {
                let is_request = matches!(world.summarize(&outer.plaintext), MessageSummary::Request(_));
                !(is_request && world.is_recovering(member, id))
            });
        }
        if let Some(
            bug @ (Bug::NoticeOnlyForFrontPost | Bug::NoticesIgnoredInRecovery | Bug::NoticeDecidesLock),
        ) = self.bug
        {
            self.filter_delivered(member, delivered, |world, id, _, outer| {
                !world.drops_for_notice(bug, member, id, &outer.plaintext)
            });
        }
        if self.has_bug(Bug::FalseHintHidesMessage) {
            self.change_delivered(member, delivered, |world, _, messages| {
                messages.retain(|message| !world.was_published_under_another_hint(message));
            });
        }
    }

    fn drops_for_notice(&self, bug: Bug, member: usize, id: &ConversationId, plaintext: &Plaintext) -> bool {
        match (bug, plaintext, plaintext.post()) {
            (Bug::NoticeOnlyForFrontPost, Plaintext::Notice(post), _) => self
                .history
                .actions
                .values()
                .all(|action| action.post != post.post_id),
            (Bug::NoticesIgnoredInRecovery, Plaintext::Notice(_), _) => self.is_recovering(member, id),
            (Bug::NoticeDecidesLock, _, Some(post)) => {
                let mut open = self.members[member]
                    .engine
                    .iter()
                    .flat_map(|engine| engine.announced_posts(id));
                open.any(|open| open.intent.post_id == post.post_id && open.intent != post)
            }
            _ => false,
        }
    }

    fn is_recovering(&self, member: usize, id: &ConversationId) -> bool {
        self.members[member].engine.as_ref().is_some_and(|engine| {
            engine.conversations().any(|conversation| {
                conversation.membership.conversation_id() == id
                    && conversation.status != ConversationStatus::Recovered
            })
        })
    }
}
