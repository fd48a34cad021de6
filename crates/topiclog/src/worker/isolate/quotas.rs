//! The pools from which an isolate's calls lease memory and connections. `rpc::quotas` divides them among the
//! callers.

use std::cell::RefCell;

use conclave_limits::{BucketTable, CallerId, LeasePool};

use crate::Configuration;

/// The maximum number of concurrent requests to chain nodes per isolate.
const CHAIN_REQUESTS_MAX: u64 = 36;
/// The maximum number of calls per isolate that can be waiting for a lease.
const WAITING_CALLS_MAX: u64 = 768;
/// The size of the memory pool for slow requests whose callers have not yet passed the admission checks
/// (`Backend::admit`), in bytes. It is a separate pool because anyone can fill it.
const UNADMITTED_BYTES_MAX: u64 = 8 << 20;
/// The maximum number of health Watch streams per isolate. Each uses about 16 KiB, and anyone can open one.
const WATCHES_MAX: u64 = 256;
/// The size of the memory pool for file uploads and downloads, in bytes. It is a separate pool so that slow
/// transfers cannot delay posts.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The maximum number of callers for which an isolate tracks the rate of wide publishes (publishes to many
/// topics).
const WIDE_PUBLISHERS_MAX: usize = 1_024;
/// The capacity of an isolate's pool for history reads. A page's size is unknown until it arrives, so the
/// pool limits the number of concurrent reads instead: 7 per caller and about 21 in total. Its reserve allows
/// 16 more callers one read each.
pub(crate) const READ_POOL_UNITS: u64 = 128;

/// The limited resources of one isolate.
#[derive(Debug)]
pub(crate) struct IsolateQuotas {
    pub(crate) memory: LeasePool,
    pub(crate) unadmitted: LeasePool,
    pub(crate) watches: LeasePool,
    pub(crate) files: LeasePool,
    pub(crate) history_reads: LeasePool,
    pub(crate) chain_requests: LeasePool,
    pub(crate) waiting_calls: LeasePool,
    pub(crate) wide_publishes: RefCell<BucketTable<CallerId>>,
}

impl IsolateQuotas {
    pub(crate) fn new(configuration: &Configuration) -> Self {
        Self {
            memory: configuration.budgets.new_memory_pool(&configuration.limits),
            chain_requests: LeasePool::new(configuration.limit_scale.scale_count(CHAIN_REQUESTS_MAX)),
            unadmitted: LeasePool::new(UNADMITTED_BYTES_MAX),
            watches: LeasePool::new(configuration.limit_scale.scale_count(WATCHES_MAX)),
            files: LeasePool::new(FILE_BYTES_MAX),
            history_reads: LeasePool::new(READ_POOL_UNITS),
            waiting_calls: LeasePool::new(WAITING_CALLS_MAX),
            wide_publishes: RefCell::new(BucketTable::new(WIDE_PUBLISHERS_MAX)),
        }
    }
}
