//! Reads a few stored envelopes of one topic, outside the subscription.

use conclave_proto::xmtp::backend::v1::{
    Cursor, QueryRequest, ServerEnvelope, Topic, TopicQuery, query_service::Query,
};

use super::call::Transport;

/// Returns at most `limit` envelopes after the sequence id `after`. Makes one attempt, and returns none if it fails.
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
