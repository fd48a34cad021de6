//! Opens the streaming RPCs: Subscribe, SubscribeStatic and the health Watch.

mod caller_checks;

use std::rc::Rc;

use bytes::Bytes;
use conclave_envelope::request::SubscribeStaticPlan;
use conclave_grpc_web::Status;
use conclave_proto::grpc::health::v1::{
    HealthCheckRequest, HealthCheckResponse, health_check_response::ServingStatus,
};
use futures_util::stream::{self, StreamExt as _};
use prost::Message as _;

use super::{Backend, CallContext, decode, health, query::invalid_request};
use crate::{
    messages::routing::ShardRouting,
    platform::Platform,
    worker::stream::{RequestSender, StreamRateLimitCharges, StreamSession, open_bidirectional, open_static},
};

/// Time between the health checks of a Watch, in milliseconds.
const WATCH_INTERVAL_MS: u32 = 30_000;

impl<P: Platform> Backend<P> {
    pub(super) async fn subscribe_static(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<StreamSession<P>, Status> {
        let plan = SubscribeStaticPlan::decode(message, &self.configuration.limits)
            .map_err(|error| invalid_request(&error))?;
        let charges = StreamRateLimitCharges::open(self.caller_meter(&context.caller), &plan.positions)?;
        let session = open_static(
            &self.platform,
            &self.configuration,
            &self.routing,
            self.new_session_memory(context),
            plan,
            charges,
            context.deadline_ms,
        )
        .await?;
        *self.router_instance.borrow_mut() = session.router_instance().map(str::to_owned);
        self.recheck_access(&session, &context.caller);
        Ok(session)
    }

    /// Opens a Subscribe stream. No shard is connected yet, so the Sequencer supplies the Router instance and
    /// confirms the shard count.
    pub(super) async fn subscribe(
        &self,
        context: &CallContext,
    ) -> Result<(StreamSession<P>, RequestSender<P>), Status> {
        let charges = StreamRateLimitCharges::open(self.caller_meter(&context.caller), &[])?;
        self.call_sequencer("instance", context).await?;
        let router_instance = self.router_instance.borrow().clone();
        let (session, requests) = open_bidirectional(
            &self.platform,
            &self.configuration,
            &ShardRouting::initial(self.shard_count()),
            self.new_session_memory(context),
            router_instance,
            charges,
            context.deadline_ms,
        )?;
        self.recheck_access(&session, &context.caller);
        Ok((session, requests))
    }

    /// Handles the health Watch RPC, which streams the current status and then every change. For an unknown
    /// service, it sends SERVICE_UNKNOWN and keeps the stream open.
    pub(super) fn watch_health(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<StreamSession<P>, Status> {
        let HealthCheckRequest { service } = decode(message)?;
        let router_instance = self.router_instance.borrow().clone();
        let mut slot = self.acquire_health_watch_slot(context)?;
        let platform = self.platform.clone();
        // This stream yields nothing. It only renews the slot's lease for as long as the Watch is open.
        let renewals = stream::once(async move {
            loop {
                platform.delay(WATCH_INTERVAL_MS).await;
                slot.resize(1);
            }
        });
        if !health::is_known_service(&service) {
            let unknown = HealthCheckResponse {
                status: ServingStatus::ServiceUnknown.into(),
            };
            let frames = stream::iter([Ok(unknown.encode_to_vec())]).chain(stream::pending());
            return Ok(StreamSession::from_frames(
                Box::pin(stream::select(frames, renewals)),
                router_instance,
            ));
        }
        let watcher = Self::with_isolate_state(
            self.platform.clone(),
            self.configuration.clone(),
            Rc::clone(&self.isolate),
        );
        let call = CallContext {
            deadline_ms: context.deadline_ms,
            ..CallContext::operator()
        };
        let frames = stream::unfold((watcher, call, None), |(watcher, call, reported)| async move {
            loop {
                let health = watcher.health(&call).await;
                if reported != Some(health) {
                    return Some((Ok(health.encode_to_vec()), (watcher, call, Some(health))));
                }
                watcher.platform.delay(WATCH_INTERVAL_MS).await;
            }
        });
        Ok(StreamSession::from_frames(
            Box::pin(stream::select(frames, renewals)),
            router_instance,
        ))
    }
}
