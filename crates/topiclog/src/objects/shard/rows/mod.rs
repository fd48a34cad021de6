//! The SQL statements and row types that several of a shard's jobs share.
//!
//! - `envelope_rows`: finds, inserts and deletes envelopes;
//! - `retention_epoch`: the number, stored with each envelope, that decides which expired envelopes are kept;
//! - `erased_topics`: deletes and closes the topics of an erased user;
//! - `identity_associations`: the index from identifiers to inboxes;
//! - `json_parameters`: passes a list to a statement.

pub(crate) mod envelope_rows;
pub(super) mod erased_topics;
pub(super) mod identity_associations;
pub(super) mod json_parameters;
pub(super) mod retention_epoch;
