//! The Worker's part of [files](crate::files): `CreateUpload`, the upload and the download. Start at `Backend::put_file`.
//!
//! A file moves in steps, so a transfer never holds more than one piece in memory, however slow its client is.

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{Category, Lease, Transfer, limited_category};
use conclave_proto::xmtp::backend::v1::{CreateUploadRequest, CreateUploadResponse, HttpHeader};
use prost::Message;
use sha2::{Digest as _, Sha256};

use super::{Backend, CallContext, decode, decode_message, quotas::reader, receiving::Wanted};
use crate::{
    budgets::payers,
    files::{
        Digest, FileSettings, TICKET_HEADER,
        calls::{self, Begin, Create, Length, PieceName, Pieces, Put, Range, Ticket},
    },
    platform::{ObjectName, Passed as _, Platform},
    status::busy,
};

/// The bytes of one step. A page of a backup holds one piece.
const STEP_BYTES: u64 = 1 << 20;
/// The bytes of a step while memory is short. The pool's reserve serves it, so a few callers cannot stop the others.
const SMALL_STEP_BYTES: u64 = 64 << 10;
/// The room that a download's large step leaves, so that large steps alone never fill the pool.
const LARGE_STEP_SPARE_BYTES: u64 = 1 << 20;
/// What a step of a few bytes counts as, so that the number of transfers has a limit too.
const COUNTED_BYTES_MIN: u64 = 8 << 10;
/// The pauses before a call is repeated, in milliseconds. One failed step would waste the whole transfer.
const RETRY_PAUSES_MS: [u32; 5] = [50, 200, 500, 1_000, 2_000];

/// The head of a `PUT`.
#[derive(Clone, Debug)]
pub struct PutFile {
    /// From the path.
    pub digest: Digest,
    /// The header [`TICKET_HEADER`], or empty.
    pub ticket: String,
    /// The header `content-length`.
    pub length: Option<u64>,
}

/// A download that has been paid for. If it ends early, its caller gets back the price of the bytes that were not read.
#[derive(Debug)]
pub struct Download<P: Platform> {
    backend: Backend<P>,
    context: CallContext,
    digest: Digest,
    length: u64,
    sent: u64,
    /// Counts the bytes of one step.
    memory: Transfer<()>,
}

impl<P: Platform> Download<P> {
    /// The length of the file, in bytes.
    #[must_use]
    pub const fn length(&self) -> u64 {
        self.length
    }

    /// Whether another caller has got the download's memory. The transport must then drop the unsent bytes.
    #[must_use]
    pub fn is_evicted(&self) -> bool {
        self.memory.is_evicted()
    }

    /// Returns the next bytes, or `None` after the last. Call it when the client has taken the earlier ones.
    ///
    /// # Errors
    /// The file was deleted meanwhile, the download was evicted, or the storage fails or stays busy.
    pub async fn read(&mut self) -> Result<Option<P::Passed>, Status> {
        if self.sent >= self.length {
            return Ok(None);
        }
        let backend = &self.backend;
        let context = &self.context;
        let length = self
            .memory
            .with(|lease, ()| next_step(lease, self.length - self.sent));
        let length = length.ok_or_else(|| busy(calls::BUSY))?;
        let range = Range {
            digest: self.digest.to_bytes(),
            start: self.sent,
            length,
            holder: reader(context),
        };
        let call = || backend.call_passing(ObjectName::Files, calls::READ, range.encode_to_vec(), context);
        let bytes = backend.with_retries(call).await?;
        self.sent += bytes.length() as u64;
        Ok(Some(bytes))
    }
}

