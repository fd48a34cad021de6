//! Decides when to sign where the history ends, for an export of this agent or of another member (decision 0039).
//!
//! A member that is asked first publishes a marker, and signs when it reads that marker back. Otherwise a member that was
//! away would find an old request, and sign an old head with today's date. Nothing is stored: the exporter asks again.

use conclave_crypto::AgentId;
use conclave_crypto::randomness::random_array;

use crate::binding::{HeadMessage, HeadRole, HeadStatement};
use crate::engine::io::limits::{HEAD_ANSWER_INTERVAL_MS, HEAD_MARKER_WAIT_MS};
use crate::engine::io::{Ignored, StepBuilder};
use crate::membership::Membership;

/// What the conversation publishes in reply to a message about heads.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub(super) enum Reply {
    Nothing,
    Marker([u8; 16]),
    /// A signed statement of its head, with the marker's time: posts that were published after the marker are still unread.
    Statement {
        time_ms: u64,
    },
}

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

impl Heads {
    /// The members' verified answers to our requests that were made at or after `since_ms`.
    pub(super) fn answers(&self, since_ms: u64) -> impl Iterator<Item = &HeadStatement> {
        let answers = self.answers.iter();
        answers.filter_map(move |(answer, asked_ms)| (*asked_ms >= since_ms).then_some(answer))
    }

    pub(super) fn on_message(
        &mut self,
        message: HeadMessage,
        membership: &Membership,
        local_id: AgentId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Reply, Ignored> {
        match message {
            HeadMessage::Request { asker, asked_ms, .. } if asker == local_id => {
                self.asked_ms = self.asked_ms.max(Some(asked_ms.min(builder.now_ms)));
                Ok(Reply::Nothing)
            }
            HeadMessage::Request { member_mask, .. } => {
                let own_index = membership.index_of(&local_id);
                own_index
                    .filter(|index| (member_mask >> index) & 1 == 1)
                    .ok_or(Ignored::NotAsked)?;
                self.mark(builder)
            }
            HeadMessage::Marker(random) => {
                self.marker
                    .take_if(|own| *own == random)
                    .ok_or(Ignored::NotAsked)?;
                Ok(Reply::Statement {
                    time_ms: self.marked_ms,
                })
            }
            HeadMessage::Answer(answer) => {
                let asked_ms = self
                    .asked_ms
                    .filter(|_| answer.member != local_id)
                    .ok_or(Ignored::NotAsked)?;
                if !answer.verifies(HeadRole::Confirmer, membership) {
                    return Err(Ignored::InvalidNotice);
                }
                self.keep(answer, asked_ms)?;
                Ok(Reply::Nothing)
            }
        }
    }

    /// Makes a marker, unless one is on its way or was just answered. All members read each answer, so a member that uses up
    /// this limit keeps no answer from another.
    fn mark(&mut self, builder: &mut StepBuilder<'_>) -> Result<Reply, Ignored> {
        let wait_ms = self
            .marker
            .map_or(HEAD_ANSWER_INTERVAL_MS, |_| HEAD_MARKER_WAIT_MS);
        if builder.now_ms.abs_diff(self.marked_ms) < wait_ms {
            return Err(Ignored::RepeatedTooOften);
        }
        self.marked_ms = builder.now_ms;
        Ok(Reply::Marker(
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
