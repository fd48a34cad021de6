//! The reads and writes within a transaction, and their conversion to the forms declared in
//! `ts/hosts/host.ts`.

use conclave_conversation::store::Key;
use js_sys::{Array, Uint8Array};
use wasm_bindgen::{JsCast as _, JsValue};

use super::failure::StoreFailure;
use super::keys;

/// The maximum number of rows per page: few enough to read without a noticeable pause.
pub(super) const PAGE_ROWS: u32 = 512;

/// A single read within a transaction. The first field of each variant is the table name.
pub(super) enum RowLookup {
    /// The row at this key.
    Row(&'static str, Key),
    /// Every row whose key starts with this prefix. The empty key matches all rows.
    Prefix(&'static str, Key),
    /// Up to this many rows following a key, or from the start of the table if the key is `None`.
    Page(&'static str, Option<Key>, u32),
}

/// A single write within a transaction. The first field of each variant is the table name.
pub(super) enum RowChange {
    /// Store the bytes at the key.
    Put(&'static str, Key, Vec<u8>),
    /// Remove the row at the key.
    Delete(&'static str, Key),
    /// Remove every row of the table.
    Clear(&'static str),
}

/// The key-value pairs returned by one lookup.
pub(super) type Rows = Vec<(Key, Vec<u8>)>;

impl RowLookup {
    pub(super) fn to_js(&self) -> Array {
        let (table, kind, key, limit) = match self {
            RowLookup::Row(table, key) => (*table, "at", Some(key), 1),
            RowLookup::Prefix(table, prefix) => (*table, "below", Some(prefix), u32::MAX),
            RowLookup::Page(table, None, limit) => (*table, "below", None, *limit),
            RowLookup::Page(table, Some(key), limit) => (*table, "after", Some(key), *limit),
        };
        let key = key.map_or_else(Array::new, keys::to_js);
        Array::of4(&table.into(), &kind.into(), &key, &limit.into())
    }
}

impl RowChange {
    pub(super) fn into_js(self) -> Array {
        match self {
            RowChange::Put(table, key, bytes) => Array::of3(
                &table.into(),
                &keys::to_js(&key),
                &Uint8Array::from(bytes.as_slice()),
            ),
            RowChange::Delete(table, key) => Array::of2(&table.into(), &keys::to_js(&key)),
            RowChange::Clear(table) => Array::of1(&table.into()),
        }
    }
}

/// Parses the rows that JavaScript returned for one lookup.
pub(super) fn rows_from_js(rows: JsValue) -> Result<Rows, StoreFailure> {
    let parse = |row: JsValue| {
        let row: Array = row.unchecked_into();
        Ok((keys::from_js(&row.get(0))?, keys::bytes_from_js(&row.get(1))?))
    };
    rows.unchecked_into::<Array>().iter().map(parse).collect()
}
