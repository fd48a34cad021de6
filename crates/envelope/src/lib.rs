#![forbid(unsafe_code)]
//! Envelopes: topics, the stored encoding and its hash, limits, and admission by kind.
//!
//! Does all request checks that need no storage (Backend API contract, sections 2 to 5 and 7). The crate has no I/O,
//! clock or randomness. It never panics on input: any bytes give a value or a typed error.
//!
//! - [`topic`]: parses and derives topics (TOPIC-001 to 003);
//! - [`edition`]: decodes an envelope of either edition of the wire;
//! - [`signature`]: verifies the publish signatures of the newest edition;
//! - [`limits`]: the published limits and retention periods, and their validation;
//! - [`mls`]: parses the RFC 9420 structures of a group message;
//! - [`key_package`]: parses and validates key packages;
//! - [`admission`]: derives one envelope's topic, stored bytes, hash and retention;
//! - [`request`]: checks whole requests against the limits and turns them into typed plans. Start here.

pub mod admission;
pub mod edition;
pub mod key_package;
pub mod limits;
pub mod mls;
pub mod request;
pub mod signature;
pub mod topic;

pub use admission::{Admitted, Refused, Retention, Unchecked};
pub use edition::Editions;
pub use limits::{Limits, RetentionSeconds};
pub use topic::{Topic, TopicError, TopicKind};