impl<P: Platform> Drop for Download<P> {
    fn drop(&mut self) {
        let unread_kib = self.length.saturating_sub(self.sent) / 1_024;
        let meter = self.backend.meter(&self.context.caller);
        meter.refund(Category::Download, unread_kib as usize);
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
        self.meter(&context.caller).spend(Category::Upload, 1)?;
        let settings = self.file_settings()?;
        let digest = request.content_digest[..].try_into().map(Digest).map_err(|_| {
            let length = request.content_digest.len();
            Status::invalid_argument(format!("content_digest has {length} bytes, not 32"))
        })?;
        let length = request.content_length;
        let max_bytes = settings.max_bytes;
        if !(1..=max_bytes.into()).contains(&length) {
            return Err(Status::invalid_argument(format!(
                "content_length is {length}, not 1 to {max_bytes}"
            )));
        }
        let base_url = settings.base_url.as_ref().ok_or_else(|| {
            Status::failed_precondition("the address of the files is unknown: set CONCLAVE_FILES_URL")
        })?;
        let payer = (self.configuration.budgets.payer(payers(&context.caller)))
            .filter(|_| self.configuration.limit_scale.is_enabled);
        let create = Create {
            digest: digest.to_bytes(),
            length,
            payer: payer.map(|payer| payer.to_string()).unwrap_or_default(),
        };
        let answer = self.call(ObjectName::Files, calls::CREATE, create.encode_to_vec(), context);
        let ticket: Ticket = decode_message(answer.await?)?;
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

    /// Stores a file, and resolves when it is served (ATCH-007). `read(n)` returns the next 1 to `n` bytes of the
    /// body, or none at its end. Call [`Backend::admit`] first.
    ///
    /// # Errors
    /// ALREADY_EXISTS if the file is stored. PERMISSION_DENIED for a bad ticket, INVALID_ARGUMENT for a wrong length or
    /// digest, RESOURCE_EXHAUSTED at a limit, UNIMPLEMENTED if files are off, and the errors of `read` and of the storage.
    pub async fn put_file(
        &self,
        head: PutFile,
        read: impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(), Status> {
        self.file_settings()?;
        let begin = Begin {
            digest: head.digest.to_bytes(),
            secret: head.ticket,
            length: head.length,
        };
        let answer = self.call(ObjectName::Files, calls::BEGIN, begin.encode_to_vec(), context);
        let Length { bytes: length } = decode_message(answer.await?)?;
        let mut pieces = Pieces {
            digest: begin.digest,
            names: Vec::new(),
        };
        match self.put_pieces(&mut pieces, length, read, context).await {
            Ok(()) => self.ask_files(calls::FINISH, &pieces, context).await,
            Err(failure) => {
                if !pieces.names.is_empty() {
                    // If this is lost, the pieces are deleted an hour later.
                    let abandon =
                        self.call(ObjectName::Files, calls::ABANDON, pieces.encode_to_vec(), context);
                    let _ = abandon.await;
                }
                Err(failure)
            }
        }
    }

    /// Returns the length of a file, in bytes. Call [`Backend::admit`] first.
    ///
    /// # Errors
    /// NOT_FOUND, UNIMPLEMENTED if files are off, and the errors of the storage.
    pub async fn file_length(&self, digest: Digest, context: &CallContext) -> Result<u64, Status> {
        self.file_settings()?;
        let range = Range {
            digest: digest.to_bytes(),
            ..Range::default()
        };
        let answer = self.call(ObjectName::Files, calls::FIND, range.encode_to_vec(), context);
        decode_message(answer.await?).map(|Length { bytes }| bytes)
    }

    /// Begins a download. Its caller pays for the whole file at once, so no rate limit cuts a download short.
    ///
    /// # Errors
    /// Those of [`Backend::file_length`], and RESOURCE_EXHAUSTED at a limit.
    pub async fn get_file(self, digest: Digest, context: CallContext) -> Result<Download<P>, Status> {
        let length = self.file_length(digest, &context).await?;
        // Memory comes first, so that a caller who is refused for it has paid nothing.
        let memory = self
            .acquire_for_transfer(length.min(SMALL_STEP_BYTES), &context)
            .await?;
        let memory = Transfer::download(memory, self.platform.now_ns());
        self.meter(&context.caller)
            .spend(Category::Download, length.div_ceil(1_024) as usize)?;
        Ok(Download {
            backend: self,
            context,
            digest,
            length,
            sent: 0,
            memory,
        })
    }

    /// Writes the body as pieces, and adds their names to `pieces`. Fails unless the body has the length and the digest.
    async fn put_pieces(
        &self,
        pieces: &mut Pieces,
        length: u64,
        mut read: impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(), Status> {
        let wrong_length = || Status::invalid_argument(format!("the body does not have {length} bytes"));
        let mut hash = Sha256::new();
        let mut rest = length;
        let mut memory = self.acquire_for_transfer(0, context).await?;
        while rest > 0 {
            let wanted = Wanted {
                bytes_min: rest.min(SMALL_STEP_BYTES),
                bytes_max: rest.min(STEP_BYTES),
                spare_bytes: 0,
                category: calls::BUSY,
            };
            let data;
            (data, memory) = self.receive(memory, wanted, &mut read, context).await?;
            if (data.len() as u64) < wanted.bytes_min {
                return Err(wrong_length());
            }
            hash.update(&data);
            rest -= data.len() as u64;
            let put = Put {
                data,
                holder: reader(context),
            };
            let PieceName { name } = self.ask_files(calls::PUT, &put, context).await?;
            pieces.names.push(name);
            // It keeps the memory of a small step, so that it does not wait for room again.
            memory.resize(memory_for(rest.min(SMALL_STEP_BYTES)));
        }
        let end = Wanted {
            bytes_min: 1,
            bytes_max: 1,
            spare_bytes: 0,
            category: calls::BUSY,
        };
        if !self.receive(memory, end, &mut read, context).await?.0.is_empty() {
            return Err(wrong_length());
        }
        if hash.finalize()[..] != pieces.digest[..] {
            return Err(Status::invalid_argument("the body does not have the digest"));
        }
        Ok(())
    }

    /// Acquires the first memory of a transfer, for a step of `step_bytes`.
    async fn acquire_for_transfer(&self, step_bytes: u64, context: &CallContext) -> Result<Lease, Status> {
        self.wait_for(self.file_memory(context), memory_for(step_bytes), 0, context)
            .await
            .ok_or_else(|| busy(calls::BUSY))
    }

    async fn ask_files<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
        context: &CallContext,
    ) -> Result<R, Status> {
        let call = || self.call(ObjectName::Files, method, request.encode_to_vec(), context);
        decode_message(self.with_retries(call).await?)
    }

    /// Repeats a call while the object restarts or is busy.
    async fn with_retries<T, F: Future<Output = Result<T, Status>>>(
        &self,
        call: impl Fn() -> F,
    ) -> Result<T, Status> {
        let is_passing = |status: &Status| {
            status.code == Code::Unavailable || limited_category(status).as_deref() == Some(calls::BUSY)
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
            .ok_or_else(|| Status::unimplemented("this deployment stores no files"))
    }
}

/// A piece is copied on its way.
fn memory_for(step_bytes: u64) -> u64 {
    2 * step_bytes.max(COUNTED_BYTES_MIN)
}

/// Returns the length of a download's next step, with `rest` bytes to go, and fits its `memory` to it.
fn next_step(memory: &mut Lease, rest: u64) -> u64 {
    let large = rest.min(STEP_BYTES);
    if memory.try_resize(memory_for(large), LARGE_STEP_SPARE_BYTES) {
        return large;
    }
    let small = rest.min(SMALL_STEP_BYTES);
    memory.resize(memory_for(small));
    small
}
