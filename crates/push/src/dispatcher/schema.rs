//! The Dispatcher's tables.

use conclave_sql::Schema;

/// The single-row table of global state. `version` counts subscription updates, and `chores_ms` is when
/// maintenance is next due.
const STATE: &str =
    "CREATE TABLE state (id INTEGER PRIMARY KEY CHECK (id = 1), version INTEGER NOT NULL, chores_ms INTEGER)";

/// The table of recipient and subscription counts per account. `id` is a salted hash of the caller's account
/// id.
const ACCOUNT: &str = "CREATE TABLE account (
    id TEXT PRIMARY KEY,
    recipients INTEGER NOT NULL,
    subscriptions INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID";

/// The table of push recipients. A recipient gets no push before the time `rest_ms`, and no push for a
/// Welcome (an invitation to a group) before the time `welcome_ms`. `due_ms` is NULL if no delivery is
/// pending.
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

/// The table of topics that a shard may be watching. `newest` is the last sequence id that the shard handed
/// over, and `version` identifies the last update that added the topic. `is_doubtful` flags a topic that may
/// have no subscribers.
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

/// The table of pending deliveries. A row with `seq` 0 is *open*: it covers all envelopes that arrive before
/// its first attempt. A push to a browser does not identify a topic, so its `topic` holds only the kind byte.
/// `misses` counts the attempts for which the webhook returned 404 or 410.
const DELIVERY: &str = "CREATE TABLE delivery (
    recipient BLOB NOT NULL,
    topic BLOB NOT NULL,
    seq INTEGER NOT NULL,
    due_ms INTEGER NOT NULL,
    attempts INTEGER NOT NULL DEFAULT 0,
    misses INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (recipient, topic, seq)
) WITHOUT ROWID";

/// The table that holds the salt for account ids. Backups must leave it empty, because the salt would let a
/// reader recover the address behind an account.
pub const SALT_TABLE: &str = "account_salt";

/// The Dispatcher's tables and their versions.
pub const SCHEMA: Schema = Schema {
    baseline: 3,
    tables: TABLES,
    migrations: &[ADD_AGENTS],
};

/// Adds `recipient.agent`, the id of the agent that last proved its identity when it registered or renewed
/// the recipient, or empty if none has. Also adds the progress of the audit: `audit_ms` is when its next step
/// is due, and `audit_after` is the id of the last recipient checked.
const ADD_AGENTS: &[&str] = &[
    "ALTER TABLE recipient ADD COLUMN agent BLOB NOT NULL DEFAULT x''",
    // Only an agent itself can subscribe to its invitation topic, which is this prefix followed by its id.
    "UPDATE recipient SET agent = substr(topic, 18) FROM subscription \
     WHERE subscription.recipient = recipient.id AND length(topic) = 33 \
       AND topic > x'01abd787296656ddd1b1bdf3eb3b501a10' AND topic < x'01abd787296656ddd1b1bdf3eb3b501a11'",
    "DROP INDEX recipient_by_due",
    "CREATE INDEX recipient_by_due ON recipient (lane, due_ms, id, account, host, agent) \
     WHERE due_ms IS NOT NULL",
    "ALTER TABLE state ADD COLUMN audit_ms INTEGER",
    "ALTER TABLE state ADD COLUMN audit_after BLOB NOT NULL DEFAULT x''",
    // Existing recipients may belong to users who have already been erased.
    "UPDATE state SET audit_ms = 0 WHERE EXISTS (SELECT 1 FROM recipient)",
];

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
