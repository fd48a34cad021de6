//! A second, simple implementation of sealing, which lets a test break one rule at a time.

use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit};
use aes_kw::KwAes256;
use conclave_crypto::{AgentCard, AgentId, MessageId, base64url, x25519};
use sha2::{Digest, Sha256};

/// The location of the ephemeral keys in a sealed body.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Layout {
    InHeader,
    InEntries,
}

/// All inputs that a sender chooses when sealing.
pub(crate) struct HandSealed {
    pub(crate) recipients: Vec<AgentCard>,
    pub(crate) sender: AgentId,
    pub(crate) message_id: MessageId,
    pub(crate) salted: Vec<u8>,
    pub(crate) commitment: [u8; 32],
    /// The content key to wrap for each recipient. An honest sender uses the same key for all of them.
    pub(crate) content_keys: Vec<[u8; 32]>,
    pub(crate) iv: [u8; 12],
    /// The ephemeral secret for each recipient.
    pub(crate) ephemeral_secrets: Vec<[u8; 32]>,
    pub(crate) layout: Layout,
    /// Transforms the correct header into the one that is sent.
    pub(crate) spell_header: fn(&str) -> Vec<u8>,
}

impl HandSealed {
    /// Returns an honest sender's inputs, with the random bytes of `scripted_seal`.
    pub(crate) fn honest(
        plaintext: &[u8],
        recipients: Vec<AgentCard>,
        sender: AgentId,
        message_id: MessageId,
    ) -> Self {
        let mut salted = vec![0x5a; 32];
        salted.extend_from_slice(plaintext);
        let count = recipients.len();
        Self {
            commitment: Sha256::digest(&salted).into(),
            recipients,
            sender,
            message_id,
            salted,
            content_keys: vec![std::array::from_fn(|index| 0x10 + index as u8); count],
            iv: std::array::from_fn(|index| 0xa0 + index as u8),
            ephemeral_secrets: (0..count).map(|entry| [0x41 + entry as u8; 32]).collect(),
            layout: if count == 1 {
                Layout::InHeader
            } else {
                Layout::InEntries
            },
            spell_header: |header| header.as_bytes().to_vec(),
        }
    }

    /// Returns the protected header in base64url.
    pub(crate) fn protected_header(&self) -> String {
        let epk = match self.layout {
            Layout::InEntries => String::new(),
            Layout::InHeader => {
                let x = base64url::encode(&x25519::public_key(&self.ephemeral_secrets[0]));
                format!(r#","epk":{{"x":"{x}","crv":"X25519","kty":"OKP"}}"#)
            }
        };
        let header = format!(
            r#"{{"alg":"ECDH-ES+A256KW","enc":"A256GCM","org.social-harness/commitment":"{}","org.social-harness/message-id":"{}","org.social-harness/sender":"{}"{epk}}}"#,
            base64url::encode(&self.commitment),
            self.message_id,
            self.sender,
        );
        base64url::encode(&(self.spell_header)(&header))
    }

    /// Builds the body, encrypted with the first content key.
    pub(crate) fn seal(&self) -> Vec<u8> {
        let mut ciphertext = self.salted.clone();
        let tag = Aes256Gcm::new((&self.content_keys[0]).into())
            .encrypt_inout_detached(
                &self.iv.into(),
                self.protected_header().as_bytes(),
                ciphertext.as_mut_slice().into(),
            )
            .unwrap();
        self.body_with_ciphertext(&ciphertext, &tag.into())
    }

    /// Builds a body with the given ciphertext and tag.
    pub(crate) fn body_with_ciphertext(&self, ciphertext: &[u8], tag: &[u8; 16]) -> Vec<u8> {
        let entries: Vec<String> = (0..self.recipients.len())
            .map(|index| self.entry(index))
            .collect();
        format!(
            r#"{{"ciphertext":"{}","iv":"{}","protected":"{}","recipients":[{}],"tag":"{}"}}"#,
            base64url::encode(ciphertext),
            base64url::encode(&self.iv),
            self.protected_header(),
            entries.join(","),
            base64url::encode(tag),
        )
        .into_bytes()
    }

    fn entry(&self, index: usize) -> String {
        // An ephemeral key in the header applies to all recipients.
        let secret = match self.layout {
            Layout::InHeader => self.ephemeral_secrets[0],
            Layout::InEntries => self.ephemeral_secrets[index],
        };
        let public = self.recipients[index].public_key().to_x25519().unwrap();
        let shared = x25519::shared_secret(&secret, &public).unwrap();
        let encrypted_key = base64url::encode(&wrap(&shared, &self.content_keys[index]));
        match self.layout {
            Layout::InHeader => format!(r#"{{"encrypted_key":"{encrypted_key}"}}"#),
            Layout::InEntries => entry_with_key(&encrypted_key, &x25519::public_key(&secret)),
        }
    }
}

/// Returns the JSON of a recipient entry that carries its own ephemeral key.
pub(crate) fn entry_with_key(encrypted_key: &str, ephemeral_key: &[u8; 32]) -> String {
    let x = base64url::encode(ephemeral_key);
    format!(
        r#"{{"encrypted_key":"{encrypted_key}","header":{{"epk":{{"crv":"X25519","kty":"OKP","x":"{x}"}}}}}}"#
    )
}

/// Wraps `content_key` with the key derived from `shared`.
pub(crate) fn wrap(shared: &[u8; 32], content_key: &[u8; 32]) -> [u8; 40] {
    let mut input = vec![0, 0, 0, 1];
    input.extend_from_slice(shared);
    input.extend_from_slice(b"\0\0\0\x0eECDH-ES+A256KW\0\0\0\0\0\0\0\0\0\0\x01\0");
    let key: [u8; 32] = Sha256::digest(&input).into();
    let mut wrapped = [0; 40];
    KwAes256::new(&key.into())
        .wrap_key(content_key, &mut wrapped)
        .unwrap();
    wrapped
}
