//! Replays the committed corpus through every decoder.

use std::{fs, path::PathBuf};

use conclave_conversation::binding::{TopicContent, open_invitation};
use conclave_conversation::compact;
use conclave_conversation::export::{ExportStart, ExportVerifier};
use conclave_crypto::{EncodedAgentCard, PublicKey, WireVersions};
use conclave_envelope::{Limits, PendingValidation, request::AdmittedPublish};
use conclave_fuzz::{
    TARGETS,
    targets::{
        exported_history::REGISTRY,
        invitation,
        outer_message::{GROUP, KEYS},
    },
};

fn fuzz_folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

// API-230
#[test]
fn every_fuzz_target_passes_on_its_saved_corpus() {
    for target in TARGETS {
        let folder = fuzz_folder().join("corpus").join(target.name);
        let mut replayed = 0;
        for entry in fs::read_dir(&folder).expect("a corpus for each target") {
            let bytes = fs::read(entry.expect("a file").path()).expect("readable");
            (target.run)(&bytes);
            replayed += 1;
        }
        assert!(replayed > 0, "{} has no corpus", target.name);
    }
}

// A seed in an outdated wire format is rejected early, so the fuzzer would never reach the rest of the
// decoder.
#[test]
fn signed_corpus_seeds_use_the_current_wire_format() {
    let seed = |name: &str| fs::read(fuzz_folder().join("corpus").join(name)).expect("a seed");
    EncodedAgentCard::from_canonical_bytes(&seed("agent_artifacts/card_a")).expect("a card");
    KEYS.open(&seed("outer_message/frame")).expect("an envelope");
    for name in ["messages", "topic_signature", "full_notice", "invitation"] {
        TopicContent::parse(&seed(&format!("outer_message/{name}"))).expect("content");
    }
    for name in ["signature", "vote", "proposal", "copy", "reanchored_record"] {
        compact::unpack(&seed(&format!("compact/{name}")), &GROUP.membership).expect("a plaintext");
    }
    let receiver = GROUP.agent(invitation::RECEIVER);
    open_invitation(&seed("invitation/sealed"), &receiver.id(), &receiver.key).expect("an invitation");
    assert!(invitation::verifies_once_signed(&seed("invitation/with_cards")));
    for name in ["signed_message", "sealed_commit_log"] {
        let publish = AdmittedPublish::decode(
            seed(&format!("publish_request/{name}")).into(),
            &Limits::default(),
        );
        let publish = publish.expect("a publish");
        let unchecked = publish.envelopes()[0].pending_validation();
        assert!(
            matches!(unchecked, Some(PendingValidation::Signature(signature)) if signature.verify().is_ok())
        );
    }
    let registry = PublicKey::from_bytes(REGISTRY).expect("a key");
    for name in ["two_members", "signed"] {
        let mut verifier =
            ExportVerifier::new(registry, WireVersions::for_stored_history(), ExportStart::Genesis);
        let file = seed(&format!("exported_history/{name}"));
        for line in file.trim_ascii_end().split(|byte| *byte == b'\n') {
            verifier.verify_line(line).expect("a valid line");
        }
    }
}

#[test]
fn every_fuzz_target_file_is_listed_in_targets() {
    let mut files: Vec<String> = fs::read_dir(fuzz_folder().join("src/targets"))
        .expect("the targets")
        .map(|entry| entry.expect("a file").path())
        .filter(|path| path.extension() == Some("rs".as_ref()) && !path.ends_with("mod.rs"))
        .map(|path| {
            path.file_stem()
                .and_then(|stem| stem.to_str())
                .expect("a name")
                .to_owned()
        })
        .collect();
    files.sort();
    let names: Vec<&str> = TARGETS.iter().map(|target| target.name).collect();
    assert_eq!(files, names);
}

#[test]
fn every_fuzz_target_passes_on_empty_all_zero_and_all_ff_inputs() {
    for target in TARGETS {
        (target.run)(&[]);
        for length in 1..=64 {
            (target.run)(&vec![0; length]);
            (target.run)(&vec![0xff; length]);
        }
    }
}
