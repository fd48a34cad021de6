//! Writes a batch in one SQL transaction: the rows of single-shard publishes, and the decisions of
//! cross-shard publishes that this shard coordinates. Start at `insert_batch`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{Decision, NewEnvelope, StoreResponse, store_response::Receipt};
use conclave_sql::SqlError;

use super::{
    commit_decision::{self, DecidedPublish, DecisionError, PendingDecision},
    commit_queue::{PendingPublish, WorkItem, distinct_topics},
    locks::{self, Transaction},
    publish_preconditions,
    sequence_id_tracker::AllocatedIdRange,
};
use crate::{
    objects::shard::{
        Shard,
        rows::{
            envelope_rows::{self, InsertedEnvelope, LookupResult},
            erased_topics, identity_associations,
        },
    },
    platform::ObjectPlatform,
};

/// The idempotency key: topic and hash.
pub(super) type IdempotencyKey = (Bytes, Bytes);

/// The result of one item in a batch.
pub(super) enum ItemOutcome {
    Stored(Result<StoreResponse, Status>),
    Decided(Result<DecidedPublish, DecisionError>),
}

/// The results of a committed batch.
pub(super) struct CommittedBatch {
    pub(super) outcomes: Vec<ItemOutcome>,
    pub(super) fresh: Vec<InsertedEnvelope>,
}

/// Working state while a batch is inserted.
pub(super) struct BatchState<'a> {
    pub(super) found: HashMap<IdempotencyKey, LookupResult>,
    pub(super) topic_ids: HashMap<Bytes, i64>,
    pub(super) allocation: Option<&'a AllocatedIdRange>,
    pub(super) next: u64,
    pub(super) fresh: Vec<InsertedEnvelope>,
    pub(super) decisions: Vec<(Transaction, Decision)>,
}

