//! The store reads that a transition needs, and their results.

use std::collections::BTreeSet;

use super::{Key, Row, RowWrite, Snapshot, Table, TransitionRejection};

/// A request to read rows from one table of the store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowRead {
    /// Reads the row at this key, if there is one.
    Row(Table, Key),
    /// Reads every row whose key starts with this prefix.
    Prefix(Table, Key),
}

impl RowRead {
    /// Returns whether this read includes the row at `key` in `table`.
    pub(super) fn covers(&self, table: Table, key: &Key) -> bool {
        match self {
            RowRead::Row(of, wanted) => *of == table && key == wanted,
            RowRead::Prefix(of, prefix) => *of == table && key.starts_with(prefix),
        }
    }
}

/// The results of several reads from one consistent state of the store.
///
/// A batch of transitions shares one read set. Each transition's writes are applied to it before the next
/// transition is decided.
#[derive(Clone, Debug, Default)]
pub struct ReadSet {
    performed: BTreeSet<RowRead>,
    rows: Snapshot,
}

impl ReadSet {
    /// Creates an empty set, to be filled with [`ReadSet::perform_read`].
    pub fn new() -> Self {
        Self::default()
    }

    /// Performs `read` on `source` and adds the result, unless the set already contains that read.
    pub fn perform_read(&mut self, read: RowRead, source: &Snapshot) {
        if !self.performed.contains(&read) {
            self.rows.add_read_result(&read, source.read(&read));
            self.performed.insert(read);
        }
    }

    /// Returns the row at `key`, if it exists. Fails if no read in the set covers `key`.
    pub(crate) fn get<R: Row>(&self, key: &Key) -> Result<Option<R>, TransitionRejection> {
        self.require_performed(RowRead::Row(R::TABLE, key.clone()))?;
        Ok(self.rows.row(key)?)
    }

    /// Returns the rows whose keys start with `prefix`, in key order.
    pub(crate) fn rows_with_prefix<R: Row>(&self, prefix: &Key) -> Result<Vec<R>, TransitionRejection> {
        self.require_performed(RowRead::Prefix(R::TABLE, prefix.clone()))?;
        Ok(self.rows.rows_with_prefix(prefix)?)
    }

    /// Returns the writes that delete the rows whose keys start with `prefix`, without decoding them.
    pub(crate) fn delete_with_prefix(
        &self,
        table: Table,
        prefix: &Key,
    ) -> Result<Vec<RowWrite>, TransitionRejection> {
        self.require_performed(RowRead::Prefix(table, prefix.clone()))?;
        let keys = self.rows.range(table, prefix).map(|(key, _)| key.clone());
        Ok(keys.map(|key| RowWrite::Delete { table, key }).collect())
    }

    /// Applies writes to the read results, so that the next transition in the batch sees them.
    pub(crate) fn overlay(&mut self, writes: &[RowWrite]) {
        self.rows.apply(writes);
    }

    fn require_performed(&self, read: RowRead) -> Result<(), TransitionRejection> {
        let was_asked = self.performed.contains(&read);
        let (RowRead::Row(table, key) | RowRead::Prefix(table, key)) = read;
        let mut prefixes = self
            .performed
            .iter()
            .filter(|performed| matches!(performed, RowRead::Prefix(..)));
        if was_asked || prefixes.any(|performed| performed.covers(table, &key)) {
            Ok(())
        } else {
            Err(TransitionRejection::NotRead { table, key })
        }
    }
}
