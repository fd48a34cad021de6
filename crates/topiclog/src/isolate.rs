//! State that one process shares between requests. Losing it costs time and resets the rate limits.

use std::{
    cell::{Cell, OnceCell, RefCell},
    rc::Rc,
};

use conclave_identity::StateCache;

use crate::{
    Configuration,
    activity::Activity,
    backend::quotas::Quotas,
    callers::Callers,
    chains::{Chains, NoChains},
};

/// Size of the cache of verified association states, in bytes. Enough for a few thousand inboxes.
const STATE_CACHE_BYTES: usize = 8 << 20;

/// The cache and the chains shared by every [`crate::Backend`] in a process.
#[derive(Debug)]
pub struct Isolate {
    callers: OnceCell<Rc<RefCell<Callers>>>,
    activity: Activity,
    states: RefCell<StateCache>,
    chains: Rc<dyn Chains>,
    /// Created by the first call, which knows the configuration.
    pub(crate) quotas: OnceCell<Quotas>,
    /// The shard count to route by. `None` while the configured count is the best guess.
    pub(crate) shard_count: Cell<Option<u32>>,
}

impl Isolate {
    /// Creates an isolate with an empty cache and the given chains.
    #[must_use]
    pub fn new(chains: Rc<dyn Chains>) -> Self {
        Self {
            callers: OnceCell::new(),
            activity: Activity::default(),
            states: RefCell::new(StateCache::new(STATE_CACHE_BYTES)),
            chains,
            quotas: OnceCell::new(),
            shard_count: Cell::new(None),
        }
    }

    pub(crate) fn callers(&self, configuration: &Configuration) -> &Rc<RefCell<Callers>> {
        self.callers
            .get_or_init(|| Rc::new(RefCell::new(Callers::new(configuration))))
    }

    /// Returns the cache of verified association states. Never borrow it across an await.
    #[must_use]
    pub const fn states(&self) -> &RefCell<StateCache> {
        &self.states
    }

    /// Returns the counts for the metrics.
    #[must_use]
    pub const fn activity(&self) -> &Activity {
        &self.activity
    }

    /// Returns the deployment's chains.
    #[must_use]
    pub fn chains(&self) -> &dyn Chains {
        &*self.chains
    }
}

impl Default for Isolate {
    /// Creates an isolate with an empty cache and no chains.
    fn default() -> Self {
        Self::new(Rc::new(NoChains))
    }
}
