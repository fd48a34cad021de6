//! Creates and verifies the signed lines at the end of an export.
//! `ts/endpoint/history/export_conversation.ts` decides which members to ask for confirmation, and how long
//! to wait.

use conclave_conversation::binding::HeadSignerRole;
use conclave_conversation::engine::Input;
use conclave_conversation::export::MetadataLine;
use conclave_conversation::values::ConversationId;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::driver::DriverMessage;
use super::endpoint_handle::EndpointHandle;
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::platform::{now_ms, to_js};
use crate::verifier::is_registry_timestamp;

#[wasm_bindgen]
impl EndpointHandle {
    /// Signs the conversation's head for an export, and asks the members whose bits are set in `member_mask`
    /// to sign their heads too. Returns the local signature together with the other members' responses to any
    /// such requests made since `since_ms` (`SignedHistoryHeads` in `ts/wasm/result_types.ts`).
    #[wasm_bindgen(unchecked_return_type = "import('./wasm/result_types.js').SignedHistoryHeads")]
    pub async fn sign_head(
        &self,
        conversation_id: String,
        member_mask: u32,
        since_ms: f64,
    ) -> Result<JsValue, Failure> {
        let unknown = || Failure::new(Code::NotFound, "there is no such conversation");
        let conversation_id: ConversationId = conversation_id.parse().map_err(|_| unknown())?;
        if member_mask != 0 {
            self.inbox.send(DriverMessage::Input(Input::RequestHeads {
                conversation_id,
                member_mask,
            }));
        }
        let signed = self.with_conversation(conversation_id, move |driver| {
            driver
                .engine
                .sign_head(&conversation_id, since_ms as u64, now_ms())
        });
        let signed = signed.await?.ok_or_else(unknown)?;
        let confirmations = signed
            .confirmations
            .iter()
            .map(|statement| MetadataLine::Head(HeadSignerRole::Confirmer, *statement).encode());
        Ok(to_js(&json!({
            "end": [signed.snapshot.end.records, signed.snapshot.end.reanchors],
            "head": signed.snapshot.head.map(|head| head.to_string()),
            "ending": MetadataLine::Head(HeadSignerRole::Exporter, signed.own).encode(),
            "confirmations": confirmations.collect::<Value>(),
            "differing": signed.differing.iter().map(ToString::to_string).collect::<Value>(),
        })))
    }

    /// Returns whether `line` is a timestamp or checkpoint signed by the pinned Registry. Including any other
    /// would make the whole export fail verification.
    pub fn is_trusted_timestamp(&self, line: &str) -> bool {
        is_registry_timestamp(&self.registry.keys(), line)
    }
}
