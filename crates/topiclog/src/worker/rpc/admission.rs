//! Decides whether to serve a caller, before the request body is read (RATE-014). Start at `Backend::admit`.

use std::{cell::RefCell, rc::Rc};

use conclave_crypto::{
    AgentId,
    agent_proof::{self, PROOF_BYTES_MAX, ProofError, ProvenAgent},
};
use conclave_grpc_web::Status;
use conclave_limits::{
    Caller, LimitCounters, RateLimitCategory, device_retired, proof_rejected, rate_limited,
};
use conclave_proto::{Rpc as _, conclave::registry::v1::registry_service::ReportOpened};
use futures_util::FutureExt as _;

use super::{
    Backend, decode_message,
    routes::{self, Route},
};
use crate::{
    messages::{call_result, grpc_status::data_lost_error},
    platform::{ObjectName, Platform},
    worker::callers::{CallerMeter, CallerState},
};

/// How often a process that is receiving requests refreshes the Registry's access list (its keys and the
/// suspended callers).
const ACCESS_INTERVAL_MS: u64 = 10_000;
/// The age at which the access list is too old to admit a request, which then waits for a new one. An open
/// stream refreshes the list sooner, so only a process that has been idle waits.
const ACCESS_EXPIRY_MS: u64 = 70_000;
/// The minimum interval between access list refreshes when a call would otherwise fail on a stale list: the
/// Registry may have a new key, or a restore may have finished.
const URGENT_INTERVAL_MS: u64 = 1_000;
/// The timeout for fetching the Registry's access list.
const ACCESS_DEADLINE_MS: u32 = 5_000;
/// The timeout for asking the Registry whether a device is retired, which happens whenever the device
/// presents a new proof.
const RETIRED_DEADLINE_MS: u32 = 2_000;

impl<P: Platform> Backend<P> {
    /// Admits a request for the RPC at `path`. Verifies `proof`, if there is one, records the proven agent in
    /// `caller`, and charges the caller for one request.
    ///
    /// # Errors
    /// - UNAUTHENTICATED if the proof is invalid, or a device has no login.
    /// - PERMISSION_DENIED if the caller is suspended, or the device is retired or belongs to another user.
    /// - RESOURCE_EXHAUSTED if a rate limit is exceeded.
    /// - UNAVAILABLE for a proof if this process has never reached the Registry, and for a publish while the
    ///   deployment is waiting for a restore.
    pub async fn admit(&self, path: &str, caller: &mut Caller, proof: Option<&str>) -> Result<(), Status> {
        self.refresh_access_list_if_stale().await;
        if let Some(proof) = proof {
            let proven = self.verify_agent_proof(proof, caller).await?;
            if let Some(owner) = proven.user {
                caller.login().check_owns_device(owner)?;
            }
            caller.set_proven_agent(proven.agent);
            if path == ReportOpened::PATH
                && let Some(card) = agent_proof::extract_card(proof)
            {
                caller.set_card(card);
            }
        }
        let meter = self.caller_meter(caller);
        let route = routes::find(path);
        let category = match route {
            Some(Route::Publish) => RateLimitCategory::PublishRequest,
            _ => RateLimitCategory::Request,
        };
        // Charge before checking for suspension, so that suspended callers are rate-limited too.
        meter.spend(category, 1)?;
        // A suspended user may still open and export the history on their device, which takes their key.
        let is_own_sealing_key = route == Some(Route::GetSealingKey) && caller.login().user().is_some();
        if !is_own_sealing_key {
            meter.check_not_suspended()?;
        }
        if category == RateLimitCategory::PublishRequest {
            self.check_data_not_lost().await?;
        }
        Ok(())
    }

    /// Fails if the deployment has lost its data and is waiting for a restore. Publishes are rejected in that
    /// state because the restore would delete envelopes that had already been acknowledged.
    async fn check_data_not_lost(&self) -> Result<(), Status> {
        let is_lost = || self.caller_state().borrow().access.is_data_lost();
        if is_lost()
            && let Some(read) = self.start_access_list_fetch(URGENT_INTERVAL_MS)
        {
            read.await;
        }
        if is_lost() { Err(data_lost_error()) } else { Ok(()) }
    }

    async fn refresh_access_list_if_stale(&self) {
        let now_ns = self.platform.now_ns();
        let is_usable = self
            .caller_state()
            .borrow()
            .access
            .has_tried_within(ACCESS_EXPIRY_MS, now_ns);
        if !is_usable {
            self.refresh_access_list_if_older(0).await;
        } else if let Some(read) = self.start_access_list_fetch(ACCESS_INTERVAL_MS) {
            self.platform.spawn(read);
        }
    }

