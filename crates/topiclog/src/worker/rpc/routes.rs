//! The table that maps request paths to RPCs.

use conclave_grpc_web::Status;
use conclave_limits::RateLimitCategory;
use conclave_proto::{
    Rpc, RpcKind,
    conclave::{
        operator::v1::operator_service, push::v1::web_push_service, registry::v1::registry_service,
        router::v1::router_service,
    },
    grpc::health::v1::health,
    xmtp::backend::v1::{
        attachment_service, configuration_service, identity_service, notification_service, publish_service,
        query_service, subscription_service,
    },
};

use super::push::PushRpc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Publish,
    Query,
    QueryNewest,
    GetInboxIds,
    Subscribe,
    SubscribeStatic,
    GetConfiguration,
    VerifyWalletSignatures,
    Push(PushRpc),
    CreateUpload,
    HealthCheck,
    HealthList,
    HealthWatch,
    GetInstance,
    GetStatus,
    GetSigner,
    GetCaller,
    GetSealingKey,
    Registry,
    RetireDevice,
    /// A request for a signed timestamp, and the rate limit that it is charged to.
    Timestamp(RateLimitCategory),
}

struct RouteEntry {
    path: &'static str,
    kind: RpcKind,
    route: Route,
}

const fn route_entry<R: Rpc>(route: Route) -> RouteEntry {
    RouteEntry {
        path: R::PATH,
        kind: R::KIND,
        route,
    }
}

const ROUTES: [RouteEntry; 30] = [
    route_entry::<publish_service::Publish>(Route::Publish),
    route_entry::<query_service::Query>(Route::Query),
    route_entry::<query_service::QueryNewest>(Route::QueryNewest),
    route_entry::<identity_service::GetInboxIds>(Route::GetInboxIds),
    route_entry::<subscription_service::Subscribe>(Route::Subscribe),
    route_entry::<subscription_service::SubscribeStatic>(Route::SubscribeStatic),
    route_entry::<configuration_service::GetConfiguration>(Route::GetConfiguration),
    route_entry::<identity_service::VerifySmartContractWalletSignatures>(Route::VerifyWalletSignatures),
    route_entry::<notification_service::Register>(Route::Push(PushRpc::Register)),
    route_entry::<notification_service::Unregister>(Route::Push(PushRpc::Unregister)),
    route_entry::<notification_service::UpdateSubscriptions>(Route::Push(PushRpc::UpdateSubscriptions)),
    route_entry::<web_push_service::GetKey>(Route::Push(PushRpc::GetKey)),
    route_entry::<web_push_service::Register>(Route::Push(PushRpc::RegisterWeb)),
    route_entry::<attachment_service::CreateUpload>(Route::CreateUpload),
    route_entry::<health::Check>(Route::HealthCheck),
    route_entry::<health::List>(Route::HealthList),
    route_entry::<health::Watch>(Route::HealthWatch),
    route_entry::<router_service::GetInstance>(Route::GetInstance),
    route_entry::<operator_service::GetStatus>(Route::GetStatus),
    route_entry::<registry_service::GetSigner>(Route::GetSigner),
    route_entry::<registry_service::Register>(Route::Registry),
    route_entry::<registry_service::Lookup>(Route::Registry),
    route_entry::<registry_service::List>(Route::Registry),
    route_entry::<registry_service::Timestamp>(Route::Timestamp(RateLimitCategory::Timestamp)),
    route_entry::<registry_service::Checkpoint>(Route::Timestamp(RateLimitCategory::Checkpoint)),
    route_entry::<registry_service::GetCaller>(Route::GetCaller),
    route_entry::<registry_service::GetSealingKey>(Route::GetSealingKey),
    route_entry::<registry_service::LookupUser>(Route::Registry),
    route_entry::<registry_service::ReportOpened>(Route::Registry),
    route_entry::<registry_service::RetireDevice>(Route::RetireDevice),
];

fn find_entry(path: &str) -> Option<&'static RouteEntry> {
    ROUTES.iter().find(|served| served.path == path)
}

pub(super) fn find(path: &str) -> Option<Route> {
    find_entry(path).map(|served| served.route)
}

/// Returns the table's static copy of `path`, if it is served.
pub(super) fn known_rpc_path(path: &str) -> Option<&'static str> {
    find_entry(path).map(|served| served.path)
}

pub(super) fn kind(path: &str) -> Option<RpcKind> {
    find_entry(path).map(|served| served.kind)
}

/// Returns the maximum request size, in bytes, for an RPC whose requests are always short. Returns `None` for
/// the contract's other RPCs, which must accept up to `max_request_bytes` (API-282).
pub(super) fn request_bytes_limit(path: &str) -> Option<u64> {
    match find(path)? {
        Route::HealthCheck | Route::HealthList | Route::HealthWatch => Some(64),
        Route::GetConfiguration
        | Route::GetInstance
        | Route::GetStatus
        | Route::GetCaller
        | Route::GetSealingKey => Some(1_024),
        Route::GetSigner | Route::Registry | Route::RetireDevice | Route::Timestamp(_) => Some(4_096),
        Route::Push(PushRpc::GetKey) => Some(1_024),
        Route::Push(PushRpc::RegisterWeb) => Some(32_768),
        _ => None,
    }
}

/// Returns the UNIMPLEMENTED status for `path`. Its message distinguishes an unknown path from a known RPC
/// invoked as the wrong kind of call.
pub(super) fn unimplemented_error(path: &str) -> Status {
    if find(path).is_some() {
        return Status::unimplemented(format!("wrong call type (unary or streaming) for {path}"));
    }
    Status::unimplemented(format!("unknown RPC {path}"))
}
