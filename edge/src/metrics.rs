//! Serves this process's counters and the deployment's state as Prometheus text.
//!
//! The path exists only if the operator's token is set, and requires that token. Other credentials are not accepted.

use bytes::Bytes;
use conclave_credentials::bearer;
use conclave_operations::configuration::Settings;
use conclave_operations::telemetry::{Gauges, exposition};
use conclave_proto::{
    Rpc,
    conclave::operator::v1::operator_service::GetStatus,
    grpc::health::v1::{health::Check, health_check_response::ServingStatus},
};
use conclave_topiclog::{Backend, CallContext, SERVER_VERSION};
use prost::Message as _;
use worker::{Request, web_sys::Response};

use crate::{
    authentication, bindings::header, environment, platform::WorkerPlatform, recording, response::plain,
};

pub(crate) const PATH: &str = "/metrics";

/// The deadline of each call that reads the deployment's state.
const STATE_DEADLINE_MS: u32 = 5_000;

/// Answers a request for the metrics.
pub(crate) async fn answer(request: &Request, platform: &WorkerPlatform) -> Response {
    let Ok(settings) = environment::settings(&platform.env) else {
        return plain(503, &[], &[]);
    };
    let Some(operator) = &settings.operations.token else {
        return plain(404, &[], &[]);
    };
    let credential = header(request, "authorization");
    let token = bearer::from_header(credential.as_deref());
    if token.ok().and_then(|token| operator.name_of(token)).is_none() {
        return plain(401, &[("www-authenticate", "Bearer")], &[]);
    }
    if request.inner().method() != "GET" {
        return plain(405, &[("allow", "GET")], &[]);
    }
    let gauges = gauges(platform, &settings).await;
    let limits = platform.backend(&settings.backend).limit_counters();
    let text = exposition::exposition(&recording::counters(), &gauges) + &exposition::rate_limits(&limits);
    let headers = [
        ("content-type", exposition::CONTENT_TYPE),
        ("cache-control", "no-store"),
    ];
    plain(200, &headers, text.as_bytes())
}

async fn gauges(platform: &WorkerPlatform, settings: &Settings) -> Gauges {
    let backend = platform.backend(&settings.backend);
    let health = ask::<Check>(&backend).await;
    let status = ask::<GetStatus>(&backend).await;
    Gauges {
        version: SERVER_VERSION,
        is_ready: health.is_some_and(|health| health.status() == ServingStatus::Serving),
        key_count: settings.credentials.as_ref().map_or(0, authentication::key_count),
        counting_since_seconds: recording::counting_since_seconds(),
        last_sequence_id: status.as_ref().map(|status| status.last_allocated_sequence_id),
        closed_boundary: status.and_then(|status| status.closed_allocation_boundary),
    }
}

/// Calls an RPC with an empty request. Returns `None` if it fails.
async fn ask<R: Rpc>(backend: &Backend<WorkerPlatform>) -> Option<R::Response> {
    let context = CallContext {
        deadline_ms: Some(STATE_DEADLINE_MS),
        ..CallContext::default()
    };
    let reply = backend.unary(R::PATH, Bytes::new(), 0, &context).await;
    R::Response::decode(reply.result.ok()?.into_bytes()).ok()
}
