//! Encodes and parses the *cover lines* that surround an exported history: the header, the checkpoints, the
//! signed heads and the timestamp.
//!
//! They are canonical JSON, but are not values of the conversation protocol. See `docs/evidence.md` for
//! examples.

use std::ops::RangeInclusive;

use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::user::UserId;
use conclave_crypto::{PublicKey, Signature, base64url, canonical_json};
use serde_json::Value;

use super::ExportProblem;
use super::checkpoint::{CHECKPOINT_DIGESTS_MAX, Checkpoint, checkpoint_hash};
use crate::binding::{HeadSignerRole, HeadStatement, HistoryHead, PendingPostSummary};

/// The prefix of every cover line. No protocol value starts with it.
pub(super) const PREFIX: &str = r#"{"kind":"export_"#;

/// The format versions of a header line. The even ones are for whole exports, and the odd ones for excerpts.
const HEADER_VERSIONS: RangeInclusive<u64> = 4..=7;

/// The first header version that allows checkpoints.
const CHECKPOINTS_VERSION: u64 = 6;

/// The format version of an export's timestamp line. No other version is written or accepted.
const TIMESTAMP_VERSION: u64 = 4;

/// How much of a history a file contains according to its header, which determines how the file must end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportExtent {
    /// The history from GENESIS, followed by the exporter's signed ending.
    Whole {
        /// Whether a Registry timestamp follows the ending.
        is_timestamped: bool,
    },
    /// One or more consecutive records, followed by a Registry timestamp and no signed heads.
    Excerpt,
}

/// A line that comes before or after the history in an export. It is well formed but not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MetadataLine {
    /// The first line of an export. It declares how the file ends, so that truncation can be detected.
    Header {
        /// The Registry's first key, according to the exporter.
        registry_key: PublicKey,
        /// The Registry key rotations that lead to the keys that signed the members' agent cards.
        rotations: Vec<u8>,
        /// Whether the file is a whole history or an excerpt.
        extent: ExportExtent,
        /// Whether checkpoints may follow the history, which is not the case in versions 4 and 5.
        allows_checkpoints: bool,
        /// The users whose devices are members. Listed here because an agent card contains only a hash of the
        /// user id.
        users: Vec<UserId>,
    },
    /// The Registry's timestamp over some of the records' signatures.
    Checkpoint(Checkpoint),
    /// A signed statement of where the history ends, either from another member (a confirmation) or from the
    /// exporter (the ending).
    Head(HeadSignerRole, HeadStatement),
    /// The Registry's timestamp over all preceding bytes, and the key rotations that lead to its signing key.
    Timestamp(Timestamp, Vec<u8>),
}

