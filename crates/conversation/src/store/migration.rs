//! The store layouts that a release can open, and the migrations between them. Start at
//! [`StoreLayouts::RELEASED`].
//!
//! A migration adds tables, and may rewrite the rows of one table. A first transaction adds the tables and
//! raises the version, so that older releases can no longer open the store. The rows are then rewritten in
//! pages. Each page is committed together with a cursor in the schema row, so a [`MigrationRun`] can resume
//! after a crash. An endpoint cannot start while the cursor is present.

use serde::{Deserialize, Serialize};

use super::{CorruptRowError, Key, Row as _, RowWrite, SchemaRow, Table, TablePage};

/// The changes that upgrade a store from one layout to the next.
#[derive(Clone, Copy, Debug)]
pub struct Migration {
    /// The tables that this migration adds.
    pub added: &'static [Table],
    /// The pass that rewrites existing rows, or `None` if the migration does not need to read any.
    pub rewrite: Option<TableRewrite>,
}

/// A migration pass over all the rows of one table.
#[derive(Clone, Copy, Debug)]
pub struct TableRewrite {
    /// The table to scan.
    pub table: Table,
    /// Returns the writes that migrate one row. They must not add keys to `table`, or the pass could
    /// encounter its own output.
    pub writes_for: RewriteRow,
}

/// A function that returns the writes that migrate one row. See [`TableRewrite::writes_for`].
pub type RewriteRow = fn(&Key, &[u8]) -> Result<Vec<RowWrite>, CorruptRowError>;

/// The store layouts (schema versions) that a release can open.
#[derive(Clone, Copy, Debug)]
pub struct StoreLayouts {
    /// The oldest supported layout version. An older store cannot be migrated, and is rejected with the code
    /// `pre-reset`.
    pub baseline: u32,
    /// One migration for each later layout, in order.
    pub migrations: &'static [Migration],
}

impl StoreLayouts {
    /// The layouts that this release supports. To add one, append its migration and run
    /// `tests/fixtures/record_store.mjs`.
    pub const RELEASED: StoreLayouts = StoreLayouts {
        baseline: 9,
        migrations: &[],
    };

    /// Returns the latest layout version, which new and fully migrated stores use.
    pub const fn current(self) -> u32 {
        self.baseline + self.migrations.len() as u32
    }

    /// Returns the tables that exist in layout version `layout`.
    pub fn tables(self, layout: u32) -> impl Iterator<Item = Table> {
        let is_later = move |table: &Table| {
            self.pending_migrations(layout)
                .any(|(_, due)| due.added.contains(table))
        };
        Table::ALL.into_iter().filter(move |table| !is_later(table))
    }

    /// Returns the migrations that a store with layout `from` needs, each with the layout that it starts
    /// from.
    fn pending_migrations(self, from: u32) -> impl Iterator<Item = (u32, &'static Migration)> {
        let all = (self.baseline..).zip(self.migrations);
        all.filter(move |(layout, _)| *layout >= from)
    }

    /// Returns the first row rewrite that a store with layout `from` needs, and the layout that it starts
    /// from.
    fn first_rewrite(self, from: u32) -> Option<(u32, TableRewrite)> {
        self.pending_migrations(from)
            .find_map(|(layout, migration)| Some((layout, migration.rewrite?)))
    }

    fn first_cursor(self, from: u32) -> Option<MigrationCursor> {
        let after = Key::default();
        self.first_rewrite(from)
            .map(|(layout, _)| MigrationCursor { layout, after })
    }
}

/// The progress of an unfinished migration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MigrationCursor {
    /// The layout that the current rewrite migrates from.
    pub layout: u32,
    /// The key of the last row rewritten, or an empty key before the first.
    pub after: Key,
}

/// The error returned when a migration fails on a corrupt row.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the migration from layout {from} to {to} failed: {source}", to = from + 1)]
pub struct MigrationError {
    /// The layout that the failed migration starts from.
    pub from: u32,
    /// The row that caused the failure.
    pub source: CorruptRowError,
}

/// Migrates one store to the current layout, a page of rows at a time.
#[derive(Clone, Debug)]
pub struct MigrationRun {
    layouts: StoreLayouts,
    schema: SchemaRow,
}

impl MigrationRun {
    /// Starts a migration from a store's schema row, or resumes at the row's cursor, which an earlier release
    /// may have left.
    pub fn new(layouts: StoreLayouts, stored: SchemaRow) -> Self {
        let (migrated_from, cursor) = match stored.cursor {
            Some(cursor) => (stored.migrated_from, Some(cursor)),
            None => (Some(stored.version), layouts.first_cursor(stored.version)),
        };
        let schema = SchemaRow {
            migrated_from,
            cursor,
            ..SchemaRow::for_new_store(layouts, &stored.store_id)
        };
        MigrationRun { layouts, schema }
    }

    /// Returns the schema row write to commit together with the new tables, before the first page is
    /// rewritten.
    pub fn initial_schema_write(&self) -> RowWrite {
        self.schema.put()
    }

