//! Validates new key packages, publish signatures and identity updates: the admission checks that go beyond
//! parsing (contract section 3.1, API-222, API-230 to 235, API-296 to 298). Start at `Backend::validate`.
//!
//! Duplicates are exempt. A key package or a signed envelope is looked up in storage only if it fails
//! validation. A duplicate identity update is found while reading its inbox's log. Validation follows request
//! order and stops at the first failure, so the lowest failing index is reported (API-223).
//!
//! The result is valid only for the logs as they were read. The publish therefore carries preconditions,
//! claims and associations, which the shards check and store atomically.

use std::collections::HashMap;

use bytes::Bytes;
use conclave_envelope::{
    AdmittedEnvelope, PendingValidation, Topic,
    key_package::ParsedKeyPackage,
    request::{AdmittedPublish, PublishFailure},
};
use conclave_grpc_web::Status;
use conclave_identity::{
    CandidateUpdate, ChangeKind, HandleOwner, History, IdentityFailure, Rejection, ValidatedUpdate,
    ValidationInputs, WalletQuery, WalletVerdict,
    update_conflicts::{UpdateSummary, find_inbox_conflict, is_handle_claimed_earlier},
};
use conclave_proto::{
    conclave::internal::v1::{Association, Claim, Precondition},
    xmtp::{backend::v1::publish_error::Reason, identity::associations::IdentityUpdate},
};
use futures_util::FutureExt as _;

use super::{Backend, CallContext, identity_storage_keys};
use crate::platform::Platform;

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The checks and extra writes that the shards perform when they store a publish.
#[derive(Debug, Default)]
pub(super) struct StoreConditions {
    pub(super) preconditions: Vec<Precondition>,
    pub(super) claims: Vec<Claim>,
    pub(super) associations: Vec<Association>,
}

/// The reason a publish did not pass validation.
#[derive(Debug)]
pub(super) enum ValidationError {
    /// An envelope is invalid. Later envelopes were not checked.
    Invalid(PublishFailure),
    /// No envelope is known to be invalid, but some could not be validated.
    Undecided(Status),
}

/// The first occurrence of an envelope in the request.
struct DistinctEnvelope<'a> {
    index: usize,
    /// The envelope's position among the request's distinct envelopes.
    position: u32,
    admitted: &'a AdmittedEnvelope,
}

/// An identity update and the log it is validated against.
struct PendingIdentityUpdate<'a> {
    entry: &'a DistinctEnvelope<'a>,
    candidate: CandidateUpdate,
    history: History,
    head: u64,
}

impl<P: Platform> Backend<P> {
    /// Validates the key packages, publish signatures and identity updates of a publish.
    pub(super) async fn validate(
        &self,
        publish: &AdmittedPublish,
        context: &CallContext,
    ) -> Result<StoreConditions, ValidationError> {
        if publish
            .envelopes()
            .iter()
            .all(|admitted| admitted.pending_validation().is_none())
        {
            return Ok(StoreConditions::default());
        }
        // Boxed, so that a cold isolate compiles these checks only if it needs them (decision 0001).
        self.validate_pending(publish, context).boxed_local().await
    }

