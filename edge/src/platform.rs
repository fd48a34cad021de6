//! `topiclog`'s [`Platform`] on Cloudflare's runtime. The Worker and the Durable Objects share this
//! implementation.

use std::rc::Rc;

use bytes::Bytes;
use conclave_topiclog::{
    Backend, Configuration,
    messages::call_result,
    platform::{CallError, CallResult, EncodedBody, ObjectName, Platform},
};
use js_sys::Uint8Array;
use wasm_bindgen::JsCast as _;
use wasm_bindgen_futures::JsFuture;
use worker::{Context, Env, worker_sys};

use crate::{
    authentication,
    bindings::{self, ObjectStub, error_message},
    environment::{self, Environment},
    time,
    upstream::UpstreamSocket,
};

/// A handle to Cloudflare's runtime for code running in the scope `S`: a Worker request or a Durable Object.
#[derive(Clone, Debug)]
pub(crate) struct CloudflareRuntime<S> {
    pub(crate) env: Environment,
    pub(crate) scope: S,
}

/// Where code runs: in one request to the Worker, or in a Durable Object.
pub(crate) trait ExecutionScope: Clone + 'static {
    /// Runs `task` in the background, even after the response is sent.
    fn spawn(&self, task: impl Future<Output = ()> + 'static);
}

impl ExecutionScope for Rc<Context> {
    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.wait_until(task);
    }
}

/// The platform of one request to the Worker.
pub(crate) type WorkerPlatform = CloudflareRuntime<Rc<Context>>;

impl WorkerPlatform {
    /// Creates the platform for a request that has just arrived with `env`.
    pub(crate) fn new(env: Env, context: worker_sys::Context) -> Self {
        Self {
            env: Environment::for_request(env),
            scope: Rc::new(Context::new(context)),
        }
    }

    /// Returns the backend that serves this request.
    pub(crate) fn backend(&self, configuration: &Rc<Configuration>) -> Backend<Self> {
        let isolate = self.env.isolate_state(configuration);
        Backend::with_isolate_state(self.clone(), Rc::clone(configuration), isolate)
    }
}

impl<S: ExecutionScope> Platform for CloudflareRuntime<S> {
    type EncodedBody = ResponseBytes;
    type Upstream = UpstreamSocket;

    async fn is_ready(&self) -> bool {
        let Ok(settings) = environment::settings(&self.env) else {
            return false;
        };
        match &settings.credentials {
            Some(credentials) => authentication::is_ready(credentials, self).await,
            None => true,
        }
    }

    fn now_ns(&self) -> u64 {
        time::now_ns()
    }

    fn fill_random(&self, bytes: &mut [u8]) {
        bindings::fill_random(bytes);
    }

    async fn call(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, CallError> {
        let encoded = call_object(&self.env, to, method, request, deadline_ms).await?;
        Ok(encoded.to_vec())
    }

    async fn call_passthrough(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<CallResult<ResponseBytes>, CallError> {
        let encoded = call_object(&self.env, to, method, request, deadline_ms).await?;
        Ok(decode_call_result(&encoded))
    }

    async fn connect(&self, shard: u32) -> Result<UpstreamSocket, CallError> {
        UpstreamSocket::connect(&self.env, shard).await
    }

    async fn delay(&self, milliseconds: u32) {
        time::delay(milliseconds).await;
    }

    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.scope.spawn(task);
    }
}

/// Calls an object by RPC, which costs about a sixth less than an HTTP request.
async fn call_object(
    env: &Environment,
    to: ObjectName,
    method: &str,
    request: Vec<u8>,
    deadline_ms: u32,
) -> Result<Uint8Array, CallError> {
    let promise = stub(env, to)?
        .call(method, request[..].into())
        .map_err(outcome_unknown_error)?;
    // Free the request before waiting, because JavaScript now has its own copy.
    drop(request);
    match time::timeout(deadline_ms, JsFuture::from(promise)).await {
        Some(result) => Ok(result.map_err(outcome_unknown_error)?.unchecked_into()),
        None => Err(CallError::DeadlineExceeded { deadline_ms }),
    }
}

/// Creates a new stub for the object `name`. Every call uses a fresh stub, because a stub stays broken after
/// its object is reset.
pub(crate) fn stub(env: &Environment, name: ObjectName) -> Result<ObjectStub, CallError> {
    let stub = environment::namespace(env, name)?.get_by_name(&name.to_string());
    Ok(stub.map_err(outcome_unknown_error)?.into_rpc())
}

/// Converts a runtime error to `CallError::OutcomeUnknown`, because the failed operation may still have taken
/// effect.
pub(crate) fn outcome_unknown_error(error: impl Into<worker::Error>) -> CallError {
    CallError::OutcomeUnknown {
        reason: error_message(error),
    }
}

/// A response message: either built in WebAssembly, or received from an object and left in JavaScript's
/// memory.
#[derive(Clone, Debug)]
pub(crate) enum ResponseBytes {
    InWasm(Bytes),
    InJs(Uint8Array),
}

impl From<Bytes> for ResponseBytes {
    fn from(response: Bytes) -> Self {
        Self::InWasm(response)
    }
}

impl From<ResponseBytes> for Uint8Array {
    fn from(response: ResponseBytes) -> Self {
        match response {
            ResponseBytes::InWasm(response) => response[..].into(),
            ResponseBytes::InJs(response) => response,
        }
    }
}

impl EncodedBody for ResponseBytes {
    fn length(&self) -> usize {
        match self {
            Self::InWasm(response) => response.len(),
            Self::InJs(response) => response.length() as usize,
        }
    }
}

impl ResponseBytes {
    pub(crate) fn into_bytes(self) -> Bytes {
        match self {
            Self::InWasm(response) => response,
            Self::InJs(response) => response.to_vec().into(),
        }
    }
}

/// Decodes the result of a call to an object without copying the response message into WebAssembly.
fn decode_call_result(encoded: &Uint8Array) -> CallResult<ResponseBytes> {
    let length = encoded.length();
    let head = encoded
        .subarray(0, length.min(call_result::HEAD_BYTES as u32))
        .to_vec();
    match call_result::response_range(&head, length as usize) {
        Some(range) => {
            let start = range.start as u32;
            let end = range.end as u32;
            let response = ResponseBytes::InJs(encoded.subarray(start, end));
            call_result::decode_with_response(response, &encoded.subarray(end, length).to_vec())
        }
        None => call_result::decode_passthrough(encoded.to_vec()),
    }
}
