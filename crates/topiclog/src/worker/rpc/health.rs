//! The gRPC health protocol. All services share one status (OPS-004).
//!
//! A deployment is healthy if its platform is ready and both the Sequencer and the Registry respond. A
//! response shows that the object's storage works, its schema is current, and its deployment record or key
//! matches the configuration.

use std::collections::HashMap;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::{
    Rpc as _,
    conclave::registry::v1::registry_service::GetSigner,
    grpc::health::v1::{
        HealthCheckRequest, HealthCheckResponse, HealthListResponse, health_check_response::ServingStatus,
    },
};
use futures_util::future::join;
use prost::Message as _;

use super::{Backend, CallContext, decode};
use crate::platform::{ObjectName, Platform};

/// The known services. The empty name means the whole deployment.
const SERVICES: [&str; 12] = [
    "",
    "xmtp.backend.v1.PublishService",
    "xmtp.backend.v1.QueryService",
    "xmtp.backend.v1.SubscriptionService",
    "xmtp.backend.v1.IdentityService",
    "xmtp.backend.v1.ConfigurationService",
    "xmtp.backend.v1.NotificationService",
    "xmtp.backend.v1.AttachmentService",
    "conclave.push.v1.WebPushService",
    "conclave.registry.v1.RegistryService",
    "conclave.router.v1.RouterService",
    "conclave.operator.v1.OperatorService",
];

/// Returns whether the health protocol reports on the service with this name.
pub(super) fn is_known_service(service: &str) -> bool {
    SERVICES.contains(&service)
}

/// The shortest timeout, in milliseconds, with which a failed health check counts as evidence that a Durable
/// Object is down.
const CONCLUSIVE_DEADLINE_MS: u32 = 500;

impl<P: Platform> Backend<P> {
    pub(super) async fn check_health(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let HealthCheckRequest { service } = decode(message)?;
        if !is_known_service(&service) {
            return Err(Status::not_found("unknown service"));
        }
        Ok(self.health(context).await.encode_to_vec())
    }

    pub(super) async fn list_health(&self, context: &CallContext) -> Result<Vec<u8>, Status> {
        let health = self.health(context).await;
        let statuses: HashMap<String, HealthCheckResponse> = SERVICES
            .iter()
            .map(|service| ((*service).to_owned(), health))
            .collect();
        Ok(HealthListResponse { statuses }.encode_to_vec())
    }

    async fn are_objects_responding(&self, context: &CallContext) -> bool {
        let callers = self.isolate.caller_state(&self.configuration);
        if !callers.borrow_mut().health.try_acquire(self.platform.now_ns()) {
            return !callers.borrow().health.has_failed;
        }
        let registry = self.call(ObjectName::Registry, GetSigner::PATH, Vec::new(), context);
        let (sequencer, registry) = join(self.call_sequencer("instance", context), registry).await;
        let is_responding = sequencer.is_ok() && registry.is_ok();
        // A caller's own short deadline must not make the deployment look down to others.
        if is_responding || context.deadline_ms.is_none_or(|ms| ms >= CONCLUSIVE_DEADLINE_MS) {
            callers.borrow_mut().health.has_failed = !is_responding;
        }
        is_responding
    }

    pub(super) async fn is_serving(&self, context: &CallContext) -> bool {
        self.platform.is_ready().await && self.are_objects_responding(context).await
    }

    pub(super) async fn health(&self, context: &CallContext) -> HealthCheckResponse {
        let status = if self.is_serving(context).await {
            ServingStatus::Serving
        } else {
            ServingStatus::NotServing
        };
        HealthCheckResponse {
            status: status.into(),
        }
    }
}