    /// Fetches the access list, unless a fetch started within the last `interval_ms`. The fetch continues if
    /// this future is dropped, because the process's other streams rely on it.
    pub(super) async fn refresh_access_list_if_older(&self, interval_ms: u64) {
        if let Some(read) = self.start_access_list_fetch(interval_ms) {
            let read = read.shared();
            self.platform.spawn(read.clone());
            read.await;
        }
    }

    /// Fetches the Registry's keys and the list of suspended callers now, so that a change takes effect in
    /// this process immediately.
    pub async fn refresh_access_list(&self) {
        self.caller_state().borrow_mut().signer.clear();
        if let Some(read) = self.start_access_list_fetch(0) {
            read.await;
        }
    }

    /// Records a call's final `status` in the metrics if an object or the platform rejected the call for
    /// exceeding a limit.
    pub fn count_rejection(&self, caller: &Caller, status: &Status) {
        if let Some(account) = caller.account() {
            self.caller_state()
                .borrow_mut()
                .limiter
                .count_external_rejection(status, account.kind());
        }
    }

    /// Returns this process's rate limit metrics.
    #[must_use]
    pub fn limit_counters(&self) -> LimitCounters {
        self.caller_state().borrow().limiter.counters()
    }

    pub(super) fn caller_meter(&self, caller: &Caller) -> CallerMeter {
        let platform = self.platform.clone();
        CallerMeter::new(self.caller_state(), caller, move || platform.now_ns())
    }

    pub(super) fn caller_state(&self) -> &Rc<RefCell<CallerState>> {
        self.isolate.caller_state(&self.configuration)
    }

    async fn verify_agent_proof(&self, proof: &str, caller: &Caller) -> Result<ProvenAgent, Status> {
        let callers = self.caller_state();
        let now_ns = self.platform.now_ns();
        let now_seconds = now_ns / 1_000_000_000;
        if proof.len() <= PROOF_BYTES_MAX
            && let Some(proven) = callers.borrow_mut().proofs.get(proof, now_seconds)
        {
            return Ok(proven);
        }
        // Charge the verification to the caller's IP address, because the agent is not proven yet and a whole
        // app may share the account.
        callers
            .borrow_mut()
            .limiter
            .spend(
                caller.address().cloned().as_slice(),
                RateLimitCategory::Proof,
                1,
                now_ns,
            )
            .map_err(|delay_ms| rate_limited(RateLimitCategory::Proof.name(), delay_ms))?;
        let verify = || {
            let signers = &callers.borrow().access.signers;
            agent_proof::verify(proof, &self.configuration.identifier, signers, now_seconds)
        };
        let mut verified = verify();
        if verified == Err(ProofError::Card)
            && let Some(read) = self.start_access_list_fetch(URGENT_INTERVAL_MS)
        {
            read.await;
            verified = verify();
        }
        if callers.borrow().access.signers.is_empty() {
            return Err(Status::unavailable(
                "cannot verify the agent's proof because the Registry is not responding",
            ));
        }
        let proven = verified.map_err(proof_rejected)?;
        if proven.user.is_some() && self.is_retired(proven.agent).await {
            return Err(device_retired());
        }
        callers.borrow_mut().proofs.insert(proof, proven);
        Ok(proven)
    }

    /// Returns whether `device` is retired. Queries the Registry, because users can retire more devices than
    /// a process could cache. Fails open by returning `false` if the Registry does not respond, so that a
    /// Registry outage does not stop all conversations.
    pub(super) async fn is_retired(&self, device: AgentId) -> bool {
        let request = device.as_bytes().to_vec();
        let call_result = self
            .platform
            .call(ObjectName::Registry, "is-retired", request, RETIRED_DEADLINE_MS)
            .await;
        call_result.is_ok_and(|bytes| {
            call_result::decode(bytes)
                .result
                .is_ok_and(|response| response[..] == [1])
        })
    }

    /// Returns a task that fetches the Registry's access list, or `None` if a fetch started within the last
    /// `interval_ms`.
    fn start_access_list_fetch(&self, interval_ms: u64) -> Option<impl Future<Output = ()> + use<P>> {
        let callers = Rc::clone(self.caller_state());
        let number = callers
            .borrow_mut()
            .access
            .start_fetch(interval_ms, self.platform.now_ns())?;
        let platform = self.platform.clone();
        Some(async move {
            let call_result = platform
                .call(ObjectName::Registry, "access", Vec::new(), ACCESS_DEADLINE_MS)
                .await;
            let result = call_result
                .map_err(Status::from)
                .and_then(|bytes| call_result::decode(bytes).result);
            if result
                .as_ref()
                .is_err_and(|failure| *failure == data_lost_error())
            {
                callers.borrow_mut().access.record_data_lost(number);
            }
            let list = result.and_then(decode_message).ok();
            let now_ns = platform.now_ns();
            callers.borrow_mut().access.finish_fetch(number, list, now_ns);
        })
    }
}