    async fn validate_pending(
        &self,
        publish: &AdmittedPublish,
        context: &CallContext,
    ) -> Result<StoreConditions, ValidationError> {
        let entries: Vec<DistinctEnvelope<'_>> = (0..)
            .zip(publish.distinct_envelopes())
            .map(|(position, (index, admitted))| DistinctEnvelope {
                index,
                position,
                admitted,
            })
            .collect();
        let updates: Vec<(&DistinctEnvelope<'_>, &IdentityUpdate)> = entries
            .iter()
            .filter_map(|entry| match entry.admitted.pending_validation() {
                Some(PendingValidation::IdentityUpdate(update)) => Some((entry, update)),
                _ => None,
            })
            .collect();
        let in_request: Vec<UpdateSummary> = updates
            .iter()
            .map(|(entry, update)| {
                let inbox = inbox_id_from_topic(entry.admitted.topic());
                UpdateSummary::new(entry.index, inbox, *entry.admitted.message_hash(), update)
            })
            .collect();
        let mut first_failure = FirstFailure::default();
        if let Some(index) = find_inbox_conflict(&in_request) {
            first_failure.record_rejection(index, &Rejection::SecondOfInbox);
        }
        let alone = self
            .validate_stateless(&entries, &mut first_failure, context)
            .await;
        let conditions = self
            .validate_updates(&updates, &in_request, &mut first_failure, context)
            .await;
        match first_failure.failure {
            Some(failure) => Err(ValidationError::Invalid(failure)),
            None => alone.and(conditions).map_err(ValidationError::Undecided),
        }
    }

    /// Runs the checks that depend only on the envelope and the current time, and records the first failure
    /// in `first_failure`.
    async fn validate_stateless(
        &self,
        entries: &[DistinctEnvelope<'_>],
        first_failure: &mut FirstFailure,
        context: &CallContext,
    ) -> Result<(), Status> {
        let now_seconds = self.platform.now_ns() / NANOS_PER_SECOND;
        let failing: Vec<(&DistinctEnvelope<'_>, Reason, String)> = entries
            .iter()
            .filter(|entry| first_failure.is_before_first_failure(entry.index))
            .filter_map(|entry| {
                let (reason, why) =
                    validate_envelope(entry.admitted.pending_validation()?, now_seconds).err()?;
                Some((entry, reason, why))
            })
            .collect();
        let envelopes: Vec<&AdmittedEnvelope> = failing.iter().map(|(entry, ..)| entry.admitted).collect();
        let is_stored = self.are_envelopes_stored(&envelopes, context).await?;
        let first = failing.iter().zip(is_stored).find(|(_, is_stored)| !is_stored);
        if let Some(((entry, reason, why), _)) = first {
            first_failure.record_failure(entry.index, *reason, why);
        }
        Ok(())
    }

    /// Validates updates in request order and records rejections in `first_failure`. `Err` means validation
    /// could not finish.
    async fn validate_updates(
        &self,
        updates: &[(&DistinctEnvelope<'_>, &IdentityUpdate)],
        in_request: &[UpdateSummary],
        first_failure: &mut FirstFailure,
        context: &CallContext,
    ) -> Result<StoreConditions, Status> {
        let (pending, damage) = self.prepare_updates(updates, first_failure, context).await?;
        let verdicts = self.verify_on_chains(&pending, context).await;
        let owners = self.look_up_handle_owners(&pending, context).await?;
        let max_entries = self.configuration.limits.max_identity_entries;
        let mut undecided = damage;
        let mut conditions = StoreConditions::default();
        for (pending, owner) in pending.iter().zip(owners) {
            let index = pending.entry.index;
            let inputs = ValidationInputs {
                verdicts: &|wallet_query: &WalletQuery| {
                    let verdict = verdicts.get(wallet_query).copied();
                    verdict.unwrap_or(WalletVerdict::Unavailable)
                },
                handles: &self.configuration.handles,
                handle_owner: match is_handle_claimed_earlier(in_request, index) {
                    true => HandleOwner::OtherInbox,
                    false => owner,
                },
                now_ns: self.platform.now_ns(),
            };
            let outcome = {
                let mut cache = self.isolate.state_cache().borrow_mut();
                pending.candidate.validate(&pending.history, &inputs, &mut cache)
            };
            match outcome {
                Ok(validated) => conditions.add(pending, &validated, max_entries),
                // The wallet signature's block may have only just become too old, in which case a concurrent
                // request may have stored the same update since the log was read. If so, treat this one as a
                // duplicate instead of rejecting it.
                Err(IdentityFailure::Rejected(Rejection::BlockNotFresh))
                    if self
                        .are_envelopes_stored(&[pending.entry.admitted], context)
                        .await?
                        == [true] => {}
                Err(IdentityFailure::Rejected(rejection)) => {
                    first_failure.record_rejection(index, &rejection);
                    break;
                }
                Err(failure) => undecided = undecided.or(Some(to_inconclusive_status(&failure))),
            }
        }
        match undecided {
            Some(status) => Err(status),
            None => Ok(conditions),
        }
    }

    /// Reads the updates' logs and runs the checks that need neither state nor a chain. Returns the new
    /// updates that pass, and the error for the first damaged log.
    async fn prepare_updates<'a>(
        &self,
        updates: &[(&'a DistinctEnvelope<'a>, &IdentityUpdate)],
        first_failure: &mut FirstFailure,
        context: &CallContext,
    ) -> Result<(Vec<PendingIdentityUpdate<'a>>, Option<Status>), Status> {
        let updates = updates
            .iter()
            .take_while(|(entry, _)| first_failure.is_before_first_failure(entry.index));
        let updates: Vec<_> = updates.collect();
        let keys = updates
            .iter()
            .map(|(entry, _)| (*entry.admitted.topic(), *entry.admitted.message_hash()));
        let logs = self.read_identity_logs(keys, context).await?;
        let mut pending = Vec::with_capacity(logs.len());
        let mut damage = None;
        for ((entry, update), log) in updates.into_iter().zip(logs) {
            let history = match log.history {
                _ if log.is_stored => continue,
                Ok(history) => history,
                Err(failure) => {
                    damage = damage.or(Some(to_inconclusive_status(&failure)));
                    continue;
                }
            };
            let hash = *entry.admitted.message_hash();
            let max = self.configuration.limits.max_identity_entries;
            match CandidateUpdate::start_validation(update, hash, history.entry_count(), max) {
                Ok(candidate) => pending.push(PendingIdentityUpdate {
                    entry,
                    candidate,
                    history,
                    head: log.head,
                }),
                Err(rejection) => {
                    first_failure.record_rejection(entry.index, &rejection);
                    break;
                }
            }
        }
        Ok((pending, damage))
    }

    async fn verify_on_chains(
        &self,
        pending: &[PendingIdentityUpdate<'_>],
        context: &CallContext,
    ) -> HashMap<WalletQuery, WalletVerdict> {
        let wallet_queries: Vec<&WalletQuery> = pending
            .iter()
            .flat_map(|pending| pending.candidate.wallet_queries())
            .collect();
        if wallet_queries.is_empty() {
            return HashMap::new();
        }
        let Ok(_requests) = self
            .acquire_chain_connections(wallet_queries.len(), context)
            .await
        else {
            return wallet_queries
                .into_iter()
                .map(|wallet_query| (wallet_query.clone(), WalletVerdict::Unavailable))
                .collect();
        };
        let verdicts = self
            .isolate
            .chain_verifier()
            .verify_for_update(&wallet_queries, self.call_deadline_ms(context));
        let verdicts = verdicts.await;
        for verdict in &verdicts {
            let is_valid =
                (*verdict != WalletVerdict::Unavailable).then_some(*verdict == WalletVerdict::Valid);
            self.isolate.activity().record_wallet_check(is_valid);
        }
        wallet_queries.into_iter().cloned().zip(verdicts).collect()
    }

    /// Looks up which inbox owns the handle that each update claims. Returns `Nobody` for an update that
    /// claims no handle.
    async fn look_up_handle_owners(
        &self,
        pending: &[PendingIdentityUpdate<'_>],
        context: &CallContext,
    ) -> Result<Vec<HandleOwner>, Status> {
        let keys = pending.iter().filter_map(|pending| {
            let handle = pending.candidate.claimed_handle()?;
            Some(identity_storage_keys::for_handle(handle))
        });
        let keys: Vec<Bytes> = keys.collect();
        let owners = self.resolve_inboxes(&keys, &[], context).await?;
        let owner = |pending: &PendingIdentityUpdate<'_>| {
            let key = identity_storage_keys::for_handle(pending.candidate.claimed_handle()?);
            let owner = owners.get(&key)?;
            Some(
                match owner.as_ref() == pending.entry.admitted.topic().identifier() {
                    true => HandleOwner::SameInbox,
                    false => HandleOwner::OtherInbox,
                },
            )
        };
        Ok(pending
            .iter()
            .map(|pending| owner(pending).unwrap_or(HandleOwner::Nobody))
            .collect())
    }
}

impl StoreConditions {
    fn add(
        &mut self,
        pending: &PendingIdentityUpdate<'_>,
        validated: &ValidatedUpdate,
        max_identity_entries: u32,
    ) {
        let DistinctEnvelope {
            index,
            position,
            admitted,
        } = pending.entry;
        let index = u32::try_from(*index).unwrap_or(u32::MAX);
        let inbox = Bytes::copy_from_slice(admitted.topic().identifier());
        self.preconditions.push(Precondition {
            topic: Bytes::copy_from_slice(admitted.topic().as_bytes()),
            expected_head: Some(pending.head),
            max_entries: Some(max_identity_entries),
            index,
        });
        self.claims
            .extend(validated.claimed_handle.iter().map(|handle| Claim {
                key: identity_storage_keys::for_handle(handle),
                owner: inbox.clone(),
                index,
            }));
        self.associations
            .extend(validated.changes.iter().map(|change| Association {
                key: identity_storage_keys::for_identifier(&change.key),
                inbox: inbox.clone(),
                is_live: change.change == ChangeKind::Added,
                envelope: *position,
            }));
    }
}

/// The validation failure with the lowest envelope index found so far.
#[derive(Debug, Default)]
struct FirstFailure {
    failure: Option<PublishFailure>,
}

impl FirstFailure {
    /// Returns whether `index` is below that of every known failure, in which case its envelope still needs
    /// checking.
    fn is_before_first_failure(&self, index: usize) -> bool {
        let first_failure = self.failure.as_ref().and_then(PublishFailure::index);
        first_failure.is_none_or(|first_failure| index < first_failure)
    }

    fn record_rejection(&mut self, index: usize, rejection: &Rejection) {
        self.record_failure(index, rejection.reason(), rejection);
    }

    fn record_failure(&mut self, index: usize, reason: Reason, why: impl std::fmt::Display) {
        if self.is_before_first_failure(index) {
            self.failure = Some(PublishFailure::not_admitted(index, reason, why));
        }
    }
}

fn validate_envelope(unchecked: &PendingValidation, now_seconds: u64) -> Result<(), (Reason, String)> {
    match unchecked {
        PendingValidation::KeyPackage(bytes) => validate_key_package(bytes, now_seconds),
        PendingValidation::Signature(signature) => signature
            .verify()
            .map_err(|error| (Reason::InvalidSignature, error.to_string())),
        // Identity updates are validated against their logs in `validate_updates`.
        PendingValidation::IdentityUpdate(_) => Ok(()),
    }
}

fn validate_key_package(bytes: &[u8], now_seconds: u64) -> Result<(), (Reason, String)> {
    // Parsing should not fail here, because the key package already parsed when the request was admitted.
    let parsed =
        ParsedKeyPackage::parse(bytes).map_err(|error| (Reason::MalformedPayload, error.to_string()))?;
    match parsed.validate(now_seconds) {
        Ok(_) => Ok(()),
        Err(error) => Err((Reason::InvalidKeyPackage, error.to_string())),
    }
}

/// Returns the 32-byte inbox id of an identity topic.
fn inbox_id_from_topic(topic: &Topic) -> [u8; 32] {
    topic.identifier().try_into().unwrap_or_default()
}

/// Returns the status for a failure that leaves the validity of an identity update undetermined.
fn to_inconclusive_status(failure: &IdentityFailure) -> Status {
    let message = format!("{failure}; nothing was stored");
    match failure {
        IdentityFailure::NoVerdict { .. } => Status::unavailable(message),
        IdentityFailure::DamagedHistory { .. } | IdentityFailure::Rejected(_) => Status::internal(message),
    }
}
