//! Checks the wallet signatures in one request against chain nodes. Start at `EvmChainVerifier`.
//!
//! The client fetches each block's header once, then checks each signature at that block's hash. If a node
//! rejects the call, the client falls back to the block number and uses the verdict without caching it.
//! Nothing else is retried, because the request has a deadline and its sender can retry. A cached verdict for
//! a settled block (one too old to be reorganised) is used without contacting a node.

use std::{cell::RefCell, collections::HashMap, fmt, future::Future, pin::pin};

use crate::{
    blockchain_verifier::{
        BlockChoice, ChainCost, ChainSignatureQuery, ChainUnavailable, ChainVerdict, ChainVerifier,
    },
    chain_node_routes::ChainNodeRoutes,
};
use conclave_identity::{AccountId, WalletQuery, WalletVerdict};
use conclave_url::HttpUrl;
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    future::{Either, LocalBoxFuture, select},
    stream,
};

use crate::evm::{
    block_header::{BlockHeader, check_block_freshness},
    rpc::{
        BLOCK_RESPONSE_BYTES_MAX, BlockRef, CALL_RESPONSE_BYTES_MAX, NodeFault, block_request,
        eth_call_request, parse_block, parse_verdict,
    },
    validator::bytecode_with_arguments,
    verdict_cache::{CacheLookup, VerdictCache, VerdictKey},
};

/// The maximum number of concurrent node requests per call. A Worker can wait for the headers of only six
/// responses at a time.
pub const CONCURRENT_REQUESTS: usize = 6;

/// The reason an HTTP request to a chain node failed. Never contains the node's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// The deadline passed.
    #[error("timed out")]
    DeadlineExceeded,
    /// The HTTP status was not 200.
    #[error("HTTP status {0}")]
    HttpStatus(u16),
    /// The response exceeds the size limit.
    #[error("the response is too large")]
    TooLong,
    /// The connection failed.
    #[error("the connection failed")]
    Failed,
}

/// The I/O that the client needs: HTTP, a timer, a clock and a log.
#[allow(async_fn_in_trait, reason = "everything here runs on one thread")]
pub trait Transport: fmt::Debug + 'static {
    /// Sends a JSON document in a POST request and returns the response body, which is limited to
    /// `response_bytes_max` bytes. Redirects are not followed.
    ///
    /// # Errors
    /// [`TransportError`].
    async fn post(
        &self,
        url: &HttpUrl,
        body: Vec<u8>,
        response_bytes_max: usize,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, TransportError>;

    /// Resolves after `milliseconds`.
    async fn delay(&self, milliseconds: u32);

    /// Returns the current time, in seconds since the Unix epoch.
    fn now_seconds(&self) -> u64;

    /// Writes a line to the operator's log.
    fn log(&self, line: &str);
}

/// A client for a deployment's EVM chains, with one node per chain.
#[derive(Debug)]
pub struct EvmChainVerifier<T> {
    routes: ChainNodeRoutes,
    transport: T,
    verdicts: RefCell<VerdictCache>,
}

/// A wallet signature for a node to check, once the header of its block has been fetched.
#[derive(Clone, Copy, Debug)]
struct SignatureCheck<'a> {
    account: AccountId,
    hash: &'a [u8; 32],
    signature: &'a [u8],
}

/// A chain id and a block of that chain.
type BlockKey = (u64, BlockChoice);

/// The result of reading each block's header.
type BlockHeaders = HashMap<BlockKey, Result<BlockHeader, NodeFault>>;

impl<T: Transport> EvmChainVerifier<T> {
    /// Creates a client for the chains in `routes`.
    #[must_use]
    pub fn new(routes: ChainNodeRoutes, transport: T) -> Self {
        Self {
            routes,
            transport,
            verdicts: RefCell::default(),
        }
    }

