//! Validates an identity update that is not a duplicate (API-230 to 234, IDENT-005).
//!
//! The caller reads the inbox's history in one snapshot ([`crate::history`]), then makes two calls with I/O
//! between them:
//!
//! 1. [`CandidateUpdate::start_validation`] checks the log's length, the update's structure, and the
//!    signatures that can be verified locally. The caller then runs [`CandidateUpdate::wallet_queries`] on
//!    their blockchains and looks up which inbox owns [`CandidateUpdate::claimed_handle`].
//! 2. [`CandidateUpdate::validate`] takes those results and checks the wallet signatures, the association
//!    state and the handle claim.
//!
//! The update may be stored only if the history has not changed since the snapshot (API-232). Its lookup
//! index changes and its claim must be written in the same transaction.
//!
//! The claim is checked last, so a handle error means that the rest of the update is valid.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use conclave_proto::xmtp::identity::associations::{IdentityUpdate, signature::Signature as WireSignature};

use crate::{
    failure::{IdentityFailure, Rejection},
    history::History,
    inbox_handle::{HandleOwner, HandlePolicy, InboxHandle},
    signature::{
        LocallyCheckedSignature, SignatureError, SignedText, VerifiedSignature,
        wallet::{WalletQuery, WalletVerdict, WalletVerdicts},
    },
    state::{AppliedUpdate, AssociationChange, AssociationState},
    state_cache::StateCache,
    update::{Action, Update},
};

/// The inputs to validation other than the inbox's history.
#[derive(Debug)]
pub struct ValidationInputs<'a, V> {
    /// The on-chain verdicts for [`CandidateUpdate::wallet_queries`].
    pub verdicts: &'a V,
    /// The deployment's rules for handles.
    pub handles: &'a HandlePolicy,
    /// Which inbox owns [`CandidateUpdate::claimed_handle`], or [`HandleOwner::Nobody`] if there is no claim.
    pub handle_owner: HandleOwner,
    /// The backend's current time, in nanoseconds since the Unix epoch.
    pub now_ns: u64,
}

/// An update that may be appended to the history it was validated against.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidatedUpdate {
    /// The inbox's state after the update.
    pub state: Arc<AssociationState>,
    /// The changes to apply to the identifier lookup index.
    pub changes: Vec<AssociationChange>,
    /// The handle that the update claims, if any.
    pub claimed_handle: Option<InboxHandle>,
}

/// A well-formed update whose signatures are verified, except for wallet signatures, which must still be
/// checked on a blockchain.
#[derive(Clone, Debug)]
pub struct CandidateUpdate {
    update: Update<LocallyCheckedSignature>,
    message_hash: [u8; 32],
}

impl CandidateUpdate {
    /// Starts validation by running the checks that need neither the inbox's state nor a blockchain.
    /// `message_hash` is the SHA-256 of the bytes to store, and `history_entries` is the log's current
    /// length.
    ///
    /// # Errors
    /// [`Rejection`] for a full log (API-234), a malformed update, or a signature that does not verify.
    pub fn start_validation(
        update: &IdentityUpdate,
        message_hash: [u8; 32],
        history_entries: usize,
        max_identity_entries: u32,
    ) -> Result<CandidateUpdate, Rejection> {
        if !u32::try_from(history_entries).is_ok_and(|entries| entries < max_identity_entries) {
            return Err(Rejection::LogFull {
                max: max_identity_entries,
            });
        }
        let update = check_signatures(&Update::parse(update)?)?;
        Ok(CandidateUpdate { update, message_hash })
    }

    /// Returns the distinct wallet signatures that must be checked on a blockchain.
    #[must_use]
    pub fn wallet_queries(&self) -> Vec<&WalletQuery> {
        let mut asked = HashSet::new();
        self.all_wallet_queries()
            .filter(|query| asked.insert(*query))
            .collect()
    }

    /// Returns the handle that the update claims, if any.
    #[must_use]
    pub fn claimed_handle(&self) -> Option<&InboxHandle> {
        self.update.claimed_handles().next()
    }

    /// Validates the update against the complete history of its inbox.
    ///
    /// # Errors
    /// [`IdentityFailure`] for the first check that fails: wallet signatures, then association state, then
    /// handle claim. An invalid wallet signature takes priority over a chain outage, because a retry could
    /// not succeed.
    pub fn validate<V: WalletVerdicts>(
        &self,
        history: &History,
        inputs: &ValidationInputs<'_, V>,
        cache: &mut StateCache,
    ) -> Result<ValidatedUpdate, IdentityFailure> {
        self.check_wallet_signatures(inputs.verdicts)?;
        let AppliedUpdate { state, changes } =
            AssociationState::apply(history.state().cloned(), &as_verified(&self.update))?;
        if let Some(handle) = self.claimed_handle() {
            inputs.handles.check(
                handle,
                inputs.handle_owner,
                history.latest_claim_ns(),
                inputs.now_ns,
            )?;
        }
        let state = Arc::new(state);
        cache.put(
            history.prefix_hash().extended_with(&self.message_hash),
            Arc::clone(&state),
        );
        Ok(ValidatedUpdate {
            state,
            changes,
            claimed_handle: self.claimed_handle().cloned(),
        })
    }

    /// Checks that every wallet signature is valid and refers to a recent block.
    fn check_wallet_signatures(&self, verdicts: &impl WalletVerdicts) -> Result<(), IdentityFailure> {
        let queries = self.wallet_queries();
        let judged: Vec<_> = queries
            .iter()
            .map(|query| (query, verdicts.verdict(query)))
            .collect();
        if judged
            .iter()
            .any(|(_, verdict)| *verdict == WalletVerdict::Invalid)
        {
            return Err(Rejection::WalletSignature.into());
        }
        if let Some((query, _)) = judged
            .iter()
            .find(|(_, verdict)| *verdict == WalletVerdict::Unavailable)
        {
            return Err(IdentityFailure::NoVerdict {
                account: query.account,
                block_number: query.block_number,
            });
        }
        if judged.iter().any(|(_, verdict)| *verdict != WalletVerdict::Valid) {
            return Err(Rejection::BlockNotFresh.into());
        }
        Ok(())
    }

    fn all_wallet_queries(&self) -> impl Iterator<Item = &WalletQuery> {
        self.update
            .actions
            .iter()
            .flat_map(Action::signatures)
            .filter_map(|signature| signature.query.as_ref())
    }
}

/// Verifies each distinct signature of an update once. Creating an inbox and adding its first installation
/// often share a signature.
pub(crate) fn check_signatures(
    update: &Update<WireSignature>,
) -> Result<Update<LocallyCheckedSignature>, SignatureError> {
    let text = SignedText::new(update.signature_text());
    let mut checked: HashMap<WireSignature, LocallyCheckedSignature> = HashMap::new();
    update.try_map_signatures(|signature| {
        if let Some(known) = checked.get(signature) {
            return Ok(known.clone());
        }
        let fresh = text.check(signature)?;
        checked.insert(signature.clone(), fresh.clone());
        Ok(fresh)
    })
}

/// Returns a copy of the update with all signatures treated as verified. Any wallet signatures must already
/// have been confirmed on their blockchains.
pub(crate) fn as_verified(update: &Update<LocallyCheckedSignature>) -> Update<VerifiedSignature> {
    match update.try_map_signatures(|signature| Ok::<_, std::convert::Infallible>(signature.verified.clone()))
    {
        Ok(verified) => verified,
        Err(never) => match never {},
    }
}
