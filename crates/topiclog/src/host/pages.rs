//! Reads a snapshot as pages of limited size, and writes such pages into a database.

use conclave_proto::conclave::internal::v1::{
    BackupCursor, BackupPage, SqlValue, backup_page::Rows, sql_value::Kind,
};
use conclave_sql::{Row, Sql, SqlError, Value};

use super::{
    snapshot,
    tables::{self, Table, list, quote},
};

/// A page ends with the row that makes its values reach this size, in bytes.
const PAGE_BYTES: u64 = 1 << 20;
/// The most rows in a page. Limits how long a page keeps the object from serving calls.
const PAGE_ROWS: usize = 1_000;

/// Reads the page at `cursor`, and moves the cursor to the next page.
pub(super) fn read(sql: &impl Sql, cursor: &mut BackupCursor) -> Result<BackupPage, SqlError> {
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
    let mut room = Room {
        rows: PAGE_ROWS,
        bytes: PAGE_BYTES,
    };
    for name in tables::copied(sql)?.into_iter().skip(cursor.table as usize) {
        let table = Table::describe(sql, name)?;
        let rows = read_rows(sql, &table, &from_wire(&cursor.after)?, &mut room)?;
        let values: Vec<SqlValue> = rows.into_iter().flat_map(Row::into_values).map(to_wire).collect();
        if let Some(last) = values.rchunks(table.columns.len()).next() {
            cursor.after = last[..table.key().len()].to_vec();
            let columns = table.columns.into_iter().map(|column| column.name).collect();
            page.rows.push(Rows {
                table: table.name,
                columns,
                values,
            });
        }
        if room.rows == 0 || room.bytes == 0 {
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
struct Room {
    rows: usize,
    bytes: u64,
}

/// Reads the rows that fit. Their lengths are read first, which loads no large value.
fn read_rows(sql: &impl Sql, table: &Table, after: &[Value], room: &mut Room) -> Result<Vec<Row>, SqlError> {
    let select = |expressions: &str, limit| {
        sql.query(
            &snapshot::select(table, expressions, !after.is_empty(), limit),
            after,
        )
    };
    let lengths = table
        .columns
        .iter()
        .map(|column| format!("coalesce(length({}), 0)", quote(&column.name)));
    let key_and_length = format!(
        "{}, {}",
        list("", table.key()),
        lengths.collect::<Vec<_>>().join(" + ")
    );
    let mut count = 0;
    for row in select(&key_and_length, room.rows)? {
        count += 1;
        room.bytes = room.bytes.saturating_sub(row.unsigned(table.key().len())?);
        if room.bytes == 0 {
            break;
        }
    }
    room.rows -= count;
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
    for Rows {
        table,
        columns,
        values,
    } in &page.rows
    {
        let names: Vec<String> = columns.iter().map(|name| quote(name)).collect();
        let insert = format!(
            "INSERT INTO {} ({}) VALUES ({})",
            quote(table),
            names.join(", "),
            tables::parameters(names.len())
        );
        for row in values.chunks(names.len().max(1)) {
            sql.execute(&insert, &from_wire(row)?)?;
        }
    }
    run(&page.triggers)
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
