//! Verifies an update's signatures and derives the signer, replay key and chain of each (IDENT-030,
//! IDENT-031). Start at `SignedText::check`.
//!
//! - [`ethereum`]: a recoverable ECDSA signature of an account (ERC-191);
//! - [`installation`]: Ed25519ph with a context;
//! - [`passkey`]: a WebAuthn assertion over P-256;
//! - [`wallet`]: a smart contract wallet (ERC-1271, ERC-6492), which only a chain can verify.
//!
//! The retired delegated signature is not in the schema, so it decodes as a missing signature.

pub mod ethereum;
pub mod installation;
pub mod passkey;
pub mod wallet;

use std::cell::OnceCell;

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use conclave_proto::xmtp::identity::associations::signature::Signature as WireSignature;
use sha2::{Digest as _, Sha256, Sha512};

use crate::{identifier::MemberIdentifier, signature::wallet::WalletQuery};

/// The key that protects against replaying an approval: a hash of the signer and the signed text. An inbox
/// accepts each key in only one update (IDENT-090).
///
/// The signature bytes are deliberately excluded. Anyone can put a wallet's signature into a new ERC-6492
/// wrapper, so a revoked installation could otherwise make its old approval look new.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplayKey([u8; 32]);

/// The facts established by verifying a signature: its signer, replay key and chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedSignature {
    /// The signer. The variant is determined by the kind of signature, so comparing signers also checks that
    /// kind.
    pub signer: MemberIdentifier,
    /// The key that prevents a later update from reusing this approval.
    pub replay_key: ReplayKey,
    /// The EIP-155 chain id for a wallet signature, or `None` for any other kind.
    pub chain_id: Option<u64>,
}

/// A signature that has passed every check that can be done locally, without querying a blockchain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocallyCheckedSignature {
    /// The verification result. For a wallet signature, trust it only after the blockchain has confirmed
    /// `query`.
    pub verified: VerifiedSignature,
    /// The check that must still be run on a blockchain. Set only for wallet signatures.
    pub query: Option<WalletQuery>,
}

/// The error for a signature that is malformed or does not verify.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SignatureError {
    /// The signature is malformed.
    #[error("malformed signature: {0}")]
    Unreadable(&'static str),
    /// The signature does not match the text and the key.
    #[error("{0} signature does not verify")]
    Wrong(&'static str),
}

/// An update's signed text. Caches the hashes and encodings that its signatures share.
#[derive(Debug)]
pub struct SignedText {
    text: String,
    digest: [u8; 32],
    personal_message_hash: OnceCell<[u8; 32]>,
    prehash: OnceCell<Sha512>,
    challenge: OnceCell<String>,
}

impl SignedText {
    /// Prepares `text` for verifying signatures against it.
    #[must_use]
    pub fn new(text: String) -> SignedText {
        SignedText {
            digest: Sha256::digest(&text).into(),
            text,
            personal_message_hash: OnceCell::new(),
            prehash: OnceCell::new(),
            challenge: OnceCell::new(),
        }
    }

    /// Returns the hash that Ethereum accounts and wallets sign (ERC-191, version 0x45).
    #[must_use]
    pub fn personal_message_hash(&self) -> &[u8; 32] {
        self.personal_message_hash
            .get_or_init(|| ethereum::personal_message_hash(self.text.as_bytes()))
    }

    /// Returns the unfinalised SHA-512 state of the text, for Ed25519ph.
    fn prehash(&self) -> &Sha512 {
        self.prehash.get_or_init(|| Sha512::new_with_prefix(&self.text))
    }

    /// Returns the WebAuthn challenge: the whole text in base64url without padding.
    fn challenge(&self) -> &str {
        self.challenge.get_or_init(|| URL_SAFE_NO_PAD.encode(&self.text))
    }

    /// Returns the replay key shared by all of `signer`'s signatures over this text.
    #[must_use]
    pub fn replay_key(&self, signer: &MemberIdentifier) -> ReplayKey {
        let (kind, key): (u8, &[u8]) = match signer {
            MemberIdentifier::Ethereum(address) => (0, address.as_bytes()),
            MemberIdentifier::Installation(key) => (1, key),
            MemberIdentifier::Passkey(key) => (2, key),
        };
        // Only the last field varies in length, so different pairs of text and signer never produce the same
        // hash input.
        let hash = Sha256::new_with_prefix(self.digest)
            .chain_update([kind])
            .chain_update(key);
        ReplayKey(hash.finalize().into())
    }

    /// Verifies a signature over the text. For a wallet signature, only checks the format and prepares the
    /// query that the caller must run on the blockchain.
    ///
    /// # Errors
    /// [`SignatureError`] if the signature is malformed or does not verify.
    pub fn check(&self, signature: &WireSignature) -> Result<LocallyCheckedSignature, SignatureError> {
        let (signer, query) = match signature {
            WireSignature::Erc191(signature) => (
                ethereum::verify(self.personal_message_hash(), &signature.bytes)?,
                None,
            ),
            WireSignature::InstallationKey(signature) => {
                (installation::verify(self.prehash(), signature)?, None)
            }
            WireSignature::Passkey(signature) => (passkey::verify(self.challenge(), signature)?, None),
            WireSignature::Erc6492(signature) => {
                let query = wallet::build_query(*self.personal_message_hash(), signature)?;
                (MemberIdentifier::Ethereum(query.account.address), Some(query))
            }
        };
        let verified = VerifiedSignature {
            replay_key: self.replay_key(&signer),
            chain_id: query.as_ref().map(|query| query.account.chain_id),
            signer,
        };
        Ok(LocallyCheckedSignature { verified, query })
    }
}
