//! Our own JavaScript imports. Everything else goes through the `worker` crate.
//!
//! `worker` offers no random numbers or signature verification, does not know our RPC method, and passes a
//! socket's attachment through serde. The functions in `edge/js` replace its body streams and WebSocket
//! events, for reasons given in each file's header. Speed and size are not among them
//! (docs/decisions/0001-worker-build-and-panic-recovery.md).

use js_sys::{Array, Promise, Uint8Array};
use wasm_bindgen::prelude::*;
use worker::web_sys::{Headers, Request, Response};

use crate::{
    files::FileSource, request_sink::RequestSink, response::ResponseMemory, response_body_source::BodySource,
    rpc_websocket::SocketCalls,
};

#[wasm_bindgen]
extern "C" {
    /// A Durable Object's storage.
    pub(crate) type Storage;

    /// The database in a [`Storage`].
    pub(crate) type SqlStorage;

    #[wasm_bindgen(method, getter)]
    pub(crate) fn sql(this: &Storage) -> SqlStorage;

    #[wasm_bindgen(method, getter, catch, js_name = databaseSize)]
    pub(crate) fn database_size(this: &SqlStorage) -> Result<f64, JsValue>;

    /// A WebSocket that a Durable Object has accepted.
    pub(crate) type AcceptedSocket;

    #[wasm_bindgen(method, catch, js_name = serializeAttachment)]
    pub(crate) fn attach(this: &AcceptedSocket, attachment: Option<Uint8Array>) -> Result<(), JsValue>;

    #[wasm_bindgen(method, catch, js_name = deserializeAttachment)]
    pub(crate) fn attachment(this: &AcceptedSocket) -> Result<Option<Vec<u8>>, JsValue>;

    /// A stub for a Durable Object of the class defined in `edge/js/durable_object.js`.
    pub(crate) type ObjectStub;

    #[wasm_bindgen(method, getter)]
    pub(crate) fn id(this: &ObjectStub) -> js_sys::Object;

    #[wasm_bindgen(method, catch)]
    pub(crate) fn call(this: &ObjectStub, method: &str, body: Uint8Array) -> Result<Promise, JsValue>;

    #[wasm_bindgen(js_namespace = crypto, js_name = getRandomValues)]
    pub(crate) fn fill_random(bytes: &mut [u8]);

    #[wasm_bindgen(js_namespace = crypto, js_name = randomUUID)]
    pub(crate) fn random_uuid() -> String;
}

// The functions below are documented in their JavaScript files.

#[wasm_bindgen(raw_module = "./http.js")]
extern "C" {
    #[wasm_bindgen(js_name = wholeResponse)]
    pub(crate) fn whole_response(status: u16, headers: Headers, parts: Vec<Uint8Array>) -> Response;

    #[wasm_bindgen(js_name = streamResponse)]
    pub(crate) fn stream_response(headers: Headers, source: BodySource) -> Response;

    #[wasm_bindgen(js_name = duplexResponse)]
    pub(crate) fn duplex_response(
        headers: Headers,
        source: BodySource,
        requests: RequestSink,
        request: &Request,
        linger_ms: u32,
    ) -> Response;

    #[wasm_bindgen(js_name = streamSocket)]
    pub(crate) fn stream_socket(headers: Headers, source: BodySource, requests: RequestSink) -> Response;

    #[wasm_bindgen(js_name = rejectSocket)]
    pub(crate) fn reject_socket(headers: Headers, trailers: Uint8Array, status: u32) -> Response;
}

#[wasm_bindgen(raw_module = "./rpc_websocket.js")]
extern "C" {
    pub(crate) type CallSocket;

    #[wasm_bindgen(constructor)]
    pub(crate) fn new(subprotocol: &str, early_bytes_max: usize) -> CallSocket;

    #[wasm_bindgen(method, getter)]
    pub(crate) fn response(this: &CallSocket) -> Response;

    #[wasm_bindgen(method, js_name = firstMessage)]
    pub(crate) async fn first_message(this: &CallSocket) -> JsValue;

    #[wasm_bindgen(method)]
    pub(crate) fn reject(this: &CallSocket, trailers: Uint8Array, status: u32);

    #[wasm_bindgen(method)]
    pub(crate) fn run(
        this: &CallSocket,
        greeting: Uint8Array,
        source: BodySource,
        requests: RequestSink,
        calls: SocketCalls,
    );
}

