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
        caller: charged(caller),
        claims: caller
            .claims()
            .iter()
            .cloned()
            .map(|(name, value)| Claim { name, value })
            .collect(),
    };
    call.encode_to_vec()
}

/// The key of the registration rate. Never the agent: each new agent would bring a new allowance.
fn charged(caller: &Caller) -> String {
    caller
        .account()
        .map(|account| account.whole_site().to_string())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registrations_count_by_subject_or_by_site() {
        for (account, address, expected) in [
            ("ip:2001:db8:1:2::3", "ip:2001:db8:1:2::3", "ip:2001:db8:1::/48"),
            ("api_key:app", "ip:192.0.2.1", "api_key:app@192.0.2.1"),
            ("jwt:app#alice", "ip:192.0.2.1", "jwt:app#alice"),
        ] {
            let caller = Caller::with_account(account.parse().expect("a caller"), address.parse().ok());
            assert_eq!(charged(&caller), expected);
        }
    }
}
