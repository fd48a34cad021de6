//! Reads a transition's rows from the database at each commit, for an engine that loads its conversations lazily.
//!
//! Only the journal is in memory, so a row that the engine has not loaded is never taken for a missing one. Nothing checks for
//! a second writer: a Durable Object has only one, and each written row costs money.

use super::{Commit, Decided, Flush, Journal, LiveRows, has_row_of, is_among};
use crate::store::transition::decide_batch;
use crate::store::{Corruption, Outcome, Read, ReadSet, Snapshot, Transition, Write};

/// A journal of up to this many bytes is not flushed when the store closes. The next opening deletes most of its rows anyway.
const CLOSED_BYTES_MAX: usize = 16 * 1024;

/// [`LiveRows`] that answer a transition's reads from the database.
#[derive(Debug)]
pub struct ReadThroughRows {
    journal: Journal,
}

impl ReadThroughRows {
    /// Reads the journal from the rows of [its table](crate::store::Table::Journal).
    ///
    /// # Errors
    /// [`Corruption`] if one of them is malformed.
    pub fn new(mut rows: Snapshot) -> Result<Self, Corruption> {
        // The other tables were not read, so they may have any row.
        let journal = Journal::take_from(&mut rows, |_, _| true)?;
        Ok(ReadThroughRows { journal })
    }
}

impl LiveRows for ReadThroughRows {
    fn lookups(&self, transitions: &[Transition]) -> Vec<Read> {
        let mut reads = Vec::new();
        for read in transitions.iter().flat_map(Transition::reads) {
            // The journal answers most reads of a post in progress.
            let is_journaled = matches!(&read, Read::Row(table, key)
                if self.journal.writes().any(|write| write.target() == (*table, key)));
            if !is_journaled && !reads.contains(&read) {
                reads.push(read);
            }
        }
        reads
    }

    fn decide(&self, transitions: &[Transition], found: &Snapshot, flush: Flush) -> Decided {
        let asked: Vec<Read> = transitions.iter().flat_map(Transition::reads).collect();
        let rows = self.journal.overlay(&asked, found.clone());
        let mut reads = ReadSet::new();
        for read in &asked {
            reads.answer(read.clone(), &rows);
        }
        let (outcomes, decided) = decide_batch(transitions, reads)?;
        // A row that nobody has read may exist.
        let existed = |write: &Write| !is_among(&asked, write) || has_row_of(&rows, write);
        let mut journal = self.journal.clone();
        let writes = journal.append(decided, flush, existed);
        let commit = Commit {
            outcomes,
            changes: Vec::new(),
            journal,
        };
        Ok((commit, writes))
    }

    fn apply(&mut self, commit: Commit) -> Vec<Outcome> {
        self.journal = commit.journal;
        commit.outcomes
    }

    fn journal(&self) -> &Journal {
        &self.journal
    }

    fn needs_last_flush(&self) -> bool {
        self.journal.encode().len() > CLOSED_BYTES_MAX
    }
}
