//! Tables for the prepared parts of cross-shard publishes. The rows survive a restart and are invisible to
//! reads.

use std::collections::{BTreeMap, HashSet};

use conclave_proto::conclave::internal::v1::{Association, Claim, NewEnvelope, Retention};
use conclave_sql::{Row, Sql, SqlError, Value};

use super::locks::{LockKey, Transaction};

pub(in crate::objects::shard) const TABLE: &str = "CREATE TABLE prepared (
    tx BLOB NOT NULL,
    position INTEGER NOT NULL,
    topic BLOB NOT NULL,
    hash BLOB NOT NULL,
    is_commit_or_proposal INTEGER NOT NULL,
    retention INTEGER NOT NULL,
    body BLOB NOT NULL,
    inviter BLOB NOT NULL,
    PRIMARY KEY (tx, position)
) WITHOUT ROWID";

pub(in crate::objects::shard) const CLAIM_TABLE: &str = "CREATE TABLE prepared_claim (
    tx BLOB NOT NULL,
    key BLOB NOT NULL,
    owner BLOB NOT NULL,
    PRIMARY KEY (tx, key)
) WITHOUT ROWID";

pub(in crate::objects::shard) const ASSOCIATION_TABLE: &str = "CREATE TABLE prepared_association (
    tx BLOB NOT NULL,
    position INTEGER NOT NULL,
    key BLOB NOT NULL,
    inbox BLOB NOT NULL,
    is_live INTEGER NOT NULL,
    PRIMARY KEY (tx, position)
) WITHOUT ROWID";

const INSERT: &str = "INSERT INTO prepared \
     (tx, position, topic, hash, is_commit_or_proposal, retention, body, inviter) VALUES (?, ?, ?, ?, ?, ?, ?, ?)";

/// A prepared transaction's locks and size on this shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::objects::shard) struct PreparedTransaction {
    pub(in crate::objects::shard) keys: HashSet<LockKey>,
    pub(super) bytes: u64,
}

/// Loads the locks and size of every prepared transaction.
pub(in crate::objects::shard) fn load(
    sql: &impl Sql,
) -> Result<BTreeMap<Transaction, PreparedTransaction>, SqlError> {
    let mut parts: BTreeMap<Transaction, PreparedTransaction> = BTreeMap::new();
    for row in sql.query("SELECT tx, topic, length(body) FROM prepared", &[])? {
        let entry = parts.entry(Transaction::from_bytes(row.array(0)?)).or_default();
        entry.keys.insert(LockKey::Topic(row.blob(1)?));
        entry.bytes += row.unsigned(2)?;
    }
    for row in sql.query("SELECT tx, key FROM prepared_claim", &[])? {
        let entry = parts.entry(Transaction::from_bytes(row.array(0)?)).or_default();
        entry.keys.insert(LockKey::Claim(row.blob(1)?));
    }
    for row in sql.query("SELECT DISTINCT tx FROM prepared_association", &[])? {
        parts.entry(Transaction::from_bytes(row.array(0)?)).or_default();
    }
    let mut locked = HashSet::new();
    if !parts
        .values()
        .flat_map(|part| &part.keys)
        .all(|key| locked.insert(key))
    {
        return Err(SqlError::Shape {
            column: 1,
            expected: "a topic or claim of one prepared publish",
            found: "shared by two prepared publishes",
        });
    }
    Ok(parts)
}

pub(super) fn insert(
    sql: &impl Sql,
    transaction: Transaction,
    envelopes: &[NewEnvelope],
    claims: &[Claim],
) -> Result<(), SqlError> {
    let tx = transaction.to_bytes();
    for (position, envelope) in (0u32..).zip(envelopes) {
        sql.execute(
            INSERT,
            &[
                tx.as_slice().into(),
                position.into(),
                Value::Blob(envelope.topic.clone()),
                Value::Blob(envelope.hash.clone()),
                envelope.is_commit_or_proposal.into(),
                Value::integer(envelope.retention)?,
                Value::Blob(envelope.body.clone()),
                Value::Blob(envelope.inviter.clone()),
            ],
        )?;
    }
    claims.iter().try_for_each(|claim| {
        sql.execute(
            "INSERT OR IGNORE INTO prepared_claim (tx, key, owner) VALUES (?, ?, ?)",
            &[
                tx.as_slice().into(),
                claim.key.as_ref().into(),
                claim.owner.as_ref().into(),
            ],
        )
    })
}

