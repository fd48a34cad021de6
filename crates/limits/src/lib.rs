#![forbid(unsafe_code)]
//! Identifies callers and limits the rate at which each may use a deployment (RATE). The crate reads no
//! clock: the current time is passed in.
//!
//! | module | purpose |
//! | - | - |
//! | `caller` | who sent a request, and who is charged for it |
//! | `login_status` | the app's user or program that a caller is logged in as |
//! | `token_bucket` | the algorithm that admits or delays a single charge |
//! | `rate` | a bucket's capacity and refill time, as configured by the operator |
//! | `bucket_table` | token buckets for many keys, in bounded memory |
//! | `rate_limit_category`, `settings` | what is charged, at the default or configured rates |
//! | `limiter` | tracks the usage of all callers in one process; start here |
//! | `pool` | a semaphore with a per-caller quota, for resources such as memory |
//! | `limit_scale` | disables all limits, or raises them together |
//! | `grpc_status` | the statuses that tell a caller to back off, or why its agent was rejected |

mod bucket_table;
mod caller;
mod grpc_status;
mod limit_scale;
mod limiter;
mod login_status;
mod pool;
mod rate;
mod rate_limit_category;
mod settings;
mod token_bucket;

pub use bucket_table::{BucketTable, LimitExceeded};
pub use caller::{Caller, CallerId, CallerIdError, CallerKind, rate_limit_network};
pub use grpc_status::{device_retired, limited_category, proof_rejected, rate_limited, retry_delay_ms};
pub use limit_scale::LimitScale;
pub use limiter::{LimitCounters, Limiter, RejectionCount};
pub use login_status::LoginStatus;
pub use pool::{Evictable, EvictionLevel, Lease, LeasePool, TransferLease, has_stalled};
pub use rate::{Rate, Rates, RatesError};
pub use rate_limit_category::{RateLimitCategory, TransferKind};
pub use settings::RateSettings;
pub use token_bucket::TokenBucket;
