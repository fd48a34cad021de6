//! A write-ahead journal of changes that are durable but not yet in their own tables. Start at
//! `Journal::append`.
//!
//! A post creates and deletes about a dozen short-lived rows: its lock, signatures, votes and envelopes. The
//! journal keeps only the last change to each row and is flushed periodically, so most of those rows never
//! reach their tables.
//!
//! The journal is stored as a single row of text with one line per change: a JSON array of the table name and
//! the key's parts, then a tab and the row. A deletion omits the tab and the row.

use conclave_crypto::canonical_json;
use serde_json::Value;

use super::is_covered_by_reads;
use crate::store::{CorruptRowError, Key, KeyPart, RowRead, RowWrite, Snapshot, Table, TablePage};

/// The size in bytes above which the journal is flushed. It is kept small because most commits rewrite it,
/// and because Chromium would store a 64 KiB value in a separate file.
const JOURNAL_BYTES_MAX: usize = 60 * 1024;

/// The number of commits between periodic journal flushes, which keep a stalled post's rows from being
/// rewritten indefinitely.
const COMMITS_PER_FLUSH: u64 = 64;

/// The key of the row that holds the journal's text.
const CHANGES_KEY: &str = "changes";
/// The key of the row that holds the commit count, in decimal. Only `MirroredRows` stores it, as a fence
/// against a second writer.
const COMMITS_KEY: &str = "commits";

/// When a commit moves the journal's changes into their tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlushMode {
    /// Flush only if the journal is large or a periodic flush is due.
    WhenDue,
    /// Flush unconditionally.
    Now,
}

/// A write-ahead journal of the changes committed to short-lived rows since the last flush.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    /// The latest change to each row, in the order in which the rows were first changed.
    changes: Vec<RowChange>,
    commits: u64,
}

#[derive(Clone, Debug)]
struct RowChange {
    write: RowWrite,
    /// Whether the table may still hold an older version of the row, which this change shadows.
    hides_row: bool,
}

impl Journal {
    /// Removes the journal's rows from `tables` and decodes them. `exists` reports whether the row that a
    /// write targets may exist in its table.
    pub(super) fn take_from(
        tables: &mut Snapshot,
        exists: fn(&Snapshot, &RowWrite) -> bool,
    ) -> Result<Self, CorruptRowError> {
        let corrupt =
            |name: &str, problem: &str| CorruptRowError::at(Table::Journal, &Key::single(name), problem);
        let commits =
            stored_commit_count(tables).ok_or_else(|| corrupt(COMMITS_KEY, "it is not a number"))?;
        tables.remove(Table::Journal, &Key::single(COMMITS_KEY));
        let text = tables
            .remove(Table::Journal, &Key::single(CHANGES_KEY))
            .unwrap_or_default();
        let mut journal = Journal {
            changes: Vec::new(),
            commits,
        };
        for (line, number) in text.split_inclusive(|byte| *byte == b'\n').zip(1_usize..) {
            let malformed = || corrupt(CHANGES_KEY, &format!("line {number} is malformed"));
            let write = decode_line(line).ok_or_else(malformed)?;
            let existed = exists(tables, &write);
            journal.add(write, existed);
        }
        Ok(journal)
    }

    /// Journals one commit's writes to short-lived rows, and returns what to write to the database: the
    /// writes to all other rows, any flushed changes, and the journal itself if it changed. `existed` reports
    /// whether the row that a write targets existed before the commit.
    pub(super) fn append(
        &mut self,
        decided: Vec<RowWrite>,
        flush: FlushMode,
        existed: impl Fn(&RowWrite) -> bool,
    ) -> Vec<RowWrite> {
        if decided.is_empty() && (flush == FlushMode::WhenDue || self.is_empty()) {
            return Vec::new();
        }
        // Deleted rows stay in their tables until a flush, but a forgotten conversation must be erased
        // immediately.
        let forgets = decided.iter().any(|write| write.target().0 == Table::Tombstones);
        let mut writes = Vec::new();
        let mut has_changed = false;
        for write in decided {
            if write.target().0.is_short_lived() {
                let existed = existed(&write);
                self.add(write, existed);
                has_changed = true;
            } else {
                writes.push(write);
            }
        }
        self.commits = self.commits.wrapping_add(1);
        let mut text = self.encode();
        if flush == FlushMode::Now
            || forgets
            || text.len() > JOURNAL_BYTES_MAX
            || self.commits.is_multiple_of(COMMITS_PER_FLUSH)
        {
            writes.extend(self.changes.drain(..).map(|change| change.write));
            text.clear();
            has_changed = true;
        }
        if has_changed {
            writes.push(put_journal_row(CHANGES_KEY, text));
        }
        writes
    }