impl MetadataLine {
    /// Encodes the line, without its line feed.
    pub fn encode(&self) -> String {
        match self {
            Self::Header {
                registry_key,
                rotations,
                extent,
                allows_checkpoints,
                users,
            } => {
                let whole_version = if *allows_checkpoints {
                    CHECKPOINTS_VERSION
                } else {
                    *HEADER_VERSIONS.start()
                };
                let (is_timestamped, version) = match *extent {
                    ExportExtent::Whole { is_timestamped } => (is_timestamped, whole_version),
                    ExportExtent::Excerpt => (true, whole_version + 1),
                };
                format!(
                    r#"{PREFIX}header","registryKey":"{}","rotations":"{}","timestamped":{is_timestamped},{}"version":{version}}}"#,
                    base64url::encode(registry_key.as_bytes()),
                    base64url::encode(rotations),
                    encode_users_field(users),
                )
            }
            Self::Checkpoint(Checkpoint {
                signed,
                timestamp,
                rotations,
            }) => format!(
                r#"{PREFIX}checkpoint","rotations":"{}","signature":"{}","signed":{},"states":{},"time":"{}"}}"#,
                base64url::encode(rotations),
                base64url::encode(timestamp.signature.as_bytes()),
                Value::from_iter(signed.iter().map(|digest| base64url::encode(digest))),
                timestamp.states,
                timestamp.time,
            ),
            Self::Head(role, statement) => format!(
                r#"{PREFIX}{}","member":"{}","recordHash":"{}","records":{},"signature":"{}","staged":{},"time":"{}","unfinished":{}}}"#,
                match role {
                    HeadSignerRole::Exporter => "ending",
                    HeadSignerRole::Confirmer => "confirmation",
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
    /// [`ExportProblem::OlderFormat`] or [`ExportProblem::NewerFormat`] if the version is unsupported, and
    /// otherwise [`ExportProblem::MalformedMetadata`] unless [`encode`](Self::encode) reproduces exactly
    /// these bytes.
    pub fn parse(bytes: &[u8]) -> Result<Self, ExportProblem> {
        let value: Value =
            canonical_json::parse_lenient(bytes).map_err(|_| ExportProblem::MalformedMetadata)?;
        check_version(&value)?;
        Self::from_json(&value)
            .filter(|line| line.encode().as_bytes() == bytes)
            .ok_or(ExportProblem::MalformedMetadata)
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
            Some(PendingPostSummary {
                unfinished: value["unfinished"].as_u64()?.try_into().ok()?,
                is_staged: value["staged"].as_bool()?,
            })
        };
        let statement = || {
            Some(HeadStatement {
                member: text("member")?.parse().ok()?,
                head: HistoryHead {
                    records: value["records"].as_u64()?,
                    record_hash: text("recordHash")?.parse().ok()?,
                },
                pending: pending()?,
                time: time()?,
                signature: signature()?,
            })
        };
        let timestamp = |hash| {
            let states = canonical_json::try_encode(value.get("states")?).ok()?;
            Some(Timestamp {
                hash,
                time: time()?,
                states: String::from_utf8(states).ok()?,
                signature: signature()?,
            })
        };
        Some(match text("kind")? {
            "export_header" => Self::Header {
                registry_key: PublicKey::from_bytes(base64url::decode_array(text("registryKey")?).ok()?)
                    .ok()?,
                rotations: rotations()?,
                extent: match value["version"].as_u64()? % 2 {
                    0 => ExportExtent::Whole {
                        is_timestamped: value["timestamped"].as_bool()?,
                    },
                    _ => ExportExtent::Excerpt,
                },
                allows_checkpoints: value["version"].as_u64()? >= CHECKPOINTS_VERSION,
                users: users()?,
            },
            "export_checkpoint" => {
                let mut signed = Vec::new();
                for digest in value["signed"].as_array()? {
                    signed.push(base64url::decode_array(digest.as_str()?).ok()?);
                }
                if !(1..=CHECKPOINT_DIGESTS_MAX).contains(&signed.len()) {
                    return None;
                }
                Self::Checkpoint(Checkpoint {
                    timestamp: timestamp(checkpoint_hash(&signed))?,
                    rotations: rotations()?,
                    signed,
                })
            }
            "export_confirmation" => Self::Head(HeadSignerRole::Confirmer, statement()?),
            "export_ending" => Self::Head(HeadSignerRole::Exporter, statement()?),
            "export_timestamp" => {
                let hash = base64url::decode_array(text("sha256")?).ok()?;
                Self::Timestamp(timestamp(hash)?, rotations()?)
            }
            _ => return None,
        })
    }
}

/// Checks the format version of a header or timestamp, so that a line from another release is not reported as
/// damaged.
fn check_version(line: &Value) -> Result<(), ExportProblem> {
    let known = match line["kind"].as_str() {
        Some("export_header") => HEADER_VERSIONS,
        Some("export_timestamp") => TIMESTAMP_VERSION..=TIMESTAMP_VERSION,
        _ => return Ok(()),
    };
    match line["version"].as_u64() {
        Some(version) if known.contains(&version) => Ok(()),
        Some(version) if version > *known.end() => Err(ExportProblem::NewerFormat),
        _ => Err(ExportProblem::OlderFormat),
    }
}

/// Encodes `"users":[…],`, or nothing if there are none.
fn encode_users_field(users: &[UserId]) -> String {
    if users.is_empty() {
        return String::new();
    }
    let list: Value = users.iter().map(UserId::as_str).collect();
    format!(
        r#""users":{},"#,
        String::from_utf8_lossy(&canonical_json::encode(&list))
    )
}
