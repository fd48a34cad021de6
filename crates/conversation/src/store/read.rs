//! The store reads that a transition needs, and their results.

use std::collections::BTreeSet;

use super::{Key, Refusal, Row, Snapshot, Table, Write};

/// A request to read rows from one table of the store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Read {
    /// Reads the row at this key, if there is one.
    Row(Table, Key),
    /// Reads every row whose key starts with this prefix.
    Prefix(Table, Key),
}

impl Read {
    /// Returns whether this read includes the row at `key` in `table`.
    pub(super) fn covers(&self, table: Table, key: &Key) -> bool {
        match self {
            Read::Row(of, wanted) => *of == table && key == wanted,
            Read::Prefix(of, prefix) => *of == table && key.starts_with(prefix),
        }
    }
}

/// The results of several reads from one consistent state of the store.
///
/// A batch of transitions shares one read set. Each transition's writes are applied to it before the next
/// transition is decided.
#[derive(Clone, Debug, Default)]
pub struct ReadSet {
    asked: BTreeSet<Read>,
    rows: Snapshot,
}

impl ReadSet {
    /// Creates an empty set, to be filled with [`ReadSet::answer`].
    pub fn new() -> Self {
        Self::default()
    }

    /// Performs `read` on `source` and adds the result, unless the set already contains that read.
    pub fn answer(&mut self, read: Read, source: &Snapshot) {
        if !self.asked.contains(&read) {
            self.rows.add_answer(&read, source.read(&read));
            self.asked.insert(read);
        }
    }

    /// Returns the row at `key`, if it exists. Fails if no read in the set covers `key`.
    pub(crate) fn get<R: Row>(&self, key: &Key) -> Result<Option<R>, Refusal> {
        self.require_asked(Read::Row(R::TABLE, key.clone()))?;
        Ok(self.rows.row(key)?)
    }

    /// Returns the rows whose keys start with `prefix`, in key order.
    pub(crate) fn below<R: Row>(&self, prefix: &Key) -> Result<Vec<R>, Refusal> {
        self.require_asked(Read::Prefix(R::TABLE, prefix.clone()))?;
        Ok(self.rows.below(prefix)?)
    }

    /// Returns the writes that delete the rows whose keys start with `prefix`, without decoding them.
    pub(crate) fn delete_below(&self, table: Table, prefix: &Key) -> Result<Vec<Write>, Refusal> {
        self.require_asked(Read::Prefix(table, prefix.clone()))?;
        let keys = self.rows.range(table, prefix).map(|(key, _)| key.clone());
        Ok(keys.map(|key| Write::Delete { table, key }).collect())
    }

    /// Applies writes to the read results, so that the next transition in the batch sees them.
    pub(crate) fn overlay(&mut self, writes: &[Write]) {
        self.rows.apply(writes);
    }

    fn require_asked(&self, read: Read) -> Result<(), Refusal> {
        let was_asked = self.asked.contains(&read);
        let (Read::Row(table, key) | Read::Prefix(table, key)) = read;
        let mut prefixes = self
            .asked
            .iter()
            .filter(|asked| matches!(asked, Read::Prefix(..)));
        if was_asked || prefixes.any(|asked| asked.covers(table, &key)) {
            Ok(())
        } else {
            Err(Refusal::NotRead { table, key })
        }
    }
}
