//! Fuzzes the validation of a log of identity updates: structure, signatures and state.

use bytes::Bytes;
use conclave_identity::{
    CandidateUpdate, HandleOwner, HandlePolicy, StateCache, ValidationInputs, WalletQuery, WalletVerdict,
    history::{History, HistoryEntry},
};
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, PublishRequest, client_envelope::Payload};
use prost::Message as _;

const MAX_IDENTITY_ENTRIES: u32 = 256;
/// The current time used for validation, which is more than seven days after any claim in the log.
const NOW_NS: u64 = 1 << 60;

/// Decodes the input as a `PublishRequest` and validates its identity updates in order. Wallet signatures are
/// treated as valid if their block number is even.
pub fn run(data: &[u8]) {
    let Ok(request) = PublishRequest::decode(data) else {
        return;
    };
    let verdicts = |question: &WalletQuery| {
        if question.block_number.is_multiple_of(2) {
            WalletVerdict::Valid
        } else {
            WalletVerdict::Unavailable
        }
    };
    let handles = HandlePolicy::default();
    let mut cache = StateCache::new(1 << 20);
    let mut history = History::default();
    let mut entries: Vec<HistoryEntry> = Vec::new();
    for envelope in &request.envelopes {
        let Some(Payload::IdentityUpdate(update)) = &envelope.payload else {
            continue;
        };
        let message_hash = [u8::try_from(entries.len()).unwrap_or(u8::MAX); 32];
        let Ok(candidate) =
            CandidateUpdate::start_validation(update, message_hash, entries.len(), MAX_IDENTITY_ENTRIES)
        else {
            continue;
        };
        let inputs = ValidationInputs {
            verdicts: &verdicts,
            handles: &handles,
            handle_owner: HandleOwner::Nobody,
            now_ns: NOW_NS,
        };
        let Ok(validated) = candidate.validate(&history, &inputs, &mut cache) else {
            continue;
        };
        let stored = ClientEnvelope {
            payload: Some(Payload::IdentityUpdate(update.clone())),
        };
        entries.push(HistoryEntry {
            message_hash,
            server_ns: 0,
            stored: Bytes::from(stored.encode_to_vec()),
        });
        // Replaying the accepted updates gives the same state, with or without the cache.
        let newest = &entries[entries.len() - 1..];
        history
            .extend(newest, &mut cache)
            .expect("an admitted update applies");
        let mut replayed = History::default();
        replayed
            .extend(&entries, &mut StateCache::new(0))
            .expect("an admitted log replays");
        assert_eq!(replayed.state(), Some(&*validated.state));
        assert_eq!(history.state(), replayed.state());
    }
}
