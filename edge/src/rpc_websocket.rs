//! Serves a Subscribe WebSocket that also carries unary calls
//! (docs/decisions/0012-streams-and-websocket-calls.md).
//!
//! Start at [`accept`]. The client sends its credential and agent proof in its first message, a head frame,
//! so a new agent can connect while it is still registering.

use std::{cell::RefCell, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::{
    Encoding, Status, Trailers,
    cors::{LOGIN_HEADER, REQUEST_ID_HEADER, ROUTER_INSTANCE_HEADER},
    head_frame::{self, CallHead, HEAD_BYTES_MAX},
    server,
    websocket_call_budget::{CALL_BYTES_MAX, CallBudget, SUBPROTOCOL},
};
use conclave_limits::{Caller, Lease};
use conclave_proto::{
    Rpc as _,
    conclave::registry::v1::registry_service::{Checkpoint, Lookup},
    xmtp::backend::v1::{publish_service::Publish, subscription_service::Subscribe},
};
use conclave_topiclog::{CallContext, ShardLinks, platform::Platform as _};
use js_sys::{Promise, Uint8Array};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::future_to_promise;
use worker::web_sys::Response;

use crate::{
    bindings::CallSocket,
    call_metadata::{CallMetadata, SUBPROTOCOL_HEADER},
    caller, environment,
    platform::WorkerPlatform,
    request_body::RequestBody,
    response_body_source::BodySource,
    rpc_call::{RpcCall, bytes_limit},
};

/// The unary RPCs allowed on the WebSocket, which are those that a post causes. All are safe to retry and
/// have short responses.
const SOCKET_RPCS: [&str; 3] = [Publish::PATH, Lookup::PATH, Checkpoint::PATH];
/// The maximum number of bytes that a WebSocket client may send before it is admitted: enough for its head
/// frame (the message that carries its headers), plus the same amount for its first subscription update.
const EARLY_BYTES_MAX: usize = 2 * HEAD_BYTES_MAX;

/// Accepts a Subscribe WebSocket that offers [`SUBPROTOCOL`]. If this returns `None`, the request is handled
/// as if it had not offered the subprotocol.
pub(crate) fn accept(upgrade: &CallMetadata, path: &str, platform: &WorkerPlatform) -> Option<Response> {
    if path != Subscribe::PATH || !upgrade.is_websocket_upgrade() {
        return None;
    }
    upgrade
        .header(SUBPROTOCOL_HEADER)?
        .split(',')
        .find(|offered| offered.trim() == SUBPROTOCOL)?;
    let settings = environment::settings(&platform.env).ok()?;
    // A page from a disallowed origin must not consume the memory allowance of its visitor's IP address.
    caller::check_access(upgrade, &settings).ok()?;
    let calls = SocketCalls {
        upgrade: upgrade.clone(),
        platform: platform.clone(),
        caller: caller::guest_caller(upgrade),
        links: None,
        budget: Rc::new(RefCell::new(CallBudget::new(0))),
    };
    let socket = CallSocket::new(SUBPROTOCOL, EARLY_BYTES_MAX);
    let response = socket.response();
    platform.spawn(async move {
        if let Err(status) = open_stream(&socket, calls).await {
            let trailers = server::error_response(Encoding::Binary, &status);
            socket.reject(trailers[..].into(), status.code.number().into());
        }
    });
    Some(response)
}

/// Admits the caller identified by the socket's first message, and starts its stream.
async fn open_stream(socket: &CallSocket, mut calls: SocketCalls) -> Result<(), Status> {
    let first =
        calls
            .upgrade
            .await_input_before_admission(&calls.platform, EARLY_BYTES_MAX, socket.first_message());
    let Ok(first) = first.await?.dyn_into::<Uint8Array>() else {
        // The socket has closed.
        return Ok(());
    };
    let settings = environment::settings(&calls.platform.env)?;
    let (frame, _) =
        CallHead::parse_head_frame(&first.to_vec()).map_err(|error| Status::internal(error.to_string()))?;
    let confirms_login = frame.promises_to_confirm_login();
    let mut call = calls.new_call(Subscribe::PATH, frame);
    let opened = async {
        call.admit(&settings).await?;
        call.open_duplex(Encoding::Binary, None, &settings.backend).await
    }
    .await;
    let (session, requests) = opened.inspect_err(|status| {
        call.recorder.record_status(status.code);
        call.record_rate_limit(status);
    })?;
    let mut fields = Trailers::default();
    fields.push(REQUEST_ID_HEADER, call.recorder.request_id());
    if let Some(instance) = session.router_instance() {
        fields.push(ROUTER_INSTANCE_HEADER, instance);
    }
    // A handshake's headers never change, but its cookie can be deleted or replaced by another user's. If
    // the headers may carry a login, only a client that keeps confirming it over HTTP can make calls.
    let login_to_confirm = call.login_id().filter(|_| confirms_login);
    if let Some(id) = &login_to_confirm {
        fields.push(LOGIN_HEADER, id);
    }
    if login_to_confirm.is_some() || !calls.upgrade.may_carry_login() {
        *calls.budget.borrow_mut() = CallBudget::new(settings.backend.socket_calls);
    }
    let greeting = encode_message(fields, &calls.budget.borrow(), &[]);
    let max_bytes = bytes_limit(settings.backend.limits.max_response_bytes);
    let source = BodySource::new(session, Encoding::Binary, max_bytes, call.recorder);
    calls.caller = call.caller;
    calls.links = Some(requests.shard_links());
    socket.run(greeting, source.with_one_frame_per_chunk(), requests, calls);
    Ok(())
}

/// Runs the unary calls of one socket.
#[wasm_bindgen]
pub struct SocketCalls {
    upgrade: CallMetadata,
    platform: WorkerPlatform,
    /// The caller of the socket's stream, once it is admitted.
    caller: Caller,
    /// The shard connections of the socket's stream, once it is open.
    links: Option<ShardLinks<WorkerPlatform>>,
    budget: Rc<RefCell<CallBudget>>,
}

#[wasm_bindgen]
impl SocketCalls {
    /// Starts a unary call, and resolves with its response message. `is_congested` indicates that earlier
    /// messages are still unsent. Throws a string if the client has violated the socket's protocol.
    pub fn respond(&self, bytes: &Uint8Array, is_congested: bool) -> Result<Promise, String> {
        let budget = Rc::clone(&self.budget);
        budget
            .borrow_mut()
            .start_call(bytes.length() as usize)
            .map_err(|error| error.to_string())?;
        let bytes = Bytes::from(bytes.to_vec());
        let (frame, frame_bytes) = CallHead::parse_head_frame(&bytes).map_err(|error| error.to_string())?;
        let (id, path) = frame
            .socket_call_id_and_path()
            .and_then(|(id, path)| Some((id, SOCKET_RPCS.into_iter().find(|carried| *carried == path)?)))
            .ok_or("a call on a WebSocket needs an id, and the path of Publish, Lookup or Checkpoint")?;
        let memory = self.acquire_memory().filter(|_| !is_congested);
        let call = memory.is_some().then(|| self.new_call(path, frame));
        let body = RequestBody::Buffered(bytes.slice(frame_bytes..));
        Ok(future_to_promise(async move {
            let _memory = memory;
            let (is_ok, (mut fields, body)) = match call {
                Some(call) => {
                    let response = call.handle_unary(body).await;
                    (response.is_ok(), response.into_socket_response())
                }
                None => {
                    let busy = Status::unavailable("the WebSocket is busy: use HTTP");
                    (false, (Trailers::from_status(&busy), Vec::new()))
                }
            };
            fields.push("id", id.to_string());
            let mut budget = budget.borrow_mut();
            budget.finish_call(is_ok);
            Ok(encode_message(fields, &budget, &body).into())
        }))
    }
}

impl SocketCalls {
    /// Acquires memory for one call, always at the maximum call size. This limits how many calls a caller can
    /// run concurrently across all its sockets.
    fn acquire_memory(&self) -> Option<Lease> {
        let settings = environment::settings(&self.platform.env).ok()?;
        // The socket's credentials are out of date, so send the client to HTTP, which has the current ones.
        if environment::are_superseded(&settings) {
            return None;
        }
        let backend = self.platform.backend(&settings.backend);
        backend.acquire_socket_call_memory(
            CALL_BYTES_MAX as u64,
            &CallContext::for_caller(self.caller.clone()),
        )
    }

    fn new_call(&self, path: &str, frame: CallHead) -> RpcCall {
        let head = self.upgrade.with_head_frame(frame);
        let mut call = RpcCall::new(head, path.to_owned(), self.platform.clone());
        call.links.clone_from(&self.links);
        call
    }
}

/// Encodes a WebSocket message: a head frame with the headers `fields`, followed by `body`. Once `budget`
/// (the socket's allowance of calls) is spent, the frame also tells the client to stop making calls on this
/// socket.
fn encode_message(mut fields: Trailers, budget: &CallBudget, body: &[u8]) -> Uint8Array {
    if budget.is_exhausted() {
        fields.push("calls", "stop");
    }
    let mut bytes = head_frame::encode(&fields);
    bytes.extend_from_slice(body);
    bytes[..].into()
}
