//! A batch of the topics and files that erasing a user deletes.

use conclave_envelope::{Topic, topic::TopicKind};
use conclave_grpc_web::Status;
use serde_json::{Value, json};

use super::{CommandMessageBody, invalid_field};
use crate::messages::files::Digest;

/// The maximum number of topics, and of files, in one batch. The request then fits in 8 KiB, which is the
/// smallest request size limit that a restore supports.
pub const ERASED_BATCH_MAX: u32 = 100;

/// Topics and files that are erased permanently.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ErasedData {
    /// The topics, none of which is an identity log.
    pub topics: Vec<Topic>,
    /// The digests of the files.
    pub files: Vec<Digest>,
}

impl ErasedData {
    pub(super) fn parse(body: &CommandMessageBody) -> Result<Self, Status> {
        Ok(Self {
            topics: parse_list(body, "topics", parse_deletable_topic)?,
            files: parse_list(body, "files", parse_digest)?,
        })
    }

    pub(super) fn fields(&self) -> Value {
        json!({
            "topics": Vec::from_iter(self.topics.iter().map(|topic| hex::encode(topic.as_bytes()))),
            "files": Vec::from_iter(self.files.iter().map(ToString::to_string)),
        })
    }
}

/// Parses the optional list of strings in the field `name`.
pub(super) fn parse_list<T>(
    body: &CommandMessageBody,
    name: &str,
    parse: fn(&str) -> Result<T, Status>,
) -> Result<Vec<T>, Status> {
    let items = serde_json::from_value::<Option<Vec<String>>>(body.fields[name].clone())
        .map_err(|error| invalid_field(name, &error))?
        .unwrap_or_default();
    if items.len() > ERASED_BATCH_MAX as usize {
        return Err(invalid_field(
            name,
            &format!("expected at most {ERASED_BATCH_MAX}"),
        ));
    }
    items.iter().map(|item| parse(item)).collect()
}

/// Parses a topic in hexadecimal, and rejects one that must never be deleted.
pub(super) fn parse_deletable_topic(text: &str) -> Result<Topic, Status> {
    let bytes =
        hex::decode(text).map_err(|_| invalid_field("topic", &"expected pairs of hexadecimal digits"))?;
    let topic = Topic::parse(&bytes).map_err(|error| invalid_field("topic", &error))?;
    if topic.kind() == TopicKind::IdentityUpdate {
        return Err(Status::failed_precondition(
            "an inbox's identity log cannot be deleted, because anyone could then republish its old updates \
             without the revocations",
        ));
    }
    Ok(topic)
}

pub(super) fn parse_digest(text: &str) -> Result<Digest, Status> {
    Digest::parse(text).ok_or_else(|| invalid_field("digest", &"expected 64 lowercase hexadecimal digits"))
}
