//! Finds out who sent a request.

use std::net::Ipv4Addr;

use conclave_credentials::Caller as Credential;
use conclave_limits::{Caller, CallerId};
use worker::Request;

use crate::bindings::header;

/// The caller of a request that passed authentication with `credential`, or needed none.
pub(crate) fn identify(request: &Request, credential: Option<Credential>) -> Caller {
    // Cloudflare and the gateway overwrite this header. Requests that came another way count as one caller.
    let address = header(request, "cf-connecting-ip").and_then(|address| address.parse().ok());
    let address = CallerId::address(address.unwrap_or(Ipv4Addr::UNSPECIFIED.into()));
    let mut caller = Caller {
        account: Some(address.clone()),
        address: Some(address),
        ..Caller::default()
    };
    match credential {
        Some(Credential::ApiKey(name)) => caller.account = Some(CallerId::api_key(&name)),
        Some(Credential::Token(claims)) => caller.claims = claims.0,
        None => {}
    }
    if let Some(subject) = caller.claim("sub").filter(|subject| !subject.is_empty()) {
        caller.account = Some(CallerId::jwt(caller.claim("iss").unwrap_or_default(), subject));
    }
    caller
}
