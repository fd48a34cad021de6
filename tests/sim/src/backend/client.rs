//! A simulated client that follows the API's retry rules.
//!
//! After UNAVAILABLE or DEADLINE_EXCEEDED, the client resends the same bytes through any Worker. It never
//! retries after INVALID_ARGUMENT, OUT_OF_RANGE or UNIMPLEMENTED (API-224, API-284). After OUT_OF_RANGE, it
//! queries the topics to find out what was stored (API-290).

use std::{cell::RefCell, pin::pin, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{Caller, CallerId};
use conclave_proto::{
    Rpc,
    conclave::operator::v1::{GetStatusRequest, operator_service::GetStatus},
    xmtp::backend::v1::{
        Cursor, EnvelopeMeta, PublishRequest, PublishResponse, QueryNewestRequest, QueryRequest,
        ServerEnvelope, Topic, TopicQuery,
        publish_service::Publish,
        query_service::{Query, QueryNewest},
    },
};
use conclave_topiclog::CallContext;
use futures_channel::oneshot;
use futures_util::future::{Either, select};
use prost::Message;
use sha2::{Digest as _, Sha256};

use super::{
    bugs::Bug,
    edge::Edge,
    faults::Fault,
    history::{History, RecordedRequest, RecordedResponse, meta_id, meta_topic},
    world::World,
};

#[derive(Clone)]
pub(super) struct Client {
    pub(super) world: Rc<World>,
    pub(super) edges: Rc<Vec<Edge>>,
    pub(super) history: Rc<RefCell<History>>,
    pub(super) index: usize,
}

/// A publish request, reused for every attempt.
#[derive(Clone)]
pub(super) struct PreparedPublish {
    pub(super) number: usize,
    pub(super) request: PublishRequest,
    pub(super) expected_router_instance: Option<String>,
}

impl Client {
    /// Sends a publish request, and retries until it succeeds or fails permanently.
    pub(super) async fn publish(&self, prepared: &PreparedPublish) -> Result<Vec<EnvelopeMeta>, Status> {
        loop {
            match self.try_publish(prepared).await {
                Err(status) if may_retry(&status) => self.back_off().await,
                Err(status) if status.code == Code::OutOfRange => {
                    let topics = {
                        let history = self.history.borrow();
                        let keys = &history.publishes[prepared.number].keys;
                        let mut topics: Vec<Bytes> = keys.iter().map(|(topic, _)| topic.clone()).collect();
                        topics.sort();
                        topics.dedup();
                        topics
                    };
                    self.read_to_end(topics.into_iter().map(|topic| (topic, 0)).collect(), 5)
                        .await;
                    return Err(status);
                }
                outcome => return outcome,
            }
        }
    }

    /// Returns a call context that identifies this client as a distinct caller, so that the shards' queue
    /// reordering and budget accounting are exercised.
    pub(super) fn context(&self) -> CallContext {
        let account = CallerId::api_key(&self.index.to_string());
        CallContext::for_caller(Caller::with_account(account, None))
    }

    /// Sends a publish request without retrying.
    pub(super) async fn try_publish(&self, prepared: &PreparedPublish) -> Result<Vec<EnvelopeMeta>, Status> {
        let context = CallContext {
            expected_router_instance: prepared.expected_router_instance.clone(),
            ..self.context()
        };
        let asked = RecordedRequest::Publish(prepared.number);
        self.call_recorded::<Publish, _>(asked, &prepared.request, context, |response| {
            RecordedResponse::Receipts(response.envelope_metas.clone())
        })
        .await
        .map(|response| response.envelope_metas)
    }

    /// Queries one page, and returns its envelopes' metadata and its `has_more` flag.
    pub(super) async fn query(
        &self,
        positions: &[(Bytes, u64)],
        limit: u32,
    ) -> Result<(Vec<EnvelopeMeta>, bool), Status> {
        let request = QueryRequest {
            queries: positions.iter().map(to_query).collect(),
            limit,
        };
        let asked = RecordedRequest::Query {
            positions: positions.to_vec(),
            limit,
        };
        let came = |envelopes: &[ServerEnvelope], has_more| RecordedResponse::Page {
            metas: envelopes.iter().map(stored_meta).collect(),
            has_more,
        };
        let has_more = |continuation: &Option<_>| {
            continuation.as_ref().is_some_and(
                |continuation: &conclave_proto::xmtp::backend::v1::Continuation| continuation.has_more,
            )
        };
        let response = self
            .call_recorded::<Query, _>(asked, &request, self.context(), |response| {
                came(&response.envelopes, has_more(&response.continuation))
            })
            .await?;
        let metas = response.envelopes.iter().map(stored_meta).collect();
        Ok((metas, has_more(&response.continuation)))
    }

    /// Reads from `positions` to the end, with retries and smaller pages as needed.
    pub(super) async fn read_to_end(
        &self,
        mut positions: Vec<(Bytes, u64)>,
        limit: u32,
    ) -> Vec<EnvelopeMeta> {
        let mut all = Vec::new();
        let mut limit = limit;
        loop {
            match self.query(&positions, limit).await {
                Ok((metas, has_more)) => {
                    for (topic, after) in &mut positions {
                        let ids = metas
                            .iter()
                            .filter(|meta| meta_topic(meta) == *topic)
                            .map(meta_id);
                        *after = ids.max().unwrap_or(*after).max(*after);
                    }
                    let is_stuck = metas.is_empty();
                    all.extend(metas);
                    if !has_more || is_stuck {
                        return all;
                    }
                }
                Err(status) if may_retry(&status) => self.back_off().await,
                // The page exceeded the maximum response size, so retry with half the limit.
                Err(status) if status.code == Code::OutOfRange && limit > 1 => limit /= 2,
                Err(_) => return all,
            }
        }
    }

    /// Queries the newest envelope of each topic, without retrying.
    pub(super) async fn query_newest(&self, topics: Vec<Bytes>) {
        let request = QueryNewestRequest {
            topics: topics.iter().map(to_topic).collect(),
            include_full_envelope: self.world.random.chance(500),
        };
        let _ = self
            .call_recorded::<QueryNewest, _>(
                RecordedRequest::Newest(topics),
                &request,
                self.context(),
                |response| {
                    let metas = response.results.iter().filter_map(|result| result.meta.clone());
                    RecordedResponse::Newest(metas.collect())
                },
            )
            .await;
    }

    /// Requests the boundary and the last allocated id, without retrying.
    pub(super) async fn status(&self) -> Result<(Option<u64>, u64), Status> {
        let response = self
            .call_recorded::<GetStatus, _>(
                RecordedRequest::Status,
                &GetStatusRequest {},
                CallContext::operator(),
                |response| RecordedResponse::Status {
                    boundary: response.closed_allocation_boundary,
                    last_allocated: response.last_allocated_sequence_id,
                },
            )
            .await?;
        Ok((
            response.closed_allocation_boundary,
            response.last_allocated_sequence_id,
        ))
    }

    pub(super) async fn back_off(&self) {
        let milliseconds = self.world.random.between(5, 1_500);
        self.world.sleep_ms(milliseconds).await;
    }

    async fn call_recorded<R: Rpc, F>(
        &self,
        asked: RecordedRequest,
        request: &R::Request,
        context: CallContext,
        came: F,
    ) -> Result<R::Response, Status>
    where
        F: FnOnce(&R::Response) -> RecordedResponse,
    {
        let edge = self.world.random.below(self.edges.len());
        let invoked_ns = self.world.executor.now_ns();
        let attempt = self
            .history
            .borrow_mut()
            .record_request(self.index, edge, invoked_ns, asked);
        let message = request.encode_to_vec().into();
        let outcome = self.send(edge, R::PATH, message, context).await;
        let outcome = outcome.and_then(|bytes| {
            R::Response::decode(&bytes[..]).map_err(|_| Status::internal("a response does not decode"))
        });
        let recorded = match &outcome {
            Ok(response) => came(response),
            Err(status) => RecordedResponse::Failure(status.code, status.message.clone()),
        };
        self.history.borrow_mut().record_response(attempt, recorded);
        outcome
    }

    /// Sends one request. The network may lose it or its response, and the Worker may crash.
    pub(super) async fn send(
        &self,
        edge: usize,
        path: &'static str,
        message: Bytes,
        mut context: CallContext,
    ) -> Result<Vec<u8>, Status> {
        let (sender, receiver) = oneshot::channel();
        let world = Rc::clone(&self.world);
        let timeout_ms = match world.random.below(4) {
            0 => world.random.between(50, 4_000),
            _ => 30_000,
        };
        if world.random.chance(500) {
            context.deadline_ms = u32::try_from(timeout_ms).ok();
        }
        let (cancellation, backend) = self.edges[edge].current();
        let is_publish = path == Publish::PATH;
        self.world.executor.spawn(async move {
            world.wait_for_network().await;
            if world.should_inject(Fault::Edge) {
                return;
            }
            let length = message.len();
            let mut sender = Some(sender);
            if is_publish && world.has_bug(Bug::StoredAfterOutOfRange) && world.random.chance(100) {
                let rejection = Status::out_of_range("the response is too long");
                let _ = sender.take().map(|sender| sender.send(Err(rejection)));
                world.sleep_ms(world.random.between(100, 2_000)).await;
            }
            let running = async { backend.handle_unary(path, message, length, &context).await };
            let Some(reply) = cancellation.run_until_cancelled(running).await else {
                return;
            };
            let mut result = reply.result.map(|response| response.to_vec());
            if is_publish && world.has_bug(Bug::MetadataOfTheAnswer) {
                result = result.map(|bytes| with_server_time(&bytes, world.wall_ns()));
            }
            world.wait_for_network().await;
            if world.should_inject(Fault::Edge) {
                return;
            }
            let _ = sender.map(|sender| sender.send(result));
        });
        let timeout = pin!(self.world.sleep_ms(timeout_ms));
        match select(receiver, timeout).await {
            Either::Left((Ok(result), _)) => result,
            Either::Left((Err(_), _)) => Err(Status::unavailable("the connection was lost")),
            Either::Right(_) => Err(Status::deadline_exceeded("no answer in time")),
        }
    }
}

/// Returns whether a request that failed with `status` may be retried unchanged (API-284).
pub(super) fn may_retry(status: &Status) -> bool {
    matches!(status.code, Code::Unavailable | Code::DeadlineExceeded)
}

/// Computes an envelope's hash (API-211). The simulation encodes envelopes exactly as the backend does.
pub(super) fn envelope_hash(envelope: &impl Message) -> Bytes {
    Bytes::copy_from_slice(&Sha256::digest(envelope.encode_to_vec()))
}

pub(super) fn to_query((topic, after): &(Bytes, u64)) -> TopicQuery {
    TopicQuery {
        topic: Some(to_topic(topic)),
        cursor: Some(Cursor { sequence_id: *after }),
    }
}

fn to_topic(topic: &Bytes) -> Topic {
    Topic { topic: topic.clone() }
}

/// Returns a stored envelope's metadata. Clears the hash if the body does not match it, so that checkers
/// notice.
pub(super) fn stored_meta(stored: &ServerEnvelope) -> EnvelopeMeta {
    let mut meta = stored.meta.clone().unwrap_or_default();
    let body = stored.envelope.as_ref().map(envelope_hash).unwrap_or_default();
    if super::history::envelope_key(&meta).1 != body {
        meta.message_hash = None;
    }
    meta
}

fn with_server_time(bytes: &[u8], now_ns: u64) -> Vec<u8> {
    let mut response = PublishResponse::decode(bytes).expect("a response decodes");
    response
        .envelope_metas
        .iter_mut()
        .for_each(|meta| meta.server_ns = now_ns);
    response.encode_to_vec()
}
