//! Builds the two JSON-RPC requests that we send to nodes, and decodes the responses.
//!
//! The decoders never panic: any input gives a value or a [`NodeFault`]. A node's error messages are dropped,
//! because they may contain its secrets.

use crate::blockchain_verifier::BlockChoice;
use conclave_identity::signature::wallet::ChainBlock;
use serde::{Deserialize, de::DeserializeOwned};

use crate::evm::{
    block_header::BlockHeader,
    client::TransportError,
    validator::{INVALID, OUTPUT_BYTES, VALID, VALIDATOR},
};

/// The maximum size of a block response, in bytes. The response lists all of the block's transaction hashes,
/// at 69 bytes each.
pub const BLOCK_RESPONSE_BYTES_MAX: usize = 4 << 20;
/// The maximum size of an `eth_call` response, in bytes. A verdict takes about 100 bytes, but an error can
/// include contract output.
pub const CALL_RESPONSE_BYTES_MAX: usize = 64 << 10;
/// The maximum length of contract creation code that nodes will run (EIP-3860), in bytes. A longer program is
/// run as the code of a stand-in account instead.
pub const CREATION_CODE_BYTES_MAX: usize = 49_152;

/// The gas limit for every `eth_call`, needed because the wallet code is untrusted. Even after paying for the
/// longest program, it leaves the 2^23 gas that the validator needs before it can declare a signature
/// invalid.
pub const CALL_GAS: u64 = 10_000_000;

/// The address of an account that nobody owns. A program that is too long to be creation code overrides this
/// account's code for the duration of one call.
const PLACEHOLDER_ACCOUNT: &str = "0x636f6e636c6176652076616c696461746f722031";

/// The JSON-RPC id of every request. One id is enough because requests are never batched.
const ID: u64 = 1;

/// The reason a chain node returned no usable response. A fault never counts as a verdict on a signature
/// (API-231).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodeFault {
    /// The HTTP request failed.
    #[error("the request to the node failed: {0}")]
    Transport(#[from] TransportError),
    /// The response is not a valid JSON-RPC response for the method.
    #[error("invalid response from the node: {0}")]
    Unreadable(&'static str),
    /// The node returned a JSON-RPC error.
    #[error("the node returned error {code}")]
    Rejected {
        /// The JSON-RPC error code.
        code: i64,
    },
    /// The node has no such block: the node lags behind, has pruned it, or the block does not exist yet.
    #[error("the node does not have block {number}")]
    NoSuchBlock {
        /// The number of the requested block.
        number: u64,
    },
    /// The node returned a different block from the one requested.
    #[error("the node returned block {returned} instead of {requested}")]
    OtherBlock {
        /// The number of the requested block.
        requested: u64,
        /// The number of the block that the node returned.
        returned: u64,
    },
    /// The call ran on a different chain from the expected one.
    #[error("the node is on a different chain")]
    OtherChain,
    /// The node's gas limit is too low to reach a verdict.
    #[error("the node's gas limit is too low to check the signature")]
    TooLittleGas,
    /// The node reported two blocks that cannot belong to the same chain.
    #[error("the node's blocks contradict each other")]
    Contradiction,
    /// The node's newest block is too old for its response to be trusted.
    #[error("the node's latest block is {age_seconds} s old")]
    StaleHead {
        /// The age of the node's newest block, in seconds.
        age_seconds: u64,
    },
}

/// The chain state that a call runs against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlockRef {
    /// The block with this hash, only if it is still on the canonical chain (EIP-1898).
    ByHash([u8; 32]),
    /// The block that currently has this number.
    ByNumber(u64),
}

