//! Converts an app's admission rules and storage quotas to the engine's `ResourcePolicy`.

use conclave_conversation::engine::{AcceptPolicy, ResourcePolicy};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// An app's admission rules and storage quotas: `AdmissionPolicy` in `ts/owner/settings.ts`.
    pub(super) type JsPolicy;

    #[wasm_bindgen(method, getter, js_name = admitsAll)]
    fn admits_all(this: &JsPolicy) -> bool;

    #[wasm_bindgen(method, getter, js_name = hasRule)]
    fn has_rule(this: &JsPolicy) -> bool;

    #[wasm_bindgen(method, getter, js_name = knownBytes)]
    fn known_bytes(this: &JsPolicy) -> Option<f64>;

    #[wasm_bindgen(method, getter, js_name = strangerBytes)]
    fn stranger_bytes(this: &JsPolicy) -> Option<f64>;

    #[wasm_bindgen(method, getter, js_name = allStrangersBytes)]
    fn all_strangers_bytes(this: &JsPolicy) -> Option<f64>;

    #[wasm_bindgen(method, getter)]
    fn sleeps(this: &JsPolicy) -> bool;
}

impl JsPolicy {
    pub(super) fn parse(&self) -> ResourcePolicy {
        let default = ResourcePolicy::default();
        let strangers_bytes = self
            .all_strangers_bytes()
            .map_or(default.strangers_bytes, |bytes| bytes as u64);
        ResourcePolicy {
            accept: if self.admits_all() {
                AcceptPolicy::WhileRoom
            } else if self.has_rule() {
                AcceptPolicy::OnlyChosen
            } else {
                AcceptPolicy::Nobody
            },
            contact_bytes: self
                .known_bytes()
                .map_or(default.contact_bytes, |bytes| bytes as u64),
            initiator_bytes: self
                .stranger_bytes()
                .map_or(default.initiator_bytes, |bytes| bytes as u64),
            strangers_bytes,
            strangers_bytes_per_day: strangers_bytes
                / (default.strangers_bytes / default.strangers_bytes_per_day),
            sleeps: self.sleeps(),
            ..default
        }
    }
}
