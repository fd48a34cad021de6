//! Copies a parent shard's rows to its children during a [reshard](crate::messages::reshard): first a
//! snapshot, then the changes made since.
//!
//! Pages are numbered, and the parent moves on only when every child has received the current page. After a
//! failure it resends the same keys, so a child only needs to write each page number once.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{BackupCursor, BackupPage, backup_page::Rows};
use conclave_sql::{Sql, SqlError};
use futures_util::future::join_all;
use prost::Message;

use super::{change_log::ChangeLog, split};
use crate::{
    SERVER_VERSION,
    messages::{
        call_result::{decode_message, decode_request},
        grpc_status::from_sql_error,
        reshard::{CatchUpProgress, ChangeBacklogState, Plan, Stage, Step},
    },
    objects::host::{
        ObjectProgramHost,
        backup_pages::{self, PageCapacity},
        maintenance_job::MaintenanceJob,
        schema_introspection, snapshot,
    },
    platform::{ObjectName, ObjectPlatform},
};

/// The part of a page that is sent to one child shard.
#[derive(Message)]
struct ChildShardPage {
    #[prost(message, required, tag = "1")]
    page: BackupPage,
    /// The keys of deleted rows. A key does not always reveal which shard owns the row, so every child
    /// receives all of them.
    #[prost(message, repeated, tag = "2")]
    deleted: Vec<Rows>,
}

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    pub(super) fn take_snapshot(&self, plan: &Plan) -> Result<(), Status> {
        // Open the program first, which creates or migrates the tables.
        self.open()?;
        let stage = Stage::Sending {
            cursor: Vec::new(),
            bytes: 0,
        };
        let job = MaintenanceJob {
            source: self.source_fingerprint()?,
            ..MaintenanceJob::for_reshard(plan, stage)
        };
        self.commit_job(job, &|| {
            snapshot::take(self.platform.sql(), split::copied_tables())
        })
    }

    /// Sends the snapshot page at `cursor` to the child shards, and records the progress.
    pub(super) async fn send_snapshot_page(
        &self,
        plan: &Plan,
        cursor: &[u8],
        bytes: u64,
    ) -> Result<(), Status> {
        self.check_source_fingerprint()?;
        let sql = self.platform.sql();
        let mut cursor = decode_message::<BackupCursor>(cursor)?;
        let page = backup_pages::read(sql, split::copied_tables(), &mut cursor, self.page_capacity())
            .map_err(from_sql_error)?;
        if !self.send_page(plan, &page, &[]).await? {
            return Ok(());
        }
        let bytes = bytes + split::stored_bytes(&page);
        let stage = match page.is_last {
            true => Stage::CatchingUp(CatchUpProgress {
                page: cursor.page,
                bytes,
                backlog: measure_backlog(&self.change_log()?, ChangeBacklogState::Short, 0)
                    .map_err(from_sql_error)?,
            }),
            false => Stage::Sending {
                cursor: cursor.encode_to_vec(),
                bytes,
            },
        };
        self.enter_stage(plan, stage, &|| Ok(()))
    }

    /// Sends one page of changes to the child shards, then enters the stage that `next` builds from the
    /// updated progress. Returns `false` if there were no changes left to send.
    pub(super) async fn send_changes(
        &self,
        plan: &Plan,
        before: CatchUpProgress,
        next: fn(CatchUpProgress) -> Stage,
    ) -> Result<bool, Status> {
        self.check_source_fingerprint()?;
        let log = self.change_log()?;
        let changes = log.next_unacknowledged_page().map_err(from_sql_error)?;
        if changes.count == 0 {
            return Ok(false);
        }
        let page = BackupPage {
            number: before.page,
            rows: changes.rows,
            ..BackupPage::default()
        };
        if self.send_page(plan, &page, &changes.deleted).await? {
            let after = CatchUpProgress {
                page: before.page + 1,
                backlog: measure_backlog(&log, before.backlog, changes.count).map_err(from_sql_error)?,
                ..before
            };
            self.enter_stage(plan, next(after), &|| log.acknowledge())?;
        }
        Ok(true)
    }

    /// Writes a page that this child shard has received from its parent. `written` is the number of pages
    /// written so far. Ignores a duplicate of an earlier page, and fails if a page was skipped.
    pub(super) fn receive_page(&self, plan: &Plan, written: u64, data: Bytes) -> Result<(), Status> {
        let ChildShardPage { page, deleted } = decode_request(data)?;
        if page.number < written {
            return Ok(());
        }
        if page.number > written {
            return Err(Status::data_loss(
                "pages are missing; run `abort-reshard` and start again",
            ));
        }
        let sql = self.platform.sql();
        self.enter_stage(plan, Stage::Receiving { pages: written + 1 }, &|| {
            backup_pages::delete(sql, &deleted)?;
            backup_pages::write(sql, &page)
        })
    }

    /// Sends each child shard its part of `page`. Returns `false` if a concurrent step, such as a retry of
    /// this one, has changed the stage in the meantime.
    async fn send_page(&self, plan: &Plan, page: &BackupPage, deleted: &[Rows]) -> Result<bool, Status> {
        let before = self.reshard_stage(plan)?;
        let parts = split::split_backup_page(self.platform.sql(), page, plan, self.shard_index())
            .map_err(from_sql_error)?;
        let calls = parts.into_iter().map(|(child, page)| {
            let deleted = deleted.to_vec();
            let data = ChildShardPage { page, deleted }.encode_to_vec().into();
            plan.run_step(&self.platform, ObjectName::Shard(child), Step::Receive, data)
        });
        for sent in join_all(calls).await {
            sent?;
        }
        Ok(self.reshard_stage(plan)? == before)
    }

    fn change_log(&self) -> Result<ChangeLog<'_, P::Sql>, Status> {
        ChangeLog::open(self.platform.sql(), split::copied_tables(), self.page_capacity())
            .map_err(from_sql_error)
    }

    fn page_capacity(&self) -> PageCapacity {
        PageCapacity::new(self.configuration.reshard_page_rows)
    }

    /// Returns a fingerprint of what determines the contents of each page: the server version, the schema and
    /// the latest storage restore. It must not change during a reshard, because a child recognises a resent
    /// page by its number alone.
    fn source_fingerprint(&self) -> Result<String, Status> {
        let schema = schema_introspection::schema_hash(self.platform.sql()).map_err(from_sql_error)?;
        Ok(format!(
            "{SERVER_VERSION} {schema} {}",
            self.configuration.restored
        ))
    }

    fn check_source_fingerprint(&self) -> Result<(), Status> {
        match self.source_fingerprint()? == self.maintenance_job()?.source {
            true => Ok(()),
            false => Err(Status::aborted(
                "the deployment was upgraded or restored during the reshard, or a shard failed to start; \
                 run `abort-reshard` and start again",
            )),
        }
    }

    /// Invalidates the reshard's copy: drops the snapshot and its triggers, and makes every later attempt to
    /// send a page fail.
    pub(in crate::objects::host) fn invalidate_copy(&self) -> Result<(), Status> {
        let job = MaintenanceJob {
            source: String::new(),
            ..self.maintenance_job()?
        };
        self.commit_job(job, &|| snapshot::discard(self.platform.sql()))
    }
}

/// Returns the updated backlog after sending a page with `sent` changes.
fn measure_backlog(
    log: &ChangeLog<'_, impl Sql>,
    before: ChangeBacklogState,
    sent: u64,
) -> Result<ChangeBacklogState, SqlError> {
    match log.fits_one_page()? {
        true => Ok(ChangeBacklogState::Short),
        false => before.after_page(sent, || log.count_unclaimed()),
    }
}
