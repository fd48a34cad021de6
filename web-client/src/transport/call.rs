//! Makes typed RPC calls over the byte-level connection in `ts/backend/transport`.
//!
//! The connection handles framing, the credential, deadlines and statistics. Dropping a call cancels it.

use conclave_crypto::RouterInstanceId;
use conclave_proto::Rpc;
use js_sys::Promise;
use prost::Message as _;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use super::feed::{JsEvent, JsFeed};

#[wasm_bindgen]
extern "C" {
    /// The connection to the backend: `CoreTransport` in `ts/owner/wasm_core_transport.ts`. Each method
    /// copies its byte arguments before returning.
    #[derive(Clone)]
    #[wasm_bindgen(typescript_type = "import('./owner/wasm_core_transport.js').CoreTransport")]
    pub type Transport;

    #[wasm_bindgen(method)]
    fn start_call(
        this: &Transport,
        path: &str,
        message: &[u8],
        expected_router_instance: Option<String>,
    ) -> Call;

    /// Starts the endpoint's subscription. The returned feed must be closed before `listener` is dropped.
    #[wasm_bindgen(method)]
    pub(super) fn open_feed(this: &Transport, listener: &Closure<dyn FnMut(JsEvent)>) -> JsFeed;

    /// Starts connecting in advance, so that the subscription need not wait for the connection later.
    #[wasm_bindgen(method)]
    pub(crate) fn connect_early(this: &Transport);

    /// Cuts every backoff delay short and checks every open stream. Call this when the network may have
    /// changed.
    #[wasm_bindgen(method)]
    pub(crate) fn reconnect_now(this: &Transport);

    /// Attaches a proof of the agent's identity to every subsequent call. `sign` creates the proof from the
    /// deployment's identifier and the deployment's current time in seconds.
    #[wasm_bindgen(method)]
    pub(crate) fn prove_with(this: &Transport, sign: &Closure<dyn FnMut(String, u32) -> String>);

    /// Resolves the next time the deployment rejects the agent's proof of identity.
    #[wasm_bindgen(method)]
    pub(crate) async fn proof_rejected(this: &Transport);

    /// An in-flight RPC call.
    type Call;

    #[wasm_bindgen(method, getter)]
    fn outcome(this: &Call) -> Promise;

    #[wasm_bindgen(method)]
    fn cancel(this: &Call);

    /// The result of an RPC call: a response if `message` is set, and a failure otherwise.
    type Outcome;

    #[wasm_bindgen(method, getter)]
    fn kind(this: &Outcome) -> String;

    #[wasm_bindgen(method, getter)]
    fn text(this: &Outcome) -> String;

    #[wasm_bindgen(method, getter)]
    fn message(this: &Outcome) -> Option<Vec<u8>>;

    #[wasm_bindgen(method, getter, js_name = routerInstance)]
    fn router_instance(this: &Outcome) -> Option<String>;
}

/// The category of a failed call, as classified by `ts/owner/wasm_core_transport.ts`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    /// A transient failure, so retrying the call may succeed soon.
    Retryable,
    /// A rate limit requires a long wait. This surfaces only while the endpoint is opening, because a running
    /// endpoint waits the limit out.
    RateLimited,
    /// The deployment itself rejected the request.
    Rejection,
    /// The deployment itself rejected the credential.
    CredentialRejected,
    /// Nothing was sent, because the caller's credential function did not provide a token. It may provide one
    /// later.
    CredentialFailed,
    /// The deployment responded with FAILED_PRECONDITION. Background tasks retry the call.
    FailedPrecondition,
    /// The deployment failed in some other way. Background tasks retry the call.
    Fault,
}

/// The error from a failed RPC call.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct CallError {
    pub(crate) kind: ErrorKind,
    /// The gRPC status code and message, in human-readable form.
    pub(crate) message: String,
    /// The Router instance that responded, if any.
    pub(crate) router_instance: Option<RouterInstanceId>,
}

impl Transport {
    /// Calls a unary RPC.
    pub(crate) async fn unary<R: Rpc>(&self, request: &R::Request) -> Result<R::Response, CallError> {
        Ok(self.unary_on_instance::<R>(request, None).await?.0)
    }

    /// Calls a unary RPC that only the `expected` Router instance may execute. Returns the response and the
    /// instance that sent it.
    pub(crate) async fn unary_on_instance<R: Rpc>(
        &self,
        request: &R::Request,
        expected: Option<&RouterInstanceId>,
    ) -> Result<(R::Response, Option<RouterInstanceId>), CallError> {
        let expected = expected.map(ToString::to_string);
        let call = InFlightCall(self.start_call(R::PATH, &request.encode_to_vec(), expected));
        let (bytes, router_instance) = call.response().await?;
        let response = R::Response::decode(bytes.as_slice()).map_err(|error| CallError {
            kind: ErrorKind::Retryable,
            message: format!("failed to decode the response: {error}"),
            router_instance: None,
        })?;
        Ok((response, router_instance))
    }
}

/// A guard for an in-flight call. Dropping it cancels the call.
struct InFlightCall(Call);

impl InFlightCall {
    async fn response(self) -> Result<(Vec<u8>, Option<RouterInstanceId>), CallError> {
        let outcome = JsFuture::from(self.0.outcome()).await;
        let outcome: Outcome = outcome.expect("a failed call resolves too").unchecked_into();
        let router_instance = outcome.router_instance().and_then(|id| id.parse().ok());
        if let Some(message) = outcome.message() {
            return Ok((message, router_instance));
        }
        let kind = match outcome.kind().as_str() {
            "retryable" => ErrorKind::Retryable,
            "rate-limited" => ErrorKind::RateLimited,
            "refusal" => ErrorKind::Rejection,
            "credential-refused" => ErrorKind::CredentialRejected,
            "credential-failed" => ErrorKind::CredentialFailed,
            "failed-precondition" => ErrorKind::FailedPrecondition,
            _ => ErrorKind::Fault,
        };
        Err(CallError {
            kind,
            message: outcome.text(),
            router_instance,
        })
    }
}

impl Drop for InFlightCall {
    fn drop(&mut self) {
        self.0.cancel();
    }
}
