//! Builds the requests for the Registry object, and answers GetSigner from a cache.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::Caller;
use conclave_proto::{
    Rpc as _,
    conclave::{
        internal::v1::{RegisterCall, register_call::Claim},
        registry::v1::registry_service::{GetSigner, Register},
    },
};
use prost::Message as _;

use super::{Backend, CallContext};
use crate::platform::{ObjectName, Platform};

impl<P: Platform> Backend<P> {
    pub(super) async fn get_signer(&self, request: Bytes, context: &CallContext) -> Result<Vec<u8>, Status> {
        // A valid request is empty. The Registry judges all others.
        let is_plain = request.is_empty();
        let cached = self.callers().borrow().signer.get(self.platform.now_ns());
        let miss = match cached {
            Ok(response) if is_plain => return Ok(response.into()),
            cached => cached.err().filter(|_| is_plain),
        };
        let response = self
            .call(ObjectName::Registry, GetSigner::PATH, request.into(), context)
            .await?;
        if let Some(miss) = miss {
            self.callers().borrow_mut().signer.keep(&miss, response.clone());
        }
        Ok(response.into())
    }
}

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
        ..RegisterCall::default()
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
