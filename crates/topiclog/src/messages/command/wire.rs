//! The wire format of the operator's commands: the name and fields of each, as sent by the command line and
//! the Worker.

use bytes::Bytes;
use conclave_grpc_web::Status;
use serde_json::{Value, json};

use super::{
    CommandMessageBody, CommandStep, ErasedData, HighWaterMarks, OperatorCommand, RestorePlan,
    erased_data::{parse_deletable_topic, parse_digest, parse_list},
    invalid_field,
};
use crate::{messages::routing::SHARD_COUNT_MAX, platform::ObjectName};

/// The prefix that turns a command's name into the name of the object method that handles it.
const METHOD_PREFIX: &str = "operator/";

/// The maximum number of topics that one `largest-topics` call can list.
const TOPICS_MAX: u32 = 1_000;

impl OperatorCommand {
    /// Parses a command from the operator.
    ///
    /// # Errors
    /// UNIMPLEMENTED for an unknown name, INVALID_ARGUMENT for a bad field, and FAILED_PRECONDITION for a
    /// topic that must not be deleted.
    pub fn parse(name: &str, body: &CommandMessageBody) -> Result<Self, Status> {
        let fields = &body.fields;
        Ok(match name {
            "status" => Self::Status,
            "largest-topics" => Self::LargestTopics {
                object: parse_object_name(body)?,
                limit: body.number("limit", 1..=TOPICS_MAX)?,
                cursor: [0, 1, 2, 3].map(|at| fields["cursor"][at].as_u64().unwrap_or(0)),
            },
            "largest-callers" => Self::LargestCallers {
                object: parse_object_name(body)?,
            },
            "delete-topic" => Self::DeleteTopic {
                topic: parse_deletable_topic(&body.text("topic")?)?,
                cursor: fields["cursor"].as_u64(),
            },
            "delete-file" => Self::DeleteFile(parse_digest(&body.text("digest")?)?),
            "suspend-name" => Self::SuspendName(body.parse("name")?),
            "resume-name" => Self::ResumeName(body.parse("name")?),
            "suspend-caller" => Self::SuspendCaller(body.parse("caller")?),
            "resume-caller" => Self::ResumeCaller(body.parse("caller")?),
            "suspended" => Self::Suspended,
            "devices" => Self::Devices(body.parse("user")?),
            "retire-device" => Self::RetireDevice(body.parse("name")?),
            "retire-user" => Self::RetireUser {
                user: body.parse("user")?,
                after: (!fields["after"].is_null())
                    .then(|| body.parse("after"))
                    .transpose()?,
            },
            "erase-user" => Self::EraseUser {
                user: body.parse("user")?,
                listed: body.number("listed", 0..=u32::MAX)?,
            },
            "erased-devices" => Self::ErasedDevices(parse_list(body, "names", |name| {
                name.parse().map_err(|error| invalid_field("names", &error))
            })?),
            "uploads" => Self::Uploads(body.parse("user")?),
            "remember-erased" => Self::RememberErased(ErasedData::parse(body)?),
            "list-erased" => Self::ListErased {
                after: body.number("after", 0..=u32::MAX)?,
            },
            "delete-erased" => Self::DeleteErased(ErasedData::parse(body)?),
            "name-token" => Self::NameToken {
                seconds: body.number("seconds", 1..=u32::MAX)?,
                name: body.parse("name")?,
            },
            "rotate-key" => Self::RotateKey {
                now: fields["now"] == true,
            },
            "backup-begin" => Self::StartBackup,
            "backup-page" => Self::BackupPage {
                object: parse_object_name(body)?,
                backup: body.text("backup")?,
                cursor: body.hex("cursor")?,
            },
            "backup-end" => Self::EndBackup {
                backup: body.optional_text("backup")?,
            },
            "compare-registry" => Self::CompareRegistry {
                sha256: body.text("sha256")?,
                page: body.data.clone(),
            },
            "restore-begin" => Self::StartRestore(RestorePlan::parse(body)?),
            "restore-piece" => Self::RestorePiece {
                object: parse_object_name(body)?,
                restore: body.optional_text("restore")?,
                offset: body.number("offset", 0..=u32::MAX)?,
                piece: body.data.clone(),
            },
            "restore-page" => Self::RestorePage {
                object: parse_object_name(body)?,
                restore: body.text("restore")?,
                sha256: body.text("sha256")?,
                page: body.data.clone(),
            },
            "restore-finish" => Self::FinishRestore {
                restore: body.text("restore")?,
                keep_registry: fields["keepRegistry"] == true,
                has_files: fields["hasFiles"] == true,
            },
            "reshard" => Self::Reshard {
                shards: parse_shard_count(body)?,
                id: body.optional_text("id")?,
                accepts_pause: fields["acceptPause"] == true,
            },
            "abort-reshard" => Self::AbortReshard,
            _ => return Err(unknown_command(name)),
        })
    }

