//! VerifySmartContractWalletSignatures: checks wallet signatures on their chains (contract section 6,
//! API-271, API-231).

use bytes::Bytes;
use conclave_envelope::request::decode_wallet_verification;
use conclave_grpc_web::Status;
use conclave_identity::AccountId;
use conclave_limits::RateLimitCategory;
use conclave_proto::xmtp::backend::v1::{
    VerifySmartContractWalletSignaturesRequest, VerifySmartContractWalletSignaturesResponse,
    verify_smart_contract_wallet_signatures_request::Signature,
    verify_smart_contract_wallet_signatures_response::Response,
};
use conclave_wallet::blockchain_verifier::{BlockChoice, ChainCost, ChainSignatureQuery};
use prost::Message as _;

use super::{Backend, CallContext, query::invalid_request};
use crate::platform::Platform;

/// The length of a hash that a wallet signs, in bytes.
const HASH_BYTES: usize = 32;

/// The only supported CAIP-10 namespace.
const EVM_NAMESPACE: &str = "eip155";

impl<P: Platform> Backend<P> {
    pub(super) async fn verify_wallet_signatures(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let limits = &self.configuration.limits;
        let request = decode_wallet_verification(message, limits).map_err(|error| invalid_request(&error))?;
        let received = request.signatures.len();
        let wallet_queries = parse_signatures(request);
        let cost = match &wallet_queries {
            Ok(wallet_queries) if received > 0 => self.isolate.chain_verifier().cost(wallet_queries),
            // An empty or malformed request is charged for the signatures received, and for at least one
            // (RATE-010).
            _ => ChainCost {
                signatures: received.max(1),
                headers: 0,
            },
        };
        let meter = self.caller_meter(&context.caller);
        meter.spend(RateLimitCategory::ChainVerify, cost.signatures)?;
        meter.spend(RateLimitCategory::ChainHeader, cost.headers)?;
        let wallet_queries = wallet_queries?;
        let _requests = self
            .acquire_chain_connections(cost.signatures + cost.headers, context)
            .await?;
        let verdicts = self
            .isolate
            .chain_verifier()
            .verify(&wallet_queries, self.call_deadline_ms(context))
            .await;
        for index in 0..wallet_queries.len() {
            let verdict = verdicts.as_ref().ok().and_then(|verdicts| verdicts.get(index));
            self.isolate
                .activity()
                .record_wallet_check(verdict.map(|verdict| verdict.is_valid));
        }
        let verdicts = verdicts.map_err(|outage| Status::unavailable(outage.to_string()))?;
        let responses = verdicts.into_iter().map(|verdict| Response {
            is_valid: verdict.is_valid,
            block_number: Some(verdict.block_number),
            error: None,
        });
        Ok(VerifySmartContractWalletSignaturesResponse {
            responses: responses.collect(),
        }
        .encode_to_vec())
    }
}

/// Parses the signatures of a request.
///
/// # Errors
/// INVALID_ARGUMENT if any entry is malformed; otherwise UNAVAILABLE for an account on a non-EVM chain.
fn parse_signatures(
    request: VerifySmartContractWalletSignaturesRequest,
) -> Result<Vec<ChainSignatureQuery>, Status> {
    let read: Vec<Option<ChainSignatureQuery>> = (0..)
        .zip(request.signatures)
        .map(|(index, signature)| parse_signature(index, signature))
        .collect::<Result<_, _>>()?;
    read.into_iter()
        .map(|wallet_query| {
            wallet_query.ok_or_else(|| Status::unavailable("a signature is for an unsupported chain"))
        })
        .collect()
}

/// Parses one entry. Returns `None` for an account on a non-EVM chain.
fn parse_signature(index: usize, signature: Signature) -> Result<Option<ChainSignatureQuery>, Status> {
    let malformed = |what: &str| Status::invalid_argument(format!("signature {index}: {what}"));
    let hash: [u8; HASH_BYTES] = signature
        .hash
        .as_ref()
        .try_into()
        .map_err(|_| malformed("the hash must be 32 bytes"))?;
    let (namespace, _) = split_caip10(&signature.account_id)
        .ok_or_else(|| malformed("the account id is not a CAIP-10 account id"))?;
    if namespace != EVM_NAMESPACE {
        return Ok(None);
    }
    let account = AccountId::parse(&signature.account_id)
        .ok_or_else(|| malformed("the account id must have the form eip155:<number>:<address>"))?;
    Ok(Some(ChainSignatureQuery {
        account,
        block: signature
            .block_number
            .map_or(BlockChoice::Latest, BlockChoice::Number),
        hash,
        signature: signature.signature,
    }))
}

