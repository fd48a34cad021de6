//! The Dispatcher's tables.

use conclave_sql::Schema;

/// One row. `version` counts the updates that add topics, and `chores_ms` is when maintenance is due.
const STATE: &str =
    "CREATE TABLE state (id INTEGER PRIMARY KEY CHECK (id = 1), version INTEGER NOT NULL, chores_ms INTEGER)";

/// `id` is a salted hash.
const ACCOUNT: &str = "CREATE TABLE account (
    id TEXT PRIMARY KEY,
    recipients INTEGER NOT NULL,
    subscriptions INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID";

/// It gets no push before `rest_ms`, and none for a Welcome before `welcome_ms`. `due_ms` is NULL if nothing waits.
const RECIPIENT: &str = "CREATE TABLE recipient (
    id BLOB PRIMARY KEY,
    account TEXT NOT NULL,
    is_web INTEGER NOT NULL,
    host TEXT NOT NULL,
    topic_count INTEGER NOT NULL DEFAULT 0,
    expires_ms INTEGER NOT NULL,
    rest_ms INTEGER NOT NULL DEFAULT 0,
    welcome_ms INTEGER NOT NULL DEFAULT 0,
    due_ms INTEGER,
    secret_hash BLOB NOT NULL,
    target BLOB NOT NULL,
    lane INTEGER NOT NULL
) WITHOUT ROWID";

/// The topics that a shard may be watching. `newest` is the last id that was handed over, and `version` the last update
/// that added the topic. `is_doubtful` marks a topic that may have no subscriber.
const TOPIC: &str = "CREATE TABLE topic (
    topic BLOB PRIMARY KEY,
    newest INTEGER NOT NULL DEFAULT 0,
    version INTEGER NOT NULL,
    is_doubtful INTEGER NOT NULL
) WITHOUT ROWID";

const SUBSCRIPTION: &str = "CREATE TABLE subscription (
    topic BLOB NOT NULL,
    recipient BLOB NOT NULL,
    start INTEGER NOT NULL,
    include_commits INTEGER NOT NULL,
    epoch_base INTEGER NOT NULL,
    keys BLOB NOT NULL,
    PRIMARY KEY (topic, recipient)
) WITHOUT ROWID";

/// A row with `seq` 0 is *open*: it stands for all envelopes that arrive until its first attempt. A push to a browser names no
/// topic, so its `topic` is only the kind byte. `misses` counts the attempts that found no such webhook.
const DELIVERY: &str = "CREATE TABLE delivery (
    recipient BLOB NOT NULL,
    topic BLOB NOT NULL,
    seq INTEGER NOT NULL,
    due_ms INTEGER NOT NULL,
    attempts INTEGER NOT NULL DEFAULT 0,
    misses INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (recipient, topic, seq)
) WITHOUT ROWID";

/// The table that a backup must leave empty. With its row, a reader could find the address behind an account.
pub const SALT_TABLE: &str = "account_salt";

/// The Dispatcher's tables and their versions.
pub const SCHEMA: Schema = Schema {
    baseline: 3,
    tables: TABLES,
    migrations: &[],
};

const TABLES: &[&str] = &[
    STATE,
    "INSERT INTO state (id, version) VALUES (1, 0)",
    "CREATE TABLE vapid_key (id INTEGER PRIMARY KEY CHECK (id = 1), value BLOB NOT NULL)",
    "CREATE TABLE account_salt (id INTEGER PRIMARY KEY CHECK (id = 1), value BLOB NOT NULL)",
    "CREATE TABLE counter (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID",
    ACCOUNT,
    RECIPIENT,
    "CREATE INDEX recipient_by_expiry ON recipient (expires_ms)",
    "CREATE INDEX recipient_by_due ON recipient (lane, due_ms, id, account, host) WHERE due_ms IS NOT NULL",
    "CREATE INDEX recipient_by_account ON recipient (account)",
    TOPIC,
    "CREATE INDEX topic_in_doubt ON topic (version) WHERE is_doubtful = 1",
    SUBSCRIPTION,
    "CREATE INDEX subscription_by_recipient ON subscription (recipient)",
    DELIVERY,
    "CREATE INDEX delivery_by_due ON delivery (recipient, due_ms, seq)",
];
