//! Builds requests for the Registry object. Also handles GetCaller locally, and serves GetSigner from a
//! cache.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{Caller, CallerId, LoginStatus, RateLimitCategory};
use conclave_proto::{
    Rpc as _,
    conclave::{
        internal::v1::{
            RegisterCall, UserCall,
            register_call::{Claim, Standing},
        },
        registry::v1::{
            GetCallerRequest, GetCallerResponse, RetireDeviceResponse,
            registry_service::{GetSealingKey, GetSigner, LookupUser, Register, ReportOpened, RetireDevice},
        },
    },
};
use prost::Message as _;

use super::{Backend, CallContext, decode_message};
use crate::platform::{ObjectName, Platform};

impl<P: Platform> Backend<P> {
    pub(super) async fn call_registry(
        &self,
        path: &str,
        request: Bytes,
        context: &CallContext,
    ) -> Result<Bytes, Status> {
        let request = wrap_with_caller(path, request, &context.caller);
        self.call(ObjectName::Registry, path, request, context).await
    }

    /// Retires a device. This process rejects the device immediately, and other processes do so after their
    /// next access list refresh.
    pub(super) async fn retire_device(
        &self,
        request: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let response = self.call_registry(RetireDevice::PATH, request, context).await?;
        if decode_message::<RetireDeviceResponse>(response.clone())?.changed {
            self.refresh_access_list().await;
        }
        Ok(response.into())
    }

    /// Fetches the calling user's sealing key. The call has its own rate limit, because a suspension does not
    /// stop it from reaching the Registry.
    pub(super) async fn get_sealing_key(
        &self,
        request: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        self.caller_meter(&context.caller)
            .spend(RateLimitCategory::SealingKey, 1)?;
        Ok(self
            .call_registry(GetSealingKey::PATH, request, context)
            .await?
            .into())
    }

    pub(super) async fn get_signer(&self, request: Bytes, context: &CallContext) -> Result<Vec<u8>, Status> {
        // A valid request is empty. Anything else bypasses the cache, so that the Registry decides how to
        // respond.
        let is_plain = request.is_empty();
        let cached = self.caller_state().borrow().signer.get(self.platform.now_ns());
        let miss = match cached {
            Ok(response) if is_plain => return Ok(response.into()),
            cached => cached.err().filter(|_| is_plain),
        };
        let response = self
            .call(ObjectName::Registry, GetSigner::PATH, request.into(), context)
            .await?;
        if let Some(miss) = miss {
            self.caller_state()
                .borrow_mut()
                .signer
                .insert(&miss, response.clone());
        }
        Ok(response.into())
    }
}

/// Handles GetCaller without calling the Registry.
pub(super) fn get_caller(request: Bytes, caller: &Caller) -> Result<Vec<u8>, Status> {
    let GetCallerRequest {} = GetCallerRequest::decode(request)
        .map_err(|error| Status::invalid_argument(format!("failed to decode the request: {error}")))?;
    let response = GetCallerResponse {
        user_id: caller.login().user().map(ToString::to_string),
        has_users: *caller.login() != LoginStatus::NotOffered,
    };
    Ok(response.encode_to_vec())
}

/// Wraps a Registry request with the caller's identity if the response depends on it. Other requests are
/// returned unchanged.
fn wrap_with_caller(path: &str, request: Bytes, caller: &Caller) -> Vec<u8> {
    match path {
        Register::PATH => build_register_call(request, caller).encode_to_vec(),
        GetSealingKey::PATH | LookupUser::PATH | ReportOpened::PATH | RetireDevice::PATH => UserCall {
            request,
            user_id: caller.login().user().map(ToString::to_string),
            agent_id: caller.agent().map(|agent| agent.to_string()),
            agent_card: caller.card().map(|card| card.to_canonical_bytes().into()),
        }
        .encode_to_vec(),
        _ => request.into(),
    }
}

fn build_register_call(request: Bytes, caller: &Caller) -> RegisterCall {
    let standing = match caller.login() {
        LoginStatus::User(user) => Some(Standing::UserId(user.to_string())),
        LoginStatus::Program(name) => Some(Standing::ProgramName(name.to_string())),
        LoginStatus::NotOffered | LoginStatus::Absent => caller
            .account()
            .and_then(CallerId::api_key_id)
            .map(|key| Standing::ApiKey(key.to_string())),
    };
    RegisterCall {
        request,
        caller: rate_limit_key(caller),
        claims: caller
            .claims()
            .iter()
            .cloned()
            .map(|(name, value)| Claim { name, value })
            .collect(),
        has_users: *caller.login() != LoginStatus::NotOffered,
        standing,
    }
}

/// Returns the key under which the caller's registrations are rate-limited. This is the account and never the
/// agent, because each new agent would get a fresh allowance.
fn rate_limit_key(caller: &Caller) -> String {
    caller
        .account()
        .map(|account| account.ipv6_site_or_self().to_string())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_registration_rate_limit_is_keyed_by_jwt_subject_or_by_network() {
        for (account, address, expected) in [
            ("ip:2001:db8:1:2::3", "ip:2001:db8:1:2::3", "ip:2001:db8:1::/48"),
            ("api_key:app", "ip:192.0.2.1", "api_key:app@192.0.2.1"),
            ("jwt:app#alice", "ip:192.0.2.1", "jwt:app#alice"),
        ] {
            let caller = Caller::with_account(account.parse().expect("a caller"), address.parse().ok());
            assert_eq!(rate_limit_key(&caller), expected);
        }
    }
}
