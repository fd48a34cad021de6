//! Handles the messages that a session sends over its stream to a shard: registrations, reads and publishes.

use std::rc::Rc;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    ToShard,
    from_shard::{Message as Outgoing, Stored},
    to_shard::{Message as Incoming, Store},
};

use super::{Shard, subscribers::send};
use crate::{
    answer,
    platform::{ObjectPlatform, SocketId},
    status,
};

impl<P: ObjectPlatform> Shard<P> {
    /// Handles a message from a stream, and closes the stream if the message is malformed or unknown. If the
    /// message was a publish that failed, returns its error for logging.
    pub async fn message(self: Rc<Self>, socket: SocketId, message: Bytes) -> Option<Status> {
        let decoded = answer::decode_request::<ToShard>(message.clone()).ok();
        let record = async {
            self.deployment_record.check_count(&message).await?;
            self.deployment_record.ensure().await
        };
        let answer = match decoded.and_then(|decoded| decoded.message) {
            Some(Incoming::Store(store)) => return self.store_for(socket, store).await,
            Some(Incoming::Register(register)) => record.await.and_then(|record| {
                self.subscribers
                    .register(&self.platform, socket, register, &record.router_instance)
                    .map_err(status::from_sql_error)
            }),
            Some(Incoming::Read(read)) => match record.await {
                Ok(_) => self.read_runs(&read).await.map(Outgoing::Page),
                Err(refusal) => Err(refusal),
            },
            None => {
                self.platform.close(socket, "failed to decode a message");
                return None;
            }
        };
        match answer {
            Ok(outgoing) => send(&self.platform, socket, outgoing),
            Err(failure) => refuse_message(&self.platform, socket, failure),
        }
        None
    }

    /// Handles a publish sent over a stream exactly like a "store" call. A failure is sent in the response,
    /// leaving the stream open, and is also returned for logging.
    async fn store_for(self: &Rc<Self>, socket: SocketId, Store { id, request }: Store) -> Option<Status> {
        let answered = Rc::clone(self).handle("store", request).await;
        let failure = answered.result.as_ref().err().cloned();
        let answer = answered.encode().into();
        send(&self.platform, socket, Outgoing::Stored(Stored { id, answer }));
        failure
    }
}

/// Responds to a stream's message with `failure`, which makes the session end the stream.
pub(crate) fn refuse_message(platform: &impl ObjectPlatform, socket: SocketId, failure: Status) {
    send(platform, socket, Outgoing::Failure(answer::to_failure(failure)));
}
