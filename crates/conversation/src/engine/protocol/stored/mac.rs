//! Computes a chained MAC over verified records, so that later starts need not verify their signatures again (decision 0085).
//! Start at `MacKey`.
//!
//! The MAC covers a record once it is no longer among the last few, because no late signature is added to its row after that.

use conclave_crypto::WireVersions;
use hmac::digest::CtOutput;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use super::Verifier;
use crate::binding::{derive_key, separated};
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::{Corruption, Local};
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, ChainMac, ConversationStateRow, MacTag, PackedRecord};
use crate::values::{AnchorHash, RecordHash};

/// Raise this when a release refuses or reads differently any row that `verify_row` has accepted before. No older MAC
/// matches then, so each store's next start verifies every signature under the new rules.
const VERIFICATION_RULES: u32 = 1;

/// Extends the MACs of one conversation. Only the local agent's key can.
pub(crate) struct MacKey(Hmac<Sha256>);

impl MacKey {
    /// The key depends on all that a row's validity depends on: the rules, the membership and the accepted versions.
    pub(crate) fn new(local: &Local, membership: &Membership) -> Self {
        let info = separated(
            "store-mac-key",
            &[
                &VERIFICATION_RULES.to_be_bytes(),
                membership.conversation_id().as_bytes(),
                membership.hash().as_bytes(),
                listed(&local.history).as_bytes(),
            ],
        );
        let key = derive_key(&local.key.x25519_secret(), &info);
        MacKey(Hmac::new_from_slice(&key).expect("HMAC takes a key of any length"))
    }

    /// Returns the MAC that also covers the next record. That is all of its row but its origin, which nobody signs.
    pub(crate) fn extend(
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

/// Compares the tags in constant time.
fn is_same(one: ChainMac, other: ChainMac) -> bool {
    let tag = |mac: ChainMac| CtOutput::<Hmac<Sha256>>::new((*mac.tag.as_bytes()).into());
    one.records == other.records && tag(one) == tag(other)
}

fn listed(versions: &WireVersions) -> String {
    versions.iter().map(|version| version.to_string() + ",").collect()
}

/// Computes a conversation's MAC from its rows at a start, and compares the stored one with it.
pub(crate) struct MacCheck {
    key: MacKey,
    state: ConversationStateRow,
    /// The MAC that stands for the signatures of its records. It is empty if the start verifies them all.
    claimed: ChainMac,
    computed: ChainMac,
    /// Whether `computed` has been equal to `claimed`.
    has_matched: bool,
}

impl MacCheck {
    pub(crate) fn begin(local: &Local, membership: &Membership, state: ConversationStateRow) -> Self {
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

    /// Takes the conversation's next row, and says what must vouch for its signatures.
    pub(crate) fn take(&mut self, row: &CertifiedRecordRow) -> Verifier {
        let records = self.state.records().unwrap_or_default();
        if self.computed.records < records.saturating_sub(RETAINED_ACTIONS_MAX as u64) {
            let hashes = (&row.record_hash, &row.anchor_hash);
            self.computed = self.key.extend(self.computed, hashes, &row.packed);
            self.has_matched |= is_same(self.computed, self.claimed);
        }
        if row.ordinal < self.claimed.records {
            Verifier::Mac
        } else {
            Verifier::Loader
        }
    }

    /// Returns the MAC of all old records, and whether it differs from the stored one. Call it only when the rows that
    /// the stored MAC does not cover are verified.
    ///
    /// # Errors
    /// If the stored MAC is not that of its records. They may still be valid.
    pub(crate) fn finish(self) -> Result<(ChainMac, bool), Corruption> {
        super::require(
            &self.state,
            self.has_matched,
            "the MAC is not that of the records",
        )?;
        Ok((self.computed, self.computed != self.state.mac))
    }
}
