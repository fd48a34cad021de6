//! Fuzzes the verifier of exported histories.

use conclave_conversation::export::{ExportLine, ExportStart, ExportVerifier};
use conclave_conversation::values::ClosedSchemaValue;
use conclave_crypto::{PublicKey, WireVersions};

/// The public key of the test Registry, which the exports in the corpus are verified against.
pub const REGISTRY: [u8; 32] = [
    186, 233, 125, 51, 39, 26, 26, 61, 176, 101, 82, 5, 114, 192, 69, 157, 32, 210, 91, 235, 251, 217, 109,
    4, 240, 63, 70, 37, 184, 203, 40, 24,
];

/// Checks that each verified line encodes to the same bytes, and that the verifier's position advances to it.
pub fn run(data: &[u8]) {
    let Ok(registry) = PublicKey::from_bytes(REGISTRY) else {
        unreachable!("the key is a key")
    };
    for start in [ExportStart::Genesis, ExportStart::Anywhere] {
        let mut verifier = ExportVerifier::new(registry, WireVersions::for_stored_history(), start);
        let mut parts: Vec<&[u8]> = data.split(|byte| *byte == b'\n').collect();
        let rest = parts.pop().unwrap_or_default();
        for line in parts {
            let Ok(verified) = verifier.verify_line(line) else {
                assert!(verifier.verify_end(rest).is_err());
                break;
            };
            let position = verifier.position().copied();
            match verified {
                ExportLine::Membership => {
                    let membership = verifier.membership().map(|held| held.descriptor().encode());
                    assert_eq!(membership.as_deref(), Some(line));
                }
                ExportLine::Metadata(cover, _) => assert_eq!(cover.encode().as_bytes(), line),
                ExportLine::Record(record) => {
                    assert_eq!(record.to_value().encode(), line);
                    assert_eq!(position, Some(record.position_after()));
                }
                ExportLine::Reanchor(completed) => {
                    assert_eq!(completed.value().encode(), line);
                    assert_eq!(position.map(|at| at.anchor_hash), Some(*completed.anchor_hash()));
                }
            }
        }
    }
}
