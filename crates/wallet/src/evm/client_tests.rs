//! Tests `EvmChainVerifier` against correct and faulty chain nodes.

use std::{cell::RefCell, future::pending, rc::Rc};

use crate::{
    blockchain_verifier::{
        BlockChoice, ChainCost, ChainSignatureQuery, ChainUnavailable, ChainVerdict, ChainVerifier,
    },
    chain_node_routes::ChainNodeRoutes,
};
use bytes::Bytes;
use conclave_identity::{AccountId, WalletQuery, WalletVerdict};
use conclave_url::HttpUrl;
use futures_util::FutureExt as _;
use serde_json::{Value, json};

use crate::evm::{EvmChainVerifier, Transport, TransportError};

const NOW_SECONDS: u64 = 1_800_000_000;
const CHAIN: u64 = 10;
const HEAD: u64 = 100;

/// The behaviour of a simulated chain node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeBehaviour {
    Honest,
    /// Rejects calls that identify a block by its hash.
    ByNumberOnly,
    Hangs,
    Fails(TransportError),
    Garbage,
    RespondsForOtherBlock,
    IsOnOtherChain,
    /// Reports a newest block that is this many seconds old.
    Lags(u64),
}

#[derive(Debug)]
struct Node {
    behaviour: NodeBehaviour,
    requested_methods: Rc<RefCell<Vec<String>>>,
}

/// Returns the simulated node's verdict on an `eth_call`: a signature is valid if its first byte is 1.
fn call_verdict(parameters: &Value) -> u8 {
    let program = parameters[0]["data"].as_str().expect("a program");
    let signature = crate::evm::validator::VALIDATOR.len() + 64;
    u8::from(
        program
            .get(2 + 2 * signature..)
            .is_some_and(|rest| rest.starts_with("01")),
    )
}

impl Node {
    fn respond(&self, method: &str, parameters: &Value) -> Value {
        let head_age = match self.behaviour {
            NodeBehaviour::Lags(seconds) => seconds,
            _ => 5,
        };
        let header = |number: u64| {
            json!({
                "number": format!("{number:#x}"),
                "timestamp": format!("{:#x}", NOW_SECONDS - head_age - (HEAD - number) * 100),
                "hash": format!("0x{number:064x}"),
            })
        };
        match method {
            "eth_getBlockByNumber" => {
                let tag = parameters[0].as_str().expect("a tag");
                let number = tag
                    .strip_prefix("0x")
                    .map_or(HEAD, |digits| u64::from_str_radix(digits, 16).expect("a number"));
                match self.behaviour {
                    _ if number > HEAD => json!({"id": 1, "result": null}),
                    NodeBehaviour::RespondsForOtherBlock if number != HEAD => {
                        json!({"id": 1, "result": header(HEAD)})
                    }
                    _ => json!({"id": 1, "result": header(number)}),
                }
            }
            _ if self.behaviour == NodeBehaviour::ByNumberOnly && parameters[1].is_object() => {
                json!({"id": 1, "error": {"code": -32602, "message": "invalid block"}})
            }
            _ => {
                let chain = if self.behaviour == NodeBehaviour::IsOnOtherChain {
                    1
                } else {
                    CHAIN
                };
                json!({"id": 1, "result": format!("0x{:02x}{chain:064x}", call_verdict(parameters))})
            }
        }
    }
}

impl Transport for Node {
    async fn post(
        &self,
        _url: &HttpUrl,
        body: Vec<u8>,
        _response_bytes_max: usize,
        _deadline_ms: u32,
    ) -> Result<Vec<u8>, TransportError> {
        let request: Value = serde_json::from_slice(&body).expect("JSON");
        let method = request["method"].as_str().expect("a method");
        self.requested_methods.borrow_mut().push(method.to_owned());
        match self.behaviour {
            NodeBehaviour::Hangs => pending().await,
            NodeBehaviour::Fails(error) => Err(error),
            NodeBehaviour::Garbage => Ok(b"<html>".to_vec()),
            _ => Ok(self.respond(method, &request["params"]).to_string().into_bytes()),
        }
    }

    /// Resolves immediately, so the deadline expires as soon as the client has to wait.
    async fn delay(&self, _milliseconds: u32) {}

    fn now_seconds(&self) -> u64 {
        NOW_SECONDS
    }

    fn log(&self, _line: &str) {}
}

struct World {
    chains: EvmChainVerifier<Node>,
    requested_methods: Rc<RefCell<Vec<String>>>,
}

