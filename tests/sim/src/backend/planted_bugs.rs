//! Implements the planted bugs that change messages between objects (see [`super::bugs`]).

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    rc::Rc,
};

use conclave_proto::conclave::{
    internal::v1::{
        ApplyRequest, FromShard, OutcomeResponse, PrepareRequest, PrepareResponse, StoreRequest,
        StoreResponse,
        from_shard::Message as Outgoing,
        outcome_response::{Aborted, Outcome},
        prepare_response::{self, Found, Prepared},
    },
    operator::v1::GetStatusResponse,
};
use conclave_topiclog::{messages::call_result, platform::ObjectName};
use prost::Message;

use super::{bugs::Bug, world::World};

#[derive(Default)]
pub(super) struct PlantedBugState {
    pages: RefCell<BTreeMap<Vec<u8>, Vec<u8>>>,
}

/// Runs a call on the target object, altering the request or the response if the planted bug affects it.
pub(super) async fn run_call(
    world: &Rc<World>,
    to: ObjectName,
    method: &str,
    request: Vec<u8>,
) -> Option<Vec<u8>> {
    let call = async |request| world.object(to).call(world, method, request).await.ok();
    match (world.bug, method) {
        (Some(Bug::PagesCached), "page") => {
            let known = world.bug_state.pages.borrow().get(&request).cloned();
            if known.is_some() {
                return known;
            }
            let reply = call(request.clone()).await?;
            world.bug_state.pages.borrow_mut().insert(request, reply.clone());
            Some(reply)
        }
        (Some(Bug::PublishSplit), "store") => split_publish(world, to, &request).await,
        (Some(Bug::BoundaryTooHigh), "status") => {
            let reply = call(request).await?;
            Some(alter_response(reply, |status: &mut GetStatusResponse| {
                status.closed_allocation_boundary = Some(status.last_allocated_sequence_id);
            }))
        }
        (Some(Bug::PendingAnsweredAborted), "outcome") => {
            let reply = call(request).await?;
            Some(alter_response(reply, |response: &mut OutcomeResponse| {
                if let Some(Outcome::Pending(_)) = response.outcome {
                    response.outcome = Some(Outcome::Aborted(Aborted {}));
                }
            }))
        }
        (Some(Bug::ServerTimePerShard), "apply") => {
            let now_ns = world.object(to).clock_ns(world);
            call(alter(&request, |apply: &mut ApplyRequest| {
                apply.server_ns = now_ns
            }))
            .await
        }
        (Some(Bug::HeadIgnored), "store") => {
            let request = alter(&request, |store: &mut StoreRequest| {
                for condition in &mut store.preconditions {
                    condition.expected_head = None;
                }
            });
            call(request).await
        }
        _ => call(request).await,
    }
}

/// Returns the fake success response that the planted bug gives the caller if this call fails, or `None` if
/// no bug affects the call.
pub(super) fn false_success(world: &World, method: &str, request: &[u8]) -> Option<Vec<u8>> {
    let response = match (world.bug?, method) {
        (Bug::DecisionDroppedEarly, "apply") | (Bug::HandOverAssumed, "hand_over") => Vec::new(),
        (Bug::DecideBeforeAllPrepared, "prepare") => {
            let request = PrepareRequest::decode(request).expect("a prepare request decodes");
            let found = vec![Found::default(); request.envelopes.len()];
            let outcome = Some(prepare_response::Outcome::Prepared(Prepared {
                found,
                holds: true,
                earliest_ns: 0,
            }));
            PrepareResponse { outcome }.encode_to_vec()
        }
        _ => return None,
    };
    Some(call_result::encode(Ok(response), None))
}

fn alter<M: Message + Default>(encoded: &[u8], change: impl FnOnce(&mut M)) -> Vec<u8> {
    let mut message = M::decode(encoded).expect("a message between objects decodes");
    change(&mut message);
    message.encode_to_vec()
}

fn alter_response<M: Message + Default>(reply: Vec<u8>, change: impl FnOnce(&mut M)) -> Vec<u8> {
    let decoded_reply = call_result::decode(reply);
    let result = decoded_reply.result.map(|response| alter(&response, change));
    call_result::encode(result, decoded_reply.router_instance.as_deref())
}

async fn split_publish(world: &Rc<World>, to: ObjectName, request: &[u8]) -> Option<Vec<u8>> {
    let whole = StoreRequest::decode(request).expect("a store request decodes");
    let mut receipts = Vec::new();
    for envelope in &whole.envelopes {
        let part = StoreRequest {
            envelopes: vec![envelope.clone()],
            ..whole.clone()
        };
        let reply = world
            .object(to)
            .call(world, "store", part.encode_to_vec())
            .await
            .ok()?;
        let decoded_reply = call_result::decode(reply);
        match decoded_reply.result {
            Ok(bytes) => receipts.extend(StoreResponse::decode(bytes).expect("receipts").receipts),
            Err(status) => {
                return Some(call_result::encode(
                    Err(status),
                    decoded_reply.router_instance.as_deref(),
                ));
            }
        }
    }
    Some(call_result::encode(
        Ok(StoreResponse {
            receipts,
            new_envelopes: 0,
        }
        .encode_to_vec()),
        None,
    ))
}

/// Returns whether a message from a shard is a push, which announces new envelopes.
pub(super) fn is_push(message: &[u8]) -> bool {
    let decoded = FromShard::decode(message).expect("a message of a shard decodes");
    matches!(decoded.message, Some(Outgoing::Push(_)))
}

/// Applies the planted bug to the messages that a shard sends on one stream.
#[derive(Default)]
pub(super) struct StreamFilter {
    misses_next_push: Cell<bool>,
}

impl StreamFilter {
    /// Returns the message as the session will receive it, or `None` if the planted bug drops it.
    pub(super) fn filter_message(&self, world: &World, message: Vec<u8>) -> Option<Vec<u8>> {
        let Some(bug) = world.bug else {
            return Some(message);
        };
        let mut decoded = FromShard::decode(&message[..]).expect("a message of a shard decodes");
        match (bug, decoded.message.as_mut()?) {
            (Bug::ChainIgnored, Outgoing::Push(push)) => {
                push.links.iter_mut().for_each(|link| link.previous = 0);
            }
            (Bug::TargetBeforeRegistration, Outgoing::Registered(_)) => self.misses_next_push.set(true),
            (Bug::TargetBeforeRegistration, Outgoing::Push(_)) if self.misses_next_push.take() => {
                return None;
            }
            (Bug::ReintroduceIgnored, Outgoing::Reintroduce(_)) => return None,
            _ => {}
        }
        Some(decoded.encode_to_vec())
    }
}
