//! Turns a call with a head frame into an ordinary gRPC-Web request. `Call` then admits, limits and logs it like any other.

use conclave_grpc_web::head_frame::{self, CallHead, HEAD_BYTES_MAX};
use conclave_limits::Lease;
use conclave_proto::RpcKind;
use conclave_topiclog::Backend;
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
    // Without a preflight, any site could use its visitor's cookie to pass a login in front of the deployment.
    if !head_frame::is_announced_by(&header(outer, "content-type")?)
        || header(outer, "cookie").is_some()
        || Backend::<WorkerPlatform>::kind(path)? == RpcKind::BidirectionalStream
    {
        return None;
    }
    let _memory = spare_memory(outer, platform, 2 * HEAD_BYTES_MAX)?;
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
pub(crate) fn spare_memory(outer: &Request, platform: &WorkerPlatform, bytes: usize) -> Option<Lease> {
    let settings = environment::settings(&platform.env).ok()?;
    platform
        .backend(&settings.backend)
        .borrow_spare(bytes as u64, caller::by_address(outer))
}
