//! The implementation of the `files` object. Start at `FilesObject::handle`; the `internal_messages` module
//! describes each method.

use std::rc::Rc;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{CallerId, Lease, LeasePool, rate_limited};
use conclave_proto::conclave::internal::v1::SegmentRange;
use conclave_sql::{Sql, SqlError};
use serde_json::json;

use super::{
    garbage_collection::{GarbageCollectionContext, GarbageCollector},
    index::{self, AddError, FileIndex},
    upload_budget::{self, DailyUploadBudget},
    upload_tickets,
};
use crate::{
    Configuration,
    configuration::resource_budgets::MIB,
    messages::{
        call_result::{EncodedResponse, decode_request},
        command::{CommandMessageBody, ERASED_BATCH_MAX, OperatorCommand},
        files::{
            internal_messages::{
                self, FileLength, FilePieceName, FilePieces, FileRange, PutFilePieceRequest,
                StartUploadRequest, StartedUpload, UploadTicket, UploadTicketRequest,
            },
            uploader_id,
        },
        grpc_status::{busy_error, from_sql_error},
        schema_versions,
    },
    objects::{
        archive::{
            catalog::{self, ArchiveProgress},
            store::SegmentStore,
        },
        migration::{self, Schema},
    },
    platform::ObjectPlatform,
};

pub(crate) const SCHEMA: Schema = Schema {
    baseline: 4,
    tables: &[
        catalog::SEGMENT_TABLE,
        catalog::DUE_INDEX,
        catalog::PROGRESS_TABLE,
        catalog::FIRST_PROGRESS,
        upload_budget::TABLE,
        upload_tickets::TABLE,
        upload_tickets::EXPIRY_INDEX,
        index::TABLE,
        index::EXPIRY_INDEX,
        index::PIECE_IS_OPEN,
        index::PIECE_DIGEST,
        index::PIECE_START,
        index::PIECE_INDEX,
    ],
    migrations: &[
        catalog::ADD_SEARCH_CURSOR,
        &[
            upload_tickets::ADD_UPLOADER,
            index::ADD_UPLOADER,
            index::UPLOADER_INDEX,
        ],
    ],
};
const _: () = schema_versions::assert_matches(&SCHEMA, &schema_versions::FILES);

/// The maximum total size of the pieces being written or read concurrently, in bytes. Each piece occupies
/// about twice its size in memory.
const TRANSFER_BYTES_MAX: u64 = 9 * MIB;
/// The retry delay reported to a caller when the storage is full, in milliseconds.
const FULL_DELAY_MS: u64 = 10 * 60 * 1_000;

pub(crate) struct FilesObject<P> {
    platform: P,
    configuration: Rc<Configuration>,
    store: SegmentStore<P>,
    transfers: LeasePool,
    garbage_collector: GarbageCollector,
}

impl<P: ObjectPlatform> FilesObject<P> {
    pub(crate) fn open(platform: P, configuration: Rc<Configuration>) -> Result<Self, Status> {
        migration::migrate(platform.sql(), &SCHEMA)?;
        let files = Self {
            store: SegmentStore::for_files(platform.clone(), configuration.archive.volume_bytes),
            platform,
            configuration,
            transfers: LeasePool::new(TRANSFER_BYTES_MAX),
            garbage_collector: GarbageCollector::default(),
        };
        files.schedule_alarm();
        Ok(files)
    }

    /// Dispatches a call from the Worker to the method named `method`.
    pub(crate) async fn handle(&self, method: &str, request: Bytes) -> Result<EncodedResponse, Status> {
        let response = match method {
            internal_messages::FIND => return self.get_file_length(&decode_request(request)?),
            internal_messages::READ => return self.read(&decode_request(request)?).await,
            internal_messages::CREATE => self.create_upload(&decode_request(request)?),
            internal_messages::START => self.start_upload(&decode_request(request)?),
            internal_messages::PUT => self.put_piece(decode_request(request)?).await,
            internal_messages::FINISH => self.finish_upload(&decode_request(request)?),
            internal_messages::ABANDON => self.abandon_upload(&decode_request(request)?),
            _ => Err(Status::unimplemented(format!(
                "the files object has no method {method:?}"
            ))),
        };
        if response.is_ok() {
            self.schedule_alarm();
        }
        response
    }

