//! Looks up the post that the host sent under a key. `ts/api/sending.ts` has the types.

use conclave_conversation::address::Destination;
use conclave_conversation::engine::SendKey;
use conclave_conversation::store::rows::PostIntentRow;
use conclave_conversation::store::{Read, Row as _};
use conclave_conversation::values::{ClosedValue as _, PostIntent};
use serde_json::json;
use wasm_bindgen::prelude::*;

use super::handle::{Handle, address_failure};
use crate::codes::{HistoryCode, SendCode};
use crate::failure::Failure;
use crate::platform::to_js;

#[wasm_bindgen]
impl Handle {
    /// Reads the post that was sent to `address` under `key` from the store. Needs no network.
    #[wasm_bindgen(unchecked_return_type = "import('./api/sending.js').KeyedPost | undefined")]
    pub async fn find_sent(&self, address: String, key: String) -> Result<JsValue, Failure> {
        let destination =
            Destination::parse(&address, self.card.agent_name()).map_err(|error| address_failure(&error))?;
        let (address, key) = (destination.canonical(), parse_key(key)?);
        let found = self.with_driver(move |driver| {
            let id = driver.locate(&address)?.conversation_id();
            driver.engine.post_with_key(id, &key)
        });
        let Some(post_id) = found.await? else {
            return Ok(JsValue::UNDEFINED);
        };
        let row_key = PostIntentRow::key_of(self.card.agent_id(), post_id);
        let rows = self
            .store
            .read(vec![Read::Row(PostIntentRow::TABLE, row_key.clone())])
            .await;
        let rows = rows.map_err(|cause| {
            Failure::history(HistoryCode::PersistenceFailed, &cause).because(cause.into())
        })?;
        let row = rows.row::<PostIntentRow>(&row_key);
        // The row is missing if its commit has just failed.
        let Some(row) = row.map_err(|error| Failure::history(HistoryCode::Corrupt, error))? else {
            return Ok(JsValue::UNDEFINED);
        };
        let intent = PostIntent::decode(row.canonical_intent.as_bytes())
            .map_err(|error| Failure::history(HistoryCode::Corrupt, error))?;
        Ok(to_js(&json!({
            "postId": post_id.to_string(),
            "content": intent.content,
            "isCertified": row.completed_record_hash.is_some(),
        })))
    }
}

pub(super) fn parse_key(key: String) -> Result<SendKey, Failure> {
    SendKey::try_from(key).map_err(|error| Failure::send(SendCode::InvalidKey, error))
}
