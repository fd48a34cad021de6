#![forbid(unsafe_code)]
//! Names callers, and limits how fast each may use a deployment (RATE). The user of the crate supplies the time.
//!
//! | module | purpose |
//! | - | - |
//! | `caller` | who sent a request, and who is charged for it |
//! | `login` | which user or program of the app a caller is |
//! | `token_bucket` | the algorithm that admits or delays one spend |
//! | `rate` | the size and refill time of a bucket, as the operator writes them |
//! | `bucket_table` | the buckets of many keys, in bounded memory |
//! | `category`, `settings` | what is charged, at the default rates or the operator's |
//! | `limiter` | counts all callers of one process; start here |
//! | `pool` | a semaphore with a quota for each caller, for example of memory |
//! | `scale` | turns all limits off, or raises them together |
//! | `status` | the statuses that tell a caller to wait, or why its agent is refused |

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

pub use bucket_table::{BucketTable, Denied};
pub use caller::{Caller, CallerId, CallerIdError, CallerKind, network_of};
pub use category::{Category, Flow};
pub use limiter::{LimitCounters, Limiter, Rejections};
pub use login::Login;
pub use pool::{Evictable, Eviction, Lease, Pool, Transfer, has_stalled};
pub use rate::{Rate, Rates, RatesError};
pub use scale::Scale;
pub use settings::RateSettings;
pub use status::{device_retired, limited_category, proof_refused, rate_limited, retry_delay_ms};
pub use token_bucket::TokenBucket;
