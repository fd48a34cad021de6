//! Validates an identity update that is not a duplicate (API-230 to 234, IDENT-005).
//!
//! The caller reads the inbox's history in one snapshot ([`crate::history`]), then makes two calls with I/O
//! between them:
//!
//! 1. [`Candidate::begin`] checks the log's length, the update's structure, and the signatures that can be
//!    verified locally. The caller then runs [`Candidate::wallet_questions`] on their blockchains and looks
//!    up which inbox owns [`Candidate::claimed_handle`].
//! 2. [`Candidate::admit`] takes those results and checks the wallet signatures, the association state and
//!    the handle claim.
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
    failure::{IdentityFailure, Refusal},
    handle::{Handle, HandleOwner, HandlePolicy},
    history::History,
    signature::{
        CheckedSignature, SignatureError, SignedText, VerifiedSignature,
        wallet::{WalletQuestion, WalletVerdict, WalletVerdicts},
    },
    state::{Applied, AssociationChange, AssociationState},
    state_cache::StateCache,
    update::{Action, Update},
};

/// The inputs to validation other than the inbox's history.
#[derive(Debug)]
pub struct ValidationInputs<'a, V> {
    /// The on-chain verdicts for [`Candidate::wallet_questions`].
    pub verdicts: &'a V,
    /// The deployment's rules for handles.
    pub handles: &'a HandlePolicy,
    /// Which inbox owns [`Candidate::claimed_handle`], or [`HandleOwner::Nobody`] if there is no claim.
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
    pub claimed_handle: Option<Handle>,
}

/// A well-formed update whose signatures are verified, except for wallet signatures, which must still be
/// checked on a blockchain.
#[derive(Clone, Debug)]
pub struct Candidate {
    update: Update<CheckedSignature>,
    message_hash: [u8; 32],
}

impl Candidate {
    /// Starts validation by running the checks that need neither the inbox's state nor a blockchain.
    /// `message_hash` is the SHA-256 of the bytes to store, and `history_entries` is the log's current
    /// length.
    ///
    /// # Errors
    /// [`Refusal`] for a full log (API-234), a malformed update, or a signature that does not verify.
    pub fn begin(
        update: &IdentityUpdate,
        message_hash: [u8; 32],
        history_entries: usize,
        max_identity_entries: u32,
    ) -> Result<Candidate, Refusal> {
        if !u32::try_from(history_entries).is_ok_and(|entries| entries < max_identity_entries) {
            return Err(Refusal::LogFull {
                max: max_identity_entries,
            });
        }
        let update = check_signatures(&Update::parse(update)?)?;
        Ok(Candidate { update, message_hash })
    }

    /// Returns the distinct wallet signatures that must be checked on a blockchain.
    #[must_use]
    pub fn wallet_questions(&self) -> Vec<&WalletQuestion> {
        let mut asked = HashSet::new();
        self.questions()
            .filter(|question| asked.insert(*question))
            .collect()
    }

    /// Returns the handle that the update claims, if any.
    #[must_use]
    pub fn claimed_handle(&self) -> Option<&Handle> {
        self.update.claims().next()
    }

    /// Validates the update against the complete history of its inbox.
    ///
    /// # Errors
    /// [`IdentityFailure`] for the first check that fails: wallet signatures, then association state, then
    /// handle claim. An invalid wallet signature takes priority over a chain outage, because a retry could
    /// not succeed.
    pub fn admit<V: WalletVerdicts>(
        &self,
        history: &History,
        inputs: &ValidationInputs<'_, V>,
        cache: &mut StateCache,
    ) -> Result<ValidatedUpdate, IdentityFailure> {
        self.judge_wallets(inputs.verdicts)?;
        let Applied { state, changes } =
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
        cache.put(history.prefix().then(&self.message_hash), Arc::clone(&state));
        Ok(ValidatedUpdate {
            state,
            changes,
            claimed_handle: self.claimed_handle().cloned(),
        })
    }

    /// Checks that every wallet signature is valid and refers to a recent block.
    fn judge_wallets(&self, verdicts: &impl WalletVerdicts) -> Result<(), IdentityFailure> {
        let questions = self.wallet_questions();
        let judged: Vec<_> = questions
            .iter()
            .map(|question| (question, verdicts.verdict(question)))
            .collect();
        if judged
            .iter()
            .any(|(_, verdict)| *verdict == WalletVerdict::Invalid)
        {
            return Err(Refusal::WalletSignature.into());
        }
        if let Some((question, _)) = judged
            .iter()
            .find(|(_, verdict)| *verdict == WalletVerdict::Unavailable)
        {
            return Err(IdentityFailure::NoVerdict {
                account: question.account,
                block_number: question.block_number,
            });
        }
        if judged.iter().any(|(_, verdict)| *verdict != WalletVerdict::Valid) {
            return Err(Refusal::BlockNotFresh.into());
        }
        Ok(())
    }

    fn questions(&self) -> impl Iterator<Item = &WalletQuestion> {
        self.update
            .actions
            .iter()
            .flat_map(Action::signatures)
            .filter_map(|signature| signature.question.as_ref())
    }
}

/// Verifies each distinct signature of an update once. Creating an inbox and adding its first installation
/// often share a signature.
pub(crate) fn check_signatures(
    update: &Update<WireSignature>,
) -> Result<Update<CheckedSignature>, SignatureError> {
    let text = SignedText::new(update.signature_text());
    let mut checked: HashMap<WireSignature, CheckedSignature> = HashMap::new();
    update.try_map(|signature| {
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
pub(crate) fn as_verified(update: &Update<CheckedSignature>) -> Update<VerifiedSignature> {
    match update.try_map(|signature| Ok::<_, std::convert::Infallible>(signature.verified.clone())) {
        Ok(verified) => verified,
        Err(never) => match never {},
    }
}
