//! Gives each caller a quota of an isolate's memory and of its connections to blockchain nodes
//! (docs/limits.md).
//!
//! Each resource is a [`LeasePool`], from which a call acquires a lease before it allocates. If the caller
//! has no capacity left, the call retries with exponential backoff for a few seconds, evicting unsent
//! responses, stream output and unfinished transfers where it can, and is rejected if that fails.

use bytes::Bytes;
use conclave_envelope::request::{AdmittedPublish, publish::overhead_bytes};
use conclave_grpc_web::Status;
use conclave_limits::{CallerId, EvictionLevel, Lease, LeasePool, rate_limited};
use conclave_wallet::evm::client::CONCURRENT_REQUESTS;

use super::{Backend, CallContext, request_body::body_memory_bytes};
use crate::{
    configuration::resource_budgets::candidate_payers,
    messages::grpc_status,
    platform::Platform,
    worker::{isolate::quotas::IsolateQuotas, stream::memory_accounting::SessionMemory},
};

/// How long a call waits for a lease before it is rejected, in milliseconds.
const WAIT_MS_MAX: u32 = 5_000;
/// How often a call that is waiting for a lease attempts an eviction, in milliseconds. Running calls usually
/// free enough capacity sooner.
const EVICTION_INTERVAL_MS: u32 = 1_000;
/// How long a call waits for memory before it also evicts streams' partially sent frames, in milliseconds.
/// The affected streams end without a status.
const EVICT_ALL_AFTER_MS: u32 = 4_000;
/// The maximum delay between two attempts to acquire a lease, in milliseconds.
const BACKOFF_MS_MAX: u32 = 200;

/// The memory overhead of a call, excluding its messages, in bytes.
pub(super) const CALL_BYTES: u64 = 4 << 10;
/// The memory that calls over WebSockets must leave free for other calls, in bytes. It is enough for one
/// request of the default maximum size.
const SOCKET_CALLS_HEADROOM_BYTES: u64 = 12 << 20;

/// The number of topics in each publish that are exempt from the `ResourceBudgets::wide_publish` rate limit.
const FREE_TOPICS: usize = 16;

/// Returns the caller whose quota a call counts against.
fn quota_holder(context: &CallContext) -> Option<CallerId> {
    context.caller.account().map(CallerId::ipv6_site_or_self)
}

/// Makes one attempt to grow `lease` to `units` while leaving `headroom` units free, and returns whether it
/// succeeded. If `eviction` is set, other leases may be evicted to make space.
pub(super) fn try_grow(
    lease: &mut Lease,
    units: u64,
    headroom: u64,
    eviction: Option<EvictionLevel>,
    now_ns: u64,
) -> bool {
    match eviction {
        Some(most) => lease.try_resize_evicting(units, headroom, most, now_ns),
        None => lease.try_resize(units, headroom),
    }
}

/// Returns the id of the caller that an object should charge for loading archived bodies or transferring
/// files, or an empty string if there is no one to charge.
pub(super) fn reader_id(context: &CallContext) -> String {
    quota_holder(context)
        .map(|caller| caller.to_string())
        .unwrap_or_default()
}

impl<P: Platform> Backend<P> {
    /// Creates an empty lease for the caller on the isolate's memory pool, which is measured in bytes.
    #[must_use]
    pub fn memory_lease(&self, context: &CallContext) -> Lease {
        self.new_lease(&self.quotas().memory, context)
    }

    /// Creates an empty lease on the memory pool for file transfers, which is measured in bytes.
    pub(super) fn file_memory_lease(&self, context: &CallContext) -> Lease {
        self.new_anonymous_lease(&self.quotas().files, context)
    }

    pub(super) fn new_session_memory(&self, context: &CallContext) -> SessionMemory {
        SessionMemory::new(
            self.memory_lease(context),
            self.new_lease(&self.quotas().history_reads, context),
            reader_id(context),
        )
    }

    /// Acquires the memory for a request of `bytes` bytes that has already been received in full. Use
    /// [`Backend::receive_request`] for a request that is still arriving.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the memory does not become available within five seconds.
    pub async fn acquire_request_memory(&self, bytes: u64, context: &CallContext) -> Result<Lease, Status> {
        self.grow_request_memory(self.memory_lease(context), bytes, context)
            .await
    }

    pub(super) async fn grow_request_memory(
        &self,
        lease: Lease,
        bytes: u64,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        // Leave half the request's size free, so that calls that have already been received can finish.
        self.wait_for_capacity(lease, CALL_BYTES + body_memory_bytes(bytes), bytes / 2, context)
            .await
            .ok_or_else(|| grpc_status::busy_error("memory"))
    }

    /// Acquires `bytes` of memory for a caller that has not yet passed the admission checks
    /// (`Backend::admit`). Fails immediately instead of waiting.
    pub(super) fn acquire_memory_before_admission(
        &self,
        bytes: u64,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        let mut lease = self.new_anonymous_lease(&self.quotas().unadmitted, context);
        lease
            .try_resize(bytes, 0)
            .then_some(lease)
            .ok_or_else(|| grpc_status::busy_error("memory"))
    }

    /// Acquires a slot for a health Watch stream. Fails immediately instead of waiting.
    pub(super) fn acquire_health_watch_slot(&self, context: &CallContext) -> Result<Lease, Status> {
        let mut lease = self.new_anonymous_lease(&self.quotas().watches, context);
        lease
            .try_resize(1, 0)
            .then_some(lease)
            .ok_or_else(|| grpc_status::busy_error("watches"))
    }