    /// Returns the read that fetches the stored journal. Include it with other reads so that
    /// [`MirroredRows::new`](super::MirroredRows::new) can replay the journal over their results.
    pub fn journal_read() -> RowRead {
        RowRead::Row(Table::Journal, Key::single(CHANGES_KEY))
    }

    /// Applies the journal's changes to `found`, the rows that the tables returned for `reads`.
    pub fn overlay(&self, reads: &[RowRead], mut found: Snapshot) -> Snapshot {
        for write in self.writes().filter(|write| is_covered_by_reads(reads, write)) {
            found.apply(std::slice::from_ref(write));
        }
        found
    }

    /// Applies the journal's changes to one page of a table scan. `rows` are the first `rows_max` rows of
    /// `table` that follow the key `after`.
    pub fn overlay_page(
        &self,
        table: Table,
        after: &Key,
        rows_max: u32,
        rows: Vec<(Key, Vec<u8>)>,
    ) -> TablePage {
        let last = rows.last().filter(|_| rows.len() >= rows_max as usize);
        let next = last.map(|(key, _)| key.clone());
        let all = RowRead::Prefix(table, Key::default());
        let mut found = Snapshot::new();
        found.add_read_result(&all, rows);
        let mut rows = self.overlay(std::slice::from_ref(&all), found).read(&all);
        rows.retain(|(key, _)| key > after && next.as_ref().is_none_or(|last| key <= last));
        TablePage { rows, next }
    }

    pub(super) fn commit_count_read() -> RowRead {
        RowRead::Row(Table::Journal, Key::single(COMMITS_KEY))
    }

    /// Returns whether the stored commit count matches this journal's, meaning that no other writer has
    /// committed.
    pub(super) fn matches_commit_count(&self, found: &Snapshot) -> bool {
        stored_commit_count(found) == Some(self.commits)
    }

    pub(super) fn put_commit_count(&self) -> RowWrite {
        put_journal_row(COMMITS_KEY, self.commits.to_string().into_bytes())
    }

    /// Adds a change to the journal. `existed` indicates whether the row existed before the change.
    ///
    /// A row that is created and then deleted between flushes leaves no entry, so it never reaches its table.
    fn add(&mut self, write: RowWrite, existed: bool) {
        let earlier = self
            .changes
            .iter()
            .position(|change| change.write.target() == write.target());
        let hides_row = earlier.map_or(existed, |index| self.changes[index].hides_row);
        let is_needed = hides_row || matches!(write, RowWrite::Put { .. });
        match (earlier, is_needed) {
            (Some(index), true) => self.changes[index].write = write,
            (Some(index), false) => drop(self.changes.remove(index)),
            (None, true) => self.changes.push(RowChange { write, hides_row }),
            (None, false) => {}
        }
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = &RowWrite> {
        self.changes.iter().map(|change| &change.write)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut text = Vec::new();
        for RowChange { write, .. } in &self.changes {
            let (table, key) = write.target();
            let parts = key.parts().iter().cloned().map(Value::from);
            let target: Value = [Value::from(table.name())].into_iter().chain(parts).collect();
            text.extend_from_slice(target.to_string().as_bytes());
            if let RowWrite::Put { bytes, .. } = write {
                text.push(b'\t');
                text.extend_from_slice(bytes);
            }
            text.push(b'\n');
        }
        text
    }
}

fn decode_line(line: &[u8]) -> Option<RowWrite> {
    let mut halves = line.strip_suffix(b"\n")?.splitn(2, |byte| *byte == b'\t');
    let target: Value = canonical_json::parse_lenient(halves.next()?).ok()?;
    let (name, parts) = target.as_array()?.split_first()?;
    let table = Table::ALL
        .into_iter()
        .find(|table| table.is_short_lived() && name.as_str() == Some(table.name()))?;
    let part = |part: &Value| KeyPart::try_from(part.clone()).ok();
    let key = Key::new(parts.iter().map(part).collect::<Option<Vec<_>>>()?);
    Some(match halves.next() {
        Some(bytes) => RowWrite::Put {
            table,
            key,
            bytes: bytes.to_vec(),
        },
        None => RowWrite::Delete { table, key },
    })
}

fn put_journal_row(name: &str, bytes: Vec<u8>) -> RowWrite {
    let table = Table::Journal;
    let key = Key::single(name);
    RowWrite::Put { table, key, bytes }
}

/// Returns the stored commit count (0 if absent), or `None` if it is malformed.
fn stored_commit_count(rows: &Snapshot) -> Option<u64> {
    match rows.bytes(Table::Journal, &Key::single(COMMITS_KEY)) {
        Some(text) => str::from_utf8(text).ok()?.parse().ok(),
        None => Some(0),
    }
}
