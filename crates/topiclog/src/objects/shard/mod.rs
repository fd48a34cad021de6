//! The shard object, which stores and orders the topics in its slots, serves reads, and pushes new envelopes
//! to streams.
//!
//! - `publish`: writes envelopes, on this shard alone or together with others. Start here;
//! - `read`: reads pages, newest envelopes, heads and streams' history;
//! - `subscribers`: the connected streams, to which new envelopes are pushed;
//! - [`retention`]: deletes expired envelopes;
//! - `archiving`: moves old bodies to the archive, and loads them for reads;
//! - `rows`: the statements and row types that those jobs share; `schema`: the tables;
//! - `recover`: recovery and the alarm; `background_work`: what the background tasks share;
//! - `push`: queues envelopes that need a push notification, and hands them over to the Dispatcher;
//! - `operator_commands`: measures and deletes topics for the operator;
//! - `access_mode`: restricts the shard during a [reshard](crate::messages::reshard).
//!
//! An idle shard has no timers, so that it can hibernate. The platform holds back a shard's output
//! (responses, calls and messages) until every earlier write is durable.

mod access_mode;
mod archiving;
mod background_work;
mod operator_commands;
mod publish;
mod push;
mod read;
mod recover;
pub mod retention;
pub(super) mod rows;
mod schema;
mod subscribers;