/// Splits a CAIP-10 account id into its namespace and the rest. Returns `None` if it is malformed.
fn split_caip10(text: &str) -> Option<(&str, &str)> {
    let is = |part: &str, longest: usize, allowed: fn(u8) -> bool| {
        (1..=longest).contains(&part.len()) && part.bytes().all(allowed)
    };
    let (namespace, rest) = text.split_once(':')?;
    let (reference, address) = rest.split_once(':')?;
    let is_namespace = namespace.len() >= 3
        && is(namespace, 8, |byte| {
            byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-'
        });
    let is_reference = is(reference, 32, |byte| {
        byte.is_ascii_alphanumeric() || b"-_".contains(&byte)
    });
    let is_address = is(address, 128, |byte| {
        byte.is_ascii_alphanumeric() || b"-.%".contains(&byte)
    });
    (is_namespace && is_reference && is_address).then_some((namespace, rest))
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::*;

    const ADDRESS: &str = "0x1111111111111111111111111111111111111111";

    fn entry(account_id: &str, hash_bytes: usize) -> Signature {
        Signature {
            account_id: account_id.to_owned(),
            block_number: None,
            hash: vec![1; hash_bytes].into(),
            signature: Bytes::new(),
        }
    }

    fn read_all(signatures: Vec<Signature>) -> Result<Vec<ChainSignatureQuery>, Code> {
        parse_signatures(VerifySmartContractWalletSignaturesRequest { signatures })
            .map_err(|status| status.code)
    }

    // API-271
    #[test]
    fn a_malformed_account_or_hash_fails_the_whole_request() {
        let good = || entry(&format!("eip155:1:{ADDRESS}"), 32);
        assert_eq!(
            read_all(vec![good(), good()]).map(|wallet_queries| wallet_queries.len()),
            Ok(2)
        );
        assert_eq!(
            read_all(Vec::new()).map(|wallet_queries| wallet_queries.len()),
            Ok(0)
        );
        for bad in [
            entry(&format!("eip155:1:{ADDRESS}"), 31),
            entry(&format!("eip155:1:{ADDRESS}"), 33),
            entry(&format!("eip155:1:{ADDRESS}"), 0),
            entry("", 32),
            entry("eip155:1", 32),
            entry("eip155:1:0x11", 32),
            entry(&format!("eip155:01:{ADDRESS}"), 32),
            entry(&format!("EIP155:1:{ADDRESS}"), 32),
            entry(&format!("eip155:1:{ADDRESS}:"), 32),
            entry("ab:1:x", 32),
            entry("cosmos::x", 32),
        ] {
            let text = format!("{bad:?}");
            let other = entry("cosmos:hub-3:cosmos1abc", 32);
            assert_eq!(
                read_all(vec![good(), other, bad]),
                Err(Code::InvalidArgument),
                "{text}"
            );
        }
    }

    // API-231, API-271
    #[test]
    fn an_account_on_a_non_evm_chain_returns_unavailable() {
        assert_eq!(
            read_all(vec![entry("cosmos:hub-3:cosmos1abc", 32)]),
            Err(Code::Unavailable)
        );
    }

    #[test]
    fn a_signature_uses_the_given_block_number_and_defaults_to_the_latest_block() {
        let declared = Signature {
            block_number: Some(0),
            ..entry(&format!("eip155:1:{ADDRESS}"), 32)
        };
        let wallet_queries =
            read_all(vec![declared, entry(&format!("eip155:1:{ADDRESS}"), 32)]).expect("readable");
        assert_eq!(wallet_queries[0].block, BlockChoice::Number(0));
        assert_eq!(wallet_queries[1].block, BlockChoice::Latest);
    }
}
