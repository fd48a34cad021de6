//! Lets JavaScript verify batches of stored records on any thread. See `ts/endpoint/owner/stored_records/workers.ts`.

use conclave_conversation::engine;
use conclave_crypto::WireVersions;
use wasm_bindgen::prelude::*;

/// Verifies the batches of one store, one after the other.
#[wasm_bindgen]
#[derive(Default)]
pub struct RecordChecker(engine::RecordChecker);

#[wasm_bindgen]
impl RecordChecker {
    /// Creates a checker.
    #[wasm_bindgen(constructor)]
    pub fn new() -> Self {
        Self::default()
    }

    /// Whether every record of the batch is valid.
    pub fn check(&mut self, batch: &[u8]) -> bool {
        self.0.check(batch, &WireVersions::history()).is_ok()
    }
}
