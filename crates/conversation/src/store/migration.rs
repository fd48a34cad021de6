//! The store layouts that a release can open, and the migrations between them.
//!
//! A migration is a pure function from the rows of one layout to the writes that produce the next layout. A store first
//! checks its outbox ([`admit_outbox`](crate::engine::admit_outbox)) and makes a backup. Then it commits all migrations in
//! one transaction, and verifies the result before anything is signed.
//!
//! To add a migration, write it in a file like `migration/v5_to_v6.rs` and append it to [`Layouts::RELEASED`].

use super::{Corruption, Row as _, SchemaRow, Snapshot, Write};

/// Returns the writes that turn one layout into the next. [`Layouts::migrate`] updates the schema row.
pub type Migration = fn(&Snapshot) -> Result<Vec<Write>, Corruption>;

/// The layouts that a release can open.
#[derive(Clone, Copy, Debug)]
pub struct Layouts {
    /// The oldest layout. An older store is refused as `pre-reset`.
    pub baseline: u32,
    /// One migration for each later layout, in order.
    pub migrations: &'static [Migration],
}

/// A migration failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the migration from layout {from} to {to} failed: {source}", to = from + 1)]
pub struct MigrationError {
    /// The layout that the failed migration starts from.
    pub from: u32,
    /// The row that caused the failure.
    pub source: Corruption,
}

impl Layouts {
    /// The layouts of this release. Layout 5 is the first that a release writes, so there is no migration yet.
    pub const RELEASED: Layouts = Layouts {
        baseline: 5,
        migrations: &[],
    };

    /// The layout of new and migrated stores.
    pub const fn current(self) -> u32 {
        self.baseline + self.migrations.len() as u32
    }

    /// Returns the writes that bring a store from layout `from` to the current one. Commit them together.
    ///
    /// # Errors
    /// [`MigrationError`] names the first row that cannot be read.
    pub fn migrate(self, rows: &Snapshot, from: u32) -> Result<Vec<Write>, MigrationError> {
        let old = schema_row(rows).map_err(|source| MigrationError { from, source })?;
        let mut rows = rows.clone();
        let mut writes = Vec::new();
        let due = (self.baseline..)
            .zip(self.migrations)
            .filter(|(layout, _)| *layout >= from);
        for (from, migration) in due {
            let more = migration(&rows).map_err(|source| MigrationError { from, source })?;
            rows.apply(&more);
            writes.extend(more);
        }
        let new = SchemaRow {
            migrated_from: Some(from),
            ..SchemaRow::fresh(self, &old.store_id)
        };
        writes.push(new.put());
        Ok(writes)
    }
}

fn schema_row(rows: &Snapshot) -> Result<SchemaRow, Corruption> {
    rows.required(&SchemaRow::singleton_key())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{Key, Table};

    /// Appends an `x` to one row, and fails when the row has two already.
    fn append(rows: &Snapshot) -> Result<Vec<Write>, Corruption> {
        let (table, key) = (Table::Anchors, Key::new(["a"]));
        let old = rows.bytes(table, &key).unwrap_or_default();
        if old == b"xx" {
            return Err(Corruption::at(table, &key, "full"));
        }
        let bytes = [old, b"x"].concat();
        Ok(vec![Write::Put { table, key, bytes }])
    }

    /// Migrates a store of layout `from` in a release whose baseline is 7.
    fn migrated(migrations: &'static [Migration], from: u32) -> Result<Snapshot, MigrationError> {
        let layouts = Layouts {
            baseline: 7,
            migrations,
        };
        let schema = SchemaRow {
            version: from,
            ..SchemaRow::fresh(layouts, "id")
        };
        let mut rows = Snapshot::new();
        rows.insert(Table::SchemaMeta, schema.key(), schema.encode());
        rows.apply(&layouts.migrate(&rows, from)?);
        Ok(rows)
    }

    // CONV-G14
    #[test]
    fn the_migrations_that_are_due_run_in_order_and_the_store_keeps_its_id() {
        for (from, expected) in [(7, "xx"), (8, "x")] {
            let rows = migrated(&[append, append], from).unwrap();
            assert_eq!(
                rows.bytes(Table::Anchors, &Key::new(["a"])),
                Some(expected.as_bytes())
            );
            let schema = schema_row(&rows).unwrap();
            assert_eq!((schema.version, schema.migrated_from), (9, Some(from)));
            assert_eq!(schema.store_id, "id");
        }
    }

    // CONV-G14
    #[test]
    fn a_failed_migration_names_its_layout_and_its_row() {
        let failed = migrated(&[append, append, append], 7).unwrap_err();
        assert_eq!((failed.from, failed.source.table), (9, Table::Anchors));
        let failed = Layouts::RELEASED.migrate(&Snapshot::new(), 4).unwrap_err();
        assert_eq!((failed.from, failed.source.table), (4, Table::SchemaMeta));
    }
}
