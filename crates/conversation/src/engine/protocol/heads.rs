//! Signs where the history ends, for an export of this agent or of another member (decision 0039).
//!
//! A member that is asked first publishes a marker, and signs when it reads that marker back. Otherwise a member that was
//! away would find an old request, and sign an old head with today's date. Nothing is stored: the exporter asks again.

use conclave_crypto::randomness::random_array;

use super::conversation::Conversation;
use super::shared::Shared;
use crate::binding::{Head, HeadMessage, HeadRole, HeadStatement, Pending};
use crate::engine::io::limits::{HEAD_ANSWER_INTERVAL_MS, HEAD_MARKER_WAIT_MS};
use crate::engine::io::{Ignored, StepBuilder};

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

impl Conversation {
    /// The end of the certified history.
    pub(crate) fn certified_head(&self) -> Head {
        self.head_record().map_or(Head::EMPTY, |hash| Head {
            records: self.next_ordinal,
            record_hash: *hash,
        })
    }

    /// The posts beyond the certified head.
    pub(crate) fn pending_posts(&self) -> Pending {
        Pending {
            unfinished: u32::try_from(self.unfinished_posts().count()).unwrap_or(u32::MAX),
            is_staged: self.is_staged(),
        }
    }

    /// The members' verified answers to our requests that were made at or after `since_ms`.
    pub(crate) fn head_answers(&self, since_ms: u64) -> impl Iterator<Item = &HeadStatement> {
        let answers = self.heads.answers.iter();
        answers.filter_map(move |(answer, asked_ms)| (*asked_ms >= since_ms).then_some(answer))
    }

    /// Handles a message about heads. Returns the message to publish in reply, if there is one.
    pub(crate) fn on_head_message(
        &mut self,
        message: HeadMessage,
        shared: &Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Option<HeadMessage>, Ignored> {
        let (head, pending, is_recovered) =
            (self.certified_head(), self.pending_posts(), self.is_recovered());
        let (membership, heads) = (&self.membership, &mut self.heads);
        let (local_id, key) = (shared.local_id, &shared.local.key);
        Ok(match message {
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
                HeadStatement::sign(
                    HeadRole::Confirmer,
                    membership,
                    head,
                    pending,
                    heads.marked_ms,
                    key,
                )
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
                heads.keep(answer, asked_ms)?;
                None
            }
        })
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
