//! Decides how to answer other members' catch-up requests, even during a local recovery. Start at
//! `on_request`.
//!
//! The requested item (a record or a re-anchor) is read from the store and verified again before it is sent,
//! so answering takes two engine steps. Each member can have one response in progress and one further request
//! queued. A request that exceeds the member's byte budget is postponed rather than dropped, because the
//! member may run out of retries before the budget refills.

mod response_budget;

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::chain::{Chain, ChainItem};
use crate::engine::io::limits::{REPEATED_RESPONSE_INTERVAL_MS, REPEATED_RESPONSES_MAX};
use crate::engine::io::{IgnoreReason, LeakyBucket};
use crate::values::CatchUpRequest;
use crate::verification::{HistoryPosition, VerifiedCatchUpRequest};

pub(super) use self::response_budget::{RequestOrigin, ResponseBudget};

/// What the conversation must do about a catch-up request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum ResponseAction {
    /// Nothing yet: the request is queued behind the response in progress for the same member.
    Queued,
    /// Nothing yet: the member is over its budget. If `timer_ms` is `Some`, set the answer timer to that
    /// time.
    Postponed { timer_ms: Option<u64> },
    /// Read this item from the store, and call [`CatchUpResponder::on_rows_read`] when its rows arrive.
    Read(ChainItem),
    /// Respond that there is no next item: the member already has the whole chain.
    AtEnd,
    /// Respond that there is no next item: the member's position is not on the local chain.
    Unknown,
}

/// A pending catch-up response, whose item is being read from the store.
#[derive(Clone, Debug)]
pub(super) struct PendingResponse {
    pub(super) origin: RequestOrigin,
    pub(super) request: CatchUpRequest,
    pub(super) item: ChainItem,
}

#[derive(Clone, Debug, Default)]
enum ResponsePhase {
    #[default]
    Idle,
    /// The rows for `page` are being read from the store. `queued` is the latest request that the member has
    /// sent in the meantime.
    Reading {
        page: Box<PendingResponse>,
        queued: Option<Box<CatchUpRequest>>,
    },
}

/// A catch-up request that is waiting for its sender's budget to refill.
#[derive(Clone, Debug)]
struct PostponedRequest {
    request: CatchUpRequest,
    position: Option<HistoryPosition>,
    due_ms: u64,
}

/// The state kept for one member that has sent a catch-up request.
#[derive(Clone, Debug)]
struct CatchUpRequester {
    phase: ResponsePhase,
    /// The furthest point in the history that the member has sent a catch-up request for, expressed as the
    /// number of records and re-anchors before it plus one. Initially 0.
    furthest: u64,
    /// Rate-limits requests that do not advance beyond the furthest position requested so far.
    repeats: LeakyBucket,
    /// The clock used for `repeats`. It advances in whole intervals and never goes backwards.
    clock_ms: u64,
    postponed: Option<PostponedRequest>,
}

/// Tracks the catch-up requests from the other members of one conversation.
#[derive(Clone, Debug, Default)]
pub(super) struct CatchUpResponder {
    requesters: LiteMap<AgentId, CatchUpRequester>,
}

