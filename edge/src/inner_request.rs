//! Turns a call with a head frame into an ordinary gRPC-Web request. `Call` then admits, limits and logs it like any other.

use conclave_credentials::bearer;
use conclave_grpc_web::head_frame::{self, CallHead, HEAD_BYTES_MAX};
use conclave_limits::Lease;
use conclave_proto::RpcKind;
use conclave_topiclog::{Backend, CallContext};
use js_sys::Uint8Array;
use wasm_bindgen::{JsCast as _, JsValue};
use worker::Request;

use crate::{
    bindings::{self, Upload, header},
    caller, environment,
    platform::WorkerPlatform,
};

/// Unpacks a POST whose body starts with a head frame. With `None`, the request is answered as it is. Its content type
/// is then refused, and the client repeats the call with HTTP headers.
pub(crate) async fn unpack(outer: &Request, path: &str, platform: &WorkerPlatform) -> Option<Request> {
    if !head_frame::is_announced_by(&header(outer, "content-type")?)
        || has_browser_login(outer)
        || Backend::<WorkerPlatform>::kind(path)? == RpcKind::BidirectionalStream
    {
        return None;
    }
    let _memory = early_memory(outer, platform, 2 * HEAD_BYTES_MAX)?;
    let upload = Upload::new(outer.inner());
    let start: Uint8Array = upload.first_frame(HEAD_BYTES_MAX).await.ok()?.dyn_into().ok()?;
    let (head, head_bytes) = CallHead::split(&start.to_vec()).ok()?;
    Some(build(outer, path, &head, &upload.after(head_bytes)))
}

/// A request to `path` with the headers of `outer`, and those of `head` that `outer` lacks.
pub(crate) fn build(outer: &Request, path: &str, head: &CallHead, body: &JsValue) -> Request {
    let (names, values) = head
        .headers()
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .unzip();
    bindings::inner_request(outer.inner(), path, names, values, body).into()
}

/// Borrows memory for bytes that arrive before their caller is admitted. They count for the address of `outer`.
pub(crate) fn early_memory(outer: &Request, platform: &WorkerPlatform, bytes: usize) -> Option<Lease> {
    let settings = environment::settings(&platform.env).ok()?;
    platform
        .backend(&settings.backend)
        .borrow_before_admission(bytes as u64, &CallContext::of(caller::anonymous(outer)))
}

/// Whether the browser may have added a login by itself. Without a preflight, any site could use that to pass a proxy.
fn has_browser_login(request: &Request) -> bool {
    header(request, "cookie").is_some()
        || header(request, "authorization").is_some_and(|value| bearer::from_header(Some(&value)).is_err())
}
