//! Provides `ts/owner/push/` with the topics for which the engine wants push notifications.

use conclave_conversation::address::canonical_address;
use conclave_conversation::engine::{PushReceiver, PushTopic};
use conclave_conversation::membership::Membership;
use conclave_crypto::base64url;
use wasm_bindgen::prelude::*;

use super::endpoint_handle::EndpointHandle;
use crate::failure::Failure;

#[wasm_bindgen]
impl EndpointHandle {
    /// Lists the topics that need push subscriptions, most important first. Each entry is the topic, followed
    /// by a space and its push key if it has one, both in base64url. A person gets no pushes for the groups
    /// at the canonical addresses in `hidden`, and gets them for those in `unmuted` despite a blocked member.
    pub async fn push_topics(
        &self,
        is_program: bool,
        wants_invitations: bool,
        hidden: Vec<String>,
        unmuted: Vec<String>,
    ) -> Result<Vec<String>, Failure> {
        let target = if is_program {
            PushReceiver::Program
        } else {
            PushReceiver::Person { wants_invitations }
        };
        self.with_driver(move |driver| {
            let wants_push = |membership: &Membership| {
                let address = canonical_address(membership, &driver.local_id)?;
                let is_unmuted = unmuted.contains(&address);
                (is_unmuted || hidden.contains(&address)).then_some(is_unmuted)
            };
            driver
                .engine
                .push_topics(target, wants_push)
                .iter()
                .map(format_topic)
                .collect()
        })
        .await
    }
}

fn format_topic(PushTopic { topic, key }: &PushTopic) -> String {
    let topic = base64url::encode(topic);
    match key {
        Some(key) => format!("{topic} {}", base64url::encode(key.as_bytes())),
        None => topic,
    }
}
