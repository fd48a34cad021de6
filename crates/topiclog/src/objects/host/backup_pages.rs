//! Reads a snapshot as pages of limited size, and writes such pages into a database.

use conclave_proto::conclave::internal::v1::{
    BackupCursor, BackupPage, SqlValue, backup_page::Rows, sql_value::Kind,
};
use conclave_sql::{Row, Sql, SqlError, Value};

use super::{
    schema_introspection::{self, Column, Table, column_list, quote},
    snapshot,
};

/// The target size of a page's values, in bytes. The row that reaches this size is the last in the page.
const PAGE_BYTES: u64 = 1 << 20;

/// Reads the page at `cursor` from the snapshot of the tables `names`, and moves the cursor to the next page.
pub(super) fn read(
    sql: &impl Sql,
    names: Vec<String>,
    cursor: &mut BackupCursor,
    mut capacity: PageCapacity,
) -> Result<BackupPage, SqlError> {
    let mut page = BackupPage {
        number: cursor.page,
        ..BackupPage::default()
    };
    if page.number == 0 {
        page.tables = [
            schema_introspection::create_statements(sql, "table")?,
            schema_introspection::create_statements(sql, "index")?,
        ]
        .concat();
    }
    cursor.page = cursor.page.saturating_add(1);
    for name in names.into_iter().skip(cursor.table as usize) {
        let table = Table::describe(sql, name)?;
        let rows = read_rows(sql, &table, &from_wire(&cursor.after)?, &mut capacity)?;
        if let Some(rows) = to_rows(&table, &table.columns, rows) {
            let last = &rows.values[rows.values.len() - table.columns.len()..];
            cursor.after = last[..table.key().len()].to_vec();
            page.rows.push(rows);
        }
        if capacity.is_full() {
            return Ok(page);
        }
        cursor.table += 1;
        cursor.after.clear();
    }
    page.is_last = true;
    page.triggers = schema_introspection::create_statements(sql, "trigger")?;
    Ok(page)
}

/// The remaining capacity of a page, in rows and bytes.
#[derive(Clone, Copy)]
pub(super) struct PageCapacity {
    rows: u32,
    bytes: u64,
}

impl PageCapacity {
    /// Returns the capacity of an empty page that holds up to `rows` rows.
    pub(super) const fn new(rows: u32) -> Self {
        Self {
            rows,
            bytes: PAGE_BYTES,
        }
    }

    /// Returns the maximum number of rows that may still fit in the page.
    pub(super) const fn rows(self) -> u32 {
        if self.bytes == 0 { 0 } else { self.rows }
    }

    pub(super) const fn is_full(self) -> bool {
        self.rows() == 0
    }

    /// Reserves space for as many of `rows` as fit, and returns how many did. `column` is the index of the
    /// column that holds each row's size in bytes.
    pub(super) fn reserve(&mut self, rows: &[Row], column: usize) -> Result<u32, SqlError> {
        let before = self.rows;
        for row in rows {
            if self.is_full() {
                break;
            }
            self.rows -= 1;
            self.bytes = self.bytes.saturating_sub(row.unsigned(column)?);
        }
        Ok(before - self.rows)
    }
}

/// Reads as many snapshot rows after the key `after` as fit in `capacity`. Queries the row sizes first, to
/// avoid loading large values that would not fit.
fn read_rows(
    sql: &impl Sql,
    table: &Table,
    after: &[Value],
    capacity: &mut PageCapacity,
) -> Result<Vec<Row>, SqlError> {
    let select = |expressions: &str, limit| {
        sql.query(
            &snapshot::select_query(table, expressions, !after.is_empty(), limit),
            after,
        )
    };
    let key_and_length = format!(
        "{}, {}",
        column_list("", table.key()),
        table.row_size_expression("")
    );
    let count = capacity.reserve(&select(&key_and_length, capacity.rows())?, table.key().len())?;
    select(&column_list("", &table.columns), count)
}

/// Writes a backup page to the database. Writing the first page drops all existing tables, except those of
/// SQLite, the runtime and the host. Must be called in a transaction.
pub(super) fn write(sql: &impl Sql, page: &BackupPage) -> Result<(), SqlError> {
    if page.number == 0 {
        schema_introspection::drop_all(sql)?;
    }
    let run = |statements: &[String]| {
        statements
            .iter()
            .try_for_each(|statement| sql.execute(statement, &[]))
    };
    run(&page.tables)?;
    // Replace on conflict: a deleted envelope can be republished under a new id, and the new row can arrive
    // before the old row's deletion.
    for_each_row(sql, &page.rows, |table, columns, values| {
        format!("INSERT OR REPLACE INTO {table} ({columns}) VALUES ({values})")
    })?;
    run(&page.triggers)
}

/// Deletes the rows with the given keys, if they exist.
pub(super) fn delete(sql: &impl Sql, keys: &[Rows]) -> Result<(), SqlError> {
    for_each_row(sql, keys, |table, columns, values| {
        format!("DELETE FROM {table} WHERE ({columns}) = ({values})")
    })
}

/// Executes an SQL statement for each row in `all`. `statement` builds the SQL from the table name, the
/// column list and the placeholders for the values.
fn for_each_row(
    sql: &impl Sql,
    all: &[Rows],
    statement: fn(&str, &str, &str) -> String,
) -> Result<(), SqlError> {
    for rows in all {
        let names: Vec<String> = rows.columns.iter().map(|name| quote(name)).collect();
        let statement = statement(
            &quote(&rows.table),
            &names.join(", "),
            &schema_introspection::placeholders(names.len()),
        );
        for row in rows.values.chunks(names.len().max(1)) {
            sql.execute(&statement, &from_wire(row)?)?;
        }
    }
    Ok(())
}

/// Converts `rows`, whose values correspond to `columns`, to the wire format of a page. Returns `None` if
/// `rows` is empty.
pub(super) fn to_rows(table: &Table, columns: &[Column], rows: Vec<Row>) -> Option<Rows> {
    (!rows.is_empty()).then(|| Rows {
        table: table.name.clone(),
        columns: columns.iter().map(|column| column.name.clone()).collect(),
        values: rows.into_iter().flat_map(Row::into_values).map(to_wire).collect(),
    })
}

fn to_wire(value: Value) -> SqlValue {
    let kind = match value {
        Value::Null => None,
        Value::Integer(number) => Some(Kind::Integer(number.get())),
        Value::Text(text) => Some(Kind::Text(text)),
        Value::Blob(bytes) => Some(Kind::Blob(bytes)),
    };
    SqlValue { kind }
}

fn from_wire(values: &[SqlValue]) -> Result<Vec<Value>, SqlError> {
    let values = values.iter().map(|value| match value.kind.clone() {
        None => Ok(Value::Null),
        Some(Kind::Integer(number)) => Value::integer(number),
        Some(Kind::Text(text)) => Ok(Value::Text(text)),
        Some(Kind::Blob(bytes)) => Ok(Value::Blob(bytes)),
    });
    values.collect()
}
