//! Verifies eight records that another implementation wrote.
//!
//! They come from `record-golden.json` in the repository social-harness/moltzap (Apache-2.0), at wire version
//! 2026.1021.3. That file is not part of this repository, so the test is ignored by default and reported as
//! skipped. To run it with `cargo xtask test`, set [`VARIABLE`] to the file's absolute path; the test then
//! fails if the file is missing. `.ci/public-records` downloads the file and prints its path.

use std::{env, fs};

use conclave_conversation::certificates::EvidenceCache;
use conclave_conversation::membership::Membership;
use conclave_conversation::values::{ActionCertifiedRecord, CertifiedRecord, ClosedSchemaValue};
use conclave_conversation::verification::{
    VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore,
};
use conclave_crypto::{PublicJwk, WireVersions, canonical_json};
use serde_json::Value;

const VARIABLE: &str = "CONCLAVE_PUBLIC_RECORDS";

/// The name, record hash and action hash of each expected record. The file contains each record twice:
/// action-certified and certified.
const RECORDS: [(&str, &str, &str); 4] = [
    (
        "GENESIS",
        "rch_1cZ7OD3GyXqsKBGOdHGpUTp6V5DEV3Dx1N23amnN4MU",
        "ach_o5h1Cl6m3C7CK87CCWU9mXtCv8_-8rjFNPwPsScYQ_0",
    ),
    (
        "POST",
        "rch_GrkDUKN898qwkiD5r6y_edlxyfqzznMPmtwum2DTtk8",
        "ach_jRKg3wuxle8vZBbz-7rSYNrjz0xMZsuIpHPvY-awv9o",
    ),
    (
        "N4 POST",
        "rch_y_vMHCiV-nXZEMRCyzh3AkD9Toj2MebwXG1xdTbWOsw",
        "ach_92tdPpwSlBVmWQ_68PkJXTcBsYKLxLoRtfC6ueAT9LM",
    ),
    (
        "N4 POST completed_reanchor",
        "rch_K-58iLiMXC4j-8n9YUq-EejN_nmKO3aw41_uaedAAiU",
        "ach_p8NnZTZWT7SQwfqFOjp5SbM17vdKMnYWLM18kD_X8I0",
    ),
];

/// Verifies one entry of the file. Returns its record, and our own encoding of the entry.
fn verify(form: &Value) -> (VerifiedRecordCore, Vec<u8>) {
    let key = canonical_json::encode(&form["registrySignerPublicKey"]);
    let registry = PublicJwk::from_canonical_bytes(&key).unwrap().public_key();
    let descriptor = canonical_json::encode(&form["membership"]);
    let membership = Membership::decode(&descriptor, &registry, &WireVersions::for_stored_history()).unwrap();
    let bytes = form["bytes"].as_str().unwrap().as_bytes();
    let memory = &mut EvidenceCache::default();
    if form["kind"] == "certified_record" {
        let value = CertifiedRecord::decode(bytes).unwrap();
        let verified = VerifiedCertifiedRecord::verify(value, &membership, memory).unwrap();
        (verified.record().clone(), verified.to_value().encode())
    } else {
        let value = ActionCertifiedRecord::decode(bytes).unwrap();
        let verified = VerifiedActionCertifiedRecord::verify(value, &membership, memory).unwrap();
        (verified.record().clone(), verified.to_value().encode())
    }
}

#[test]
#[ignore = "needs a file of another project: set CONCLAVE_PUBLIC_RECORDS"]
fn records_from_another_implementation_verify_and_reencode_byte_for_byte() {
    let path = env::var(VARIABLE).expect(VARIABLE);
    let bytes = fs::read(&path).unwrap_or_else(|error| panic!("{VARIABLE} names {path}: {error}"));
    let file: Value = serde_json::from_slice(&bytes).unwrap();
    let forms = file["forms"].as_array().unwrap();
    assert_eq!(forms.len(), 8);
    for (name, record_hash, action_hash) in RECORDS {
        for stage in ["action-certified", "certified"] {
            let name = format!("{name} {stage}");
            let form = forms.iter().find(|form| form["name"] == name).expect(&name);
            let (record, written) = verify(form);
            assert_eq!(record.hash().to_string(), record_hash, "{name}");
            assert_eq!(record.action_hash().to_string(), action_hash, "{name}");
            assert_eq!(form["bytes"], String::from_utf8(written).unwrap(), "{name}");
        }
    }
}
