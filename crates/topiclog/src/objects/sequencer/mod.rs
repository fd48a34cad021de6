//! The Sequencer object: allocates sequence ids, stores the deployment record and computes the *closed
//! boundary*, a watermark at or below which no new envelope can appear. The logic is in `allocator`. With a
//! single shard, shard 0 does this work (see [`crate::objects::shard`]) and this object does not exist.

pub(crate) mod allocator;
pub(super) mod hybrid_clock;
pub(crate) mod operator_status;

use std::{
    cell::{RefCell, RefMut},
    rc::Rc,
};

use conclave_grpc_web::Status;
use conclave_proto::conclave::{
    internal::v1::{AllocateRequest, AllocateResponse, ReportRequest, ShardReport},
    operator::v1::GetStatusResponse,
};
use futures_util::future::join_all;
use prost::Message as _;

use crate::{
    Configuration,
    messages::{
        call_result::{self, EncodedResponse, decode_request},
        grpc_status, schema_versions,
    },
    objects::{
        deployment_record::{self, DeploymentRecordStore},
        migration::{self, OpenError, Schema},
    },
    platform::{CallResult, ObjectName, ObjectPlatform},
};
use allocator::SequenceIdAllocator;
pub use allocator::{ALLOCATION_COUNT_MAX, MARK_STEP};

pub(crate) const SCHEMA: Schema = Schema {
    baseline: 2,
    tables: &[deployment_record::TABLE, allocator::TABLE],
    migrations: &[],
};
const _: () = schema_versions::assert_matches(&SCHEMA, &schema_versions::SEQUENCER);

/// How long the Sequencer waits for a shard's report, in milliseconds.
const REPORT_DEADLINE_MS: u32 = 5_000;

/// The Sequencer object of a deployment with more than one shard.
#[derive(Debug)]
pub struct Sequencer<P: ObjectPlatform> {
    platform: P,
    deployment_record: DeploymentRecordStore<P>,
    /// The sequence id allocator. Opened lazily, because opening it starts a new epoch.
    allocator: RefCell<Option<SequenceIdAllocator>>,
}

impl<P: ObjectPlatform> Sequencer<P> {
    /// Opens the Sequencer. If the configuration differs from the deployment record, this succeeds but later
    /// calls fail.
    ///
    /// # Errors
    /// [`OpenError`]; opening can be retried.
    pub fn open(platform: P, configuration: Rc<Configuration>) -> Result<Rc<Self>, OpenError> {
        migration::migrate(platform.sql(), &SCHEMA)?;
        let deployment_record =
            DeploymentRecordStore::open(platform.clone(), configuration, ObjectName::Sequencer)?;
        Ok(Rc::new(Self {
            platform,
            deployment_record,
            allocator: RefCell::new(None),
        }))
    }

    /// Handles a call that arrives through [`crate::platform::Platform::call`].
    pub async fn handle(self: Rc<Self>, method: &str, request: &[u8]) -> CallResult<EncodedResponse> {
        let result = self.dispatch(method, request).await;
        CallResult {
            result,
            router_instance: self.deployment_record.router_instance(),
        }
    }

    async fn dispatch(&self, method: &str, request: &[u8]) -> Result<EncodedResponse, Status> {
        self.deployment_record.check_shard_count(request).await?;
        Ok(match method {
            "allocate" => {
                EncodedResponse::from_message(&self.allocate(decode_request(request.to_vec().into())?).await?)
            }
            "deployment_record" => {
                EncodedResponse::from_message(&self.deployment_record.serve_record().await?)
            }
            "instance" => EncodedResponse::from_message(&self.deployment_record.get_instance().await?),
            "status" => EncodedResponse::from_message(&self.status().await?),
            _ => {
                return Err(Status::unimplemented(format!(
                    "the Sequencer has no method {method:?}"
                )));
            }
        })
    }

    async fn allocate(&self, request: AllocateRequest) -> Result<AllocateResponse, Status> {
        let record = self.deployment_record.get_or_init().await?;
        if (&request.identifier, request.shard_count) != (&record.identifier, record.shard_count) {
            return Err(Status::unavailable(format!(
                "this deployment is {:?} with {} shards, but ids were requested by a shard of {:?} with {} \
                 shards",
                record.identifier, record.shard_count, request.identifier, request.shard_count
            )));
        }
        let response = self.allocator()?.allocate(self.platform.sql(), &request)?;
        Ok(AllocateResponse {
            router_instance: record.router_instance.clone(),
            ..response
        })
    }

    async fn status(&self) -> Result<GetStatusResponse, Status> {
        let record = self.deployment_record.get_or_init().await?;
        let (epoch, unsettled) = {
            let allocator = self.allocator()?;
            (allocator.epoch(), allocator.shards_to_poll())
        };
        let reports = join_all(
            unsettled
                .into_iter()
                .map(|shard| self.request_report(shard, epoch)),
        )
        .await;
        let mut allocator = self.allocator()?;
        for report in reports.into_iter().flatten() {
            allocator.apply_report(&report)?;
        }
        Ok(operator_status::build_status(&record, &mut allocator))
    }

    /// Requests a shard's report of its open ids (those allocated to it that it may still store). Returns
    /// `None` if the call fails.
    async fn request_report(&self, shard: u32, epoch: u64) -> Option<ShardReport> {
        let request = ReportRequest { epoch }.encode_to_vec();
        let response = self
            .platform
            .call(ObjectName::Shard(shard), "report", request, REPORT_DEADLINE_MS)
            .await
            .ok()?;
        ShardReport::decode(call_result::decode(response).result.ok()?)
            .ok()
            .filter(|report| report.shard == shard)
    }

    fn allocator(&self) -> Result<RefMut<'_, SequenceIdAllocator>, Status> {
        let mut slot = self.allocator.borrow_mut();
        if slot.is_none() {
            let shard_count = self.deployment_record.routing()?.shard_count();
            let opened = SequenceIdAllocator::open(self.platform.sql(), shard_count, self.platform.now_ns())
                .map_err(grpc_status::from_sql_error)?;
            *slot = Some(opened);
        }
        RefMut::filter_map(slot, Option::as_mut)
            .map_err(|_| Status::internal("the allocator is missing after it was opened"))
    }
}
