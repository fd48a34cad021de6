//! Simulates a Worker, which is the platform that the stateless `Backend` runs on. A Worker may crash at any
//! time and lose all work in progress.

use std::{
    cell::{Cell, RefCell},
    future::Future,
    rc::Rc,
    task::{Context, Poll},
};

use conclave_topiclog::{
    Backend, ShardLinks,
    messages::call_result,
    platform::{CallError, CallResult, ObjectName, Platform, ShardStream, SocketId},
};

use super::{cancellation::CancellationToken, object::Object, pipe::Pipe, world::World};

/// An edge location, which runs one Worker at a time and can restart it.
pub(super) struct Edge {
    world: Rc<World>,
    clock_offset_ns: Rc<Cell<i64>>,
    now: RefCell<(CancellationToken, Rc<Backend<Worker>>)>,
}

impl Edge {
    pub(super) fn new(world: &Rc<World>) -> Self {
        let clock_offset_ns = Rc::new(Cell::new(0));
        let now = RefCell::new(start_worker(world, &clock_offset_ns));
        Self {
            world: Rc::clone(world),
            clock_offset_ns,
            now,
        }
    }

    /// Returns the cancellation token and the backend of the current Worker.
    pub(super) fn current(&self) -> (CancellationToken, Rc<Backend<Worker>>) {
        self.now.borrow().clone()
    }

    /// Makes later publishes at this location reuse a stream's shard connections for as long as they are
    /// open.
    pub(super) fn set_shard_links(&self, links: ShardLinks<Worker>) {
        let (_, backend) = &mut *self.now.borrow_mut();
        *backend = Rc::new(backend.with_shard_links(links));
    }

    /// Replaces the Worker and cancels all its running work.
    pub(super) fn restart(&self) {
        let fresh = start_worker(&self.world, &self.clock_offset_ns);
        let (cancellation, _) = self.now.replace(fresh);
        cancellation.cancel();
    }

    pub(super) fn set_clock_offset_ns(&self, offset_ns: i64) {
        self.clock_offset_ns.set(offset_ns);
    }
}

fn start_worker(
    world: &Rc<World>,
    clock_offset_ns: &Rc<Cell<i64>>,
) -> (CancellationToken, Rc<Backend<Worker>>) {
    let worker = Worker::new(world, Rc::clone(clock_offset_ns));
    let cancellation = worker.cancellation.clone();
    let mut configuration = world.configuration();
    // Give many Workers a wrong initial shard count. Skip this if a bug is planted, because the bug may
    // re-encode a request and drop its shard count.
    if world.bug.is_none() && world.random.chance(500) {
        Rc::make_mut(&mut configuration).shard_count = [1, 2, 3, 16, 32][world.random.below(5)];
    }
    (cancellation, Rc::new(Backend::new(worker, configuration)))
}

/// The platform of a simulated Worker.
#[derive(Clone)]
pub struct Worker {
    world: Rc<World>,
    cancellation: CancellationToken,
    clock_offset_ns: Rc<Cell<i64>>,
}

impl Worker {
    pub(super) fn new(world: &Rc<World>, clock_offset_ns: Rc<Cell<i64>>) -> Self {
        Self {
            world: Rc::clone(world),
            cancellation: CancellationToken::default(),
            clock_offset_ns,
        }
    }
}

/// The Worker's end of a stream.
pub struct Connection {
    world: Rc<World>,
    object: Rc<Object>,
    socket: SocketId,
    pipe: Rc<Pipe>,
}

impl Platform for Worker {
    type EncodedBody = bytes::Bytes;
    type Upstream = Connection;

    fn now_ns(&self) -> u64 {
        self.world
            .wall_ns()
            .saturating_add_signed(self.clock_offset_ns.get())
    }

    fn fill_random(&self, bytes: &mut [u8]) {
        self.world.random.fill(bytes);
    }

    async fn call(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, CallError> {
        self.world.call(to, method, request, deadline_ms).await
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

    async fn connect(&self, shard: u32) -> Result<Connection, CallError> {
        self.world.wait_for_network().await;
        let object = self.world.object(ObjectName::Shard(shard));
        let (socket, pipe) = object.connect(&self.world);
        Ok(Connection {
            world: Rc::clone(&self.world),
            object,
            socket,
            pipe,
        })
    }

    async fn delay(&self, milliseconds: u32) {
        let milliseconds = milliseconds.max(self.world.script.delay_ms_min.get());
        self.world.sleep_ms(milliseconds.into()).await;
    }

    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        let cancellation = self.cancellation.clone();
        self.world.executor.spawn(async move {
            cancellation.run_until_cancelled(task).await;
        });
    }
}

impl ShardStream for Connection {
    fn send(&self, message: Vec<u8>) {
        if !self.pipe.is_closed.get() {
            self.pipe
                .send_to_shard(&self.world, &self.object, self.socket, message);
        }
    }

    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<Option<Vec<u8>>> {
        if let Some(message) = self.pipe.arrived.borrow_mut().pop_front() {
            return Poll::Ready(Some(message));
        }
        if self.pipe.is_closed.get() {
            return Poll::Ready(None);
        }
        *self.pipe.waker.borrow_mut() = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.pipe.is_closed.set(true);
        self.object.disconnect(self.socket);
    }
}
