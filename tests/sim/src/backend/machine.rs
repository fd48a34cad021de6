//! Implements the platform traits for one run of a simulated object.

use std::{future::Future, rc::Rc};

use conclave_topiclog::platform::{CallError, ObjectName, ObjectPlatform, Platform, Post, SocketId};

use super::{
    bucket::Folder,
    bugs::Bug,
    edge::Connection,
    object::Object,
    planted, receivers,
    run::{Lost, Run},
    storage::View,
    world::World,
};

#[derive(Clone)]
pub(super) struct Machine {
    world: Rc<World>,
    object: Rc<Object>,
    run: Rc<Run>,
}

impl Machine {
    pub(super) fn new(world: Rc<World>, object: Rc<Object>, run: Rc<Run>) -> Self {
        Self { world, object, run }
    }

    fn broken(_: Lost) -> CallError {
        CallError::OutcomeUnknown {
            reason: "the object broke".to_owned(),
        }
    }
}

impl Platform for Machine {
    type Passed = bytes::Bytes;
    type Upstream = Connection;

    fn now_ns(&self) -> u64 {
        self.object.clock_ns(&self.world)
    }

    fn random(&self, bytes: &mut [u8]) {
        self.world.random.fill(bytes);
    }

    async fn call(
        &self,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, CallError> {
        self.run.pass_gate(&self.world).await.map_err(Self::broken)?;
        if method == "apply" {
            self.world.decision_leaves(&self.object, to);
        }
        let false_success = planted::false_success(&self.world, method, &request);
        let answer = self.world.call(to, method, request, deadline_ms).await;
        answer.or_else(|error| false_success.ok_or(error))
    }

    async fn connect(&self, _shard: u32) -> Result<Connection, CallError> {
        panic!("objects open no streams")
    }

    async fn delay(&self, milliseconds: u32) {
        assert!(
            (1..=64).any(|shards| milliseconds == conclave_topiclog::host::pause_ms_max(shards))
                || self.object.name == ObjectName::Shard(0) && self.world.reshard_faults.has_begun(),
            "an object's only timers end the pause of a backup, and a rest in a reshard that it has taken over"
        );
        self.world.sleep_ms(milliseconds.into()).await;
    }

    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.object.spawn(&self.world, &self.run, task);
    }
}

impl ObjectPlatform for Machine {
    type Bucket = Folder;
    type Sql = View;

    fn bucket(&self, lender: Option<u32>) -> Option<Folder> {
        self.world.bucket.is_bound.get().then(|| Folder {
            world: Rc::clone(&self.world),
            owner: lender.map_or(self.object.name, ObjectName::Shard),
        })
    }

    fn sql(&self) -> &View {
        assert!(
            !self.run.cancellation.is_cancelled(),
            "a run that is over touches its storage"
        );
        &self.run.view
    }

    async fn sync(&self) -> Result<(), CallError> {
        if self.world.has(Bug::DurabilityRelaxed) {
            return Ok(());
        }
        self.run.wait_until_durable().await.map_err(Self::broken)
    }

    fn set_alarm(&self, at_ms: u64) {
        self.run.view.set_alarm(at_ms);
    }

    async fn post(&self, post: Post, deadline_ms: u32) -> Option<u16> {
        self.run.pass_gate(&self.world).await.ok()?;
        receivers::post(&self.world, post, deadline_ms).await
    }

    fn send(&self, socket: SocketId, message: Vec<u8>) {
        self.object.send(&self.world, &self.run, socket, message);
    }

    fn sockets(&self) -> Vec<SocketId> {
        self.object.sockets.borrow().keys().copied().collect()
    }

    fn attach(&self, socket: SocketId, attachment: Option<&[u8]>) {
        assert!(
            attachment.is_none_or(|bytes| bytes.len() <= 2_000),
            "an attachment is too long"
        );
        if let Some(pipe) = self.object.sockets.borrow().get(&socket) {
            pipe.attachment.replace(attachment.map(<[u8]>::to_vec));
        }
    }

    fn attachment(&self, socket: SocketId) -> Option<Vec<u8>> {
        self.object
            .sockets
            .borrow()
            .get(&socket)?
            .attachment
            .borrow()
            .clone()
    }

    fn close(&self, socket: SocketId, _reason: &str) {
        self.object.close_socket(socket);
    }
}
