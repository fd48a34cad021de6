//! Translates the operator's commands into calls to the [`Registry`].

use conclave_crypto::{Randomness, WIRE_VERSION, registry_keys::ROTATION_NOTICE_SECONDS};
use conclave_grpc_web::Status;
use conclave_proto::conclave::{
    internal::v1::BackupPage,
    registry::v1::{Device, device::State},
};
use conclave_registry::{Erased, ErasedPage, Registry, RegistryConfiguration, SCHEMA};
use conclave_sql::Sql;
use conclave_topiclog::messages::{
    command::{CommandMessageBody, CommandStep, ERASED_BATCH_MAX, OperatorCommand, RestorePlan},
    schema_versions,
};
use prost::{Message as _, bytes::Bytes};
use serde_json::{Value, json};

/// Handles a call to the Registry's Durable Object. Operator commands are run here, and every other method is
/// passed to [`Registry::handle`]. `now_ns` is the time in nanoseconds since the Unix epoch.
///
/// # Errors
/// UNIMPLEMENTED for an unknown method, INVALID_ARGUMENT for an invalid field, or the Registry's own error.
pub fn handle(
    registry: &Registry<impl Sql>,
    method: &str,
    request: &Bytes,
    now_ns: u64,
    randomness: &mut dyn Randomness,
) -> Result<Vec<u8>, Status> {
    match OperatorCommand::from_call(method, request)? {
        Some(command) => run_command(registry, command, now_ns, randomness),
        None => registry.handle(method, request, now_ns, randomness),
    }
}

#[inline(never)] // Keeps it out of the dispatcher (decision 0001).
fn run_command(
    registry: &Registry<impl Sql>,
    command: OperatorCommand,
    now_ns: u64,
    randomness: &mut dyn Randomness,
) -> Result<Vec<u8>, Status> {
    let changed = |is_changed: bool| json!({ "changed": is_changed });
    let response = match command {
        OperatorCommand::SuspendName(name) => {
            json!({ "changed": registry.suspend(&name)?, "isKnown": registry.is_registered(&name)? })
        }
        OperatorCommand::ResumeName(name) => changed(registry.resume(&name)?),
        OperatorCommand::SuspendCaller(caller) => changed(registry.suspend_caller(&caller)?),
        OperatorCommand::ResumeCaller(caller) => changed(registry.resume_caller(&caller)?),
        OperatorCommand::Suspended => {
            json!({ "names": registry.suspended_names()?, "callers": registry.suspended_callers()? })
        }
        OperatorCommand::Devices(user) => {
            let user = registry.user_devices(&user, now_ns)?;
            json!({ "devices": Vec::from_iter(user.devices.iter().map(describe_device)), "hasMore": user.has_more })
        }
        OperatorCommand::RetireDevice(name) => changed(registry.retire_device(&name, None, now_ns)?),
        OperatorCommand::RetireUser { user, after } => {
            let page = registry.retire_user(&user, after.as_ref(), now_ns)?;
            json!({ "devices": page.names, "next": page.next })
        }
        OperatorCommand::EraseUser { user, listed } => {
            let erased = registry.erase_user(&user, listed)?;
            json!({ "devices": erased.devices, "wasSuspended": erased.was_suspended })
        }
        OperatorCommand::ErasedDevices(names) => json!({ "names": registry.erased_devices(&names)? }),
        OperatorCommand::RememberErased(erased) => {
            let topics = erased
                .topics
                .iter()
                .map(|topic| Erased::Topic(topic.as_bytes().to_vec().into()));
            let files = erased
                .files
                .iter()
                .map(|file| Erased::File(file.0.to_vec().into()));
            registry.remember_erased(topics.chain(files))?;
            json!({})
        }
        OperatorCommand::ListErased { after } => {
            describe_erased(registry.list_erased(after, ERASED_BATCH_MAX)?)
        }
        OperatorCommand::CompareRegistry { page, .. } => {
            let page = BackupPage::decode(page)
                .map_err(|error| Status::invalid_argument(format!("invalid page: {error}")))?;
            let comparison = registry.compare_with_backup(&page)?;
            json!({
                "missing": comparison.missing,
                "isEmpty": comparison.is_empty,
                "hasSameSecret": comparison.has_same_secret,
                "hasKeyUnknownToSecret": comparison.has_key_unknown_to_secret,
            })
        }
        OperatorCommand::Step(CommandStep::Keys) => json!({
            "firstKey": registry.signer().thumbprint_uri(),
            "isPinned": registry.is_key_pinned(),
            "configuredKey": registry.configured_key().map(|key| key.thumbprint_uri()),
            "schemaVersion": SCHEMA.current_version(),
            "wireVersion": WIRE_VERSION.to_string(),
        }),
        OperatorCommand::NameToken { name, seconds } => {
            json!({ "token": registry.issue_token(&name, seconds, now_ns, randomness)? })
        }
        OperatorCommand::RotateKey { now } => {
            let notice_seconds = if now { 0 } else { ROTATION_NOTICE_SECONDS };
            let rotated = registry.rotate_key(notice_seconds, now_ns, randomness)?;
            json!({ "key": rotated.key.thumbprint_uri(), "signsFromMs": rotated.signs_from_ns / 1_000_000 })
        }
        _ => return Err(command.unimplemented_error()),
    };
    Ok(CommandMessageBody::from(response).encode())
}