#[wasm_bindgen(raw_module = "./body_transfer.js")]
extern "C" {
    pub(crate) type RequestBodyReader;

    #[wasm_bindgen(constructor)]
    pub(crate) fn new(request: &Request) -> RequestBodyReader;

    #[wasm_bindgen(method, getter)]
    pub(crate) fn length(this: &RequestBodyReader) -> Option<f64>;

    #[wasm_bindgen(method, catch, js_name = frameLength)]
    pub(crate) async fn frame_length(this: &RequestBodyReader) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, catch)]
    pub(crate) async fn read(this: &RequestBodyReader, bytes: usize) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, catch)]
    pub(crate) async fn next(this: &RequestBodyReader, bytes_max: usize) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method)]
    pub(crate) async fn discard(this: &RequestBodyReader, bytes: usize);

    #[wasm_bindgen(method, catch, js_name = firstFrame)]
    pub(crate) async fn first_frame(this: &RequestBodyReader, bytes_max: usize) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, js_name = dropFirst)]
    pub(crate) fn drop_first(this: &RequestBodyReader, bytes: usize);

    #[wasm_bindgen(js_name = largeResponse)]
    pub(crate) fn large_response(headers: Headers, parts: &Array, memory: ResponseMemory) -> Response;
}

#[wasm_bindgen(raw_module = "./files.js")]
extern "C" {
    #[wasm_bindgen(js_name = fileResponse)]
    pub(crate) fn file_response(headers: Headers, length: f64, source: FileSource) -> Response;
}

#[wasm_bindgen(raw_module = "./signatures.js")]
extern "C" {
    #[wasm_bindgen(js_name = verifySignature)]
    pub(crate) async fn verify_signature(
        algorithm: &str,
        key: JsValue,
        signed: Uint8Array,
        signature: Uint8Array,
    ) -> JsValue;
}

#[wasm_bindgen(raw_module = "./object_placement.js")]
extern "C" {
    #[wasm_bindgen(js_name = withPlacement)]
    pub(crate) fn with_placement(
        namespace: &JsValue,
        location_hint: Option<&str>,
        jurisdiction: Option<&str>,
    ) -> JsValue;
}

#[wasm_bindgen(raw_module = "./outgoing_connections.js")]
extern "C" {
    #[wasm_bindgen(catch, js_name = fetchJson)]
    pub(crate) async fn fetch_json(
        url: &str,
        body: Option<Vec<u8>>,
        max_bytes: usize,
        deadline_ms: u32,
    ) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(catch, js_name = postPush)]
    pub(crate) async fn post_push(
        env: &JsValue,
        url: &str,
        headers: &JsValue,
        body: &JsValue,
        is_local: bool,
        deadline_ms: u32,
    ) -> Result<JsValue, JsValue>;

    pub(crate) type PendingConnection;

    #[wasm_bindgen(constructor)]
    pub(crate) fn new(namespace: &JsValue, name: &str, deadline_ms: u32) -> PendingConnection;

    #[wasm_bindgen(method, getter)]
    pub(crate) fn opened(this: &PendingConnection) -> Promise;

    #[wasm_bindgen(method, js_name = giveUp)]
    pub(crate) fn give_up(this: &PendingConnection);

    pub(crate) type ObjectMessageStream;

    #[wasm_bindgen(method, setter)]
    pub(crate) fn set_wake(this: &ObjectMessageStream, wake: &Closure<dyn FnMut()>);

    #[wasm_bindgen(method)]
    pub(crate) fn send(this: &ObjectMessageStream, message: Vec<u8>);

    #[wasm_bindgen(method)]
    pub(crate) fn take(this: &ObjectMessageStream) -> Option<Vec<u8>>;

    #[wasm_bindgen(method, getter)]
    pub(crate) fn ended(this: &ObjectMessageStream) -> bool;
}

/// Returns an error's message, without the name of its JavaScript class.
pub(crate) fn error_message(error: impl Into<worker::Error>) -> String {
    match error.into() {
        worker::Error::UnknownJsError { message, .. } => message,
        other => other.to_string(),
    }
}

/// Returns the value of a request header. `name` must be a valid header name.
pub(crate) fn header(request: &worker::Request, name: &str) -> Option<String> {
    request.headers().get(name).ok().flatten()
}
