//! The Worker's side of [files](crate::objects::files): `CreateUpload`, uploads and downloads. Start at
//! `Backend::put_file`.
//!
//! A file is transferred in steps of one piece each, so a transfer never holds more than one piece in memory,
//! however slow its client is.

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{Lease, RateLimitCategory, TransferLease, limited_category};
use conclave_proto::xmtp::backend::v1::{CreateUploadRequest, CreateUploadResponse, HttpHeader};
use prost::Message;
use sha2::{Digest as _, Sha256};

use super::{Backend, CallContext, decode, decode_message, quotas::reader_id, request_body::ReadOptions};
use crate::{
    configuration::{FileSettings, resource_budgets::candidate_payers},
    messages::{
        files::{
            Digest, TICKET_HEADER,
            internal_messages::{
                self, FileLength, FilePieceName, FilePieces, FileRange, PutFilePieceRequest,
                StartUploadRequest, StartedUpload, UploadTicket, UploadTicketRequest,
            },
            uploader_id,
        },
        grpc_status::busy_error,
    },
    platform::{EncodedBody as _, ObjectName, Platform},
};

/// The maximum size of one step of a file transfer, and thus of a stored piece. A piece must fit in one
/// backup page.
const STEP_BYTES: u64 = 1 << 20;
/// The number of bytes that a file transfer moves per step when memory is scarce. It fits in the part of the
/// memory pool that is reserved for callers that hold very little, so a few callers cannot starve the others.
const SMALL_STEP_BYTES: u64 = 64 << 10;
/// The memory that must remain free after a download takes a full-size step, so that full-size steps alone
/// never exhaust the pool.
const LARGE_STEP_HEADROOM_BYTES: u64 = 1 << 20;
/// The minimum size assumed when reserving memory for one step of a file transfer, however few bytes the step
/// moves. This bounds the number of concurrent transfers.
const COUNTED_BYTES_MIN: u64 = 8 << 10;
/// The backoff delays between retries of a call to the files object, in milliseconds. Calls are retried
/// because one failed step would waste the whole transfer.
const RETRY_PAUSES_MS: [u32; 5] = [50, 200, 500, 1_000, 2_000];

/// The path and headers of a `PUT` request that uploads a file.
#[derive(Clone, Debug)]
pub struct UploadRequestHead {
    /// The file's digest, taken from the request path.
    pub digest: Digest,
    /// The value of the [`TICKET_HEADER`] header, or an empty string if it is absent.
    pub ticket: String,
    /// The value of the `content-length` header.
    pub length: Option<u64>,
}

/// A file download that was charged in advance. If it is dropped early, the caller is refunded for the unread
/// bytes.
#[derive(Debug)]
pub struct Download<P: Platform> {
    backend: Backend<P>,
    context: CallContext,
    digest: Digest,
    length: u64,
    sent: u64,
    /// The memory lease that covers the current step of the download.
    memory: TransferLease<()>,
}

impl<P: Platform> Download<P> {
    /// Returns the length of the file, in bytes.
    #[must_use]
    pub const fn length(&self) -> u64 {
        self.length
    }

    /// Returns whether the download has been evicted to free memory for another caller. If so, the transport
    /// must drop any unsent bytes.
    #[must_use]
    pub fn is_evicted(&self) -> bool {
        self.memory.is_evicted()
    }

    /// Returns the next chunk of the file, or `None` at the end. Call it only once the client has consumed
    /// the previous chunk.
    ///
    /// # Errors
    /// Fails if the file has since been deleted, the download was evicted, or the storage fails or remains
    /// busy.
    pub async fn read(&mut self) -> Result<Option<P::EncodedBody>, Status> {
        if self.sent >= self.length {
            return Ok(None);
        }
        let backend = &self.backend;
        let context = &self.context;
        let length = self
            .memory
            .with_buffer(|lease, ()| reserve_next_download_step(lease, self.length - self.sent));
        let length = length.ok_or_else(|| busy_error(internal_messages::BUSY))?;
        let range = FileRange {
            digest: self.digest.to_bytes(),
            start: self.sent,
            length,
            holder: reader_id(context),
        };
        let call = || {
            backend.call_passthrough(
                ObjectName::Files,
                internal_messages::READ,
                range.encode_to_vec(),
                context,
            )
        };
        let bytes = backend.with_retries(call).await?;
        self.sent += bytes.length() as u64;
        Ok(Some(bytes))
    }
}

impl<P: Platform> Drop for Download<P> {
    fn drop(&mut self) {
        let unread_kib = self.length.saturating_sub(self.sent) / 1_024;
        let meter = self.backend.caller_meter(&self.context.caller);
        meter.refund(RateLimitCategory::Download, unread_kib as usize);
    }
}

