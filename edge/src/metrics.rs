//! Serves this process's counters and the deployment's state in the Prometheus text format.
//!
//! The path exists only if the metrics token or the operator's token is set, and requires one of them. Other
//! credentials are not accepted.

use std::cell::RefCell;

use bytes::Bytes;
use conclave_operations::configuration::{Privilege, Settings};
use conclave_operations::telemetry::{Gauges, exposition};
use conclave_proto::{
    Rpc,
    conclave::operator::v1::operator_service::GetStatus,
    grpc::health::v1::{health::Check, health_check_response::ServingStatus},
};
use conclave_topiclog::{Backend, CallContext, SERVER_VERSION, messages::storage_report::ShardStorageReport};
use prost::Message as _;
use worker::{Request, web_sys::Response};

use crate::{
    authentication, operator_commands, platform::WorkerPlatform, request_recorder, response::plain_response,
    time,
};

pub(crate) const PATH: &str = "/metrics";

/// The deadline of each call that reads the deployment's state.
const STATE_DEADLINE_MS: u32 = 5_000;

/// How long the reports from the shards and the Dispatcher are cached, in milliseconds. Reading them wakes
/// every shard, which costs money.
const REPORTS_LIFETIME_MS: u64 = 5 * 60 * 1_000;

thread_local! {
    static REPORTS: RefCell<ShardAndPushStats> = RefCell::default();
}

/// The most recent shard sizes and push counts, as reported by the shards and the Dispatcher.
#[derive(Clone, Default)]
struct ShardAndPushStats {
    read_ms: u64,
    shards: Vec<Option<ShardStorageReport>>,
    push: Vec<(String, u64)>,
}

/// Handles a request for the metrics.
pub(crate) async fn handle(request: &Request, platform: &WorkerPlatform) -> Response {
    let settings = match operator_commands::authorize(request, Privilege::Metrics, "GET", platform) {
        Ok(settings) => settings,
        Err(rejection) => return rejection,
    };
    let gauges = read_gauges(platform, &settings).await;
    let limits = platform.backend(&settings.backend).limit_counters();
    let text = exposition::format_metrics(&request_recorder::counters(), &gauges)
        + &exposition::format_rate_limits(&limits);
    let headers = [
        ("content-type", exposition::CONTENT_TYPE),
        ("cache-control", "no-store"),
    ];
    plain_response(200, &headers, text.as_bytes())
}

async fn read_gauges(platform: &WorkerPlatform, settings: &Settings) -> Gauges {
    let backend = platform.backend(&settings.backend);
    let health = call_empty_rpc::<Check>(&backend).await;
    let status = call_empty_rpc::<GetStatus>(&backend).await;
    let ShardAndPushStats { shards, push, .. } = cached_stats(&backend).await;
    Gauges {
        version: SERVER_VERSION,
        shards,
        push,
        shard_capacity_bytes: backend.shard_capacity_bytes(),
        archive_capacity_bytes: settings.backend.archive.capacity_bytes(),
        activity: backend.activity_counts(),
        is_ready: health.is_some_and(|health| health.status() == ServingStatus::Serving),
        key_count: settings.credentials.as_ref().map_or(0, authentication::key_count),
        counting_since_seconds: request_recorder::counting_since_seconds(),
        last_sequence_id: status.as_ref().map(|status| status.last_allocated_sequence_id),
        closed_boundary: status.and_then(|status| status.closed_allocation_boundary),
    }
}

async fn cached_stats(backend: &Backend<WorkerPlatform>) -> ShardAndPushStats {
    let now_ms = time::now_ms();
    if REPORTS.with_borrow(|reports| now_ms.abs_diff(reports.read_ms) >= REPORTS_LIFETIME_MS) {
        REPORTS.set(ShardAndPushStats {
            read_ms: now_ms,
            shards: backend.shard_sizes().await,
            push: backend.push_counts().await,
        });
    }
    REPORTS.with_borrow(ShardAndPushStats::clone)
}

/// Calls an RPC with an empty request. Returns `None` if it fails.
async fn call_empty_rpc<R: Rpc>(backend: &Backend<WorkerPlatform>) -> Option<R::Response> {
    let context = CallContext {
        deadline_ms: Some(STATE_DEADLINE_MS),
        ..CallContext::operator()
    };
    let reply = backend.handle_unary(R::PATH, Bytes::new(), 0, &context).await;
    R::Response::decode(reply.result.ok()?.into_bytes()).ok()
}