impl CatchUpResponder {
    /// Decides how to answer a catch-up request. `known_items` is the number of records and re-anchors that
    /// its sender is known to have.
    pub(super) fn on_request(
        &mut self,
        verified: &VerifiedCatchUpRequest,
        known_items: u64,
        chain: &Chain,
        budget: &mut ResponseBudget,
        now_ms: u64,
    ) -> Result<ResponseAction, IgnoreReason> {
        let request = verified.value();
        let position = verified.position();
        let sender = request.requester_agent_id;
        let requester = self
            .requesters
            .entry(sender)
            .or_insert(CatchUpRequester::new(now_ms));
        if let ResponsePhase::Reading { page, queued } = &mut requester.phase {
            if page.request == *request {
                return Err(IgnoreReason::Duplicate);
            }
            *queued = Some(Box::new(request.clone()));
            return Ok(ResponseAction::Queued);
        }

        let index = chain.item_count_before(position.as_ref());
        let origin = match index {
            Some(index) if index >= requester.furthest.max(known_items) => RequestOrigin::First(sender),
            _ => RequestOrigin::Repeat(sender),
        };
        let is_latest = requester.supersedes_postponed(position.as_ref(), chain);
        let wait_ms = budget.wait_ms(origin, now_ms);
        if wait_ms > 0 {
            if is_latest {
                requester.postponed = Some(PostponedRequest {
                    request: request.clone(),
                    position,
                    due_ms: now_ms + wait_ms,
                });
            }
            let timer_ms = self.next_due_ms().filter(|_| is_latest);
            return Ok(ResponseAction::Postponed { timer_ms });
        }
        if !requester.try_admit(index, now_ms) {
            return Err(IgnoreReason::RepeatedTooOften);
        }
        requester.postponed.take_if(|_| is_latest);

        Ok(match chain.item_after(position.as_ref()) {
            Some(item) => {
                let request = request.clone();
                let page = Box::new(PendingResponse {
                    origin,
                    request,
                    item,
                });
                requester.phase = ResponsePhase::Reading { page, queued: None };
                ResponseAction::Read(item)
            }
            None if chain.ends_at(position.as_ref()) => ResponseAction::AtEnd,
            None => ResponseAction::Unknown,
        })
    }

    /// Completes the store read for `member`'s catch-up request. Returns the page to send, and any queued
    /// request to handle next.
    pub(super) fn on_rows_read(
        &mut self,
        member: &AgentId,
    ) -> Option<(PendingResponse, Option<CatchUpRequest>)> {
        match std::mem::take(&mut self.requesters.get_mut(member)?.phase) {
            ResponsePhase::Idle => None,
            ResponsePhase::Reading { page, queued } => Some((*page, queued.map(|request| *request))),
        }
    }

    pub(super) fn take_postponed(&mut self, member: &AgentId) -> Option<CatchUpRequest> {
        Some(self.requesters.get_mut(member)?.postponed.take()?.request)
    }

    /// Returns the number of catch-up responses that are waiting for a store read.
    pub(super) fn pending_reads(&self) -> usize {
        let is_reading =
            |requester: &&CatchUpRequester| matches!(requester.phase, ResponsePhase::Reading { .. });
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

impl CatchUpRequester {
    fn new(now_ms: u64) -> Self {
        CatchUpRequester {
            phase: ResponsePhase::Idle,
            furthest: 0,
            repeats: LeakyBucket::default(),
            clock_ms: now_ms,
            postponed: None,
        }
    }

    /// Returns whether a request for `position` supersedes the postponed request. A member only moves
    /// forwards, so a replay of an older request does not.
    fn supersedes_postponed(&self, position: Option<&HistoryPosition>, chain: &Chain) -> bool {
        let rank = |position| chain.item_count_before(position).unwrap_or(u64::MAX);
        self.postponed
            .as_ref()
            .is_none_or(|waiting| rank(waiting.position.as_ref()) <= rank(position))
    }

    /// Applies the rate limit on repeated requests, and returns whether this request may be answered. A
    /// request for a new furthest position always passes, so a genuine catch-up is never slowed.
    fn try_admit(&mut self, index: Option<u64>, now_ms: u64) -> bool {
        if let Some(index) = index.filter(|index| *index >= self.furthest) {
            self.furthest = index + 1;
            return true;
        }
        let cost_ms = REPEATED_RESPONSE_INTERVAL_MS;
        self.clock_ms += now_ms.saturating_sub(self.clock_ms) / cost_ms * cost_ms;
        let capacity_ms = u64::from(REPEATED_RESPONSES_MAX) * cost_ms;
        let admitted = self.repeats.wait_ms(capacity_ms - cost_ms, self.clock_ms) == 0;
        if admitted {
            self.repeats.add(cost_ms, self.clock_ms);
        }
        admitted
    }
}
