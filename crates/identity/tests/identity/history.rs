//! Tests log replay, the state cache and corrupt logs.

use bytes::Bytes;
use conclave_identity::{
    AssociationState, History, HistoryEntry, IdentityFailure, StateCache, inbox_id,
    state_cache::LogPrefixHash,
};
use conclave_proto::xmtp::identity::associations::IdentityUpdate;
use proptest::prelude::*;
use prost::Message as _;

use crate::support::{
    ActionSpec, EthereumAccountSigner, Installation, Log, Passkey, Signer, build_update, replay,
};

/// Builds a log of `entries` updates, and returns it with the account that created the inbox and the inbox
/// id.
fn log_with_entries(entries: u8) -> (Log, EthereumAccountSigner, String) {
    let owner = EthereumAccountSigner::new(1);
    let inbox = inbox_id::derive(&owner.identifier(), 0);
    let mut log = Log::default();
    log.publish(&build_update(&inbox, 1, &[ActionSpec::Create(&owner, 0)]))
        .expect("it opens");
    for seed in 2..=entries {
        let step = ActionSpec::Add(&Installation::new(seed), &owner);
        log.publish(&build_update(&inbox, seed.into(), &[step]))
            .expect("it adds");
    }
    (log, owner, inbox)
}

fn replay_state(history: &[HistoryEntry], cache: &mut StateCache) -> AssociationState {
    let history = replay(history, cache).expect("sound");
    history.state().expect("open").clone()
}

// API-232
#[test]
fn replay_resumes_from_the_cached_state_of_a_log_prefix() {
    let (log, _, _) = log_with_entries(6);
    let mut cache = StateCache::new(1 << 20);
    let expected = replay_state(&log.history, &mut StateCache::new(0));
    assert_eq!(expected.entry_count(), 6);
    replay_state(&log.history[..4], &mut cache);
    // Log entries covered by a cached state are not read again, so replay succeeds even with their stored
    // bytes removed.
    let mut hollow = log.history.clone();
    for entry in &mut hollow[..4] {
        entry.stored = bytes::Bytes::new();
    }
    assert_eq!(replay_state(&hollow, &mut cache), expected);
    for entry in &mut hollow {
        entry.stored = bytes::Bytes::new();
    }
    assert_eq!(replay_state(&hollow, &mut cache), expected);
}

// API-232
#[test]
fn replaying_a_log_in_pages_gives_the_same_state_for_any_page_boundaries() {
    let (log, _, _) = log_with_entries(5);
    let whole = replay(&log.history, &mut StateCache::new(0)).expect("sound");
    for budget in [0, 1 << 20] {
        let mut cache = StateCache::new(budget);
        for first in 0..=5 {
            for second in first..=5 {
                let mut history = History::default();
                for page in [
                    &log.history[..first],
                    &log.history[first..second],
                    &log.history[second..],
                ] {
                    history.extend(page, &mut cache).expect("sound");
                }
                assert_eq!(history.state(), whole.state());
                assert_eq!(
                    (history.prefix_hash(), history.entry_count()),
                    (whole.prefix_hash(), 5)
                );
            }
        }
    }
    let mut damaged = log.history.clone();
    damaged[4].stored = bytes::Bytes::new();
    let mut history = History::default();
    history
        .extend(&damaged[..3], &mut StateCache::new(0))
        .expect("sound");
    assert!(matches!(
        history.extend(&damaged[3..], &mut StateCache::new(0)),
        Err(IdentityFailure::DamagedHistory { entry: 4, .. })
    ));
}

// API-232
#[test]
fn replay_does_not_reuse_the_cached_state_of_a_different_log() {
    let (log, _, _) = log_with_entries(3);
    let mut cache = StateCache::new(1 << 20);
    replay_state(&log.history, &mut cache);
    let mut other = log.history.clone();
    other[1].message_hash[0] ^= 1;
    other[2].stored = bytes::Bytes::new();
    assert!(replay(&other, &mut cache).is_err(), "it shares one entry only");
    let swapped = LogPrefixHash::EMPTY
        .extended_with(&[1; 32])
        .extended_with(&[2; 32]);
    assert_ne!(
        swapped,
        LogPrefixHash::EMPTY
            .extended_with(&[2; 32])
            .extended_with(&[1; 32])
    );
}

