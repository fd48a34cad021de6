//! Encodes and parses the exact byte format of a sealed body. Start at `EncodedSealedBody`.

use super::key_wrap::{ALGORITHM, WRAPPED_KEY_LENGTH};
use crate::{
    base64url, canonical_json,
    identifiers::{AgentId, MessageId},
    signed_message::{BODY_BYTES_MAX, RECIPIENTS_MAX},
    wire_constants::{
        SEALED_BODY_COMMITMENT_MEMBER, SEALED_BODY_MESSAGE_ID_MEMBER, SEALED_BODY_SENDER_MEMBER,
    },
};
use serde::Deserialize;

const CONTENT_ENCRYPTION: &str = "A256GCM";

/// One recipient's wrapped content key and ephemeral public key.
#[derive(Clone, Debug)]
pub(super) struct RecipientEntry {
    pub(super) encrypted_key: [u8; WRAPPED_KEY_LENGTH],
    pub(super) ephemeral_key: [u8; 32],
}

/// The values that the protected header binds to the ciphertext.
#[derive(Clone, Copy, Debug)]
pub(super) struct HeaderBindings {
    pub(super) commitment: [u8; 32],
    pub(super) message_id: MessageId,
    pub(super) sender: AgentId,
}

/// A sealed body's protected header: the values that it binds to the ciphertext, and its encoded text.
#[derive(Clone, Debug)]
pub(super) struct ProtectedHeader {
    bindings: HeaderBindings,
    text: String,
}

impl ProtectedHeader {
    /// Builds the header. If there is only one recipient, the header contains the ephemeral key.
    pub(super) fn new(bindings: HeaderBindings, entries: &[RecipientEntry]) -> Self {
        let ephemeral_key = match entries {
            [entry] => Some(entry.ephemeral_key),
            _ => None,
        };
        let json = header_json(&bindings, ephemeral_key.as_ref());
        Self {
            bindings,
            text: base64url::encode(json.as_bytes()),
        }
    }

    pub(super) const fn bindings(&self) -> &HeaderBindings {
        &self.bindings
    }

    /// Returns the header in base64url, which is also GCM's additional authenticated data.
    pub(super) fn text(&self) -> &str {
        &self.text
    }
}

/// Formats the header as JSON. The format defines its own member order, so this is not canonical JSON.
fn header_json(bindings: &HeaderBindings, ephemeral_key: Option<&[u8; 32]>) -> String {
    let HeaderBindings {
        commitment,
        message_id,
        sender,
    } = bindings;
    let commitment = base64url::encode(commitment);
    let ephemeral_key = match ephemeral_key {
        Some(key) => format!(
            r#","epk":{{"x":"{}","crv":"X25519","kty":"OKP"}}"#,
            base64url::encode(key)
        ),
        None => String::new(),
    };
    format!(
        r#"{{"alg":"{ALGORITHM}","enc":"{CONTENT_ENCRYPTION}","{SEALED_BODY_COMMITMENT_MEMBER}":"{commitment}","{SEALED_BODY_MESSAGE_ID_MEMBER}":"{message_id}","{SEALED_BODY_SENDER_MEMBER}":"{sender}"{ephemeral_key}}}"#
    )
}

/// A parsed sealed body.
#[derive(Clone, Debug)]
pub(super) struct EncodedSealedBody {
    pub(super) ciphertext: Vec<u8>,
    pub(super) iv: [u8; 12],
    pub(super) tag: [u8; 16],
    pub(super) protected: ProtectedHeader,
    pub(super) entries: Vec<RecipientEntry>,
}

impl EncodedSealedBody {
    /// Encodes the body as canonical JSON. A fixed template with sorted members is enough, because nothing
    /// needs escaping.
    pub(super) fn to_canonical_bytes(&self) -> Vec<u8> {
        let sole = self.entries.len() == 1;
        let entries: Vec<String> = self.entries.iter().map(|entry| entry_json(entry, sole)).collect();
        format!(
            r#"{{"ciphertext":"{}","iv":"{}","protected":"{}","recipients":[{}],"tag":"{}"}}"#,
            base64url::encode(&self.ciphertext),
            base64url::encode(&self.iv),
            self.protected.text(),
            entries.join(","),
            base64url::encode(&self.tag),
        )
        .into_bytes()
    }

