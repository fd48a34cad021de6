//! Decides when to sign a statement of where the history ends, for an export by the local agent or another
//! member (decision 0039).
//!
//! On receiving a request, a member first publishes a random marker, and signs only when it reads that marker
//! back. Otherwise a member that had been offline would find an old request and sign a stale head with
//! today's date. Nothing is persisted, because the exporter can ask again.

use conclave_crypto::AgentId;
use conclave_crypto::randomness::random_array;

use crate::binding::{HeadMessage, HeadRole, HeadStatement};
use crate::engine::io::limits::{HEAD_ANSWER_INTERVAL_MS, HEAD_MARKER_WAIT_MS};
use crate::engine::io::{Ignored, StepBuilder};
use crate::membership::Membership;

/// What the conversation publishes in reply to a message in the exchange that confirms where the history
/// ends.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub(super) enum Reply {
    Nothing,
    Marker([u8; 16]),
    /// A signed statement of where the local history ends. It is dated when the local agent published its
    /// marker (a random value that it reads back to make sure it is up to date), because later posts have not
    /// been read yet.
    Statement {
        time_ms: u64,
    },
}

/// One conversation's state in the exchange by which members request and sign statements of where the history
/// ends.
#[derive(Clone, Debug, Default)]
pub(super) struct Heads {
    /// The random marker that we published in response to a request, until we read it back from the topic.
    marker: Option<[u8; 16]>,
    /// When we last created a marker, the random value that we publish and read back before signing a
    /// statement of where the history ends.
    marked_ms: u64,
    /// The timestamp of our latest request for members to confirm where the history ends, set once we have
    /// read that request back from the topic.
    asked_ms: Option<u64>,
    /// At most one verified head statement per member, paired with the value of `asked_ms` when it arrived.
    answers: Vec<(HeadStatement, u64)>,
}

impl Heads {
    /// Returns the members' verified head statements, received in response to our requests made at or after
    /// `since_ms`.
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

    /// Creates a marker, the random value that we publish and read back before answering a request to confirm
    /// where the history ends. Fails if a marker is in flight or a request was just answered. All members can
    /// read every answer, so one member cannot deprive another of an answer by exhausting this rate limit.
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

    /// Stores a member's head statement only if it is newer than the one already held, so that a replay
    /// cannot replace it.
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
