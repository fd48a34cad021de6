//! Simulates a message stream between a Worker's session and a shard. Without faults, both directions are
//! ordered.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    rc::Rc,
    task::Waker,
};

use conclave_proto::conclave::internal::v1::{ToShard, to_shard};
use conclave_topiclog::platform::SocketId;
use prost::Message as _;

use super::{fault_script::MessageFate, faults::Fault, object::Object, planted_bugs, world::World};

/// Both directions of one stream.
#[derive(Default)]
pub(super) struct Pipe {
    /// Messages in transit to the Worker.
    sent: RefCell<VecDeque<Vec<u8>>>,
    /// Messages that have reached the Worker but have not been read yet.
    pub(super) arrived: RefCell<VecDeque<Vec<u8>>>,
    to_shard: RefCell<VecDeque<Vec<u8>>>,
    overtaken: RefCell<Option<Vec<u8>>>,
    filter: planted_bugs::StreamFilter,
    is_carrying: Cell<bool>,
    is_delivering: Cell<bool>,
    pub(super) attachment: RefCell<Option<Vec<u8>>>,
    pub(super) is_closed: Cell<bool>,
    pub(super) waker: RefCell<Option<Waker>>,
}

impl Pipe {
    pub(super) fn close(&self) {
        self.is_closed.set(true);
        self.wake();
    }

    fn wake(&self) {
        self.waker.borrow_mut().take().iter().for_each(Waker::wake_by_ref);
    }

    pub(super) fn send_to_worker(self: &Rc<Self>, world: &Rc<World>, message: Vec<u8>) {
        let Some(message) = self.filter.filter_message(world, message) else {
            return;
        };
        let overtaken = self.overtaken.borrow_mut().take();
        let fate = if world.should_inject(Fault::Stream) {
            match world.random.below(8) {
                // A socket is reliable until it disconnects. Only pushes are dropped, duplicated or
                // reordered, because a session must treat them as hints
                // (docs/decisions/0012-streams-and-websocket-calls.md).
                0 => {
                    self.close();
                    return;
                }
                1 | 2 if planted_bugs::is_push(&message) => MessageFate::Drop,
                3 | 4 if planted_bugs::is_push(&message) => MessageFate::Duplicate,
                5 | 6 if planted_bugs::is_push(&message) => MessageFate::Overtake,
                _ => MessageFate::Deliver,
            }
        } else {
            world.script.fate_of_message(&message)
        };
        match fate {
            MessageFate::Deliver => self.sent.borrow_mut().push_back(message),
            MessageFate::Drop => {}
            MessageFate::Duplicate => self.sent.borrow_mut().extend([message.clone(), message]),
            MessageFate::Overtake => *self.overtaken.borrow_mut() = Some(message),
        }
        self.sent.borrow_mut().extend(overtaken);
        if self.is_carrying.replace(true) {
            return;
        }
        let pipe = Rc::clone(self);
        let carrier = Rc::clone(world);
        world.executor.spawn(async move {
            loop {
                carrier.wait_for_network().await;
                let Some(message) = pipe.sent.borrow_mut().pop_front() else {
                    break;
                };
                pipe.arrived.borrow_mut().push_back(message);
                pipe.wake();
            }
            pipe.is_carrying.set(false);
        });
    }

    /// Queues a message for the shard. The shard handles messages in order, except that it does not wait for
    /// a publish to finish before it handles the next message.
    pub(super) fn send_to_shard(
        self: &Rc<Self>,
        world: &Rc<World>,
        object: &Rc<Object>,
        socket: SocketId,
        message: Vec<u8>,
    ) {
        self.to_shard.borrow_mut().push_back(message);
        if self.is_delivering.replace(true) {
            return;
        }
        let pipe = Rc::clone(self);
        let carrier = Rc::clone(world);
        let object = Rc::clone(object);
        world.executor.spawn(async move {
            loop {
                carrier.wait_for_network().await;
                let Some(message) = pipe.to_shard.borrow_mut().pop_front() else {
                    break;
                };
                if pipe.is_closed.get() {
                    break;
                }
                let decoded = ToShard::decode(&message[..]).expect("a message to a shard decodes");
                let handled = object.receive(&carrier, socket, message);
                match decoded.message {
                    Some(to_shard::Message::Store(_)) => carrier.executor.spawn(handled),
                    _ => handled.await,
                }
            }
            pipe.is_delivering.set(false);
        });
    }
}