impl<P: Platform> Backend<P> {
    /// Serves `CreateUpload` (ATCH-021), and charges the file to the caller's budget.
    pub(super) async fn create_upload(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let request: CreateUploadRequest = decode(message)?;
        self.caller_meter(&context.caller)
            .spend(RateLimitCategory::Upload, 1)?;
        let settings = self.file_settings()?;
        let digest = request.content_digest[..].try_into().map(Digest).map_err(|_| {
            let length = request.content_digest.len();
            Status::invalid_argument(format!("content_digest must be 32 bytes, not {length}"))
        })?;
        let length = request.content_length;
        let max_bytes = settings.max_bytes;
        if !(1..=max_bytes.into()).contains(&length) {
            return Err(Status::invalid_argument(format!(
                "content_length must be from 1 to {max_bytes}, not {length}"
            )));
        }
        let base_url = settings.base_url.as_ref().ok_or_else(|| {
            Status::failed_precondition("the base URL for files is unknown; set CONCLAVE_FILES_URL")
        })?;
        let payer = (self
            .configuration
            .budgets
            .payer(candidate_payers(&context.caller)))
        .filter(|_| self.configuration.limit_scale.is_enabled);
        let create = UploadTicketRequest {
            digest: digest.to_bytes(),
            length,
            payer: payer.map(|payer| payer.to_string()).unwrap_or_default(),
            uploader: context.caller.login().user().map(uploader_id),
        };
        let answer = self.call(
            ObjectName::Files,
            internal_messages::CREATE,
            create.encode_to_vec(),
            context,
        );
        let ticket: UploadTicket = decode_message(answer.await?)?;
        let response = CreateUploadResponse {
            method: "PUT".to_owned(),
            url: format!("{base_url}/{digest}"),
            headers: vec![HttpHeader {
                name: TICKET_HEADER.to_owned(),
                value: ticket.secret,
            }],
            expires_in_seconds: ticket.lifetime_seconds,
        };
        Ok(response.encode_to_vec())
    }