impl World {
    fn new(behaviour: NodeBehaviour) -> World {
        let requested_methods = Rc::default();
        let mut routes = ChainNodeRoutes::default();
        routes.set(CHAIN, "https://node.example/key").expect("a URL");
        let node = Node {
            behaviour,
            requested_methods: Rc::clone(&requested_methods),
        };
        World {
            chains: EvmChainVerifier::new(routes, node),
            requested_methods,
        }
    }

    fn verify(&self, questions: &[ChainSignatureQuery]) -> Result<Vec<ChainVerdict>, ChainUnavailable> {
        self.chains
            .verify(questions, 1_000)
            .now_or_never()
            .expect("it ends at its deadline")
    }

    fn admit(&self, questions: &[(u64, u64, u8)]) -> Vec<WalletVerdict> {
        let questions: Vec<WalletQuery> = questions
            .iter()
            .map(|(chain_id, block_number, signature)| WalletQuery {
                account: account(*chain_id),
                block_number: *block_number,
                hash: [7; 32],
                signature: Bytes::copy_from_slice(&[*signature]),
            })
            .collect();
        let questions: Vec<&WalletQuery> = questions.iter().collect();
        self.chains
            .verify_for_update(&questions, 1_000)
            .now_or_never()
            .expect("it ends at its deadline")
    }

    fn take_requested_methods(&self) -> Vec<String> {
        self.requested_methods.take()
    }
}

fn account(chain_id: u64) -> AccountId {
    AccountId::parse(&format!(
        "eip155:{chain_id}:0x1111111111111111111111111111111111111111"
    ))
    .expect("an account")
}

fn question(block: BlockChoice, signature: u8) -> ChainSignatureQuery {
    ChainSignatureQuery {
        account: account(CHAIN),
        block,
        hash: [7; 32],
        signature: Bytes::copy_from_slice(&[signature]),
    }
}

fn verdict(is_valid: bool, block_number: u64) -> ChainVerdict {
    ChainVerdict {
        is_valid,
        block_number,
    }
}

const BLOCK: &str = "eth_getBlockByNumber";
const CALL: &str = "eth_call";

// API-271
#[test]
fn verify_checks_each_signature_at_its_block_and_returns_verdicts_in_order() {
    let world = World::new(NodeBehaviour::Honest);
    let questions = [
        question(BlockChoice::Number(90), 1),
        question(BlockChoice::Latest, 0),
        question(BlockChoice::Latest, 1),
        question(BlockChoice::Number(90), 2),
    ];
    assert_eq!(
        world.verify(&questions),
        Ok(vec![
            verdict(true, 90),
            verdict(false, HEAD),
            verdict(true, HEAD),
            verdict(false, 90)
        ])
    );
    let requested_methods = world.take_requested_methods();
    assert_eq!(
        requested_methods.iter().filter(|method| *method == BLOCK).count(),
        2
    );
    assert_eq!(world.verify(&[]), Ok(Vec::new()));
}

// API-271
#[test]
fn a_cached_verdict_at_a_recent_block_needs_only_a_header_request() {
    let world = World::new(NodeBehaviour::Honest);
    let queries = [question(BlockChoice::Number(90), 1)];
    assert_eq!(world.verify(&queries), Ok(vec![verdict(true, 90)]));
    assert_eq!(world.take_requested_methods(), [BLOCK, CALL]);
    assert_eq!(world.verify(&queries), Ok(vec![verdict(true, 90)]));
    assert_eq!(world.take_requested_methods(), [BLOCK]);
}

// API-271
#[test]
fn a_cached_verdict_at_a_settled_block_needs_no_node_requests() {
    let world = World::new(NodeBehaviour::Honest);
    let queries = [
        question(BlockChoice::Number(10), 1),
        question(BlockChoice::Number(10), 0),
    ];
    for calls in [&[BLOCK, CALL, CALL][..], &[]] {
        assert_eq!(
            world.verify(&queries),
            Ok(vec![verdict(true, 10), verdict(false, 10)])
        );
        assert_eq!(world.take_requested_methods(), calls);
    }
}

#[test]
fn verification_cost_counts_only_requests_that_the_cache_cannot_serve() {
    let world = World::new(NodeBehaviour::Honest);
    let queries = [
        BlockChoice::Number(10),
        BlockChoice::Number(90),
        BlockChoice::Latest,
    ]
    .map(|block| question(block, 1));
    let cost = |signatures, headers| ChainCost { signatures, headers };
    assert_eq!(world.chains.cost(&queries), cost(3, 0));
    world.admit(&[(CHAIN, 90, 1)]);
    assert_eq!(world.chains.cost(&queries), cost(2, 1));
    world.verify(&queries).expect("verdicts");
    assert_eq!(world.chains.cost(&queries), cost(1, 1));
}

