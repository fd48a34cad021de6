#![forbid(unsafe_code)]
//! Verifies the signatures of smart contract wallets by querying the nodes of their blockchains.
//!
//! *The contract* is XMTP's Backend API contract. `docs/specifications.md` links to it and explains ids such
//! as API-271.
//!
//! - [`blockchain_verifier`]: the interface that the backend calls. Start here;
//! - [`chain_node_routes`]: the chains that a deployment supports, and the URLs of their nodes;
//! - [`evm`]: implements the interface for EVM chains, over a transport that the caller supplies.

pub mod blockchain_verifier;
pub mod chain_node_routes;
pub mod evm;
