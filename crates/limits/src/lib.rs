#![forbid(unsafe_code)]
//! Identifies callers and limits the rate at which each may use a deployment (RATE). The crate reads no
//! clock: the current time is passed in.
//!
//! | module | purpose |
//! | - | - |
//! | `caller` | who sent a request, and who is charged for it |
//! | `login` | the app's user or program that a caller is logged in as |
//! | `token_bucket` | the algorithm that admits or delays a single charge |
//! | `rate` | a bucket's capacity and refill time, as configured by the operator |
//! | `bucket_table` | token buckets for many keys, in bounded memory |
//! | `category`, `settings` | what is charged, at the default or configured rates |
//! | `limiter` | tracks the usage of all callers in one process; start here |
//! | `pool` | a semaphore with a per-caller quota, for resources such as memory |
//! | `scale` | disables all limits, or raises them together |
//! | `status` | the statuses that tell a caller to back off, or why its agent was rejected |

mod bucket_table;
mod caller;
mod category;
mod limiter;
mod login;
mod pool;
mod rate;
mod scale;
mod settings;
mod status;
mod token_bucket;

pub use bucket_table::{BucketTable, LimitExceeded};
pub use caller::{Caller, CallerId, CallerIdError, CallerKind, rate_limit_network};
pub use category::{Category, TransferKind};
pub use limiter::{LimitCounters, Limiter, RejectionCount};
pub use login::Login;
pub use pool::{Evictable, EvictionLevel, Lease, LeasePool, Transfer, has_stalled};
pub use rate::{Rate, Rates, RatesError};
pub use scale::LimitScale;
pub use settings::RateSettings;
pub use status::{device_retired, limited_category, proof_rejected, rate_limited, retry_delay_ms};
pub use token_bucket::TokenBucket;
