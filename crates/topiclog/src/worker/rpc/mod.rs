//! The stateless part of the backend, which validates a request, calls the Durable Objects and responds.
//! Start at `Backend::handle_unary`.
//!
//! - `admission`: checks and charges each request's caller; `publish_cost` and `charge_by_size` add the
//!   request's other costs;
//! - [`publish`]: Publish, whose [`validation`] reads stored state through [`identity_logs`] and
//!   [`shard_lookups`];
//! - `invitations`: limits an invitation's size, and identifies its user for push notifications;
//! - [`query`]: Query and QueryNewest; `memory_bounded_read` acquires their memory;
//! - [`inboxes`]: the GetInboxIds RPC; `identity_storage_keys`: the storage keys for handles and identifiers;
//! - `wallet_signatures`: VerifySmartContractWalletSignatures;
//! - `files`: CreateUpload, and file uploads and downloads;
//! - [`registry`]: attaches the caller to requests for the Registry, and caches GetSigner;
//! - `push`: the RPCs for push notifications;
//! - `operator_commands`: the operator's commands; `restore` and `reshard` are the two that change the
//!   shards, and `erasure` erases a user's data;
//! - [`health`]: the health checking protocol;
//! - `quotas`: limits each caller's use of memory and chain nodes; `request_body` accounts for a request body
//!   as it arrives;
//! - [`streams`]: opens streams;
//! - `rerouting`: retries an RPC that assumed the wrong shard count;
//! - [`routes`]: maps paths to RPCs.

mod admission;
mod charge_by_size;
mod erasure;
mod files;
mod health;
mod identity_logs;
mod identity_storage_keys;
mod inboxes;
mod invitations;
mod memory_bounded_read;
mod operator_commands;
mod publish;
mod publish_cost;
mod push;
mod query;
mod quotas;
mod registry;
mod request_body;
mod rerouting;
mod reshard;
mod restore;
mod routes;
mod shard_lookups;
mod streams;
mod validation;
mod wallet_signatures;

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::Caller;
use conclave_proto::RpcKind;
use futures_util::{FutureExt as _, TryFutureExt as _};
use prost::Message;

use crate::{
    Configuration,
    messages::{
        call_result::{self, decode_message},
        routing::ShardRouting,
        shard_count_redirect,
    },
    platform::{CallResult, EncodedBody as _, ObjectName, Platform},
    worker::{
        isolate::IsolateState,
        stream::{RequestSender, ShardLinks, StreamSession},
    },
};
pub use files::{Download, UploadRequestHead};
use routes::Route;

/// Request metadata from the headers of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallContext {
    /// The caller's timeout, in milliseconds from now (`grpc-timeout`).
    pub deadline_ms: Option<u32>,
    /// The value of the `conclave-expected-router-instance` header. Only Publish uses it.
    pub expected_router_instance: Option<String>,
    /// The sender of the request.
    pub caller: Caller,
}

impl CallContext {
    /// Creates the context for a call from `caller`, with no deadline and no expected Router instance.
    #[must_use]
    pub const fn for_caller(caller: Caller) -> Self {
        Self {
            deadline_ms: None,
            expected_router_instance: None,
            caller,
        }
    }

    /// Creates the context for a call from the operator or from the deployment itself. Such calls are exempt
    /// from limits.
    #[must_use]
    pub const fn operator() -> Self {
        Self::for_caller(Caller::operator())
    }
}

/// The result of a unary RPC.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnaryResponse<R = Bytes> {
    /// The encoded response message, or the error status.
    pub result: Result<R, Status>,
    /// The value for the `conclave-router-instance` response header, if known.
    pub router_instance: Option<String>,
}

/// The handler for a deployment's RPCs. It holds no state other than caches, so any number of instances can
/// run concurrently.
#[derive(Debug)]
pub struct Backend<P: Platform> {
    platform: P,
    configuration: Rc<Configuration>,
    isolate: Rc<IsolateState>,
    /// The mapping from topics to shards. Valid only in a `Backend` that was created for a specific shard
    /// count, by `rerouting` or `with_routing`.
    routing: ShardRouting,
    /// Whether an object has rejected a call because `routing` assumes the wrong shard count. Tracked
    /// separately because the RPC itself may report a different error.
    has_stale_routing: Cell<bool>,
    /// The Router instance most recently reported by a Durable Object, cached for RPCs that respond without
    /// calling any Durable Object.
    router_instance: Rc<RefCell<Option<String>>>,
    links: Option<ShardLinks<P>>,
}

impl<P: Platform> Backend<P> {
    /// Creates a backend with its own empty cache and no chains.
    #[must_use]
    pub fn new(platform: P, configuration: Rc<Configuration>) -> Self {
        Self::with_isolate_state(platform, configuration, Rc::default())
    }