    /// Stores an uploaded file, and resolves once it can be downloaded (ATCH-007). `read(n)` must return the
    /// next 1 to `n` bytes of the body, or no bytes at its end. Call [`Backend::admit`] first.
    ///
    /// # Errors
    /// ALREADY_EXISTS if the file is already stored, PERMISSION_DENIED for an invalid ticket,
    /// INVALID_ARGUMENT for a wrong length or digest, RESOURCE_EXHAUSTED if a limit is exceeded, and
    /// UNIMPLEMENTED if files are disabled. Errors from `read` and from the storage are passed through.
    pub async fn put_file(
        &self,
        head: UploadRequestHead,
        read: impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(), Status> {
        self.file_settings()?;
        let start_upload = StartUploadRequest {
            digest: head.digest.to_bytes(),
            secret: head.ticket,
            length: head.length,
        };
        let response = self.call(
            ObjectName::Files,
            internal_messages::START,
            start_upload.encode_to_vec(),
            context,
        );
        let StartedUpload { length, uploader } = decode_message(response.await?)?;
        let mut pieces = FilePieces {
            digest: start_upload.digest,
            names: Vec::new(),
            uploader,
        };
        match self.put_pieces(&mut pieces, length, read, context).await {
            Ok(()) => {
                self.call_files_object(internal_messages::FINISH, &pieces, context)
                    .await
            }
            Err(failure) => {
                if !pieces.names.is_empty() {
                    // Best-effort cleanup: if this call fails, the pieces are deleted an hour later anyway.
                    let abandon = self.call(
                        ObjectName::Files,
                        internal_messages::ABANDON,
                        pieces.encode_to_vec(),
                        context,
                    );
                    let _ = abandon.await;
                }
                Err(failure)
            }
        }
    }

    /// Returns the length of a file, in bytes. Call [`Backend::admit`] first.
    ///
    /// # Errors
    /// NOT_FOUND if there is no such file, UNIMPLEMENTED if files are disabled, or a storage error.
    pub async fn file_length(&self, digest: Digest, context: &CallContext) -> Result<u64, Status> {
        self.file_settings()?;
        let range = FileRange {
            digest: digest.to_bytes(),
            ..FileRange::default()
        };
        let response = self.call(
            ObjectName::Files,
            internal_messages::FIND,
            range.encode_to_vec(),
            context,
        );
        decode_message(response.await?).map(|FileLength { bytes }| bytes)
    }

    /// Starts a download. The caller is charged for the whole file up front, so that no rate limit can
    /// interrupt it.
    ///
    /// # Errors
    /// Same as [`Backend::file_length`], plus RESOURCE_EXHAUSTED if a limit is exceeded.
    pub async fn get_file(self, digest: Digest, context: CallContext) -> Result<Download<P>, Status> {
        let length = self.file_length(digest, &context).await?;
        // Acquire memory before charging, so that a caller who is rejected for lack of memory pays nothing.
        let memory = self
            .acquire_transfer_memory(length.min(SMALL_STEP_BYTES), &context)
            .await?;
        let memory = TransferLease::start_download(memory, self.platform.now_ns());
        self.caller_meter(&context.caller)
            .spend(RateLimitCategory::Download, length.div_ceil(1_024) as usize)?;
        Ok(Download {
            backend: self,
            context,
            digest,
            length,
            sent: 0,
            memory,
        })
    }

    /// Stores the request body piece by piece, and appends the pieces' names to `pieces`. Fails unless the
    /// body matches both `length` and the digest.
    async fn put_pieces(
        &self,
        pieces: &mut FilePieces,
        length: u64,
        mut read: impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(), Status> {
        let wrong_length = || Status::invalid_argument(format!("the body must be exactly {length} bytes"));
        let mut hash = Sha256::new();
        let mut remaining = length;
        let mut memory = self.acquire_transfer_memory(0, context).await?;
        while remaining > 0 {
            let wanted = ReadOptions {
                bytes_min: remaining.min(SMALL_STEP_BYTES),
                bytes_max: remaining.min(STEP_BYTES),
                headroom_bytes: 0,
                category: internal_messages::BUSY,
            };
            let data;
            (data, memory) = self.receive_body(memory, wanted, &mut read, context).await?;
            if (data.len() as u64) < wanted.bytes_min {
                return Err(wrong_length());
            }
            hash.update(&data);
            remaining -= data.len() as u64;
            let put = PutFilePieceRequest {
                data,
                holder: reader_id(context),
            };
            let FilePieceName { name } = self
                .call_files_object(internal_messages::PUT, &put, context)
                .await?;
            pieces.names.push(name);
            // Keep enough memory for a small step, so that the upload need not wait for memory again.
            memory.resize(step_memory_bytes(remaining.min(SMALL_STEP_BYTES)));
        }
        let end = ReadOptions {
            bytes_min: 1,
            bytes_max: 1,
            headroom_bytes: 0,
            category: internal_messages::BUSY,
        };
        if !self
            .receive_body(memory, end, &mut read, context)
            .await?
            .0
            .is_empty()
        {
            return Err(wrong_length());
        }
        if hash.finalize()[..] != pieces.digest[..] {
            return Err(Status::invalid_argument("the body does not match the digest"));
        }
        Ok(())
    }

    /// Acquires a file transfer's initial memory lease, sized for a step of `step_bytes`.
    async fn acquire_transfer_memory(&self, step_bytes: u64, context: &CallContext) -> Result<Lease, Status> {
        self.wait_for_capacity(
            self.file_memory_lease(context),
            step_memory_bytes(step_bytes),
            0,
            context,
        )
        .await
        .ok_or_else(|| busy_error(internal_messages::BUSY))
    }

    async fn call_files_object<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
        context: &CallContext,
    ) -> Result<R, Status> {
        let call = || self.call(ObjectName::Files, method, request.encode_to_vec(), context);
        decode_message(self.with_retries(call).await?)
    }

    /// Runs `call`, retrying with backoff while the object is restarting or busy.
    async fn with_retries<T, F: Future<Output = Result<T, Status>>>(
        &self,
        call: impl Fn() -> F,
    ) -> Result<T, Status> {
        let is_passing = |status: &Status| {
            status.code == Code::Unavailable
                || limited_category(status).as_deref() == Some(internal_messages::BUSY)
        };
        for pause_ms in RETRY_PAUSES_MS {
            match call().await {
                Err(status) if is_passing(&status) => self.platform.delay(pause_ms).await,
                result => return result,
            }
        }
        call().await
    }

    fn file_settings(&self) -> Result<&FileSettings, Status> {
        Some(&self.configuration.files)
            .filter(|settings| settings.is_enabled)
            .ok_or_else(|| Status::unimplemented("this deployment does not store files"))
    }
}

/// Returns the memory to reserve for a transfer step of `step_bytes`. The size is doubled because each piece
/// is copied once in transit.
fn step_memory_bytes(step_bytes: u64) -> u64 {
    2 * step_bytes.max(COUNTED_BYTES_MIN)
}

/// Returns the length of a download's next step, given the `remaining` bytes, and resizes the `memory`
/// lease to match.
fn reserve_next_download_step(memory: &mut Lease, remaining: u64) -> u64 {
    let large = remaining.min(STEP_BYTES);
    if memory.try_resize(step_memory_bytes(large), LARGE_STEP_HEADROOM_BYTES) {
        return large;
    }
    let small = remaining.min(SMALL_STEP_BYTES);
    memory.resize(step_memory_bytes(small));
    small
}
