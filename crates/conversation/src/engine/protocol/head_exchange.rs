//! Decides when to sign a statement of where the history ends, for an export by the local agent or another
//! member (decision 0039).
//!
//! On receiving a request, a member first publishes a random marker, and signs only when it reads that marker
//! back. Otherwise a member that had been offline would find an old request and sign a stale head with
//! today's date. Nothing is persisted, because the exporter can ask again.

use conclave_crypto::AgentId;
use conclave_crypto::randomness::random_array;

use crate::binding::{HeadMessage, HeadSignerRole, HeadStatement};
use crate::engine::io::limits::{HEAD_MARKER_WAIT_MS, HEAD_RESPONSE_INTERVAL_MS};
use crate::engine::io::{IgnoreReason, StepBuilder};
use crate::membership::Membership;

/// What the conversation publishes in reply to a message in the exchange that confirms where the history
/// ends.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub(super) enum HeadReply {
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
pub(super) struct HeadExchange {
    /// The random marker that we published in response to a request, until we read it back from the topic.
    marker: Option<[u8; 16]>,
    /// When we last created a marker, the random value that we publish and read back before signing a
    /// statement of where the history ends.
    marked_ms: u64,
    /// The timestamp of our latest request for members to confirm where the history ends, set once we have
    /// read that request back from the topic.
    requested_ms: Option<u64>,
    /// At most one verified head statement per member, paired with the value of `requested_ms` when it
    /// arrived.
    responses: Vec<(HeadStatement, u64)>,
}

impl HeadExchange {
    /// Returns the members' verified head statements, received in response to our requests made at or after
    /// `since_ms`.
    pub(super) fn responses_since(&self, since_ms: u64) -> impl Iterator<Item = &HeadStatement> {
        let responses = self.responses.iter();
        responses.filter_map(move |(response, requested_ms)| (*requested_ms >= since_ms).then_some(response))
    }

    pub(super) fn on_message(
        &mut self,
        message: HeadMessage,
        membership: &Membership,
        local_id: AgentId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<HeadReply, IgnoreReason> {
        match message {
            HeadMessage::Request {
                requester,
                requested_ms,
                ..
            } if requester == local_id => {
                self.requested_ms = self.requested_ms.max(Some(requested_ms.min(builder.now_ms)));
                Ok(HeadReply::Nothing)
            }
            HeadMessage::Request { member_mask, .. } => {
                let own_index = membership.index_of(&local_id);
                own_index
                    .filter(|index| (member_mask >> index) & 1 == 1)
                    .ok_or(IgnoreReason::Unsolicited)?;
                self.create_read_back_marker(builder)
            }
            HeadMessage::Marker(random) => {
                self.marker
                    .take_if(|own| *own == random)
                    .ok_or(IgnoreReason::Unsolicited)?;
                Ok(HeadReply::Statement {
                    time_ms: self.marked_ms,
                })
            }
            HeadMessage::Response(response) => {
                let requested_ms = self
                    .requested_ms
                    .filter(|_| response.member != local_id)
                    .ok_or(IgnoreReason::Unsolicited)?;
                if !response.is_valid(HeadSignerRole::Confirmer, membership) {
                    return Err(IgnoreReason::InvalidNotice);
                }
                self.store_if_newer(response, requested_ms)?;
                Ok(HeadReply::Nothing)
            }
        }
    }

    /// Creates a marker, the random value that we publish and read back before answering a request to confirm
    /// where the history ends. Fails if a marker is in flight or a request was just answered. All members can
    /// read every answer, so one member cannot deprive another of an answer by exhausting this rate limit.
    fn create_read_back_marker(&mut self, builder: &mut StepBuilder<'_>) -> Result<HeadReply, IgnoreReason> {
        let wait_ms = self
            .marker
            .map_or(HEAD_RESPONSE_INTERVAL_MS, |_| HEAD_MARKER_WAIT_MS);
        if builder.now_ms.abs_diff(self.marked_ms) < wait_ms {
            return Err(IgnoreReason::RepeatedTooOften);
        }
        self.marked_ms = builder.now_ms;
        Ok(HeadReply::Marker(
            *self.marker.insert(random_array(builder.randomness)),
        ))
    }

    /// Stores a member's head statement only if it is newer than the one already held, so that a replay
    /// cannot replace it.
    fn store_if_newer(&mut self, response: HeadStatement, requested_ms: u64) -> Result<(), IgnoreReason> {
        match self
            .responses
            .iter_mut()
            .find(|(kept, _)| kept.member == response.member)
        {
            Some((kept, _)) if (kept.head.records, kept.time) >= (response.head.records, response.time) => {
                return Err(IgnoreReason::Duplicate);
            }
            Some(kept) => *kept = (response, requested_ms),
            None => self.responses.push((response, requested_ms)),
        }
        Ok(())
    }
}
