//! Implements the platform traits for one run of a simulated object.

use std::{future::Future, rc::Rc};

use conclave_topiclog::{
    messages::call_result,
    platform::{
        CallError, CallResult, ObjectName, ObjectPlatform, Platform, PushRequest, PushResponse, SocketId,
    },
};

use super::{
    bucket::Folder,
    bugs::Bug,
    edge::Connection,
    object::Object,
    object_run::{ObjectRun, WritesLost},
    planted_bugs, receivers,
    storage::StorageView,
    world::World,
};

#[derive(Clone)]
pub(super) struct ObjectRuntime {
    pub(super) world: Rc<World>,
    object: Rc<Object>,
    run: Rc<ObjectRun>,
}

impl ObjectRuntime {
    pub(super) fn new(world: Rc<World>, object: Rc<Object>, run: Rc<ObjectRun>) -> Self {
        Self { world, object, run }
    }

    fn crash_error(_: WritesLost) -> CallError {
        CallError::OutcomeUnknown {
            reason: "the object broke".to_owned(),
        }
    }
}

impl Platform for ObjectRuntime {
    type EncodedBody = bytes::Bytes;
    type Upstream = Connection;

    fn now_ns(&self) -> u64 {
        self.object.clock_ns(&self.world)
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
        self.run
            .wait_for_output_gate(&self.world)
            .await
            .map_err(Self::crash_error)?;
        if method == "apply" {
            self.world.on_decision_sent(&self.object, to);
        }
        let false_success = planted_bugs::false_success(&self.world, method, &request);
        let response = self.world.call(to, method, request, deadline_ms).await;
        response.or_else(|error| false_success.ok_or(error))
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

    async fn connect(&self, _shard: u32) -> Result<Connection, CallError> {
        panic!("objects open no streams")
    }

    async fn delay(&self, milliseconds: u32) {
        assert!(
            (1..=64).any(|shards| milliseconds == conclave_topiclog::messages::command::pause_ms_max(shards))
                || self.object.name == ObjectName::Shard(0) && self.world.reshard_faults.has_started(),
            "an object's only timers end the pause of a backup, and a rest in a reshard that it has taken over"
        );
        self.world.sleep_ms(milliseconds.into()).await;
    }

    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.object.spawn(&self.world, &self.run, task);
    }
}

impl ObjectPlatform for ObjectRuntime {
    type Bucket = Folder;
    type Sql = StorageView;

    fn bucket(&self, lender: Option<u32>) -> Option<Folder> {
        self.world.bucket.is_bound.get().then(|| Folder {
            world: Rc::clone(&self.world),
            owner: lender.map_or(self.object.name, ObjectName::Shard),
        })
    }

    fn sql(&self) -> &StorageView {
        assert!(
            !self.run.cancellation.is_cancelled(),
            "a run that is over touches its storage"
        );
        &self.run.view
    }

    async fn sync(&self) -> Result<(), CallError> {
        if self.world.has_bug(Bug::DurabilityRelaxed) {
            return Ok(());
        }
        self.run.wait_until_durable().await.map_err(Self::crash_error)
    }

    fn set_alarm(&self, at_ms: u64) {
        self.run.view.set_alarm(at_ms);
    }

    async fn post_push_request(&self, post: PushRequest, deadline_ms: u32) -> Option<PushResponse> {
        self.run.wait_for_output_gate(&self.world).await.ok()?;
        receivers::post(&self.world, post, deadline_ms).await
    }

    fn send(&self, socket: SocketId, message: Vec<u8>) {
        self.object.send(&self.world, &self.run, socket, message);
    }

    fn sockets(&self) -> Vec<SocketId> {
        self.object.sockets.borrow().keys().copied().collect()
    }

    fn set_attachment(&self, socket: SocketId, attachment: Option<&[u8]>) {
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
