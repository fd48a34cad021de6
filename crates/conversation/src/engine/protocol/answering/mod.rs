//! Decides how other members' catch-up requests are answered, even during local recovery. Start at `on_request`.
//!
//! An item is read from the store and verified again before it is sent, so its answer takes two steps. Per member, at
//! most one answer is in progress and one more request is queued. A request beyond the member's budget of bytes is
//! postponed, not dropped: the member's retries may end before the budget has room.

mod budget;

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::chain::{Chain, Next};
use crate::engine::io::limits::{REPEATED_ANSWER_INTERVAL_MS, REPEATED_ANSWERS_MAX};
use crate::engine::io::{Ignored, LeakyBucket};
use crate::values::CatchUpRequest;
use crate::verification::{Position, VerifiedCatchUpRequest};

pub(super) use self::budget::{AnswerBudget, Asker};

/// What the conversation must do for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum Answer {
    /// Nothing yet: the request waits behind the member's answer in progress.
    Queued,
    /// Nothing yet: the member is over its budget. Set the answer timer, if this names a time.
    Postponed { timer_ms: Option<u64> },
    /// Read this item from the store, and call [`Answering::on_rows`] when its rows arrive.
    Read(Next),
    /// The member has the whole chain.
    AtEnd,
    /// The member's position is not on the chain.
    Unknown,
}

/// An item to send, whose rows are being read.
#[derive(Clone, Debug)]
pub(super) struct Page {
    pub(super) asker: Asker,
    pub(super) request: CatchUpRequest,
    pub(super) item: Next,
}

#[derive(Clone, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    /// A page waits for the store. `queued` is the member's latest request in the meantime.
    Reading {
        page: Box<Page>,
        queued: Option<Box<CatchUpRequest>>,
    },
}

/// A request that waits for its sender's budget.
#[derive(Clone, Debug)]
struct Postponed {
    request: CatchUpRequest,
    position: Option<Position>,
    due_ms: u64,
}

/// One member that has asked.
#[derive(Clone, Debug)]
struct Requester {
    phase: Phase,
    /// One more than the number of items before the furthest requested position.
    furthest: u64,
    /// Limits the requests that go no further.
    repeats: LeakyBucket,
    /// The clock of `repeats`. It advances in whole intervals, and never goes back.
    clock_ms: u64,
    postponed: Option<Postponed>,
}

/// The catch-up requests of one conversation's other members.
#[derive(Clone, Debug, Default)]
pub(super) struct Answering {
    requesters: LiteMap<AgentId, Requester>,
}

impl Answering {
    /// Decides the answer to a request. `known_items` is how many items its sender is known to have.
    pub(super) fn on_request(
        &mut self,
        verified: &VerifiedCatchUpRequest,
        known_items: u64,
        chain: &Chain,
        budget: &mut AnswerBudget,
        now_ms: u64,
    ) -> Result<Answer, Ignored> {
        let request = verified.value();
        let position = verified.position();
        let sender = request.requester_agent_id;
        let requester = self.requesters.entry(sender).or_insert(Requester::new(now_ms));
        if let Phase::Reading { page, queued } = &mut requester.phase {
            if page.request == *request {
                return Err(Ignored::Duplicate);
            }
            *queued = Some(Box::new(request.clone()));
            return Ok(Answer::Queued);
        }

        let index = chain.items_before(position.as_ref());
        let asker = match index {
            Some(index) if index >= requester.furthest.max(known_items) => Asker::First(sender),
            _ => Asker::Again(sender),
        };
        let is_latest = requester.is_latest(position.as_ref(), chain);
        let wait_ms = budget.wait_ms(asker, now_ms);
        if wait_ms > 0 {
            if is_latest {
                requester.postponed = Some(Postponed {
                    request: request.clone(),
                    position,
                    due_ms: now_ms + wait_ms,
                });
            }
            let timer_ms = self.next_due_ms().filter(|_| is_latest);
            return Ok(Answer::Postponed { timer_ms });
        }
        if !requester.admits(index, now_ms) {
            return Err(Ignored::RepeatedTooOften);
        }
        requester.postponed.take_if(|_| is_latest);

        Ok(match chain.next(position.as_ref()) {
            Some(item) => {
                let request = request.clone();
                let page = Box::new(Page { asker, request, item });
                requester.phase = Phase::Reading { page, queued: None };
                Answer::Read(item)
            }
            None if chain.ends_at(position.as_ref()) => Answer::AtEnd,
            None => Answer::Unknown,
        })
    }

    /// Ends a member's read. Returns the page to send, and the request to handle after it.
    pub(super) fn on_rows(&mut self, member: &AgentId) -> Option<(Page, Option<CatchUpRequest>)> {
        match std::mem::take(&mut self.requesters.get_mut(member)?.phase) {
            Phase::Idle => None,
            Phase::Reading { page, queued } => Some((*page, queued.map(|request| *request))),
        }
    }

    pub(super) fn take_postponed(&mut self, member: &AgentId) -> Option<CatchUpRequest> {
        Some(self.requesters.get_mut(member)?.postponed.take()?.request)
    }

    /// The number of answers that wait for the store.
    pub(super) fn reads(&self) -> usize {
        let is_reading = |requester: &&Requester| matches!(requester.phase, Phase::Reading { .. });
        self.requesters.values().filter(is_reading).count()
    }

    fn next_due_ms(&self) -> Option<u64> {
        let postponed = self
            .requesters
            .values()
            .filter_map(|requester| requester.postponed.as_ref());
        postponed.map(|waiting| waiting.due_ms).min()
    }
}

impl Requester {
    fn new(now_ms: u64) -> Self {
        Requester {
            phase: Phase::Idle,
            furthest: 0,
            repeats: LeakyBucket::default(),
            clock_ms: now_ms,
            postponed: None,
        }
    }

    /// Whether a request replaces the postponed one. A member only moves forward, so a replay of its old request does not.
    fn is_latest(&self, position: Option<&Position>, chain: &Chain) -> bool {
        let rank = |position| chain.items_before(position).unwrap_or(u64::MAX);
        self.postponed
            .as_ref()
            .is_none_or(|waiting| rank(waiting.position.as_ref()) <= rank(position))
    }

    /// Whether to answer a request. A new furthest position always passes, so catching up is never slowed.
    fn admits(&mut self, index: Option<u64>, now_ms: u64) -> bool {
        if let Some(index) = index.filter(|index| *index >= self.furthest) {
            self.furthest = index + 1;
            return true;
        }
        let cost_ms = REPEATED_ANSWER_INTERVAL_MS;
        self.clock_ms += now_ms.saturating_sub(self.clock_ms) / cost_ms * cost_ms;
        let capacity_ms = u64::from(REPEATED_ANSWERS_MAX) * cost_ms;
        let admitted = self.repeats.wait_ms(capacity_ms - cost_ms, self.clock_ms) == 0;
        if admitted {
            self.repeats.add(cost_ms, self.clock_ms);
        }
        admitted
    }
}
