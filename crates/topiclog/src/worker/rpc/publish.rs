//! Publish: admits the envelopes, then sends them all to the lowest-numbered shard involved (contract section
//! 3).

use bytes::Bytes;
use conclave_envelope::{
    AdmittedEnvelope,
    request::{AdmittedPublish, PublishFailure, publish::PUBLISH_ERROR_TYPE_URL},
};
use conclave_grpc_web::Status;
use conclave_limits::Caller;
use conclave_proto::{
    conclave::internal::v1::{NewEnvelope, StoreRequest, StoreResponse, store_response::Receipt},
    xmtp::backend::v1 as wire,
};
use prost::Message as _;

use super::{Backend, CallContext, decode_message, invitations, publish_cost, validation::ValidationError};
use crate::{
    configuration::resource_budgets::candidate_payers,
    messages::{call_result, envelope_meta, shard_count_redirect, shard_placement::ShardPlacement},
    platform::{ObjectName, Platform},
};

impl<P: Platform> Backend<P> {
    pub(super) async fn publish(&self, message: Bytes, context: &CallContext) -> Result<Vec<u8>, Status> {
        let envelopes = publish_cost::count_envelopes(&message).unwrap_or(0);
        let result = self.admit_and_store(message, context).await;
        self.isolate
            .activity()
            .record_publish(envelopes, result.as_ref().map(|(_, stored)| *stored));
        result.map(|(response, _)| response.encode_to_vec())
    }

    /// Validates, charges and stores a publish. Returns the response and the number of envelopes that were
    /// new.
    async fn admit_and_store(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<(wire::PublishResponse, u32), Status> {
        let meter = self.caller_meter(&context.caller);
        publish_cost::check_rate_limit_early(&meter, &message)?;
        let _memory = self.acquire_publish_memory(&message, context).await?;
        let (publish, failure) = AdmittedPublish::decode_prefix(message, &self.configuration.limits);
        let failure = invitations::find_oversized_invitation(&publish).or(failure);
        publish_cost::charge(&meter, &context.caller, publish.envelopes())?;
        let validate = async |backend: &Self| match &failure {
            None => backend
                .validate(&publish, context)
                .await
                .map_err(|rejection| match rejection {
                    ValidationError::Invalid(failure) => to_status(&failure),
                    ValidationError::Undecided(status) => status,
                }),
            Some(failure) => Err(backend.first_rejection(&publish, failure, context).await),
        };
        let conditions = self.run_with_rerouting(validate).await?;
        self.charge_many_topic_publish(&publish, context)?;
        let request = StoreRequest {
            envelopes: publish
                .distinct_envelopes()
                .map(|(_, admitted)| to_new_envelope(admitted, &context.caller))
                .collect(),
            expected_router_instance: context.expected_router_instance.clone(),
            preconditions: conditions.preconditions,
            claims: conditions.claims,
            associations: conditions.associations,
            callers: candidate_payers(&context.caller)
                .map(|id| id.to_string())
                .collect(),
        };
        if request.envelopes.is_empty() && request.expected_router_instance.is_none() {
            return Ok((wire::PublishResponse::default(), 0));
        }
        let response = self
            .run_with_rerouting(async |backend| backend.store(&request, context).await)
            .await?;
        let StoreResponse {
            receipts,
            new_envelopes,
        } = decode_message(response)?;
        build_envelope_metadata(&publish, &receipts)
            .map(|envelope_metas| (wire::PublishResponse { envelope_metas }, new_envelopes))
    }

    async fn store(&self, request: &StoreRequest, context: &CallContext) -> Result<Bytes, Status> {
        // Reserve space for the shard count, so that appending it does not reallocate and copy megabytes.
        let mut encoded = Vec::with_capacity(request.encoded_len() + shard_count_redirect::COUNT_BYTES_MAX);
        request.encode_raw(&mut encoded);
        shard_count_redirect::append_shard_count(&mut encoded, &self.routing);
        let home = ShardPlacement::compute(request, &self.routing).coordinator_shard();
        let deadline_ms = self.call_deadline_ms(context);
        let sent = match &self.links {
            Some(links) => links.send_store_request(home, encoded, deadline_ms),
            None => Err(encoded),
        };
        let call_result = match sent {
            Ok(call_result) => call_result.await,
            Err(unsent) => {
                let home = ObjectName::Shard(home);
                self.platform.call(home, "store", unsent, deadline_ms).await
            }
        };
        self.handle_call_result(call_result::decode(call_result?))
    }

    /// Returns the status for the first invalid envelope of a publish: `failure`, unless one of the envelopes
    /// `before` it fails validation (API-223). If an outage prevents validating those, `failure` is reported.
    async fn first_rejection(
        &self,
        before: &AdmittedPublish,
        failure: &PublishFailure,
        context: &CallContext,
    ) -> Status {
        if failure.index().is_none() {
            return to_status(failure);
        }
        match self.validate(before, context).await {
            Err(ValidationError::Invalid(other)) if other.index() < failure.index() => to_status(&other),
            _ => to_status(failure),
        }
    }
}

fn to_new_envelope(admitted: &AdmittedEnvelope, caller: &Caller) -> NewEnvelope {
    NewEnvelope {
        topic: Bytes::copy_from_slice(admitted.topic().as_bytes()),
        hash: Bytes::copy_from_slice(admitted.message_hash()),
        body: admitted.stored_bytes().clone(),
        is_commit_or_proposal: admitted.is_commit_or_proposal(),
        retention: admitted.retention().into(),
        inviter: invitations::inviter_id(admitted, caller),
    }
}

/// Builds the response metadata: one entry per envelope, in request order (API-221). `receipts` contains one
/// receipt per distinct envelope.
fn build_envelope_metadata(
    publish: &AdmittedPublish,
    receipts: &[Receipt],
) -> Result<Vec<wire::EnvelopeMeta>, Status> {
    let mut receipt_by_index = vec![None; publish.envelopes().len()];
    let mut receipts_left = receipts.iter();
    for (index, _) in publish.distinct_envelopes() {
        if let Some(slot) = receipt_by_index.get_mut(index) {
            *slot = receipts_left.next();
        }
    }
    publish
        .envelopes()
        .iter()
        .zip(publish.first_occurrence_indexes())
        .map(|(admitted, first)| {
            let receipt = receipt_by_index.get(*first).copied().flatten();
            receipt.map(|receipt| to_envelope_meta(admitted, receipt))
        })
        .collect::<Option<_>>()
        .ok_or_else(|| Status::internal("a shard returned fewer receipts than the number of envelopes sent"))
}

fn to_envelope_meta(admitted: &AdmittedEnvelope, receipt: &Receipt) -> wire::EnvelopeMeta {
    let hash = Bytes::copy_from_slice(admitted.message_hash());
    let topic = admitted.topic().to_wire().topic;
    envelope_meta::build(topic, hash, admitted.is_commit_or_proposal(), *receipt)
}

/// Converts a publish failure to the status that the client receives (API-223).
fn to_status(failure: &PublishFailure) -> Status {
    let message = failure.to_string();
    match failure {
        PublishFailure::Invalid { .. } => match failure.to_publish_error() {
            Some(detail) => {
                Status::invalid_argument(message).with_detail(PUBLISH_ERROR_TYPE_URL, detail.encode_to_vec())
            }
            None => Status::invalid_argument(message),
        },
        PublishFailure::WireTooLong { .. } => Status::out_of_range(message),
    }
}
