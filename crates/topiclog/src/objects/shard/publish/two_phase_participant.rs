//! The participant in the two-phase commit of a cross-shard publish: `prepare`, then `handle_apply` or
//! `abort`. If neither arrives, the participant asks the coordinator for the outcome.
//!
//! A prepared part is durable and locks its topics and claims, so it can always be applied. Only the
//! coordinator can commit or abort it; the participant never times out.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    rc::Rc,
};

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    AbortRequest, AbortResponse, ApplyRequest, ApplyResponse, NewEnvelope, OutcomeRequest, OutcomeResponse,
    PrepareRequest, PrepareResponse, TransactionId,
    outcome_response::Outcome,
    prepare_response::{self, Busy, Found, Prepared, Refused},
    store_response::Receipt,
};
use conclave_sql::{Sql as _, SqlError};
use futures_channel::oneshot;
use prost::Message as _;

use super::{
    commit::{outcome_unknown_error, parse_callers},
    commit_decision,
    commit_queue::{PendingPrepare, PublishContent, WorkItem, distinct_topics},
    locks::{LockKey, Transaction},
    prepared_publish_tables::{self, PreparedTransaction},
    publish_preconditions,
};
use crate::{
    messages::{call_result, grpc_status::from_sql_error},
    objects::shard::{
        Shard,
        background_work::RunningGuard,
        rows::{
            envelope_rows::{self, InsertedEnvelope},
            erased_topics::closed_error,
            identity_associations,
        },
    },
    platform::ObjectPlatform,
};

/// Maximum transactions prepared on a shard at once.
const PREPARED_TRANSACTIONS_MAX: usize = 1_024;
/// Maximum bytes prepared on a shard at once. A single transaction may exceed it.
const PREPARED_BYTES_MAX: u64 = 64 << 20;

/// The transactions prepared on this shard.
#[derive(Debug, Default)]
pub(in crate::objects::shard) struct Participant {
    prepared: RefCell<BTreeMap<Transaction, PreparedTransaction>>,
    is_querying: Cell<bool>,
}

impl Participant {
    pub(in crate::objects::shard) fn new(prepared: BTreeMap<Transaction, PreparedTransaction>) -> Self {
        Self {
            prepared: RefCell::new(prepared),
            is_querying: Cell::new(false),
        }
    }

    pub(in crate::objects::shard) fn is_idle(&self) -> bool {
        self.prepared.borrow().is_empty()
    }

