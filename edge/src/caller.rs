//! Identifies who sent a request, and decides whether to admit it. Start at [`RpcCall::admit`].

use std::{
    cell::Cell,
    net::{IpAddr, Ipv4Addr},
};

use conclave_credentials::{Caller as Credential, Rejection, bearer, public_path};
use conclave_grpc_web::{Code, Status, cors::AGENT_HEADER};
use conclave_limits::{Caller, CallerId, LoginStatus, rate_limited, retry_delay_ms};
use conclave_operations::configuration::{AccessRequest, OPERATOR, Privilege, Settings};
use conclave_topiclog::{Backend, StreamSession};
use worker::{RateLimiter, console_warn};

use crate::{
    authentication::{self, AuthError},
    bindings::error_message,
    call_metadata::{CallMetadata, SUBPROTOCOL_HEADER},
    environment,
    platform::WorkerPlatform,
    rpc_call::RpcCall,
};

/// The name of Cloudflare's optional rate limiting binding.
const LOCATION_LIMITER: &str = "ConclaveRateLimiter";
/// The retry delay reported when Cloudflare's rate limiter rejects a call. The limiter reports no delay
/// itself, so this is its shortest period.
const LOCATION_DELAY_MS: u64 = 10_000;

thread_local! {
    /// Whether a failure of Cloudflare's rate limiter has been logged. It is logged once per isolate, so that
    /// callers cannot flood the log.
    static WARNED_OF_LIMITER: Cell<bool> = const { Cell::new(false) };
}

impl RpcCall {
    /// Checks the request's origin, login or credential, agent and rate limit, in that order, and sets
    /// `self.app_login` and `self.caller`.
    pub(crate) async fn admit(&mut self, settings: &Settings) -> Result<(), Status> {
        check_access(&self.head, settings)?;
        if public_path::is_public(&self.path) {
            return Ok(());
        }
        // A call to an unknown path is not charged and its agent proof is never verified, so the proof must
        // be ignored.
        let proof = agent_proof(&self.head)
            .filter(|_| self.is_known_rpc() && !public_path::is_open_to_inactive_agents(&self.path));
        if let Some(app) = self.head.app_login() {
            let authorization = authentication::authorization_header(&self.head);
            let socket_call_path = self.links.is_some().then_some(self.path.as_str());
            self.app_login = app.authenticate(authorization, socket_call_path).await?;
        }
        self.caller = self.identify_caller(settings, proof.is_some()).await?;
        if !self.is_known_rpc() {
            return Ok(());
        }
        let backend = self.platform.backend(&settings.backend);
        let admitted = backend
            .admit(&self.path, &mut self.caller, proof.as_deref())
            .await;
        if admitted
            .as_ref()
            .is_err_and(|status| status.code == Code::Unauthenticated)
        {
            self.recorder.record_rejection("agent_proof");
        }
        admitted?;
        check_location_limit(&self.platform, &self.caller, settings).await
    }

    /// Returns the value of the `conclave-login` header, if the host app identified the caller as a user.
    pub(crate) fn login_id(&self) -> Option<String> {
        self.app_login.user().map(|user| user.principal_id().to_string())
    }

    /// Makes this call's stream end when the host app stops accepting the login that opened it.
    pub(crate) fn recheck_login(
        &self,
        backend: &Backend<WorkerPlatform>,
        session: &StreamSession<WorkerPlatform>,
    ) {
        if let Some(app) = self.head.app_login().cloned() {
            let authorization = authentication::authorization_header(&self.head);
            let authenticate = async move || app.recheck(authorization.clone()).await;
            backend.recheck_login(session, self.app_login.clone(), authenticate);
        }
    }

    /// If `status` is a rate-limit rejection, counts it and returns the value for the `retry-after` header.
    /// The gateway throttles callers that receive many such rejections.
    pub(crate) fn record_rate_limit(&self, status: &Status) -> Option<String> {
        let delay_ms = retry_delay_ms(status)?;
        let settings = environment::settings(&self.platform.env).ok()?;
        self.platform
            .backend(&settings.backend)
            .count_rejection(&self.caller, status);
        Some(delay_ms.div_ceil(1_000).to_string())
    }

