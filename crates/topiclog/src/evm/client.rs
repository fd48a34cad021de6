//! Checks the wallet signatures in one request against chain nodes. Start at `EvmChains`.
//!
//! The client fetches each block's header once, then checks each signature at that block's hash. If a node
//! rejects the call, the client falls back to the block number and uses the verdict without caching it.
//! Nothing else is retried, because the request has a deadline and its sender can retry. A cached verdict for
//! a settled block (one too old to be reorganised) is used without contacting a node.

use std::{cell::RefCell, collections::HashMap, fmt, future::Future, pin::pin};

use crate::{
    chain_routes::ChainRoutes,
    chains::{BlockChoice, ChainCost, ChainQuestion, ChainVerdict, Chains, Unavailable},
};
use conclave_identity::{AccountId, WalletQuestion, WalletVerdict};
use conclave_url::HttpUrl;
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    future::{Either, LocalBoxFuture, select},
    stream,
};

use crate::evm::{
    header::{Header, freshness},
    rpc::{
        BLOCK_ANSWER_BYTES_MAX, CALL_ANSWER_BYTES_MAX, NodeFault, State, block_request, read_block,
        read_verdict, run_request,
    },
    validator::with_arguments,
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
    /// `answer_bytes_max` bytes. Redirects are not followed.
    ///
    /// # Errors
    /// [`TransportError`].
    async fn post(
        &self,
        url: &HttpUrl,
        body: Vec<u8>,
        answer_bytes_max: usize,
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
pub struct EvmChains<T> {
    routes: ChainRoutes,
    transport: T,
    verdicts: RefCell<VerdictCache>,
}

/// A wallet signature for a node to check, once the header of its block has been fetched.
#[derive(Clone, Copy, Debug)]
struct Ask<'a> {
    account: AccountId,
    hash: &'a [u8; 32],
    signature: &'a [u8],
}

/// A chain id and a block of that chain.
type BlockKey = (u64, BlockChoice);

/// The result of reading each block's header.
type Headers = HashMap<BlockKey, Result<Header, NodeFault>>;

impl<T: Transport> EvmChains<T> {
    /// Creates a client for the chains in `routes`.
    #[must_use]
    pub fn new(routes: ChainRoutes, transport: T) -> Self {
        Self {
            routes,
            transport,
            verdicts: RefCell::default(),
        }
    }

    async fn verify_all(
        &self,
        questions: &[ChainQuestion],
        deadline_ms: u32,
    ) -> Result<Vec<ChainVerdict>, Unavailable> {
        let block_key = |question: &ChainQuestion| (question.account.chain_id, question.block);
        for question in questions {
            self.route(question.account.chain_id)?;
        }
        let recalled: Vec<_> = questions
            .iter()
            .map(|question| (question, self.recall(question)))
            .collect();
        let unsettled = recalled
            .iter()
            .filter(|(_, recalled)| !matches!(recalled, CacheLookup::Settled(_)));
        let headers = self
            .read_headers(unsettled.map(|(question, _)| block_key(question)), deadline_ms)
            .await;
        for ((chain_id, _), header) in &headers {
            header.map_err(|fault| unavailable(*chain_id, fault))?;
        }
        stream::iter(recalled)
            .map(async |(question, recalled): (&ChainQuestion, CacheLookup)| {
                let (chain_id, block) = block_key(question);
                if let (CacheLookup::Settled(is_valid), BlockChoice::Number(block_number)) = (recalled, block)
                {
                    return Ok(ChainVerdict {
                        is_valid,
                        block_number,
                    });
                }
                let header =
                    find(&headers, block_key(question)).map_err(|fault| unavailable(chain_id, fault))?;
                let ask = Ask {
                    account: question.account,
                    hash: &question.hash,
                    signature: &question.signature,
                };
                let is_valid = self
                    .ask(self.route(chain_id)?, ask, header, deadline_ms)
                    .await
                    .map_err(|fault| unavailable(chain_id, fault))?;
                Ok(ChainVerdict {
                    is_valid,
                    block_number: header.block.number,
                })
            })
            .buffered(CONCURRENT_REQUESTS)
            .try_collect()
            .await
    }

    fn recall(&self, question: &ChainQuestion) -> CacheLookup {
        let BlockChoice::Number(number) = question.block else {
            return CacheLookup::Nothing;
        };
        let key = VerdictKey::new(question.account, number, &question.hash, &question.signature);
        self.verdicts.borrow_mut().recall(key)
    }

    async fn admit_all(&self, questions: &[&WalletQuestion], deadline_ms: u32) -> Vec<WalletVerdict> {
        let head_key = |question: &WalletQuestion| (question.account.chain_id, BlockChoice::Latest);
        let block_key = |question: &WalletQuestion| {
            (
                question.account.chain_id,
                BlockChoice::Number(question.block_number),
            )
        };
        // Fetch each chain's newest block before the blocks that the signatures refer to, so that a block
        // mined between the two fetches is found instead of being reported as missing.
        let heads = self
            .read_headers(questions.iter().map(|question| head_key(question)), deadline_ms)
            .await;
        let blocks = self
            .read_headers(questions.iter().map(|question| block_key(question)), deadline_ms)
            .await;
        stream::iter(questions)
            .map(async |question| {
                let judged = async {
                    let head = find(&heads, head_key(question))?;
                    let block = find(&blocks, block_key(question));
                    if !freshness(head, question.block_number, block, self.transport.now_seconds())? {
                        return Ok(WalletVerdict::BlockNotFresh);
                    }
                    let ask = Ask {
                        account: question.account,
                        hash: &question.hash,
                        signature: &question.signature,
                    };
                    let Ok(url) = self.route(question.account.chain_id) else {
                        return Ok(WalletVerdict::Unavailable);
                    };
                    Ok(match self.ask(url, ask, block?, deadline_ms).await? {
                        true => WalletVerdict::Valid,
                        false => WalletVerdict::Invalid,
                    })
                };
                judged.await.unwrap_or_else(|fault: NodeFault| {
                    self.transport
                        .log(&unavailable(question.account.chain_id, fault).to_string());
                    WalletVerdict::Unavailable
                })
            })
            .buffered(CONCURRENT_REQUESTS)
            .collect()
            .await
    }

    /// Fetches the header of each distinct block in `block_keys`. Skips chains that have no configured node.
    async fn read_headers(&self, block_keys: impl Iterator<Item = BlockKey>, deadline_ms: u32) -> Headers {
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
                    let answer = self
                        .transport
                        .post(url, request, BLOCK_ANSWER_BYTES_MAX, deadline_ms)
                        .await?;
                    read_block(&answer, block)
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
    async fn ask(
        &self,
        url: &HttpUrl,
        ask: Ask<'_>,
        header: Header,
        deadline_ms: u32,
    ) -> Result<bool, NodeFault> {
        let key = VerdictKey::new(ask.account, header.block.number, ask.hash, ask.signature);
        let now_seconds = self.transport.now_seconds();
        if let Some(known) = self.verdicts.borrow_mut().confirm(key, header, now_seconds) {
            return Ok(known);
        }
        let program = with_arguments(ask.account.address.as_bytes(), ask.hash, ask.signature);
        let run = async |state| {
            let request = run_request(&program, state);
            let answer = self
                .transport
                .post(url, request, CALL_ANSWER_BYTES_MAX, deadline_ms)
                .await?;
            read_verdict(&answer, ask.account.chain_id)
        };
        match run(State::OfBlock(header.hash)).await {
            Ok(verdict) => {
                self.verdicts.borrow_mut().put(key, header, verdict, now_seconds);
                Ok(verdict)
            }
            Err(NodeFault::Refused { .. }) => run(State::AtHeight(header.block.number)).await,
            Err(fault) => Err(fault),
        }
    }

    fn route(&self, chain_id: u64) -> Result<&HttpUrl, Unavailable> {
        self.routes
            .get(chain_id)
            .ok_or_else(|| Unavailable::no_route(chain_id))
    }

    /// Returns the result of `work`, or `None` if the deadline passes first.
    async fn within<R>(&self, deadline_ms: u32, work: impl Future<Output = R>) -> Option<R> {
        match select(pin!(work), pin!(self.transport.delay(deadline_ms))).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(((), _)) => None,
        }
    }
}

fn find(headers: &Headers, block_key: BlockKey) -> Result<Header, NodeFault> {
    headers
        .get(&block_key)
        .copied()
        .unwrap_or(Err(NodeFault::Transport(TransportError::Failed)))
}

fn unavailable(chain_id: u64, fault: NodeFault) -> Unavailable {
    Unavailable {
        chain_id,
        reason: fault.to_string(),
    }
}

impl<T: Transport> Chains for EvmChains<T> {
    fn cost(&self, questions: &[ChainQuestion]) -> ChainCost {
        let mut cost = ChainCost::default();
        for question in questions {
            match self.recall(question) {
                CacheLookup::Nothing => cost.signatures += 1,
                CacheLookup::Young => cost.headers += 1,
                CacheLookup::Settled(_) => {}
            }
        }
        cost
    }

    fn verify<'a>(
        &'a self,
        questions: &'a [ChainQuestion],
        deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Result<Vec<ChainVerdict>, Unavailable>> {
        Box::pin(async move {
            let verdicts = match self
                .within(deadline_ms, self.verify_all(questions, deadline_ms))
                .await
            {
                Some(verdicts) => verdicts,
                None => Err(unavailable(
                    questions.first().map_or(0, |question| question.account.chain_id),
                    TransportError::DeadlineExceeded.into(),
                )),
            };
            if let Err(outage) = &verdicts {
                self.transport.log(&outage.to_string());
            }
            verdicts
        })
    }

    fn admit<'a>(
        &'a self,
        questions: &'a [&'a WalletQuestion],
        deadline_ms: u32,
    ) -> LocalBoxFuture<'a, Vec<WalletVerdict>> {
        Box::pin(async move {
            match self
                .within(deadline_ms, self.admit_all(questions, deadline_ms))
                .await
            {
                Some(verdicts) => verdicts,
                None => {
                    self.transport
                        .log("timed out checking the wallet signatures of an identity update");
                    vec![WalletVerdict::Unavailable; questions.len()]
                }
            }
        })
    }
}
