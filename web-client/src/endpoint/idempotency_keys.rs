//! Looks up a sent post by the idempotency key that the host application gave it. The types are in
//! `ts/endpoint/posts/sending.ts`.

use conclave_conversation::address::ParsedAddress;
use conclave_conversation::engine::SendKey;
use conclave_conversation::engine::history::HistoryStart;
use conclave_conversation::store::rows::PostIntentRow;
use conclave_conversation::store::{Row as _, RowRead};
use conclave_conversation::values::{
    CatchUpItem, ClosedSchemaValue as _, Content, ConversationId, PostId, PostIntent,
};
use serde_json::json;
use wasm_bindgen::prelude::*;

use super::endpoint_handle::{EndpointHandle, address_failure};
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::platform::to_js;

#[wasm_bindgen]
impl EndpointHandle {
    /// Returns the post that was sent to `address` with the idempotency key `key`, if any. Reads only the
    /// store, so it works offline.
    #[wasm_bindgen(unchecked_return_type = "import('./wasm/result_types.js').KeyedPost | undefined")]
    pub async fn find_sent(&self, address: String, key: String) -> Result<JsValue, Failure> {
        let destination = ParsedAddress::parse(&address, self.card.agent_name())
            .map_err(|error| address_failure(&error))?;
        let address = destination.canonical();
        let key = parse_key(key)?;
        let found = self.with_conversation_at(address, move |driver, address| {
            let id = *driver.find_membership(address)?.conversation_id();
            Some((id, driver.engine.post_with_key(&id, &key)?))
        });
        let Some((conversation_id, post_id)) = found.await? else {
            return Ok(JsValue::UNDEFINED);
        };
        // Check the uncertified posts before the history, because the post may be certified between the two
        // reads.
        let (content, is_certified) = match self.read_pending_post_content(conversation_id, post_id).await? {
            Some(content) => (Some(content), false),
            None => (
                self.read_certified_post_content(conversation_id, post_id).await?,
                true,
            ),
        };
        // `content` is `None` if the commit that should have stored the post has just failed, because the
        // post is then neither pending nor certified.
        let found = |content| {
            to_js(&json!({
                "postId": post_id.to_string(),
                "content": content,
                "isCertified": is_certified,
            }))
        };
        Ok(content.map_or(JsValue::UNDEFINED, found))
    }
}

impl EndpointHandle {
    async fn read_pending_post_content(
        &self,
        id: ConversationId,
        post_id: PostId,
    ) -> Result<Option<Content>, Failure> {
        let key = PostIntentRow::key_for(id, self.card.agent_id(), post_id);
        let rows = self
            .read_rows(vec![RowRead::Row(PostIntentRow::TABLE, key.clone())])
            .await?;
        let row = rows.row::<PostIntentRow>(&key);
        let Some(row) = row.map_err(|error| Failure::new(Code::Corrupt, error))? else {
            return Ok(None);
        };
        let intent = PostIntent::decode(row.canonical_intent.as_bytes())
            .map_err(|error| Failure::new(Code::Corrupt, error))?;
        Ok(Some(intent.content))
    }

    async fn read_certified_post_content(
        &self,
        id: ConversationId,
        post_id: PostId,
    ) -> Result<Option<Content>, Failure> {
        let start = HistoryStart::Post(post_id, Some(self.card.agent_id()));
        let plan = self.with_conversation(id, move |driver| driver.engine.plan_history(&id, None, start, 1));
        let Ok(plan) = plan.await? else {
            return Ok(None);
        };
        Ok(match self.read_page(plan).await?.items.first() {
            Some(CatchUpItem::CertifiedRecord(record)) => Some(
                record
                    .action_certified_record
                    .record_core
                    .post_intent()
                    .content
                    .clone(),
            ),
            _ => None,
        })
    }
}

pub(super) fn parse_key(key: String) -> Result<SendKey, Failure> {
    SendKey::try_from(key).map_err(|error| Failure::new(Code::InvalidOptions, error))
}
