//! Decides which shard gets each row in a [reshard](crate::messages::reshard). Start at `split_backup_page`.

use std::collections::BTreeMap;

use conclave_proto::conclave::internal::v1::{BackupPage, SqlValue, backup_page::Rows, sql_value::Kind};
use conclave_push::event::PushEvent;
use conclave_sql::{Sql, SqlError};
use prost::Message as _;

use crate::messages::{reshard::Plan, routing::ShardRouting};

/// Where a table's rows go when a reshard splits a parent shard into child shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RowDestination {
    /// Each row goes to the shard that owns the topic or key in the named column, which is the first column
    /// of an index.
    ByKey(&'static str),
    /// Each row goes to the shard that owns the topic referenced by its `topic_id` column.
    ByTopicId,
    /// Each row goes to the shard that owns the topic of the push event in its `event` column.
    ByEvent,
    /// Every child shard receives a copy of each row.
    AllChildren,
    /// The rows concern only the parent shard and are not copied.
    Parent,
}

/// Every table of a shard, with the destination of its rows in a reshard.
pub(super) const DESTINATIONS: [(&str, RowDestination); 20] = [
    ("envelope", RowDestination::ByTopicId),
    ("topic", RowDestination::ByKey("topic")),
    ("claim", RowDestination::ByKey("key")),
    ("association", RowDestination::ByKey("key")),
    ("push_topic", RowDestination::ByKey("topic")),
    ("push_event", RowDestination::ByEvent),
    ("archive", RowDestination::AllChildren),
    ("segment", RowDestination::AllChildren),
    ("latest_time", RowDestination::AllChildren),
    ("migration", RowDestination::AllChildren),
    ("retention", RowDestination::AllChildren),
    ("deployment_record", RowDestination::Parent),
    ("sequencer", RowDestination::Parent),
    ("incarnation", RowDestination::Parent),
    ("loan", RowDestination::Parent),
    // Storage budgets are per shard, so a new shard starts with full budgets.
    ("usage", RowDestination::Parent),
    // Once in-flight publishes have drained, any rows in these tables are leftovers from aborted publishes.
    ("decision", RowDestination::Parent),
    ("prepared", RowDestination::Parent),
    ("prepared_association", RowDestination::Parent),
    ("prepared_claim", RowDestination::Parent),
];

/// A row's disk overhead beyond its values, in bytes. Most of it is an envelope's two index entries.
const ROW_OVERHEAD_BYTES: u64 = 60;

/// Returns the names of the tables whose rows are copied to child shards in a reshard.
pub(super) fn copied_tables() -> Vec<String> {
    let copied = DESTINATIONS
        .iter()
        .filter(|(_, destination)| *destination != RowDestination::Parent);
    copied.map(|(table, _)| (*table).to_owned()).collect()
}

