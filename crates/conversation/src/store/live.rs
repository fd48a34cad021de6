//! Decides batches of transitions in memory, and turns each into few writes (decision 0053). Start at `LiveRows::decide`.
//!
//! A post creates and deletes about a dozen rows: its lock, signatures, votes and envelopes. A commit stores all such changes
//! as one row of [`Table::RecentChanges`], so most of those rows never reach their own tables.

use super::recent::Recent;
use super::transition::decide_batch;
use super::{Corruption, Key, Outcome, Page, Read, ReadSet, Refusal, Snapshot, Table, Transition, Write};

/// Every commit rewrites the recent changes, so they go to their tables when they exceed this many bytes. Chromium would keep a
/// value of 64 KiB in a file of its own.
const RECENT_BYTES_MAX: usize = 60 * 1024;

/// They also go there after this many commits, so that a stalled post is not rewritten for ever.
const COMMITS_A_FLUSH: u64 = 64;

/// A store without rows in memory closes with up to this many bytes of recent changes. Its next opening deletes most of them.
const CLOSED_BYTES_MAX: usize = 16 * 1024;

/// The key of the recent changes.
const CHANGES: &str = "changes";
/// The key of the number of commits, in decimal. It is the *fence*: a writer that finds another number than it wrote is not alone.
const COMMITS: &str = "commits";

/// When a commit moves the recent changes into their tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flush {
    /// If they are large or old.
    WhenDue,
    /// In any case.
    Now,
}

/// Where the rows are found that a transition reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Kept {
    /// In a copy of the tables, as in a browser or a file.
    #[default]
    InMemory,
    /// In the database, as in a Durable Object, so that a row that the engine has not loaded is never taken for a missing
    /// one. The platform admits only one writer, and bills each written row, so such a store has no fence.
    InDatabase,
}

/// The present rows of a store, except for its certified records. The owner of the store must be its only writer.
#[derive(Clone, Debug, Default)]
pub struct LiveRows {
    kept: Kept,
    /// Empty unless they are kept in memory.
    rows: Snapshot,
    recent: Recent,
    commits: u64,
}

/// A decided batch, which [`LiveRows::apply`] takes when its writes are durable.
#[derive(Debug)]
pub struct Commit {
    outcomes: Vec<Outcome>,
    /// The changes of the live rows.
    changes: Vec<Write>,
    recent: Recent,
    commits: u64,
}

type Decided = Result<(Commit, Vec<Write>), (usize, Refusal)>;

impl LiveRows {
    /// Applies the stored recent changes to the rows of the other tables.
    ///
    /// # Errors
    /// [`Corruption`] if a row of [`Table::RecentChanges`] is malformed.
    pub fn new(tables: Snapshot) -> Result<Self, Corruption> {
        Self::open(tables, Kept::InMemory)
    }

    /// Keeps only the recent changes in memory, for an engine that loads its conversations one by one. `recent` has the rows
    /// of [`Table::RecentChanges`].
    ///
    /// # Errors
    /// As [`new`](Self::new).
    pub fn in_database(recent: Snapshot) -> Result<Self, Corruption> {
        let mut live = Self::open(recent, Kept::InDatabase)?;
        live.rows = Snapshot::new();
        Ok(live)
    }

    fn open(mut tables: Snapshot, kept: Kept) -> Result<Self, Corruption> {
        let corrupt =
            |name: &str, problem: &str| Corruption::at(Table::RecentChanges, &Key::of(name), problem);
        let commits = commits_in(&tables).ok_or_else(|| corrupt(COMMITS, "it is no number"))?;
        tables.remove(Table::RecentChanges, &Key::of(COMMITS));
        let text = tables.remove(Table::RecentChanges, &Key::of(CHANGES));
        let changes = Recent::decode(&text.unwrap_or_default())
            .map_err(|line| corrupt(CHANGES, &format!("line {line} is malformed")))?;
        let mut recent = Recent::default();
        for write in &changes {
            recent.add(
                write.clone(),
                kept == Kept::InDatabase || has_row_of(&tables, write),
            );
        }
        tables.apply(&changes);
        Ok(LiveRows {
            kept,
            rows: tables,
            recent,
            commits,
        })
    }

    /// The rows as the transitions left them.
    pub fn rows(&self) -> &Snapshot {
        &self.rows
    }

    /// Gives up the rows.
    pub fn into_rows(self) -> Snapshot {
        self.rows
    }

    /// Whether the recent changes should go to their tables before the store closes.
    pub fn needs_last_flush(&self) -> bool {
        match self.kept {
            Kept::InMemory => !self.recent.is_empty(),
            Kept::InDatabase => self.recent.encode().len() > CLOSED_BYTES_MAX,
        }
    }

    /// The read that must accompany other reads of the database, so that [`new`](Self::new) can complete their results.
    pub fn recent_read() -> Read {
        Read::Row(Table::RecentChanges, Key::of(CHANGES))
    }

    /// Applies the recent changes to what the tables have answered to `reads`.
    pub fn complete(&self, reads: &[Read], mut found: Snapshot) -> Snapshot {
        for write in self.recent.writes().filter(|write| is_among(reads, write)) {
            found.apply(std::slice::from_ref(write));
        }
        found
    }

    /// Applies the recent changes to the first `rows_max` rows that a table has after a key.
    pub fn complete_page(&self, table: Table, after: &Key, rows_max: u32, rows: Vec<(Key, Vec<u8>)>) -> Page {
        let last = rows.last().filter(|_| rows.len() >= rows_max as usize);
        let next = last.map(|(key, _)| key.clone());
        let (all, mut found) = (Read::Prefix(table, Key::default()), Snapshot::new());
        found.add_answer(&all, rows);
        let mut rows = self.complete(std::slice::from_ref(&all), found).read(&all);
        rows.retain(|(key, _)| key > after && next.as_ref().is_none_or(|last| key <= last));
        Page { rows, next }
    }