    /// Returns the table to read next and the key to read after, or `None` once the migration is complete.
    pub fn next_page(&self) -> Option<(Table, Key)> {
        let cursor = self.schema.cursor.as_ref()?;
        let (_, rewrite) = self.layouts.first_rewrite(cursor.layout)?;
        Some((rewrite.table, cursor.after.clone()))
    }

    /// Returns the writes that migrate the page requested by [`next_page`](Self::next_page) and advance the
    /// cursor. Commit them in one transaction.
    ///
    /// # Errors
    /// [`MigrationError`] identifies the first row that cannot be read.
    pub fn rewrite(&mut self, page: TablePage) -> Result<Vec<RowWrite>, MigrationError> {
        let cursor = self.schema.cursor.as_ref();
        let Some((layout, rewrite)) = cursor.and_then(|cursor| self.layouts.first_rewrite(cursor.layout))
        else {
            return Ok(Vec::new());
        };
        let mut writes = Vec::new();
        for (key, bytes) in &page.rows {
            let more = (rewrite.writes_for)(key, bytes);
            writes.extend(more.map_err(|source| MigrationError { from: layout, source })?);
        }
        self.schema.cursor = match page.next {
            Some(after) => Some(MigrationCursor { layout, after }),
            None => self.layouts.first_cursor(layout + 1),
        };
        writes.push(self.schema.put());
        Ok(writes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Snapshot;
    use crate::test_support::migrate_one_row;

    /// A migration that appends an `x` to each row, and fails on a row that already has two.
    const APPEND: Migration = Migration {
        added: &[],
        rewrite: Some(TableRewrite {
            table: Table::Anchors,
            writes_for: |key, old| {
                let table = Table::Anchors;
                let key = key.clone();
                if old == b"xx" {
                    return Err(CorruptRowError::at(table, &key, "full"));
                }
                let bytes = [old, b"x"].concat();
                Ok(vec![RowWrite::Put { table, key, bytes }])
            },
        }),
    };

    const ADD_NOTICES: Migration = Migration {
        added: &[Table::Notices],
        rewrite: None,
    };

    fn release(migrations: &'static [Migration]) -> StoreLayouts {
        StoreLayouts {
            baseline: 7,
            migrations,
        }
    }

    /// Creates a store with layout `version` and three empty rows.
    fn store(version: u32) -> Snapshot {
        let schema = SchemaRow {
            version,
            ..SchemaRow::for_new_store(release(&[]), "id")
        };
        let mut rows = Snapshot::new();
        rows.apply(&[schema.put()]);
        for number in 0..3_u64 {
            rows.insert(Table::Anchors, Key::single("a").with(number), Vec::new());
        }
        rows
    }

    fn schema_of(rows: &Snapshot) -> SchemaRow {
        rows.require_row(&SchemaRow::singleton_key()).unwrap()
    }

    fn texts(rows: &Snapshot) -> Vec<&[u8]> {
        let all = rows.keys(Table::Anchors);
        all.filter_map(|key| rows.bytes(Table::Anchors, key)).collect()
    }

    fn finish(layouts: StoreLayouts, rows: &mut Snapshot) -> Result<(), MigrationError> {
        while migrate_one_row(layouts, rows)? {}
        Ok(())
    }

    // CONV-G14
    #[test]
    fn each_pending_migration_rewrites_each_row_once_despite_a_crash_after_every_page() {
        for (from, expected) in [(7, "xx"), (8, "x"), (9, "x")] {
            let mut rows = store(from);
            finish(release(&[APPEND, ADD_NOTICES, APPEND]), &mut rows).unwrap();
            assert_eq!(texts(&rows), [expected.as_bytes(); 3]);
            let schema = schema_of(&rows);
            assert_eq!((schema.version, schema.migrated_from), (10, Some(from)));
            assert_eq!((schema.store_id.as_str(), schema.cursor), ("id", None));
        }
    }

    #[test]
    fn a_later_release_completes_a_migration_started_by_an_earlier_release() {
        let mut rows = store(7);
        assert_eq!(migrate_one_row(release(&[APPEND]), &mut rows), Ok(true));
        assert_eq!(texts(&rows), [&b"x"[..], b"", b""]);
        finish(release(&[APPEND, APPEND]), &mut rows).unwrap();
        assert_eq!(texts(&rows), [b"xx"; 3]);
        assert_eq!(schema_of(&rows).migrated_from, Some(7));
    }

    #[test]
    fn a_migration_that_only_adds_a_table_reads_no_rows() {
        let layouts = release(&[ADD_NOTICES]);
        assert_eq!(MigrationRun::new(layouts, schema_of(&store(7))).next_page(), None);
        let has_notices = |layout| layouts.tables(layout).any(|table| table == Table::Notices);
        assert_eq!([7, 8].map(has_notices), [false, true]);
    }

    // CONV-G14
    #[test]
    fn a_migration_error_reports_the_layout_version_and_the_row_key() {
        let failed = finish(release(&[APPEND, APPEND, APPEND]), &mut store(7)).unwrap_err();
        assert_eq!((failed.from, failed.source.key.as_str()), (9, "a/0"));
    }
}
