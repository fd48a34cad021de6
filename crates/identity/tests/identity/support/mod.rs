//! An in-memory inbox log for tests.

use std::sync::Arc;

use bytes::Bytes;
use conclave_identity::{
    AssociationState, CandidateUpdate, HandleOwner, HandlePolicy, History, HistoryEntry, IdentityFailure,
    Rejection, StateCache, ValidatedUpdate, ValidationInputs, WalletQuery, WalletVerdict,
};
use conclave_proto::xmtp::{
    backend::v1::{ClientEnvelope, client_envelope::Payload, publish_error::Reason},
    identity::associations::IdentityUpdate,
};
use prost::Message as _;
use sha2::{Digest as _, Sha256};

pub(crate) use conclave_identity::builder::{
    ActionSpec, EthereumAccountSigner, Installation, Passkey, Signer, Wallet, build_update,
};

/// Seven days, in nanoseconds.
pub(crate) const WEEK_NS: u64 = 604_800_000_000_000;

/// The log of one inbox, with the other inputs to validation.
pub(crate) struct Log {
    pub(crate) history: Vec<HistoryEntry>,
    pub(crate) cache: StateCache,
    pub(crate) now_ns: u64,
    pub(crate) handle_owner: HandleOwner,
    pub(crate) handles: HandlePolicy,
    pub(crate) verdict: WalletVerdict,
    pub(crate) max_identity_entries: u32,
}

impl Default for Log {
    fn default() -> Log {
        Log {
            history: Vec::new(),
            cache: StateCache::new(1 << 20),
            now_ns: 1_800_000_000_000_000_000,
            handle_owner: HandleOwner::Nobody,
            handles: HandlePolicy::default(),
            verdict: WalletVerdict::Valid,
            max_identity_entries: 256,
        }
    }
}

impl Log {
    /// Validates an update and stores it if it is valid.
    pub(crate) fn publish(&mut self, update: &IdentityUpdate) -> Result<ValidatedUpdate, IdentityFailure> {
        let validated = self.validate(update)?;
        self.store(update);
        Ok(validated)
    }

    /// Stores an update without validating it.
    pub(crate) fn store(&mut self, update: &IdentityUpdate) {
        self.history.push(stored_entry(update, self.now_ns));
    }

    pub(crate) fn validate(&mut self, update: &IdentityUpdate) -> Result<ValidatedUpdate, IdentityFailure> {
        let hash = stored_entry(update, 0).message_hash;
        let candidate =
            CandidateUpdate::start_validation(update, hash, self.history.len(), self.max_identity_entries)?;
        let verdict = self.verdict;
        let inputs = ValidationInputs {
            verdicts: &|_: &WalletQuery| verdict,
            handles: &self.handles,
            handle_owner: self.handle_owner,
            now_ns: self.now_ns,
        };
        let history = replay(&self.history, &mut self.cache)?;
        candidate.validate(&history, &inputs, &mut self.cache)
    }

    /// Returns the inbox's state after replaying the stored updates.
    pub(crate) fn state(&mut self) -> Arc<AssociationState> {
        let history = replay(&self.history, &mut self.cache).expect("sound");
        Arc::new(history.state().expect("an open inbox").clone())
    }

    pub(crate) fn members(&mut self) -> Vec<String> {
        self.state().members().keys().map(ToString::to_string).collect()
    }
}

pub(crate) fn replay(entries: &[HistoryEntry], cache: &mut StateCache) -> Result<History, IdentityFailure> {
    let mut history = History::default();
    history.extend(entries, cache)?;
    Ok(history)
}

/// Encodes an update as a shard stores it.
pub(crate) fn stored_entry(update: &IdentityUpdate, server_ns: u64) -> HistoryEntry {
    let envelope = ClientEnvelope {
        payload: Some(Payload::IdentityUpdate(update.clone())),
    };
    let stored = Bytes::from(envelope.encode_to_vec());
    HistoryEntry {
        message_hash: Sha256::digest(&stored).into(),
        server_ns,
        stored,
    }
}

/// Returns the refusal. Panics on any other result.
pub(crate) fn rejection(result: Result<ValidatedUpdate, IdentityFailure>) -> Rejection {
    match result {
        Err(IdentityFailure::Rejected(rejection)) => rejection,
        other => panic!("neither admitted nor refused: {other:?}"),
    }
}

/// Returns the refusal's reason code. Panics on any other result.
pub(crate) fn reason(result: Result<ValidatedUpdate, IdentityFailure>) -> Reason {
    rejection(result).reason()
}
