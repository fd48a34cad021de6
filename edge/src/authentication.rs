//! Checks the credential of a request. The `credentials` crate implements the rules; this module fetches key
//! sets and verifies signatures for it.

use std::{cell::RefCell, rc::Rc};

use conclave_credentials::{
    AuthStep, Authenticator, Caller, Credentials, FetchLease, FetchStep, KeySetCache, Rejection,
    SignatureCheck, bearer,
    configuration::{JwksUrl, SigningKeys},
    key_set::{KEY_COUNT_MAX, KEY_SET_BYTES_MAX, KeyMaterial, KeySet},
    key_source::{FETCH_DEADLINE_MS, RefreshTiming},
};
use conclave_grpc_web::Status;
use conclave_operations::configuration::variables;
use conclave_proto::xmtp::backend::v1::auth_configuration::SigningKey;
use conclave_topiclog::platform::Platform;
use conclave_wallet::evm::TransportError;
use js_sys::Uint8Array;
use wasm_bindgen::JsValue;
use worker::{console_error, console_warn};

use crate::{
    bindings,
    call_metadata::{CallMetadata, SUBPROTOCOL_HEADER},
    outbound_http,
    recently_used::RecentlyUsed,
    request_recorder,
    time::{self, now_ms},
};

/// The polling interval of a request that waits for the key set to be fetched.
const KEYS_POLL_MS: u32 = 25;
/// How long a request waits for the first key set: three fetch attempts and the pauses between them.
const WAIT_FOR_KEYS_MS: u32 = 3 * FETCH_DEADLINE_MS + 2_000;
/// How long a health check waits for signing keys. Monitors have short timeouts, and NOT_SERVING is more
/// useful than no response.
const HEALTH_WAITS_FOR_KEYS_MS: u32 = 4_000;

/// How long a request waits for a key set refresh once the process has a key set, in milliseconds. Anyone can
/// trigger this wait with a token that has an unknown key id, so it allows time for only one fetch.
const WAIT_FOR_REFRESH_MS: u32 = FETCH_DEADLINE_MS + 2_000;

/// Why authentication failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AuthError {
    /// The request's credential was rejected.
    Rejected(Rejection),
    /// The request's credential cannot be checked, because the key set could not be fetched. The caller may
    /// retry.
    NoKeys,
}

impl AuthError {
    /// Returns the gRPC status to report to the caller.
    pub(crate) fn status(self) -> Status {
        match self {
            Self::Rejected(rejection) if rejection.is_permission_denied() => {
                Status::permission_denied(rejection.to_string())
            }
            Self::Rejected(rejection) => Status::unauthenticated(rejection.to_string()),
            Self::NoKeys => Status::unavailable("the keys for verifying tokens are unavailable"),
        }
    }
}

/// Returns a request's credential in the form of an `authorization` header. Browsers cannot set headers on a
/// WebSocket, so there the credential may be sent as a subprotocol.
pub(crate) fn authorization_header(head: &CallMetadata) -> Option<String> {
    head.header("authorization").or_else(|| {
        head.header("upgrade")?;
        bearer::header_from_subprotocols(&head.header(SUBPROTOCOL_HEADER)?)
    })
}

/// Checks the credential of a request.
pub(crate) async fn authenticate(
    credentials: &Credentials,
    head: &CallMetadata,
    platform: &impl Platform,
) -> Result<Caller, AuthError> {
    let credential = authorization_header(head);
    let gate = Authenticator::new(credentials);
    let token = match gate.start(credential.as_deref()).map_err(AuthError::Rejected)? {
        AuthStep::Authenticated(caller) => return Ok(caller),
        AuthStep::Verify(token) => token,
    };
    let wait_ms = if key_count(credentials) == 0 {
        WAIT_FOR_KEYS_MS
    } else {
        WAIT_FOR_REFRESH_MS
    };
    let keys = wait_for_keys(credentials, token.kid(), platform, wait_ms)
        .await
        .ok_or(AuthError::NoKeys)?;
    let is_valid = match SignatureCheck::new(&token, &keys) {
        Ok(check) => has_valid_signature(check).await,
        Err(_) => false,
    };
    gate.finish(token, is_valid, now_ms() / 1_000)
        .map_err(AuthError::Rejected)
}

/// Returns whether token signing keys are available or none are needed. Waits briefly if they are still being
/// fetched.
pub(crate) async fn is_ready(credentials: &Credentials, platform: &impl Platform) -> bool {
    credentials.signing_keys == SigningKeys::None
        || wait_for_keys(credentials, None, platform, HEALTH_WAITS_FOR_KEYS_MS)
            .await
            .is_some()
}

/// Returns the signing keys to publish. For a fetched key set, these are the first keys that this process
/// fetched (CONF-068). Returns `None` if the process has no keys and cannot fetch them.
pub(crate) async fn published_keys(
    credentials: &Credentials,
    platform: &impl Platform,
) -> Option<Vec<SigningKey>> {
    match &credentials.signing_keys {
        SigningKeys::Fetched { url, timing } => {
            let source = KeySource::get(url, *timing);
            let first = || source.cache.borrow().first_fetched_keys().cloned();
            // The published keys never change (CONF-012), so once they are known, do not wait for the issuer.
            if first().is_none() {
                wait_for_keys(credentials, None, platform, WAIT_FOR_KEYS_MS).await;
            }
            first().map(|keys| variables::published_keys(&keys))
        }
        SigningKeys::None => Some(Vec::new()),
        SigningKeys::Inline(keys) => Some(variables::published_keys(keys)),
    }
}