    async fn verify_all(
        &self,
        wallet_queries: &[ChainSignatureQuery],
        deadline_ms: u32,
    ) -> Result<Vec<ChainVerdict>, ChainUnavailable> {
        let block_key =
            |wallet_query: &ChainSignatureQuery| (wallet_query.account.chain_id, wallet_query.block);
        for wallet_query in wallet_queries {
            self.route(wallet_query.account.chain_id)?;
        }
        let recalled: Vec<_> = wallet_queries
            .iter()
            .map(|wallet_query| (wallet_query, self.cached_verdict(wallet_query)))
            .collect();
        let unsettled = recalled
            .iter()
            .filter(|(_, recalled)| !matches!(recalled, CacheLookup::Settled(_)));
        let headers = self
            .fetch_block_headers(
                unsettled.map(|(wallet_query, _)| block_key(wallet_query)),
                deadline_ms,
            )
            .await;
        for ((chain_id, _), header) in &headers {
            header.map_err(|fault| unavailable(*chain_id, fault))?;
        }
        stream::iter(recalled)
            .map(
                async |(wallet_query, recalled): (&ChainSignatureQuery, CacheLookup)| {
                    let (chain_id, block) = block_key(wallet_query);
                    if let (CacheLookup::Settled(is_valid), BlockChoice::Number(block_number)) =
                        (recalled, block)
                    {
                        return Ok(ChainVerdict {
                            is_valid,
                            block_number,
                        });
                    }
                    let header = find_header(&headers, block_key(wallet_query))
                        .map_err(|fault| unavailable(chain_id, fault))?;
                    let ask = SignatureCheck {
                        account: wallet_query.account,
                        hash: &wallet_query.hash,
                        signature: &wallet_query.signature,
                    };
                    let is_valid = self
                        .check_signature(self.route(chain_id)?, ask, header, deadline_ms)
                        .await
                        .map_err(|fault| unavailable(chain_id, fault))?;
                    Ok(ChainVerdict {
                        is_valid,
                        block_number: header.block.number,
                    })
                },
            )
            .buffered(CONCURRENT_REQUESTS)
            .try_collect()
            .await
    }

    fn cached_verdict(&self, wallet_query: &ChainSignatureQuery) -> CacheLookup {
        let BlockChoice::Number(number) = wallet_query.block else {
            return CacheLookup::Miss;
        };
        let key = VerdictKey::new(
            wallet_query.account,
            number,
            &wallet_query.hash,
            &wallet_query.signature,
        );
        self.verdicts.borrow_mut().get(key)
    }

    async fn verify_all_for_update(
        &self,
        wallet_queries: &[&WalletQuery],
        deadline_ms: u32,
    ) -> Vec<WalletVerdict> {
        let head_key = |wallet_query: &WalletQuery| (wallet_query.account.chain_id, BlockChoice::Latest);
        let block_key = |wallet_query: &WalletQuery| {
            (
                wallet_query.account.chain_id,
                BlockChoice::Number(wallet_query.block_number),
            )
        };
        // Fetch each chain's newest block before the blocks that the signatures refer to, so that a block
        // mined between the two fetches is found instead of being reported as missing.
        let heads = self
            .fetch_block_headers(
                wallet_queries.iter().map(|wallet_query| head_key(wallet_query)),
                deadline_ms,
            )
            .await;
        let blocks = self
            .fetch_block_headers(
                wallet_queries.iter().map(|wallet_query| block_key(wallet_query)),
                deadline_ms,
            )
            .await;
        stream::iter(wallet_queries)
            .map(async |wallet_query| {
                let judged = async {
                    let head = find_header(&heads, head_key(wallet_query))?;
                    let block = find_header(&blocks, block_key(wallet_query));
                    if !check_block_freshness(
                        head,
                        wallet_query.block_number,
                        block,
                        self.transport.now_seconds(),
                    )? {
                        return Ok(WalletVerdict::BlockNotFresh);
                    }
                    let ask = SignatureCheck {
                        account: wallet_query.account,
                        hash: &wallet_query.hash,
                        signature: &wallet_query.signature,
                    };
                    let Ok(url) = self.route(wallet_query.account.chain_id) else {
                        return Ok(WalletVerdict::Unavailable);
                    };
                    Ok(match self.check_signature(url, ask, block?, deadline_ms).await? {
                        true => WalletVerdict::Valid,
                        false => WalletVerdict::Invalid,
                    })
                };
                judged.await.unwrap_or_else(|fault: NodeFault| {
                    self.transport
                        .log(&unavailable(wallet_query.account.chain_id, fault).to_string());
                    WalletVerdict::Unavailable
                })
            })
            .buffered(CONCURRENT_REQUESTS)
            .collect()
            .await
    }

    /// Fetches the header of each distinct block in `block_keys`. Skips chains that have no configured node.
    async fn fetch_block_headers(
        &self,
        block_keys: impl Iterator<Item = BlockKey>,
        deadline_ms: u32,
    ) -> BlockHeaders {
        let mut wanted: Vec<BlockKey> = Vec::new();
        for block_key in block_keys {
            if !wanted.contains(&block_key) {
                wanted.push(block_key);
            }
        }
        stream::iter(wanted)
            .map(async |(chain_id, block)| {
                let url = self.routes.get(chain_id)?;
                let read = async {
                    let request = block_request(block);
                    let response = self
                        .transport
                        .post(url, request, BLOCK_RESPONSE_BYTES_MAX, deadline_ms)
                        .await?;
                    parse_block(&response, block)
                };
                Some(((chain_id, block), read.await))
            })
            .buffer_unordered(CONCURRENT_REQUESTS)
            .filter_map(std::future::ready)
            .collect()
            .await
    }

