//! Reads a transition's rows from the database on each commit, for an engine that loads its conversations
//! lazily.
//!
//! Only the journal is kept in memory, so a row that the engine has not loaded is never mistaken for a
//! missing row. There is no check for a second writer, because a Durable Object has only one and every row
//! written is billed.

use super::{
    BatchDecision, FlushMode, Journal, LiveRows, PreparedCommit, has_target_row, is_covered_by_reads,
};
use crate::store::transition::decide_batch;
use crate::store::{CorruptRowError, ReadSet, RowRead, RowWrite, Snapshot, Transition, TransitionOutcome};

/// The size in bytes up to which the journal is left unflushed when the store closes. Most of its rows are
/// deleted after the store is next opened anyway.
const CLOSED_BYTES_MAX: usize = 16 * 1024;

/// [`LiveRows`] that serve a transition's reads from the database.
#[derive(Debug)]
pub struct ReadThroughRows {
    journal: Journal,
}

impl ReadThroughRows {
    /// Loads the journal from the rows of [its table](crate::store::Table::Journal).
    ///
    /// # Errors
    /// [`CorruptRowError`] if one of those rows is malformed.
    pub fn new(mut rows: Snapshot) -> Result<Self, CorruptRowError> {
        // The other tables were not read, so assume that any row may exist in them.
        let journal = Journal::take_from(&mut rows, |_, _| true)?;
        Ok(ReadThroughRows { journal })
    }
}

impl LiveRows for ReadThroughRows {
    fn required_reads(&self, transitions: &[Transition]) -> Vec<RowRead> {
        let mut reads = Vec::new();
        for read in transitions.iter().flat_map(Transition::reads) {
            // Most reads for a post in progress can be served from the journal.
            let is_journaled = matches!(&read, RowRead::Row(table, key)
                if self.journal.writes().any(|write| write.target() == (*table, key)));
            if !is_journaled && !reads.contains(&read) {
                reads.push(read);
            }
        }
        reads
    }

    fn decide(&self, transitions: &[Transition], found: &Snapshot, flush: FlushMode) -> BatchDecision {
        let asked: Vec<RowRead> = transitions.iter().flat_map(Transition::reads).collect();
        let rows = self.journal.overlay(&asked, found.clone());
        let mut reads = ReadSet::new();
        for read in &asked {
            reads.perform_read(read.clone(), &rows);
        }
        let (outcomes, decided) = decide_batch(transitions, reads)?;
        // If no transition read a row, we cannot tell whether it exists, so assume that it does.
        let existed = |write: &RowWrite| !is_covered_by_reads(&asked, write) || has_target_row(&rows, write);
        let mut journal = self.journal.clone();
        let writes = journal.append(decided, flush, existed);
        let commit = PreparedCommit {
            outcomes,
            changes: Vec::new(),
            journal,
        };
        Ok((commit, writes))
    }

    fn apply(&mut self, commit: PreparedCommit) -> Vec<TransitionOutcome> {
        self.journal = commit.journal;
        commit.outcomes
    }

    fn journal(&self) -> &Journal {
        &self.journal
    }

    fn needs_flush_on_close(&self) -> bool {
        self.journal.encode().len() > CLOSED_BYTES_MAX
    }
}
