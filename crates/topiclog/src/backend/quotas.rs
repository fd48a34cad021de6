//! Gives each caller a quota of an isolate's memory and of its connections to chain nodes (docs/limits.md).
//!
//! Each resource is a [`Pool`], and a call acquires a lease before it allocates. If its caller has no room, the call
//! retries with exponential backoff for a few seconds. It then evicts readers and transfers, or is refused.

use std::cell::RefCell;

use bytes::Bytes;
use conclave_envelope::request::{AdmittedPublish, publish::overhead_bytes};
use conclave_grpc_web::Status;
use conclave_limits::{BucketTable, CallerId, Eviction, Lease, Pool, rate_limited};

use super::{Backend, CallContext, receiving::memory_for};
use crate::{
    budgets::payers,
    evm::client::CONCURRENT_REQUESTS,
    platform::Platform,
    session::memory::{Memory, READ_POOL_UNITS},
    status,
};

/// The requests to chain nodes that one isolate runs at once.
const CHAIN_REQUESTS_MAX: u64 = 36;
/// The calls that may wait for room in one isolate.
const WAITING_CALLS_MAX: u64 = 768;
/// How long a call waits for room, in milliseconds.
const WAIT_MS_MAX: u32 = 5_000;
/// How often a waiting call tries to evict, in milliseconds. Running calls usually make room sooner.
const EVICTION_INTERVAL_MS: u32 = 1_000;
/// After this wait, in milliseconds, it also evicts half-sent frames, whose streams then end without a status.
const EVICT_ALL_AFTER_MS: u32 = 4_000;
/// The longest pause between two attempts to get a lease, in milliseconds.
const BACKOFF_MS_MAX: u32 = 200;

/// The memory of a call apart from its messages, in bytes.
pub(super) const CALL_BYTES: u64 = 4 << 10;
/// The memory for slow requests whose caller is not admitted, in bytes. It is separate, because anybody can fill it.
const UNADMITTED_BYTES_MAX: u64 = 8 << 20;
/// The health Watch streams of one isolate. Each takes about 16 KiB, and anybody can open one.
const WATCHES_MAX: u64 = 256;
/// The memory for uploads and downloads of files, in bytes. It is separate, so that slow transfers delay no post.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The room that calls on WebSockets leave for other calls, in bytes. A request of the default maximum fits into it.
const SOCKET_CALLS_SPARE_BYTES: u64 = 12 << 20;

/// The topics of a publish that `Budgets::wide_publish` does not count.
const FREE_TOPICS: usize = 16;
/// The callers whose wide publishes an isolate remembers.
const WIDE_PUBLISHERS_MAX: usize = 1_024;

/// The limited resources of one isolate.
#[derive(Debug)]
pub(crate) struct Quotas {
    memory: Pool,
    unadmitted: Pool,
    watches: Pool,
    files: Pool,
    history_reads: Pool,
    chain_requests: Pool,
    waiting_calls: Pool,
    wide_publishes: RefCell<BucketTable<CallerId>>,
}

/// The caller whose quota a call uses.
fn holder(context: &CallContext) -> Option<CallerId> {
    context.caller.account().map(CallerId::whole_site)
}

/// One attempt to grow `lease`, with or without an `eviction`.
pub(super) fn try_grow(
    lease: &mut Lease,
    units: u64,
    spare: u64,
    eviction: Option<Eviction>,
    now_ns: u64,
) -> bool {
    match eviction {
        Some(most) => lease.try_resize_evicting(units, spare, most, now_ns),
        None => lease.try_resize(units, spare),
    }
}

/// The caller that an object charges for loading archived bodies or moving files, as text. Empty for nobody.
pub(super) fn reader(context: &CallContext) -> String {
    holder(context)
        .map(|caller| caller.to_string())
        .unwrap_or_default()
}

impl<P: Platform> Backend<P> {
    /// Starts an empty lease on the isolate's memory, in bytes, for the caller.
    #[must_use]
    pub fn memory(&self, context: &CallContext) -> Lease {
        self.lease(&self.quotas().memory, context)
    }

    /// Starts an empty lease on the memory for files, in bytes.
    pub(super) fn file_memory(&self, context: &CallContext) -> Lease {
        self.public_lease(&self.quotas().files, context)
    }

    pub(super) fn stream_memory(&self, context: &CallContext) -> Memory {
        Memory::new(
            self.memory(context),
            self.lease(&self.quotas().history_reads, context),
            reader(context),
        )
    }

    /// Acquires the memory for a request whose `bytes` are all here. [`Backend::receive_request`] is for all others.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the caller gets no room within five seconds.
    pub async fn acquire_for_request(&self, bytes: u64, context: &CallContext) -> Result<Lease, Status> {
        self.grow_for_request(self.memory(context), bytes, context).await
    }

    pub(super) async fn grow_for_request(
        &self,
        lease: Lease,
        bytes: u64,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        // The spare room lets the calls that have arrived finish.
        self.wait_for(lease, CALL_BYTES + memory_for(bytes), bytes / 2, context)
            .await
            .ok_or_else(|| status::busy("memory"))
    }

    /// Acquires `bytes` for a caller that is not admitted. Never waits.
    pub(super) fn acquire_before_admission(
        &self,
        bytes: u64,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        let mut lease = self.public_lease(&self.quotas().unadmitted, context);
        lease
            .try_resize(bytes, 0)
            .then_some(lease)
            .ok_or_else(|| status::busy("memory"))
    }

