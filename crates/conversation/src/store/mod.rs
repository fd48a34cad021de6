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

mod decision;
mod key;
mod live;
pub mod migration;
pub mod opening;
mod read;
mod reader;
pub mod rows;
mod schema;
mod snapshot;
mod table;
pub mod transition;

pub use decision::{Decision, Outcome, Rejection, Write};
pub use key::{Key, KeyPart};
pub use live::{BatchDecision, FlushMode, Journal, LiveRows, MirroredRows, PreparedCommit, ReadThroughRows};
pub use read::{Read, ReadSet};
pub use reader::{ReadError, StoreReader, TablePage};
pub use row::{Corruption, Row};
pub use schema::SchemaRow;
pub use snapshot::Snapshot;
pub use table::Table;
pub use transition::Transition;

#[cfg(any(test, feature = "test-support"))]
pub use crate::test_support::memory_store::{CommitError, Failpoint, MemoryStore};
