//! Encodes a stream's control frames, which contain no envelopes.

use conclave_proto::xmtp::backend::v1::{
    self as wire, CatchupTarget, Ping, Pong, subscribe_response, subscribe_static_response,
};
use prost::Message as _;

/// Encodes the Started frame that opens a static stream.
pub(super) fn encode_static_started(keepalive_interval_ms: u32, targets: Vec<CatchupTarget>) -> Vec<u8> {
    encode_static(subscribe_static_response::Response::Started(
        subscribe_static_response::Started {
            keepalive_interval_ms,
            targets,
        },
    ))
}

/// Encodes the Keepalive frame that is sent when a static stream is idle.
pub(super) fn encode_keepalive() -> Vec<u8> {
    encode_static(subscribe_static_response::Response::Keepalive(
        subscribe_static_response::Keepalive {},
    ))
}

/// Encodes the Started frame that opens a bidirectional stream.
pub(super) fn encode_started(keepalive_interval_ms: u32) -> Vec<u8> {
    encode_bidirectional(subscribe_response::Response::Started(
        subscribe_response::Started {
            keepalive_interval_ms,
        },
    ))
}

/// Encodes the Applied frame that acknowledges the update `id`.
pub(super) fn encode_applied(id: u64, added_targets: Vec<CatchupTarget>) -> Vec<u8> {
    encode_bidirectional(subscribe_response::Response::Applied(
        subscribe_response::Applied { id, added_targets },
    ))
}

/// Encodes the Ping frame that is sent when a bidirectional stream is idle.
pub(super) fn encode_ping(nonce: u64) -> Vec<u8> {
    encode_bidirectional(subscribe_response::Response::Ping(Ping { nonce }))
}

/// Encodes the Pong frame that replies to a client's Ping.
pub(super) fn encode_pong(nonce: u64) -> Vec<u8> {
    encode_bidirectional(subscribe_response::Response::Pong(Pong { nonce }))
}

fn encode_static(response: subscribe_static_response::Response) -> Vec<u8> {
    wire::SubscribeStaticResponse {
        response: Some(response),
    }
    .encode_to_vec()
}

fn encode_bidirectional(response: subscribe_response::Response) -> Vec<u8> {
    wire::SubscribeResponse {
        response: Some(response),
    }
    .encode_to_vec()
}
