//! Encodes and parses the lines around an exported history: the header, the signed heads and the timestamp.
//!
//! They are canonical JSON, but no values of the conversation protocol. `docs/evidence.md` shows them.

use std::cmp::Ordering;

use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::user::UserId;
use conclave_crypto::{PublicKey, Signature, base64url, canonical_json};
use serde_json::Value;

use super::ExportProblem;
use crate::binding::{Head, HeadRole, HeadStatement, Pending};

/// Every cover line starts like this, and no value of the protocol does.
pub(super) const PREFIX: &str = r#"{"kind":"export_"#;

/// The only version of the header that is written and read.
const HEADER_VERSION: u64 = 4;

/// The only version of the timestamp that is written and read.
const TIMESTAMP_VERSION: u64 = 4;

/// A line before or after the history, well formed but not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CoverLine {
    /// The first line. It promises an ending, so that a cut is noticed.
    Header {
        /// The Registry's first key, as the exporter claims it.
        registry_key: PublicKey,
        /// The rotations that lead to the keys of the members' cards.
        rotations: Vec<u8>,
        /// Whether a timestamp follows the ending.
        is_timestamped: bool,
        /// The users whose devices are members. A card has only the hash of such an id.
        users: Vec<UserId>,
    },
    /// A member's confirmation, or the exporter's ending.
    Head(HeadRole, HeadStatement),
    /// The timestamp of all earlier bytes, and the rotations that lead to its key.
    Timestamp(Timestamp, Vec<u8>),
}

impl CoverLine {
    /// Encodes the line, without its line feed.
    pub fn encode(&self) -> String {
        match self {
            Self::Header {
                registry_key,
                rotations,
                is_timestamped,
                users,
            } => format!(
                r#"{PREFIX}header","registryKey":"{}","rotations":"{}","timestamped":{is_timestamped},{}"version":{HEADER_VERSION}}}"#,
                base64url::encode(registry_key.as_bytes()),
                base64url::encode(rotations),
                users_member(users),
            ),
            Self::Head(role, statement) => format!(
                r#"{PREFIX}{}","member":"{}","recordHash":"{}","records":{},"signature":"{}","staged":{},"time":"{}","unfinished":{}}}"#,
                match role {
                    HeadRole::Exporter => "ending",
                    HeadRole::Confirmer => "confirmation",
                },
                statement.member,
                statement.head.record_hash,
                statement.head.records,
                base64url::encode(statement.signature.as_bytes()),
                statement.pending.is_staged,
                statement.time,
                statement.pending.unfinished,
            ),
            Self::Timestamp(timestamp, rotations) => format!(
                r#"{PREFIX}timestamp","rotations":"{}","sha256":"{}","signature":"{}","states":{},"time":"{}","version":{TIMESTAMP_VERSION}}}"#,
                base64url::encode(rotations),
                base64url::encode(&timestamp.hash),
                base64url::encode(timestamp.signature.as_bytes()),
                timestamp.states,
                timestamp.time,
            ),
        }
    }

    /// Parses a line, without its line feed.
    ///
    /// # Errors
    /// [`ExportProblem::OlderFormat`] or [`ExportProblem::NewerFormat`] for another version. Otherwise
    /// [`ExportProblem::MalformedCover`] unless [`encode`](Self::encode) gives these bytes.
    pub fn parse(bytes: &[u8]) -> Result<Self, ExportProblem> {
        let value: Value = canonical_json::read(bytes).map_err(|_| ExportProblem::MalformedCover)?;
        check_version(&value)?;
        Self::from_json(&value)
            .filter(|line| line.encode().as_bytes() == bytes)
            .ok_or(ExportProblem::MalformedCover)
    }

    fn from_json(value: &Value) -> Option<Self> {
        let text = |name: &str| value[name].as_str();
        let rotations = || base64url::decode(text("rotations")?).ok();
        let signature = || Signature::from_bytes(base64url::decode_array(text("signature")?).ok()?).ok();
        let time = || text("time")?.parse().ok();
        let users = || {
            let mut users = Vec::new();
            for user in value["users"].as_array().into_iter().flatten() {
                users.push(user.as_str()?.parse().ok()?);
            }
            Some(users)
        };
        let pending = || {
            Some(Pending {
                unfinished: value["unfinished"].as_u64()?.try_into().ok()?,
                is_staged: value["staged"].as_bool()?,
            })
        };
        let statement = || {
            Some(HeadStatement {
                member: text("member")?.parse().ok()?,
                head: Head {
                    records: value["records"].as_u64()?,
                    record_hash: text("recordHash")?.parse().ok()?,
                },
                pending: pending()?,
                time: time()?,
                signature: signature()?,
            })
        };
        Some(match text("kind")? {
            "export_header" => Self::Header {
                registry_key: PublicKey::from_bytes(base64url::decode_array(text("registryKey")?).ok()?)
                    .ok()?,
                rotations: rotations()?,
                is_timestamped: value["timestamped"].as_bool()?,
                users: users()?,
            },
            "export_confirmation" => Self::Head(HeadRole::Confirmer, statement()?),
            "export_ending" => Self::Head(HeadRole::Exporter, statement()?),
            "export_timestamp" => {
                let hash = base64url::decode_array(text("sha256")?).ok()?;
                let states = canonical_json::try_encode(value.get("states")?).ok()?;
                Self::Timestamp(
                    Timestamp {
                        hash,
                        time: time()?,
                        states: String::from_utf8(states).ok()?,
                        signature: signature()?,
                    },
                    rotations()?,
                )
            }
            _ => return None,
        })
    }
}

/// Tells a line of another release from a damaged one.
fn check_version(line: &Value) -> Result<(), ExportProblem> {
    let known = match line["kind"].as_str() {
        Some("export_header") => HEADER_VERSION,
        Some("export_timestamp") => TIMESTAMP_VERSION,
        _ => return Ok(()),
    };
    match line["version"].as_u64().cmp(&Some(known)) {
        Ordering::Less => Err(ExportProblem::OlderFormat),
        Ordering::Equal => Ok(()),
        Ordering::Greater => Err(ExportProblem::NewerFormat),
    }
}

/// Encodes `"users":[…],`, or nothing if there are none.
fn users_member(users: &[UserId]) -> String {
    if users.is_empty() {
        return String::new();
    }
    let list: Value = users.iter().map(UserId::as_str).collect();
    format!(
        r#""users":{},"#,
        String::from_utf8_lossy(&canonical_json::encode(&list))
    )
}