    /// What [`decide`](Self::decide) needs from the database: the fence, and the rows that are not in memory.
    pub fn lookups(&self, transitions: &[Transition]) -> Vec<Read> {
        let mut reads = Vec::new();
        if self.kept == Kept::InMemory {
            reads.push(Read::Row(Table::RecentChanges, Key::of(COMMITS)));
            reads.extend(transitions.iter().filter_map(Transition::record_read));
            return reads;
        }
        for read in transitions.iter().flat_map(Transition::reads) {
            // The recent changes answer most reads of a post in progress.
            let is_recent = matches!(&read, Read::Row(table, key)
                if self.recent.writes().any(|write| write.place() == (*table, key)));
            if !is_recent && !reads.contains(&read) {
                reads.push(read);
            }
        }
        reads
    }

    /// Decides a batch, and returns the writes for the database. `found` has the results of the [`lookups`](Self::lookups),
    /// from the transaction that will write.
    ///
    /// # Errors
    /// The index of the refused transition, and the reason. The first is refused if another writer has committed.
    pub fn decide(
        &self,
        transitions: &[Transition],
        found: &Snapshot,
        flush: Flush,
    ) -> Result<(Commit, Vec<Write>), (usize, Refusal)> {
        match self.kept {
            Kept::InMemory => self.decide_in_memory(transitions, found, flush),
            Kept::InDatabase => self.decide_in_database(transitions, found, flush),
        }
    }

    fn decide_in_memory(&self, transitions: &[Transition], found: &Snapshot, flush: Flush) -> Decided {
        if commits_in(found) != Some(self.commits) {
            return Err((0, Refusal::Overtaken));
        }
        let mut reads = ReadSet::new();
        for read in transitions.iter().flat_map(Transition::reads) {
            let (Read::Row(table, _) | Read::Prefix(table, _)) = read;
            reads.answer(read, if is_live(table) { &self.rows } else { found });
        }
        let (outcomes, decided) = decide_batch(transitions, reads)?;
        let live = decided.iter().filter(|write| is_live(write.place().0));
        let changes = live.cloned().collect();
        let existed = |write: &Write| has_row_of(&self.rows, write);
        let (commit, mut writes) = self.gather(outcomes, decided, flush, existed);
        if !writes.is_empty() {
            writes.push(put(COMMITS, commit.commits.to_string().into_bytes()));
        }
        Ok((Commit { changes, ..commit }, writes))
    }

    fn decide_in_database(&self, transitions: &[Transition], found: &Snapshot, flush: Flush) -> Decided {
        let asked: Vec<Read> = transitions.iter().flat_map(Transition::reads).collect();
        let (rows, mut reads) = (self.complete(&asked, found.clone()), ReadSet::new());
        for read in &asked {
            reads.answer(read.clone(), &rows);
        }
        let (outcomes, decided) = decide_batch(transitions, reads)?;
        // A row that nobody has read may exist.
        let existed = |write: &Write| !is_among(&asked, write) || has_row_of(&rows, write);
        Ok(self.gather(outcomes, decided, flush, existed))
    }

    /// Gathers the writes of short-lived rows in the recent changes, and returns the writes that remain for the database.
    /// `existed` says whether the row of a write existed before the batch.
    fn gather(
        &self,
        outcomes: Vec<Outcome>,
        decided: Vec<Write>,
        flush: Flush,
        existed: impl Fn(&Write) -> bool,
    ) -> (Commit, Vec<Write>) {
        let mut commit = Commit {
            outcomes,
            changes: Vec::new(),
            recent: self.recent.clone(),
            commits: self.commits,
        };
        if decided.is_empty() && (flush == Flush::WhenDue || self.recent.is_empty()) {
            return (commit, Vec::new());
        }
        let mut writes = Vec::new();
        for write in decided {
            if write.place().0.is_short_lived() {
                let existed = existed(&write);
                commit.recent.add(write, existed);
            } else {
                writes.push(write);
            }
        }
        commit.commits = self.commits.wrapping_add(1);
        let mut text = commit.recent.encode();
        if flush == Flush::Now
            || text.len() > RECENT_BYTES_MAX
            || commit.commits.is_multiple_of(COMMITS_A_FLUSH)
        {
            writes.extend(commit.recent.take());
            text.clear();
        }
        writes.push(put(CHANGES, text));
        (commit, writes)
    }

    /// Takes over a commit whose writes are durable, and returns the outcome of each transition.
    pub fn apply(&mut self, commit: Commit) -> Vec<Outcome> {
        self.rows.apply(&commit.changes);
        (self.recent, self.commits) = (commit.recent, commit.commits);
        commit.outcomes
    }
}

/// Whether a store that keeps its rows in memory has those of this table there.
fn is_live(table: Table) -> bool {
    table != Table::CertifiedRecords
}

fn put(name: &str, bytes: Vec<u8>) -> Write {
    let (table, key) = (Table::RecentChanges, Key::of(name));
    Write::Put { table, key, bytes }
}

fn is_among(reads: &[Read], write: &Write) -> bool {
    let (table, key) = write.place();
    reads.iter().any(|read| read.covers(table, key))
}

fn has_row_of(rows: &Snapshot, write: &Write) -> bool {
    let (table, key) = write.place();
    rows.bytes(table, key).is_some()
}

/// The stored number of commits, or `None` if it is malformed.
fn commits_in(rows: &Snapshot) -> Option<u64> {
    match rows.bytes(Table::RecentChanges, &Key::of(COMMITS)) {
        Some(text) => str::from_utf8(text).ok()?.parse().ok(),
        None => Some(0),
    }
}