    /// Acquires the slot of a health Watch. Never waits.
    pub(super) fn acquire_watch(&self, context: &CallContext) -> Result<Lease, Status> {
        let mut lease = self.public_lease(&self.quotas().watches, context);
        lease
            .try_resize(1, 0)
            .then_some(lease)
            .ok_or_else(|| status::busy("watches"))
    }

    /// Acquires `bytes` for a call on an admitted WebSocket, if there is plenty of room. Never waits.
    #[must_use]
    pub fn acquire_for_socket_call(&self, bytes: u64, context: &CallContext) -> Option<Lease> {
        let mut lease = self.memory(context);
        lease.try_resize(bytes, SOCKET_CALLS_SPARE_BYTES).then_some(lease)
    }

    pub(super) async fn acquire_memory(&self, bytes: u64, context: &CallContext) -> Result<Lease, Status> {
        self.wait_for(self.memory(context), bytes, 0, context)
            .await
            .ok_or_else(|| status::busy("memory"))
    }

    /// Acquires the memory to decode a publish. Many small envelopes need far more than their length.
    pub(super) async fn acquire_for_publish(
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

    /// Acquires the connections to check this many wallet signatures.
    pub(super) async fn acquire_chain_requests(
        &self,
        signatures: usize,
        context: &CallContext,
    ) -> Result<Lease, Status> {
        let lease = self.lease(&self.quotas().chain_requests, context);
        self.wait_for(lease, signatures.min(CONCURRENT_REQUESTS) as u64, 0, context)
            .await
            .ok_or_else(|| status::busy("chain_requests"))
    }

    /// Limits publishes to many topics. Each one keeps all shards busy at once, which no queue can make fair.
    pub(super) fn charge_wide_publish(
        &self,
        publish: &AdmittedPublish,
        context: &CallContext,
    ) -> Result<(), Status> {
        let budgets = &self.configuration.budgets;
        if publish.envelopes().len() > FREE_TOPICS
            && let Some(payer) = budgets.payer(payers(&context.caller))
        {
            let topics = publish.topics().len().saturating_sub(FREE_TOPICS);
            let spend = (
                payer,
                self.configuration.limit_scale.rates(budgets.wide_publish),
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

    /// Grows `lease` as soon as there is room.
    pub(super) async fn wait_for(
        &self,
        mut lease: Lease,
        units: u64,
        spare: u64,
        context: &CallContext,
    ) -> Option<Lease> {
        let mut attempt = |eviction| try_grow(&mut lease, units, spare, eviction, self.platform.now_ns());
        let has_grown = attempt(None) || self.retry(attempt, context).await;
        has_grown.then_some(lease)
    }

    /// Repeats an `attempt` to get room until it succeeds or the time is over. It uses timers, because one request must not
    /// wake another: the runtime would run the woken code in the wrong request's context.
    pub(super) async fn retry(
        &self,
        mut attempt: impl FnMut(Option<Eviction>) -> bool,
        context: &CallContext,
    ) -> bool {
        let mut slot = self.lease(&self.quotas().waiting_calls, context);
        if !slot.try_resize(1, 0) {
            // Otherwise those who fill the memory could also fill the slots, and never be evicted.
            return attempt(Some(Eviction::All));
        }
        let mut waited_ms = 0;
        while waited_ms < WAIT_MS_MAX {
            let pause_ms = (waited_ms / 2).clamp(2, BACKOFF_MS_MAX);
            self.platform.delay(pause_ms).await;
            waited_ms += pause_ms;
            let most = if waited_ms < EVICT_ALL_AFTER_MS {
                Eviction::Queue
            } else {
                Eviction::All
            };
            if attempt((waited_ms % EVICTION_INTERVAL_MS < pause_ms).then_some(most)) {
                return true;
            }
        }
        false
    }

    /// Starts a lease on a pool that callers with a login need. Guests get only their share of it.
    fn lease(&self, pool: &Pool, context: &CallContext) -> Lease {
        match context.caller.is_guest() {
            true => pool.guest_lease(holder(context).as_ref(), self.platform.now_ns()),
            false => self.public_lease(pool, context),
        }
    }

    /// Starts a lease on a pool for requests that carry no credential, in which all callers are alike.
    fn public_lease(&self, pool: &Pool, context: &CallContext) -> Lease {
        pool.lease(holder(context).as_ref(), self.platform.now_ns())
    }

    fn quotas(&self) -> &Quotas {
        let configuration = &self.configuration;
        self.isolate.quotas.get_or_init(|| Quotas {
            memory: configuration.budgets.memory(&configuration.limits),
            chain_requests: Pool::new(configuration.limit_scale.count(CHAIN_REQUESTS_MAX)),
            unadmitted: Pool::new(UNADMITTED_BYTES_MAX),
            watches: Pool::new(configuration.limit_scale.count(WATCHES_MAX)),
            files: Pool::new(FILE_BYTES_MAX),
            history_reads: Pool::new(READ_POOL_UNITS),
            waiting_calls: Pool::new(WAITING_CALLS_MAX),
            wide_publishes: RefCell::new(BucketTable::new(WIDE_PUBLISHERS_MAX)),
        })
    }
}
