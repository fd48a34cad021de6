//! Sends the commands that erase a user to the objects that hold the user's data
//! (docs/decisions/0082-erasure.md).

use conclave_grpc_web::Status;
use futures_util::future::join_all;
use serde_json::json;

use super::{Backend, operator_commands::COMMAND_DEADLINE_MS};
use crate::{
    messages::command::{CommandMessageBody, ErasedData, OperatorCommand},
    platform::{ObjectName, Platform},
};

impl<P: Platform> Backend<P> {
    /// Removes a user's id from every object. The Registry goes first because it may reject the command. The
    /// other objects do not depend on its result, so retrying completes an interrupted erasure.
    pub(super) async fn erase_user(&self, command: &OperatorCommand) -> Result<CommandMessageBody, Status> {
        let response = self.run_access_command(command).await?;
        let shards = (0..self.routing.shard_count()).map(ObjectName::Shard);
        // Include the files object even if files are disabled, because they may have been enabled in the
        // past.
        let objects = Vec::from_iter(shards.chain([ObjectName::Dispatcher, ObjectName::Files]));
        self.send_command_to_all(&objects, command, COMMAND_DEADLINE_MS)
            .await?;
        Ok(response)
    }

    /// Has each object delete its share of `erased`. The response's `isDone` is false if a shard has more
    /// envelopes left than one call deletes.
    pub(super) async fn delete_erased(&self, erased: &ErasedData) -> Result<CommandMessageBody, Status> {
        let shards = (0..self.routing.shard_count()).map(|index| {
            let mut topics = erased.topics.clone();
            topics.retain(|topic| self.routing.shard_for(topic.as_bytes()) == index);
            let files = Vec::new();
            (ObjectName::Shard(index), ErasedData { topics, files })
        });
        let files = ErasedData {
            topics: Vec::new(),
            files: erased.files.clone(),
        };
        let calls = shards
            .chain([(ObjectName::Files, files)])
            .filter(|(_, share)| *share != ErasedData::default())
            .map(|(object, share)| async move {
                self.send_command(object, &OperatorCommand::DeleteErased(share), COMMAND_DEADLINE_MS)
                    .await
            });
        let mut is_done = true;
        for response in join_all(calls).await {
            is_done &= response?.fields["isDone"] == true;
        }
        Ok(json!({ "isDone": is_done }).into())
    }
}
