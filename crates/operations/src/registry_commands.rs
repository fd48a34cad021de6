//! Translates the operator's commands into calls of the [`Registry`].

use conclave_crypto::{Randomness, registry_keys::ROTATION_NOTICE_SECONDS};
use conclave_grpc_web::Status;
use conclave_registry::{Registry, RegistryConfiguration};
use conclave_sql::Sql;
use conclave_topiclog::command::{self, Body, METHOD_PREFIX};
use serde_json::json;

/// Runs a method of the Registry object: an operator's command, or else anything that [`Registry::handle`] serves.
/// `now_ns` is the time in nanoseconds since the Unix epoch.
///
/// # Errors
/// UNIMPLEMENTED for an unknown method, INVALID_ARGUMENT for a bad field, or the Registry's own error.
pub fn handle(
    registry: &Registry<impl Sql>,
    method: &str,
    request: &[u8],
    now_ns: u64,
    randomness: &mut dyn Randomness,
) -> Result<Vec<u8>, Status> {
    let Some(command) = method.strip_prefix(METHOD_PREFIX) else {
        return registry.handle(method, request, now_ns, randomness);
    };
    let request = Body::decode(request.to_vec().into())?;
    let changed = |is_changed: bool| json!({ "changed": is_changed });
    let response = match command {
        "suspend-name" => changed(registry.suspend(&request.parse("name")?)?),
        "resume-name" => changed(registry.resume(&request.parse("name")?)?),
        "suspend-caller" => changed(registry.suspend_caller(&request.parse("caller")?)?),
        "resume-caller" => changed(registry.resume_caller(&request.parse("caller")?)?),
        "suspended" => {
            json!({ "names": registry.suspended_names()?, "callers": registry.suspended_callers()? })
        }
        "keys" => json!({
            "firstKey": registry.signer().thumbprint_uri(),
            "configuredKey": registry.configured_key().map(|key| key.thumbprint_uri()),
        }),
        "name-token" => {
            let seconds = request.number("seconds", 1..=u32::MAX)?;
            json!({ "token": registry.issue_token(&request.parse("name")?, seconds, now_ns, randomness)? })
        }
        "rotate-key" => {
            let notice_seconds = if request.fields["now"] == true {
                0
            } else {
                ROTATION_NOTICE_SECONDS
            };
            let rotated = registry.rotate(notice_seconds, now_ns, randomness)?;
            json!({ "key": rotated.key.thumbprint_uri(), "signsFromMs": rotated.signs_from_ns / 1_000_000 })
        }
        _ => return Err(command::unknown(command)),
    };
    Ok(Body::from(response).encode())
}

/// Checks the request of `restore-begin` for a seed that the deployment lacks. Calls no object, because the Registry may be
/// damaged or stopped.
///
/// # Errors
/// FAILED_PRECONDITION if the restored Registry would not open.
pub fn check_seed(configuration: &RegistryConfiguration, request: &Body) -> Result<(), Status> {
    let Some(needed) = request.fields["registry"]["configuredKey"].as_str() else {
        return Ok(());
    };
    if request.fields["keepRegistry"] == true
        || configuration.keys().any(|key| key.thumbprint_uri() == needed)
    {
        return Ok(());
    }
    Err(Status::failed_precondition(format!(
        "the backup needs the CONCLAVE_REGISTRY_SEED of the key {needed}; set it, or use --keep-registry"
    )))
}