    /// Parses a call that an object has received. Returns `None` if `method` is not an operator command.
    ///
    /// # Errors
    /// Same as [`OperatorCommand::parse`].
    pub fn from_call(method: &str, request: &Bytes) -> Result<Option<Self>, Status> {
        let Some(name) = method.strip_prefix(METHOD_PREFIX) else {
            return Ok(None);
        };
        let body = CommandMessageBody::decode(request.clone())?;
        match CommandStep::parse(name, &body)? {
            Some(step) => Ok(Some(Self::Step(step))),
            None => Self::parse(name, &body).map(Some),
        }
    }

    /// Returns the method name and request that send this command to an object. This is the inverse of
    /// [`OperatorCommand::from_call`].
    #[must_use]
    pub fn to_call(&self) -> (String, Vec<u8>) {
        let (name, fields) = self.name_and_fields();
        let data = match self {
            Self::RestorePiece { piece: data, .. }
            | Self::RestorePage { page: data, .. }
            | Self::CompareRegistry { page: data, .. } => data.clone(),
            _ => Bytes::new(),
        };
        (
            format!("{METHOD_PREFIX}{name}"),
            CommandMessageBody { fields, data }.encode(),
        )
    }

    /// Returns the UNIMPLEMENTED status with which a receiver rejects this command if it does not handle it.
    #[must_use]
    pub fn unimplemented_error(&self) -> Status {
        unknown_command(self.name_and_fields().0)
    }

    fn name_and_fields(&self) -> (&'static str, Value) {
        match self {
            Self::Status => ("status", Value::Null),
            Self::LargestTopics {
                object,
                limit,
                cursor,
            } => (
                "largest-topics",
                json!({ "object": object.to_string(), "limit": limit, "cursor": cursor }),
            ),
            Self::LargestCallers { object } => ("largest-callers", json!({ "object": object.to_string() })),
            Self::DeleteTopic { topic, cursor } => (
                "delete-topic",
                json!({ "topic": hex::encode(topic.as_bytes()), "cursor": cursor }),
            ),
            Self::DeleteFile(digest) => ("delete-file", json!({ "digest": digest.to_string() })),
            Self::SuspendName(name) => ("suspend-name", json!({ "name": name.as_str() })),
            Self::ResumeName(name) => ("resume-name", json!({ "name": name.as_str() })),
            Self::SuspendCaller(caller) => ("suspend-caller", json!({ "caller": caller.as_str() })),
            Self::ResumeCaller(caller) => ("resume-caller", json!({ "caller": caller.as_str() })),
            Self::Suspended => ("suspended", Value::Null),
            Self::Devices(user) => ("devices", json!({ "user": user.as_str() })),
            Self::RetireDevice(name) => ("retire-device", json!({ "name": name.as_str() })),
            Self::RetireUser { user, after } => (
                "retire-user",
                json!({ "user": user.as_str(), "after": after.as_ref().map(ToString::to_string) }),
            ),
            Self::EraseUser { user, listed } => {
                ("erase-user", json!({ "user": user.as_str(), "listed": listed }))
            }
            Self::ErasedDevices(names) => {
                let names = Vec::from_iter(names.iter().map(ToString::to_string));
                ("erased-devices", json!({ "names": names }))
            }
            Self::Uploads(user) => ("uploads", json!({ "user": user.as_str() })),
            Self::RememberErased(erased) => ("remember-erased", erased.fields()),
            Self::ListErased { after } => ("list-erased", json!({ "after": after })),
            Self::DeleteErased(erased) => ("delete-erased", erased.fields()),
            Self::NameToken { name, seconds } => {
                ("name-token", json!({ "name": name.as_str(), "seconds": seconds }))
            }
            Self::RotateKey { now } => ("rotate-key", json!({ "now": now })),
            Self::StartBackup => ("backup-begin", Value::Null),
            Self::BackupPage {
                object,
                backup,
                cursor,
            } => (
                "backup-page",
                json!({ "object": object.to_string(), "backup": backup, "cursor": hex::encode(cursor) }),
            ),
            Self::EndBackup { backup } => ("backup-end", json!({ "backup": backup })),
            Self::CompareRegistry { sha256, .. } => ("compare-registry", json!({ "sha256": sha256 })),
            Self::StartRestore(plan) => ("restore-begin", plan.fields()),
            Self::RestorePiece {
                object,
                restore,
                offset,
                ..
            } => (
                "restore-piece",
                json!({ "object": object.to_string(), "restore": restore, "offset": offset }),
            ),
            Self::RestorePage {
                object,
                restore,
                sha256,
                ..
            } => (
                "restore-page",
                json!({ "object": object.to_string(), "restore": restore, "sha256": sha256 }),
            ),
            Self::FinishRestore {
                restore,
                keep_registry,
                has_files,
            } => (
                "restore-finish",
                json!({ "restore": restore, "keepRegistry": keep_registry, "hasFiles": has_files }),
            ),
            Self::Reshard {
                shards,
                id,
                accepts_pause,
            } => (
                "reshard",
                json!({ "shards": shards, "id": id, "acceptPause": accepts_pause }),
            ),
            Self::AbortReshard => ("abort-reshard", Value::Null),
            Self::Step(step) => step.name_and_fields(),
        }
    }
}

