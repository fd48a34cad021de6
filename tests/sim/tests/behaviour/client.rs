//! A test client that builds envelopes and calls the backend's RPCs with wire-encoded messages.

use std::{future::Future, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_proto::{
    Rpc,
    conclave::operator::v1::{GetStatusRequest, GetStatusResponse, operator_service::GetStatus},
    xmtp::backend::v1::{
        ClientEnvelope, Cursor, EnvelopeMeta, PublishRequest, QueryNewestRequest, QueryNewestResponse,
        QueryRequest, QueryResponse, ServerEnvelope, SubscribeRequest, SubscribeResponse,
        SubscribeStaticRequest, SubscribeStaticResponse, Topic, TopicQuery, WelcomeMessage,
        client_envelope::Payload,
        publish_service::Publish,
        query_service::{Query, QueryNewest},
        subscribe_request,
        subscription_service::{Subscribe, SubscribeStatic},
        welcome_message,
    },
};
use conclave_topiclog::{
    Backend, CallContext, RequestSender, StreamSession, messages::routing::ShardRouting,
};
use prost::Message;

use super::{
    edition::Edition,
    world::{Worker, World},
};

/// The MLS content types for an application message and a commit (RFC 9420, section 6).
pub(crate) const APPLICATION: u8 = 1;
pub(crate) const COMMIT: u8 = 3;

/// The name of a test group. In the contract's edition of the wire format, this is also the group's id; see
/// [`Edition`].
pub(crate) type GroupId = [u8; 16];

/// Returns a group id whose topic is on `shard`. Each `n` gives a different group.
pub(crate) fn group_on_shard(world: &World, shard: u32, n: u32) -> GroupId {
    let routing = ShardRouting::initial(world.configuration().shard_count);
    (0u32..)
        .map(|salt| {
            let mut group = [0; 16];
            group[..4].copy_from_slice(&n.to_be_bytes());
            group[4..8].copy_from_slice(&salt.to_be_bytes());
            group
        })
        .find(|group| routing.shard_for(&group_topic(group)) == shard)
        .expect("some group lies there")
}

/// Returns the id of test group `n`, whose topic may be on any shard.
pub(crate) fn group(n: u32) -> GroupId {
    let mut group = [0xaa; 16];
    group[..4].copy_from_slice(&n.to_be_bytes());
    group
}

pub(crate) fn group_topic(group: &GroupId) -> Vec<u8> {
    Edition::current().group_topic(group)
}

/// Builds a group message by wrapping `ciphertext` in an MLS PrivateMessage.
pub(crate) fn typed_message(group: &GroupId, content_type: u8, ciphertext: &[u8]) -> ClientEnvelope {
    Edition::current().message(group, content_type, ciphertext)
}

pub(crate) fn message(group: &GroupId, text: &str) -> ClientEnvelope {
    typed_message(group, APPLICATION, text.as_bytes())
}

pub(crate) fn welcome(installation_key: [u8; 32], text: &str) -> ClientEnvelope {
    let v1 = welcome_message::V1 {
        installation_key: Bytes::copy_from_slice(&installation_key),
        data: Bytes::copy_from_slice(text.as_bytes()),
        ..Default::default()
    };
    let version = Some(welcome_message::Version::V1(v1));
    ClientEnvelope {
        payload: Some(Payload::WelcomeMessage(WelcomeMessage { version })),
    }
}

pub(crate) fn commit_log_entry(group: &GroupId, sequence_id: u64) -> ClientEnvelope {
    Edition::current().commit_log_entry(group, sequence_id)
}

pub(crate) fn error_code<T>(result: Result<T, Status>) -> Code {
    result.map_or_else(|status| status.code, |_| Code::Ok)
}

pub(crate) fn meta_id(meta: &EnvelopeMeta) -> u64 {
    meta.cursor.as_ref().expect("a cursor").sequence_id
}

pub(crate) fn ids(metas: &[EnvelopeMeta]) -> Vec<u64> {
    metas.iter().map(meta_id).collect()
}

pub(crate) fn stored_ids(envelopes: &[ServerEnvelope]) -> Vec<u64> {
    envelopes
        .iter()
        .map(|stored| meta_id(stored.meta.as_ref().expect("metadata")))
        .collect()
}

pub(crate) fn topic_query(topic: &[u8], cursor: u64) -> TopicQuery {
    TopicQuery {
        topic: Some(Topic {
            topic: Bytes::copy_from_slice(topic),
        }),
        cursor: Some(Cursor { sequence_id: cursor }),
    }
}

/// Calls an RPC. The future borrows nothing, so it can outlive the caller.
pub(crate) fn call<R: Rpc>(
    backend: &Rc<Backend<Worker>>,
    request: &R::Request,
    context: CallContext,
) -> impl Future<Output = Result<R::Response, Status>> + use<R> + 'static
where
    R::Response: 'static,
{
    let backend = Rc::clone(backend);
    let message = Bytes::from(request.encode_to_vec());
    async move {
        let reply = backend
            .handle_unary(R::PATH, message.clone(), message.len(), &context)
            .await;
        reply
            .result
            .map(|bytes| R::Response::decode(&bytes[..]).expect("a response decodes"))
    }
}

pub(crate) fn publish(
    backend: &Rc<Backend<Worker>>,
    envelopes: Vec<ClientEnvelope>,
) -> impl Future<Output = Result<Vec<EnvelopeMeta>, Status>> + use<> + 'static {
    let published = call::<Publish>(backend, &PublishRequest { envelopes }, CallContext::operator());
    async move { published.await.map(|response| response.envelope_metas) }
}

