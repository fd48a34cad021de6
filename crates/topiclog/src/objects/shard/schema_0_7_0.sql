-- A shard's schema, dumped from tests/fixtures/releases/0.7.0.tar.br, and the rows that it starts with.
CREATE TABLE maintenance (id INTEGER PRIMARY KEY CHECK (id = 1), job BLOB NOT NULL);
CREATE TABLE migration (version INTEGER PRIMARY KEY);
CREATE TABLE deployment_record (id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL);
CREATE TABLE sequencer (id INTEGER PRIMARY KEY CHECK (id = 1), epoch INTEGER NOT NULL, mark INTEGER NOT NULL);
CREATE TABLE incarnation (id INTEGER PRIMARY KEY CHECK (id = 1), value INTEGER NOT NULL);
CREATE TABLE topic (id INTEGER PRIMARY KEY, topic BLOB NOT NULL UNIQUE);
CREATE TABLE envelope (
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
);
CREATE UNIQUE INDEX envelope_by_topic ON envelope (topic_id, seq);
CREATE UNIQUE INDEX envelope_by_hash ON envelope (topic_id, hash);
CREATE TABLE claim (key BLOB PRIMARY KEY, owner BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE prepared (
    tx BLOB NOT NULL,
    position INTEGER NOT NULL,
    topic BLOB NOT NULL,
    hash BLOB NOT NULL,
    is_commit_or_proposal INTEGER NOT NULL,
    retention INTEGER NOT NULL,
    body BLOB NOT NULL,
    inviter BLOB NOT NULL,
    PRIMARY KEY (tx, position)
) WITHOUT ROWID;
CREATE TABLE prepared_claim (
    tx BLOB NOT NULL,
    key BLOB NOT NULL,
    owner BLOB NOT NULL,
    PRIMARY KEY (tx, key)
) WITHOUT ROWID;
CREATE TABLE prepared_association (
    tx BLOB NOT NULL,
    position INTEGER NOT NULL,
    key BLOB NOT NULL,
    inbox BLOB NOT NULL,
    is_live INTEGER NOT NULL,
    PRIMARY KEY (tx, position)
) WITHOUT ROWID;
CREATE TABLE decision (tx BLOB PRIMARY KEY, record BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE retention (id INTEGER PRIMARY KEY CHECK (id = 1), due_ms INTEGER NOT NULL);
CREATE TABLE association (
    key BLOB NOT NULL,
    inbox BLOB NOT NULL,
    seq INTEGER NOT NULL,
    is_live INTEGER NOT NULL,
    PRIMARY KEY (key, inbox)
) WITHOUT ROWID;
CREATE INDEX association_live ON association (key, seq) WHERE is_live = 1;
CREATE TABLE usage (
    caller TEXT NOT NULL,
    topic BLOB NOT NULL,
    is_permanent INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    envelopes INTEGER NOT NULL,
    earned_ms INTEGER NOT NULL,
    blocked_until_ms INTEGER NOT NULL,
    PRIMARY KEY (caller, topic, is_permanent)
) WITHOUT ROWID;
CREATE INDEX usage_blocked ON usage (caller, blocked_until_ms) WHERE blocked_until_ms > 0;
CREATE TABLE segment (
    id INTEGER PRIMARY KEY,
    volume INTEGER,
    name TEXT NOT NULL UNIQUE,
    bytes INTEGER NOT NULL,
    is_used INTEGER NOT NULL DEFAULT 0,
    first_seq INTEGER,
    last_seq INTEGER,
    due_ms INTEGER
);
CREATE INDEX segment_by_due ON segment (due_ms) WHERE due_ms IS NOT NULL;
CREATE TRIGGER archived_envelope_deleted AFTER DELETE ON envelope WHEN OLD.segment IS NOT NULL
     BEGIN UPDATE segment SET due_ms = 0 WHERE id = OLD.segment AND due_ms IS NULL; END;
CREATE TABLE archive (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    moved_through INTEGER NOT NULL,
    oldest_ms INTEGER,
    bytes INTEGER NOT NULL,
    restore_label TEXT NOT NULL,
    is_restored INTEGER NOT NULL,
    failure TEXT NOT NULL
);
CREATE TABLE latest_time (id INTEGER PRIMARY KEY CHECK (id = 1), server_ns BLOB NOT NULL);
CREATE TABLE push_topic (topic BLOB PRIMARY KEY, version INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE push_event (seq INTEGER PRIMARY KEY, event BLOB NOT NULL);
CREATE TABLE loan (id INTEGER PRIMARY KEY CHECK (id = 1));
INSERT INTO migration VALUES (7);
INSERT INTO archive VALUES (1, 0, NULL, 0, '', 0, '');
