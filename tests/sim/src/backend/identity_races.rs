//! Clients that compete for the next position on an identity topic, and for handles.
//!
//! They call the shards directly, as `Backend` does after validating an identity update: read the topic,
//! require that its head is unchanged, and claim the update's handle (API-232, API-234, API-296). The history
//! records each call as a publish.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{
        Claim, NewEnvelope, Precondition, Retention, StoreRequest, StoreResponse, store_response::Receipt,
    },
    xmtp::backend::v1::{ClientEnvelope, Cursor, EnvelopeMeta, MessageHash, Topic, message_hash::Hash},
};
use conclave_topiclog::{
    messages::{call_result, routing::ShardRouting, shard_count_redirect, shard_placement::ShardPlacement},
    platform::{CallError, ObjectName},
};
use futures_util::future::join;
use prost::Message as _;

use super::{
    client::{Client, envelope_hash, may_retry},
    envelopes::Destination,
    history::{Condition, Publish, RecordedRequest, RecordedResponse, meta_id},
    workload::Plan,
};

/// The entry limit of an identity topic. It is low so that some publishes exceed it.
const ENTRIES_MAX: u32 = 4;
/// How long a client waits for a shard, in milliseconds.
const STORE_DEADLINE_MS: u32 = 20_000;

/// Updates one or two inboxes, in one publish or in two concurrent publishes that claim the same handle.
pub(super) async fn run(client: &Client, plan: &Plan) {
    let random = &client.world.random;
    let one = *random.pick(&plan.inboxes);
    let other = *random.pick(&plan.inboxes);
    match random.below(3) {
        0 => {
            let handle = random.pick(&plan.handles);
            let one = [one];
            let other = [other];
            let claiming = |inboxes| update_inboxes(client, plan, inboxes, Some(handle));
            join(claiming(&one), claiming(&other)).await;
        }
        1 if one != other => update_inboxes(client, plan, &[one, other], None).await,
        _ => update_inboxes(client, plan, &[one], None).await,
    }
}

/// Publishes an identity update to each of `inboxes`. The updates claim the handle `claimed` if it is given,
/// and otherwise sometimes a random handle. The publish sometimes includes a group message too.
async fn update_inboxes(client: &Client, plan: &Plan, inboxes: &[Destination], claimed: Option<&Bytes>) {
    let mut conditions = Vec::new();
    let mut request = StoreRequest::default();
    for (index, inbox) in (0u32..).zip(inboxes.iter().copied()) {
        let topic = inbox.topic();
        let log = client.read_to_end(vec![(topic.clone(), 0)], 5).await;
        let mut head = log.last().map_or(0, meta_id);
        if client.world.random.chance(100) {
            // Use a stale head, as if the client had read the topic before its latest update.
            head = log.iter().rev().nth(1).map_or(0, meta_id);
        }
        let (_, update) = plan.envelope(inbox, false);
        request
            .envelopes
            .push(to_new_envelope(topic.clone(), &update, Retention::Exempt));
        request.preconditions.push(Precondition {
            index,
            topic: topic.clone(),
            expected_head: Some(head),
            max_entries: Some(ENTRIES_MAX),
        });
        let random = &client.world.random;
        let handle = (claimed.is_some() || random.chance(300)).then(|| {
            let handle = claimed.unwrap_or_else(|| random.pick(&plan.handles)).clone();
            request.claims.push(Claim {
                index,
                key: handle.clone(),
                owner: topic.clone(),
            });
            handle
        });
        conditions.push(Condition {
            topic,
            expected_head: head,
            entries_max: ENTRIES_MAX,
            handle,
        });
    }
    if client.world.random.chance(300) {
        let destination = plan.destinations[0];
        let (_, envelope) = plan.envelope(destination, false);
        let message = to_new_envelope(destination.topic(), &envelope, Retention::GroupMessage);
        if matches!(destination, Destination::Group(_) | Destination::SignedGroup(_)) {
            request.envelopes.push(message);
        }
    }
    let number = {
        let mut history = client.history.borrow_mut();
        let envelopes = request.envelopes.iter();
        history.publishes.push(Publish {
            keys: envelopes
                .map(|new| (new.topic.clone(), new.hash.clone()))
                .collect(),
            conditions,
            ..Publish::default()
        });
        history.publishes.len() - 1
    };
    while let Err(status) = store(client, number, &request).await {
        if !may_retry(&status) {
            break;
        }
        client.back_off().await;
    }
}

fn to_new_envelope(topic: Bytes, envelope: &ClientEnvelope, retention: Retention) -> NewEnvelope {
    NewEnvelope {
        topic,
        hash: envelope_hash(envelope),
        retention: retention.into(),
        body: envelope.encode_to_vec().into(),
        ..NewEnvelope::default()
    }
}

/// Sends the request to the coordinator (the lowest-numbered shard involved), without retrying.
async fn store(client: &Client, number: usize, request: &StoreRequest) -> Result<(), Status> {
    let world = &client.world;
    let routing = ShardRouting::initial(world.shard_count.get());
    let mut encoded = request.encode_to_vec();
    shard_count_redirect::append_shard_count(&mut encoded, &routing);
    let home = ShardPlacement::compute(request, &routing).coordinator_shard();
    let invoked_ns = world.executor.now_ns();
    let attempt = client.history.borrow_mut().record_request(
        client.index,
        0,
        invoked_ns,
        RecordedRequest::Publish(number),
    );
    let called = world
        .call(ObjectName::Shard(home), "store", encoded, STORE_DEADLINE_MS)
        .await;
    let outcome = match called {
        Ok(reply) => call_result::decode(reply).result.and_then(|bytes| {
            StoreResponse::decode(bytes).map_err(|_| Status::internal("receipts do not decode"))
        }),
        Err(CallError::DeadlineExceeded { .. }) => Err(Status::deadline_exceeded("no answer in time")),
        Err(lost) => Err(Status::unavailable(lost.to_string())),
    };
    if let Some(count) = outcome
        .as_ref()
        .err()
        .and_then(shard_count_redirect::shard_count_from_status)
    {
        world.shard_count.set(count);
    }
    let came = match &outcome {
        Ok(response) => {
            let stored = request.envelopes.iter().zip(&response.receipts);
            RecordedResponse::Receipts(
                stored
                    .map(|(new, receipt)| meta_from_receipt(new, receipt))
                    .collect(),
            )
        }
        Err(status) => RecordedResponse::Failure(status.code, status.message.clone()),
    };
    client.history.borrow_mut().record_response(attempt, came);
    outcome.map(drop)
}

fn meta_from_receipt(new: &NewEnvelope, receipt: &Receipt) -> EnvelopeMeta {
    EnvelopeMeta {
        cursor: Some(Cursor {
            sequence_id: receipt.sequence_id,
        }),
        server_ns: receipt.server_ns,
        message_hash: Some(MessageHash {
            hash: Some(Hash::Sha256(new.hash.clone())),
        }),
        topic: Some(Topic {
            topic: new.topic.clone(),
        }),
        expiry_ns: receipt.expiry_ns,
        is_commit_or_proposal: new.is_commit_or_proposal,
    }
}