    /// Returns whether the account accepts the signature as of the block described by `header`. Queries the
    /// node unless the verdict is cached.
    async fn check_signature(
        &self,
        url: &HttpUrl,
        ask: SignatureCheck<'_>,
        header: BlockHeader,
        deadline_ms: u32,
    ) -> Result<bool, NodeFault> {
        let key = VerdictKey::new(ask.account, header.block.number, ask.hash, ask.signature);
        let now_seconds = self.transport.now_seconds();
        if let Some(known) = self.verdicts.borrow_mut().revalidate(key, header, now_seconds) {
            return Ok(known);
        }
        let program = bytecode_with_arguments(ask.account.address.as_bytes(), ask.hash, ask.signature);
        let run = async |state| {
            let request = eth_call_request(&program, state);
            let response = self
                .transport
                .post(url, request, CALL_RESPONSE_BYTES_MAX, deadline_ms)
                .await?;
            parse_verdict(&response, ask.account.chain_id)
        };
        match run(BlockRef::ByHash(header.hash)).await {
            Ok(verdict) => {
                self.verdicts.borrow_mut().put(key, header, verdict, now_seconds);
                Ok(verdict)
            }
            Err(NodeFault::Rejected { .. }) => run(BlockRef::ByNumber(header.block.number)).await,
            Err(fault) => Err(fault),
        }
    }

    fn route(&self, chain_id: u64) -> Result<&HttpUrl, ChainUnavailable> {
        self.routes
            .get(chain_id)
            .ok_or_else(|| ChainUnavailable::no_route(chain_id))
    }

    /// Returns the result of `work`, or `None` if the deadline passes first.
    async fn with_timeout<R>(&self, deadline_ms: u32, work: impl Future<Output = R>) -> Option<R> {
        match select(pin!(work), pin!(self.transport.delay(deadline_ms))).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(((), _)) => None,
        }
    }
}

fn find_header(headers: &BlockHeaders, block_key: BlockKey) -> Result<BlockHeader, NodeFault> {
    headers
        .get(&block_key)
        .copied()
        .unwrap_or(Err(NodeFault::Transport(TransportError::Failed)))
}

fn unavailable(chain_id: u64, fault: NodeFault) -> ChainUnavailable {
    ChainUnavailable {
        chain_id,
        reason: fault.to_string(),
    }
}

impl<T: Transport> ChainVerifier for EvmChainVerifier<T> {
    fn cost(&self, wallet_queries: &[ChainSignatureQuery]) -> ChainCost {
        let mut cost = ChainCost::default();
        for wallet_query in wallet_queries {
            match self.cached_verdict(wallet_query) {
                CacheLookup::Miss => cost.signatures += 1,
                CacheLookup::Unconfirmed => cost.headers += 1,
                CacheLookup::Settled(_) => {}
            }
        }
        cost
    }

    fn verify<'a>(
        &'a self,
        wallet_queries: &'a [ChainSignatureQuery],
        deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Result<Vec<ChainVerdict>, ChainUnavailable>> {
        Box::pin(async move {
            let verdicts = match self
                .with_timeout(deadline_ms, self.verify_all(wallet_queries, deadline_ms))
                .await
            {
                Some(verdicts) => verdicts,
                None => Err(unavailable(
                    wallet_queries
                        .first()
                        .map_or(0, |wallet_query| wallet_query.account.chain_id),
                    TransportError::DeadlineExceeded.into(),
                )),
            };
            if let Err(outage) = &verdicts {
                self.transport.log(&outage.to_string());
            }
            verdicts
        })
    }

    fn verify_for_update<'a>(
        &'a self,
        wallet_queries: &'a [&'a WalletQuery],
        deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Vec<WalletVerdict>> {
        Box::pin(async move {
            match self
                .with_timeout(
                    deadline_ms,
                    self.verify_all_for_update(wallet_queries, deadline_ms),
                )
                .await
            {
                Some(verdicts) => verdicts,
                None => {
                    self.transport
                        .log("timed out checking the wallet signatures of an identity update");
                    vec![WalletVerdict::Unavailable; wallet_queries.len()]
                }
            }
        })
    }
}