    /// Runs an operator command.
    #[inline(never)] // Keeps it out of the dispatcher (decision 0001).
    pub(crate) fn run_command(&self, command: &OperatorCommand) -> Result<CommandMessageBody, Status> {
        let response = match command {
            OperatorCommand::LargestCallers { .. } => upload_budget::largest_callers(self.platform.sql()),
            OperatorCommand::DeleteFile(digest) => {
                let removed = self.index().remove(&digest.0).inspect(|_| self.schedule_alarm());
                removed.map(|is_deleted| json!({ "deleted": u8::from(is_deleted) }))
            }
            OperatorCommand::Uploads(user) => {
                let files = self.index().uploaded_by(&uploader_id(user), ERASED_BATCH_MAX);
                files.map(|files| json!({ "files": Vec::from_iter(files.iter().map(ToString::to_string)) }))
            }
            OperatorCommand::DeleteErased(erased) => {
                let index = self.index();
                let removed = erased
                    .files
                    .iter()
                    .try_for_each(|file| index.remove(&file.0).map(drop));
                self.schedule_alarm();
                removed.map(|()| json!({ "isDone": true }))
            }
            OperatorCommand::EraseUser { user, .. } => {
                let sql = self.platform.sql();
                let payer = CallerId::user(user);
                let erased = upload_tickets::erase(sql, payer.as_str(), &uploader_id(user))
                    .and_then(|()| upload_budget::erase(sql, payer.as_str()));
                erased.map(|()| json!({}))
            }
            _ => return Err(command.unimplemented_error()),
        };
        response.map(CommandMessageBody::from).map_err(from_sql_error)
    }

    pub(crate) async fn on_alarm(&self) {
        self.garbage_collector.run(&self.collection_context()).await;
    }

    fn create_upload(&self, upload: &UploadTicketRequest) -> Result<EncodedResponse, Status> {
        // The charge is written before the ticket, so a crash loses either both or only the ticket.
        self.charge_upload(&upload.payer, upload.length)?;
        let mut random = [0; 16];
        self.platform.fill_random(&mut random);
        let secret = hex::encode(random);
        upload_tickets::issue(self.platform.sql(), &secret, upload, self.now_ms()).map_err(from_sql_error)?;
        Ok(EncodedResponse::from_message(&UploadTicket {
            secret,
            lifetime_seconds: upload_tickets::LIFETIME_SECONDS,
        }))
    }

    fn start_upload(&self, request: &StartUploadRequest) -> Result<EncodedResponse, Status> {
        let sql = self.platform.sql();
        let index = self.index();
        let digest = &request.digest[..];
        let allowed = upload_tickets::find(sql, &request.secret, digest, self.now_ms())
            .map_err(from_sql_error)?
            .ok_or_else(|| Status::permission_denied("the upload was never created or has expired"))?;
        let stored = index.file_length(digest).map_err(from_sql_error)?;
        // The ticket's length must match the stored file's as well. Otherwise a caller could extend a large
        // file's expiry while being charged for a one-byte upload.
        if [request.length, stored]
            .into_iter()
            .flatten()
            .any(|length| length != allowed.length)
        {
            return Err(Status::invalid_argument(format!(
                "the upload was created for {} bytes, but the file has a different length",
                allowed.length
            )));
        }
        match (allowed.is_used, stored) {
            (true, Some(_)) => Ok(()),
            (true, None) => Ok(self.charge_upload(&allowed.payer, allowed.length)?),
            (false, _) => sql.transaction(|| {
                upload_tickets::mark_used(sql, &request.secret)?;
                stored.map_or(Ok(()), |_| index.extend_expiry(digest))
            }),
        }
        .map_err(from_sql_error)?;
        match stored {
            Some(_) => Err(Status::already_exists("the file is already stored")),
            None => Ok(EncodedResponse::from_message(&StartedUpload {
                length: allowed.length,
                uploader: allowed.uploader,
            })),
        }
    }

    async fn put_piece(
        &self,
        PutFilePieceRequest { data, holder }: PutFilePieceRequest,
    ) -> Result<EncodedResponse, Status> {
        let bytes = data.len() as u64;
        let _memory = self.acquire_transfer_memory(&holder, bytes)?;
        let (location, name) = self.store.choose_location().await?;
        // Check the capacity for every piece. Tickets reserve no space, because an attacker could then fill
        // the storage without sending a byte.
        self.check_capacity()?;
        self.index()
            .add_pending_piece(location, &name, bytes)
            .map_err(from_sql_error)?;
        self.schedule_alarm();
        self.platform.sync().await?;
        self.store.put(location, &name, data).await?;
        Ok(EncodedResponse::from_message(&FilePieceName { name }))
    }

    fn finish_upload(&self, pieces: &FilePieces) -> Result<EncodedResponse, Status> {
        match self
            .index()
            .add(&pieces.digest, &pieces.names, pieces.uploader.as_deref())
        {
            Ok(()) => Ok(EncodedResponse::from_message(&())),
            Err(AddError::PieceIsGone) => Err(Status::aborted(
                "the upload took more than an hour, or the deployment was restored during it",
            )),
            Err(AddError::Storage(error)) => Err(from_sql_error(error)),
        }
    }

