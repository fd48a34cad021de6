//! The tables of a shard.
//!
//! An envelope is one row and two index entries: (topic, sequence id), which also finds a topic's head in one
//! seek, and (topic, hash), the idempotency key. Only the archive columns follow the body, and they are NULL
//! until the body is archived, so reading metadata skips the body's pages. Nanosecond timestamps are 8-byte
//! big-endian blobs, because they exceed the SQL interface's integer range.

use super::{
    archiving::borrowed_segments,
    publish::{
        commit_decision, prepared_publish_tables, publish_preconditions, sequence_id_tracker, storage_usage,
        timestamps,
    },
    push, retention,
    rows::{erased_topics, identity_associations},
};
use crate::{
    messages::schema_versions,
    objects::{archive::catalog, deployment_record, migration::Schema, sequencer::allocator},
};

/// The envelope table. Archiving a body sets `segment`, `archived_start` and `archived_bytes` together, and
/// empties `body`. `epoch` is the envelope's [`RetentionEpoch`](crate::RetentionEpoch), which has its own
/// column because the retention sweep cannot read an archived body.
const ENVELOPE_TABLE: &str = "CREATE TABLE envelope (
    seq INTEGER PRIMARY KEY,
    topic_id INTEGER NOT NULL,
    hash BLOB NOT NULL,
    server_ns BLOB NOT NULL,
    expiry_ns BLOB NOT NULL,
    is_commit_or_proposal INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    body BLOB NOT NULL,
    segment INTEGER,
    archived_start INTEGER,
    archived_bytes INTEGER
)";

/// A shard's database schema. Any new table also needs an entry in `host::reshard::split::DESTINATIONS`.
pub(crate) const SCHEMA: Schema = Schema {
    baseline: 7,
    tables: &[
        deployment_record::TABLE,
        allocator::TABLE,
        sequence_id_tracker::TABLE,
        "CREATE TABLE topic (id INTEGER PRIMARY KEY, topic BLOB NOT NULL UNIQUE)",
        ENVELOPE_TABLE,
        "CREATE UNIQUE INDEX envelope_by_topic ON envelope (topic_id, seq)",
        "CREATE UNIQUE INDEX envelope_by_hash ON envelope (topic_id, hash)",
        publish_preconditions::TABLE,
        prepared_publish_tables::TABLE,
        prepared_publish_tables::CLAIM_TABLE,
        prepared_publish_tables::ASSOCIATION_TABLE,
        commit_decision::TABLE,
        retention::TABLE,
        identity_associations::TABLE,
        identity_associations::LIVE_INDEX,
        storage_usage::TABLE,
        storage_usage::BLOCKED_INDEX,
        catalog::SEGMENT_TABLE,
        catalog::DUE_INDEX,
        catalog::DELETION_TRIGGER,
        catalog::PROGRESS_TABLE,
        catalog::FIRST_PROGRESS,
        timestamps::TABLE,
        push::TOPIC_TABLE,
        push::EVENT_TABLE,
        borrowed_segments::TABLE,
    ],
    migrations: &[
        retention::ADD_CHECKPOINT,
        catalog::ADD_SEARCH_CURSOR,
        erased_topics::ADD_MARK,
    ],
};
const _: () = schema_versions::assert_matches(&SCHEMA, &schema_versions::SHARD);
