//! Lists a lazy engine's conversations, contacts, invitations and topics from their summary rows, without
//! loading any conversation (decision 0063).

use conclave_conversation::binding::ConversationTopic;
use conclave_conversation::engine::ContactStatus;
use conclave_conversation::store::rows::ConversationSummaryRow;
use conclave_conversation::store::{Key, KeyPart};
use conclave_crypto::base64url;
use serde_json::{Value, json};
use wasm_bindgen::prelude::*;

use super::contacts::contact_json;
use super::driver::Driver;
use super::endpoint_handle::EndpointHandle;
use super::opening::verification_failure;
use crate::failure::Failure;
use crate::platform::to_js;

/// The number of summary rows that a listing reads before letting the driver do other work.
const PAGE_ROWS: u32 = 256;

/// A function that converts a summary row to a list item, or returns `None` to skip the row.
type SummaryItemBuilder = fn(&Driver, &ConversationSummaryRow) -> Result<Option<Value>, Failure>;

#[wasm_bindgen]
impl EndpointHandle {
    /// Lists about `limit` topics following the topic `after`, each with its read position, so that the
    /// caller can check for unread envelopes. Topics and push keys are in base64url.
    #[wasm_bindgen(
        unchecked_return_type = "{ next: string | null, topics: { topic: string, key: string, readTo: string | null, readMs: number, isUnfinished: boolean, isRead: boolean }[] }"
    )]
    pub async fn list_topic_read_states(&self, after: String, limit: u32) -> Result<JsValue, Failure> {
        // The tilde sorts after every conversation id, so this key skips all index rows of the topic `after`.
        let (topics, next) = self
            .summary_page(Key::new(["topic", &after, "~"]), limit, summary_to_topic_json)
            .await?;
        let next = next.and_then(|key| match key.parts().get(1) {
            Some(KeyPart::Text(topic)) => Some(topic.clone()),
            _ => None,
        });
        Ok(to_js(&json!({ "next": next, "topics": topics })))
    }
}

impl EndpointHandle {
    /// Builds a list by converting every conversation's summary row with `item`.
    pub(super) async fn list_summaries(&self, item: SummaryItemBuilder) -> Result<JsValue, Failure> {
        self.with_driver_committed(|_| ()).await?;
        let mut items = Vec::new();
        let mut after = Some(Key::single("address"));
        while let Some(key) = after {
            let page;
            (page, after) = self.summary_page(key, PAGE_ROWS, item).await?;
            items.extend(page);
        }
        Ok(to_js(&Value::from(items)))
    }

    async fn summary_page(
        &self,
        after: Key,
        rows_max: u32,
        item: SummaryItemBuilder,
    ) -> Result<(Vec<Value>, Option<Key>), Failure> {
        self.with_driver(move |driver| {
            let (summaries, next) = driver
                .engine
                .summaries(&after, rows_max)
                .map_err(|error| verification_failure(&error))?;
            let mut items = Vec::new();
            for summary in &summaries {
                items.extend(item(driver, summary)?);
            }
            Ok((items, next))
        })
        .await?
    }
}

pub(super) fn summary_to_conversation_json(
    driver: &Driver,
    summary: &ConversationSummaryRow,
) -> Result<Option<Value>, Failure> {
    if let Some(view) = driver.engine.conversation(&summary.conversation_id) {
        return Ok(Some(driver.conversation_json(&view)));
    }
    Ok(summary.records.map(|records| {
        json!({
            "address": summary.address, "members": member_addresses(driver, summary), "posts": records,
            "unfinished": summary.unfinished, "isFromStranger": summary.payer.is_none(),
            "state": "ready", "detail": null,
        })
    }))
}

pub(super) fn summary_to_contact_json(
    driver: &Driver,
    summary: &ConversationSummaryRow,
) -> Result<Option<Value>, Failure> {
    let Some(peer) = summary.peer else { return Ok(None) };
    let (contact_status, used_bytes, quota_bytes) = driver
        .engine
        .stored_usage(peer)
        .map_err(|error| verification_failure(&error))?;
    Ok((contact_status != ContactStatus::Stranger)
        .then(|| contact_json(&summary.address, contact_status, used_bytes, quota_bytes)))
}

pub(super) fn summary_to_invitation_json(
    driver: &Driver,
    summary: &ConversationSummaryRow,
) -> Result<Option<Value>, Failure> {
    if summary.payer.is_some() {
        return Ok(None);
    }
    let (contact_status, ..) = driver
        .engine
        .stored_usage(summary.beginner_party)
        .map_err(|error| verification_failure(&error))?;
    Ok((contact_status != ContactStatus::Blocked).then(|| {
        json!({
            "kind": "invitation", "address": summary.address, "from": summary.beginner,
            "members": member_addresses(driver, summary), "isWaiting": !summary.is_read,
        })
    }))
}

fn summary_to_topic_json(
    driver: &Driver,
    summary: &ConversationSummaryRow,
) -> Result<Option<Value>, Failure> {
    let topic = summary.topic.as_deref().and_then(|text| {
        base64url::decode_array(text)
            .ok()
            .map(ConversationTopic::from_bytes)
    });
    let is_current =
        summary.read_to.instance.is_some() && summary.read_to.instance == driver.engine.router_instance();
    Ok(topic.map(|topic| {
        json!({
            "topic": summary.topic, "key": base64url::encode(driver.engine.push_key(&topic).as_bytes()),
            "readTo": is_current.then(|| summary.read_to.position.to_string()), "readMs": summary.read_to.at_ms,
            "isUnfinished": summary.read_to.is_waiting, "isRead": summary.is_read,
        })
    }))
}

/// Returns the addresses of all members, in canonical order.
fn member_addresses(driver: &Driver, summary: &ConversationSummaryRow) -> Vec<String> {
    let names = summary.address.split_once(':').map_or("", |(_, names)| names);
    let mut members = vec![format!("agent:{}", driver.local_name)];
    for member in names.split(',').map(|name| format!("agent:{name}")) {
        if let Err(index) = members.binary_search(&member) {
            members.insert(index, member);
        }
    }
    members
}
