//! Reads the shadow tables of a [snapshot](super::super::snapshot) as a change log, one page at a time. Start
//! at `ChangeLog::next_unacknowledged_page`.
//!
//! A shadow table contains one entry, called a *mark*, for each changed key. A page *claims* a batch of marks
//! by setting their `_existed` to 2. The triggers ignore claimed marks, so a later change to the same key
//! creates a new mark. A resent page therefore has the same keys, and whichever copy of it arrives, any row
//! that has changed since still has a mark.
//!
//! Claiming marks destroys the snapshot, so read the whole snapshot first.

use conclave_proto::conclave::internal::v1::backup_page::Rows;
use conclave_sql::{Sql, SqlError};

use crate::objects::host::{
    backup_pages::{self, PageCapacity},
    schema_introspection::{Table, column_list, quote},
    snapshot::shadow_table_name,
};

/// One page of the change log.
#[derive(Default)]
pub(super) struct ChangePage {
    /// The current values of the changed rows.
    pub(super) rows: Vec<Rows>,
    /// The keys of deleted rows.
    pub(super) deleted: Vec<Rows>,
    /// The total number of changed rows and deleted keys in the page.
    pub(super) count: u64,
}

/// The log of changes made to a set of tables since their snapshot was taken.
pub(super) struct ChangeLog<'a, S> {
    sql: &'a S,
    tables: Vec<Table>,
    page_capacity: PageCapacity,
}

impl<'a, S: Sql> ChangeLog<'a, S> {
    pub(super) fn open(
        sql: &'a S,
        names: Vec<String>,
        page_capacity: PageCapacity,
    ) -> Result<Self, SqlError> {
        let tables = names.into_iter().map(|name| Table::describe(sql, name));
        Ok(Self {
            sql,
            tables: tables.collect::<Result<_, _>>()?,
            page_capacity,
        })
    }

    /// Returns the current page of changes: those whose marks (log entries) are claimed but not yet
    /// acknowledged. If there are none, claims the next batch first. An empty page means that the log is
    /// exhausted.
    pub(super) fn next_unacknowledged_page(&self) -> Result<ChangePage, SqlError> {
        if self.count_entries("_existed = 2")? == 0 {
            self.claim_page()?;
        }
        let mut changes = ChangePage::default();
        for table in &self.tables {
            let name = quote(&table.name);
            let shadow = shadow_table_name(table);
            let columns = column_list("live.", &table.columns);
            let key = column_list("mark.", table.key());
            let same_key = same_key_condition(table);
            let present = format!(
                "SELECT {columns} FROM {shadow} AS mark CROSS JOIN {name} AS live ON {same_key} WHERE _existed = 2"
            );
            let deleted = format!(
                "SELECT {key} FROM {shadow} AS mark \
                 WHERE _existed = 2 AND NOT EXISTS (SELECT 1 FROM {name} AS live WHERE {same_key})"
            );
            let present = self.sql.query(&present, &[])?;
            let deleted = self.sql.query(&deleted, &[])?;
            changes.count += (present.len() + deleted.len()) as u64;
            changes
                .rows
                .extend(backup_pages::to_rows(table, &table.columns, present));
            changes
                .deleted
                .extend(backup_pages::to_rows(table, table.key(), deleted));
        }
        Ok(changes)
    }

    /// Removes the current page's entries from the log, once the page has been delivered. Must be called in a
    /// transaction.
    pub(super) fn acknowledge(&self) -> Result<(), SqlError> {
        self.tables.iter().try_for_each(|table| {
            let statement = format!("DELETE FROM {} WHERE _existed = 2", shadow_table_name(table));
            self.sql.execute(&statement, &[])
        })
    }

    /// Returns whether the log entries that no page has claimed yet fit in one page with space to spare.
    /// Reads at most one page's worth of them.
    pub(super) fn fits_one_page(&self) -> Result<bool, SqlError> {
        let mut capacity = self.page_capacity;
        for table in &self.tables {
            self.reserve_entries(table, &mut capacity)?;
        }
        Ok(!capacity.is_full())
    }

    /// Counts the log entries that no page has claimed yet. This scans all of them.
    pub(super) fn count_unclaimed(&self) -> Result<u64, SqlError> {
        self.count_entries("_existed < 2")
    }

    fn count_entries(&self, condition: &str) -> Result<u64, SqlError> {
        let counts = self.tables.iter().map(|table| {
            let statement = format!(
                "SELECT count(*) FROM {} WHERE {condition}",
                shadow_table_name(table)
            );
            let rows = self.sql.query(&statement, &[])?;
            rows.first().map_or(Ok(0), |row| row.unsigned(0))
        });
        counts.sum()
    }

    fn claim_page(&self) -> Result<(), SqlError> {
        let mut capacity = self.page_capacity;
        self.sql.transaction(|| {
            for table in &self.tables {
                let shadow = shadow_table_name(table);
                let key = column_list("", table.key());
                let statement = format!(
                    "UPDATE {shadow} SET _existed = 2 WHERE (_existed, {key}) IN \
                     (SELECT _existed, {key} FROM {shadow} WHERE _existed < 2 ORDER BY _existed, {key} LIMIT ?)"
                );
                self.sql.execute(&statement, &[self.reserve_entries(table, &mut capacity)?.into()])?;
            }
            Ok(())
        })
    }

    /// Returns how many of the table's unclaimed log entries fit in `capacity`, and deducts them from it. The
    /// old row stored in an entry also counts, because claiming the entry rewrites it.
    fn reserve_entries(&self, table: &Table, capacity: &mut PageCapacity) -> Result<u32, SqlError> {
        let statement = format!(
            "SELECT max({old}, {new}) FROM {shadow} AS mark LEFT JOIN {name} AS live ON {same_key} \
             WHERE _existed < 2 ORDER BY _existed, {key} LIMIT ?",
            old = table.row_size_expression("mark."),
            new = table.row_size_expression("live."),
            shadow = shadow_table_name(table),
            name = quote(&table.name),
            same_key = same_key_condition(table),
            key = column_list("mark.", table.key()),
        );
        capacity.reserve(&self.sql.query(&statement, &[capacity.rows().into()])?, 0)
    }
}

fn same_key_condition(table: &Table) -> String {
    format!(
        "({}) = ({})",
        column_list("live.", table.key()),
        column_list("mark.", table.key())
    )
}
