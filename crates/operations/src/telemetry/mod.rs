//! Formats request logs and metrics, and parses trace context (OPS section 3.6).
//!
//! Output must not contain a topic, an inbox, a key, a group, a cursor, a payload or a header value
//! (OPS-014). The types enforce this: a request's record can contain only a [`Route`] from a fixed table, a
//! status code, sizes and durations, generated ids, and words from a fixed vocabulary.
//!
//! The caller supplies the time and writes the output.
//!
//! | module | purpose |
//! | - | - |
//! | [`route_labels`] | an RPC's three metric labels |
//! | [`trace_context`] | the caller's `traceparent` header |
//! | [`request_log`] | the log line written when a request ends |
//! | [`counters`] | per-process counters |
//! | [`exposition`] | formats counters for Prometheus |
//! | `status_code_name` | the names of status codes |

pub mod counters;
pub mod exposition;
pub mod push_counters;
pub mod request_log;
mod route_labels;
mod status_code_name;
pub mod trace_context;

pub use counters::Counters;
pub use exposition::Gauges;
pub use request_log::CompletedRequest;
pub use route_labels::Route;
pub use trace_context::TraceId;
