//! Lets JavaScript verify an export line by line, without an endpoint, a store or a network.

use conclave_conversation::export::{
    DatedRecord, EXPORT_LINE_BYTES_MAX, ExportError, ExportLine, ExportStart, ExportVerifier, MetadataLine,
    verify_checkpoint, verify_timestamp,
};
use conclave_crypto::{PublicJwk, RegistryKeys, WireVersions, base64url};
use serde_json::json;
use wasm_bindgen::prelude::*;

/// A streaming verifier for one exported conversation history.
#[wasm_bindgen]
pub struct HistoryVerifier {
    verifier: ExportVerifier,
    /// The records that the last cover line dated.
    dated: Vec<DatedRecord>,
}

#[wasm_bindgen]
impl HistoryVerifier {
    /// Creates a verifier that trusts `registry_key` (canonical JSON) and its `rotations` (base64url).
    /// Returns `None` if either is invalid. If `is_excerpt` is set, the file need not start with the
    /// conversation's first post.
    pub fn create(registry_key: &str, rotations: &str, is_excerpt: bool) -> Option<HistoryVerifier> {
        let keys = registry_keys(registry_key, rotations)?;
        let start = if is_excerpt {
            ExportStart::Anywhere
        } else {
            ExportStart::Genesis
        };
        let verifier = ExportVerifier::new(keys, WireVersions::for_stored_history(), start);
        Some(HistoryVerifier {
            verifier,
            dated: Vec::new(),
        })
    }

    /// Returns the maximum length of a line in an export, in bytes.
    pub fn line_bytes_max() -> usize {
        EXPORT_LINE_BYTES_MAX
    }

    /// Verifies the next line. On failure, returns `{ line, problem, reason }` as JSON.
    pub fn verify_line(&mut self, bytes: &[u8]) -> Option<String> {
        match self.verifier.verify_line(bytes) {
            Ok(ExportLine::Metadata(_, dated)) => self.dated = dated,
            Ok(_) => {}
            Err(error) => return Some(format_rejection(&error)),
        }
        None
    }

    /// Returns two numbers for each record that the checkpoint just verified dates: the record's index in the
    /// file, and a bitmask of the members whose signatures the checkpoint lists.
    pub fn dated_records(&self) -> Vec<u32> {
        let pairs = self.dated.iter().map(|record| [record.index, record.signers]);
        pairs.flatten().collect()
    }

    /// Verifies the end of the file, where `rest` holds any bytes after the last complete line. Reports
    /// failure in the same way as [`verify_line`](Self::verify_line).
    pub fn verify_end(&self, rest: &[u8]) -> Option<String> {
        self.verifier
            .verify_end(rest)
            .err()
            .map(|error| format_rejection(&error))
    }
}

fn registry_keys(first_key: &str, rotations: &str) -> Option<RegistryKeys> {
    let key = PublicJwk::from_canonical_bytes(first_key.as_bytes()).ok()?;
    let mut keys = RegistryKeys::from(key.public_key());
    keys.apply_rotations(&base64url::decode(rotations).ok()?).ok()?;
    Some(keys)
}

/// Returns whether `line` is a file's timestamp or a checkpoint, signed by one of `registry`'s keys.
pub(crate) fn is_registry_timestamp(registry: &RegistryKeys, line: &str) -> bool {
    match MetadataLine::parse(line.as_bytes()) {
        Ok(MetadataLine::Timestamp(timestamp, rotations)) => {
            verify_timestamp(&timestamp, &rotations, registry).is_ok()
        }
        Ok(MetadataLine::Checkpoint(checkpoint)) => verify_checkpoint(&checkpoint, registry).is_ok(),
        _ => false,
    }
}

fn format_rejection(error: &ExportError) -> String {
    json!({ "line": error.line, "problem": error.problem.code(), "reason": error.problem.to_string() })
        .to_string()
}