impl CommandStep {
    /// Parses a step. Returns `None` if `name` is not the name of a step.
    fn parse(name: &str, body: &CommandMessageBody) -> Result<Option<Self>, Status> {
        Ok(Some(match name {
            "inspect" => Self::Inspect,
            "keys" => Self::Keys,
            "backup-pause" => Self::BackupPause {
                backup: body.text("backup")?,
                shards: parse_shard_count(body)?,
            },
            "backup-resume" => Self::BackupResume {
                backup: body.text("backup")?,
            },
            "restore-stop" => Self::RestoreStop {
                restore: body.text("restore")?,
                backup: body.text("backup")?,
                shards: parse_shard_count(body)?,
                high_water: HighWaterMarks::parse(body)?,
            },
            "restore-check" => Self::RestoreCheck {
                restore: body.text("restore")?,
            },
            "restore-start" => Self::RestoreStart {
                restore: body.text("restore")?,
                others: serde_json::from_value::<Option<_>>(body.fields["others"].clone())
                    .map_err(|error| invalid_field("others", &error))?
                    .unwrap_or_default(),
            },
            _ => return Ok(None),
        }))
    }

    fn name_and_fields(&self) -> (&'static str, Value) {
        match self {
            Self::Inspect => ("inspect", Value::Null),
            Self::Keys => ("keys", Value::Null),
            Self::BackupPause { backup, shards } => {
                ("backup-pause", json!({ "backup": backup, "shards": shards }))
            }
            Self::BackupResume { backup } => ("backup-resume", json!({ "backup": backup })),
            Self::RestoreStop {
                restore,
                backup,
                shards,
                high_water,
            } => (
                "restore-stop",
                json!({ "restore": restore, "backup": backup, "shards": shards, "highWater": high_water }),
            ),
            Self::RestoreCheck { restore } => ("restore-check", json!({ "restore": restore })),
            Self::RestoreStart { restore, others } => {
                ("restore-start", json!({ "restore": restore, "others": others }))
            }
        }
    }
}

impl HighWaterMarks {
    /// Parses the high-water marks from a [`CommandStep::RestoreStop`] request or response.
    pub(crate) fn parse(body: &CommandMessageBody) -> Result<Self, Status> {
        serde_json::from_value(body.fields["highWater"].clone())
            .map_err(|error| invalid_field("highWater", &error))
    }

    /// Encodes the marks as the response to [`CommandStep::RestoreStop`].
    pub(crate) fn to_body(self) -> CommandMessageBody {
        json!({ "highWater": self }).into()
    }
}

impl RestorePlan {
    fn parse(body: &CommandMessageBody) -> Result<Self, Status> {
        let versions = body.fields["schemaVersions"].as_object().into_iter().flatten();
        let of_registry = |name: &str| body.fields["registry"][name].as_str().map(str::to_owned);
        Ok(Self {
            backup: body.text("backup")?,
            identifier: body.text("identifier")?,
            shards: parse_shard_count(body)?,
            schema_versions: versions
                .filter_map(|(kind, version)| Some((kind.clone(), version.as_u64()?)))
                .collect(),
            wire_version: of_registry("wireVersion"),
            first_key: of_registry("firstKey"),
            configured_key: of_registry("configuredKey"),
            keep_registry: body.fields["keepRegistry"] == true,
            has_files: body.fields["hasFiles"] == true,
        })
    }

    fn fields(&self) -> Value {
        json!({
            "backup": self.backup,
            "identifier": self.identifier,
            "shards": self.shards,
            "schemaVersions": self.schema_versions,
            "registry": { "firstKey": self.first_key, "configuredKey": self.configured_key, "wireVersion": self.wire_version },
            "keepRegistry": self.keep_registry,
            "hasFiles": self.has_files,
        })
    }
}

