//! Restores archived bodies in the result of a read. Start at `Shard::fill_archived_bodies`.
//!
//! A read returns an archived envelope with an empty body, but has already counted the body's real size
//! against its limits. The bodies' locations are looked up before the first await, so the result is still a
//! consistent snapshot.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{CallerId, Lease, rate_limited, retry_delay_ms};
use conclave_proto::{
    conclave::internal::v1::{SegmentRange, StoredEnvelope, from_shard::Page, to_shard::Read},
    xmtp::backend::v1::EnvelopeMeta,
};
use conclave_sql::{Sql, SqlError, Value};
use sha2::{Digest as _, Sha256};

use crate::{
    messages::grpc_status::{self, from_sql_error},
    objects::{
        archive::{
            catalog::{COLUMNS, Segment},
            store::{SegmentLocation, corrupt_segment_error},
        },
        shard::{Shard, read::stream_history_reads, rows::json_parameters::json_list},
    },
    platform::ObjectPlatform,
};

/// The number of archived envelopes after which a stream's history read includes no further topics.
const STREAM_BODIES: usize = 128;
/// The most memory that an archive read may need and still count as small, in bytes. Small reads may fill
/// more of the memory pool than large ones.
const SMALL_READ_BYTES: u64 = 1 << 20;
/// The memory that an envelope uses in a read result, excluding its body, in bytes.
const ENVELOPE_BYTES: u64 = 256;

/// The location of an envelope's body in the archive.
#[derive(Debug)]
pub(super) struct BodyLocation {
    segment: Segment,
    sequence_id: u64,
    start: u64,
    end: u64,
    hash: Bytes,
}

impl<P: ObjectPlatform> Shard<P> {
    /// Reads a page of history for a stream, including archived bodies. If the reader has hit a rate or
    /// memory limit, returns an empty page with a retry delay, so that its stream stays open.
    pub(in crate::objects::shard) async fn read_history_runs(&self, request: &Read) -> Result<Page, Status> {
        let mut runs = stream_history_reads::read(self.platform.sql(), request).map_err(from_sql_error)?;
        let mut archived = 0;
        runs.retain(|run| {
            let has_room = archived < STREAM_BODIES;
            archived += run
                .envelopes
                .iter()
                .filter(|stored| stored.envelope.is_empty())
                .count();
            has_room
        });
        let envelopes = runs.iter_mut().flat_map(|run| &mut run.envelopes);
        let (runs, delay_ms) = match self.fill_archived_envelopes(envelopes, &request.reader).await {
            Ok(()) => (runs, None),
            Err(rejection) => (Vec::new(), Some(retry_delay_ms(&rejection).ok_or(rejection)?)),
        };
        Ok(Page {
            id: request.id,
            runs,
            delay_ms,
        })
    }

    /// Like [`Shard::fill_archived_bodies`], for the envelopes of a page.
    pub(in crate::objects::shard) async fn fill_archived_envelopes(
        &self,
        envelopes: impl Iterator<Item = &mut StoredEnvelope>,
        reader: &str,
    ) -> Result<(), Status> {
        let mut bodies = envelopes.filter_map(|stored| Some((stored.meta.as_ref()?, &mut stored.envelope)));
        self.fill_archived_bodies(&mut bodies, reader).await
    }

    /// Loads each empty body in `bodies` from the archive, and charges `reader` for it. If no body is empty,
    /// returns immediately without any I/O.
    pub(in crate::objects::shard) async fn fill_archived_bodies(
        &self,
        bodies: &mut dyn Iterator<Item = (&EnvelopeMeta, &mut Bytes)>,
        reader: &str,
    ) -> Result<(), Status> {
        let mut empty = Vec::new();
        let mut bytes = 0;
        for (meta, body) in bodies {
            bytes += ENVELOPE_BYTES + body.len() as u64;
            if body.is_empty()
                && let Some(cursor) = &meta.cursor
            {
                empty.push((cursor.sequence_id, body));
            }
        }
        if empty.is_empty() {
            return Ok(());
        }
        let list = json_list(&empty, |json, (id, _)| json.push_str(&id.to_string()));
        let from = "envelope CROSS JOIN segment ON id = envelope.segment WHERE seq IN (SELECT value FROM json_each(?))";
        let locations = locate_bodies(self.platform.sql(), from, list.into()).map_err(from_sql_error)?;
        let _memory = self.charge_reader(reader.parse().ok(), &locations, bytes)?;
        let mut loaded = self.load_bodies(&locations, 0).await?;
        loaded.sort_unstable_by_key(|(id, _)| *id);
        for (id, body) in empty {
            let index = loaded.binary_search_by_key(&id, |(id, _)| *id);
            *body = loaded[index.map_err(|_| Status::internal("a stored envelope has no body"))?]
                .1
                .clone();
        }
        Ok(())
    }

