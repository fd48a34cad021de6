//! The shard object, which stores and orders the topics in its slots, serves reads, and pushes new envelopes
//! to streams.
//!
//! - [`commit`]: the loop that writes envelopes, using `queue`, `batch` and `rows`. Start here;
//! - [`coordinate`], [`participate`]: the two sides of a cross-shard publish, using `decide`, `finish` and
//!   `prepared`;
//! - `locks`, `conditions`: locks and precondition checks;
//! - `recover`: recovery and the alarm; [`retention`]: deletes expired envelopes, except those that `sparing`
//!   keeps;
//! - `operator`: measures and deletes topics for the operator;
//! - `archiving`: moves old bodies to the archive, and loads them for reads;
//! - `usage`: callers' storage budgets;
//! - `ids`: requests sequence ids and timestamps; `times`: tracks the latest timestamp;
//! - `read`, `joined`: read pages, newest envelopes and heads;
//! - `lookup`, `associations`: find duplicates, and look up inboxes by identifier or handle;
//! - `messages`: handles messages from streams; `runs`: reads history for streams;
//! - `subscribers`, `interests`: the streams and their topics; `filter_index`, `topic_filter`: find them
//!   again after hibernation;
//! - `push`: queues envelopes that need a push notification, and hands them over to the Dispatcher;
//! - `freezing`, `split`, `prune`: the shard's role in a [reshard](crate::reshard);
//! - `schema`: the tables.
//!
//! An idle shard has no timers, so that it can hibernate. The platform holds back a shard's output
//! (responses, calls and messages) until every earlier write is durable.

mod archiving;
mod associations;
mod batch;
mod commit;
mod conditions;
pub mod coordinate;
mod decide;
mod filter_index;
mod finish;
mod freezing;
mod ids;
mod interests;
mod joined;
mod locks;
mod lookup;
mod messages;
mod operator;
pub mod participate;
mod parts;
mod prepared;
pub(crate) mod prune;
mod push;
pub mod queue;
mod read;
mod recover;
pub mod retention;
mod rows;
mod runs;
mod schema;
mod sparing;
pub(crate) mod split;
mod subscribers;
mod times;
mod topic_filter;
mod usage;

