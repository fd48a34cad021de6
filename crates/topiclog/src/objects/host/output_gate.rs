//! An output gate between an object's program and its platform, which lets the host pause or stop the
//! program.
//!
//! A paused program can still write to storage, but its responses, calls and stream messages are held back.
//! From the outside it looks like an object with a slow disk. A stopped program is never polled again, as if
//! it had crashed.

use std::{
    cell::{Cell, RefCell},
    pin::pin,
    rc::Rc,
};

use conclave_grpc_web::Status;
use futures_channel::oneshot;
use futures_util::future::{Either, FutureExt as _, Shared, select};

use conclave_limits::LeasePool;

use crate::{
    messages::call_result,
    platform::{
        CallError, CallResult, ObjectName, ObjectPlatform, Platform, PushRequest, PushResponse, SocketId,
    },
};

/// The maximum total size of the requests that can queue up during one pause, in bytes.
const WAITING_BYTES_MAX: usize = 16 << 20;
/// The memory overhead of a queued call, excluding its request, in bytes.
const CALL_BYTES: usize = 4 << 10;

/// A one-shot signal that wakes all its listeners when it is dropped.
struct DropSignal {
    _sender: oneshot::Sender<()>,
    dropped: Shared<oneshot::Receiver<()>>,
}

impl DropSignal {
    fn new() -> Self {
        let (sender, receiver) = oneshot::channel();
        Self {
            _sender: sender,
            dropped: receiver.shared(),
        }
    }

    fn listen(signal: &RefCell<Option<Self>>) -> Option<Shared<oneshot::Receiver<()>>> {
        signal.borrow().as_ref().map(|signal| signal.dropped.clone())
    }
}

#[derive(Default)]
struct GateState {
    running: RefCell<Option<DropSignal>>,
    pause: RefCell<Option<DropSignal>>,
    waiting_bytes: Cell<usize>,
    /// Stream messages held back during a pause. Only work that started before the pause can add to them.
    unsent: RefCell<Vec<(Vec<SocketId>, Vec<u8>)>>,
}

/// A platform wrapper that lets the host pause or stop an object's program. A new gate is created each time
/// the program is opened.
#[derive(Clone)]
pub(super) struct OutputGate<P> {
    platform: P,
    state: Rc<GateState>,
}

impl<P: ObjectPlatform> OutputGate<P> {
    pub(super) fn new(platform: P) -> Self {
        let state = Rc::new(GateState::default());
        state.running.replace(Some(DropSignal::new()));
        Self { platform, state }
    }

    /// Holds back all output until [`OutputGate::resume`], or for `limit_ms` at most.
    pub(super) fn pause(&self, limit_ms: u32) {
        let signal = DropSignal::new();
        let gate = self.clone();
        let resumed = signal.dropped.clone();
        self.state.pause.replace(Some(signal));
        self.spawn(async move {
            if let Either::Right(_) = select(resumed, pin!(gate.platform.delay(limit_ms))).await {
                gate.resume();
            }
        });
    }

    /// Ends the pause and sends the stream messages that were held back. Returns whether the gate was paused.
    pub(super) fn resume(&self) -> bool {
        for (sockets, message) in self.state.unsent.take() {
            self.platform.send_to_all(&sockets, &message);
        }
        self.state.waiting_bytes.set(0);
        self.state.pause.take().is_some()
    }

    /// Stops the object's program (the logic that serves its calls) by cancelling all its pending work.
    pub(super) fn stop(&self) {
        self.state.running.take();
    }

    /// Runs `work` for a request of size `bytes`. While the gate is paused, the work does not start and its
    /// result is not returned.
    pub(super) async fn serve<T>(
        &self,
        bytes: usize,
        work: impl Future<Output = T> + Unpin,
    ) -> Result<T, Status> {
        if self.is_paused() {
            let waiting_bytes = self.state.waiting_bytes.get() + CALL_BYTES + bytes;
            if waiting_bytes > WAITING_BYTES_MAX {
                return Err(Status::unavailable(
                    "too many calls are waiting for a backup to start; nothing was stored",
                ));
            }
            self.state.waiting_bytes.set(waiting_bytes);
        }
        let gated = pin!(async {
            self.wait_while_paused().await;
            let output = work.await;
            self.wait_while_paused().await;
            output
        });
        self.run_unless_stopped(gated)
            .await
            .ok_or_else(|| Status::unavailable("the operator stopped the object; the call may have run"))
    }

