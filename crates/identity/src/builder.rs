//! Builds identity updates for tests, signed by accounts, installations, passkeys or wallets.
#![allow(
    clippy::expect_used,
    clippy::missing_panics_doc,
    missing_docs,
    reason = "for tests: what is not sound panics"
)]

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use conclave_proto::xmtp::identity::associations::{
    self as wire, identity_action::Kind, signature::Signature,
};
use p256::ecdsa::signature::Signer as _;
use sha2::{Digest as _, Sha256, Sha512};

use crate::{
    EthereumAddress, MemberIdentifier,
    signature::{SignedText, ethereum::personal_message_hash, installation::CONTEXT},
    update::Update,
};

/// A test identity that can sign updates, as an inbox member or as the recovery identifier.
pub trait Signer {
    fn identifier(&self) -> MemberIdentifier;
    fn sign(&self, text: &str) -> Signature;
}

/// A test signer that represents an Ethereum account.
pub struct EthereumAccountSigner(k256::ecdsa::SigningKey);

impl EthereumAccountSigner {
    pub fn new(seed: u8) -> EthereumAccountSigner {
        EthereumAccountSigner(k256::ecdsa::SigningKey::from_slice(&[seed; 32]).expect("a scalar"))
    }
}

impl Signer for EthereumAccountSigner {
    fn identifier(&self) -> MemberIdentifier {
        let text = SignedText::new(String::new());
        text.check(&self.sign("")).expect("sound").verified.signer
    }

    fn sign(&self, text: &str) -> Signature {
        let hash = personal_message_hash(text.as_bytes());
        let (signature, recovery) = self.0.sign_prehash_recoverable(&hash);
        Signature::Erc191(wire::RecoverableEcdsaSignature {
            bytes: [&signature.to_bytes()[..], &[27 + recovery.to_byte()]]
                .concat()
                .into(),
        })
    }
}

/// A test signer that represents an app installation, with an Ed25519 key.
pub struct Installation(ed25519_dalek::SigningKey);

impl Installation {
    pub fn new(seed: u8) -> Installation {
        Installation(ed25519_dalek::SigningKey::from_bytes(&[seed; 32]))
    }
}

impl Signer for Installation {
    fn identifier(&self) -> MemberIdentifier {
        MemberIdentifier::Installation(self.0.verifying_key().to_bytes().to_vec().into())
    }

    fn sign(&self, text: &str) -> Signature {
        let prehash = Sha512::new_with_prefix(text);
        let signature = self
            .0
            .sign_prehashed(prehash, Some(CONTEXT))
            .expect("a short context");
        Signature::InstallationKey(wire::RecoverableEd25519Signature {
            bytes: signature.to_bytes().to_vec().into(),
            public_key: self.0.verifying_key().to_bytes().to_vec().into(),
        })
    }
}

/// A test signer that represents a WebAuthn passkey.
pub struct Passkey(p256::ecdsa::SigningKey);

impl Passkey {
    pub fn new(seed: u8) -> Passkey {
        Passkey(p256::ecdsa::SigningKey::from_slice(&[seed; 32]).expect("a scalar"))
    }

    /// Signs any client data, well-formed or not.
    pub fn sign_client_data(&self, client_data: Vec<u8>) -> Signature {
        let authenticator_data = vec![5; 37];
        let signed = [&authenticator_data[..], &Sha256::digest(&client_data)].concat();
        let signature: p256::ecdsa::DerSignature = self.0.sign(&signed);
        Signature::Passkey(wire::RecoverablePasskeySignature {
            public_key: self.key().into(),
            signature: signature.as_bytes().to_vec().into(),
            authenticator_data: authenticator_data.into(),
            client_data_json: client_data.into(),
        })
    }

    fn key(&self) -> Vec<u8> {
        self.0.verifying_key().to_sec1_point(true).as_bytes().to_vec()
    }
}

impl Signer for Passkey {
    fn identifier(&self) -> MemberIdentifier {
        MemberIdentifier::Passkey(self.key().into())
    }

    fn sign(&self, text: &str) -> Signature {
        let challenge = URL_SAFE_NO_PAD.encode(text);
        let client_data =
            format!(r#"{{"type":"webauthn.get","challenge":"{challenge}","origin":"https://example.org"}}"#);
        self.sign_client_data(client_data.into_bytes())
    }
}

/// A fake smart contract wallet. Whether its signatures are valid is decided by the verdicts that the test
/// supplies in place of a blockchain.
#[derive(Clone)]
pub struct Wallet {
    pub chain_id: u64,
    pub address: EthereumAddress,
}

impl Wallet {
    pub fn new(chain_id: u64, seed: u8) -> Wallet {
        Wallet {
            chain_id,
            address: EthereumAddress::from_bytes([seed; 20]),
        }
    }
}

impl Signer for Wallet {
    fn identifier(&self) -> MemberIdentifier {
        MemberIdentifier::Ethereum(self.address)
    }

