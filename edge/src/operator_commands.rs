//! Serves the operator's commands at `POST /operator/<name>`, for the command line in `apps/cli/`.
//!
//! A request without the operator's token is refused before its body is read or any object is called.

use std::rc::Rc;

use conclave_grpc_web::{Code, Status};
use conclave_limits::CallerId;
use conclave_operations::{
    configuration::{Privilege, Settings},
    registry_commands,
};
use conclave_topiclog::messages::command::{CommandMessageBody, OperatorCommand, REQUEST_BYTES_MAX};
use wasm_bindgen::{JsError, prelude::wasm_bindgen};
use worker::{Env, Request, console_log, web_sys::Response, worker_sys};

use crate::{
    bindings::{RequestBodyReader, header},
    environment,
    platform::WorkerPlatform,
    request_body::RequestBody,
    response::plain_response,
};

pub(crate) const PATH_PREFIX: &str = "/operator/";

/// Checks that a request has a token granting `privilege` and uses the HTTP `method`. Fails with a 404
/// response if no such token is configured.
pub(crate) fn authorize(
    request: &Request,
    privilege: Privilege,
    method: &str,
    platform: &WorkerPlatform,
) -> Result<Rc<Settings>, Response> {
    let settings = environment::settings(&platform.env).map_err(|_| plain_response(503, &[], &[]))?;
    let tokens = &settings.operations.tokens;
    if !tokens.has_token_for(privilege) {
        return Err(plain_response(404, &[], &[]));
    }
    if !tokens.is_authorized(privilege, header(request, "authorization").as_deref()) {
        return Err(plain_response(401, &[("www-authenticate", "Bearer")], &[]));
    }
    if request.inner().method() != method {
        return Err(plain_response(405, &[("allow", method)], &[]));
    }
    Ok(settings)
}

/// Handles an operator command. Every response has the `conclave-operator` header, which distinguishes it
/// from a proxy's response.
pub(crate) async fn handle(
    name: &str,
    request: &Request,
    platform: &WorkerPlatform,
    has_app_login: bool,
) -> Response {
    let response = respond(name, request, platform, has_app_login).await;
    // This cannot fail, because only the headers of a fetched response are immutable.
    let _ = response.headers().set("conclave-operator", "1");
    response
}

/// Authorises and runs an operator command, and builds its response. HTTP status 503 means that a retry may
/// succeed, and 400 that it cannot.
async fn respond(name: &str, request: &Request, platform: &WorkerPlatform, has_app_login: bool) -> Response {
    let settings = match authorize(request, Privilege::Operator, "POST", platform) {
        Ok(settings) => settings,
        Err(rejection) => return rejection,
    };
    let (status, body) = match run_command(name, request, platform, &settings, has_app_login).await {
        Ok(body) => (200, body),
        Err(failure) if matches!(failure.code, Code::Unavailable | Code::DeadlineExceeded) => {
            (503, failure.into())
        }
        Err(failure) => (400, failure.into()),
    };
    let headers = [
        ("content-type", "application/octet-stream"),
        ("cache-control", "no-store"),
    ];
    plain_response(status, &headers, &body.encode())
}

async fn run_command(
    name: &str,
    request: &Request,
    platform: &WorkerPlatform,
    settings: &Settings,
    has_app_login: bool,
) -> Result<CommandMessageBody, Status> {
    let upload = RequestBody::Upload(RequestBodyReader::new(request.inner()));
    let bytes = upload
        .read(REQUEST_BYTES_MAX + 1)
        .await
        .map_err(|failure| Status::unavailable(failure.message))?;
    if bytes.len() > REQUEST_BYTES_MAX {
        upload.discard(usize::MAX).await;
        return Err(Status::out_of_range(format!(
            "the request is longer than {REQUEST_BYTES_MAX} bytes"
        )));
    }
    let command = OperatorCommand::parse(name, &CommandMessageBody::decode(bytes.into())?)?;
    if let OperatorCommand::StartRestore(plan) = &command {
        registry_commands::check_restore(&settings.registry, plan)?;
    }
    let mut response = platform.backend(&settings.backend).run_command(&command).await?;
    if matches!(command, OperatorCommand::Status) {
        response.fields["settings"] = settings.summary(has_app_login);
    }
    // Only known commands succeed, so the name is safe to log. Their arguments are not (OPS-014).
    if !command.is_repeated_cli_call() {
        console_log!(r#"{{"message":"operator command completed","command":"{name}"}}"#);
    }
    Ok(response)
}

/// Suspends a user or lifts the suspension, on behalf of code in the app's own Worker. It is not reachable by
/// any request, so it needs no token.
#[wasm_bindgen(js_name = handleSuspension)]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub async fn handle_suspension(
    env: Env,
    context: worker_sys::Context,
    user_id: String,
    is_suspended: bool,
) -> Result<(), JsError> {
    let caller = CallerId::user(&user_id.parse()?);
    let command = if is_suspended {
        OperatorCommand::SuspendCaller(caller)
    } else {
        OperatorCommand::ResumeCaller(caller)
    };
    let to_error = |failure: Status| JsError::new(&failure.message);
    let platform = WorkerPlatform::new(env, context);
    let settings = environment::settings(&platform.env).map_err(to_error)?;
    let backend = platform.backend(&settings.backend);
    backend.run_command(&command).await.map(drop).map_err(to_error)
}
