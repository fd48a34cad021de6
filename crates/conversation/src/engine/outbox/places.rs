//! Paces a broadcast: lets few conversations at a time publish a new proposal (decision 0032). Start at `Places::give`.
//!
//! A proposal keeps its place until the engine reads it back from the topic. That takes one trip, and more while the
//! engine is busy with the answers to earlier proposals. It needs no other member, so an absent one holds no place.

use crate::engine::io::limits::PLACES_MAX;
use crate::engine::io::timing::{PLACE_MS_MAX, RESEND_PER_BROADCAST_POST_MS, RESEND_POSTPONED_MS_MAX};
use crate::engine::io::{Debt, StepBuilder, TimerId};
use crate::values::ConversationId;

/// A conversation that needs a place.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Applicant {
    pub(crate) conversation_id: ConversationId,
    /// The outbox sequence of its first message. The lowest goes first.
    pub(crate) sequence: u64,
}

#[derive(Clone, Copy, Debug)]
struct Place {
    conversation_id: ConversationId,
    since_ms: u64,
}

/// The proposals that are on their way to the topic and back.
#[derive(Clone, Debug, Default)]
pub(crate) struct Places {
    /// Oldest first.
    taken: Vec<Place>,
    /// Whether a conversation was left without a place last time.
    is_crowded: bool,
    /// The time that the members get to answer a broadcast.
    answering: Debt,
}

impl Places {
    /// Gives the free places to the oldest `applicants`, and returns those. `is_on_its_way` says whether a conversation
    /// still waits to read its proposal back.
    pub(crate) fn give(
        &mut self,
        mut applicants: Vec<Applicant>,
        is_on_its_way: &dyn Fn(&ConversationId) -> bool,
        builder: &mut StepBuilder<'_>,
    ) -> Vec<ConversationId> {
        let now_ms = builder.now_ms;
        self.taken.retain(|place| {
            (place.since_ms..place.since_ms + PLACE_MS_MAX).contains(&now_ms)
                && is_on_its_way(&place.conversation_id)
                && applicants
                    .iter()
                    .all(|next| next.conversation_id != place.conversation_id)
        });
        let mut given = Vec::new();
        while self.taken.len() < PLACES_MAX
            && let Some(oldest) = (0..applicants.len()).min_by_key(|index| applicants[*index].sequence)
        {
            let conversation_id = applicants.swap_remove(oldest).conversation_id;
            self.taken.push(Place {
                conversation_id,
                since_ms: now_ms,
            });
            given.push(conversation_id);
        }
        let was_crowded = std::mem::replace(&mut self.is_crowded, !applicants.is_empty());
        if was_crowded || self.is_crowded {
            let room_ms = RESEND_POSTPONED_MS_MAX.saturating_sub(self.answering_ms(now_ms));
            // A broadcast shows only when the places are taken, and the posts in them belong to it.
            let posts = if was_crowded {
                given.len()
            } else {
                self.taken.len()
            };
            let more_ms = posts as u64 * RESEND_PER_BROADCAST_POST_MS;
            self.answering.add(more_ms.min(room_ms), now_ms);
            match self.taken.first().filter(|_| self.is_crowded) {
                Some(oldest) => builder.set_timer(TimerId::Places, oldest.since_ms + PLACE_MS_MAX),
                None => builder.cancel_timer(TimerId::Places),
            }
        }
        given
    }

    /// How many more milliseconds the members get to answer a broadcast, before any proposal is resent.
    pub(crate) fn answering_ms(&mut self, now_ms: u64) -> u64 {
        self.answering.wait_ms(0, now_ms)
    }
}
