//! Remembers which topics and files were deleted when users were erased, so that a restore can delete them
//! from an older backup too. The rows do not say whose they were.

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};
use prost::bytes::Bytes;

use crate::Registry;

/// The migration that adds the table of erased topics and files. `id` is a topic or a file's digest.
pub(crate) const ADD_TABLE: &[&str] = &["CREATE TABLE erased (
        position INTEGER PRIMARY KEY,
        is_file INTEGER NOT NULL,
        id BLOB NOT NULL,
        UNIQUE (is_file, id)
    )"];

/// Merges the list of the Registry that a restore has replaced, which the restore leaves in the table
/// `replaced_erased`. Must be called in a transaction.
pub(crate) fn adopt_replaced_list(sql: &impl Sql) -> Result<(), SqlError> {
    let exists = "SELECT 1 FROM sqlite_master WHERE name = 'replaced_erased'";
    if sql.query(exists, &[])?.is_empty() {
        return Ok(());
    }
    let merge = "INSERT OR IGNORE INTO erased (is_file, id) SELECT is_file, id FROM replaced_erased";
    sql.execute(merge, &[])?;
    sql.execute("DROP TABLE replaced_erased", &[])
}

/// A topic or file that was deleted when a user was erased.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Erased {
    /// A topic, including its kind byte.
    Topic(Bytes),
    /// The digest of a file.
    File(Bytes),
}

/// One page of the erased topics and files, in the order in which they were recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErasedPage {
    /// The topics and files.
    pub items: Vec<Erased>,
    /// The cursor for the next page, if there may be one.
    pub next: Option<u64>,
}

impl<S: Sql> Registry<S> {
    /// Records `items` permanently. Recording an item twice has no effect.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn remember_erased(&self, items: impl IntoIterator<Item = Erased>) -> Result<(), Status> {
        self.in_transaction(|| {
            for item in items {
                let is_file = matches!(item, Erased::File(_));
                let (Erased::Topic(id) | Erased::File(id)) = item;
                self.sql.execute(
                    "INSERT OR IGNORE INTO erased (is_file, id) VALUES (?, ?)",
                    &[is_file.into(), id[..].into()],
                )?;
            }
            Ok(())
        })
    }

    /// Returns up to `limit` items that follow the cursor `after`, which is 0 for the first page.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn list_erased(&self, after: u32, limit: u32) -> Result<ErasedPage, Status> {
        self.in_transaction(|| {
            let rows = self.sql.query(
                "SELECT position, is_file, id FROM erased WHERE position > ? ORDER BY position LIMIT ?",
                &[after.into(), limit.into()],
            )?;
            let mut items = Vec::new();
            for row in &rows {
                items.push(match row.unsigned(1)? {
                    0 => Erased::Topic(row.blob(2)?),
                    _ => Erased::File(row.blob(2)?),
                });
            }
            let last = rows.last().filter(|_| rows.len() == limit as usize);
            let next = last.map(|row| row.unsigned(0)).transpose()?;
            Ok(ErasedPage { items, next })
        })
    }
}
