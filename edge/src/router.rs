//! The entry point of the Worker. Routes each HTTP request as a CORS preflight, a metrics request, an
//! operator command, a file upload or download, a static file or an RPC.

use conclave_grpc_web::cors;
use conclave_topiclog::messages::files::Digest;
use futures_util::FutureExt as _;
use js_sys::Function;
use wasm_bindgen::prelude::wasm_bindgen;
use worker::{
    Env, Fetcher, Request, console_error,
    web_sys::{self, Response},
    worker_sys,
};

use crate::{
    app_login::AppLogin,
    bindings::{RequestBodyReader, header},
    call_metadata::CallMetadata,
    environment,
    files::{self, FileRequest},
    metrics, operator_commands,
    platform::WorkerPlatform,
    request_body::RequestBody,
    response::plain_response,
    rpc_call::{RpcCall, is_rpc_path},
    rpc_websocket,
};

/// Handles an HTTP request. `login` is the host app's callback for identifying the caller; see [`AppLogin`].
#[wasm_bindgen(js_name = handleFetch)]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub async fn handle_fetch(
    request: web_sys::Request,
    env: Env,
    context: worker_sys::Context,
    login: Option<Function>,
) -> Response {
    // `worker::Request` reports every unknown method as GET.
    let method = request.method();
    let request = Request::from(request);
    let path = request.path();
    let login = login.map(AppLogin::new);
    let platform = WorkerPlatform::new(env, context);
    #[cfg(feature = "test-panics")]
    if let Some(response) = crate::fault_injection::inject_in_worker(&platform, &path).await {
        return response;
    }
    // Each handler is boxed, so that a cold isolate compiles only those that it needs (decision 0001).
    let handler = match method.as_str() {
        "OPTIONS" => return preflight_response(&request, &path),
        _ if let Some(digest) = Digest::from_path(&path) => {
            let head = CallMetadata::from_request(request, login);
            FileRequest::handle(&method, head, digest, platform).boxed_local()
        }
        _ if path == metrics::PATH => metrics::handle(&request, &platform).boxed_local(),
        _ if let Some(command) = path.strip_prefix(operator_commands::PATH_PREFIX) => {
            operator_commands::handle(command, &request, &platform, login.is_some()).boxed_local()
        }
        "GET" | "HEAD" if !is_rpc_path(&path) => serve_static_asset(request, &platform.env).boxed_local(),
        _ => {
            let head = CallMetadata::from_request(request, login);
            if method == "GET"
                && let Some(response) = rpc_websocket::accept(&head, &path, &platform)
            {
                return response;
            }
            handle_call(&method, head, path, platform).boxed_local()
        }
    };
    handler.await
}

async fn handle_call(method: &str, head: CallMetadata, path: String, platform: WorkerPlatform) -> Response {
    let (head, body) = match method {
        "POST" => head.extract_head_frame(&path, &platform).await,
        _ => {
            let upload = RequestBodyReader::new(head.request());
            (head, RequestBody::Upload(upload))
        }
    };
    RpcCall::new(head, path, platform).handle(body).await
}

fn preflight_response(request: &Request, path: &str) -> Response {
    let headers = cors::preflight_headers(header(request, "access-control-request-headers").as_deref());
    let headers = headers.each_ref().map(|(name, value)| match *name {
        "access-control-allow-methods" if Digest::from_path(path).is_some() => (*name, files::METHODS),
        _ => (*name, value.as_ref()),
    });
    plain_response(cors::PREFLIGHT_HTTP_STATUS, &headers, &[])
}

/// Serves a static file, if the deployment includes a site. Needs no credential.
async fn serve_static_asset(request: Request, env: &Env) -> Response {
    let Some(assets) = environment::binding::<Fetcher>(env, "ASSETS") else {
        return plain_response(404, &[], &[]);
    };
    match assets.fetch_request(request).await {
        Ok(response) => response.into(),
        Err(error) => {
            console_error!("the static files cannot be read: {error}");
            plain_response(502, &[], &[])
        }
    }
}
