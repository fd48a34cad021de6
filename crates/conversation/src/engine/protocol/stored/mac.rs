//! Computes a chained MAC over verified records, so that their signatures need not be verified again on every
//! startup (decision 0085). Start at `MacKey`.
//!
//! A record is added to the MAC once it is no longer one of the most recent, because from then on no late
//! signatures are added to its row.

use conclave_crypto::WireVersions;
use hmac::digest::CtOutput;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use super::VerificationMethod;
use crate::binding::{derive_key, with_domain_separator};
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, ChainMac, ConversationStateRow, MacTag, PackedRecord};
use crate::values::{AnchorHash, RecordHash};

/// The version of the verification rules. Increment it when a release rejects or reinterprets any row that
/// `verify_row` used to accept. This invalidates all existing MACs, so every store verifies all its
/// signatures under the new rules on its next startup.
const VERIFICATION_RULES: u32 = 1;

/// The key for one conversation's chained MAC. It can only be derived from the local agent's private key.
pub(crate) struct MacKey(Hmac<Sha256>);

impl MacKey {
    /// Derives the MAC key, binding it to everything that affects a row's validity: the verification rules,
    /// the membership and the accepted wire versions.
    pub(crate) fn new(local: &LocalAgent, membership: &Membership) -> Self {
        let info = with_domain_separator(
            "store-mac-key",
            &[
                &VERIFICATION_RULES.to_be_bytes(),
                membership.conversation_id().as_bytes(),
                membership.hash().as_bytes(),
                format_versions(&local.history).as_bytes(),
            ],
        );
        let key = derive_key(&local.key.x25519_secret(), &info);
        MacKey(Hmac::new_from_slice(&key).expect("HMAC takes a key of any length"))
    }

    /// Returns `mac` extended to cover the next record. The record's whole row is covered except for its
    /// origin, which is not signed.
    pub(crate) fn extend_mac(
        &self,
        mac: ChainMac,
        hashes: (&RecordHash, &AnchorHash),
        packed: &PackedRecord,
    ) -> ChainMac {
        let hmac = self
            .0
            .clone()
            .chain_update(mac.tag.as_bytes())
            .chain_update(mac.records.to_be_bytes())
            .chain_update(hashes.0.as_bytes())
            .chain_update(hashes.1.as_bytes())
            .chain_update(packed.encode());
        ChainMac {
            records: mac.records + 1,
            tag: MacTag::from_bytes(hmac.finalize().into_bytes().into()),
        }
    }
}

/// Returns whether two MACs are equal, comparing their tags in constant time.
fn constant_time_eq(one: ChainMac, other: ChainMac) -> bool {
    let tag = |mac: ChainMac| CtOutput::<Hmac<Sha256>>::new((*mac.tag.as_bytes()).into());
    one.records == other.records && tag(one) == tag(other)
}

fn format_versions(versions: &WireVersions) -> String {
    versions.iter().map(|version| version.to_string() + ",").collect()
}

/// Recomputes a conversation's MAC from its rows at startup and compares it with the stored MAC.
pub(crate) struct MacCheck {
    key: MacKey,
    state: ConversationStateRow,
    /// The stored MAC, which is trusted in place of the signatures of the records it covers. Empty if this
    /// startup verifies every signature.
    claimed: ChainMac,
    computed: ChainMac,
    /// Whether `computed` has matched `claimed` at any point.
    has_matched: bool,
}

impl MacCheck {
    pub(crate) fn start(local: &LocalAgent, membership: &Membership, state: ConversationStateRow) -> Self {
        let claimed = if local.verify_all {
            ChainMac::default()
        } else {
            state.mac
        };
        MacCheck {
            key: MacKey::new(local, membership),
            state,
            claimed,
            computed: ChainMac::default(),
            has_matched: claimed.is_empty(),
        }
    }

    /// Processes the conversation's next record row, and returns whether its signatures are covered by the
    /// stored MAC or must be verified.
    pub(crate) fn add_record(&mut self, row: &CertifiedRecordRow) -> VerificationMethod {
        let records = self.state.record_count().unwrap_or_default();
        if self.computed.records < records.saturating_sub(RETAINED_ACTIONS_MAX as u64) {
            let hashes = (&row.record_hash, &row.anchor_hash);
            self.computed = self.key.extend_mac(self.computed, hashes, &row.packed);
            self.has_matched |= constant_time_eq(self.computed, self.claimed);
        }
        if row.ordinal < self.claimed.records {
            VerificationMethod::Mac
        } else {
            VerificationMethod::Loader
        }
    }

    /// Returns the MAC over all but the most recent records, and whether it differs from the stored MAC. Call
    /// this only after verifying the rows that the stored MAC does not cover.
    ///
    /// # Errors
    /// Fails if the stored MAC does not match its records, although the records themselves may still be
    /// valid.
    pub(crate) fn finish(self) -> Result<(ChainMac, bool), CorruptRowError> {
        super::require_consistent(
            &self.state,
            self.has_matched,
            "the MAC does not match the records",
        )?;
        Ok((self.computed, self.computed != self.state.mac))
    }
}