    fn has_room_for(&self, bytes: u64) -> bool {
        let prepared = self.prepared.borrow();
        let used_bytes: u64 = prepared.values().map(|part| part.bytes).sum();
        prepared.is_empty()
            || (prepared.len() < PREPARED_TRANSACTIONS_MAX && used_bytes + bytes <= PREPARED_BYTES_MAX)
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Handles the "prepare" call, the first phase of a cross-shard publish. Repeating the call returns the
    /// same response.
    pub(in crate::objects::shard) async fn prepare(
        self: &Rc<Self>,
        request: PrepareRequest,
    ) -> Result<PrepareResponse, Status> {
        let transaction = parse_transaction(request.transaction.as_ref())?;
        self.deployment_record.get_or_init().await?;
        let content = PublishContent {
            callers: parse_callers(&request.callers)?,
            envelopes: request.envelopes,
            preconditions: request.preconditions,
            claims: request.claims,
            associations: request.associations,
        };
        self.check_content(&content)?;
        let _memory = self.acquire_memory(&content.callers, &content.envelopes)?;
        self.queue_prepare(transaction, content, request.wait, false)
            .await
    }

    /// Queues this shard's part of a cross-shard publish for the commit loop to prepare, and waits for the
    /// result.
    pub(super) async fn queue_prepare(
        self: &Rc<Self>,
        transaction: Transaction,
        content: PublishContent,
        wait: bool,
        is_coordinator: bool,
    ) -> Result<PrepareResponse, Status> {
        let (reply, outcome) = oneshot::channel();
        self.enqueue(WorkItem::Prepare(PendingPrepare {
            transaction,
            content,
            wait,
            is_coordinator,
            reply,
        }))?;
        outcome
            .await
            .unwrap_or_else(|_| Err(Status::unavailable("the publish was aborted; nothing was stored")))
    }

    /// Prepares this shard's part of a cross-shard publish, whose topics must be unlocked. The platform holds
    /// back the response until the writes are durable.
    pub(super) fn prepare_now(self: &Rc<Self>, preparing: PendingPrepare) {
        let PendingPrepare {
            transaction,
            content,
            is_coordinator,
            reply,
            ..
        } = preparing;
        let outcome = self.try_prepare(transaction, content, is_coordinator);
        if reply.send(outcome).is_err() && is_coordinator {
            self.release_locks(transaction);
        }
    }

    fn try_prepare(
        self: &Rc<Self>,
        transaction: Transaction,
        content: PublishContent,
        is_coordinator: bool,
    ) -> Result<PrepareResponse, Status> {
        let sql = self.platform.sql();
        let mut found = Vec::with_capacity(content.envelopes.len());
        let mut fresh: Vec<NewEnvelope> = Vec::new();
        let mut is_new_topic = Vec::new();
        let keys: Vec<_> = content
            .envelopes
            .iter()
            .map(|new| (&new.topic[..], &new.hash[..]))
            .collect();
        let known = envelope_rows::find_each(sql, &keys).map_err(from_sql_error)?;
        for (envelope, known) in content.envelopes.iter().zip(known) {
            let stored = match known {
                envelope_rows::LookupResult::Stored(receipt) => Some(receipt),
                envelope_rows::LookupResult::New { topic_id } => {
                    is_new_topic.push(topic_id.is_none());
                    fresh.push(envelope.clone());
                    None
                }
                envelope_rows::LookupResult::ErasedTopic => {
                    let rejection = closed_error();
                    return Ok(rejected_response(publish_preconditions::NO_INDEX, rejection));
                }
            };
            found.push(Found { stored });
        }
        if self.commit.locks.borrow().has_holder(transaction) {
            // This transaction is being prepared a second time, so check that the same number of envelopes is
            // new. A duplicate's topic is not locked, so its stored original may have been deleted since the
            // first prepare, and a commit decision that counted it as new could never be applied.
            let (kept, _) = prepared_publish_tables::read(sql, transaction).map_err(from_sql_error)?;
            return match kept.len() == fresh.len() {
                true => Ok(self.prepared_response(found, true)),
                false => Err(Status::unavailable(
                    "one of the envelopes was deleted during the publish; nothing was stored",
                )),
            };
        }
        let topics = distinct_topics(&fresh);
        if let Some(rejection) =
            publish_preconditions::check(sql, &content, &topics).map_err(from_sql_error)?
        {
            return Ok(rejected_response(rejection.index, rejection.status));
        }
        let charges = self.compute_storage_charges(&content.callers, fresh.iter().zip(is_new_topic));
        if let Some(rejection) = self.check_budgets(&charges).map_err(from_sql_error)? {
            return Ok(rejected_response(publish_preconditions::NO_INDEX, rejection));
        }
        let claims = publish_preconditions::unowned_claims(sql, &content.claims).map_err(from_sql_error)?;
        if fresh.is_empty() && claims.is_empty() && content.associations.is_empty() {
            return Ok(self.prepared_response(found, false));
        }
        let part = PreparedTransaction {
            keys: topics
                .into_iter()
                .map(LockKey::Topic)
                .chain(claims.iter().map(|claim| LockKey::Claim(claim.key.clone())))
                .collect(),
            bytes: fresh.iter().map(|envelope| envelope.body.len() as u64).sum(),
        };
        if !is_coordinator {
            if !self.participant.has_room_for(part.bytes) {
                return Err(Status::unavailable(
                    "too many publishes are prepared on this shard; nothing was stored",
                ));
            }
            sql.transaction(|| {
                prepared_publish_tables::insert(sql, transaction, &fresh, &claims)?;
                prepared_publish_tables::insert_associations(sql, transaction, &content.associations)
            })
            .map_err(from_sql_error)?;
            self.participant
                .prepared
                .borrow_mut()
                .insert(transaction, part.clone());
            self.schedule_recovery();
        }
        self.usage.prepared.borrow_mut().insert(transaction, charges);
        self.commit.locks.borrow_mut().acquire(transaction, part.keys);
        Ok(self.prepared_response(found, true))
    }

    fn prepared_response(&self, found: Vec<Found>, has_locks: bool) -> PrepareResponse {
        let earliest_ns = self.timestamps.earliest_ns(self.platform.now_ns());
        PrepareResponse {
            outcome: Some(prepare_response::Outcome::Prepared(Prepared {
                found,
                holds: has_locks,
                earliest_ns,
            })),
        }
    }

    /// Handles the "apply" call, which commits this shard's prepared part of a cross-shard publish. Does
    /// nothing if the transaction is already applied or was never prepared.
    pub(in crate::objects::shard) async fn handle_apply(
        self: &Rc<Self>,
        request: ApplyRequest,
    ) -> Result<ApplyResponse, Status> {
        self.commit_prepared(&request).await.map(|()| ApplyResponse {})
    }

    async fn commit_prepared(self: &Rc<Self>, request: &ApplyRequest) -> Result<(), Status> {
        let transaction = parse_transaction(request.transaction.as_ref())?;
        if !self.participant.prepared.borrow().contains_key(&transaction) {
            return Ok(());
        }
        let sql = self.platform.sql();
        let fresh = sql
            .transaction(|| self.commit_prepared_rows(transaction, request))
            .map_err(from_sql_error)?;
        self.participant.prepared.borrow_mut().remove(&transaction);
        self.schedule_envelope_expiry(&fresh);
        self.schedule_body_archiving(&fresh);
        self.spawn_push_flush();
        if let Err(error) = self.platform.sync().await {
            self.commit.mark_broken();
            return Err(outcome_unknown_error(&format!(
                "the applied changes may have been lost: {error}"
            )));
        }
        self.subscribers.broadcast(&self.platform, &fresh);
        self.release_locks(transaction);
        Ok(())
    }

    /// Moves the prepared rows to their final tables. Runs inside the SQL transaction.
    fn commit_prepared_rows(
        &self,
        transaction: Transaction,
        request: &ApplyRequest,
    ) -> Result<Vec<InsertedEnvelope>, SqlError> {
        let sql = self.platform.sql();
        let (envelopes, claims) = prepared_publish_tables::read(sql, transaction)?;
        if envelopes.len() as u64 != u64::from(request.count) {
            return Err(SqlError::Shape {
                column: 0,
                expected: "as many prepared envelopes as were decided",
                found: "a different number",
            });
        }
        let mut fresh = Vec::with_capacity(envelopes.len());
        for (sequence_id, envelope) in (request.first..).zip(envelopes) {
            let receipt = Receipt {
                sequence_id,
                server_ns: request.server_ns,
                expiry_ns: commit_decision::select_expiry_ns(&request.expiry_ns, &envelope),
            };
            let topic_id = envelope_rows::ensure_topic_id(sql, &envelope.topic)?;
            envelope_rows::insert(sql, topic_id, &envelope, &receipt)?;
            fresh.push(InsertedEnvelope {
                envelope,
                topic_id,
                receipt,
            });
        }
        self.charge_prepared_storage(transaction)?;
        publish_preconditions::store_claims(sql, &claims)?;
        let associations = prepared_publish_tables::read_associations(sql, transaction)?;
        for (association, sequence_id) in associations.iter().zip(&request.association_ids) {
            identity_associations::write(sql, association, *sequence_id)?;
        }
        prepared_publish_tables::delete(sql, transaction)?;
        self.timestamps.record(sql, &fresh, self.platform.now_ns())?;
        self.enqueue_push_events(&fresh)?;
        Ok(fresh)
    }

    /// Handles the "abort" call: discards this shard's part of a cross-shard publish and releases its locks.
    pub(in crate::objects::shard) fn abort(
        self: &Rc<Self>,
        request: AbortRequest,
    ) -> Result<AbortResponse, Status> {
        self.drop_prepared(parse_transaction(request.transaction.as_ref())?)?;
        Ok(AbortResponse {})
    }

    fn drop_prepared(self: &Rc<Self>, transaction: Transaction) -> Result<(), Status> {
        self.commit.queue.borrow_mut().remove_prepares(transaction);
        if self.participant.prepared.borrow().contains_key(&transaction) {
            let sql = self.platform.sql();
            sql.transaction(|| prepared_publish_tables::delete(sql, transaction))
                .map_err(from_sql_error)?;
            self.participant.prepared.borrow_mut().remove(&transaction);
        }
        self.release_locks(transaction);
        Ok(())
    }

    /// Asks the coordinator of each prepared transaction for its outcome. Does nothing if already running.
    pub(in crate::objects::shard) async fn query_outcomes(self: &Rc<Self>) {
        if self.participant.is_querying.replace(true) {
            return;
        }
        let asking = RunningGuard(&self.participant.is_querying);
        let transactions: Vec<Transaction> = self.participant.prepared.borrow().keys().copied().collect();
        for transaction in transactions {
            // Ignore errors: the next alarm retries.
            let _ = self.query_outcome(transaction).await;
        }
        drop(asking);
    }

    async fn query_outcome(self: &Rc<Self>, transaction: Transaction) -> Result<(), Status> {
        let request = OutcomeRequest {
            transaction: Some(transaction.to_wire()),
            shard: self.index,
        };
        let response = self
            .call_shard(transaction.shard, "outcome", request.encode_to_vec())
            .await?;
        let response: OutcomeResponse = call_result::decode_message(response)?;
        match response.outcome {
            Some(Outcome::Committed(request)) => self.commit_prepared(&request).await,
            Some(Outcome::Aborted(_)) => self.drop_prepared(transaction),
            Some(Outcome::Pending(_)) | None => Ok(()),
        }
    }
}

pub(super) fn parse_transaction(wire: Option<&TransactionId>) -> Result<Transaction, Status> {
    wire.map(Transaction::from_wire)
        .ok_or_else(|| Status::internal("the call is missing its transaction id"))
}

pub(super) fn busy_response() -> PrepareResponse {
    PrepareResponse {
        outcome: Some(prepare_response::Outcome::Busy(Busy {})),
    }
}

fn rejected_response(index: u32, status: Status) -> PrepareResponse {
    let failure = Some(call_result::to_failure(status));
    PrepareResponse {
        outcome: Some(prepare_response::Outcome::Refused(Refused { index, failure })),
    }
}