use std::{cell::Cell, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::Pool;
use conclave_proto::{
    conclave::{
        internal::v1::{NewestRequest, PageRequest, PageResponse, ReportRequest, ShardReport, StoredNewest},
        operator::v1::GetStatusResponse,
    },
    xmtp::backend::v1::Continuation,
};

use crate::{
    Configuration,
    answer::{Answered, Encoded, decode_request},
    deployment_record::DeploymentRecordStore,
    platform::{ObjectName, ObjectPlatform, SocketId},
    sequencer::operator::status_of,
    status,
    storage::{self, OpenError},
};
pub(crate) use archiving::loan;
pub(crate) use freezing::Access;
pub(crate) use messages::refuse_message;

pub(crate) use schema::SCHEMA;

/// One of the backend's databases. A shard stores and orders a subset of the topics, serves reads, and pushes
/// new envelopes to streams.
#[derive(Debug)]
pub struct Shard<P: ObjectPlatform> {
    platform: P,
    index: u32,
    access: Cell<Access>,
    configuration: Rc<Configuration>,
    deployment_record: DeploymentRecordStore<P>,
    ids: ids::Ids<P>,
    times: times::Times,
    commit: commit::Commit,
    coordinator: coordinate::Coordinator,
    participant: participate::Participant,
    alarm: recover::Alarm,
    retention: retention::Retention,
    subscribers: subscribers::Subscribers,
    usage: usage::Usage,
    push: push::PushList,
    archiving: archiving::Archiving<P>,
    /// The memory pool for the publishes and archive reads in flight in this isolate.
    memory: Pool,
    /// The pool that limits how many cross-shard publishes this shard coordinates concurrently.
    cross_shard_slots: Pool,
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
        access: Access,
    ) -> Result<Rc<Self>, OpenError> {
        storage::migrate(platform.sql(), &SCHEMA)?;
        let deployment_record = DeploymentRecordStore::open(
            platform.clone(),
            Rc::clone(&configuration),
            ObjectName::Shard(index),
        )?;
        let restored = recover::restore(platform.sql())?;
        Ok(Rc::new(Self {
            ids: ids::Ids::new(platform.clone(), index, restored.open),
            times: times::Times::load(platform.sql(), platform.now_ns())?,
            commit: commit::Commit::new(restored.locks),
            coordinator: coordinate::Coordinator::new(restored.decisions),
            participant: participate::Participant::new(restored.prepared),
            alarm: recover::Alarm::default(),
            retention: restored.retention,
            subscribers: subscribers::Subscribers::default(),
            usage: usage::Usage::default(),
            push: push::PushList::load(platform.sql())?,
            archiving: archiving::Archiving::open(platform.clone(), index, &configuration.archive)?,
            memory: platform.shared_memory(configuration.budgets.memory(&configuration.limits)),
            cross_shard_slots: Pool::new(
                configuration
                    .limit_scale
                    .count(coordinate::COORDINATED_MAX as u64),
            ),
            platform,
            index,
            access: Cell::new(access),
            configuration,
            deployment_record,
        }))
    }

    /// Handles a call to `method` made through [`crate::platform::Platform::call`].
    pub async fn handle(self: Rc<Self>, method: &str, request: Bytes) -> Answered<Encoded> {
        let result = self.dispatch(method, request).await;
        Answered {
            result,
            router_instance: self.deployment_record.router_instance(),
        }
    }

    /// Registers a newly accepted message stream.
    pub fn opened(&self, socket: SocketId) {
        self.subscribers.opened(socket);
    }

    /// Removes a stream that has ended.
    pub fn closed(&self, socket: SocketId) {
        self.subscribers.closed(socket);
    }

    /// Handles the alarm: resumes work that a failure left unfinished, and archives old bodies.
    pub async fn alarm(self: Rc<Self>) {
        self.recover().await;
        self.run_archiving().await;
    }

    async fn dispatch(self: &Rc<Self>, method: &str, request: Bytes) -> Result<Encoded, Status> {
        self.deployment_record.check_count(&request).await?;
        self.commit.check()?;
        self.access.get().check(method)?;
        self.recover_at_first_touch();
        self.keep_armed();
        Ok(match method {
            "store" => Encoded::of(&self.store(decode_request(request)?).await?),
            "page" => Encoded::of(&self.page(decode_request(request)?).await?),
            "newest" => Encoded::of(&self.newest(decode_request(request)?).await?),
            "find" => Encoded::of(&self.find(decode_request(request)?).await?),
            "resolve" => Encoded::of(&self.resolve(decode_request(request)?).await?),
            "prepare" => Encoded::of(&self.prepare(decode_request(request)?).await?),
            "apply" => Encoded::of(&self.apply(decode_request(request)?).await?),
            "abort" => Encoded::of(&self.abort(decode_request(request)?)?),
            "outcome" => Encoded::of(&self.outcome(decode_request(request)?)?),
            "report" => Encoded::of(&self.report(decode_request(request)?)?),
            "watch" => Encoded::of(&self.watch(&decode_request(request)?)?),
            "unwatch" => Encoded::of(&self.unwatch(&decode_request(request)?)?),
            "borrows" => Encoded::of(&self.borrows(decode_request(request)?)?),
            "deployment_record" => Encoded::of(&self.deployment_record.answer().await?),
            "instance" => Encoded::of(&self.deployment_record.instance().await?),
            "status" => Encoded::of(&self.status().await?),
            _ => return Err(Status::unimplemented(format!("a shard has no method {method:?}"))),
        })
    }

    async fn page(&self, request: PageRequest) -> Result<PageResponse, Status> {
        self.deployment_record.ensure().await?;
        let bounds = read::PageBounds {
            limit: request.limit,
            max_bytes: request.max_bytes,
        };
        let sql = self.platform.sql();
        let mut page = match request.whole {
            true => read::whole_page(sql, &request.positions, bounds).map_err(status::from_sql_error)??,
            false => read::page(sql, &request.positions, bounds).map_err(status::from_sql_error)?,
        };
        self.fill_envelopes(page.envelopes.iter_mut(), &request.reader)
            .await?;
        Ok(PageResponse {
            envelopes: page.envelopes,
            continuation: Some(Continuation {
                has_more: page.has_more,
            }),
            cut_by_bytes: page.cut_by_bytes,
        })
    }

    async fn newest(&self, request: NewestRequest) -> Result<StoredNewest, Status> {
        self.deployment_record.ensure().await?;
        let full = request.include_full_envelope;
        let max_bytes = request.max_bytes;
        let mut results = read::newest(self.platform.sql(), &request.topics, full, max_bytes)
            .map_err(status::from_sql_error)??;
        let mut bodies = results
            .iter_mut()
            .filter_map(|result| result.meta.as_ref().zip(result.envelope.as_mut()));
        self.fill_bodies(&mut bodies, &request.reader).await?;
        Ok(StoredNewest { results })
    }

    /// Handles the Sequencer's "report" call by returning this shard's open sequence ids: those that are
    /// allocated but may not be stored everywhere yet.
    fn report(&self, request: ReportRequest) -> Result<ShardReport, Status> {
        self.flush_finished()?;
        let report = self.ids.report(request)?;
        let is_complete = self.coordinator.is_covered_by(&report.open);
        assert!(
            is_complete,
            "ids must stay open until every shard has applied them"
        );
        Ok(report)
    }

    /// Handles the Sequencer's "status" call in a single-shard deployment.
    async fn status(&self) -> Result<GetStatusResponse, Status> {
        let record = self.deployment_record.ensure().await?;
        if record.shard_count != 1 {
            return Err(Status::unimplemented(
                "only the Sequencer reports the status of a deployment with several shards",
            ));
        }
        self.ids.with_local(|allocator| status_of(&record, allocator))
    }
}
