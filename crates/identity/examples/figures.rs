//! Measures the cost of validating an update: `cargo run --release -p conclave-identity --example figures`.
//!
//! Each figure is the median validation time divided by the median time to verify only the signatures, from
//! alternating rounds.

#[path = "../tests/identity/support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the tests use the rest")]
mod support;

use std::time::{Duration, Instant};

use conclave_identity::{StateCache, inbox_id, signature::SignedText, update::Update};
use conclave_proto::xmtp::identity::associations::{IdentityUpdate, signature::Signature};
use support::{ActionSpec, EthereumAccountSigner, Installation, Log, Signer as _, build_update};

const ROUNDS: usize = 31;

/// Builds a log of `entries` updates and the next update. The first creates the inbox; the others add
/// installations.
fn build_log(entries: usize) -> (Log, IdentityUpdate) {
    let owner = EthereumAccountSigner::new(1);
    let inbox = inbox_id::derive(&owner.identifier(), 0);
    let mut log = Log {
        max_identity_entries: u32::MAX,
        ..Log::default()
    };
    let mut updates = vec![build_update(&inbox, 1, &[ActionSpec::Create(&owner, 0)])];
    for seconds in 2..=u64::try_from(entries).unwrap_or(0) + 1 {
        let added = Installation::new(u8::try_from(seconds % 250).unwrap_or(0));
        let steps = [
            ActionSpec::Revoke(added.identifier(), &owner),
            ActionSpec::Add(&added, &owner),
        ];
        updates.push(build_update(&inbox, seconds, &steps));
    }
    let last = updates.remove(entries);
    for update in &updates {
        log.store(update);
    }
    (log, last)
}

/// Returns each update's signed text and distinct signatures.
fn signatures(updates: &[IdentityUpdate]) -> Vec<(String, Vec<Signature>)> {
    let of = |update: &IdentityUpdate| {
        let parsed = Update::parse(update).expect("a sound structure");
        let mut distinct: Vec<Signature> = Vec::new();
        for signature in parsed
            .actions
            .iter()
            .flat_map(conclave_identity::update::Action::signatures)
        {
            if !distinct.contains(signature) {
                distinct.push(signature.clone());
            }
        }
        (parsed.signature_text(), distinct)
    };
    updates.iter().map(of).collect()
}

/// Returns the median times of two operations. Alternates them, so that noise affects both equally.
fn median_times(mut baseline: impl FnMut(), mut act: impl FnMut()) -> (Duration, Duration) {
    fn measure(act: &mut impl FnMut()) -> Duration {
        let start = Instant::now();
        act();
        start.elapsed()
    }
    let mut baselines = Vec::new();
    let mut acts = Vec::new();
    for _ in 0..ROUNDS {
        baselines.push(measure(&mut baseline));
        acts.push(measure(&mut act));
    }
    baselines.sort();
    acts.sort();
    (baselines[ROUNDS / 2], acts[ROUNDS / 2])
}

fn main() {
    for predecessors in [1, 255] {
        let (mut log, last) = build_log(predecessors);
        let stored: Vec<IdentityUpdate> = log.history.iter().map(decode).collect();
        let verify = |signed: &[(String, Vec<Signature>)]| {
            for (text, signatures) in signed {
                let text = SignedText::new(text.clone());
                for signature in signatures {
                    text.check(signature).expect("sound");
                }
            }
        };
        let all = signatures(&[&stored[..], std::slice::from_ref(&last)].concat());
        let own = signatures(std::slice::from_ref(&last));
        let (baseline_all, cold) = median_times(
            || verify(&all),
            || {
                log.cache = StateCache::new(8 << 20);
                log.validate(&last).expect("sound");
            },
        );
        let (baseline_own, warm) =
            median_times(|| verify(&own), || drop(log.validate(&last).expect("sound")));
        let ratio = |time: Duration, baseline: Duration| time.as_secs_f64() / baseline.as_secs_f64();
        println!(
            "{predecessors} predecessors: nothing remembered {cold:?}, {:.2} of all signatures; the log remembered {warm:?}, \
             {:.2} of its own signatures",
            ratio(cold, baseline_all),
            ratio(warm, baseline_own)
        );
    }
}

fn decode(entry: &conclave_identity::HistoryEntry) -> IdentityUpdate {
    use conclave_proto::xmtp::backend::v1::{ClientEnvelope, client_envelope::Payload};
    use prost::Message as _;
    match ClientEnvelope::decode(entry.stored.clone())
        .expect("stored")
        .payload
    {
        Some(Payload::IdentityUpdate(update)) => update,
        _ => panic!("an identity update"),
    }
}
