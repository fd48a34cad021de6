#![forbid(unsafe_code)]
//! Envelopes: topics, the stored encoding and its hash, limits, and the admission rules for each kind of
//! envelope.
//!
//! This crate performs all the request checks that need no storage (Backend API contract, sections 2 to 5 and
//! 7). It uses no I/O, clock or randomness, and never panics on input: any byte sequence yields either a
//! value or a typed error.
//!
//! - [`topic`]: parses and derives topics (TOPIC-001 to 003);
//! - [`wire_format_edition`]: decodes an envelope in either edition of XMTP's wire format;
//! - [`signature`]: verifies the publish signatures of the newest edition;
//! - [`limits`]: defines and validates the published limits and retention periods;
//! - [`mls`]: parses the RFC 9420 structures of a group message;
//! - [`key_package`]: parses and validates key packages;
//! - [`admission`]: derives an envelope's topic, stored bytes, hash and retention;
//! - [`request`]: checks whole requests against the limits and turns them into typed plans. Start here.

pub mod admission;
pub mod key_package;
pub mod limits;
pub mod mls;
pub mod request;
pub mod signature;
pub mod topic;
pub mod wire_format_edition;

pub use admission::{AdmissionError, AdmittedEnvelope, PendingValidation, Retention};
pub use limits::{Limits, RetentionSeconds};
pub use topic::{Topic, TopicError, TopicKind};
pub use wire_format_edition::WireFormatEditions;
