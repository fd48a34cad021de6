//! Reads a snapshot as pages of limited size, and writes such pages into a database.

use conclave_proto::conclave::internal::v1::{
    BackupCursor, BackupPage, SqlValue, backup_page::Rows, sql_value::Kind,
};
use conclave_sql::{Row, Sql, SqlError, Value};

use super::{
    snapshot,
    tables::{self, Column, Table, list, quote},
};

/// A page ends with the row that makes its values reach this size, in bytes.
const PAGE_BYTES: u64 = 1 << 20;
/// The most rows in a page. Limits how long a page keeps the object from serving calls.
pub(crate) const PAGE_ROWS: u32 = 1_000;

/// Reads the page at `cursor` from the snapshot of the tables `names`, and moves the cursor to the next page.
pub(super) fn read(
    sql: &impl Sql,
    names: Vec<String>,
    cursor: &mut BackupCursor,
    mut room: Room,
) -> Result<BackupPage, SqlError> {
    let mut page = BackupPage {
        number: cursor.page,
        ..BackupPage::default()
    };
    if page.number == 0 {
        page.tables = [
            tables::statements(sql, "table")?,
            tables::statements(sql, "index")?,
        ]
        .concat();
    }
    cursor.page = cursor.page.saturating_add(1);
    for name in names.into_iter().skip(cursor.table as usize) {
        let table = Table::describe(sql, name)?;
        let rows = read_rows(sql, &table, &from_wire(&cursor.after)?, &mut room)?;
        if let Some(rows) = to_rows(&table, &table.columns, rows) {
            let last = &rows.values[rows.values.len() - table.columns.len()..];
            cursor.after = last[..table.key().len()].to_vec();
            page.rows.push(rows);
        }
        if room.is_full() {
            return Ok(page);
        }
        cursor.table += 1;
        cursor.after.clear();
    }
    page.is_last = true;
    page.triggers = tables::statements(sql, "trigger")?;
    Ok(page)
}

/// The space that is left in a page.
#[derive(Clone, Copy)]
pub(super) struct Room {
    rows: u32,
    bytes: u64,
}

impl Room {
    /// An empty page for at most `rows` rows.
    pub(super) const fn new(rows: u32) -> Self {
        Self {
            rows,
            bytes: PAGE_BYTES,
        }
    }

    /// The most rows that may still fit.
    pub(super) const fn rows(self) -> u32 {
        if self.bytes == 0 { 0 } else { self.rows }
    }

    pub(super) const fn is_full(self) -> bool {
        self.rows() == 0
    }

    /// Takes space for as many of `rows` as fit, and returns their number. Each has its size in `column`, in bytes.
    pub(super) fn take(&mut self, rows: &[Row], column: usize) -> Result<u32, SqlError> {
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

/// Reads the rows that fit. Their lengths are read first, which loads no large value.
fn read_rows(sql: &impl Sql, table: &Table, after: &[Value], room: &mut Room) -> Result<Vec<Row>, SqlError> {
    let select = |expressions: &str, limit| {
        sql.query(
            &snapshot::select(table, expressions, !after.is_empty(), limit),
            after,
        )
    };
    let key_and_length = format!("{}, {}", list("", table.key()), table.row_bytes(""));
    let count = room.take(&select(&key_and_length, room.rows())?, table.key().len())?;
    select(&list("", &table.columns), count)
}

/// Writes a page. The first page drops all tables of the program. Call it in a transaction.
pub(super) fn write(sql: &impl Sql, page: &BackupPage) -> Result<(), SqlError> {
    if page.number == 0 {
        tables::drop_all(sql)?;
    }
    let run = |statements: &[String]| {
        statements
            .iter()
            .try_for_each(|statement| sql.execute(statement, &[]))
    };
    run(&page.tables)?;
    // A deleted envelope can return under a new id, and that row can arrive before the deletion of the old one.
    for_each_row(sql, &page.rows, |table, columns, values| {
        format!("INSERT OR REPLACE INTO {table} ({columns}) VALUES ({values})")
    })?;
    run(&page.triggers)
}

/// Deletes the rows that have these keys, if there are any.
pub(super) fn delete(sql: &impl Sql, keys: &[Rows]) -> Result<(), SqlError> {
    for_each_row(sql, keys, |table, columns, values| {
        format!("DELETE FROM {table} WHERE ({columns}) = ({values})")
    })
}

/// Runs a statement for each row. `statement` gets the table's name, the columns' names, and the parameters for the values.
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
            &tables::parameters(names.len()),
        );
        for row in rows.values.chunks(names.len().max(1)) {
            sql.execute(&statement, &from_wire(row)?)?;
        }
    }
    Ok(())
}

/// Converts `rows`, which have the values of `columns`, for a page. `None` if there are none.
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