/// Splits a backup page of the shard `parent` into one page per child shard. Each keeps the original's page
/// number and its `CREATE TABLE` and `CREATE TRIGGER` statements.
pub(super) fn split_backup_page(
    sql: &impl Sql,
    page: &BackupPage,
    plan: &Plan,
    parent: u32,
) -> Result<BTreeMap<u32, BackupPage>, SqlError> {
    let empty = BackupPage {
        number: page.number,
        tables: page.tables.clone(),
        triggers: page.triggers.clone(),
        ..BackupPage::default()
    };
    let mut parts: BTreeMap<_, _> = plan
        .children(parent)
        .map(|child| (child, empty.clone()))
        .collect();
    let routing = ShardRouting::initial(plan.to);
    for rows in &page.rows {
        let known = DESTINATIONS.iter().find(|(table, _)| *table == rows.table);
        let shards = match known.map_or(RowDestination::Parent, |(_, destination)| *destination) {
            RowDestination::Parent => {
                return Err(unexpected_value("a table that is not copied to child shards"));
            }
            RowDestination::AllChildren => None,
            RowDestination::ByKey(name) => {
                Some(shards_by_blob(rows, name, &|key| Ok(routing.shard_for(key)))?)
            }
            RowDestination::ByEvent => Some(shards_by_blob(rows, "event", &|event| {
                let event = PushEvent::decode(event).map_err(|_| unexpected_value("a malformed event"))?;
                Ok(routing.shard_for(event.topic()))
            })?),
            RowDestination::ByTopicId => {
                let ids = column(rows, "topic_id")?.map(|value| match value.kind {
                    Some(Kind::Integer(id)) => Ok(id),
                    _ => Err(unexpected_value("a topic id of the wrong type")),
                });
                Some(shards_by_topic_id(
                    sql,
                    &ids.collect::<Result<Vec<_>, _>>()?,
                    &routing,
                )?)
            }
        };
        for (child, part) in &mut parts {
            let all = rows.values.chunks(rows.columns.len()).enumerate();
            let own = all.filter(|(at, _)| shards.as_ref().is_none_or(|shards| shards[*at] == *child));
            part.rows.push(Rows {
                table: rows.table.clone(),
                columns: rows.columns.clone(),
                values: own.flat_map(|(_, row)| row).cloned().collect(),
            });
        }
    }
    Ok(parts)
}

/// Estimates how many bytes the rows of `page` occupy in a shard's database.
pub(super) fn stored_bytes(page: &BackupPage) -> u64 {
    let rows = page
        .rows
        .iter()
        .map(|rows| rows.values.len() / rows.columns.len());
    page.encoded_len() as u64 + rows.sum::<usize>() as u64 * ROW_OVERHEAD_BYTES
}

/// Returns the shard that owns each topic in `ids` under `routing`, in the same order.
pub(super) fn shards_by_topic_id(
    sql: &impl Sql,
    ids: &[i64],
    routing: &ShardRouting,
) -> Result<Vec<u32>, SqlError> {
    let statement = "SELECT id, topic FROM topic WHERE id IN (SELECT value FROM json_each(?))";
    let mut shards = BTreeMap::new();
    for row in sql.query(statement, &[serde_json::Value::from(ids).to_string().into()])? {
        shards.insert(row.integer(0)?, routing.shard_for(&row.blob(1)?));
    }
    let shard_of = |id| {
        shards
            .get(id)
            .copied()
            .ok_or_else(|| unexpected_value("an envelope without a topic"))
    };
    ids.iter().map(shard_of).collect()
}

fn shards_by_blob(
    rows: &Rows,
    name: &str,
    shard_of: &dyn Fn(&[u8]) -> Result<u32, SqlError>,
) -> Result<Vec<u32>, SqlError> {
    let shards = column(rows, name)?.map(|value| match &value.kind {
        Some(Kind::Blob(bytes)) => shard_of(bytes),
        _ => Err(unexpected_value("a key of the wrong type")),
    });
    shards.collect()
}

fn column<'a>(rows: &'a Rows, name: &str) -> Result<impl Iterator<Item = &'a SqlValue> + use<'a>, SqlError> {
    let at = rows.columns.iter().position(|column| column == name);
    let at = at.ok_or_else(|| unexpected_value("a table without its key column"))?;
    Ok(rows.values.iter().skip(at).step_by(rows.columns.len()))
}

const fn unexpected_value(found: &'static str) -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "a row that belongs to a shard",
        found,
    }
}

#[cfg(test)]
mod tests {
    use conclave_sql::native::Database;

    use super::*;

    #[test]
    fn every_shard_table_has_a_reshard_destination() {
        let database = Database::in_memory().expect("a database");
        crate::objects::shard::SCHEMA
            .migrate(&database)
            .expect("the tables");
        let tables = database.query(
            "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name",
            &[],
        );
        let tables = tables.expect("the names");
        let mut listed = DESTINATIONS.map(|(table, _)| table);
        listed.sort_unstable();
        assert_eq!(Vec::from_iter(tables.iter().flat_map(|row| row.text(0))), listed);
    }
}