    /// Charges `reader` for an archive read, and leases the memory needed while the read is in flight. Each
    /// contiguous byte range is charged as one unit, because it costs about as much as a call.
    fn charge_reader(
        &self,
        reader: Option<CallerId>,
        locations: &[BodyLocation],
        held_bytes: u64,
    ) -> Result<Lease, Status> {
        let now_ns = self.platform.now_ns();
        let mut memory = self.memory.lease(reader.as_ref(), now_ns);
        // Count each loaded body twice, because it is copied once before it is sent.
        let loaded_bytes: u64 = locations.iter().map(|body| 2 * (body.end - body.start)).sum();
        let bytes = held_bytes + loaded_bytes;
        // However slow the archive is, keep a third of the pool free for publishes. Large reads have a lower
        // cap, to leave space for small ones.
        let pool_bytes = self
            .configuration
            .budgets
            .memory_bytes(&self.configuration.limits);
        let used_max = if bytes <= SMALL_READ_BYTES {
            2 * pool_bytes / 3
        } else {
            pool_bytes / 2
        };
        if self.memory.used_units() + bytes > used_max || !memory.try_resize(bytes, 0) {
            return Err(grpc_status::busy_error("memory"));
        }
        if let Some(reader) = reader {
            let rates = self
                .configuration
                .limit_scale
                .scale_rates(self.configuration.archive.reads);
            let spend = (reader, rates, group_adjacent(locations, 0).count() as u64);
            let spent = self.archiving.readers.borrow_mut().spend(&[spend], now_ns);
            spent.map_err(|denied| rate_limited("archive_read", denied.delay_ms))?;
        }
        Ok(memory)
    }

    /// Loads bodies from the archive and verifies their hashes. Bodies at most `gap_bytes` apart in the same
    /// segment are read as a single range.
    pub(super) async fn load_bodies(
        &self,
        locations: &[BodyLocation],
        gap_bytes: u64,
    ) -> Result<Vec<(u64, Bytes)>, Status> {
        let ranges = Vec::from_iter(group_adjacent(locations, gap_bytes).map(covering_range));
        let parts = self.archiving.store.get(&ranges).await?;
        let mut bodies = Vec::with_capacity(locations.len());
        for (group, part) in group_adjacent(locations, gap_bytes).zip(parts) {
            let within = |position: u64| (position - group[0].start) as usize;
            for location in group {
                let body = part.slice(within(location.start)..within(location.end));
                if Sha256::digest(&body)[..] != location.hash[..] {
                    return Err(corrupt_segment_error(&location.segment.name));
                }
                bodies.push((location.sequence_id, body));
            }
        }
        Ok(bodies)
    }
}

/// Finds the bodies in `segment` whose envelopes still exist.
pub(super) fn locate_segment_bodies(
    sql: &impl Sql,
    segment: &Segment,
) -> Result<Vec<BodyLocation>, SqlError> {
    let from = "segment CROSS JOIN envelope ON seq BETWEEN first_seq AND last_seq AND envelope.segment = id WHERE id = ?";
    locate_bodies(sql, from, Value::integer(segment.id)?)
}

fn locate_bodies(sql: &impl Sql, from: &str, parameter: Value) -> Result<Vec<BodyLocation>, SqlError> {
    let statement = format!(
        "SELECT {COLUMNS}, seq, archived_start, archived_bytes, hash FROM {from} ORDER BY volume, id, archived_start"
    );
    let locations = sql.query(&statement, &[parameter])?.into_iter().map(|row| {
        Ok(BodyLocation {
            segment: Segment::from_row(&row)?,
            sequence_id: row.unsigned(5)?,
            start: row.unsigned(6)?,
            end: row.unsigned(6)? + row.unsigned(7)?,
            hash: row.blob(8)?,
        })
    });
    locations.collect()
}

fn group_adjacent(locations: &[BodyLocation], gap_bytes: u64) -> impl Iterator<Item = &[BodyLocation]> {
    locations.chunk_by(move |one, next| {
        one.segment.id == next.segment.id
            && next
                .start
                .checked_sub(one.end)
                .is_some_and(|gap| gap <= gap_bytes)
    })
}

fn covering_range(neighbours: &[BodyLocation]) -> (SegmentLocation, SegmentRange) {
    let first = &neighbours[0];
    let last = &neighbours[neighbours.len() - 1];
    let range = SegmentRange {
        name: first.segment.name.clone(),
        start: first.start,
        length: last.end - first.start,
    };
    (first.segment.location, range)
}
