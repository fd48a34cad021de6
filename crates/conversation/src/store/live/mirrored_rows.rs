//! An in-memory write-through copy of a store's tables, excluding the certified records.
//!
//! The copy is only valid while there is no other writer, so each commit checks and increments a stored
//! counter, the *fence*. This is optimistic locking: a commit is refused if the counter differs from the
//! value that this writer last stored.

use super::{BatchDecision, FlushMode, Journal, LiveRows, PreparedCommit, has_target_row};
use crate::store::transition::decide_batch;
use crate::store::{
    CorruptRowError, ReadSet, RowRead, RowWrite, Snapshot, Table, Transition, TransitionOutcome,
    TransitionRejection,
};

/// [`LiveRows`] that serve a transition's reads from an in-memory copy of the tables.
#[derive(Clone, Debug, Default)]
pub struct MirroredRows {
    rows: Snapshot,
    journal: Journal,
}

impl MirroredRows {
    /// Creates the in-memory copy from a store's rows, replaying the stored journal over the other tables.
    ///
    /// # Errors
    /// [`CorruptRowError`] if a row of [`Table::Journal`] is malformed.
    pub fn new(mut rows: Snapshot) -> Result<Self, CorruptRowError> {
        let journal = Journal::take_from(&mut rows, has_target_row)?;
        for write in journal.writes() {
            rows.apply(std::slice::from_ref(write));
        }
        Ok(MirroredRows { rows, journal })
    }

    /// Returns the current rows, with all committed transitions applied.
    pub fn rows(&self) -> &Snapshot {
        &self.rows
    }

    /// Consumes `self` and returns the current rows.
    pub fn into_rows(self) -> Snapshot {
        self.rows
    }
}

impl LiveRows for MirroredRows {
    fn required_reads(&self, transitions: &[Transition]) -> Vec<RowRead> {
        let mut reads = vec![Journal::commit_count_read()];
        reads.extend(transitions.iter().flat_map(Transition::record_reads));
        reads
    }

    fn decide(&self, transitions: &[Transition], found: &Snapshot, flush: FlushMode) -> BatchDecision {
        if !self.journal.matches_commit_count(found) {
            return Err((0, TransitionRejection::ConcurrentWriter));
        }
        let mut reads = ReadSet::new();
        for read in transitions.iter().flat_map(Transition::reads) {
            let (RowRead::Row(table, _) | RowRead::Prefix(table, _)) = read;
            reads.perform_read(read, if is_mirrored(table) { &self.rows } else { found });
        }
        let (outcomes, decided) = decide_batch(transitions, reads)?;
        let mirrored = decided.iter().filter(|write| is_mirrored(write.target().0));
        let changes = mirrored.cloned().collect();
        let existed = |write: &RowWrite| has_target_row(&self.rows, write);
        let mut journal = self.journal.clone();
        let mut writes = journal.append(decided, flush, existed);
        if !writes.is_empty() {
            writes.push(journal.put_commit_count());
        }
        let commit = PreparedCommit {
            outcomes,
            changes,
            journal,
        };
        Ok((commit, writes))
    }

    fn apply(&mut self, commit: PreparedCommit) -> Vec<TransitionOutcome> {
        self.rows.apply(&commit.changes);
        self.journal = commit.journal;
        commit.outcomes
    }

    fn journal(&self) -> &Journal {
        &self.journal
    }

    fn needs_flush_on_close(&self) -> bool {
        !self.journal.is_empty()
    }
}

fn is_mirrored(table: Table) -> bool {
    table != Table::CertifiedRecords
}