use std::{cell::Cell, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::LeasePool;
use conclave_proto::{
    conclave::{
        internal::v1::{NewestRequest, PageRequest, PageResponse, ReportRequest, ShardReport, StoredNewest},
        operator::v1::GetStatusResponse,
    },
    xmtp::backend::v1::Continuation,
};
use futures_util::{FutureExt as _, future::LocalBoxFuture};
use prost::Message;

use crate::{
    Configuration,
    messages::{
        call_result::{EncodedResponse, decode_request},
        grpc_status,
    },
    objects::{
        deployment_record::DeploymentRecordStore,
        migration::{self, OpenError},
        sequencer::operator_status::build_status,
    },
    platform::{CallResult, ObjectName, ObjectPlatform, SocketId},
};
pub(crate) use access_mode::AccessMode;
pub(crate) use archiving::borrowed_segments;
use publish::{
    commit, sequence_id_tracker, storage_usage, timestamps, two_phase_coordinator, two_phase_participant,
};
pub use rows::retention_epoch::RetentionEpoch;
pub(crate) use schema::SCHEMA;
pub(crate) use subscribers::session_messages::send_failure;

/// One of the backend's databases. A shard stores and orders a subset of the topics, serves reads, and pushes
/// new envelopes to streams.
#[derive(Debug)]
pub struct Shard<P: ObjectPlatform> {
    platform: P,
    index: u32,
    access: Cell<AccessMode>,
    configuration: Rc<Configuration>,
    deployment_record: DeploymentRecordStore<P>,
    ids: sequence_id_tracker::IdTracker<P>,
    timestamps: timestamps::TimestampTracker,
    commit: commit::CommitLoop,
    coordinator: two_phase_coordinator::Coordinator,
    participant: two_phase_participant::Participant,
    alarm: recover::AlarmState,
    retention: retention::RetentionSchedule,
    subscribers: subscribers::Subscribers,
    usage: storage_usage::UsageCache,
    push: push::PushOutbox,
    archiving: archiving::ArchiveState<P>,
    /// The memory pool for the publishes and archive reads in flight in this isolate.
    memory: LeasePool,
    /// The pool that limits how many cross-shard publishes this shard coordinates concurrently.
    cross_shard_slots: LeasePool,
}

impl<P: ObjectPlatform> Shard<P> {
    /// Opens shard `index`. If the configuration differs from the deployment record, opening succeeds but
    /// later calls fail.
    ///
    /// # Errors
    /// Returns an [`OpenError`], after which opening can be retried.
    pub(crate) fn open(
        platform: P,
        index: u32,
        configuration: Rc<Configuration>,
        access: AccessMode,
    ) -> Result<Rc<Self>, OpenError> {
        migration::migrate(platform.sql(), &SCHEMA)?;
        let deployment_record = DeploymentRecordStore::open(
            platform.clone(),
            Rc::clone(&configuration),
            ObjectName::Shard(index),
        )?;
        let restored = recover::load_unfinished(platform.sql())?;
        Ok(Rc::new(Self {
            ids: sequence_id_tracker::IdTracker::new(platform.clone(), index, restored.open),
            timestamps: timestamps::TimestampTracker::load(platform.sql(), platform.now_ns())?,
            commit: commit::CommitLoop::new(restored.locks),
            coordinator: two_phase_coordinator::Coordinator::new(restored.decisions),
            participant: two_phase_participant::Participant::new(restored.prepared),
            alarm: recover::AlarmState::default(),
            retention: restored.retention,
            subscribers: subscribers::Subscribers::default(),
            usage: storage_usage::UsageCache::default(),
            push: push::PushOutbox::load(platform.sql())?,
            archiving: archiving::ArchiveState::open(platform.clone(), index, &configuration.archive)?,
            memory: platform.shared_memory_pool(configuration.budgets.new_memory_pool(&configuration.limits)),
            cross_shard_slots: LeasePool::new(
                configuration
                    .limit_scale
                    .scale_count(two_phase_coordinator::COORDINATED_MAX as u64),
            ),
            platform,
            index,
            access: Cell::new(access),
            configuration,
            deployment_record,
        }))
    }

    /// Handles a call to `method` made through [`crate::platform::Platform::call`].
    pub async fn handle(self: Rc<Self>, method: &str, request: Bytes) -> CallResult<EncodedResponse> {
        let result = self.dispatch(method, request).await;
        CallResult {
            result,
            router_instance: self.deployment_record.router_instance(),
        }
    }

    /// Registers a newly accepted message stream.
    pub fn on_socket_open(&self, socket: SocketId) {
        self.subscribers.on_socket_open(socket);
    }

    /// Removes a stream that has ended.
    pub fn on_socket_close(&self, socket: SocketId) {
        self.subscribers.on_socket_close(socket);
    }

    /// Handles the alarm: resumes work that a failure left unfinished, and archives old bodies.
    pub async fn on_alarm(self: Rc<Self>) {
        self.recover().await;
        self.run_archiving().await;
    }

    async fn dispatch(self: &Rc<Self>, method: &str, request: Bytes) -> Result<EncodedResponse, Status> {
        self.deployment_record.check_shard_count(&request).await?;
        self.commit.check_not_broken()?;
        self.access.get().check(method)?;
        self.recover_on_first_call();
        self.ensure_recovery_alarm();
        let response = match method {
            "store" => serve(request, async |request| self.store(request).await),
            "page" => serve(request, async |request| self.read_page(request).await),
            "newest" => serve(request, async |request| self.read_newest(request).await),
            "find" => serve(request, async |request| self.handle_find(request).await),
            "resolve" => serve(request, async |request| self.handle_resolve(request).await),
            "prepare" => serve(request, async |request| self.prepare(request).await),
            "apply" => serve(request, async |request| self.handle_apply(request).await),
            "abort" => serve(request, async |request| self.abort(request)),
            "outcome" => serve(request, async |request| self.handle_outcome(request)),
            "report" => serve(request, async |request| self.report_open_ids(request)),
            "watch" => serve(request, async |request| self.watch_push_topics(&request)),
            "unwatch" => serve(request, async |request| self.unwatch_push_topics(&request)),
            "borrows" => serve(request, async |request| self.is_borrowing_from(request)),
            "deployment_record" => respond(self.deployment_record.serve_record()),
            "instance" => respond(self.deployment_record.get_instance()),
            "status" => respond(self.status()),
            _ => return Err(Status::unimplemented(format!("a shard has no method {method:?}"))),
        };
        response.await
    }

    async fn read_page(&self, request: PageRequest) -> Result<PageResponse, Status> {
        self.deployment_record.get_or_init().await?;
        let bounds = read::PageBounds {
            limit: request.limit,
            max_bytes: request.max_bytes,
        };
        let sql = self.platform.sql();
        let mut page = match request.whole {
            true => read::read_page_unless_oversized(sql, &request.positions, bounds)
                .map_err(grpc_status::from_sql_error)??,
            false => read::read_page(sql, &request.positions, bounds).map_err(grpc_status::from_sql_error)?,
        };
        self.fill_archived_envelopes(page.envelopes.iter_mut(), &request.reader)
            .await?;
        Ok(PageResponse {
            envelopes: page.envelopes,
            continuation: Some(Continuation {
                has_more: page.has_more,
            }),
            cut_by_bytes: page.cut_by_bytes,
        })
    }

    async fn read_newest(&self, request: NewestRequest) -> Result<StoredNewest, Status> {
        self.deployment_record.get_or_init().await?;
        let full = request.include_full_envelope;
        let max_bytes = request.max_bytes;
        let mut results = read::read_newest(self.platform.sql(), &request.topics, full, max_bytes)
            .map_err(grpc_status::from_sql_error)??;
        let mut bodies = results
            .iter_mut()
            .filter_map(|result| result.meta.as_ref().zip(result.envelope.as_mut()));
        self.fill_archived_bodies(&mut bodies, &request.reader).await?;
        Ok(StoredNewest { results })
    }

    /// Handles the Sequencer's "report" call by returning this shard's open sequence ids: those that are
    /// allocated but may not be stored everywhere yet.
    fn report_open_ids(&self, request: ReportRequest) -> Result<ShardReport, Status> {
        self.delete_finished_decisions()?;
        let report = self.ids.report_open_ids(request)?;
        let is_complete = self.coordinator.are_decided_ids_within(&report.open);
        assert!(
            is_complete,
            "ids must stay open until every shard has applied them"
        );
        Ok(report)
    }

    /// Handles the Sequencer's "status" call in a single-shard deployment.
    async fn status(&self) -> Result<GetStatusResponse, Status> {
        let record = self.deployment_record.get_or_init().await?;
        if record.shard_count != 1 {
            return Err(Status::unimplemented(
                "only the Sequencer reports the status of a deployment with several shards",
            ));
        }
        self.ids
            .with_local_allocator(|allocator| build_status(&record, allocator))
    }
}

/// A running method. It is boxed, so that a cold isolate compiles only the methods that it serves (decision
/// 0001).
type PendingResponse<'a> = LocalBoxFuture<'a, Result<EncodedResponse, Status>>;

/// Decodes `request`, passes it to `method`, and encodes the response.
fn serve<'a, Request: Message + Default, Response: Message>(
    request: Bytes,
    method: impl AsyncFnOnce(Request) -> Result<Response, Status> + 'a,
) -> PendingResponse<'a> {
    respond(async move { method(decode_request(request)?).await })
}

/// Encodes the response of `method`.
fn respond<'a, Response: Message>(
    method: impl Future<Output = Result<Response, Status>> + 'a,
) -> PendingResponse<'a> {
    async move { Ok(EncodedResponse::from_message(&method.await?)) }.boxed_local()
}
