//! Gives `ts/endpoint/owner/push/` its row of the store, and the topics that the engine wants pushes for.

use conclave_conversation::engine::{PushTopic, Sleeper};
use conclave_conversation::store::Key;
use conclave_crypto::base64url;
use wasm_bindgen::prelude::*;

use super::handle::Handle;
use crate::failure::Failure;

/// The store key of `Row` in `ts/endpoint/owner/push/recipient.ts`.
const PUSH: &str = "push";

#[wasm_bindgen]
impl Handle {
    /// Reads the recipient's row. `None` if push was never enabled.
    pub async fn push_row(&self) -> Result<Option<String>, Failure> {
        let bytes = self.store.local(PUSH).await?;
        Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// Stores the recipient's row. It is on disk when this returns.
    pub async fn set_push_row(&self, row: String) -> Result<(), Failure> {
        Ok(self.store.put_local(Key::new([PUSH]), row.into_bytes()).await?)
    }

    /// Lists the topics to subscribe to, the most important first. Each is followed by a space and its key if it has one, all in
    /// base64url.
    pub async fn push_topics(
        &self,
        is_program: bool,
        wants_invitations: bool,
    ) -> Result<Vec<String>, Failure> {
        let sleeper = if is_program {
            Sleeper::Program
        } else {
            Sleeper::Person { wants_invitations }
        };
        self.with_driver(move |driver| driver.engine.push_topics(sleeper).iter().map(text).collect())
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