/// A cached state outlives the request that produced it, so it must hold its own copies of the members'
/// public keys, and their size must count towards the cache's budget.
#[test]
fn a_cached_state_copies_member_keys_and_counts_them_in_its_size() {
    let (mut log, owner, inbox) = log_with_entries(1);
    let steps = [
        ActionSpec::Add(&Installation::new(2), &owner),
        ActionSpec::Add(&Passkey::new(3), &owner),
        ActionSpec::Add(&EthereumAccountSigner::new(4), &Installation::new(2)),
    ];
    let received = Bytes::from(build_update(&inbox, 2, &steps).encode_to_vec());
    let decoded = IdentityUpdate::decode(received.clone()).expect("an update");
    assert!(!received.is_unique(), "decoding copies no keys");
    log.publish(&decoded).expect("it adds");
    drop(decoded);
    assert_eq!(log.state().members().len(), 4);
    assert!(received.is_unique(), "something remembers a part of the request");

    let before = log.state().approximate_bytes();
    log.publish(&build_update(
        &inbox,
        3,
        &[ActionSpec::Add(&Passkey::new(5), &owner)],
    ))
    .expect("it adds");
    assert!(log.state().approximate_bytes() > before);
}

// API-232
#[test]
fn an_admitted_update_is_not_verified_again_once_it_is_stored() {
    let (mut log, owner, inbox) = log_with_entries(2);
    let next = build_update(
        &inbox,
        9,
        &[ActionSpec::Add(&EthereumAccountSigner::new(9), &owner)],
    );
    log.publish(&next).expect("it adds");
    for entry in &mut log.history {
        entry.stored = bytes::Bytes::new();
    }
    assert_eq!(log.state().entry_count(), 3);
}

#[test]
fn a_corrupt_log_entry_is_reported_as_damaged_history() {
    let (log, owner, inbox) = log_with_entries(3);
    for (damage, name) in [
        (bytes::Bytes::from_static(&[0xff]), "failed to decode it"),
        (bytes::Bytes::new(), "not an identity update"),
        (log.history[0].stored.clone(), "already exists"),
    ] {
        let mut damaged = Log {
            history: log.history.clone(),
            ..Log::default()
        };
        damaged.history[1].stored = damage;
        let failure = damaged.publish(&build_update(
            &inbox,
            9,
            &[ActionSpec::Add(&EthereumAccountSigner::new(9), &owner)],
        ));
        let Err(IdentityFailure::DamagedHistory { entry: 1, problem }) = failure else {
            panic!("{failure:?}");
        };
        assert!(problem.contains(name), "{problem}");
    }
}

#[test]
fn the_state_cache_evicts_the_least_recently_used_entry_to_stay_within_budget() {
    let (log, _, _) = log_with_entries(4);
    let prefix_hashes: Vec<LogPrefixHash> = log
        .history
        .iter()
        .scan(LogPrefixHash::EMPTY, |hash, entry| {
            *hash = hash.extended_with(&entry.message_hash);
            Some(*hash)
        })
        .collect();
    let one = replay_state(&log.history[..1], &mut StateCache::new(0));
    let state = std::sync::Arc::new(one);
    // The cache's memory budget fits exactly two states.
    let mut cache = StateCache::new(2 * (state.approximate_bytes() + 256));
    cache.put(prefix_hashes[0], state.clone());
    cache.put(prefix_hashes[1], state.clone());
    assert!(cache.get(&prefix_hashes[0]).is_some());
    cache.put(prefix_hashes[2], state.clone());
    let kept = [0, 1, 2].map(|index: usize| cache.get(&prefix_hashes[index]).is_some());
    assert_eq!(kept, [true, false, true]);
    let mut none = StateCache::new(0);
    none.put(prefix_hashes[0], state);
    assert!(none.get(&prefix_hashes[0]).is_none());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    // API-230
    #[test]
    fn a_corrupted_update_is_admitted_only_if_its_signed_text_is_unchanged(at in 0usize..400, flip in 1u8..) {
        use prost::Message as _;
        let sound = crate::sequences::named_update("U2");
        let mut bytes = sound.encode_to_vec();
        let at = at % bytes.len();
        bytes[at] ^= flip;
        let Ok(damaged) = conclave_proto::xmtp::identity::associations::IdentityUpdate::decode(&bytes[..]) else {
            return Ok(());
        };
        // Some corruption is harmless: an ECDSA signature's `v` has two encodings, and fields that are
        // neither signed nor checked can change.
        let admitted = Log::default().publish(&damaged).is_ok();
        let same_text = conclave_identity::update::Update::parse(&damaged).ok().map(|update| update.signature_text())
            == conclave_identity::update::Update::parse(&sound).ok().map(|update| update.signature_text());
        prop_assert!(!admitted || same_text);
    }
}