    /// Identifies the caller from the host app's login, or failing that from the credential. The credential
    /// is ignored if the app recognises the caller, so a user is never the operator.
    async fn identify_caller(&self, settings: &Settings, has_proof: bool) -> Result<Caller, Status> {
        let of_app = self.app_login.clone();
        if let LoginStatus::User(_) | LoginStatus::Program(_) = of_app {
            return Ok(caller_from_ip_address(&self.head).with_login(of_app));
        }
        let caller = match self.authenticate(settings, has_proof).await? {
            Some(credential) => caller_from_credential(self.head.address(), credential),
            None if of_app == LoginStatus::Absent && settings.credentials.is_none() => {
                settings
                    .check_anonymous_caller()
                    .inspect_err(|_| self.recorder.record_rejection(Rejection::Missing.reason()))?;
                guest_caller(&self.head)
            }
            // This deployment has no logins or credentials, so all callers are equal and none is treated as a
            // guest.
            None if settings.credentials.is_none() => caller_from_ip_address(&self.head),
            None => guest_caller(&self.head),
        };
        Ok(
            match settings.registry.policy.login_from_claims(caller.claims()) {
                LoginStatus::NotOffered => caller.with_login(of_app),
                of_token => caller.with_login(of_token),
            },
        )
    }

    /// Checks the credential. Returns `None` if the request needs none.
    async fn authenticate(&self, settings: &Settings, has_proof: bool) -> Result<Option<Credential>, Status> {
        let Some(credentials) = &settings.credentials else {
            let authorization = self.head.header("authorization");
            let is_operator = settings
                .operations
                .tokens
                .is_authorized(Privilege::Operator, authorization.as_deref());
            return Ok(is_operator.then(|| Credential::ApiKey(OPERATOR.into())));
        };
        let is_optional =
            credentials.accepts_agents && (has_proof || public_path::is_open_to_inactive_agents(&self.path));
        let result = authentication::authenticate(credentials, &self.head, &self.platform).await;
        match &result {
            Err(AuthError::Rejected(Rejection::Missing)) if is_optional => return Ok(None),
            Err(AuthError::Rejected(rejection)) => self.recorder.record_rejection(rejection.reason()),
            Ok(Credential::ApiKey(name)) => self.recorder.record_principal(name.clone()),
            Ok(Credential::Token(_)) | Err(AuthError::NoKeys) => {}
        }
        result.map(Some).map_err(AuthError::status)
    }
}

/// Checks the caller against Cloudflare's rate limiter, which all isolates in a location share. Fails open:
/// the call is served if the limiter itself fails.
pub(crate) async fn check_location_limit(
    platform: &WorkerPlatform,
    caller: &Caller,
    settings: &Settings,
) -> Result<(), Status> {
    if settings.backend.limit_scale.is_enabled
        && let Some(account) = caller.account()
        && let Some(limiter) = environment::binding::<RateLimiter>(&platform.env, LOCATION_LIMITER)
    {
        match limiter.limit(account.ipv6_site_or_self().to_string()).await {
            Ok(outcome) if !outcome.success => return Err(rate_limited("location", LOCATION_DELAY_MS)),
            Err(error) if !WARNED_OF_LIMITER.replace(true) => {
                console_warn!("warning: {LOCATION_LIMITER} failed: {}", error_message(error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks that the deployment accepts requests from the client's address and from the page's origin.
pub(crate) fn check_access(head: &CallMetadata, settings: &Settings) -> Result<(), Status> {
    let has_app_login = head.app_login().is_some();
    let request = AccessRequest::new(
        &head.url(),
        head.address(),
        |name| head.header(name),
        has_app_login,
    );
    environment::warn_if_exposed(settings.decide_remote_access(&request));
    settings.check_access(&request)
}

/// Returns a guest caller, identified only by IP address, for a request whose credential is absent or not yet
/// checked.
pub(crate) fn guest_caller(head: &CallMetadata) -> Caller {
    caller_from_ip_address(head).into_guest()
}

fn caller_from_ip_address(head: &CallMetadata) -> Caller {
    Caller::anonymous(caller_id_from_ip_address(head.address()))
}

fn agent_proof(head: &CallMetadata) -> Option<String> {
    head.header(AGENT_HEADER)
        .or_else(|| bearer::proof_from_subprotocols(&head.header(SUBPROTOCOL_HEADER)?).map(str::to_owned))
}

/// Returns the caller id for an IP address. All requests without an address share one id.
fn caller_id_from_ip_address(address: Option<IpAddr>) -> CallerId {
    CallerId::address(address.unwrap_or(Ipv4Addr::UNSPECIFIED.into()))
}

/// Returns the caller of a request that passed authentication with `credential`.
fn caller_from_credential(address: Option<IpAddr>, credential: Credential) -> Caller {
    let address = caller_id_from_ip_address(address);
    match credential {
        Credential::ApiKey(name) if name == OPERATOR => Caller::operator(),
        Credential::ApiKey(name) => Caller::with_account(CallerId::api_key(&name), Some(address)),
        Credential::Token(claims) => Caller::with_token(claims.0, address),
    }
}
