#![forbid(unsafe_code)]
//! Names callers, and limits how fast each may use a deployment (RATE). The user of the crate supplies the time.
//!
//! | module | purpose |
//! | - | - |
//! | `caller` | who sent a request, and who is charged for it |
//! | `rate` | the rule that admits or denies one spend |
//! | `table` | the state of that rule for many keys, in bounded memory |
//! | `scale` | turns all limits off, or raises them together |
//! | `status` | the status that tells a caller how long to wait |

mod caller;
mod rate;
mod scale;
mod status;
mod table;

pub use caller::{Caller, CallerId, CallerIdError, CallerKind, network_of};
pub use rate::{Rate, Rates, RatesError};
pub use scale::Scale;
pub use status::{limited_category, rate_limited, retry_delay_ms};
pub use table::{Denied, Table};
