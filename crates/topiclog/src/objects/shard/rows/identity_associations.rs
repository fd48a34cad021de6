//! The index from identifiers to inboxes (API-270). It has one row for each inbox that ever added an
//! identifier, with the latest state of that association.
//!
//! Only an inbox's own identity updates change its rows, and their sequence ids ascend. A write takes effect
//! only if its id is higher than the row's, so a publish that is applied late cannot undo a newer change.

use conclave_proto::conclave::internal::v1::Association;
use conclave_sql::{Sql, SqlError, Value};

pub(crate) const TABLE: &str = "CREATE TABLE association (
    key BLOB NOT NULL,
    inbox BLOB NOT NULL,
    seq INTEGER NOT NULL,
    is_live INTEGER NOT NULL,
    PRIMARY KEY (key, inbox)
) WITHOUT ROWID";

/// A partial index that makes finding an identifier's latest live association fast, however many inboxes have
/// had that identifier.
pub(crate) const LIVE_INDEX: &str =
    "CREATE INDEX association_live ON association (key, seq) WHERE is_live = 1";

const WRITE: &str = "INSERT INTO association (key, inbox, seq, is_live) VALUES (?1, ?2, ?3, ?4) \
     ON CONFLICT (key, inbox) DO UPDATE SET seq = ?3, is_live = ?4 WHERE seq < ?3";

/// For each key in a list, selects the inbox with the latest live association, or an empty value.
pub(crate) const LATEST: &str = "SELECT asked.key, \
     coalesce((SELECT inbox FROM association WHERE association.key = unhex(asked.value) AND is_live = 1 \
      ORDER BY seq DESC LIMIT 1), x'') \
     FROM json_each(?1) AS asked";

/// Stores an association change made by the identity update `sequence_id`. Does nothing if the id is 0, which
/// marks a duplicate update whose change is already stored.
pub(crate) fn write(sql: &impl Sql, association: &Association, sequence_id: u64) -> Result<(), SqlError> {
    if sequence_id == 0 {
        return Ok(());
    }
    sql.execute(
        WRITE,
        &[
            association.key.as_ref().into(),
            association.inbox.as_ref().into(),
            Value::integer(sequence_id)?,
            association.is_live.into(),
        ],
    )
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use conclave_sql::native::Database;

    use super::*;
    use crate::objects::shard::rows::json_parameters::topics_to_json;

    fn change(inbox: &'static [u8], is_live: bool) -> Association {
        Association {
            key: Bytes::from_static(b"key"),
            inbox: Bytes::from_static(inbox),
            is_live,
            envelope: 0,
        }
    }

    fn latest(database: &Database) -> Vec<u8> {
        let keys = topics_to_json(&[Bytes::from_static(b"key")]);
        let rows = database.query(LATEST, &[keys.into()]).expect("rows");
        rows[0].blob(1).expect("an inbox").to_vec()
    }

    fn table() -> Database {
        let database = Database::in_memory().expect("a database");
        for statement in [TABLE, LIVE_INDEX] {
            database.execute(statement, &[]).expect("a table");
        }
        database
    }

    // API-270
    #[test]
    fn association_changes_take_effect_in_sequence_id_order_regardless_of_write_order() {
        let changes = [
            (change(b"a", true), 1),
            (change(b"b", true), 2),
            (change(b"b", false), 3),
            (change(b"a", false), 4),
            (change(b"a", true), 5),
        ];
        for rotation in 0..changes.len() {
            let database = table();
            let mut order: Vec<_> = changes.iter().collect();
            order.rotate_left(rotation);
            for (association, id) in order {
                write(&database, association, *id).expect("written");
            }
            assert_eq!(latest(&database), b"a", "{rotation}");
            write(&database, &change(b"a", false), 6).expect("written");
            assert_eq!(latest(&database), b"");
        }
    }

    // API-222
    #[test]
    fn an_association_change_from_a_duplicate_update_is_skipped() {
        let database = table();
        write(&database, &change(b"a", true), 1).expect("written");
        write(&database, &change(b"a", false), 0).expect("skipped");
        assert_eq!(latest(&database), b"a");
    }

    #[test]
    fn the_query_for_the_latest_live_association_uses_the_index() {
        let database = table();
        let plan = database
            .query(&format!("EXPLAIN QUERY PLAN {LATEST}"), &["[]".into()])
            .expect("a plan");
        let uses = |row: &conclave_sql::Row| row.text(3).is_ok_and(|text| text.contains("association_live"));
        assert!(plan.iter().any(uses));
    }
}