    fn abandon_upload(&self, pieces: &FilePieces) -> Result<EncodedResponse, Status> {
        self.index()
            .discard_pending_pieces(&pieces.names)
            .map_err(from_sql_error)?;
        Ok(EncodedResponse::from_message(&()))
    }

    fn get_file_length(&self, range: &FileRange) -> Result<EncodedResponse, Status> {
        let length = self.index().file_length(&range.digest).map_err(from_sql_error)?;
        Ok(EncodedResponse::from_message(&FileLength {
            bytes: length.ok_or_else(no_such_file)?,
        }))
    }

    async fn read(&self, range: &FileRange) -> Result<EncodedResponse, Status> {
        let found = self.index().piece_at(&range.digest, range.start);
        let (piece, start) = found.map_err(from_sql_error)?.ok_or_else(no_such_file)?;
        let length = range.length.min(piece.bytes - start);
        let _memory = self.acquire_transfer_memory(&range.holder, length)?;
        let name = piece.name;
        let parts = self
            .store
            .get(&[(piece.location, SegmentRange { name, start, length })])
            .await?;
        Ok(EncodedResponse::from_bytes(&parts[0]))
    }

    fn charge_upload(&self, payer: &str, bytes: u64) -> Result<(), Status> {
        let filled_tenths = self.check_capacity()?;
        if payer.is_empty() {
            return Ok(());
        }
        let bytes_per_day = u64::from(self.configuration.files.budget_mib) * MIB;
        DailyUploadBudget::new(
            self.configuration.limit_scale.scale_count(bytes_per_day),
            filled_tenths,
        )
        .charge(self.platform.sql(), payer, bytes, self.now_ms())
        .map_err(from_sql_error)?
        .map_err(|delay_ms| rate_limited("file_storage", delay_ms))
    }

    /// Returns how full the storage is, in tenths, or a rate limit error if it is completely full.
    fn check_capacity(&self) -> Result<u64, Status> {
        match storage_used_tenths(self.platform.sql(), &self.configuration).map_err(from_sql_error)? {
            10.. => Err(rate_limited("file_capacity", FULL_DELAY_MS)),
            tenths => Ok(tenths),
        }
    }

    fn acquire_transfer_memory(&self, holder: &str, bytes: u64) -> Result<Lease, Status> {
        let holder = holder.parse::<CallerId>().ok();
        let mut lease = self.transfers.lease(holder.as_ref(), self.platform.now_ns());
        match lease.try_resize(bytes, 0) {
            true => Ok(lease),
            false => Err(busy_error(internal_messages::BUSY)),
        }
    }

    fn schedule_alarm(&self) {
        self.garbage_collector.schedule_alarm(&self.collection_context());
    }

    fn collection_context(&self) -> GarbageCollectionContext<'_, P> {
        GarbageCollectionContext {
            platform: &self.platform,
            configuration: &self.configuration,
            store: &self.store,
        }
    }

    fn index(&self) -> FileIndex<'_, P::Sql> {
        FileIndex::new(self.platform.sql(), &self.configuration, self.now_ms())
    }

    fn now_ms(&self) -> u64 {
        self.platform.now_ns() / 1_000_000
    }
}

/// Returns how full the file storage is, in tenths of the file capacity or of the database's size limit,
/// whichever is fuller.
///
/// Many small files can fill the object's own database before they reach the file capacity. The database is
/// measured against a shard's size limit, which suits any object.
fn storage_used_tenths(sql: &impl Sql, configuration: &Configuration) -> Result<u64, SqlError> {
    let of_pieces = 10 * ArchiveProgress::load(sql)?.bytes / configuration.files.capacity_bytes();
    Ok(of_pieces.max(10 * sql.size_bytes()? / configuration.budgets.shard_capacity_bytes()))
}

/// Builds the `archive` field of the object's status report: the stored bytes, and any advice for the
/// operator. Each advice message omits its subject ("cannot delete old files"), so that the object's name can
/// be prepended.
pub(crate) fn build_report(
    sql: &impl Sql,
    configuration: &Configuration,
) -> Result<serde_json::Value, SqlError> {
    let progress = ArchiveProgress::load(sql)?;
    let mut advice = Vec::new();
    if !progress.failure.is_empty() {
        advice.push(format!("cannot delete old files: {}", progress.failure));
    }
    if storage_used_tenths(sql, configuration)? >= 5 {
        advice.push("has used at least half of its capacity; see CONCLAVE_FILES_CAPACITY_MIB".to_owned());
    }
    Ok(json!({ "bytes": progress.bytes, "advice": advice }))
}

fn no_such_file() -> Status {
    Status::not_found("file not found; it may have expired")
}