/// Builds the request for a block's header.
#[must_use]
pub fn block_request(block: BlockChoice) -> Vec<u8> {
    let tag = match block {
        BlockChoice::Number(number) => format_quantity(number),
        BlockChoice::Latest => "latest".to_owned(),
    };
    request("eth_getBlockByNumber", &format!(r#""{tag}",false"#))
}

/// Builds the request that runs a program ([`crate::evm::validator::bytecode_with_arguments`]) at a block.
#[must_use]
pub fn eth_call_request(program: &[u8], state: BlockRef) -> Vec<u8> {
    let at = match state {
        BlockRef::ByHash(hash) => {
            format!(
                r#"{{"blockHash":"0x{}","requireCanonical":true}}"#,
                hex::encode(hash)
            )
        }
        BlockRef::ByNumber(number) => format!(r#""{}""#, format_quantity(number)),
    };
    let program = hex::encode(program);
    let parameters = if program.len() / 2 <= CREATION_CODE_BYTES_MAX {
        format!(r#"{{"gas":"{CALL_GAS:#x}","data":"0x{program}"}},{at}"#)
    } else {
        format!(
            r#"{{"gas":"{CALL_GAS:#x}","to":"{PLACEHOLDER_ACCOUNT}","data":"0x"}},{at},{{"{PLACEHOLDER_ACCOUNT}":{{"code":"0x{program}"}}}}"#
        )
    };
    request("eth_call", &parameters)
}

fn request(method: &str, parameters: &str) -> Vec<u8> {
    format!(r#"{{"jsonrpc":"2.0","id":{ID},"method":"{method}","params":[{parameters}]}}"#).into_bytes()
}

fn format_quantity(number: u64) -> String {
    format!("{number:#x}")
}

/// A JSON-RPC response. Unknown members are ignored.
#[derive(Deserialize)]
#[serde(bound = "R: DeserializeOwned")]
struct RpcResponse<R> {
    id: u64,
    #[serde(default = "Option::default")]
    result: Option<R>,
    #[serde(default)]
    error: Option<ErrorObject>,
}

#[derive(Deserialize)]
struct ErrorObject {
    #[serde(default)]
    code: i64,
}

#[derive(Deserialize)]
struct WireBlock {
    number: String,
    hash: String,
    timestamp: String,
}

fn parse_response<R: DeserializeOwned>(body: &[u8]) -> Result<Option<R>, NodeFault> {
    let response: RpcResponse<R> = serde_json::from_slice(body)
        .map_err(|_| NodeFault::Unreadable("not a JSON-RPC response for this method"))?;
    if response.id != ID {
        return Err(NodeFault::Unreadable("the id does not match the request"));
    }
    match response.error {
        Some(ErrorObject { code }) => Err(NodeFault::Rejected { code }),
        None => Ok(response.result),
    }
}

/// Decodes the response to [`block_request`].
///
/// # Errors
/// [`NodeFault`] if the response is malformed or does not contain the requested block.
pub fn parse_block(body: &[u8], requested: BlockChoice) -> Result<BlockHeader, NodeFault> {
    let Some(block) = parse_response::<WireBlock>(body)? else {
        return Err(match requested {
            BlockChoice::Number(number) => NodeFault::NoSuchBlock { number },
            BlockChoice::Latest => NodeFault::Unreadable("the latest block is missing"),
        });
    };
    let number = parse_quantity(&block.number).ok_or(NodeFault::Unreadable("malformed block number"))?;
    if let BlockChoice::Number(requested) = requested
        && requested != number
    {
        return Err(NodeFault::OtherBlock {
            requested,
            returned: number,
        });
    }
    Ok(BlockHeader {
        block: ChainBlock {
            number,
            timestamp_seconds: parse_quantity(&block.timestamp)
                .ok_or(NodeFault::Unreadable("malformed block timestamp"))?,
        },
        hash: parse_bytes(&block.hash).ok_or(NodeFault::Unreadable("malformed block hash"))?,
    })
}

/// Decodes the response to [`eth_call_request`]. Returns whether the account accepts the signature.
///
/// # Errors
/// [`NodeFault`] if the response is not a verdict from the validator program on the chain `chain_id`.
pub fn parse_verdict(body: &[u8], chain_id: u64) -> Result<bool, NodeFault> {
    let result = parse_response::<String>(body)?.ok_or(NodeFault::Unreadable("the call has no result"))?;
    let response: [u8; OUTPUT_BYTES] =
        parse_bytes(&result).ok_or(NodeFault::Unreadable("the call's result is not a verdict"))?;
    let (verdict, chain) = response
        .split_first()
        .ok_or(NodeFault::Unreadable("the call's result is empty"))?;
    let (high, low) = chain.split_at(chain.len() - size_of::<u64>());
    if high.iter().any(|byte| *byte != 0) || low != chain_id.to_be_bytes() {
        return Err(NodeFault::OtherChain);
    }
    match *verdict {
        VALID => Ok(true),
        INVALID => Ok(false),
        _ => Err(NodeFault::TooLittleGas),
    }
}

/// Parses a JSON-RPC quantity: `0x` and a hexadecimal number that fits in 64 bits.
fn parse_quantity(text: &str) -> Option<u64> {
    let digits = text.strip_prefix("0x")?;
    let is_hex = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    // `from_str_radix` alone would accept a leading `+`.
    is_hex.then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

fn parse_bytes<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text.strip_prefix("0x")?, &mut bytes).ok()?;
    Some(bytes)
}

const _: () = assert!(VALIDATOR.len() < CREATION_CODE_BYTES_MAX);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HASH: [u8; 32] = [0xab; 32];

    fn block_response(number: &str) -> Vec<u8> {
        format!(
            r#"{{"jsonrpc":"2.0","id":1,"result":{{"number":"{number}","timestamp":"0x6553f100","hash":"0x{}","transactions":["0x00"],"more":{{}}}}}}"#,
            hex::encode(HASH)
        )
        .into_bytes()
    }

    fn verdict_response(verdict: u8, chain: u64) -> Vec<u8> {
        let chain = format!("{chain:064x}");
        format!(r#"{{"jsonrpc":"2.0","id":1,"result":"0x{verdict:02x}{chain}"}}"#).into_bytes()
    }

    #[test]
    fn json_rpc_requests_encode_the_method_and_block() {
        let parse = |bytes: Vec<u8>| serde_json::from_slice::<serde_json::Value>(&bytes).expect("JSON");
        let request = parse(block_request(BlockChoice::Number(4_660)));
        assert_eq!(request["method"], "eth_getBlockByNumber");
        assert_eq!(request["params"], serde_json::json!(["0x1234", false]));
        assert_eq!(parse(block_request(BlockChoice::Latest))["params"][0], "latest");
        assert_eq!(parse(block_request(BlockChoice::Number(0)))["params"][0], "0x0");
        let request = parse(eth_call_request(&[1, 2], BlockRef::ByNumber(16)));
        assert_eq!(
            request["params"],
            serde_json::json!([{"gas": "0x989680", "data": "0x0102"}, "0x10"])
        );
        let request = parse(eth_call_request(&[1, 2], BlockRef::ByHash(HASH)));
        assert_eq!(
            request["params"][1]["blockHash"],
            format!("0x{}", hex::encode(HASH))
        );
        assert_eq!(request["params"][1]["requireCanonical"], true);
    }

    // API-271
    #[test]
    fn a_program_over_the_creation_code_limit_is_sent_as_an_account_code_override() {
        let parse = |length: usize| {
            let request = eth_call_request(&vec![7; length], BlockRef::ByNumber(1));
            serde_json::from_slice::<serde_json::Value>(&request).expect("JSON")["params"].clone()
        };
        assert_eq!(parse(CREATION_CODE_BYTES_MAX).as_array().map(Vec::len), Some(2));
        let long = parse(CREATION_CODE_BYTES_MAX + 1);
        assert_eq!(long[0]["gas"], "0x989680");
        assert_eq!(long[0]["to"], PLACEHOLDER_ACCOUNT);
        assert_eq!(
            long[2][PLACEHOLDER_ACCOUNT]["code"].as_str().map(str::len),
            Some(2 + 2 * (CREATION_CODE_BYTES_MAX + 1))
        );
    }

    // API-231
    #[test]
    fn parse_block_rejects_an_unexpected_or_malformed_block_number() {
        let header = parse_block(&block_response("0x10"), BlockChoice::Number(16)).expect("a header");
        assert_eq!(header.hash, HASH);
        assert_eq!(header.block.timestamp_seconds, 0x6553_f100);
        assert_eq!(
            parse_block(&block_response("0x11"), BlockChoice::Number(16)),
            Err(NodeFault::OtherBlock {
                requested: 16,
                returned: 17
            })
        );
        assert!(parse_block(&block_response("0x11"), BlockChoice::Latest).is_ok());
        for number in ["", "0x", "16", "0x+1", "0x-1", "0x10000000000000000", "latest"] {
            assert!(
                matches!(
                    parse_block(&block_response(number), BlockChoice::Latest),
                    Err(NodeFault::Unreadable(_))
                ),
                "{number}"
            );
        }
    }

    // API-231
    #[test]
    fn parse_verdict_accepts_only_a_well_formed_verdict_for_the_expected_chain() {
        assert_eq!(parse_verdict(&verdict_response(1, 10), 10), Ok(true));
        assert_eq!(parse_verdict(&verdict_response(0, 10), 10), Ok(false));
        assert_eq!(
            parse_verdict(&verdict_response(2, 10), 10),
            Err(NodeFault::TooLittleGas)
        );
        assert_eq!(
            parse_verdict(&verdict_response(1, 11), 10),
            Err(NodeFault::OtherChain)
        );
        let response = |result: &str| format!(r#"{{"id":1,"result":{result}}}"#).into_bytes();
        for result in [
            "null",
            "true",
            "1",
            "\"\"",
            "\"0x\"",
            "\"0x01\"",
            "{}",
            "[\"0x01\"]",
        ] {
            assert!(
                matches!(
                    parse_verdict(&response(result), 10),
                    Err(NodeFault::Unreadable(_))
                ),
                "{result}"
            );
        }
    }

    // API-231
    #[test]
    fn an_error_response_or_mismatched_request_id_is_a_node_fault() {
        for (body, fault) in [
            (
                r#"{"id":1,"error":{"code":3,"message":"execution reverted"}}"#,
                NodeFault::Rejected { code: 3 },
            ),
            (
                r#"{"id":1,"result":"0x01","error":{"message":"?"}}"#,
                NodeFault::Rejected { code: 0 },
            ),
            (
                r#"{"id":2,"result":"0x01"}"#,
                NodeFault::Unreadable("the id does not match the request"),
            ),
        ] {
            assert_eq!(parse_verdict(body.as_bytes(), 1), Err(fault), "{body}");
        }
        for body in [
            "",
            "null",
            "[]",
            "<html>",
            r#"{"id":null,"result":"0x01"}"#,
            r#"{"result":"0x01"}"#,
            r#"{"id":1,"result":"0x01","result":"0x02"}"#,
        ] {
            assert!(
                matches!(parse_verdict(body.as_bytes(), 1), Err(NodeFault::Unreadable(_))),
                "{body}"
            );
        }
        assert_eq!(
            parse_block(br#"{"id":1,"result":null}"#, BlockChoice::Number(7)),
            Err(NodeFault::NoSuchBlock { number: 7 })
        );
    }

    proptest! {
        // API-231
        #[test]
        fn corrupting_a_byte_other_than_the_verdict_digit_never_flips_the_verdict(at in 0_usize..100, byte: u8, valid: bool) {
            let mut body = verdict_response(u8::from(valid), 10);
            let at = at % body.len();
            // Skip the verdict's own digit: changing it can produce the opposite verdict.
            let verdict_digit = body.windows(2).position(|pair| pair == b"0x").expect("hexadecimal") + 3;
            prop_assume!(at != verdict_digit);
            body[at] = byte;
            if let Ok(read) = parse_verdict(&body, 10) {
                prop_assert_eq!(read, valid);
            }
        }

        #[test]
        fn response_parsers_do_not_panic_on_arbitrary_bytes(body in prop::collection::vec(any::<u8>(), 0..200)) {
            let _ = parse_verdict(&body, 1);
            let _ = parse_block(&body, BlockChoice::Latest);
        }
    }
}