fn describe_erased(page: ErasedPage) -> Value {
    let mut topics = Vec::new();
    let mut files = Vec::new();
    for item in page.items {
        match item {
            Erased::Topic(topic) => topics.push(hex::encode(topic)),
            Erased::File(digest) => files.push(hex::encode(digest)),
        }
    }
    json!({ "topics": topics, "files": files, "next": page.next })
}

fn describe_device(device: &Device) -> Value {
    let (state, retired_ms) = match device.state() {
        State::Active => ("active", None),
        State::Idle | State::Unspecified => ("idle", None),
        State::Suspended => ("suspended", None),
        State::Retired => ("retired", Some(device.retired_ms)),
    };
    json!({
        "name": device.agent_name,
        "state": state,
        "registeredMs": device.registered_ms,
        "openedMs": device.opened_ms,
        "retiredMs": retired_ms,
    })
}

/// Checks that a backup can be restored: its first Registry key must match the key pinned in the
/// configuration, this release must be able to read its data, and any signing seed that it needs must be
/// configured. Makes no calls to Durable Objects, because the Registry may be damaged or stopped.
///
/// # Errors
/// FAILED_PRECONDITION if the restored Registry would fail to open.
pub fn check_restore(configuration: &RegistryConfiguration, plan: &RestorePlan) -> Result<(), Status> {
    if let Some(first_key) = plan.first_key.as_deref()
        && let Some(pinned) = configuration.mismatched_pinned_key(first_key)
    {
        return Err(Status::failed_precondition(format!(
            "the backup has the key {first_key}, but CONCLAVE_REGISTRY_KEY is {pinned}"
        )));
    }
    if plan.keep_registry {
        return Ok(());
    }
    plan.check_schema("registry", &schema_versions::supported_by(&SCHEMA))?;
    if plan.wire_version != Some(WIRE_VERSION.to_string()) {
        return Err(Status::failed_precondition(format!(
            "the backup's cards do not use wire version {WIRE_VERSION}; restore it with the release that \
             created it"
        )));
    }
    let Some(needed) = plan.configured_key.as_deref() else {
        return Ok(());
    };
    if configuration.keys().any(|key| key.thumbprint_uri() == needed) {
        return Ok(());
    }
    Err(Status::failed_precondition(format!(
        "the backup needs the CONCLAVE_REGISTRY_SEED of the key {needed}; set it, or use --keep-registry"
    )))
}
