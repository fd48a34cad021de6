//! Tells `ts/owner/checkpoints/` how long each history is, and lists the signatures for its next checkpoint.

use std::ops::Range;

use conclave_conversation::export::{
    CHECKPOINT_DIGESTS_MAX, SignatureDigest, checkpoint_hash, record_digests, stored_digests,
};
use conclave_conversation::store::rows::CertifiedRecordRow;
use conclave_conversation::store::{Row as _, RowRead};
use conclave_conversation::values::ConversationId;
use conclave_crypto::base64url;
use futures_channel::oneshot;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::{Driver, DriverMessage};
use super::endpoint_handle::EndpointHandle;
use crate::failure::{Failure, corrupt_failure};
use crate::platform::to_js;

/// The records of a conversation's next checkpoint.
struct NextRecords {
    conversation_id: ConversationId,
    agent_ids: Value,
    /// The position that follows the last record.
    end: u64,
    /// The digests of the records' signatures, if the engine has all the records in memory.
    signed: Option<Vec<SignatureDigest>>,
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Lists the signatures of as many records as fit into a checkpoint, from the position `from` up to at
    /// most `posts`, which must all be committed. Returns `null` if the conversation at the canonical
    /// `address` has no such record.
    #[wasm_bindgen(unchecked_return_type = "import('./wasm/result_types.js').CheckpointRequest | null")]
    pub async fn plan_checkpoint(&self, address: String, from: f64, posts: f64) -> Result<JsValue, Failure> {
        let from = from as u64;
        let Some(next) = self.find_next_records(address, from..posts as u64).await? else {
            return Ok(JsValue::NULL);
        };
        let signed = match next.signed {
            Some(signed) => signed,
            None => self.read_digests(next.conversation_id, from, next.end).await?,
        };
        Ok(to_js(&json!({
            "agentIds": next.agent_ids,
            "end": next.end,
            "sha256": base64url::encode(&checkpoint_hash(&signed)),
            "signed": Value::from_iter(signed.iter().map(|digest| base64url::encode(digest))),
        })))
    }
}

impl EndpointHandle {
    /// Loads the conversation only if it is not in memory, because that forces a commit of its own.
    async fn find_next_records(
        &self,
        address: String,
        range: Range<u64>,
    ) -> Result<Option<NextRecords>, Failure> {
        let (responder, outcome) = oneshot::channel();
        let wanted = (address.clone(), range.clone());
        let peek = move |driver: &Driver| drop(responder.send(driver.next_records(&wanted.0, wanted.1)));
        self.inbox.send(DriverMessage::Peek(Box::new(peek)));
        if let Ok(Some(next)) = outcome.await {
            return Ok(Some(next));
        }
        self.with_conversation_at(address, |driver, address| driver.next_records(address, range))
            .await
    }

    async fn read_digests(
        &self,
        id: ConversationId,
        from: u64,
        end: u64,
    ) -> Result<Vec<SignatureDigest>, Failure> {
        let keys = (from..end).map(|position| CertifiedRecordRow::key_for(id, position));
        let reads = keys
            .clone()
            .map(|key| RowRead::Row(CertifiedRecordRow::TABLE, key));
        let rows = self.read_rows(reads.collect()).await?;
        let mut signed = Vec::new();
        for key in keys {
            let row: Option<CertifiedRecordRow> = rows
                .row(&key)
                .map_err(|error| corrupt_failure(error.to_string()))?;
            signed.extend(stored_digests(
                &row.ok_or_else(|| corrupt_failure("a stored post is missing"))?,
            ));
        }
        Ok(signed)
    }
}

impl Driver {
    /// Reports a conversation's number of certified posts. `has_grown` is set after storing a record.
    pub(super) fn report_history_length(&self, id: &ConversationId, has_grown: bool) {
        if let (Some((address, _)), Some(view)) = (self.address_and_members(id), self.engine.conversation(id))
        {
            self.observer
                .on_history_length(&address, view.records as f64, has_grown);
        }
    }

    fn next_records(&self, address: &str, range: Range<u64>) -> Option<NextRecords> {
        let from = range.start;
        let membership = self.find_membership(address)?;
        let conversation_id = *membership.conversation_id();
        let records_max = (CHECKPOINT_DIGESTS_MAX / membership.len()) as u64;
        let records = self.engine.conversation(&conversation_id)?.records;
        let end = range.end.min(records).min(from + records_max);
        let signed = (from..end).try_fold(Vec::new(), |mut signed, position| {
            signed.extend(record_digests(
                &self.engine.recent_record(&conversation_id, position)?,
            ));
            Some(signed)
        });
        (from < end).then(|| NextRecords {
            conversation_id,
            agent_ids: membership.agent_ids().iter().map(ToString::to_string).collect(),
            end,
            signed,
        })
    }
}
