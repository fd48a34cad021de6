//! Signs where the history ends, for an export of this agent or of another member (decision 0039).
//!
//! A member that is asked first publishes a marker, and signs when it reads that marker back. Otherwise a member that was
//! away would find an old request, and sign an old head with today's date. Nothing is stored: the exporter asks again.

use conclave_crypto::AgentId;
use conclave_crypto::randomness::random_array;

use super::conversation::Conversation;
use super::history::{HistoryPlace, HistorySnapshot};
use super::ignored::Ignored;
use super::limits::{HEAD_ANSWER_INTERVAL_MS, HEAD_MARKER_WAIT_MS};
use super::run::Engine;
use super::step_builder::StepBuilder;
use crate::binding::{Head, HeadMessage, HeadRole, HeadStatement};
use crate::values::ConversationId;

/// One conversation's state of asking and answering.
#[derive(Clone, Debug, Default)]
pub(super) struct Heads {
    /// Our marker, until we read it back.
    marker: Option<[u8; 16]>,
    /// When our latest marker was made.
    marked_ms: u64,
    /// The time in the latest request of ours that we read back.
    asked_ms: Option<u64>,
    /// At most one verified answer for each member, with the value of `asked_ms` at its arrival.
    answers: Vec<(HeadStatement, u64)>,
}

/// The statements that end an export.
#[derive(Clone, Debug)]
pub struct SignedHeads {
    /// The history that the export must contain.
    pub snapshot: HistorySnapshot,
    /// The local agent's statement, as the exporter.
    pub own: HeadStatement,
    /// Other members' statements about records of that history.
    pub confirmations: Vec<HeadStatement>,
    /// The members that signed a record which the local agent does not have.
    pub differing: Vec<AgentId>,
}

impl Engine {
    /// Signs a stored conversation's head, and adds the answers to [requests](super::Input::AskForHeads) that were made at
    /// or after `since_ms`. Both times are in milliseconds since the Unix epoch.
    pub fn sign_head(&self, id: &ConversationId, since_ms: u64, now_ms: u64) -> Option<SignedHeads> {
        let conversation = self.conversations.get(id)?;
        let (membership, head) = (&conversation.membership, conversation.certified_head());
        let end = HistoryPlace {
            records: head.records,
            reanchors: conversation.chain.anchors().len() as u64 - 1,
        };
        let mut signed = SignedHeads {
            snapshot: HistorySnapshot {
                end,
                head: conversation.head_record().copied(),
            },
            own: HeadStatement::sign(
                HeadRole::Exporter,
                membership,
                head,
                now_ms,
                &self.shared.local.key,
            )?,
            confirmations: Vec::new(),
            differing: Vec::new(),
        };
        for (answer, _) in conversation
            .heads
            .answers
            .iter()
            .filter(|(_, asked_ms)| *asked_ms >= since_ms)
        {
            let records = conversation
                .chain
                .ordinal(&answer.head.record_hash)
                .map(|ordinal| ordinal + 1);
            if records == Some(answer.head.records) || answer.head == Head::EMPTY {
                signed.confirmations.push(*answer);
            } else {
                signed.differing.push(answer.member);
            }
        }
        Some(signed)
    }

    pub(super) fn ask_for_heads(&mut self, id: ConversationId, places: u32, builder: &StepBuilder<'_>) {
        let (asker, asked_ms) = (self.shared.local_id, builder.now_ms);
        self.send_head_message(
            id,
            HeadMessage::Request {
                asker,
                places,
                asked_ms,
            },
        );
    }

    pub(super) fn on_head_message(
        &mut self,
        id: ConversationId,
        message: HeadMessage,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let conversation = self
            .conversations
            .get_mut(&id)
            .ok_or(Ignored::UnknownConversation)?;
        let (head, is_recovered) = (conversation.certified_head(), conversation.is_recovered());
        let Conversation {
            membership, heads, ..
        } = conversation;
        let (local_id, key) = (self.shared.local_id, &self.shared.local.key);
        let reply = match message {
            HeadMessage::Request { asker, asked_ms, .. } if asker == local_id => {
                heads.asked_ms = heads.asked_ms.max(Some(asked_ms.min(builder.now_ms)));
                None
            }
            HeadMessage::Request { places, .. } => {
                let own_place = membership
                    .cards()
                    .iter()
                    .position(|card| card.agent_id() == local_id);
                own_place
                    .filter(|place| (places >> place) & 1 == 1)
                    .ok_or(Ignored::NotAsked)?;
                Some(heads.mark(builder)?)
            }
            HeadMessage::Marker(random) => {
                heads
                    .marker
                    .take_if(|own| *own == random)
                    .ok_or(Ignored::NotAsked)?;
                if !is_recovered {
                    return Err(Ignored::NotRecovered);
                }
                // The marker's time, because posts that were published after the marker are still unread.
                HeadStatement::sign(HeadRole::Confirmer, membership, head, heads.marked_ms, key)
                    .map(HeadMessage::Answer)
            }
            HeadMessage::Answer(answer) => {
                let asked_ms = heads
                    .asked_ms
                    .filter(|_| answer.member != local_id)
                    .ok_or(Ignored::NotAsked)?;
                if !answer.verifies(HeadRole::Confirmer, membership) {
                    return Err(Ignored::InvalidNotice);
                }
                return heads.keep(answer, asked_ms);
            }
        };
        if let Some(reply) = reply {
            self.send_head_message(id, reply);
        }
        Ok(())
    }

    fn send_head_message(&mut self, id: ConversationId, message: HeadMessage) {
        if let Some(watched) = self.shared.watched.get_mut(&id) {
            watched.announcing.due.add_head_message(message);
            if !self.to_announce.contains(&id) {
                self.to_announce.push(id);
            }
        }
    }
}

impl Heads {
    /// Makes a marker, unless one is on its way or was just answered. All members read each answer, so a member that uses up
    /// this limit keeps no answer from another.
    fn mark(&mut self, builder: &mut StepBuilder<'_>) -> Result<HeadMessage, Ignored> {
        let wait_ms = self
            .marker
            .map_or(HEAD_ANSWER_INTERVAL_MS, |_| HEAD_MARKER_WAIT_MS);
        if builder.now_ms.abs_diff(self.marked_ms) < wait_ms {
            return Err(Ignored::RepeatedTooOften);
        }
        self.marked_ms = builder.now_ms;
        Ok(HeadMessage::Marker(
            *self.marker.insert(random_array(builder.randomness)),
        ))
    }

    /// Keeps a member's newest answer, so that a replay cannot replace it.
    fn keep(&mut self, answer: HeadStatement, asked_ms: u64) -> Result<(), Ignored> {
        match self
            .answers
            .iter_mut()
            .find(|(kept, _)| kept.member == answer.member)
        {
            Some((kept, _)) if (kept.head.records, kept.time) >= (answer.head.records, answer.time) => {
                return Err(Ignored::Duplicate);
            }
            Some(kept) => *kept = (answer, asked_ms),
            None => self.answers.push((answer, asked_ms)),
        }
        Ok(())
    }
}

impl Conversation {
    fn certified_head(&self) -> Head {
        self.head_record().map_or(Head::EMPTY, |hash| Head {
            records: self.next_ordinal,
            record_hash: *hash,
        })
    }
}
