//! Deletes the rows that a [reshard](crate::messages::reshard) has reassigned to other shards, in bounded
//! steps. Start at `prune_batch`.
//!
//! The shard keeps serving in the meantime. No request reaches those rows, because requests are routed by the
//! new shard count. Queued push events are still handed over as usual, and the Dispatcher ignores any that it
//! receives twice.

use conclave_sql::{Sql, SqlError, Value};

use super::split::{DESTINATIONS, RowDestination, shards_by_topic_id};
use crate::{
    messages::{reshard::PruneCursor, routing::ShardRouting},
    objects::{archive::catalog::integer_params, shard::rows::envelope_rows},
};

/// Maximum rows scanned by one pruning step. In a large shard each row changes two index pages, and publishes
/// have to wait while those are written.
const STEP_ROWS: u32 = 1_000;
/// The total size of envelope bodies at which a pruning step stops, in bytes. The envelope that reaches the
/// limit is included.
const STEP_BYTES: u64 = 4 << 20;

/// Deletes the next batch of rows that `routing` no longer assigns to `shard`. Returns the next cursor, or
/// `None` when finished, and the number of envelopes deleted.
pub(super) fn prune_batch(
    sql: &impl Sql,
    cursor: PruneCursor,
    routing: &ShardRouting,
    shard: u32,
) -> Result<(Option<PruneCursor>, u64), SqlError> {
    sql.transaction(|| match cursor {
        PruneCursor::Envelopes { after } => prune_envelopes(sql, after, routing, shard),
        PruneCursor::Keys { table, after } => {
            Ok((prune_keyed_table(sql, &table, &after, routing, shard)?, 0))
        }
    })
}

fn prune_envelopes(
    sql: &impl Sql,
    after: u64,
    routing: &ShardRouting,
    shard: u32,
) -> Result<(Option<PruneCursor>, u64), SqlError> {
    let scan = "SELECT seq, topic_id, length(body) FROM envelope WHERE seq > ? ORDER BY seq LIMIT ?";
    let mut ids = Vec::new();
    let mut topics = Vec::new();
    let mut bytes = 0;
    for row in sql.query(scan, &integer_params([after, STEP_ROWS.into()])?)? {
        ids.push(row.unsigned(0)?);
        topics.push(row.integer(1)?);
        bytes += row.unsigned(2)?;
        if bytes >= STEP_BYTES {
            break;
        }
    }
    let last = ids.last().copied().unwrap_or(after);
    let has_more = bytes >= STEP_BYTES || ids.len() == STEP_ROWS as usize;
    let shards = ids.iter().zip(shards_by_topic_id(sql, &topics, routing)?);
    let foreign = Vec::from_iter(shards.filter(|(_, owner)| *owner != shard).map(|(id, _)| *id));
    if !foreign.is_empty() {
        let list = serde_json::Value::from(&foreign[..]).to_string();
        sql.execute(
            "DELETE FROM envelope WHERE seq IN (SELECT value FROM json_each(?))",
            &[list.into()],
        )?;
        // Delete and reinsert the remaining rows to repack them. SQLite does not free a page that is more
        // than a third full, so doubling the shard count would otherwise free no space.
        let own = sql.query(
            "DELETE FROM envelope WHERE seq > ? AND seq <= ? RETURNING *",
            &integer_params([after, last])?,
        )?;
        for row in envelope_rows::interleave_for_reinsertion(&own) {
            let values = row.clone().into_values();
            let put_back = format!(
                "INSERT INTO envelope VALUES (?{})",
                ", ?".repeat(values.len() - 1)
            );
            sql.execute(&put_back, &values)?;
        }
    }
    let next = match has_more {
        true => Some(PruneCursor::Envelopes { after: last }),
        false => table_start_cursor(keyed_tables().next()),
    };
    Ok((next, foreign.len() as u64))
}

fn prune_keyed_table(
    sql: &impl Sql,
    table: &str,
    after: &[u8],
    routing: &ShardRouting,
    shard: u32,
) -> Result<Option<PruneCursor>, SqlError> {
    let mut tables = keyed_tables().skip_while(|(name, _)| *name != table);
    let Some((name, key)) = tables.next() else {
        // An upgrade has removed the cursor's table, so restart from the first keyed table.
        return Ok(table_start_cursor(keyed_tables().next()));
    };
    let scan = format!("SELECT DISTINCT {key} FROM {name} WHERE {key} > ? ORDER BY {key} LIMIT {STEP_ROWS}");
    let found = sql.query(&scan, &[after.into()])?;
    let delete = format!("DELETE FROM {name} WHERE {key} = ?");
    for row in &found {
        if routing.shard_for(&row.blob(0)?) != shard {
            sql.execute(&delete, &[Value::Blob(row.blob(0)?)])?;
        }
    }
    Ok(match found.get(STEP_ROWS as usize - 1) {
        Some(last) => Some(PruneCursor::Keys {
            table: table.to_owned(),
            after: last.blob(0)?.into(),
        }),
        None => table_start_cursor(tables.next()),
    })
}

/// Returns the name and key column of each table whose rows are assigned to shards by key.
fn keyed_tables() -> impl Iterator<Item = (&'static str, &'static str)> {
    DESTINATIONS
        .into_iter()
        .filter_map(|(table, destination)| match destination {
            RowDestination::ByKey(key) => Some((table, key)),
            _ => None,
        })
}

fn table_start_cursor(table: Option<(&str, &str)>) -> Option<PruneCursor> {
    table.map(|(table, _)| PruneCursor::Keys {
        table: table.to_owned(),
        after: Vec::new(),
    })
}