    /// Runs `work` to completion, or cancels it and returns `None` as soon as the program is stopped.
    pub(super) async fn run_unless_stopped<T>(&self, work: impl Future<Output = T> + Unpin) -> Option<T> {
        match select(DropSignal::listen(&self.state.running)?, work).await {
            Either::Left(_) => None,
            Either::Right((output, _)) => Some(output),
        }
    }

    fn is_paused(&self) -> bool {
        self.state.pause.borrow().is_some()
    }

    async fn wait_while_paused(&self) {
        while let Some(resumed) = DropSignal::listen(&self.state.pause) {
            let _ = resumed.await;
        }
    }
}

impl<P: ObjectPlatform> Platform for OutputGate<P> {
    type EncodedBody = P::EncodedBody;
    type Upstream = P::Upstream;

    fn now_ns(&self) -> u64 {
        self.platform.now_ns()
    }

    fn fill_random(&self, bytes: &mut [u8]) {
        self.platform.fill_random(bytes);
    }

    async fn call(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, CallError> {
        self.wait_while_paused().await;
        self.platform.call(to, method, request, deadline_ms).await
    }

    async fn call_passthrough(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<CallResult<Self::EncodedBody>, CallError> {
        let answer = self.call(to, method, request, deadline_ms).await?;
        Ok(call_result::decode_passthrough(answer))
    }

    async fn connect(&self, shard: u32) -> Result<P::Upstream, CallError> {
        self.platform.connect(shard).await
    }

    async fn delay(&self, milliseconds: u32) {
        self.platform.delay(milliseconds).await;
    }

    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        let gate = self.clone();
        let task = task.boxed_local();
        self.platform.spawn(async move {
            gate.run_unless_stopped(task).await;
        });
    }
}

#[deny(
    clippy::missing_trait_methods,
    reason = "a default would hide the platform's own method"
)]
impl<P: ObjectPlatform> ObjectPlatform for OutputGate<P> {
    type Bucket = P::Bucket;
    type Sql = P::Sql;

    fn bucket(&self, lender: Option<u32>) -> Option<P::Bucket> {
        self.platform.bucket(lender)
    }

    fn sql(&self) -> &P::Sql {
        self.platform.sql()
    }

    fn shared_memory_pool(&self, own: LeasePool) -> LeasePool {
        self.platform.shared_memory_pool(own)
    }

    async fn sync(&self) -> Result<(), CallError> {
        // Block the shard's commit loop during a pause, so that its pushes do not pile up.
        self.wait_while_paused().await;
        self.platform.sync().await
    }

    fn set_alarm(&self, at_ms: u64) {
        self.platform.set_alarm(at_ms);
    }

    async fn post_push_request(&self, post: PushRequest, deadline_ms: u32) -> Option<PushResponse> {
        self.wait_while_paused().await;
        self.platform.post_push_request(post, deadline_ms).await
    }

    fn send(&self, socket: SocketId, message: Vec<u8>) {
        match self.is_paused() {
            true => self.send_to_all(&[socket], &message),
            false => self.platform.send(socket, message),
        }
    }

    fn send_to_all(&self, sockets: &[SocketId], message: &[u8]) {
        match self.is_paused() {
            true => self
                .state
                .unsent
                .borrow_mut()
                .push((sockets.to_vec(), message.to_vec())),
            false => self.platform.send_to_all(sockets, message),
        }
    }

    fn sockets(&self) -> Vec<SocketId> {
        self.platform.sockets()
    }

    fn set_attachment(&self, socket: SocketId, attachment: Option<&[u8]>) {
        self.platform.set_attachment(socket, attachment);
    }

    fn attachment(&self, socket: SocketId) -> Option<Vec<u8>> {
        self.platform.attachment(socket)
    }

    fn close(&self, socket: SocketId, reason: &str) {
        self.platform.close(socket, reason);
    }
}
