//! Reads a few stored envelopes of one topic, outside the subscription.

use conclave_proto::xmtp::backend::v1::{
    Cursor, EnvelopeMeta, GroupMessage, QueryRequest, Topic, TopicQuery, WelcomeMessage, query_service,
};
use conclave_proto::{Rpc, RpcKind};

use super::call::Transport;

/// The backend's `Query` RPC, with a trimmed response type that covers only the two kinds of envelope that an
/// endpoint uses. The generated type would add the decoders for all identity updates to the wasm binary.
struct Query;

impl Rpc for Query {
    const PATH: &'static str = query_service::Query::PATH;
    const KIND: RpcKind = query_service::Query::KIND;
    type Request = QueryRequest;
    type Response = QueryResponse;
}

#[derive(prost::Message)]
struct QueryResponse {
    #[prost(message, repeated, tag = "1")]
    envelopes: Vec<ServerEnvelope>,
}

#[derive(prost::Message)]
pub(crate) struct ServerEnvelope {
    #[prost(message, tag = "1")]
    pub(crate) meta: Option<EnvelopeMeta>,
    #[prost(message, tag = "2")]
    pub(crate) envelope: Option<ClientEnvelope>,
}

#[derive(prost::Message)]
pub(crate) struct ClientEnvelope {
    #[prost(message, tag = "1")]
    pub(crate) group_message: Option<GroupMessage>,
    #[prost(message, tag = "2")]
    welcome_message: Option<WelcomeMessage>,
}

/// Returns up to `limit` envelopes that follow the sequence id `after` on `topic`. Makes a single attempt,
/// and returns an empty list if it fails.
pub(crate) async fn query(
    transport: &Transport,
    topic: &[u8],
    after: u64,
    limit: u32,
) -> Vec<ServerEnvelope> {
    let queries = vec![TopicQuery {
        topic: Some(Topic {
            topic: topic.to_vec().into(),
        }),
        cursor: Some(Cursor { sequence_id: after }),
    }];
    let response = transport.unary::<Query>(&QueryRequest { queries, limit }).await;
    response.map(|response| response.envelopes).unwrap_or_default()
}
