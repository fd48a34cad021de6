//! Compares signature verification and timestamp formatting with other implementations. See
//! tests/oracles/identity.

use conclave_identity::{
    MemberIdentifier,
    signature::{SignedText, ethereum::personal_message_hash},
    timestamp,
};
use conclave_proto::xmtp::identity::associations::{self as wire, signature::Signature};
use serde::Deserialize;

#[derive(Deserialize)]
struct Vectors {
    texts: Vec<String>,
    ethereum: Vec<Ethereum>,
    installations: Vec<Installation>,
    passkeys: Vec<Passkey>,
    times: Vec<Time>,
}

#[derive(Deserialize)]
struct Ethereum {
    what: String,
    text: usize,
    hash: String,
    signature: String,
    /// The expected signer, or `None` if the signature must be rejected.
    signer: Option<String>,
}

#[derive(Deserialize)]
struct Installation {
    what: String,
    text: usize,
    signature: String,
    public_key: String,
    valid: bool,
}

#[derive(Deserialize)]
struct Passkey {
    what: String,
    text: usize,
    public_key: String,
    signature: String,
    authenticator_data: String,
    client_data_json: String,
    valid: bool,
}

#[derive(Deserialize)]
struct Time {
    ns: String,
    text: String,
}

fn vectors() -> Vectors {
    serde_json::from_str(include_str!("vectors/differential.json")).expect("vectors")
}

fn bytes(text: &str) -> bytes::Bytes {
    hex::decode(text).expect("hexadecimal").into()
}

/// Returns the signer, or `None` if the signature is rejected.
fn signer(text: &str, signature: &Signature) -> Option<MemberIdentifier> {
    let checked = SignedText::new(text.to_owned()).check(signature).ok()?;
    Some(checked.verified.signer)
}

// API-230
#[test]
fn ethereum_signer_recovery_matches_an_independent_implementation() {
    let Vectors { texts, ethereum, .. } = vectors();
    assert!(ethereum.len() > 400 && ethereum.iter().any(|case| case.signer.is_none()));
    for case in ethereum {
        let text = &texts[case.text];
        assert_eq!(
            hex::encode(personal_message_hash(text.as_bytes())),
            case.hash,
            "{}",
            case.what
        );
        let signature = Signature::Erc191(wire::RecoverableEcdsaSignature {
            bytes: bytes(&case.signature),
        });
        let signer = signer(text, &signature).map(|signer| signer.to_string());
        assert_eq!(signer, case.signer, "{} {}", case.what, case.signature);
    }
}

// API-230
#[test]
fn installation_signature_verification_matches_an_independent_implementation() {
    let Vectors {
        texts, installations, ..
    } = vectors();
    assert!(installations.iter().any(|case| case.valid) && installations.iter().any(|case| !case.valid));
    for case in installations {
        let signature = Signature::InstallationKey(wire::RecoverableEd25519Signature {
            bytes: bytes(&case.signature),
            public_key: bytes(&case.public_key),
        });
        let expected = case
            .valid
            .then(|| MemberIdentifier::Installation(bytes(&case.public_key)));
        assert_eq!(signer(&texts[case.text], &signature), expected, "{}", case.what);
    }
}

// API-230
#[test]
fn passkey_signature_verification_matches_an_independent_implementation() {
    let Vectors { texts, passkeys, .. } = vectors();
    assert!(passkeys.iter().any(|case| case.valid) && passkeys.iter().any(|case| !case.valid));
    for case in passkeys {
        let signature = Signature::Passkey(wire::RecoverablePasskeySignature {
            public_key: bytes(&case.public_key),
            signature: bytes(&case.signature),
            authenticator_data: bytes(&case.authenticator_data),
            client_data_json: bytes(&case.client_data_json),
        });
        let expected = case
            .valid
            .then(|| MemberIdentifier::Passkey(bytes(&case.public_key)));
        assert_eq!(signer(&texts[case.text], &signature), expected, "{}", case.what);
    }
}

// API-230
#[test]
fn timestamp_formatting_matches_an_independent_implementation() {
    for time in vectors().times {
        let ns = time.ns.parse().expect("a number");
        assert_eq!(timestamp::to_text(ns), time.text, "{ns}");
    }
}