    fn sign(&self, text: &str) -> Signature {
        Signature::Erc6492(wire::SmartContractWalletSignature {
            account_id: format!("eip155:{}:{}", self.chain_id, self.address),
            block_number: 7,
            signature: Sha256::digest(format!("{} {text}", self.chain_id))
                .to_vec()
                .into(),
        })
    }
}

/// One action of a test update, together with its signers.
pub enum ActionSpec<'a> {
    Create(&'a dyn Signer, u64),
    /// Adds the first signer as a member, authorised by the second.
    Add(&'a dyn Signer, &'a dyn Signer),
    /// Revokes the given member, authorised by the signer.
    Revoke(MemberIdentifier, &'a dyn Signer),
    /// Changes the recovery identifier to the given one, authorised by the signer.
    Recovery(MemberIdentifier, &'a dyn Signer),
    Claim(&'static str, &'a dyn Signer),
}

/// Builds and signs an update. The time is in whole seconds, the precision of the signed text.
pub fn build_update(inbox_id: &str, seconds: u64, steps: &[ActionSpec<'_>]) -> wire::IdentityUpdate {
    let client_timestamp_ns = seconds * 1_000_000_000;
    let placeholder = |_: &dyn Signer| Signature::Erc191(wire::RecoverableEcdsaSignature::default());
    let unsigned = build_update_with_signing(inbox_id, client_timestamp_ns, steps, &placeholder);
    let text = Update::parse(&unsigned)
        .expect("a sound structure")
        .signature_text();
    build_update_with_signing(inbox_id, client_timestamp_ns, steps, &|signer| signer.sign(&text))
}

fn build_update_with_signing(
    inbox_id: &str,
    client_timestamp_ns: u64,
    steps: &[ActionSpec<'_>],
    sign: &dyn Fn(&dyn Signer) -> Signature,
) -> wire::IdentityUpdate {
    let actions = steps.iter().map(|step| wire::IdentityAction {
        kind: Some(build_action(step, &|signer| {
            Some(wire::Signature {
                signature: Some(sign(signer)),
            })
        })),
    });
    wire::IdentityUpdate {
        actions: actions.collect(),
        client_timestamp_ns,
        inbox_id: inbox_id.to_owned(),
    }
}

fn build_action(step: &ActionSpec<'_>, sign: &dyn Fn(&dyn Signer) -> Option<wire::Signature>) -> Kind {
    match step {
        ActionSpec::Create(initial, nonce) => Kind::CreateInbox(wire::CreateInbox {
            initial_identifier: initial.identifier().to_string(),
            nonce: *nonce,
            initial_identifier_signature: sign(*initial),
            initial_identifier_kind: identifier_kind(&initial.identifier()),
            relying_party: None,
        }),
        ActionSpec::Add(new, existing) => Kind::Add(wire::AddAssociation {
            new_member_identifier: Some(to_wire_identifier(&new.identifier())),
            existing_member_signature: sign(*existing),
            new_member_signature: sign(*new),
            relying_party: None,
        }),
        ActionSpec::Revoke(member, signer) => Kind::Revoke(wire::RevokeAssociation {
            member_to_revoke: Some(to_wire_identifier(member)),
            recovery_identifier_signature: sign(*signer),
        }),
        ActionSpec::Recovery(recovery, signer) => Kind::ChangeRecoveryAddress(wire::ChangeRecoveryAddress {
            new_recovery_identifier: recovery.to_string(),
            existing_recovery_identifier_signature: sign(*signer),
            new_recovery_identifier_kind: identifier_kind(recovery),
            relying_party: None,
        }),
        ActionSpec::Claim(handle, signer) => Kind::ClaimHandle(wire::ClaimHandle {
            handle: (*handle).to_owned(),
            signature: sign(*signer),
        }),
    }
}

fn identifier_kind(identifier: &MemberIdentifier) -> i32 {
    match identifier {
        MemberIdentifier::Ethereum(_) => 1,
        MemberIdentifier::Passkey(_) => 2,
        MemberIdentifier::Installation(_) => panic!("an installation is not named by text"),
    }
}

fn to_wire_identifier(identifier: &MemberIdentifier) -> wire::MemberIdentifier {
    use wire::member_identifier::Kind;
    wire::MemberIdentifier {
        kind: Some(match identifier {
            MemberIdentifier::Ethereum(address) => Kind::EthereumAddress(address.to_string()),
            MemberIdentifier::Installation(key) => Kind::InstallationPublicKey(key.clone()),
            MemberIdentifier::Passkey(key) => Kind::Passkey(wire::Passkey {
                key: key.clone(),
                relying_party: None,
            }),
        }),
    }
}
