//! Queries EVM chain nodes to check whether smart contract wallets accept signatures (contract section 6,
//! API-231, API-271).
//!
//! Nodes are untrusted, so their responses are limited in size, decoded without panicking and checked against
//! each other. A bad response is treated as a node outage, never as a verdict on the signature. All I/O and
//! clock access go through a [`Transport`].
//!
//! - [`validator`]: the EVM program that a node runs to check a signature;
//! - [`rpc`]: builds JSON-RPC requests and decodes responses;
//! - [`block_header`]: checks that a block is fresh;
//! - [`verdict_cache`]: caches the nodes' verdicts;
//! - [`client`]: checks all the signatures in a request. Start here.

pub mod block_header;
pub mod client;
#[cfg(test)]
mod client_tests;
pub mod rpc;
pub mod validator;
pub mod verdict_cache;

pub use client::{EvmChainVerifier, Transport, TransportError};
