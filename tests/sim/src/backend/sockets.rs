//! Accepts and closes an object's streams, and passes their messages through the output gate.

use std::rc::Rc;

use conclave_topiclog::platform::SocketId;
use futures_util::FutureExt as _;

use super::{
    bugs::Bug,
    object::Object,
    object_run::{ObjectRun, WorkKind},
    pipe::Pipe,
    world::World,
};

impl Object {
    /// Delivers the queued messages whose preceding writes are durable.
    pub(super) fn flush_output_gate(self: &Rc<Self>, world: &Rc<World>, run: &Rc<ObjectRun>) {
        loop {
            let next = {
                let mut gated = run.gated.borrow_mut();
                match gated.front() {
                    Some((position, ..)) if *position <= run.view.durable_count() => gated.pop_front(),
                    _ => None,
                }
            };
            let Some((_, socket, message)) = next else { break };
            self.deliver(world, socket, message);
        }
    }

    /// Sends a message on a stream, once the preceding writes are durable.
    pub(super) fn send(
        self: &Rc<Self>,
        world: &Rc<World>,
        run: &Rc<ObjectRun>,
        socket: SocketId,
        message: Vec<u8>,
    ) {
        if !self.is_current(run) {
            return;
        }
        let position = match world.bug {
            Some(Bug::OutputGateIgnored | Bug::DurabilityRelaxed) => 0,
            _ => run.view.written_count(),
        };
        run.gated.borrow_mut().push_back((position, socket, message));
        self.flush_output_gate(world, run);
    }

    fn deliver(&self, world: &Rc<World>, socket: SocketId, message: Vec<u8>) {
        if let Some(pipe) = self.sockets.borrow().get(&socket) {
            pipe.send_to_worker(world, message);
        }
    }

    pub(super) fn close_sockets(&self) {
        for pipe in std::mem::take(&mut *self.sockets.borrow_mut()).into_values() {
            pipe.close();
        }
    }

    pub(super) fn close_socket(&self, socket: SocketId) {
        let pipe = self.sockets.borrow_mut().remove(&socket);
        if let Some(pipe) = pipe {
            pipe.close();
        }
    }

    /// Accepts a new stream from a Worker and returns its socket id and pipe.
    pub(super) fn connect(self: &Rc<Self>, world: &Rc<World>) -> (SocketId, Rc<Pipe>) {
        let run = self.current_or_new_run(world);
        let socket = SocketId(world.next_socket());
        let pipe = Rc::new(Pipe::default());
        self.sockets.borrow_mut().insert(socket, Rc::clone(&pipe));
        if let Some(host) = run.program() {
            host.on_socket_open(socket);
        }
        (socket, pipe)
    }

    /// Removes a stream that the peer has closed, and notifies the object if it is running.
    pub(super) fn disconnect(&self, socket: SocketId) {
        self.sockets.borrow_mut().remove(&socket);
        let run = self.run.borrow().clone();
        if let Some(host) = run.and_then(|run| run.program()) {
            host.on_socket_close(socket);
        }
    }

    /// Accepts a message from a stream and returns a future that handles it.
    pub(super) fn receive(
        self: &Rc<Self>,
        world: &Rc<World>,
        socket: SocketId,
        message: Vec<u8>,
    ) -> impl Future<Output = ()> + use<> {
        let run = self.current_or_new_run(world);
        let guarded = run.program().map(|host| {
            let work = async move { host.on_message(socket, message.into()).await };
            self.with_crash_points(world, &run, WorkKind::Request, work)
                .boxed_local()
        });
        async move {
            if let Some(guarded) = guarded {
                guarded.await;
            }
        }
    }
}
