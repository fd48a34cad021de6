//! Encodes and parses the exact byte format of a sealed body. Start at `EncodedSealedBody`.

use super::key_wrap::{ALGORITHM, WRAPPED_KEY_LENGTH};
use crate::{
    base64url,
    canonical_json::{LayoutError, LayoutParser},
    identifiers::{AgentId, MessageId},
    signed_message::{BODY_BYTES_MAX, RECIPIENTS_MAX},
    wire_constants::{
        SEALED_BODY_COMMITMENT_MEMBER, SEALED_BODY_MESSAGE_ID_MEMBER, SEALED_BODY_SENDER_MEMBER,
    },
};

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

    /// Parses a header and returns it with its ephemeral key, if any. Accepts only the exact encoding that
    /// [`header_json`] produces.
    fn parse(text: &str) -> Result<(Self, Option<[u8; 32]>), LayoutError> {
        let json = base64url::decode(text).map_err(|_| LayoutError { offset: 0 })?;
        let member = |name: &str| format!(r#","{name}":""#);
        let mut parser = LayoutParser::new(&json);
        parser.expect_literal(&format!(r#"{{"alg":"{ALGORITHM}","enc":"{CONTENT_ENCRYPTION}""#))?;
        let bindings = HeaderBindings {
            commitment: parser.read_value(&member(SEALED_BODY_COMMITMENT_MEMBER), base64url::decode_array)?,
            message_id: parser.read_value(&member(SEALED_BODY_MESSAGE_ID_MEMBER), str::parse)?,
            sender: parser.read_value(&member(SEALED_BODY_SENDER_MEMBER), str::parse)?,
        };
        let mut ephemeral_key = None;
        if parser.expect_literal(r#","epk":"#).is_ok() {
            ephemeral_key = Some(parser.read_value(r#"{"x":""#, base64url::decode_array)?);
            parser.expect_literal(r#","crv":"X25519","kty":"OKP"}"#)?;
        }
        parser.finish("}")?;
        let text = text.to_owned();
        Ok((Self { bindings, text }, ephemeral_key))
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

    /// Parses the canonical JSON of a sealed body.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, LayoutError> {
        if bytes.len() > BODY_BYTES_MAX {
            return Err(LayoutError {
                offset: BODY_BYTES_MAX,
            });
        }
        let mut parser = LayoutParser::new(bytes);
        let ciphertext = parser.read_value(r#"{"ciphertext":""#, base64url::decode)?;
        let iv = parser.read_value(r#","iv":""#, base64url::decode_array)?;
        let (protected, header_key) = parser.read_value(r#","protected":""#, ProtectedHeader::parse)?;
        parser.expect_literal(r#","recipients":["#)?;
        let mut entries = vec![parse_entry(&mut parser, header_key)?];
        // An ephemeral key in the header means that there is exactly one recipient. Otherwise there are at
        // least two.
        if header_key.is_none() {
            parser.expect_literal(",")?;
            entries.push(parse_entry(&mut parser, None)?);
            while entries.len() < RECIPIENTS_MAX && parser.expect_literal(",").is_ok() {
                entries.push(parse_entry(&mut parser, None)?);
            }
        }
        let tag = parser.read_value(r#"],"tag":""#, base64url::decode_array)?;
        parser.finish("}")?;
        Ok(Self {
            ciphertext,
            iv,
            tag,
            protected,
            entries,
        })
    }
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

fn parse_entry(
    parser: &mut LayoutParser<'_>,
    header_key: Option<[u8; 32]>,
) -> Result<RecipientEntry, LayoutError> {
    const BEFORE_KEY: &str = r#","header":{"epk":{"crv":"X25519","kty":"OKP","x":""#;
    let encrypted_key = parser.read_value(r#"{"encrypted_key":""#, base64url::decode_array)?;
    let (ephemeral_key, end) = match header_key {
        Some(key) => (key, "}"),
        None => (parser.read_value(BEFORE_KEY, base64url::decode_array)?, "}}}"),
    };
    parser.expect_literal(end)?;
    Ok(RecipientEntry {
        encrypted_key,
        ephemeral_key,
    })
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
