//! Writes new envelopes to a shard.
//!
//! - `commit`: the loop that writes envelopes, using `commit_queue` and `write_batch`. Start here;
//! - `two_phase_coordinator`, `two_phase_participant`: the two sides of a cross-shard publish, using
//!   `publish_parts`, `commit_decision`, `apply_commit_decisions` and `prepared_publish_tables`;
//! - `locks`, `publish_preconditions`: locks and precondition checks;
//! - `storage_usage`: callers' storage budgets;
//! - `sequence_id_tracker`: requests sequence ids and timestamps; `timestamps`: tracks the latest timestamp.

mod apply_commit_decisions;
pub(super) mod commit;
pub(super) mod commit_decision;
mod commit_queue;
pub(super) mod locks;
pub(super) mod prepared_publish_tables;
mod publish_parts;
pub(super) mod publish_preconditions;
pub(super) mod sequence_id_tracker;
pub(super) mod storage_usage;
pub(super) mod timestamps;
pub(super) mod two_phase_coordinator;
pub(super) mod two_phase_participant;
mod write_batch;
