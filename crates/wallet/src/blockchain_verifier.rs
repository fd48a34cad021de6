//! The interface for verifying smart contract wallet signatures on a chain (contract section 6, API-231,
//! API-271).
//!
//! Only the Worker uses it, never a shard. A deployment with chains supplies an implementation of
//! [`ChainVerifier`]; one without uses [`NoChainVerifier`].

use std::fmt;

use bytes::Bytes;
use conclave_identity::{AccountId, WalletQuery, WalletVerdict};
use futures_util::future::{LocalBoxFuture, ready};

/// The block at which a signature is verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BlockChoice {
    /// The block with this number.
    Number(u64),
    /// The latest block at the time the chain is queried.
    Latest,
}

/// A request to verify a wallet signature according to ERC-6492, which tries counterfactual deployment, then
/// ERC-1271, then plain key recovery.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ChainSignatureQuery {
    /// The claimed signer and its chain.
    pub account: AccountId,
    /// The block at which to verify.
    pub block: BlockChoice,
    /// The signed hash.
    pub hash: [u8; 32],
    /// The signature, in whatever form the wallet defines.
    pub signature: Bytes,
}

/// The result of verifying a wallet signature. It never changes for a given question and block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ChainVerdict {
    /// Whether the wallet accepts the signature.
    pub is_valid: bool,
    /// The number of the block at which the signature was verified.
    pub block_number: u64,
}

/// The amount of work that a verification requires from chain nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChainCost {
    /// The number of signatures that have no cached verdict.
    pub signatures: usize,
    /// The number of cached verdicts for which a node must confirm that the block is still on the chain.
    pub headers: usize,
}

/// The error returned when a signature could not be checked. It is reported as UNAVAILABLE, never as a valid
/// or invalid signature (API-231).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("could not get a verdict from chain {chain_id}: {reason}")]
pub struct ChainUnavailable {
    /// The EIP-155 chain id.
    pub chain_id: u64,
    /// A human-readable reason.
    pub reason: String,
}

impl ChainUnavailable {
    /// Creates the error for a chain that is not configured.
    #[must_use]
    pub fn no_route(chain_id: u64) -> ChainUnavailable {
        ChainUnavailable {
            chain_id,
            reason: "this chain is not configured in this deployment".to_owned(),
        }
    }
}

/// Verifies signatures on a deployment's chains. Methods take batches, so that shared data is read once.
///
/// Every future resolves within `deadline_ms` of the call, without a verdict if necessary.
pub trait ChainVerifier: fmt::Debug {
    /// Returns the work that [`ChainVerifier::verify`] would currently require from chain nodes. The default
    /// implementation assumes that nothing is cached.
    fn cost(&self, wallet_queries: &[ChainSignatureQuery]) -> ChainCost {
        ChainCost {
            signatures: wallet_queries.len(),
            headers: 0,
        }
    }

    /// Verifies signatures. Returns one verdict per question, in order, or fails as a whole.
    fn verify<'a>(
        &'a self,
        wallet_queries: &'a [ChainSignatureQuery],
        deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Result<Vec<ChainVerdict>, ChainUnavailable>>;

    /// Verifies the wallet signatures of a new identity update and the freshness of their blocks
    /// ([`conclave_identity::signature::wallet::is_recent_block`], IDENT-062). Returns one verdict per
    /// question, in order. An unavailable verdict does not affect the others.
    fn verify_for_update<'a>(
        &'a self,
        wallet_queries: &'a [&'a WalletQuery],
        deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Vec<WalletVerdict>>;
}

/// The `ChainVerifier` implementation for a deployment that configures and publishes no chains (CONF-070).
/// Every verification is reported as unavailable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NoChainVerifier;

impl ChainVerifier for NoChainVerifier {
    fn verify<'a>(
        &'a self,
        wallet_queries: &'a [ChainSignatureQuery],
        _deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Result<Vec<ChainVerdict>, ChainUnavailable>> {
        let verdicts = match wallet_queries.first() {
            Some(wallet_query) => Err(ChainUnavailable::no_route(wallet_query.account.chain_id)),
            None => Ok(Vec::new()),
        };
        Box::pin(ready(verdicts))
    }

    fn verify_for_update<'a>(
        &'a self,
        wallet_queries: &'a [&'a WalletQuery],
        _deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Vec<WalletVerdict>> {
        Box::pin(ready(vec![WalletVerdict::Unavailable; wallet_queries.len()]))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    // API-231
    #[test]
    fn verification_reports_unavailable_when_no_chains_are_configured() {
        let wallet_query = ChainSignatureQuery {
            account: AccountId::parse("eip155:1:0x1111111111111111111111111111111111111111")
                .expect("an account"),
            block: BlockChoice::Latest,
            hash: [0; 32],
            signature: Bytes::new(),
        };
        let verdicts = NoChainVerifier
            .verify(std::slice::from_ref(&wallet_query), 1_000)
            .now_or_never();
        assert!(matches!(
            verdicts,
            Some(Err(ChainUnavailable { chain_id: 1, .. }))
        ));
        let asked = WalletQuery {
            account: wallet_query.account,
            block_number: 1,
            hash: wallet_query.hash,
            signature: wallet_query.signature,
        };
        let verdicts = NoChainVerifier
            .verify_for_update(&[&asked, &asked], 1_000)
            .now_or_never();
        assert_eq!(verdicts, Some(vec![WalletVerdict::Unavailable; 2]));
    }
}
