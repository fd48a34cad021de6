//! Charges the caller of one request or stream, and checks what it may read.

use std::{cell::RefCell, fmt, rc::Rc};

use conclave_crypto::{AgentId, invitation_topic};
use conclave_envelope::Topic;
use conclave_grpc_web::Status;
use conclave_limits::{Caller, CallerId, Category, Flow, device_retired, rate_limited};

use super::Callers;

/// One caller's view of the limits. The default charges nobody and has no agent.
#[derive(Default)]
pub(crate) struct Meter {
    agent: Option<AgentId>,
    payer: Option<Payer>,
}

struct Payer {
    charged: Vec<CallerId>,
    address: Option<CallerId>,
    callers: Rc<RefCell<Callers>>,
    now_ns: Box<dyn Fn() -> u64>,
}

impl Meter {
    pub(crate) fn new(
        callers: &Rc<RefCell<Callers>>,
        caller: &Caller,
        now_ns: impl Fn() -> u64 + 'static,
    ) -> Self {
        let payer = caller.account().is_some().then(|| Payer {
            charged: caller.charged().collect(),
            address: caller.address().cloned(),
            callers: Rc::clone(callers),
            now_ns: Box::new(now_ns),
        });
        Self {
            agent: caller.agent(),
            payer,
        }
    }

    /// Whether anybody is charged.
    pub(crate) fn has_payer(&self) -> bool {
        self.payer.is_some()
    }

    /// Charges `cost` units, or returns the milliseconds until there is room for them.
    pub(crate) fn try_spend(&self, category: Category, cost: usize) -> Result<(), u64> {
        self.payer.as_ref().filter(|_| cost > 0).map_or(Ok(()), |payer| {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.spend(&payer.charged, category, cost as u64, (payer.now_ns)())
        })
    }

    /// Charges `cost` units, or returns the status for the caller.
    pub(crate) fn spend(&self, category: Category, cost: usize) -> Result<(), Status> {
        self.try_spend(category, cost)
            .map_err(|delay_ms| rate_limited(category.name(), delay_ms))
    }

    /// Like [`Meter::spend`], where a retry costs more than this step. The status has the delay for `retry_cost`.
    pub(crate) fn spend_part(
        &self,
        category: Category,
        cost: usize,
        retry_cost: usize,
    ) -> Result<(), Status> {
        self.try_spend(category, cost).map_err(|delay_ms| {
            rate_limited(category.name(), self.delay_ms(category, retry_cost).max(delay_ms))
        })
    }

    /// Charges for `kib` that have moved already. If there was no room for them, the next spend in `flow` waits.
    pub(crate) fn overdraw(&self, flow: Flow, kib: usize) {
        if let Some(payer) = &self.payer {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.overdraw(
                &payer.charged,
                Category::Transfer(flow),
                kib as u64,
                (payer.now_ns)(),
            );
        }
    }

    /// Gives back `cost` units that were paid in advance and not used.
    pub(crate) fn refund(&self, category: Category, cost: usize) {
        if let Some(payer) = self.payer.as_ref().filter(|_| cost > 0) {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.refund(&payer.charged, category, cost as u64, (payer.now_ns)());
        }
    }

    /// The milliseconds until there is room for `cost` units. Charges nothing.
    pub(crate) fn delay_ms(&self, category: Category, cost: usize) -> u64 {
        self.payer.as_ref().map_or(0, |payer| {
            let limiter = &mut payer.callers.borrow_mut().limiter;
            limiter.delay_ms(&payer.charged, category, cost as u64, (payer.now_ns)())
        })
    }

    /// Fails if the operator has suspended the caller's account, agent or address, or if its device was just retired.
    pub(crate) fn check_not_suspended(&self) -> Result<(), Status> {
        let Some(payer) = &self.payer else { return Ok(()) };
        let access = &payer.callers.borrow().access;
        if self.agent.is_some_and(|agent| access.was_just_retired(agent)) {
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

    /// Fails if `topics` has the invitation topic of another agent.
    pub(crate) fn check_may_read<'a>(
        &self,
        topics: impl IntoIterator<Item = &'a Topic>,
    ) -> Result<(), Status> {
        let mut owners = topics
            .into_iter()
            .filter_map(|topic| invitation_topic::owner(topic.as_bytes()));
        if owners.any(|owner| Some(owner) != self.agent) {
            return Err(Status::permission_denied(
                "reading an invitation topic needs the proof of its agent",
            ));
        }
        Ok(())
    }
}

impl fmt::Debug for Meter {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Meter").finish_non_exhaustive()
    }
}