pub(crate) fn query(
    backend: &Rc<Backend<Worker>>,
    queries: Vec<TopicQuery>,
    limit: u32,
) -> impl Future<Output = Result<QueryResponse, Status>> + use<> + 'static {
    call::<Query>(backend, &QueryRequest { queries, limit }, CallContext::operator())
}

/// Synchronous helpers that run a call to completion.
impl World {
    pub(crate) fn client(&self) -> Rc<Backend<Worker>> {
        Rc::new(Backend::new(self.worker(), self.configuration()))
    }

    pub(crate) fn call<R: Rpc>(&self, request: &R::Request) -> Result<R::Response, Status>
    where
        R::Response: 'static,
    {
        self.run(call::<R>(&self.client(), request, CallContext::operator()))
    }

    pub(crate) fn publish(&self, envelopes: Vec<ClientEnvelope>) -> Result<Vec<EnvelopeMeta>, Status> {
        self.run(publish(&self.client(), envelopes))
    }

    pub(crate) fn publish_expecting(
        &self,
        envelopes: Vec<ClientEnvelope>,
        instance: &str,
    ) -> Result<Vec<EnvelopeMeta>, Status> {
        let context = CallContext {
            expected_router_instance: Some(instance.to_owned()),
            ..CallContext::operator()
        };
        let request = PublishRequest { envelopes };
        self.run(call::<Publish>(&self.client(), &request, context))
            .map(|response| response.envelope_metas)
    }

    /// Publishes one message and returns its sequence id.
    pub(crate) fn publish_text(&self, group: &GroupId, text: &str) -> u64 {
        meta_id(&self.publish(vec![message(group, text)]).expect("published")[0])
    }

    pub(crate) fn query(&self, queries: Vec<TopicQuery>, limit: u32) -> Result<QueryResponse, Status> {
        self.run(query(&self.client(), queries, limit))
    }

    /// Returns a topic's envelopes in order, up to 1,000 of them.
    pub(crate) fn read_all(&self, topic: &[u8]) -> Vec<ServerEnvelope> {
        self.query(vec![topic_query(topic, 0)], 1_000)
            .expect("a page")
            .envelopes
    }

