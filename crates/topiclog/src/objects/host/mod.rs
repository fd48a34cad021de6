//! Hosts the *program* of one object, which is the logic of a shard, the Sequencer, the Dispatcher, the
//! Registry, the file store or a volume. The host backs up and restores the object's database, so the
//! programs need no code of their own for that (docs/decisions/0030-backup-and-operator-commands.md).
//!
//! - `backup`, `restore`, `reshard`: the steps that the Worker requests. Start here;
//! - `maintenance_job`: the persisted progress of those operations; `abandoned_job_takeover`: finishes or
//!   aborts a job whose operator command has died;
//! - `layout_reply`: the shard count that they work with; `storage_report`: storage sizes and advice for the
//!   operator;
//! - `segment_backup`: copies a shard's archive; `backup_page_assembler`: reassembles a page that arrives in
//!   several requests;
//! - `output_gate`: pauses and stops the program;
//! - `snapshot`, `backup_pages`, `schema_introspection`: copy any database page by page while it is in use.

mod abandoned_job_takeover;
mod backup;
mod backup_page_assembler;
mod backup_pages;
mod layout_reply;
mod maintenance_job;
mod output_gate;
mod reshard;
mod restore;
mod schema_introspection;
mod segment_backup;
mod snapshot;
mod storage_report;

