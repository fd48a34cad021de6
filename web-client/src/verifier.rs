//! Lets JavaScript verify an export line by line, without an endpoint, a store or a network.

use conclave_conversation::export::{EXPORT_LINE_BYTES_MAX, ExportBegin, ExportError, ExportVerifier};
use conclave_crypto::{PublicJwk, RegistryKeys, WireVersions, base64url};
use serde_json::json;
use wasm_bindgen::prelude::*;

/// Verifies one export.
#[wasm_bindgen]
pub struct Verifier(ExportVerifier);

#[wasm_bindgen]
impl Verifier {
    /// Creates a verifier that trusts `registry_key` (canonical JSON) and its `rotations` (base64url). Returns `None` if
    /// either is invalid. With `is_excerpt`, the file need not begin with the first post.
    pub fn create(registry_key: &str, rotations: &str, is_excerpt: bool) -> Option<Verifier> {
        let key = PublicJwk::from_canonical_bytes(registry_key.as_bytes()).ok()?;
        let mut keys = RegistryKeys::from(key.public_key());
        keys.learn(&base64url::decode(rotations).ok()?).ok()?;
        let begin = if is_excerpt {
            ExportBegin::Anywhere
        } else {
            ExportBegin::Genesis
        };
        let verifier = ExportVerifier::new(keys, WireVersions::history(), begin);
        Some(Verifier(verifier))
    }

    /// Returns the maximum length of a line, in bytes.
    pub fn line_bytes_max() -> usize {
        EXPORT_LINE_BYTES_MAX
    }

    /// Verifies the next line. On failure, returns `{ line, problem, reason }` as JSON.
    pub fn line(&mut self, bytes: &[u8]) -> Option<String> {
        self.0.line(bytes).err().map(|error| refusal(&error))
    }

    /// Checks the end of the file; `rest` follows the last line. Reports failure like [`line`](Self::line).
    pub fn end(&self, rest: &[u8]) -> Option<String> {
        self.0.end(rest).err().map(|error| refusal(&error))
    }
}

fn refusal(error: &ExportError) -> String {
    json!({ "line": error.line, "problem": error.problem.code(), "reason": error.problem.to_string() })
        .to_string()
}