/// Returns a transaction's prepared envelopes, in the order prepared, and its claims.
pub(super) fn read(
    sql: &impl Sql,
    transaction: Transaction,
) -> Result<(Vec<NewEnvelope>, Vec<Claim>), SqlError> {
    let tx = Value::from(transaction.to_bytes().as_slice());
    let envelopes = sql.query(
        "SELECT topic, hash, is_commit_or_proposal, retention, body, inviter FROM prepared \
         WHERE tx = ? ORDER BY position",
        std::slice::from_ref(&tx),
    )?;
    let claims = sql.query(
        "SELECT key, owner FROM prepared_claim WHERE tx = ? ORDER BY key",
        &[tx],
    )?;
    let envelopes = envelopes.iter().map(to_envelope).collect::<Result<_, _>>()?;
    let claims = claims
        .iter()
        .map(|row| {
            Ok(Claim {
                key: row.blob(0)?,
                owner: row.blob(1)?,
                index: 0,
            })
        })
        .collect::<Result<_, SqlError>>()?;
    Ok((envelopes, claims))
}

pub(super) fn insert_associations(
    sql: &impl Sql,
    transaction: Transaction,
    associations: &[Association],
) -> Result<(), SqlError> {
    let tx = transaction.to_bytes();
    (0u32..)
        .zip(associations)
        .try_for_each(|(position, association)| {
            sql.execute(
                "INSERT INTO prepared_association (tx, position, key, inbox, is_live) VALUES (?, ?, ?, ?, ?)",
                &[
                    tx.as_slice().into(),
                    position.into(),
                    association.key.as_ref().into(),
                    association.inbox.as_ref().into(),
                    association.is_live.into(),
                ],
            )
        })
}

/// Returns a transaction's prepared identifier-to-inbox associations, in the order prepared.
pub(super) fn read_associations(
    sql: &impl Sql,
    transaction: Transaction,
) -> Result<Vec<Association>, SqlError> {
    let rows = sql.query(
        "SELECT key, inbox, is_live FROM prepared_association WHERE tx = ? ORDER BY position",
        &[transaction.to_bytes().as_slice().into()],
    )?;
    rows.iter()
        .map(|row| {
            Ok(Association {
                key: row.blob(0)?,
                inbox: row.blob(1)?,
                is_live: row.unsigned(2)? != 0,
                envelope: 0,
            })
        })
        .collect()
}

pub(super) fn delete(sql: &impl Sql, transaction: Transaction) -> Result<(), SqlError> {
    let tx = Value::from(transaction.to_bytes().as_slice());
    sql.execute("DELETE FROM prepared WHERE tx = ?", std::slice::from_ref(&tx))?;
    sql.execute(
        "DELETE FROM prepared_claim WHERE tx = ?",
        std::slice::from_ref(&tx),
    )?;
    sql.execute("DELETE FROM prepared_association WHERE tx = ?", &[tx])
}

fn to_envelope(row: &Row) -> Result<NewEnvelope, SqlError> {
    let retention = i32::try_from(row.integer(3)?)
        .ok()
        .filter(|class| Retention::is_valid(*class));
    Ok(NewEnvelope {
        topic: row.blob(0)?,
        hash: row.array::<32>(1)?.to_vec().into(),
        is_commit_or_proposal: row.unsigned(2)? != 0,
        retention: retention.ok_or(SqlError::Shape {
            column: 3,
            expected: "a retention class",
            found: "an unknown value",
        })?,
        body: row.blob(4)?,
        inviter: row.blob(5)?,
    })
}
