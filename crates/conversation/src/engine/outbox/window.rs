//! A send window that paces a broadcast: limits how many new proposals are in flight at once (decision 0032). Start at
//! `ProposalWindow::grant`.
//!
//! A proposal keeps its slot until the engine reads it back from the topic. That takes one trip, and more while the engine
//! is busy with the answers to earlier proposals. It needs no other member, so an absent one holds no slot.

use crate::engine::io::limits::PROPOSAL_SLOTS_MAX;
use crate::engine::io::timing::{
    PROPOSAL_SLOT_MS_MAX, RESEND_PER_BROADCAST_POST_MS, RESEND_POSTPONED_MS_MAX,
};
use crate::engine::io::{LeakyBucket, StepBuilder, TimerId};
use crate::values::ConversationId;

/// A conversation that needs a slot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SlotRequest {
    pub(crate) conversation_id: ConversationId,
    /// The outbox sequence of its first message. The lowest goes first.
    pub(crate) sequence: u64,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    conversation_id: ConversationId,
    since_ms: u64,
}

/// The proposals that are on their way to the topic and back.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProposalWindow {
    /// Oldest first.
    taken: Vec<Slot>,
    /// Whether a conversation was left without a slot last time.
    is_contended: bool,
    /// The time that the members get to answer a broadcast.
    answering: LeakyBucket,
}

impl ProposalWindow {
    /// Gives the free slots to the oldest `requests`, and returns those. `is_on_its_way` says whether a conversation still
    /// waits to read its proposal back.
    pub(crate) fn grant(
        &mut self,
        mut requests: Vec<SlotRequest>,
        is_on_its_way: &dyn Fn(&ConversationId) -> bool,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<ConversationId> {
        let now_ms = builder.now_ms;
        self.taken.retain(|slot| {
            (slot.since_ms..slot.since_ms + PROPOSAL_SLOT_MS_MAX).contains(&now_ms)
                && is_on_its_way(&slot.conversation_id)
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
            let room_ms = RESEND_POSTPONED_MS_MAX.saturating_sub(self.answering_ms(now_ms));
            // A broadcast shows only when the slots are taken, and the posts in them belong to it.
            let posts = if was_contended {
                granted.len()
            } else {
                self.taken.len()
            };
            let more_ms = posts as u64 * RESEND_PER_BROADCAST_POST_MS;
            self.answering.add(more_ms.min(room_ms), now_ms);
            match self.taken.first().filter(|_| self.is_contended) {
                Some(oldest) => {
                    builder.set_timer(TimerId::ProposalSlot, oldest.since_ms + PROPOSAL_SLOT_MS_MAX)
                }
                None => builder.cancel_timer(TimerId::ProposalSlot),
            }
        }
        granted
    }

    /// How many more milliseconds the members get to answer a broadcast, before any proposal is resent.
    pub(crate) fn answering_ms(&mut self, now_ms: u64) -> u64 {
        self.answering.wait_ms(0, now_ms)
    }
}
