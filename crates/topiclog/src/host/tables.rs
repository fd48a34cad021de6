//! Reads an object's schema from SQLite, so that a backup includes every table unless it is named here.

use conclave_sql::{Sql, SqlError};
use sha2::{Digest as _, Sha256};

/// Selects the program's schema. The other names belong to SQLite, the runtime and the host.
const OF_PROGRAM: &str = "name NOT GLOB 'sqlite_*' AND name NOT GLOB '_*' AND name NOT GLOB 'maintenance*'";

/// The tables that count what callers have done. Their rows show addresses, and who writes where. So a backup has these
/// tables without rows, and a restore gives every caller a full budget.
const OF_CALLERS: [&str; 4] = [
    "registration_rate",
    "ticket",
    "usage",
    conclave_push::dispatcher::SALT_TABLE,
];

pub(super) struct Table {
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
    /// How many of the first columns form the primary key.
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

    /// An expression for the size of a row, with each column's name after `prefix`. It loads no large value.
    pub(super) fn row_bytes(&self, prefix: &str) -> String {
        let length = |column: &Column| format!("coalesce(length({prefix}{}), 0)", quote(&column.name));
        self.columns.iter().map(length).collect::<Vec<_>>().join(" + ")
    }
}

/// The names of the program's tables, in order.
fn names(sql: &impl Sql) -> Result<Vec<String>, SqlError> {
    texts(
        sql,
        &format!("SELECT name FROM sqlite_master WHERE type = 'table' AND {OF_PROGRAM} ORDER BY name"),
    )
}

/// Drops the program's tables. Call it in a transaction.
pub(super) fn drop_all(sql: &impl Sql) -> Result<(), SqlError> {
    let drop = |name: &String| sql.execute(&format!("DROP TABLE {}", quote(name)), &[]);
    names(sql)?.iter().try_for_each(drop)
}

/// The names of the tables whose rows a backup contains, in order.
pub(super) fn copied(sql: &impl Sql) -> Result<Vec<String>, SqlError> {
    let mut names = names(sql)?;
    names.retain(|name| !OF_CALLERS.contains(&name.as_str()));
    Ok(names)
}

/// The statements that create the program's schema entries of one `kind`: `table`, `index` or `trigger`.
pub(super) fn statements(sql: &impl Sql, kind: &str) -> Result<Vec<String>, SqlError> {
    texts(
        sql,
        &format!("SELECT sql FROM sqlite_master WHERE type = '{kind}' AND {OF_PROGRAM} ORDER BY name"),
    )
}

/// A value that changes with every change of the program's schema.
pub(super) fn schema_hash(sql: &impl Sql) -> Result<String, SqlError> {
    let all = texts(
        sql,
        &format!("SELECT sql FROM sqlite_master WHERE {OF_PROGRAM} ORDER BY name"),
    )?;
    Ok(hex::encode(Sha256::digest(all.join(";"))))
}

/// Runs a statement that returns one column of text.
pub(super) fn texts(sql: &impl Sql, statement: &str) -> Result<Vec<String>, SqlError> {
    let rows = sql.query(statement, &[])?;
    rows.iter().map(|row| row.text(0).map(str::to_owned)).collect()
}

/// Quotes a name for use in a statement.
pub(super) fn quote(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Writes each column's name after `prefix`, separated by commas.
pub(super) fn list(prefix: &str, columns: &[Column]) -> String {
    let names = columns
        .iter()
        .map(|column| format!("{prefix}{}", quote(&column.name)));
    names.collect::<Vec<_>>().join(", ")
}

/// `count` numbered parameters, separated by commas.
pub(super) fn parameters(count: usize) -> String {
    (1..=count)
        .map(|number| format!("?{number}"))
        .collect::<Vec<_>>()
        .join(", ")
}
