//! A send window that paces a broadcast (posts to many conversations at once) by limiting the number of new
//! proposals in flight (decision 0032). Start at `ProposalWindow::grant_slots`.
//!
//! A proposal holds its slot until the engine reads it back from the topic. That takes one round trip, or
//! longer while the engine is busy with responses to earlier proposals. No other member is involved, so an
//! absent member cannot tie up a slot.

use crate::engine::io::limits::PROPOSAL_SLOTS_MAX;
use crate::engine::io::timing::{
    PROPOSAL_SLOT_MS_MAX, RESEND_PER_BROADCAST_POST_MS, RESEND_POSTPONED_MS_MAX,
};
use crate::engine::io::{LeakyBucket, StepBuilder, TimerId};
use crate::values::ConversationId;

/// A conversation's request for a slot in the proposal send window.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SlotRequest {
    pub(crate) conversation_id: ConversationId,
    /// The outbox sequence number of the conversation's first queued message. The lowest is served first.
    pub(crate) sequence: u64,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    conversation_id: ConversationId,
    since_ms: u64,
}

/// A send window that limits how many proposals have been published but not yet read back from their topics.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProposalWindow {
    /// The occupied slots, oldest first.
    taken: Vec<Slot>,
    /// Whether the last call to `grant_slots` left a conversation without a slot.
    is_contended: bool,
    /// The remaining grace period in which members can respond to a broadcast (posts to many conversations at
    /// once) before any proposal is resent.
    response_grace: LeakyBucket,
}

impl ProposalWindow {
    /// Assigns the free slots to the oldest `requests`, and returns the conversations that received one.
    /// `is_in_flight` reports whether a conversation is still waiting to read its proposal back.
    pub(crate) fn grant_slots(
        &mut self,
        mut requests: Vec<SlotRequest>,
        is_in_flight: &dyn Fn(&ConversationId) -> bool,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<ConversationId> {
        let now_ms = builder.now_ms;
        self.taken.retain(|slot| {
            (slot.since_ms..slot.since_ms + PROPOSAL_SLOT_MS_MAX).contains(&now_ms)
                && is_in_flight(&slot.conversation_id)
                && requests
                    .iter()
                    .all(|next| next.conversation_id != slot.conversation_id)
        });
        let mut granted = Vec::new();
        while self.taken.len() < PROPOSAL_SLOTS_MAX
            && let Some(oldest) = (0..requests.len()).min_by_key(|index| requests[*index].sequence)
        {
            let conversation_id = requests.swap_remove(oldest).conversation_id;
            self.taken.push(Slot {
                conversation_id,
                since_ms: now_ms,
            });
            granted.push(conversation_id);
        }
        let was_contended = std::mem::replace(&mut self.is_contended, !requests.is_empty());
        if was_contended || self.is_contended {
            let room_ms = RESEND_POSTPONED_MS_MAX.saturating_sub(self.response_grace_ms(now_ms));
            // A broadcast is only detected once all slots are taken, so count the posts that already hold
            // them as part of it.
            let posts = if was_contended {
                granted.len()
            } else {
                self.taken.len()
            };
            let more_ms = posts as u64 * RESEND_PER_BROADCAST_POST_MS;
            self.response_grace.add(more_ms.min(room_ms), now_ms);
            match self.taken.first().filter(|_| self.is_contended) {
                Some(oldest) => {
                    builder.set_timer(TimerId::ProposalSlot, oldest.since_ms + PROPOSAL_SLOT_MS_MAX)
                }
                None => builder.cancel_timer(TimerId::ProposalSlot),
            }
        }
        granted
    }

    /// Returns how many milliseconds members have left to respond to a broadcast before any proposal is
    /// resent.
    pub(crate) fn response_grace_ms(&mut self, now_ms: u64) -> u64 {
        self.response_grace.wait_ms(0, now_ms)
    }
}