    /// Creates a backend that uses the cache and chains of `isolate`.
    #[must_use]
    pub fn with_isolate_state(
        platform: P,
        configuration: Rc<Configuration>,
        isolate: Rc<IsolateState>,
    ) -> Self {
        let routing = ShardRouting::initial(configuration.shard_count);
        Self {
            platform,
            configuration,
            isolate,
            routing,
            has_stale_routing: Cell::new(false),
            router_instance: Rc::default(),
            links: None,
        }
    }

    /// Returns a backend that publishes over `links` (a stream's open connections to the shards) where
    /// possible, which is cheaper than a separate call.
    #[must_use]
    pub fn with_shard_links(&self, links: ShardLinks<P>) -> Self {
        Self {
            links: Some(links),
            ..self.with_routing(self.shard_count())
        }
    }

    /// Returns the kind of the RPC at `path` (`/package.Service/Method`), or `None` for an unknown path. Pass
    /// server streams to [`Backend::open_server_stream`], bidirectional streams to
    /// [`Backend::open_bidi_stream`], and all others to [`Backend::handle_unary`].
    #[must_use]
    pub fn rpc_kind(path: &str) -> Option<RpcKind> {
        routes::kind(path)
    }

    /// Returns `path` as a static string if it names an RPC that the backend serves. The result comes from a
    /// fixed set, never from the request.
    #[must_use]
    pub fn known_rpc_path(path: &str) -> Option<&'static str> {
        routes::known_rpc_path(path)
    }

    /// Returns the maximum request size for `path`, in bytes, if that RPC has its own limit below
    /// `max_request_bytes`.
    #[must_use]
    pub fn request_bytes_limit(path: &str) -> Option<u64> {
        routes::request_bytes_limit(path)
    }

    /// Runs the unary RPC at `path`. `wire_length` is the length of the request message as the client encoded
    /// it, in bytes.
    ///
    /// If the response exceeds max_response_bytes, the RPC fails with OUT_OF_RANGE, although a publish may
    /// already have committed (API-224, API-283).
    pub async fn handle_unary(
        &self,
        path: &str,
        message: Bytes,
        wire_length: usize,
        context: &CallContext,
    ) -> UnaryResponse<P::EncodedBody> {
        let result = match self.check_wire_length(wire_length.max(message.len())) {
            Ok(()) => self.dispatch_and_charge(path, message, context).await,
            Err(rejection) => Err(rejection),
        };
        UnaryResponse {
            result,
            router_instance: self.router_instance.borrow().clone(),
        }
    }

    /// Opens the server stream at `path`. Resolves when its first frame is ready.
    ///
    /// # Errors
    /// Returns the stream's status if it fails before the first frame.
    pub async fn open_server_stream(
        &self,
        path: &str,
        message: Bytes,
        wire_length: usize,
        context: &CallContext,
    ) -> Result<StreamSession<P>, Status> {
        self.check_wire_length(wire_length.max(message.len()))?;
        match routes::find(path) {
            Some(Route::SubscribeStatic) => {
                let session = self
                    .run_with_rerouting(async |backend| {
                        backend.subscribe_static(message.clone(), context).await
                    })
                    .await?;
                Ok(session.with_metrics(self.isolate.activity().track_stream("static")))
            }
            Some(Route::HealthWatch) => self.watch_health(message, context),
            _ => Err(routes::unimplemented_error(path)),
        }
    }

    /// Opens the bidirectional stream at `path` without waiting for a request (API-250). Resolves when the
    /// first frame is ready.
    ///
    /// # Errors
    /// The stream's status, if it fails before the first frame.
    pub async fn open_bidi_stream(
        &self,
        path: &str,
        context: &CallContext,
    ) -> Result<(StreamSession<P>, RequestSender<P>), Status> {
        match routes::find(path) {
            Some(Route::Subscribe) => {
                let (session, requests) = self.subscribe(context).await?;
                Ok((
                    session.with_metrics(self.isolate.activity().track_stream("bidi")),
                    requests,
                ))
            }
            _ => Err(routes::unimplemented_error(path)),
        }
    }

    async fn dispatch(
        &self,
        path: &str,
        message: Bytes,
        context: &CallContext,
    ) -> Result<P::EncodedBody, Status> {
        let response = match routes::find(path) {
            Some(Route::GetConfiguration) => {
                return Ok(Bytes::from(self.configuration.to_wire().encode_to_vec()).into());
            }
            Some(Route::Query) => {
                self.run_with_rerouting(async |backend| backend.query(message.clone(), context).await)
                    .boxed_local()
                    .await?
            }
            _ => Bytes::from(self.dispatch_buffered(path, message, context).await?).into(),
        };
        self.check_response_length(response.length())?;
        Ok(response)
    }

    /// Runs the RPCs whose responses are built or copied in this process. Each is boxed, so that a cold
    /// isolate compiles only the RPCs that it serves (decision 0001).
    async fn dispatch_buffered(
        &self,
        path: &str,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let rpc = match routes::find(path) {
            Some(Route::Publish) => self.publish(message, context).boxed_local(),
            Some(Route::QueryNewest) => self
                .run_with_rerouting(async |backend| backend.query_newest(message.clone(), context).await)
                .boxed_local(),
            Some(Route::GetInboxIds) => self
                .run_with_rerouting(async |backend| backend.get_inbox_ids(message.clone(), context).await)
                .boxed_local(),
            Some(Route::GetInstance) => self.call_sequencer("instance", context).boxed_local(),
            Some(Route::GetStatus) if !context.caller.is_operator() => {
                return Err(Status::permission_denied(
                    "GetStatus requires the operator's token",
                ));
            }
            Some(Route::GetStatus) => self.call_sequencer("status", context).boxed_local(),
            Some(Route::GetSigner) => self.get_signer(message, context).boxed_local(),
            Some(Route::GetCaller) => return registry::get_caller(message, &context.caller),
            Some(Route::GetSealingKey) => self.get_sealing_key(message, context).boxed_local(),
            Some(Route::Registry) => self
                .call_registry(path, message, context)
                .map_ok(Vec::from)
                .boxed_local(),
            Some(Route::RetireDevice) => self.retire_device(message, context).boxed_local(),
            Some(Route::Timestamp(category)) => {
                self.caller_meter(&context.caller).spend(category, 1)?;
                self.call(ObjectName::Registry, path, message.into(), context)
                    .map_ok(Vec::from)
                    .boxed_local()
            }
            Some(Route::VerifyWalletSignatures) => {
                self.verify_wallet_signatures(message, context).boxed_local()
            }
            Some(Route::Push(rpc)) => self.handle_push_rpc(rpc, message, context).boxed_local(),
            Some(Route::CreateUpload) => self.create_upload(message, context).boxed_local(),
            Some(Route::HealthCheck) => self.check_health(message, context).boxed_local(),
            Some(Route::HealthList) => self.list_health(context).boxed_local(),
            _ => return Err(routes::unimplemented_error(path)),
        };
        rpc.await
    }

    /// Returns the timeout for one call to an object or a chain node, in milliseconds.
    fn call_deadline_ms(&self, context: &CallContext) -> u32 {
        let max = self.configuration.max_call_duration_ms;
        context.deadline_ms.map_or(max, |ms| ms.min(max))
    }

    async fn call_sequencer(&self, method: &str, context: &CallContext) -> Result<Vec<u8>, Status> {
        self.run_with_rerouting(async |backend| {
            backend
                .call(backend.sequencer(), method, Vec::new(), context)
                .await
        })
        .await
        .map(Vec::from)
    }

    /// Returns the Durable Object that allocates sequence ids: the Sequencer, or the shard itself in a
    /// single-shard deployment.
    fn sequencer(&self) -> ObjectName {
        ObjectName::sequencer(self.routing.shard_count())
    }

    /// Calls an object and caches the Router instance from its answer.
    async fn call(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        context: &CallContext,
    ) -> Result<Bytes, Status> {
        let call_result = self
            .platform
            .call(
                to,
                method,
                self.with_shard_count(to, request),
                self.call_deadline_ms(context),
            )
            .await?;
        self.handle_call_result(call_result::decode(call_result))
    }

    /// Calls an object whose response is forwarded to the client unchanged.
    async fn call_passthrough(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        context: &CallContext,
    ) -> Result<P::EncodedBody, Status> {
        let call_result = self
            .platform
            .call_passthrough(
                to,
                method,
                self.with_shard_count(to, request),
                self.call_deadline_ms(context),
            )
            .await?;
        self.handle_call_result(call_result)
    }

    fn with_shard_count(&self, to: ObjectName, mut request: Vec<u8>) -> Vec<u8> {
        if to != ObjectName::Registry {
            shard_count_redirect::append_shard_count(&mut request, &self.routing);
        }
        request
    }

    fn handle_call_result<R>(&self, call_result: CallResult<R>) -> Result<R, Status> {
        if call_result.router_instance.is_some() {
            *self.router_instance.borrow_mut() = call_result.router_instance;
        }
        call_result
            .result
            .inspect_err(|status| self.update_shard_count(status))
    }

    fn check_wire_length(&self, wire_length: usize) -> Result<(), Status> {
        let max = self.configuration.limits.max_request_bytes;
        if wire_length as u64 > max {
            return Err(Status::out_of_range(format!(
                "the request is {wire_length} bytes, which exceeds max_request_bytes ({max})"
            )));
        }
        Ok(())
    }

    fn check_response_length(&self, length: usize) -> Result<(), Status> {
        let max = self.configuration.limits.max_response_bytes;
        if length as u64 > max {
            return Err(crate::messages::oversized_read::response_too_large(max));
        }
        Ok(())
    }
}

/// Decodes a client's request. Fails with INVALID_ARGUMENT if it is malformed, because a retry cannot
/// succeed.
fn decode<T: Message + Default>(message: Bytes) -> Result<T, Status> {
    T::decode(message)
        .map_err(|error| Status::invalid_argument(format!("failed to decode the request: {error}")))
}