impl BatchState<'_> {
    /// Returns the timestamp for the batch's next publish. Returns 0 if the batch has no id allocation, since
    /// it then stores no envelopes.
    fn server_ns(&self) -> u64 {
        self.allocation
            .map_or(0, |allocation| allocation.server_ns(self.next))
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Looks up which of the batch's envelopes are already stored.
    pub(super) fn find_stored_envelopes(
        &self,
        batch: &[WorkItem],
    ) -> Result<HashMap<IdempotencyKey, LookupResult>, SqlError> {
        let envelopes = publish_items(batch).flat_map(|waiting| &waiting.content.envelopes);
        let keys: BTreeSet<IdempotencyKey> = envelopes
            .map(|envelope| (envelope.topic.clone(), envelope.hash.clone()))
            .collect();
        let keys: Vec<IdempotencyKey> = keys.into_iter().collect();
        let asked: Vec<(&[u8], &[u8])> = keys.iter().map(|(topic, hash)| (&topic[..], &hash[..])).collect();
        let found = envelope_rows::find_each(self.platform.sql(), &asked)?;
        Ok(keys.into_iter().zip(found).collect())
    }

    /// Inserts every item of the batch. Must run inside the SQL transaction. The earlier duplicate lookup in
    /// `state.found` is still valid, because only the commit loop writes to unlocked topics.
    pub(super) fn insert_batch(
        &self,
        batch: &[WorkItem],
        mut state: BatchState<'_>,
    ) -> Result<(CommittedBatch, Vec<(Transaction, Decision)>), SqlError> {
        let mut outcomes = Vec::with_capacity(batch.len());
        for item in batch {
            outcomes.push(match item {
                WorkItem::Publish(waiting) => ItemOutcome::Stored(self.insert_publish(waiting, &mut state)?),
                WorkItem::Decide(deciding) => {
                    ItemOutcome::Decided(self.insert_decision(deciding, &mut state)?)
                }
                WorkItem::Prepare(_) => {
                    ItemOutcome::Stored(Err(Status::internal("a batch must not contain a prepare")))
                }
            });
        }
        let BatchState { fresh, decisions, .. } = state;
        self.timestamps
            .record(self.platform.sql(), &fresh, self.platform.now_ns())?;
        self.enqueue_push_events(&fresh)?;
        Ok((CommittedBatch { outcomes, fresh }, decisions))
    }

    fn insert_publish(
        &self,
        waiting: &PendingPublish,
        state: &mut BatchState<'_>,
    ) -> Result<Result<StoreResponse, Status>, SqlError> {
        if let Some(rejection) =
            router_mismatch_error(waiting.expected_router_instance.as_deref(), state.allocation)
        {
            return Ok(Err(rejection));
        }
        let content = &waiting.content;
        let look_up =
            |envelope: &NewEnvelope| state.found.get(&(envelope.topic.clone(), envelope.hash.clone()));
        if content
            .envelopes
            .iter()
            .any(|envelope| look_up(envelope) == Some(&LookupResult::ErasedTopic))
        {
            return Ok(Err(erased_topics::closed_error()));
        }
        let is_new = |envelope: &&NewEnvelope| !matches!(look_up(envelope), Some(LookupResult::Stored(_)));
        let fresh = distinct_topics(content.envelopes.iter().filter(is_new));
        let is_locked = |topic| {
            self.commit
                .locks
                .borrow()
                .is_locked(&locks::LockKey::Topic(topic))
        };
        assert!(
            !fresh.iter().cloned().any(is_locked),
            "a locked topic must not grow"
        );
        if let Some(rejection) = publish_preconditions::check(self.platform.sql(), content, &fresh)? {
            return Ok(Err(rejection.status));
        }
        let charged = content.envelopes.iter().filter_map(|envelope| {
            let LookupResult::New { topic_id } = look_up(envelope)? else {
                return None;
            };
            Some((
                envelope,
                topic_id.is_none() && !state.topic_ids.contains_key(&envelope.topic),
            ))
        });
        let charges = self.compute_storage_charges(&content.callers, charged);
        if let Some(rejection) = self.check_budgets(&charges)? {
            return Ok(Err(rejection));
        }
        let server_ns = state.server_ns();
        let expiries: Result<Vec<u64>, Status> = content
            .envelopes
            .iter()
            .map(|envelope| commit_decision::expiry_ns(&self.configuration, envelope.retention(), server_ns))
            .collect();
        let expiries = match expiries {
            Ok(expiries) => expiries,
            Err(rejection) => return Ok(Err(rejection)),
        };
        let mut receipts = Vec::with_capacity(content.envelopes.len());
        let mut new_ids = BTreeMap::new();
        for ((position, envelope), expiry_ns) in (0u32..).zip(&content.envelopes).zip(expiries) {
            let key = (envelope.topic.clone(), envelope.hash.clone());
            let receipt = match state.found.get(&key) {
                Some(LookupResult::Stored(receipt)) => *receipt,
                known => {
                    let topic_id = match known {
                        Some(LookupResult::New { topic_id }) => *topic_id,
                        _ => None,
                    };
                    let receipt = Receipt {
                        sequence_id: state.next,
                        server_ns,
                        expiry_ns,
                    };
                    self.insert_envelope(envelope, topic_id, receipt, state)?;
                    new_ids.insert(position, receipt.sequence_id);
                    state.next += 1;
                    state.found.insert(key, LookupResult::Stored(receipt));
                    receipt
                }
            };
            receipts.push(receipt);
        }
        self.charge_storage(&charges)?;
        publish_preconditions::store_claims(self.platform.sql(), &content.claims)?;
        for association in &content.associations {
            let sequence_id = new_ids.get(&association.envelope).copied().unwrap_or(0);
            identity_associations::write(self.platform.sql(), association, sequence_id)?;
        }
        Ok(Ok(StoreResponse {
            receipts,
            new_envelopes: new_ids.len() as u32,
        }))
    }

    /// Writes the commit decision and this shard's own rows for a cross-shard publish. This is the publish's
    /// commit point.
    fn insert_decision(
        &self,
        deciding: &PendingDecision,
        state: &mut BatchState<'_>,
    ) -> Result<Result<DecidedPublish, DecisionError>, SqlError> {
        if let Some(rejection) =
            router_mismatch_error(deciding.expected_router_instance.as_deref(), state.allocation)
        {
            return Ok(Err(DecisionError::Rejected(rejection)));
        }
        if !self.coordinator.is_undecided(deciding.transaction) {
            let rejection = Status::unavailable("the publish was aborted; nothing was stored");
            return Ok(Err(DecisionError::Rejected(rejection)));
        }
        let server_ns = state.server_ns();
        let expiry_ns =
            match commit_decision::expiries_by_class(&self.configuration, &deciding.classes, server_ns) {
                Ok(expiry_ns) => expiry_ns,
                Err(rejection) => return Ok(Err(DecisionError::Rejected(rejection))),
            };
        let decided = DecidedPublish::new(deciding, state.next, server_ns, expiry_ns);
        for (sequence_id, envelope) in (decided.first..).zip(&deciding.local.envelopes) {
            let receipt = Receipt {
                sequence_id,
                server_ns,
                expiry_ns: commit_decision::select_expiry_ns(&decided.expiry_ns, envelope),
            };
            let topic_id = envelope_rows::ensure_topic_id(self.platform.sql(), &envelope.topic)?;
            self.insert_envelope(envelope, Some(topic_id), receipt, state)?;
        }
        self.charge_prepared_storage(deciding.home)?;
        publish_preconditions::store_claims(self.platform.sql(), &deciding.local.claims)?;
        for association in &deciding.local.associations {
            let sequence_id = deciding.update_sequence_id(association, decided.first);
            identity_associations::write(self.platform.sql(), association, sequence_id)?;
        }
        state.next += deciding.id_count() as u64;
        if !decided.decision.parts.is_empty() {
            commit_decision::insert(self.platform.sql(), deciding.transaction, &decided.decision)?;
            state
                .decisions
                .push((deciding.transaction, decided.decision.clone()));
        }
        Ok(Ok(decided))
    }

    fn insert_envelope(
        &self,
        envelope: &NewEnvelope,
        topic_id: Option<i64>,
        receipt: Receipt,
        state: &mut BatchState<'_>,
    ) -> Result<(), SqlError> {
        let sql = self.platform.sql();
        let topic_id = match topic_id.or_else(|| state.topic_ids.get(&envelope.topic).copied()) {
            Some(topic_id) => topic_id,
            None => {
                let topic_id = envelope_rows::insert_topic(sql, &envelope.topic)?;
                state.topic_ids.insert(envelope.topic.clone(), topic_id);
                topic_id
            }
        };
        envelope_rows::insert(sql, topic_id, envelope, &receipt)?;
        state.fresh.push(InsertedEnvelope {
            envelope: envelope.clone(),
            topic_id,
            receipt,
        });
        Ok(())
    }
}

fn publish_items(batch: &[WorkItem]) -> impl Iterator<Item = &PendingPublish> {
    batch.iter().filter_map(|item| match item {
        WorkItem::Publish(waiting) => Some(waiting),
        _ => None,
    })
}

pub(super) fn decision_items(batch: &[WorkItem]) -> impl Iterator<Item = &PendingDecision> {
    batch.iter().filter_map(|item| match item {
        WorkItem::Decide(deciding) => Some(deciding),
        _ => None,
    })
}

/// Returns an error if the publish expects a Router instance other than the one that allocated the ids.
fn router_mismatch_error(expected: Option<&str>, allocation: Option<&AllocatedIdRange>) -> Option<Status> {
    let expected = expected?;
    let current = allocation.map(|allocation| allocation.router_instance.as_str());
    if current == Some(expected) {
        return None;
    }
    Some(Status::failed_precondition(format!(
        "the Router instance is {}, not {expected}; nothing was stored",
        current.unwrap_or("unknown")
    )))
}
