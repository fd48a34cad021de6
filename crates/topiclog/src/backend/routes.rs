//! The table that maps request paths to RPCs.

use conclave_grpc_web::Status;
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
    Registry,
    RetireDevice,
    Timestamp,
}

struct Served {
    path: &'static str,
    kind: RpcKind,
    route: Route,
}

const fn served<R: Rpc>(route: Route) -> Served {
    Served {
        path: R::PATH,
        kind: R::KIND,
        route,
    }
}

const SERVED: [Served; 28] = [
    served::<publish_service::Publish>(Route::Publish),
    served::<query_service::Query>(Route::Query),
    served::<query_service::QueryNewest>(Route::QueryNewest),
    served::<identity_service::GetInboxIds>(Route::GetInboxIds),
    served::<subscription_service::Subscribe>(Route::Subscribe),
    served::<subscription_service::SubscribeStatic>(Route::SubscribeStatic),
    served::<configuration_service::GetConfiguration>(Route::GetConfiguration),
    served::<identity_service::VerifySmartContractWalletSignatures>(Route::VerifyWalletSignatures),
    served::<notification_service::Register>(Route::Push(PushRpc::Register)),
    served::<notification_service::Unregister>(Route::Push(PushRpc::Unregister)),
    served::<notification_service::UpdateSubscriptions>(Route::Push(PushRpc::UpdateSubscriptions)),
    served::<web_push_service::GetKey>(Route::Push(PushRpc::GetKey)),
    served::<web_push_service::Register>(Route::Push(PushRpc::RegisterWeb)),
    served::<attachment_service::CreateUpload>(Route::CreateUpload),
    served::<health::Check>(Route::HealthCheck),
    served::<health::List>(Route::HealthList),
    served::<health::Watch>(Route::HealthWatch),
    served::<router_service::GetInstance>(Route::GetInstance),
    served::<operator_service::GetStatus>(Route::GetStatus),
    served::<registry_service::GetSigner>(Route::GetSigner),
    served::<registry_service::Register>(Route::Registry),
    served::<registry_service::Lookup>(Route::Registry),
    served::<registry_service::List>(Route::Registry),
    served::<registry_service::Timestamp>(Route::Timestamp),
    served::<registry_service::GetCaller>(Route::GetCaller),
    served::<registry_service::LookupUser>(Route::Registry),
    served::<registry_service::ReportOpened>(Route::Registry),
    served::<registry_service::RetireDevice>(Route::RetireDevice),
];

fn entry(path: &str) -> Option<&'static Served> {
    SERVED.iter().find(|served| served.path == path)
}

pub(super) fn find(path: &str) -> Option<Route> {
    entry(path).map(|served| served.route)
}

/// Returns the table's static copy of `path`, if it is served.
pub(super) fn served_path(path: &str) -> Option<&'static str> {
    entry(path).map(|served| served.path)
}

pub(super) fn kind(path: &str) -> Option<RpcKind> {
    entry(path).map(|served| served.kind)
}

/// Returns the maximum request size, in bytes, for an RPC whose requests are always short. Returns `None` for
/// the contract's other RPCs, which must accept up to `max_request_bytes` (API-282).
pub(super) fn short_request_bytes(path: &str) -> Option<u64> {
    match find(path)? {
        Route::HealthCheck | Route::HealthList | Route::HealthWatch => Some(64),
        Route::GetConfiguration | Route::GetInstance | Route::GetStatus | Route::GetCaller => Some(1_024),
        Route::GetSigner | Route::Registry | Route::RetireDevice | Route::Timestamp => Some(4_096),
        Route::Push(PushRpc::GetKey) => Some(1_024),
        Route::Push(PushRpc::RegisterWeb) => Some(32_768),
        _ => None,
    }
}

/// Returns the UNIMPLEMENTED status for `path`. Its message distinguishes an unknown path from a known RPC
/// invoked as the wrong kind of call.
pub(super) fn not_served(path: &str) -> Status {
    if find(path).is_some() {
        return Status::unimplemented(format!("wrong call type (unary or streaming) for {path}"));
    }
    Status::unimplemented(format!("unknown RPC {path}"))
}
