#![forbid(unsafe_code)]
#![allow(
    missing_docs,
    reason = "the .proto files carry the documentation of the generated types"
)]
//! The wire types, generated from this crate's `.proto` files. After you edit one, run `cargo xtask proto`.
//!
//! - `xmtp.backend.v1`: the published API, with the `xmtp.identity` and `xmtp.mls` types it imports;
//! - `conclave.registry.v1`, `conclave.router.v1` and `conclave.operator.v1`: Conclave's own services;
//! - `conclave.internal.v1`: used only between the Worker and its Durable Objects;
//! - `grpc.health.v1` and `google.rpc`: standard gRPC types.
//!
//! Bytes fields are [`bytes::Bytes`], so a decoded message shares the input buffer.

use prost::Message;

mod generated {
    include!("generated/_all.rs");
}

pub use generated::{conclave, google, grpc, xmtp};

/// The file descriptor set of every `.proto` file here, for clients that build their types at run time.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!("generated/descriptors.binpb");

/// How many messages travel in each direction of an RPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RpcKind {
    /// One request, one response.
    Unary,
    /// One request, any number of responses.
    ServerStream,
    /// Any number of requests, one response.
    ClientStream,
    /// Any number of each.
    BidirectionalStream,
}

/// One RPC: its path and its message types. Implemented by the types in the generated service modules.
pub trait Rpc {
    /// The HTTP path, `/package.Service/Method`.
    const PATH: &'static str;
    /// How many messages travel in each direction.
    const KIND: RpcKind;
    /// The request message.
    type Request: Message + Default;
    /// The response message.
    type Response: Message + Default;
}
