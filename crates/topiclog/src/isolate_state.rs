//! State shared by all requests in one process. Losing it costs time, and resets the rate limits and metrics.

use std::{
    cell::{Cell, OnceCell, RefCell},
    rc::Rc,
};

use conclave_identity::StateCache;

use crate::{
    Configuration,
    activity_metrics::ActivityMetrics,
    backend::quotas::IsolateQuotas,
    blockchain_verifier::{ChainVerifier, NoChainVerifier},
    callers::CallerState,
};

/// Size of the cache of verified association states, in bytes. Enough for a few thousand inboxes.
const STATE_CACHE_BYTES: usize = 8 << 20;

/// The state shared by every [`crate::Backend`] in a process: caches, rate limits, metrics and the client for
/// EVM chains.
#[derive(Debug)]
pub struct IsolateState {
    callers: OnceCell<Rc<RefCell<CallerState>>>,
    activity: ActivityMetrics,
    states: RefCell<StateCache>,
    chains: Rc<dyn ChainVerifier>,
    /// The process's quotas. Initialised on the first call, when the configuration is available.
    pub(crate) quotas: OnceCell<IsolateQuotas>,
    /// The deployment's shard count, as learned from an object that rejected a request routed by the wrong
    /// count. While this is `None`, requests are routed by the configured count.
    pub(crate) shard_count: Cell<Option<u32>>,
}

impl IsolateState {
    /// Creates an isolate with an empty cache and the given chains.
    #[must_use]
    pub fn new(chains: Rc<dyn ChainVerifier>) -> Self {
        Self {
            callers: OnceCell::new(),
            activity: ActivityMetrics::default(),
            states: RefCell::new(StateCache::new(STATE_CACHE_BYTES)),
            chains,
            quotas: OnceCell::new(),
            shard_count: Cell::new(None),
        }
    }

    pub(crate) fn caller_state(&self, configuration: &Configuration) -> &Rc<RefCell<CallerState>> {
        self.callers
            .get_or_init(|| Rc::new(RefCell::new(CallerState::new(configuration))))
    }

    /// Returns the cache of verified association states. Never borrow it across an await.
    #[must_use]
    pub const fn state_cache(&self) -> &RefCell<StateCache> {
        &self.states
    }

    /// Returns the activity counters that the metrics report.
    #[must_use]
    pub const fn activity(&self) -> &ActivityMetrics {
        &self.activity
    }

    /// Returns the client that checks wallet signatures on the deployment's EVM chains.
    #[must_use]
    pub fn chain_verifier(&self) -> &dyn ChainVerifier {
        &*self.chains
    }
}

impl Default for IsolateState {
    /// Creates an isolate with an empty cache and no chains.
    fn default() -> Self {
        Self::new(Rc::new(NoChainVerifier))
    }
}
