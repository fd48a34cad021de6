//! Builds and signs key packages for tests, including invalid ones that MLS libraries refuse to build.
#![allow(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "for tests: a field is what the structure calls it"
)]

use conclave_proto::xmtp::identity::MlsCredential;
use ed25519_dalek::{Signer as _, SigningKey};
use prost::Message as _;

/// A time within the lifetime of [`TestKeyPackage::valid`], in seconds since the Unix epoch.
pub const NOW: u64 = 1_700_000_000;

/// The fields of a test key package. Both signatures are created when the package is serialised.
#[derive(Clone, Debug)]
pub struct TestKeyPackage {
    pub version: u16,
    pub cipher_suite: u16,
    pub init_key: Vec<u8>,
    pub encryption_key: Vec<u8>,
    /// The seed of the signer's key.
    pub signer: [u8; 32],
    /// Overrides the public key written to the leaf node.
    pub signature_key: Option<Vec<u8>>,
    pub credential_type: u16,
    pub credential: Vec<u8>,
    pub capable_extensions: Vec<u16>,
    /// The encoded leaf node source, with its lifetime or parent hash.
    pub source: Vec<u8>,
    pub leaf_extensions: Vec<(u16, Vec<u8>)>,
    pub package_extensions: Vec<(u16, Vec<u8>)>,
    /// Whether to sign the leaf node with the wrong key.
    pub wrong_leaf_signature: bool,
    /// Whether to sign the package with the wrong key.
    pub wrong_package_signature: bool,
}

impl TestKeyPackage {
    /// Returns a valid package, like those that installations publish.
    pub fn valid() -> TestKeyPackage {
        TestKeyPackage {
            version: 1,
            cipher_suite: 3,
            init_key: vec![0xaa; 32],
            encryption_key: vec![0xbb; 32],
            signer: [0x42; 32],
            signature_key: None,
            credential_type: 1,
            credential: encode_credential(&"ab".repeat(32)),
            capable_extensions: vec![0x000a, 0x0001, 0xf000, 0x0006, 0xff03, 0xff04],
            source: encode_lifetime(NOW - 3600, NOW + 7_257_600),
            leaf_extensions: vec![(0x0001, encode_vector(b"application"))],
            package_extensions: vec![
                (0x000a, vec![]),
                (0xff04, vec![0x0a, 1, 3]),
                (0xff03, vec![7; 40]),
            ],
            wrong_leaf_signature: false,
            wrong_package_signature: false,
        }
    }

    /// Serialises and signs the package.
    pub fn sign_and_encode(&self) -> Vec<u8> {
        let signer = SigningKey::from_bytes(&self.signer);
        let other = SigningKey::from_bytes(&[0x43; 32]);
        let by = |wrong: bool| if wrong { &other } else { &signer };
        let signature_key = self
            .signature_key
            .clone()
            .unwrap_or_else(|| signer.verifying_key().to_bytes().to_vec());
        let mut leaf = [
            encode_vector(&self.encryption_key),
            encode_vector(&signature_key),
            self.credential_type.to_be_bytes().to_vec(),
            encode_vector(&self.credential),
            encode_numbers(&[1]),
            encode_numbers(&[3]),
            encode_numbers(&self.capable_extensions),
            encode_numbers(&[7, 8]),
            encode_numbers(&[1]),
            self.source.clone(),
            encode_extensions(&self.leaf_extensions),
        ]
        .concat();
        let signature = sign(by(self.wrong_leaf_signature), "MLS 1.0 LeafNodeTBS", &leaf);
        leaf.extend(encode_vector(&signature));
        let mut package = [
            self.version.to_be_bytes().to_vec(),
            self.cipher_suite.to_be_bytes().to_vec(),
            encode_vector(&self.init_key),
            leaf,
            encode_extensions(&self.package_extensions),
        ]
        .concat();
        let signature = sign(
            by(self.wrong_package_signature),
            "MLS 1.0 KeyPackageTBS",
            &package,
        );
        package.extend(encode_vector(&signature));
        package
    }
}

/// Encodes an MLS credential for `inbox_id`.
pub fn encode_credential(inbox_id: &str) -> Vec<u8> {
    MlsCredential {
        inbox_id: inbox_id.to_owned(),
    }
    .encode_to_vec()
}

/// Encodes the leaf node source `key_package` with its lifetime.
pub fn encode_lifetime(not_before: u64, not_after: u64) -> Vec<u8> {
    [&[1][..], &not_before.to_be_bytes(), &not_after.to_be_bytes()].concat()
}

/// Encodes an MLS vector: a length header, then the content.
pub fn encode_vector(content: &[u8]) -> Vec<u8> {
    let length = u32::try_from(content.len()).expect("short");
    let header = match length {
        0..64 => vec![u8::try_from(length).expect("less than 64")],
        64..16384 => u16::try_from(length | 0x4000)
            .expect("14 bits")
            .to_be_bytes()
            .to_vec(),
        _ => (length | 0x8000_0000).to_be_bytes().to_vec(),
    };
    [header, content.to_vec()].concat()
}

fn encode_numbers(numbers: &[u16]) -> Vec<u8> {
    encode_vector(
        &numbers
            .iter()
            .flat_map(|number| number.to_be_bytes())
            .collect::<Vec<u8>>(),
    )
}

fn encode_extensions(list: &[(u16, Vec<u8>)]) -> Vec<u8> {
    let content: Vec<u8> = list
        .iter()
        .flat_map(|(kind, body)| [kind.to_be_bytes().to_vec(), encode_vector(body)].concat())
        .collect();
    encode_vector(&content)
}

fn sign(key: &SigningKey, label: &str, content: &[u8]) -> Vec<u8> {
    key.sign(&[encode_vector(label.as_bytes()), encode_vector(content)].concat())
        .to_vec()
}
