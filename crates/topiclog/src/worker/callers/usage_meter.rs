//! Charges the caller of one request or stream, and checks what it may read.

use std::{cell::RefCell, fmt, rc::Rc};

use conclave_crypto::{AgentId, invitation_topic};
use conclave_envelope::Topic;
use conclave_grpc_web::Status;
use conclave_limits::{Caller, CallerId, RateLimitCategory, TransferKind, device_retired, rate_limited};

use super::CallerState;

/// A handle for charging one caller against the rate limits and checking its access. The default value
/// charges no one and has no agent.
#[derive(Default)]
pub(crate) struct CallerMeter {
    agent: Option<AgentId>,
    payer: Option<MeteredCaller>,
}

struct MeteredCaller {
    charged: Vec<CallerId>,
    address: Option<CallerId>,
    callers: Rc<RefCell<CallerState>>,
    now_ns: Box<dyn Fn() -> u64>,
}

impl CallerMeter {
    pub(crate) fn new(
        callers: &Rc<RefCell<CallerState>>,
        caller: &Caller,
        now_ns: impl Fn() -> u64 + 'static,
    ) -> Self {
        let payer = caller.account().is_some().then(|| MeteredCaller {
            charged: caller.charged_ids().collect(),
            address: caller.address().cloned(),
            callers: Rc::clone(callers),
            now_ns: Box::new(now_ns),
        });
        Self {
            agent: caller.agent(),
            payer,
        }
    }

    /// Returns whether this meter has a caller to charge.
    pub(crate) fn has_payer(&self) -> bool {
        self.payer.is_some()
    }

    /// Charges `cost` units. If that would exceed the rate limit, fails with the number of milliseconds to
    /// wait.
    pub(crate) fn try_spend(&self, category: RateLimitCategory, cost: usize) -> Result<(), u64> {
        self.payer.as_ref().filter(|_| cost > 0).map_or(Ok(()), |payer| {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.spend(&payer.charged, category, cost as u64, (payer.now_ns)())
        })
    }

    /// Charges `cost` units. If that would exceed the rate limit, fails with the status to send to the
    /// caller.
    pub(crate) fn spend(&self, category: RateLimitCategory, cost: usize) -> Result<(), Status> {
        self.try_spend(category, cost)
            .map_err(|delay_ms| rate_limited(category.name(), delay_ms))
    }

    /// Charges `cost` units like [`CallerMeter::spend`], for an operation whose retry would cost `retry_cost`
    /// units. If the charge is rejected, the status tells the caller to wait until it can afford that retry.
    pub(crate) fn spend_with_retry_cost(
        &self,
        category: RateLimitCategory,
        cost: usize,
        retry_cost: usize,
    ) -> Result<(), Status> {
        self.try_spend(category, cost).map_err(|delay_ms| {
            rate_limited(category.name(), self.delay_ms(category, retry_cost).max(delay_ms))
        })
    }

    /// Charges for `kib` KiB that have already been transferred. If that exceeds the rate limit, the next
    /// charge to `flow` has to wait.
    pub(crate) fn overdraw(&self, flow: TransferKind, kib: usize) {
        if let Some(payer) = &self.payer {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.overdraw(
                &payer.charged,
                RateLimitCategory::Transfer(flow),
                kib as u64,
                (payer.now_ns)(),
            );
        }
    }

    /// Refunds `cost` units that were charged in advance but not used.
    pub(crate) fn refund(&self, category: RateLimitCategory, cost: usize) {
        if let Some(payer) = self.payer.as_ref().filter(|_| cost > 0) {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.refund(&payer.charged, category, cost as u64, (payer.now_ns)());
        }
    }

    /// Returns the number of milliseconds until the rate limit allows `cost` units, without charging
    /// anything.
    pub(crate) fn delay_ms(&self, category: RateLimitCategory, cost: usize) -> u64 {
        self.payer.as_ref().map_or(0, |payer| {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.delay_ms(&payer.charged, category, cost as u64, (payer.now_ns)())
        })
    }

    /// Fails if the operator has suspended the caller's account, agent or address, or if the caller's device
    /// was recently retired.
    pub(crate) fn check_not_suspended(&self) -> Result<(), Status> {
        let Some(payer) = &self.payer else { return Ok(()) };
        let access = &payer.callers.borrow().access;
        if self.agent.is_some_and(|agent| access.is_recently_retired(agent)) {
            return Err(device_retired());
        }
        if payer
            .charged
            .iter()
            .chain(&payer.address)
            .any(|caller| access.is_suspended(caller))
        {
            return Err(Status::permission_denied(
                "the operator has suspended this caller",
            ));
        }
        Ok(())
    }

    /// Checks that the caller may read `topics`. Fails if they include another agent's invitation topic.
    pub(crate) fn check_may_read<'a>(
        &self,
        topics: impl IntoIterator<Item = &'a Topic>,
    ) -> Result<(), Status> {
        let mut owners = topics
            .into_iter()
            .filter_map(|topic| invitation_topic::owner(topic.as_bytes()));
        if owners.any(|owner| Some(owner) != self.agent) {
            return Err(Status::permission_denied(
                "reading an invitation topic requires the proof of the agent that owns it",
            ));
        }
        Ok(())
    }
}

impl fmt::Debug for CallerMeter {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("CallerMeter").finish_non_exhaustive()
    }
}
