//! An endpoint's tables, and the transitions that change them. Start at `table` and `transition`.
//!
//! Tables are plain keys and rows, and every change is a [`Transition`]. A transition lists the rows it needs
//! ([`Transition::reads`]) and computes its writes from those rows alone ([`Transition::decide`]).
//! [`LiveRows`] serves those reads, and coalesces a batch into a few writes for one transaction. All of this
//! is pure, so the client's database and the tests' `MemoryStore` follow the same rules.
//!
//! This module checks no signatures or hashes. `crate::engine` verifies rows at startup and writes only
//! verified values.

#[macro_use]
mod row;

mod key;
mod live;
pub mod migration;
pub mod opening;
mod read_set;
mod reader;
pub mod rows;
mod schema;
mod snapshot;
mod table;
pub mod transition;
mod transition_decision;

pub use key::{Key, KeyPart};
pub use live::{BatchDecision, FlushMode, Journal, LiveRows, MirroredRows, PreparedCommit, ReadThroughRows};
pub use read_set::{ReadSet, RowRead};
pub use reader::{ReadError, StoreReader, TablePage};
pub use row::{CorruptRowError, Row};
pub use schema::SchemaRow;
pub use snapshot::Snapshot;
pub use table::Table;
pub use transition::Transition;
pub use transition_decision::{RowWrite, TransitionDecision, TransitionOutcome, TransitionRejection};

#[cfg(any(test, feature = "test-support"))]
pub use crate::test_support::memory_store::{CommitError, Failpoint, MemoryStore};
