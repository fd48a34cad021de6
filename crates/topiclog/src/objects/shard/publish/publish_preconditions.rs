//! Checks the conditions of a publish: expected heads, topic length limits and handle claims (API-232,
//! API-234, API-296). The shard that owns the topic or claim checks it and then writes or locks it, with no
//! await in between.

use std::collections::{BTreeMap, HashMap, HashSet};

use bytes::Bytes;
use conclave_envelope::request::publish::PUBLISH_ERROR_TYPE_URL;
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{Claim, Precondition},
    xmtp::backend::v1::{PublishError, publish_error::Reason},
};
use conclave_sql::{Sql, SqlError, Value};
use prost::Message as _;

use super::commit_queue::PublishContent;

/// The schema of the `claim` table, which records the inbox that owns each handle. Rows are never deleted.
pub(in crate::objects::shard) const TABLE: &str =
    "CREATE TABLE claim (key BLOB PRIMARY KEY, owner BLOB NOT NULL) WITHOUT ROWID";

const HEAD: &str = "SELECT (SELECT max(seq) FROM envelope WHERE envelope.topic_id = topic.id) \
     FROM topic WHERE topic = ?";

/// Counts a topic's envelopes, stopping at the limit `?2` to avoid scanning a long topic.
const COUNT: &str = "SELECT count(*) FROM (SELECT 1 FROM envelope \
     WHERE topic_id = (SELECT id FROM topic WHERE topic = ?1) LIMIT ?2)";

const OWNER: &str = "SELECT owner FROM claim WHERE key = ?";

/// For each key in a list, selects its owner, or an empty value if it is unclaimed.
pub(in crate::objects::shard) const OWNERS: &str = "SELECT asked.key, \
     coalesce((SELECT owner FROM claim WHERE claim.key = unhex(asked.value)), x'') \
     FROM json_each(?1) AS asked";

const CLAIM: &str = "INSERT INTO claim (key, owner) VALUES (?, ?) ON CONFLICT (key) DO NOTHING";

/// The placeholder envelope index for a rejection that no single envelope caused. It sorts last, so any other
/// rejection is reported first.
pub(super) const NO_INDEX: u32 = u32::MAX;

/// The error of a rejected publish, and the index of the envelope that caused it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Rejection {
    pub(super) index: u32,
    pub(super) status: Status,
}

/// Checks a publish's preconditions and claims, and returns the failure with the lowest envelope index, if
/// any (API-223).
///
/// Preconditions apply only to `fresh`, the topics with new envelopes. Claims are always checked: a duplicate
/// passes, because its claim was stored with the original and is never deleted.
pub(super) fn check(
    sql: &impl Sql,
    content: &PublishContent,
    fresh: &HashSet<Bytes>,
) -> Result<Option<Rejection>, SqlError> {
    let mut rejections = BTreeMap::new();
    for condition in &content.preconditions {
        if fresh.contains(&condition.topic)
            && let Some(status) = check_topic(sql, condition)?
        {
            rejections.entry(condition.index).or_insert(status);
        }
    }
    let mut claims: Vec<&Claim> = content.claims.iter().collect();
    claims.sort_by_key(|claim| claim.index);
    let mut owners: HashMap<&Bytes, Bytes> = HashMap::new();
    for claim in claims {
        let owner = match owners.get(&claim.key) {
            Some(owner) => Some(owner.clone()),
            None => claim_owner(sql, &claim.key)?,
        };
        let owner = owner.unwrap_or_else(|| claim.owner.clone());
        if owner != claim.owner {
            let status = invalid_envelope(
                claim.index,
                Reason::HandleTaken,
                "another inbox has claimed the handle",
            );
            rejections.entry(claim.index).or_insert(status);
        }
        owners.insert(&claim.key, owner);
    }
    Ok(rejections
        .pop_first()
        .map(|(index, status)| Rejection { index, status }))
}

/// Returns the claims whose keys have no owner yet.
pub(super) fn unowned_claims(sql: &impl Sql, claims: &[Claim]) -> Result<Vec<Claim>, SqlError> {
    let mut fresh = Vec::new();
    for claim in claims {
        if claim_owner(sql, &claim.key)?.is_none() {
            fresh.push(claim.clone());
        }
    }
    Ok(fresh)
}

/// Stores claims that have passed `check`.
pub(super) fn store_claims(sql: &impl Sql, claims: &[Claim]) -> Result<(), SqlError> {
    claims
        .iter()
        .try_for_each(|claim| sql.execute(CLAIM, &[claim.key.as_ref().into(), claim.owner.as_ref().into()]))
}

fn check_topic(sql: &impl Sql, condition: &Precondition) -> Result<Option<Status>, SqlError> {
    if let Some(expected) = condition.expected_head {
        let rows = sql.query(HEAD, &[condition.topic.as_ref().into()])?;
        let head = rows
            .first()
            .map_or(Ok(None), |row| row.optional_unsigned(0))?
            .unwrap_or(0);
        if head != expected {
            return Ok(Some(Status::aborted(format!(
                "envelope {}: its topic has advanced to sequence id {head} since it was read at {expected}; \
                 nothing was stored",
                condition.index
            ))));
        }
    }
    if let Some(max) = condition.max_entries {
        let rows = sql.query(COUNT, &[condition.topic.as_ref().into(), Value::integer(max)?])?;
        if rows.first().map_or(Ok(0), |row| row.unsigned(0))? >= u64::from(max) {
            let status = invalid_envelope(
                condition.index,
                Reason::InvalidIdentityUpdate,
                "its topic has reached max_identity_entries",
            );
            return Ok(Some(status));
        }
    }
    Ok(None)
}

fn claim_owner(sql: &impl Sql, key: &Bytes) -> Result<Option<Bytes>, SqlError> {
    let rows = sql.query(OWNER, &[key.as_ref().into()])?;
    rows.first().map(|row| row.blob(0)).transpose()
}

fn invalid_envelope(index: u32, reason: Reason, what: &str) -> Status {
    let message = format!("envelope {index}: {what}");
    let detail = PublishError {
        index: Some(index),
        reason: reason.into(),
        message: message.clone(),
    };
    Status::invalid_argument(message).with_detail(PUBLISH_ERROR_TYPE_URL, detail.encode_to_vec())
}
