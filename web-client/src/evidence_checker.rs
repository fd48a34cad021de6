//! Lets JavaScript verify batches of stored evidence on any thread. See `ts/owner/stored_evidence/checker.ts`.

use conclave_conversation::engine;
use conclave_crypto::{UnverifiedSignature, WireVersions};
use wasm_bindgen::prelude::*;

/// Verifies the batches of one store, one after the other.
#[wasm_bindgen]
#[derive(Default)]
pub struct EvidenceChecker {
    checker: engine::EvidenceChecker,
    signatures: Vec<UnverifiedSignature>,
}

#[wasm_bindgen]
impl EvidenceChecker {
    /// Creates a checker.
    #[wasm_bindgen(constructor)]
    pub fn new() -> Self {
        Self::default()
    }

    /// Decodes a batch and returns its signatures for `ts/owner/stored_evidence/signatures.ts`. Each entry is the key, the signature,
    /// the text's length (four bytes, little-endian) and the text.
    #[wasm_bindgen(unchecked_return_type = "import('./owner/stored_evidence/signatures.js').Bytes")]
    pub fn begin(&mut self, batch: &[u8]) -> Vec<u8> {
        self.signatures = self.checker.begin(batch, &WireVersions::history());
        let mut packed = Vec::with_capacity(batch.len());
        for signature in &self.signatures {
            let text = signature.signed_text();
            packed.extend_from_slice(signature.key().as_bytes());
            packed.extend_from_slice(signature.signature().as_bytes());
            packed.extend_from_slice(&(text.len() as u32).to_le_bytes());
            packed.extend_from_slice(text.as_bytes());
        }
        packed
    }

    /// Whether the batch is valid. `verdicts` has a 1 for each signature that the platform confirmed.
    pub fn finish(&mut self, verdicts: &[u8]) -> bool {
        for (signature, verdict) in std::mem::take(&mut self.signatures).into_iter().zip(verdicts) {
            if *verdict == 1 {
                signature.holds();
            }
        }
        self.checker.finish()
    }
}
