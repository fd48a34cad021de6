//! Encodes and parses the lines around an exported history: the header, the signed heads and the timestamp.
//!
//! They are canonical JSON, but no values of the conversation protocol. `docs/evidence.md` shows them.

use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::user::UserId;
use conclave_crypto::{PublicKey, Signature, base64url, canonical_json};
use serde_json::Value;

use super::ExportProblem;
use crate::binding::{Head, HeadRole, HeadStatement, Pending};

/// Every cover line starts like this, and no value of the protocol does.
pub(super) const PREFIX: &str = r#"{"kind":"export_"#;

/// The format that is written and read.
const VERSION: u64 = 3;

/// A timestamp with states has this version, so that an earlier checker calls the file too new, and not damaged.
const STATES_VERSION: u64 = 4;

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
                r#"{PREFIX}header","registryKey":"{}","rotations":"{}","timestamped":{is_timestamped},{}"version":{VERSION}}}"#,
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
                r#"{PREFIX}timestamp","rotations":"{}","sha256":"{}","signature":"{}",{}}}"#,
                base64url::encode(rotations),
                base64url::encode(&timestamp.hash),
                base64url::encode(timestamp.signature.as_bytes()),
                last_members(timestamp),
            ),
        }
    }

    /// Parses a line, without its line feed.
    ///
    /// # Errors
    /// [`ExportProblem::NewerFormat`], or [`ExportProblem::MalformedCover`] unless [`encode`](Self::encode) gives these bytes.
    pub fn parse(bytes: &[u8]) -> Result<Self, ExportProblem> {
        let value: Value = canonical_json::read(bytes).map_err(|_| ExportProblem::MalformedCover)?;
        let newest = if value["states"].is_null() {
            VERSION
        } else {
            STATES_VERSION
        };
        if value["version"].as_u64() > Some(newest) {
            return Err(ExportProblem::NewerFormat);
        }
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
                let states = match &value["states"] {
                    Value::Null => String::new(),
                    states => String::from_utf8(canonical_json::try_encode(states).ok()?).ok()?,
                };
                Self::Timestamp(
                    Timestamp {
                        hash,
                        time: time()?,
                        states,
                        signature: signature()?,
                    },
                    rotations()?,
                )
            }
            _ => return None,
        })
    }
}

/// Encodes the members of a timestamp's line that follow its signature.
fn last_members(Timestamp { states, time, .. }: &Timestamp) -> String {
    if states.is_empty() {
        return format!(r#""time":"{time}""#);
    }
    format!(r#""states":{states},"time":"{time}","version":{STATES_VERSION}"#)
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