// API-271
#[test]
fn verify_falls_back_to_block_numbers_without_caching_if_the_node_rejects_hashes() {
    let world = World::new(NodeBehaviour::ByNumberOnly);
    let queries = [question(BlockChoice::Number(90), 1)];
    for _ in 0..2 {
        assert_eq!(world.verify(&queries), Ok(vec![verdict(true, 90)]));
        assert_eq!(world.take_requested_methods(), [BLOCK, CALL, CALL]);
    }
}

// API-231
#[test]
fn any_node_failure_is_reported_as_unavailable_rather_than_as_a_verdict() {
    for behaviour in [
        NodeBehaviour::Hangs,
        NodeBehaviour::Fails(TransportError::Failed),
        NodeBehaviour::Fails(TransportError::HttpStatus(500)),
        NodeBehaviour::Fails(TransportError::TooLong),
        NodeBehaviour::Garbage,
        NodeBehaviour::RespondsForOtherBlock,
        NodeBehaviour::IsOnOtherChain,
    ] {
        let world = World::new(behaviour);
        for signature in [0, 1] {
            assert!(
                world
                    .verify(&[question(BlockChoice::Number(90), signature)])
                    .is_err(),
                "{behaviour:?}"
            );
            assert_eq!(
                world.admit(&[(CHAIN, 90, signature)]),
                [WalletVerdict::Unavailable],
                "{behaviour:?}"
            );
        }
    }
}

// API-231
#[test]
fn verify_fails_if_the_node_does_not_have_the_requested_block() {
    let world = World::new(NodeBehaviour::Honest);
    let questions = [
        question(BlockChoice::Latest, 1),
        question(BlockChoice::Number(HEAD + 1), 1),
    ];
    assert!(world.verify(&questions).is_err());
}

// API-231
#[test]
fn verify_fails_for_an_unconfigured_chain_before_contacting_any_node() {
    let world = World::new(NodeBehaviour::Honest);
    let elsewhere = ChainSignatureQuery {
        account: account(11),
        ..question(BlockChoice::Latest, 1)
    };
    let outage = world
        .verify(&[question(BlockChoice::Latest, 1), elsewhere])
        .expect_err("no route");
    assert_eq!(outage, ChainUnavailable::no_route(11));
    assert!(world.take_requested_methods().is_empty());
    assert_eq!(
        world.admit(&[(11, 90, 1), (CHAIN, 90, 1), (CHAIN, 90, 0)]),
        [
            WalletVerdict::Unavailable,
            WalletVerdict::Valid,
            WalletVerdict::Invalid
        ]
    );
}

// API-230
#[test]
fn an_identity_update_must_reference_a_block_from_the_last_30_minutes() {
    let world = World::new(NodeBehaviour::Honest);
    assert_eq!(
        world.admit(&[
            (CHAIN, HEAD, 1),
            (CHAIN, 82, 1),
            (CHAIN, 81, 1),
            (CHAIN, HEAD + 1, 1)
        ]),
        [
            WalletVerdict::Valid,
            WalletVerdict::Valid,
            WalletVerdict::BlockNotFresh,
            WalletVerdict::BlockNotFresh
        ]
    );
}

// API-231
#[test]
fn block_freshness_is_unavailable_if_the_node_lags_too_far_to_decide() {
    let world = World::new(NodeBehaviour::Lags(90));
    assert_eq!(
        world.admit(&[(CHAIN, HEAD + 1, 1), (CHAIN, HEAD, 1)]),
        [WalletVerdict::Unavailable, WalletVerdict::Valid]
    );
    let world = World::new(NodeBehaviour::Lags(1_801));
    assert_eq!(
        world.admit(&[(CHAIN, HEAD, 1), (CHAIN, HEAD, 0)]),
        [WalletVerdict::Unavailable; 2]
    );
}

#[test]
fn an_unavailable_error_does_not_reveal_the_node_url() {
    for behaviour in [
        NodeBehaviour::Fails(TransportError::Failed),
        NodeBehaviour::Garbage,
        NodeBehaviour::Hangs,
    ] {
        let outage = World::new(behaviour)
            .verify(&[question(BlockChoice::Latest, 1)])
            .expect_err("an outage");
        assert!(!outage.to_string().contains("example"), "{outage}");
    }
}
