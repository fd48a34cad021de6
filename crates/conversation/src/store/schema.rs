//! The schema row, which records the store's layout version and id.

use conclave_crypto::canonical_json;
use serde::{Deserialize, Serialize};

use super::migration::{MigrationCursor, StoreLayouts};
use super::{Key, Row, Table};

/// The single row of `schema_meta`, which records the store's layout version and id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SchemaRow {
    /// Always 1.
    pub singleton: u64,
    /// The store's layout version.
    pub version: u32,
    /// The oldest layout version that the release which wrote this row could migrate from.
    pub baseline: u32,
    /// A random id, created with the store and also saved next to the agent's key. The key must not be used
    /// to sign unless the two copies of the id match.
    pub store_id: String,
    /// The layout that the store was migrated from, if any.
    pub migrated_from: Option<u32>,
    /// The position of an unfinished migration, or `None` if no rows are left to rewrite.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<MigrationCursor>,
}
row!(SchemaRow, SchemaMeta, |_row| SchemaRow::singleton_key());

impl SchemaRow {
    /// Returns the key of the schema row.
    pub fn singleton_key() -> Key {
        Key::new([1_u64])
    }

    /// Builds the row for a new store.
    pub fn for_new_store(layouts: StoreLayouts, store_id: &str) -> Self {
        SchemaRow {
            singleton: 1,
            version: layouts.current(),
            baseline: layouts.baseline,
            store_id: store_id.to_owned(),
            migrated_from: None,
            cursor: None,
        }
    }
}

/// The subset of the schema row that is the same in every release: its version.
#[derive(Deserialize)]
struct SchemaVersionRow {
    version: u32,
}

/// Reads the version from a schema row of any release. Returns `None` if the bytes are not a schema row.
pub(crate) fn declared_version(row: &[u8]) -> Option<u32> {
    canonical_json::parse_lenient_object::<SchemaVersionRow>(row)
        .ok()
        .map(|row| row.version)
}
