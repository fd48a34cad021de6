//! Parses signatures of smart contract wallets (IDENT-060 to 062), which can be verified only on a
//! blockchain.
//!
//! Each signature becomes a [`WalletQuery`]. The caller runs ERC-6492 validation at the specified block
//! and passes the results back as [`WalletVerdicts`].

use bytes::Bytes;
use conclave_proto::xmtp::identity::associations::SmartContractWalletSignature;

use super::SignatureError;
use crate::identifier::{ADDRESS_BYTES, EthereumAddress};

/// Maximum length of a wallet signature in an identity update, in bytes (IDENT-093).
pub const MAX_SIGNATURE_BYTES: usize = 47_232;

/// Maximum age, relative to the chain's head, of the block that a new update's wallet signature refers to, in
/// seconds (IDENT-062).
pub const MAX_BLOCK_AGE_SECONDS: u64 = 1800;

/// A CAIP-10 account on an EIP-155 chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AccountId {
    /// The EIP-155 chain id.
    pub chain_id: u64,
    /// The account's address.
    pub address: EthereumAddress,
}

impl AccountId {
    /// Parses `eip155:<number>:<address>`, where the number is canonical decimal and the address may be in
    /// either case. Returns `None` for any other text.
    #[must_use]
    pub fn parse(text: &str) -> Option<AccountId> {
        let (number, address) = text.strip_prefix("eip155:")?.split_once(':')?;
        let digits = number.bytes().all(|digit| digit.is_ascii_digit());
        let canonical = digits && (number == "0" || !number.starts_with('0'));
        Some(AccountId {
            chain_id: canonical.then(|| number.parse().ok()).flatten()?,
            address: EthereumAddress::parse_any_case(address)?,
        })
    }
}

/// A query to run on a blockchain to check a wallet signature. The wallet's answer for a given block never
/// changes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WalletQuery {
    /// The claimed signer.
    pub account: AccountId,
    /// The block at which to check the signature.
    pub block_number: u64,
    /// The signed hash.
    pub hash: [u8; 32],
    /// The signature, in whatever form the wallet defines.
    pub signature: Bytes,
}

/// The result of checking a wallet signature on its chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WalletVerdict {
    /// The wallet accepts the signature, and the block is recent enough.
    Valid,
    /// The wallet rejects the signature.
    Invalid,
    /// The block is ahead of the chain's head or too old ([`is_recent_block`]).
    BlockNotFresh,
    /// The signature could not be checked, because the deployment has no node for the chain or the call
    /// failed. This is not a rejection (API-231).
    Unavailable,
}

/// A source of on-chain verification results for an update's wallet signatures.
pub trait WalletVerdicts {
    /// Returns the verdict for `query`, or [`WalletVerdict::Unavailable`] if there is none.
    fn verdict(&self, query: &WalletQuery) -> WalletVerdict;
}

impl<F: Fn(&WalletQuery) -> WalletVerdict> WalletVerdicts for F {
    fn verdict(&self, query: &WalletQuery) -> WalletVerdict {
        self(query)
    }
}

/// The number and time of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainBlock {
    /// The block height.
    pub number: u64,
    /// The block's timestamp, in seconds since the Unix epoch.
    pub timestamp_seconds: u64,
}

/// Returns whether `block` is no later than the chain's `head` and at most `MAX_BLOCK_AGE_SECONDS` older
/// (IDENT-062). Checked only for new updates, not stored ones.
#[must_use]
pub const fn is_recent_block(head: ChainBlock, block: ChainBlock) -> bool {
    block.number <= head.number
        && head.timestamp_seconds.saturating_sub(block.timestamp_seconds) <= MAX_BLOCK_AGE_SECONDS
}

/// Builds the blockchain query that checks a wallet's signature over `hash`.
///
/// # Errors
/// [`SignatureError::Unreadable`] for a malformed account id, the zero address, or a signature longer than
/// [`MAX_SIGNATURE_BYTES`] (IDENT-093). Clients reject these regardless of the chain's verdict.
pub(super) fn build_query(
    hash: [u8; 32],
    signature: &SmartContractWalletSignature,
) -> Result<WalletQuery, SignatureError> {
    let account = AccountId::parse(&signature.account_id).ok_or(SignatureError::Unreadable(
        "a wallet's account id must have the form eip155:<number>:<address>",
    ))?;
    if *account.address.as_bytes() == [0; ADDRESS_BYTES] {
        return Err(SignatureError::Unreadable(
            "a wallet's address is the zero address",
        ));
    }
    if signature.signature.len() > MAX_SIGNATURE_BYTES {
        return Err(SignatureError::Unreadable(
            "a wallet's signature is longer than 47,232 bytes",
        ));
    }
    Ok(WalletQuery {
        account,
        block_number: signature.block_number,
        hash,
        signature: signature.signature.clone(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "0x1111111111111111111111111111111111111111";

    // API-230
    #[test]
    fn account_id_parse_requires_a_canonical_eip155_chain_id_and_a_valid_address() {
        let upper = "0xABCDEFabcdef1111111111111111111111111111";
        for (text, chain_id, address) in [
            (format!("eip155:1:{ADDRESS}"), 1, ADDRESS.to_owned()),
            (format!("eip155:0:{ADDRESS}"), 0, ADDRESS.to_owned()),
            (
                format!("eip155:{}:{upper}", u64::MAX),
                u64::MAX,
                upper.to_lowercase(),
            ),
        ] {
            let account = AccountId::parse(&text).expect("an account id");
            assert_eq!(
                (account.chain_id, account.address.to_string()),
                (chain_id, address)
            );
        }
        for text in [
            String::new(),
            "eip155".to_owned(),
            "eip155:".to_owned(),
            "eip155:1".to_owned(),
            "eip155:1:".to_owned(),
            format!("cosmos:1:{ADDRESS}"),
            format!("EIP155:1:{ADDRESS}"),
            format!("eip155:01:{ADDRESS}"),
            format!("eip155:+1:{ADDRESS}"),
            format!("eip155:-1:{ADDRESS}"),
            format!("eip155:0x1:{ADDRESS}"),
            format!("eip155::{ADDRESS}"),
            format!("eip155:18446744073709551616:{ADDRESS}"),
            format!("eip155:1:{}", &ADDRESS[2..]),
            format!("eip155:1:{}", &ADDRESS[..41]),
            format!("eip155:1:{ADDRESS}1"),
            format!("eip155:1:{ADDRESS}:"),
            format!("eip155:1:{}", ADDRESS.replacen('1', "g", 1)),
            format!(" eip155:1:{ADDRESS}"),
        ] {
            assert_eq!(AccountId::parse(&text), None, "{text}");
        }
    }

    // API-230
    #[test]
    fn a_block_is_recent_if_it_is_at_most_30_minutes_behind_the_chain_head() {
        let block = |number, timestamp_seconds| ChainBlock {
            number,
            timestamp_seconds,
        };
        let head = block(100, 10_000);
        assert!(is_recent_block(head, head));
        assert!(is_recent_block(head, block(50, 10_000 - 1800)));
        assert!(!is_recent_block(head, block(50, 10_000 - 1801)));
        assert!(!is_recent_block(head, block(101, 10_000)));
        assert!(is_recent_block(head, block(99, 10_001)));
        assert!(!is_recent_block(block(0, u64::MAX), block(0, 0)));
    }
}
