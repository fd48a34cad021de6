//! Reads an object's schema from SQLite, so that a backup automatically includes every table that is not
//! excluded here.

use conclave_sql::{Sql, SqlError};
use sha2::{Digest as _, Sha256};

/// An SQL condition on `sqlite_master` that matches the schema entries of the object's program (such as a
/// shard or the Registry). The excluded names belong to SQLite, the runtime and the host's backup, restore
/// and reshard code.
const PROGRAM_SCHEMA_FILTER: &str = "name NOT GLOB 'sqlite_*' AND name NOT GLOB '_*' \
     AND name NOT GLOB 'maintenance*' AND name NOT GLOB 'replaced_*'";

/// The tables that track callers' usage. Their rows reveal IP addresses and who writes where, so a backup
/// includes these tables without their rows, and a restore resets every caller's budget.
const USAGE_TABLES: [&str; 4] = [
    "registration_rate",
    "ticket",
    "usage",
    conclave_push::dispatcher::SALT_TABLE,
];

pub(super) struct Table {
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
    /// The number of leading entries in `columns` that form the primary key.
    key_length: usize,
}

pub(super) struct Column {
    pub(super) name: String,
    pub(super) declared_type: String,
}

impl Table {
    pub(super) fn describe(sql: &impl Sql, name: String) -> Result<Self, SqlError> {
        let statement = "SELECT name, type, pk FROM pragma_table_info(?) ORDER BY pk = 0, pk, cid";
        let column = |name: &str, declared_type: &str| Column {
            name: name.to_owned(),
            declared_type: declared_type.to_owned(),
        };
        let mut columns = Vec::new();
        let mut key_length = 0;
        for row in sql.query(statement, &[name.as_str().into()])? {
            columns.push(column(row.text(0)?, row.text(1)?));
            key_length += usize::from(row.unsigned(2)? > 0);
        }
        if key_length == 0 {
            columns.insert(0, column("rowid", "INTEGER"));
            key_length = 1;
        }
        Ok(Self {
            name,
            columns,
            key_length,
        })
    }

    pub(super) fn key(&self) -> &[Column] {
        &self.columns[..self.key_length]
    }

    /// Builds an SQL expression for the size of a row, with `prefix` before each column name. Evaluating it
    /// does not load large values.
    pub(super) fn row_size_expression(&self, prefix: &str) -> String {
        let length = |column: &Column| format!("coalesce(length({prefix}{}), 0)", quote(&column.name));
        self.columns.iter().map(length).collect::<Vec<_>>().join(" + ")
    }
}

/// Returns the sorted names of the object's tables, except those of SQLite, the runtime and the host.
fn names(sql: &impl Sql) -> Result<Vec<String>, SqlError> {
    query_strings(
        sql,
        &format!(
            "SELECT name FROM sqlite_master WHERE type = 'table' AND {PROGRAM_SCHEMA_FILTER} ORDER BY name"
        ),
    )
}

/// Drops all of the object's tables, except those of SQLite, the runtime and the host. Must be called in a
/// transaction.
pub(super) fn drop_all(sql: &impl Sql) -> Result<(), SqlError> {
    let drop = |name: &String| sql.execute(&format!("DROP TABLE {}", quote(name)), &[]);
    names(sql)?.iter().try_for_each(drop)
}

/// Renames the Registry's tables of erased data and of the sealing secret, if the object has them, so that
/// [`drop_all`] keeps them. The restored Registry merges them into its own. If an interrupted restore has
/// already set a table aside, the current one is only that restore's partial copy.
pub(super) fn set_aside_registry_tables(sql: &impl Sql) -> Result<(), SqlError> {
    for table in ["erased", "sealing_secret"] {
        let existing =
            format!("SELECT name FROM sqlite_master WHERE name IN ('{table}', 'replaced_{table}')");
        if query_strings(sql, &existing)? == [table] {
            sql.execute(&format!("ALTER TABLE {table} RENAME TO replaced_{table}"), &[])?;
        }
    }
    Ok(())
}

/// Returns the sorted names of the tables whose rows are included in a backup.
pub(super) fn backed_up_names(sql: &impl Sql) -> Result<Vec<String>, SqlError> {
    let mut names = names(sql)?;
    names.retain(|name| !USAGE_TABLES.contains(&name.as_str()));
    Ok(names)
}

/// Returns the `CREATE` statements for the program's schema entries of one `kind`: `table`, `index` or
/// `trigger`.
pub(super) fn create_statements(sql: &impl Sql, kind: &str) -> Result<Vec<String>, SqlError> {
    query_strings(
        sql,
        &format!(
            "SELECT sql FROM sqlite_master WHERE type = '{kind}' AND {PROGRAM_SCHEMA_FILTER} ORDER BY name"
        ),
    )
}

/// Returns a hash of the program's schema, for detecting schema changes.
pub(super) fn schema_hash(sql: &impl Sql) -> Result<String, SqlError> {
    let all = query_strings(
        sql,
        &format!("SELECT sql FROM sqlite_master WHERE {PROGRAM_SCHEMA_FILTER} ORDER BY name"),
    )?;
    Ok(hex::encode(Sha256::digest(all.join(";"))))
}

/// Runs a query that selects a single text column, and returns its values.
pub(super) fn query_strings(sql: &impl Sql, statement: &str) -> Result<Vec<String>, SqlError> {
    let rows = sql.query(statement, &[])?;
    rows.iter().map(|row| row.text(0).map(str::to_owned)).collect()
}

/// Quotes an identifier for use in an SQL statement.
pub(super) fn quote(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Returns a comma-separated list of the quoted column names, each preceded by `prefix`.
pub(super) fn column_list(prefix: &str, columns: &[Column]) -> String {
    let names = columns
        .iter()
        .map(|column| format!("{prefix}{}", quote(&column.name)));
    names.collect::<Vec<_>>().join(", ")
}

/// Returns a comma-separated list of `count` numbered SQL placeholders, such as `?1, ?2`.
pub(super) fn placeholders(count: usize) -> String {
    (1..=count)
        .map(|number| format!("?{number}"))
        .collect::<Vec<_>>()
        .join(", ")
}
