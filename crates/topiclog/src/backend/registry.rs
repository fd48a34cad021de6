//! Builds the requests for the Registry object.

use bytes::Bytes;
use conclave_limits::Caller;
use conclave_proto::{
    Rpc as _,
    conclave::{
        internal::v1::{RegisterCall, register_call::Claim},
        registry::v1::registry_service::Register,
    },
};
use prost::Message as _;

/// Adds the caller to a registration. Other requests stay unchanged.
pub(super) fn request(path: &str, request: Bytes, caller: &Caller) -> Vec<u8> {
    if path != Register::PATH {
        return request.into();
    }
    let call = RegisterCall {
        request,
        // Never the agent: each new agent would bring a new allowance.
        caller: caller
            .account
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default(),
        claims: caller
            .claims
            .iter()
            .cloned()
            .map(|(name, value)| Claim { name, value })
            .collect(),
    };
    call.encode_to_vec()
}
