//! The RPCs of `NotificationService` and `WebPushService`. Each request is validated and charged, then
//! forwarded to the Dispatcher.

use bytes::Bytes;
use conclave_envelope::Topic;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{Caller, RateLimitCategory};
use conclave_push::{
    internal_messages::{ChargedCaller, RecipientAuth, RecipientRegistration, SubscriptionUpdate},
    request::{self, ParsedRequest},
    target::PushTarget,
};
use prost::Message;

use super::{Backend, CallContext};
use crate::{
    configuration::resource_budgets::candidate_payers,
    platform::{ObjectName, Platform},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PushRpc {
    GetKey,
    Register,
    RegisterWeb,
    Unregister,
    UpdateSubscriptions,
}

impl<P: Platform> Backend<P> {
    pub(super) async fn handle_push_rpc(
        &self,
        rpc: PushRpc,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let settings = &self.configuration.push;
        match rpc {
            PushRpc::GetKey => {
                request::validate_get_key(message, settings)?;
                self.call_dispatcher("key", &(), context).await
            }
            PushRpc::Register => {
                self.register_recipient(request::parse_register(message, settings)?, context)
                    .await
            }
            PushRpc::RegisterWeb => {
                self.register_recipient(request::parse_register_web(message, settings)?, context)
                    .await
            }
            PushRpc::Unregister => {
                self.call_dispatcher("unregister", &request::parse_unregister(message)?, context)
                    .await
            }
            PushRpc::UpdateSubscriptions => self.update_subscriptions(message, context).await,
        }
    }

    async fn register_recipient(
        &self,
        parsed: ParsedRequest<PushTarget>,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        self.caller_meter(&context.caller)
            .spend(RateLimitCategory::Push, 1)?;
        let ParsedRequest { owner, content } = parsed;
        match content {
            Ok(target) => {
                let call = RecipientRegistration {
                    target: Some(target),
                    owner,
                    payer: self.push_payer(&context.caller),
                    agent: proven_agent(&context.caller),
                };
                self.call_dispatcher("register", &call, context).await
            }
            Err(rejection) => match self.check_recipient_owner(&owner, context).await {
                Err(failure) if failure.code != Code::NotFound => Err(failure),
                _ => Err(rejection),
            },
        }
    }

    async fn update_subscriptions(&self, message: Bytes, context: &CallContext) -> Result<Vec<u8>, Status> {
        let request = request::decode_update(message)?;
        let meter = self.caller_meter(&context.caller);
        // Charge at least one unit, because even an update that adds nothing renews its recipient, which
        // costs a write.
        meter.spend(RateLimitCategory::Push, request.adds.len().max(1))?;
        let added = Vec::from_iter(
            request
                .adds
                .iter()
                .filter_map(|add| Topic::parse(&add.topic).ok()),
        );
        let ParsedRequest { owner, content } =
            request::validate_update(request, self.configuration.limits.editions)?;
        // A push reveals when an envelope arrives, so the subscriber must be allowed to read the topic.
        match content.and_then(|changes| meter.check_may_read(&added).map(|()| changes)) {
            Ok(changes) => {
                let payer = self.push_payer(&context.caller);
                let call = SubscriptionUpdate {
                    changes,
                    owner,
                    payer,
                    agent: proven_agent(&context.caller),
                };
                self.call_dispatcher("update", &call, context).await
            }
            Err(rejection) => self
                .check_recipient_owner(&owner, context)
                .await
                .and(Err(rejection)),
        }
    }

    /// Checks that the push recipient exists and that its secret is correct. These two errors take precedence
    /// over any other problem with a request (PUSH-253).
    async fn check_recipient_owner(
        &self,
        owner: &RecipientAuth,
        context: &CallContext,
    ) -> Result<(), Status> {
        self.call_dispatcher("check", owner, context).await.map(drop)
    }

    /// Returns the account to charge for push subscriptions, which is the same one that pays for the caller's
    /// stored envelopes.
    fn push_payer(&self, caller: &Caller) -> ChargedCaller {
        let payer = self.configuration.budgets.payer(candidate_payers(caller));
        ChargedCaller {
            is_exempt: payer.is_none(),
            account: payer
                .or_else(|| caller.account().cloned())
                .map_or_else(String::new, |payer| payer.to_string()),
        }
    }

    async fn call_dispatcher(
        &self,
        method: &str,
        call: &impl Message,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        self.call(ObjectName::Dispatcher, method, call.encode_to_vec(), context)
            .await
            .map(Vec::from)
    }
}

/// Returns the id of the agent that `caller` has proved to be, or no bytes if it sent no proof.
fn proven_agent(caller: &Caller) -> Bytes {
    caller
        .agent()
        .map_or_else(Bytes::new, |agent| Bytes::copy_from_slice(agent.as_bytes()))
}