use std::{cell::RefCell, pin::pin, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_sql::{Sql as _, SqlError};
use futures_util::{FutureExt as _, future::join};
use serde_json::json;

use crate::{
    Configuration,
    messages::{
        call_result::EncodedResponse,
        command::{CommandMessageBody, CommandStep, OperatorCommand},
        grpc_status::from_sql_error,
        reshard::Stage,
        shard_count_redirect, shard_layout,
    },
    objects::{
        archive::{store::SegmentStore, volume_object},
        dispatcher::DispatcherObject,
        files::{self, files_object::FilesObject},
        migration,
        sequencer::Sequencer,
        shard::{Shard, send_failure},
    },
    platform::{CallResult, ObjectName, ObjectPlatform, SocketId},
};
pub use abandoned_job_takeover::{ABORT_AFTER_MS, FINISH_AFTER_MS};
use backup_page_assembler::BackupPageAssembler;
use maintenance_job::{MaintenanceJob, MaintenancePhase};
use output_gate::OutputGate;

/// The request handler of an opened Registry. Takes a method name and an encoded request, and returns the
/// encoded response.
pub type RegistryHandler = Rc<dyn Fn(&str, Bytes) -> Result<Vec<u8>, Status>>;

/// A function that opens the Registry on an object's database. It is injected because the Registry is
/// implemented in another crate.
pub type OpenRegistryFn<P> = fn(&P) -> Result<RegistryHandler, Status>;

enum ObjectProgram<P: ObjectPlatform> {
    Shard(Rc<Shard<P>>),
    Sequencer(Rc<Sequencer<P>>),
    Dispatcher(Rc<DispatcherObject<P>>),
    Registry(RegistryHandler),
    Archive,
    Files(Box<FilesObject<P>>),
}

struct RunningProgram<P: ObjectPlatform> {
    program: ObjectProgram<OutputGate<P>>,
    gate: OutputGate<P>,
}

/// The entry point for all of one object's events (calls, stream messages and alarms). Handles backups,
/// restores and reshards itself, and forwards everything else to the object's program.
pub struct ObjectProgramHost<P: ObjectPlatform> {
    platform: P,
    name: ObjectName,
    configuration: Rc<Configuration>,
    open_registry: OpenRegistryFn<P>,
    /// The store for archived segments. Only shards and the `files` object have one.
    archive: Option<SegmentStore<P>>,
    /// The cached copy of the persisted backup, restore or reshard job, or `None` until it has been loaded.
    job: RefCell<Option<MaintenanceJob>>,
    page_assembler: RefCell<BackupPageAssembler>,
    running: RefCell<Option<Rc<RunningProgram<P>>>>,
}

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    /// Creates the host for the object `name`. The object's program is opened on the first event, and if that
    /// fails, on the next one.
    pub fn new(
        platform: P,
        name: ObjectName,
        configuration: Rc<Configuration>,
        open_registry: OpenRegistryFn<P>,
    ) -> Self {
        let archive = match name {
            ObjectName::Shard(index) => Some(SegmentStore::new(
                platform.clone(),
                index,
                configuration.archive.volume_bytes,
            )),
            ObjectName::Files => Some(SegmentStore::for_files(
                platform.clone(),
                configuration.archive.volume_bytes,
            )),
            _ => None,
        };
        Self {
            archive,
            platform,
            name,
            configuration,
            open_registry,
            job: RefCell::default(),
            page_assembler: RefCell::default(),
            running: RefCell::default(),
        }
    }

    /// Opens the object's program now, unless it is already open.
    ///
    /// # Errors
    /// Fails if the storage cannot be opened, or if a restore or reshard has stopped the program.
    pub fn open(&self) -> Result<(), Status> {
        self.ensure_running().map(drop)
    }

    /// Handles a call that arrives through [`crate::platform::Platform::call`].
    pub async fn call(&self, method: &str, request: Bytes) -> CallResult<EncodedResponse> {
        let call_result = self.dispatch(method, request).await;
        call_result.unwrap_or_else(|status| Err(status).into())
    }

    /// Registers a newly accepted message stream.
    pub fn on_socket_open(&self, socket: SocketId) {
        if let Ok(running) = self.ensure_running()
            && let ObjectProgram::Shard(shard) = &running.program
        {
            shard.on_socket_open(socket);
        }
    }

    /// Handles a message from a stream, and closes the stream if the shard cannot serve it. If the message
    /// was a publish that failed, returns the error so that it can be logged.
    ///
    /// A publish can take a long time, so the platform must not wait for one message to be handled before
    /// delivering the next.
    pub async fn on_message(&self, socket: SocketId, message: Bytes) -> Option<Status> {
        let running = self.ensure_running();
        if let Err(rejection) = &running
            && shard_count_redirect::shard_count_from_status(rejection).is_some()
        {
            send_failure(&self.platform, socket, rejection.clone());
            return None;
        }
        if let Ok(running) = running
            && let ObjectProgram::Shard(shard) = &running.program
        {
            let bytes = message.len();
            let work = pin!(Rc::clone(shard).on_message(socket, message));
            if let Ok(failure) = running.gate.serve(bytes, work).await {
                return failure;
            }
        }
        self.on_socket_close(socket);
        self.platform.close(socket, "the shard is not available");
        None
    }

    /// Removes a stream that has ended.
    pub fn on_socket_close(&self, socket: SocketId) {
        if let Some(running) = &*self.running.borrow()
            && let ObjectProgram::Shard(shard) = &running.program
        {
            shard.on_socket_close(socket);
        }
    }

    /// Handles the alarm.
    ///
    /// # Errors
    /// Fails if the storage cannot be opened, or if another object fails during a restore or reshard that
    /// this object has taken over from the operator's command. The platform should log the error and retry
    /// the alarm.
    pub async fn on_alarm(&self) -> Result<(), Status> {
        // Run both concurrently, so that an object that fails during a takeover cannot delay the program's
        // own work.
        let (takeover, program) = join(self.take_over_if_due(), self.run_program_alarm()).await;
        program.and(takeover)
    }

    async fn run_program_alarm(&self) -> Result<(), Status> {
        // A shard that is frozen for a reshard must not compact its archive, because its children will need
        // its current segments.
        if self.maintenance_job()?.is_stopped() || self.maintenance_job()?.is_frozen() {
            return Ok(());
        }
        let running = self.ensure_running()?;
        if let ObjectProgram::Shard(shard) = &running.program {
            running
                .gate
                .run_unless_stopped(pin!(Rc::clone(shard).on_alarm()))
                .await;
        }
        if let ObjectProgram::Dispatcher(dispatcher) = &running.program {
            dispatcher.on_alarm()?;
        }
        if let ObjectProgram::Files(files) = &running.program {
            running.gate.run_unless_stopped(pin!(files.on_alarm())).await;
        }
        Ok(())
    }

    /// Handles the host's own methods (layout, inspect, backup, restore and reshard), and forwards all others
    /// to the program. Each branch is boxed, so that a cold isolate compiles only those that it takes
    /// (decision 0001).
    async fn dispatch(&self, method: &str, request: Bytes) -> Result<CallResult<EncodedResponse>, Status> {
        // Expected: storing the shortened job lease may fail. This call can still be served, and the next
        // call retries the write.
        let _ = self.clamp_job_lease();
        if method == shard_layout::LAYOUT_METHOD {
            return Ok(Ok(EncodedResponse::from_message(&self.shard_layout()?)).into());
        }
        if method == crate::messages::reshard::METHOD {
            return Ok(to_call_result(self.run_reshard_step(request).boxed_local().await));
        }
        match OperatorCommand::from_call(method, &request)? {
            Some(command) => self.run_command(&command, method, request).boxed_local().await,
            None => self.call_program(method, request, None).await,
        }
    }

    /// Runs `command`, which is the parsed form of `method` and `request`, or forwards it to the program.
    async fn run_command(
        &self,
        command: &OperatorCommand,
        method: &str,
        request: Bytes,
    ) -> Result<CallResult<EncodedResponse>, Status> {
        let done = |result: Result<(), Status>| result.map(|()| CommandMessageBody::default());
        let response = match command {
            OperatorCommand::Step(CommandStep::Inspect) => self.inspect(),
            OperatorCommand::Step(CommandStep::BackupPause { backup, shards }) => {
                done(self.snapshot_and_pause(backup, *shards))
            }
            OperatorCommand::Step(CommandStep::BackupResume { backup }) => done(self.resume(backup)),
            OperatorCommand::BackupPage { backup, cursor, .. } => self.read_backup_page(backup, cursor).await,
            OperatorCommand::EndBackup { backup } => done(self.end_backup(backup.as_deref())),
            OperatorCommand::Step(CommandStep::RestoreStop {
                restore,
                backup,
                shards,
                high_water,
            }) => self.stop_for_restore(restore, backup, *shards, *high_water),
            OperatorCommand::RestorePiece {
                restore,
                offset,
                piece,
                ..
            } => done(self.buffer_piece(restore.as_deref(), *offset, piece)),
            OperatorCommand::CompareRegistry { sha256, page } => {
                let whole = OperatorCommand::CompareRegistry {
                    sha256: sha256.clone(),
                    page: self.whole_page(sha256, page)?,
                };
                let (method, request) = whole.to_call();
                return self.call_program(&method, request.into(), Some(&whole)).await;
            }
            OperatorCommand::DeleteErased(_) | OperatorCommand::ListErased { .. }
                if self.maintenance_job()?.phase == MaintenancePhase::Restored =>
            {
                self.run_on_restored_data(command)
            }
            OperatorCommand::RestorePage {
                restore,
                sha256,
                page,
                ..
            } => done(self.write_restore_page(restore, sha256, page).await),
            OperatorCommand::Step(CommandStep::RestoreCheck { restore }) => {
                done(self.check_restored(restore))
            }
            OperatorCommand::Step(CommandStep::RestoreStart { restore, others }) => {
                done(self.start_all_restored_objects(restore, others).await)
            }
            _ => return self.call_program(method, request, Some(command)).await,
        };
        Ok(to_call_result(response))
    }

    /// Forwards a call to the object's program. If the call is an operator command, `command` is the parsed
    /// form of `method` and `request`.
    async fn call_program(
        &self,
        method: &str,
        request: Bytes,
        command: Option<&OperatorCommand>,
    ) -> Result<CallResult<EncodedResponse>, Status> {
        let running = self.ensure_running()?;
        let bytes = request.len();
        let work = pin!(async {
            match (&running.program, command) {
                (ObjectProgram::Archive, _) => {
                    volume_object::handle(self.platform.sql(), method, request).into()
                }
                (ObjectProgram::Dispatcher(dispatcher), None) => Rc::clone(dispatcher)
                    .handle(method, request)
                    .boxed_local()
                    .await
                    .into(),
                (ObjectProgram::Dispatcher(dispatcher), Some(command)) => {
                    to_call_result(dispatcher.run_command(command))
                }
                (ObjectProgram::Files(files), None) => {
                    files.handle(method, request).boxed_local().await.into()
                }
                (ObjectProgram::Files(files), Some(command)) => to_call_result(files.run_command(command)),
                (ObjectProgram::Registry(registry), _) => registry(method, request)
                    .map(|response| EncodedResponse::from_bytes(&response))
                    .into(),
                (ObjectProgram::Shard(shard), None) => Rc::clone(shard).handle(method, request).await,
                (ObjectProgram::Sequencer(sequencer), _) => {
                    Rc::clone(sequencer).handle(method, &request).boxed_local().await
                }
                (ObjectProgram::Shard(shard), Some(command)) => to_call_result(shard.run_command(command)),
            }
        });
        running.gate.serve(bytes, work).await
    }

    /// Reports the object's size and state, even if its program cannot run.
    fn inspect(&self) -> Result<CommandMessageBody, Status> {
        let error = self.open().err().map(|status| status.message);
        let job = self.maintenance_job()?;
        let state = match error {
            _ if job.is_restore() => "restoring",
            Some(_) => "failing",
            None if job.is_frozen() || self.is_switching_shard_count(&job) => "paused",
            None if job
                .reshard_state()
                .is_some_and(|reshard| reshard.stage.is_switched()) =>
            {
                "pruning"
            }
            None if job.is_being_copied() => "copying",
            None if job.is_backup() => "backing-up",
            None => "serving",
        };
        let bytes = self.platform.sql().size_bytes().map_err(from_sql_error)?;
        let mut fields =
            json!({ "name": self.name.to_string(), "state": state, "bytes": bytes, "error": error });
        match job.reshard_state() {
            // An aborted reshard cannot be resumed (`reshard` would start a new one), so its target is not
            // reported.
            Some(reshard) if reshard.stage == Stage::Revoked => fields["isAbortingReshard"] = true.into(),
            Some(reshard) => fields["reshardTo"] = reshard.plan.to.into(),
            None => {}
        }
        if self.archive.is_some() && error.is_none() {
            let sql = self.platform.sql();
            let report = match self.name {
                ObjectName::Files => files::files_object::build_report(sql, &self.configuration),
                _ => storage_report::build_report(sql, &self.configuration, self.now_ms()),
            };
            fields["archive"] = report.map_err(from_sql_error)?;
        }
        if self.name == ObjectName::Dispatcher && error.is_none() {
            let counts =
                conclave_push::dispatcher::read_counts(self.platform.sql()).map_err(from_sql_error)?;
            fields["counts"] = counts.into_iter().collect();
        }
        Ok(fields.into())
    }

    fn ensure_running(&self) -> Result<Rc<RunningProgram<P>>, Status> {
        if let Some(running) = &*self.running.borrow() {
            return Ok(Rc::clone(running));
        }
        let job = self.maintenance_job()?;
        if job.is_restore() {
            return Err(Status::unavailable(
                "the deployment is being restored from a backup",
            ));
        }
        if let Some(reshard) = job.reshard_state().filter(|reshard| reshard.stage.is_stopped()) {
            // Redirect to the old shard count. A Worker may already be configured with the new count, but
            // must keep using the old shards throughout the copy.
            return Err(shard_count_redirect::moved_error(reshard.plan.from));
        }
        let running = Rc::new(match self.open_program() {
            // A snapshot's triggers can block a migration. Serving matters more than a backup or a reshard,
            // so drop the snapshot and retry.
            Err(_) if job.is_backup() => self.discard_snapshot().and_then(|()| self.open_program())?,
            Err(_) if job.is_being_copied() => self.invalidate_copy().and_then(|()| self.open_program())?,
            opened => opened?,
        });
        self.running.replace(Some(Rc::clone(&running)));
        Ok(running)
    }

    fn open_program(&self) -> Result<RunningProgram<P>, Status> {
        let gate = OutputGate::new(self.platform.clone());
        let configuration = Rc::clone(&self.configuration);
        let access = self.maintenance_job()?.shard_access();
        let program = match self.name {
            ObjectName::Shard(index) => {
                ObjectProgram::Shard(Shard::open(gate.clone(), index, configuration, access)?)
            }
            ObjectName::Sequencer => ObjectProgram::Sequencer(Sequencer::open(gate.clone(), configuration)?),
            ObjectName::Dispatcher => {
                ObjectProgram::Dispatcher(DispatcherObject::open(gate.clone(), &configuration)?)
            }
            ObjectName::Registry => ObjectProgram::Registry((self.open_registry)(&self.platform)?),
            ObjectName::Files => {
                ObjectProgram::Files(Box::new(FilesObject::open(gate.clone(), configuration)?))
            }
            ObjectName::Archive { .. } | ObjectName::FileVolume(_) => {
                migration::migrate(self.platform.sql(), &volume_object::SCHEMA)?;
                ObjectProgram::Archive
            }
        };
        Ok(RunningProgram { program, gate })
    }

    /// Stops the object's program (the logic that serves its calls) abruptly, as a crash would, and closes
    /// its streams.
    fn halt_program(&self) {
        if let Some(running) = self.running.take() {
            running.gate.stop();
        }
        for socket in self.platform.sockets() {
            self.platform.close(socket, "the operator stopped the shard");
        }
    }

    fn maintenance_job(&self) -> Result<MaintenanceJob, Status> {
        let job = match self.job.take() {
            Some(job) => job,
            // Set the takeover alarm again on load, because the platform may have given up retrying it.
            None => MaintenanceJob::load(self.platform.sql())
                .inspect(|job| self.schedule_takeover(job))
                .map_err(from_sql_error)?,
        };
        self.job.replace(Some(job.clone()));
        Ok(job)
    }

    /// Runs `change` and persists `job` in one transaction. Also renews the operator command's lease on the
    /// job.
    fn commit_job(
        &self,
        job: MaintenanceJob,
        change: &dyn Fn() -> Result<(), SqlError>,
    ) -> Result<(), Status> {
        let job = self.with_new_lease(job);
        let sql = self.platform.sql();
        sql.transaction(|| change().and_then(|()| job.store(sql)))
            .map_err(from_sql_error)?;
        self.schedule_takeover(&job);
        if let Some(running) = &*self.running.borrow()
            && let ObjectProgram::Shard(shard) = &running.program
        {
            shard.set_access(job.shard_access());
        }
        self.job.replace(Some(job));
        Ok(())
    }

    fn now_ms(&self) -> u64 {
        self.platform.now_ns() / 1_000_000
    }
}

fn to_call_result(response: Result<CommandMessageBody, Status>) -> CallResult<EncodedResponse> {
    response
        .map(|response| EncodedResponse::from_bytes(&response.encode()))
        .into()
}