    /// Parses a sealed body. Returns `None` unless [`Self::to_canonical_bytes`] produces exactly `bytes`.
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        if bytes.len() > BODY_BYTES_MAX {
            return None;
        }
        let body: RawBody<'_> = canonical_json::parse_lenient(bytes).ok()?;
        if !(1..=RECIPIENTS_MAX).contains(&body.recipients.len()) {
            return None;
        }
        let header: RawHeader =
            canonical_json::parse_lenient(&base64url::decode(body.protected).ok()?).ok()?;
        let entry = |entry: &RawEntry| {
            Some(RecipientEntry {
                encrypted_key: entry.encrypted_key,
                ephemeral_key: entry.header.map(|own| own.epk).or(header.epk)?.x,
            })
        };
        let entries: Vec<RecipientEntry> = body.recipients.iter().map(entry).collect::<Option<_>>()?;
        let bindings = HeaderBindings {
            commitment: header.commitment,
            message_id: header.message_id,
            sender: header.sender,
        };
        // The header is rebuilt rather than copied, so the comparison below also checks its constants, and
        // that each ephemeral key was in the right place.
        let parsed = Self {
            ciphertext: body.ciphertext,
            iv: body.iv,
            tag: body.tag,
            protected: ProtectedHeader::new(bindings, &entries),
            entries,
        };
        (parsed.to_canonical_bytes() == bytes).then_some(parsed)
    }
}

/// The variable members of a sealed body.
#[derive(Deserialize)]
struct RawBody<'a> {
    #[serde(deserialize_with = "base64url::deserialize")]
    ciphertext: Vec<u8>,
    #[serde(deserialize_with = "base64url::deserialize_array")]
    iv: [u8; 12],
    protected: &'a str,
    recipients: Vec<RawEntry>,
    #[serde(deserialize_with = "base64url::deserialize_array")]
    tag: [u8; 16],
}

/// The variable members of a protected header.
#[derive(Deserialize)]
struct RawHeader {
    #[serde(
        rename = "org.social-harness/commitment",
        deserialize_with = "base64url::deserialize_array"
    )]
    commitment: [u8; 32],
    #[serde(rename = "org.social-harness/message-id")]
    message_id: MessageId,
    #[serde(rename = "org.social-harness/sender")]
    sender: AgentId,
    epk: Option<RawKey>,
}

#[derive(Deserialize)]
struct RawEntry {
    #[serde(deserialize_with = "base64url::deserialize_array")]
    encrypted_key: [u8; WRAPPED_KEY_LENGTH],
    header: Option<RawEntryHeader>,
}

#[derive(Clone, Copy, Deserialize)]
struct RawEntryHeader {
    epk: RawKey,
}

#[derive(Clone, Copy, Deserialize)]
struct RawKey {
    #[serde(deserialize_with = "base64url::deserialize_array")]
    x: [u8; 32],
}

fn entry_json(entry: &RecipientEntry, sole: bool) -> String {
    let encrypted_key = base64url::encode(&entry.encrypted_key);
    if sole {
        return format!(r#"{{"encrypted_key":"{encrypted_key}"}}"#);
    }
    let ephemeral_key = base64url::encode(&entry.ephemeral_key);
    format!(
        r#"{{"encrypted_key":"{encrypted_key}","header":{{"epk":{{"crv":"X25519","kty":"OKP","x":"{ephemeral_key}"}}}}}}"#
    )
}

/// Returns a sealed body's length without the ciphertext. All other parts have fixed lengths, so this
/// measures a body filled with zeros.
pub(super) fn overhead_length(recipients: usize) -> usize {
    let blank = RecipientEntry {
        encrypted_key: [0; WRAPPED_KEY_LENGTH],
        ephemeral_key: [0; 32],
    };
    let bindings = HeaderBindings {
        commitment: [0; 32],
        message_id: MessageId::from_bytes([0; 16]),
        sender: AgentId::from_bytes([0; 16]),
    };
    let measure = |entries: Vec<RecipientEntry>| {
        let protected = ProtectedHeader::new(bindings, &entries);
        EncodedSealedBody {
            ciphertext: Vec::new(),
            iv: [0; 12],
            tag: [0; 16],
            protected,
            entries,
        }
        .to_canonical_bytes()
        .len()
    };
    match recipients {
        0 | 1 => measure(vec![blank]),
        _ => {
            let two = measure(vec![blank.clone(), blank.clone()]);
            let further = entry_json(&blank, false).len() + 1;
            two + (recipients - 2) * further
        }
    }
}
