//! Replays an inbox's log to compute its state. Skips the longest cached prefix, and works page by page so
//! that the log need not fit in memory.

use std::sync::Arc;

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, client_envelope::Payload};
use prost::Message as _;

use crate::{
    failure::{IdentityFailure, Rejection},
    signature::VerifiedSignature,
    state::AssociationState,
    state_cache::{LogPrefixHash, StateCache},
    update::Update,
    validation::{as_verified, check_signatures},
};

/// One entry in an inbox's log: a stored envelope from its identity topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEntry {
    /// The SHA-256 of `stored`, as recorded when the envelope was stored.
    pub message_hash: [u8; 32],
    /// The time at which the envelope was stored, in nanoseconds since the Unix epoch.
    pub server_ns: u64,
    /// The encoded `ClientEnvelope`.
    pub stored: Bytes,
}

/// The result of replaying the log entries read so far.
#[derive(Clone, Debug)]
pub struct History {
    prefix: LogPrefixHash,
    state: Option<Arc<AssociationState>>,
    server_ns: Vec<u64>,
}

impl Default for History {
    /// Returns the empty history of an inbox that does not exist yet.
    fn default() -> History {
        History {
            prefix: LogPrefixHash::EMPTY,
            state: None,
            server_ns: Vec::new(),
        }
    }
}

impl History {
    /// Replays the next entries, which must be in log order.
    ///
    /// # Errors
    /// [`IdentityFailure::DamagedHistory`] if an entry does not decode, verify or apply. Discard the history
    /// after an error.
    pub fn extend(
        &mut self,
        entries: &[HistoryEntry],
        cache: &mut StateCache,
    ) -> Result<(), IdentityFailure> {
        let mut prefixes = vec![self.prefix];
        for entry in entries {
            prefixes.push(prefixes[prefixes.len() - 1].extended_with(&entry.message_hash));
        }
        let remembered = (1..=entries.len())
            .rev()
            .find_map(|length| Some((length, cache.get(&prefixes[length])?)));
        let verified = match remembered {
            Some((length, state)) => {
                self.state = Some(state);
                length
            }
            None => 0,
        };
        let before = self.server_ns.len();
        for (index, stored) in entries.iter().enumerate().skip(verified) {
            let damaged = |problem: String| IdentityFailure::DamagedHistory {
                entry: before + index,
                problem,
            };
            let update = read_stored_update(stored).map_err(|error| damaged(error.to_string()))?;
            let applied = AssociationState::apply(self.state.take().map(Arc::unwrap_or_clone), &update);
            let state = applied.map_err(|error| damaged(error.to_string()))?.state;
            self.state = Some(Arc::new(state));
        }
        self.prefix = prefixes[entries.len()];
        self.server_ns.extend(entries.iter().map(|entry| entry.server_ns));
        if let Some(state) = self.state.as_ref().filter(|_| verified < entries.len()) {
            cache.put(self.prefix, Arc::clone(state));
        }
        Ok(())
    }

    /// Returns the number of entries replayed.
    #[must_use]
    pub fn entry_count(&self) -> usize {
        self.server_ns.len()
    }

    /// Returns the state after the replayed entries, or `None` if there are none.
    #[must_use]
    pub fn state(&self) -> Option<&AssociationState> {
        self.state.as_deref()
    }

    /// Returns the hash of the replayed entries.
    #[must_use]
    pub const fn prefix_hash(&self) -> LogPrefixHash {
        self.prefix
    }

    /// Returns the time at which the most recent handle claim was stored, in nanoseconds since the Unix
    /// epoch, or `None` if there are no claims.
    #[must_use]
    pub fn latest_claim_ns(&self) -> Option<u64> {
        let claims = self.state().into_iter().flat_map(AssociationState::claims);
        claims
            .filter_map(|claim| self.server_ns.get(claim.entry).copied())
            .max()
    }
}

/// The reason why a stored update cannot be read back.
#[derive(Debug, thiserror::Error)]
enum CorruptEntryError {
    #[error("failed to decode it: {0}")]
    Decode(#[from] prost::DecodeError),
    #[error("it is not an identity update")]
    OtherKind,
    #[error(transparent)]
    Rejected(#[from] Rejection),
}

/// Decodes a stored update and re-verifies the signatures that can be checked locally. Wallet signatures are
/// not rechecked on their blockchain (IDENT-095), because a node that had pruned an old block would lock the
/// inbox permanently.
fn read_stored_update(entry: &HistoryEntry) -> Result<Update<VerifiedSignature>, CorruptEntryError> {
    let Some(Payload::IdentityUpdate(update)) = ClientEnvelope::decode(entry.stored.clone())?.payload else {
        return Err(CorruptEntryError::OtherKind);
    };
    let update = Update::parse(&update).map_err(Rejection::from)?;
    Ok(as_verified(&check_signatures(&update).map_err(Rejection::from)?))
}
