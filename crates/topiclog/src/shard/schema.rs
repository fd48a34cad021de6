//! The tables of a shard.
//!
//! An envelope is one row and two index entries: (topic, sequence id), which also finds a topic's head in one seek, and
//! (topic, hash), the idempotency key. Only the archive's columns follow the body, and they are NULL until the body
//! has moved. So reading metadata skips the body's pages.
//! Nanosecond timestamps are 8-byte big-endian blobs, because they exceed the SQL interface's integer range.

use super::{associations, conditions, decide, prepared, retention, usage};
use crate::{archive::catalog, deployment_record, sequencer::allocator, storage::Migration};

pub(super) const MIGRATIONS: &[Migration] = &[
    &[
        deployment_record::TABLE,
        allocator::TABLE,
        super::ids::TABLE,
        "CREATE TABLE topic (id INTEGER PRIMARY KEY, topic BLOB NOT NULL UNIQUE)",
        "CREATE TABLE envelope (
        seq INTEGER PRIMARY KEY,
        topic_id INTEGER NOT NULL,
        hash BLOB NOT NULL,
        server_ns BLOB NOT NULL,
        expiry_ns BLOB NOT NULL,
        is_commit_or_proposal INTEGER NOT NULL,
        body BLOB NOT NULL
    )",
        "CREATE UNIQUE INDEX envelope_by_topic ON envelope (topic_id, seq)",
        "CREATE UNIQUE INDEX envelope_by_hash ON envelope (topic_id, hash)",
    ],
    &[
        conditions::TABLE,
        prepared::TABLE,
        prepared::CLAIM_TABLE,
        decide::TABLE,
        retention::TABLE,
    ],
    &[
        associations::TABLE,
        associations::LIVE_INDEX,
        prepared::ASSOCIATION_TABLE,
    ],
    &[usage::TABLE, usage::BLOCKED_INDEX],
    catalog::MIGRATION,
];