/// Returns the number of token signing keys that this process has.
pub(crate) fn key_count(credentials: &Credentials) -> usize {
    match &credentials.signing_keys {
        SigningKeys::None => 0,
        SigningKeys::Inline(keys) => keys.keys().len(),
        SigningKeys::Fetched { url, timing } => KeySource::get(url, *timing).cache.borrow().key_count(),
    }
}

async fn has_valid_signature(check: SignatureCheck<'_>) -> bool {
    let key = match check.key {
        KeyMaterial::Jwk(text) => JsValue::from_str(text),
        KeyMaterial::Spki(bytes) => Uint8Array::from(bytes.as_slice()).into(),
    };
    let token = check.token;
    let signed = token.signing_input().into();
    let signature = token.signature().into();
    let verdict = bindings::verify_signature(token.algorithm().name(), key, signed, signature).await;
    verdict.is_truthy()
}

thread_local! {
    /// The key sets that this process has fetched.
    static SOURCES: RecentlyUsed<KeySource> = const { RecentlyUsed::new() };
}

/// The signing keys from one URL. They survive a change to unrelated variables, so that such a change does
/// not depend on the issuer being reachable.
struct KeySource {
    url: JwksUrl,
    timing: RefreshTiming,
    cache: RefCell<KeySetCache>,
}

impl KeySource {
    fn get(url: &JwksUrl, timing: RefreshTiming) -> Rc<Self> {
        let matches = |source: &Self| source.url == *url && source.timing == timing;
        let create = || Self {
            url: url.clone(),
            timing,
            cache: RefCell::new(KeySetCache::new(timing)),
        };
        SOURCES.with(|sources| sources.get_or_create(matches, create))
    }
}

/// Returns the signing keys, waiting for a new set if the cached set does not contain `kid`. Returns `None`
/// if there are no keys or `wait_ms` elapses, in which case any fetch in flight continues.
async fn wait_for_keys(
    credentials: &Credentials,
    kid: Option<&str>,
    platform: &impl Platform,
    wait_ms: u32,
) -> Option<Rc<KeySet>> {
    let source = match &credentials.signing_keys {
        SigningKeys::None => return None,
        SigningKeys::Inline(keys) => return Some(Rc::clone(keys)),
        SigningKeys::Fetched { url, timing } => KeySource::get(url, *timing),
    };
    let give_up_ms = now_ms() + u64::from(wait_ms);
    let arrival = source.cache.borrow().request_arrival_marker();
    loop {
        let now = now_ms();
        let step = match kid {
            Some(kid) => source.cache.borrow_mut().next_step_for_key(kid, arrival, now),
            None => source.cache.borrow_mut().next_step(now),
        };
        match step {
            FetchStep::Use(keys) => return Some(keys),
            FetchStep::UseAndFetch(keys, lease) => {
                spawn_key_fetch(Rc::clone(&source), lease, platform);
                return Some(keys);
            }
            FetchStep::Fetch(lease) => spawn_key_fetch(Rc::clone(&source), lease, platform),
            FetchStep::Wait if now < give_up_ms => time::delay(KEYS_POLL_MS).await,
            FetchStep::Wait | FetchStep::Unavailable => return None,
        }
    }
}

/// Fetches the key set in the background, even if this request's client disconnects.
fn spawn_key_fetch(source: Rc<KeySource>, lease: FetchLease, platform: &impl Platform) {
    platform.spawn(async move {
        let fetched = fetch_key_set(&source.url).await;
        if let Err(reason) = &fetched {
            console_error!("cannot load the key set at {}: {reason}", source.url.host());
        }
        request_recorder::count_key_set_fetch(fetched.is_ok());
        let mut random = [0; 4];
        bindings::fill_random(&mut random);
        let random = u32::from_le_bytes(random);
        let mut cache = source.cache.borrow_mut();
        cache.finish_fetch(lease, fetched.ok(), now_ms(), random);
    });
}

async fn fetch_key_set(url: &JwksUrl) -> Result<KeySet, String> {
    let report = |index, why| {
        if index < KEY_COUNT_MAX {
            console_warn!("skipping key {index} of the key set at {}: it {why}", url.host());
        }
    };
    match outbound_http::fetch_json(url.expose_secret(), None, KEY_SET_BYTES_MAX, FETCH_DEADLINE_MS).await {
        Ok(bytes) => KeySet::parse(&bytes, report).map_err(|error| error.to_string()),
        Err(TransportError::Failed) => Err("no connection".to_owned()),
        Err(TransportError::HttpStatus(status)) => Err(format!("HTTP status {status}")),
        Err(TransportError::TooLong) => Err(format!("it is longer than {KEY_SET_BYTES_MAX} bytes")),
        Err(TransportError::DeadlineExceeded) => Err(format!("timed out after {FETCH_DEADLINE_MS} ms")),
    }
}
