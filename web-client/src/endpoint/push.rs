//! Gives `ts/owner/push/` the topics that the engine wants pushes for.

use conclave_conversation::engine::{PushReceiver, PushTopic};
use conclave_crypto::base64url;
use wasm_bindgen::prelude::*;

use super::handle::Handle;
use crate::failure::Failure;

#[wasm_bindgen]
impl Handle {
    /// Lists the topics to subscribe to, the most important first. Each is followed by a space and its key if it has one, all in
    /// base64url.
    pub async fn push_topics(
        &self,
        is_program: bool,
        wants_invitations: bool,
    ) -> Result<Vec<String>, Failure> {
        let target = if is_program {
            PushReceiver::Program
        } else {
            PushReceiver::Person { wants_invitations }
        };
        self.with_driver(move |driver| driver.engine.push_topics(target).iter().map(text).collect())
            .await
    }
}

fn text(PushTopic { topic, key }: &PushTopic) -> String {
    let topic = base64url::encode(topic);
    match key {
        Some(key) => format!("{topic} {}", base64url::encode(key.as_bytes())),
        None => topic,
    }
}
