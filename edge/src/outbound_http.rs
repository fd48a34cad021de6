//! HTTP requests to other servers: token issuers, the nodes of EVM chains, webhooks and push services.

use std::rc::Rc;

use conclave_topiclog::{
    Configuration,
    platform::{PushRequest, PushResponse},
};
use conclave_url::HttpUrl;
use conclave_wallet::blockchain_verifier::{ChainVerifier, NoChainVerifier};
use conclave_wallet::evm::{EvmChainVerifier, Transport, TransportError};
use js_sys::{Array, Uint8Array};
use wasm_bindgen::JsCast as _;
use worker::{Env, console_error};

use crate::{bindings, time};

/// Posts the JSON `body`, or sends a GET if there is none. Returns the body of a response with status 200.
pub(crate) async fn fetch_json(
    url: &str,
    body: Option<Vec<u8>>,
    response_bytes_max: usize,
    deadline_ms: u32,
) -> Result<Vec<u8>, TransportError> {
    let response = bindings::fetch_json(url, body, response_bytes_max, deadline_ms).await;
    // The error's message is dropped: it may contain the URL, and the URL may contain a secret.
    let response = response.map_err(|_| TransportError::Failed)?;
    if let Some(bytes) = response.dyn_ref::<Uint8Array>() {
        return Ok(bytes.to_vec());
    }
    Err(match response.as_f64() {
        Some(status) => TransportError::HttpStatus(status as u16),
        None if response.is_null() => TransportError::TooLong,
        None => TransportError::DeadlineExceeded,
    })
}

/// Sends a push notification. Returns the response, or `None` on failure or timeout.
pub(crate) async fn send_push(env: &Env, post: PushRequest, deadline_ms: u32) -> Option<PushResponse> {
    let pairs = post
        .headers
        .into_iter()
        .map(|(name, value)| Array::of2(&name.into(), &value.into()));
    let headers = Array::from_iter(pairs);
    let body = Uint8Array::from(&post.body[..]);
    // An error is dropped, because its message may contain the URL (PUSH-254).
    let response = bindings::post_push(env, &post.url, &headers, &body, post.is_local, deadline_ms).await;
    let response: Array = response.ok()?.dyn_into().ok()?;
    Some(PushResponse {
        status: response.get(0).as_f64()? as u16,
        retry_after: response.get(1).as_string(),
    })
}

/// Returns the client for the deployment's configured EVM chains.
pub(crate) fn evm_chain_client(configuration: &Configuration) -> Rc<dyn ChainVerifier> {
    if configuration.chains.is_empty() {
        Rc::new(NoChainVerifier)
    } else {
        Rc::new(EvmChainVerifier::new(
            configuration.chains.clone(),
            ChainNodeTransport,
        ))
    }
}

/// A transport that calls chain nodes with `fetch`. It is stateless, because one request must not use another
/// request's objects.
#[derive(Clone, Copy, Debug)]
struct ChainNodeTransport;

impl Transport for ChainNodeTransport {
    async fn post(
        &self,
        url: &HttpUrl,
        body: Vec<u8>,
        response_bytes_max: usize,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, TransportError> {
        fetch_json(url.expose_full_url(), Some(body), response_bytes_max, deadline_ms).await
    }

    async fn delay(&self, milliseconds: u32) {
        time::delay(milliseconds).await;
    }

    fn now_seconds(&self) -> u64 {
        time::now_ms() / 1_000
    }

    fn log(&self, line: &str) {
        console_error!("{line}");
    }
}