    pub(crate) fn newest(&self, topics: &[Vec<u8>], full: bool) -> Result<QueryNewestResponse, Status> {
        let topics = topics
            .iter()
            .map(|topic| Topic {
                topic: topic.clone().into(),
            })
            .collect();
        self.call::<QueryNewest>(&QueryNewestRequest {
            topics,
            include_full_envelope: full,
        })
    }

    pub(crate) fn status(&self) -> GetStatusResponse {
        self.call::<GetStatus>(&GetStatusRequest {}).expect("a status")
    }

    pub(crate) fn subscribe(&self, topics: Vec<TopicQuery>) -> Result<StreamSession<Worker>, Status> {
        self.try_subscribe(topics).expect("a stream opens")
    }

    pub(crate) fn try_subscribe(
        &self,
        topics: Vec<TopicQuery>,
    ) -> Option<Result<StreamSession<Worker>, Status>> {
        let backend = self.client();
        let message = Bytes::from(SubscribeStaticRequest { topics }.encode_to_vec());
        self.try_run(async move {
            let context = CallContext::operator();
            backend
                .open_server_stream(SubscribeStatic::PATH, message.clone(), message.len(), &context)
                .await
        })
    }

    /// Returns all frames that are ready, and the error status if the stream has failed.
    pub(crate) fn frames(
        &self,
        stream: &mut StreamSession<Worker>,
    ) -> (Vec<SubscribeStaticResponse>, Option<Status>) {
        match self.take_frames(stream) {
            (frames, Some(Err(status))) => (frames, Some(status)),
            (frames, _) => (frames, None),
        }
    }

    /// Returns all frames that are ready, and the stream's final result if it has ended.
    pub(crate) fn take_frames<F: Message + Default>(
        &self,
        stream: &mut StreamSession<Worker>,
    ) -> (Vec<F>, Option<Result<(), Status>>) {
        let mut frames = Vec::new();
        loop {
            self.settle();
            match poll_once(stream) {
                None => return (frames, None),
                Some(Some(Ok(frame))) => frames.push(F::decode(&frame[..]).expect("a frame decodes")),
                Some(Some(Err(status))) => return (frames, Some(Err(status))),
                Some(None) => return (frames, Some(Ok(()))),
            }
        }
    }

    pub(crate) fn open_duplex(&self) -> Duplex {
        let backend = self.client();
        let opened = self.run(async move {
            backend
                .open_bidi_stream(Subscribe::PATH, &CallContext::operator())
                .await
        });
        let (stream, requests) = opened.expect("a stream");
        Duplex { stream, requests }
    }
}

/// Both directions of a Subscribe stream.
pub(crate) struct Duplex {
    pub(crate) stream: StreamSession<Worker>,
    pub(crate) requests: RequestSender<Worker>,
}

impl Duplex {
    pub(crate) fn send(&self, request: subscribe_request::Request) {
        let frame = SubscribeRequest {
            request: Some(request),
        };
        self.requests.push(frame.encode_to_vec().into());
    }

    pub(crate) fn update(&self, id: u64, adds: Vec<TopicQuery>, removes: &[Vec<u8>]) {
        let removes = removes.iter().map(|topic| Topic {
            topic: topic.clone().into(),
        });
        self.send(subscribe_request::Request::Update(subscribe_request::Update {
            id,
            adds,
            removes: removes.collect(),
        }));
    }

    /// Returns all frames that are ready, and the stream's final result if it has ended.
    pub(crate) fn frames(&mut self, world: &World) -> (Vec<SubscribeResponse>, Option<Result<(), Status>>) {
        world.take_frames(&mut self.stream)
    }
}

/// Polls the stream once. Returns `None` if it is pending.
pub(crate) fn poll_once(stream: &mut StreamSession<Worker>) -> Option<Option<Result<Vec<u8>, Status>>> {
    use futures_util::FutureExt as _;
    let mut next = Box::pin(stream.next());
    (&mut next).now_or_never()
}