fn parse_object_name(body: &CommandMessageBody) -> Result<ObjectName, Status> {
    let name = body.text("object")?;
    // `parse` also accepts non-canonical numbers such as `shard-01`, so require the name to round-trip.
    let object = ObjectName::parse(&name).filter(|object| object.to_string() == name);
    object.ok_or_else(|| no_such_object(&name))
}

/// Returns the error for a command that refers to an object that does not exist in this deployment.
pub(crate) fn no_such_object(name: &str) -> Status {
    invalid_field("object", &format!("this deployment has no object {name:?}"))
}

fn parse_shard_count(body: &CommandMessageBody) -> Result<u32, Status> {
    body.number("shards", 1..=SHARD_COUNT_MAX)
}

fn unknown_command(name: &str) -> Status {
    Status::unimplemented(format!("this deployment has no command {name:?}"))
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::*;

    const STEPS: &str = "inspect keys backup-pause backup-resume restore-stop restore-check restore-start";
    const COMMANDS: &str = "status largest-topics largest-callers delete-topic suspend-name resume-name \
        suspend-caller resume-caller suspended name-token rotate-key backup-begin backup-page backup-end \
        restore-begin restore-piece restore-page restore-finish delete-file devices retire-device \
        retire-user erase-user reshard abort-reshard uploads remember-erased list-erased delete-erased \
        compare-registry erased-devices";

    /// Builds a body that contains the fields of every command, all set to non-default values.
    fn body_for(name: &str) -> CommandMessageBody {
        let cursor = match name {
            "largest-topics" => json!([1, 2, 3, 4]),
            "delete-topic" => json!(5),
            _ => json!("0a0b"),
        };
        let after = match name {
            "list-erased" => json!(3),
            _ => json!("bob"),
        };
        let fields = json!({
            "object": "shard-3", "limit": 7, "cursor": cursor, "topic": hex::encode([1; 33]),
            "topics": [hex::encode([1; 33])], "files": [hex::encode([9; 32])],
            "name": "alice", "caller": "api_key:app", "seconds": 60, "offset": 8, "now": true,
            "backup": "b", "restore": "r", "sha256": "s", "identifier": "i", "shards": 4,
            "schemaVersions": { "shard": 2 }, "highWater": { "sequence_id": 9, "shard_count": 8 },
            "registry": { "firstKey": "f", "configuredKey": "c", "wireVersion": "w" }, "keepRegistry": true,
            "others": ["registry"], "names": ["bob"], "listed": 6, "acceptPause": true,
            "hasFiles": true, "id": "p", "user": "auth0|5f7c", "after": after, "digest": hex::encode([9; 32]),
        });
        let data = Bytes::from_static(b"a\npage");
        CommandMessageBody { fields, data }
    }

    #[test]
    fn every_operator_command_round_trips_through_the_wire_format() {
        for name in COMMANDS.split(' ').chain(STEPS.split(' ')) {
            let method = format!("operator/{name}");
            let parsed = OperatorCommand::from_call(&method, &body_for(name).encode().into());
            let command = parsed.expect(name).expect("a command");
            let (sent_method, request) = command.to_call();
            assert_eq!(sent_method, method);
            assert_eq!(
                OperatorCommand::from_call(&method, &request.into()),
                Ok(Some(command))
            );
        }
    }

    #[test]
    fn erased_data_must_be_a_small_batch_of_deletable_topics_and_valid_digests() {
        let topic = hex::encode([1; 33]);
        let identity_log = hex::encode([2; 33]);
        for (fields, expected) in [
            (json!({ "topics": vec![&topic; 100] }), Ok(())),
            (json!({ "topics": vec![&topic; 101] }), Err(Code::InvalidArgument)),
            (json!({ "topics": [identity_log] }), Err(Code::FailedPrecondition)),
            (json!({ "topics": topic }), Err(Code::InvalidArgument)),
            (json!({ "files": ["ab"] }), Err(Code::InvalidArgument)),
        ] {
            let parsed = OperatorCommand::parse("remember-erased", &fields.clone().into());
            assert_eq!(
                parsed.map(drop).map_err(|status| status.code),
                expected,
                "{fields}"
            );
        }
    }

    #[test]
    fn parse_object_name_rejects_non_canonical_shard_numbers() {
        for (name, is_accepted) in [("shard-1", true), ("shard-01", false), ("shard-+1", false)] {
            let mut body = body_for("backup-page");
            body.fields["object"] = json!(name);
            assert_eq!(parse_object_name(&body).is_ok(), is_accepted, "{name}");
        }
    }

    #[test]
    fn internal_steps_are_not_accepted_as_operator_commands() {
        for name in STEPS.split(' ') {
            let rejection = OperatorCommand::parse(name, &body_for(name)).expect_err(name);
            assert_eq!(rejection.code, Code::Unimplemented);
        }
    }
}
