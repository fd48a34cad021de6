//! The commit point of a two-phase commit. One local transaction stores the coordinator's rows and its
//! *decision*: a record of what each participant must apply. After that, the cross-shard publish survives any
//! failure.

use std::collections::{BTreeMap, BTreeSet};

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    ApplyRequest, Association, Claim, Decision, IdRange, NewEnvelope, Retention, decision::Part,
};
use conclave_sql::{Sql, SqlError, Value};
use futures_channel::oneshot;
use prost::Message as _;

use super::locks::Transaction;
use crate::Configuration;

pub(in crate::objects::shard) const TABLE: &str =
    "CREATE TABLE decision (tx BLOB PRIMARY KEY, record BLOB NOT NULL) WITHOUT ROWID";

/// The new data that the coordinator stores on its own shard.
#[derive(Clone, Debug, Default)]
pub(super) struct CoordinatorWrites {
    pub(super) envelopes: Vec<NewEnvelope>,
    pub(super) claims: Vec<Claim>,
    pub(super) associations: Vec<Association>,
}

/// A cross-shard publish that all participants have prepared, and that is waiting for its commit decision to
/// be written.
#[derive(Debug)]
pub(super) struct PendingDecision {
    pub(super) transaction: Transaction,
    /// The transaction that holds the locks on the coordinator's own topics. It differs from `transaction` if
    /// the prepare phase was retried.
    pub(super) home: Transaction,
    /// The retention classes of the publish's new envelopes.
    pub(super) classes: BTreeSet<i32>,
    pub(super) local: CoordinatorWrites,
    /// The number of new envelopes for each participant that has data to apply, by shard.
    pub(super) counts: BTreeMap<u32, u32>,
    /// Maps each new envelope's position in the request to its offset from the publish's first id.
    pub(super) offsets: BTreeMap<u32, u64>,
    /// The identifier-to-inbox associations that each participant prepared, by shard, in the order prepared.
    pub(super) associations: BTreeMap<u32, Vec<Association>>,
    /// The lower bound for this publish's timestamp, in nanoseconds since the Unix epoch. It is later than
    /// every earlier publish on the shards involved.
    pub(super) earliest_ns: u64,
    pub(super) expected_router_instance: Option<String>,
    pub(super) reply: oneshot::Sender<Result<DecidedPublish, DecisionError>>,
}

impl PendingDecision {
    /// Returns the number of sequence ids that the publish needs.
    pub(super) fn id_count(&self) -> usize {
        self.local.envelopes.len() + self.counts.values().map(|count| *count as usize).sum::<usize>()
    }

    /// Returns the sequence id of the identity update that causes `association`, given the publish's `first`
    /// id, or 0 if that update is a duplicate.
    pub(super) fn update_sequence_id(&self, association: &Association, first: u64) -> u64 {
        let offset = self.offsets.get(&association.envelope);
        offset.map_or(0, |offset| first + offset)
    }
}

/// The reason why a cross-shard publish did not reach a confirmed commit decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum DecisionError {
    /// The publish will never commit.
    Rejected(Status),
    /// The decision may or may not be durable. The shard finds out when it restarts.
    Unknown(Status),
}

/// A cross-shard publish that the coordinator has decided to commit, with its assigned ids and timestamps.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct DecidedPublish {
    /// The publish's first sequence id. The coordinator's envelopes are numbered first, then each
    /// participant's.
    pub(super) first: u64,
    pub(super) server_ns: u64,
    /// The expiry time for each retention class, indexed by class number. 0 means never, or that the publish
    /// does not use the class.
    pub(super) expiry_ns: Vec<u64>,
    pub(super) decision: Decision,
}

impl DecidedPublish {
    /// Builds the decision, assigning ids from `first`.
    pub(super) fn new(pending: &PendingDecision, first: u64, server_ns: u64, expiry_ns: Vec<u64>) -> Self {
        let mut next = first + pending.local.envelopes.len() as u64;
        let mut parts = Vec::with_capacity(pending.counts.len());
        for (shard, count) in &pending.counts {
            let associations = pending.associations.get(shard).map_or(&[][..], Vec::as_slice);
            parts.push(Part {
                shard: *shard,
                apply: Some(ApplyRequest {
                    transaction: Some(pending.transaction.to_wire()),
                    first: next,
                    count: *count,
                    server_ns,
                    expiry_ns: expiry_ns.clone(),
                    association_ids: associations
                        .iter()
                        .map(|association| pending.update_sequence_id(association, first))
                        .collect(),
                }),
            });
            next += u64::from(*count);
        }
        let ids = (next > first).then(|| IdRange {
            first,
            last: next - 1,
        });
        Self {
            first,
            server_ns,
            expiry_ns,
            decision: Decision { parts, ids },
        }
    }
}

/// Returns the expiry for each retention class, indexed by class number. Classes not in `classes` get 0.
///
/// # Errors
/// Fails if an expiry overflows.
pub(super) fn expiries_by_class(
    configuration: &Configuration,
    classes: &BTreeSet<i32>,
    server_ns: u64,
) -> Result<Vec<u64>, Status> {
    [
        Retention::Exempt,
        Retention::GroupMessage,
        Retention::Welcome,
        Retention::KeyPackage,
        Retention::Conversation,
    ]
    .into_iter()
    .map(|class| match classes.contains(&i32::from(class)) {
        true => expiry_ns(configuration, class, server_ns),
        false => Ok(0),
    })
    .collect()
}

/// Returns the expiry of an envelope stored at `server_ns`, in nanoseconds since the Unix epoch; 0 means
/// never.
pub(super) fn expiry_ns(
    configuration: &Configuration,
    class: Retention,
    server_ns: u64,
) -> Result<u64, Status> {
    configuration
        .retention
        .expiry_ns(class, server_ns)
        .map_err(|error| Status::internal(format!("{error}; nothing was stored")))
}

/// Selects the expiry for the envelope's retention class.
pub(super) fn select_expiry_ns(expiry_ns: &[u64], envelope: &NewEnvelope) -> u64 {
    usize::try_from(envelope.retention)
        .ok()
        .and_then(|class| expiry_ns.get(class))
        .copied()
        .unwrap_or(0)
}

pub(super) fn insert(sql: &impl Sql, transaction: Transaction, decision: &Decision) -> Result<(), SqlError> {
    sql.execute(
        "INSERT INTO decision (tx, record) VALUES (?, ?)",
        &[
            transaction.to_bytes().as_slice().into(),
            decision.encode_to_vec().into(),
        ],
    )
}

pub(super) fn delete(sql: &impl Sql, transaction: Transaction) -> Result<(), SqlError> {
    sql.execute(
        "DELETE FROM decision WHERE tx = ?",
        &[Value::from(transaction.to_bytes().as_slice())],
    )
}

/// Loads the decisions that are not yet known to be applied on all shards.
pub(in crate::objects::shard) fn load(sql: &impl Sql) -> Result<BTreeMap<Transaction, Decision>, SqlError> {
    let mut decisions = BTreeMap::new();
    for row in sql.query("SELECT tx, record FROM decision", &[])? {
        let record = Decision::decode(row.blob(1)?).map_err(|_| SqlError::Shape {
            column: 1,
            expected: "a decision",
            found: "other bytes",
        })?;
        decisions.insert(Transaction::from_bytes(row.array(0)?), record);
    }
    Ok(decisions)
}