    /// Acquires `bytes` of memory for a call over an admitted WebSocket. Returns `None` without waiting if
    /// that would leave too little for other calls.
    #[must_use]
    pub fn acquire_socket_call_memory(&self, bytes: u64, context: &CallContext) -> Option<Lease> {
        let mut lease = self.memory_lease(context);
        lease
            .try_resize(bytes, SOCKET_CALLS_HEADROOM_BYTES)
            .then_some(lease)
    }

    pub(super) async fn acquire_memory(&self, bytes: u64, context: &CallContext) -> Result<Lease, Status> {
        self.wait_for_capacity(self.memory_lease(context), bytes, 0, context)
            .await
            .ok_or_else(|| grpc_status::busy_error("memory"))
    }

    /// Acquires the memory needed to decode a publish. A request with many small envelopes needs far more
    /// memory than its encoded length.
    pub(super) async fn acquire_publish_memory(
        &self,
        message: &Bytes,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        self.acquire_memory(
            (overhead_bytes(message) as u64).saturating_sub(CALL_BYTES),
            context,
        )
        .await
    }

    /// Acquires the chain node connections needed to verify `signatures` wallet signatures.
    pub(super) async fn acquire_chain_connections(
        &self,
        signatures: usize,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        let lease = self.new_lease(&self.quotas().chain_requests, context);
        self.wait_for_capacity(lease, signatures.min(CONCURRENT_REQUESTS) as u64, 0, context)
            .await
            .ok_or_else(|| grpc_status::busy_error("chain_requests"))
    }

    /// Applies the rate limit for publishes that span many topics. Such a publish occupies all shards
    /// simultaneously, so queueing alone cannot keep things fair.
    pub(super) fn charge_many_topic_publish(
        &self,
        publish: &AdmittedPublish,
        context: &CallContext,
    ) -> Result<(), Status> {
        let budgets = &self.configuration.budgets;
        if publish.envelopes().len() > FREE_TOPICS
            && let Some(payer) = budgets.payer(candidate_payers(&context.caller))
        {
            let topics = publish.topics().len().saturating_sub(FREE_TOPICS);
            let spend = (
                payer,
                self.configuration.limit_scale.scale_rates(budgets.wide_publish),
                topics as u64,
            );
            let spent = self
                .quotas()
                .wide_publishes
                .borrow_mut()
                .spend(&[spend], self.platform.now_ns());
            spent.map_err(|denied| rate_limited("wide_publish", denied.delay_ms))?;
        }
        Ok(())
    }

    /// Grows `lease` to `units`, waiting until that leaves `headroom` units free. Returns `None` if the
    /// capacity does not become available in time.
    pub(super) async fn wait_for_capacity(
        &self,
        mut lease: Lease,
        units: u64,
        headroom: u64,
        context: &CallContext,
    ) -> Option<Lease> {
        let mut attempt = |eviction| try_grow(&mut lease, units, headroom, eviction, self.platform.now_ns());
        let has_grown = attempt(None) || self.retry_acquire(attempt, context).await;
        has_grown.then_some(lease)
    }

    /// Retries an `attempt` to acquire capacity, with backoff, until it succeeds or the wait times out.
    /// Returns whether it succeeded.
    ///
    /// Polls on a timer because one request must not wake another: the runtime would run the woken code in
    /// the wrong request's context.
    pub(super) async fn retry_acquire(
        &self,
        mut attempt: impl FnMut(Option<EvictionLevel>) -> bool,
        context: &CallContext,
    ) -> bool {
        let mut slot = self.new_lease(&self.quotas().waiting_calls, context);
        if !slot.try_resize(1, 0) {
            // Too many calls are already waiting, so make a single attempt that evicts immediately. Otherwise
            // callers that fill the memory could also take up all the waiting slots, and so never be evicted.
            return attempt(Some(EvictionLevel::All));
        }
        let mut waited_ms = 0;
        while waited_ms < WAIT_MS_MAX {
            let pause_ms = (waited_ms / 2).clamp(2, BACKOFF_MS_MAX);
            self.platform.delay(pause_ms).await;
            waited_ms += pause_ms;
            let most = if waited_ms < EVICT_ALL_AFTER_MS {
                EvictionLevel::Queue
            } else {
                EvictionLevel::All
            };
            if attempt((waited_ms % EVICTION_INTERVAL_MS < pause_ms).then_some(most)) {
                return true;
            }
        }
        false
    }

    /// Creates an empty lease on a pool that logged-in callers depend on. Guests (callers without a login)
    /// are limited to their share of the pool.
    fn new_lease(&self, pool: &LeasePool, context: &CallContext) -> Lease {
        match context.caller.is_guest() {
            true => pool.guest_lease(quota_holder(context).as_ref(), self.platform.now_ns()),
            false => self.new_anonymous_lease(pool, context),
        }
    }

    /// Creates an empty lease on a pool for requests that carry no credential, where all callers are treated
    /// equally.
    fn new_anonymous_lease(&self, pool: &LeasePool, context: &CallContext) -> Lease {
        pool.lease(quota_holder(context).as_ref(), self.platform.now_ns())
    }

    fn quotas(&self) -> &IsolateQuotas {
        self.isolate
            .quotas
            .get_or_init(|| IsolateQuotas::new(&self.configuration))
    }
}
