//! Creates a conversation, and replaces its genesis anchor when necessary until its first record is
//! certified.

use conclave_crypto::{AgentId, RouterInstanceId};

use super::{Conversation, SharedState, TopicState};
use crate::engine::io::canonical_text::{into_string, to_canonical_text};
use crate::engine::io::{IgnoreReason, SendError, StepBuilder};
use crate::engine::protocol::Chain;
use crate::engine::protocol::authoring::OwnPosts;
use crate::engine::protocol::durability::{CertificationProgress, RecentActions};
use crate::engine::protocol::proposal_lock::ProposalLock;
use crate::engine::protocol::recovery::{DormantConversationState, ReanchorCandidates};
use crate::membership::Membership;
use crate::store::rows::{AnchorRow, MembershipRow};
use crate::store::transition::{GenesisRows, LockGenesis, ReplaceGenesisAnchor};
use crate::values::{ActionCore, ActionProposal, ClosedSchemaValue, RouterAnchor};
use crate::verification::{
    VerifiedAction, VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore,
    VerifiedRouterAnchor,
};

impl Conversation {
    /// Creates a conversation in memory for a first post by the local agent. [`store_post`](Self::store_post)
    /// stores it.
    pub(crate) fn for_first_post(
        membership: &Membership,
        instance: RouterInstanceId,
        shared: &mut SharedState,
    ) -> Result<Self, SendError> {
        if !can_seal_to_all(membership) {
            return Err(SendError::NotSealable);
        }
        let body = membership.genesis_anchor(instance);
        let anchor = VerifiedRouterAnchor::verify(body.into(), membership, &mut shared.cache)
            .map_err(|_| SendError::MembershipDiffers)?;
        Ok(Conversation::new_empty(membership, anchor))
    }

    /// Creates a conversation from the first GENESIS proposal on its topic, and locks and signs it.
    pub(crate) fn from_genesis(
        sender: AgentId,
        proposal: ActionProposal,
        membership: &Membership,
        topic: TopicState,
        delivering: RouterInstanceId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Self, IgnoreReason> {
        let ActionCore::Genesis(genesis) = &proposal.action else {
            return Err(IgnoreReason::UnknownConversation);
        };
        if genesis.post_intent.author_agent_id != sender {
            return Err(IgnoreReason::ForeignProposal);
        }
        // The local agent stores a conversation together with its own first post, so a proposal in its name
        // for an unknown conversation cannot have come from this store.
        if sender == shared.local_id {
            return Err(IgnoreReason::NotOurPost);
        }
        if genesis.anchor.router_instance_id != delivering {
            return Err(IgnoreReason::NotGapFree);
        }
        if !can_seal_to_all(membership) {
            return Err(IgnoreReason::NotSealable);
        }
        let anchor = RouterAnchor::from(genesis.anchor.clone());
        let anchor = VerifiedRouterAnchor::verify(anchor, membership, &mut shared.cache)?;
        let action = VerifiedAction::verify(proposal.action, membership)?;
        let genesis = CertificationProgress::new(VerifiedRecordCore::from_action(action));
        let mut conversation = Conversation::new_empty(membership, anchor);
        conversation.set_topic(topic);
        builder.commit(LockGenesis {
            genesis_rows: conversation.genesis_rows(),
            lock: genesis.lock_row(),
        });
        conversation.report_status(builder);
        conversation.lock = ProposalLock::with_locked_action(genesis);
        conversation.sign_locked_action(shared, builder);
        Ok(conversation)
    }

    /// Creates a conversation that has only its foundation: the membership and the genesis anchor.
    fn new_empty(membership: &Membership, anchor: VerifiedRouterAnchor) -> Self {
        Conversation::from_parts(
            membership.clone().into(),
            Chain::new(anchor, membership),
            RecentActions::default(),
            OwnPosts::default(),
            ProposalLock::default(),
            ReanchorCandidates::default(),
            DormantConversationState::default(),
        )
    }

    /// Restarts a conversation that has no records under the new Router instance, and proposes its posts
    /// again.
    pub(super) fn restart_empty_conversation(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        assert!(!self.has_staged_record(), "a staged GENESIS is kept");
        let body = self.membership.genesis_anchor(instance);
        let verified = VerifiedRouterAnchor::verify(body.into(), &self.membership, &mut shared.cache);
        let Ok(anchor) = verified else {
            return shared.fail_invalid_own_value("the local genesis anchor does not verify");
        };
        self.replace_genesis_anchor(anchor, builder);
        self.end_recovery(shared, builder);
    }

    /// Stages and votes for a GENESIS that every member has signed, unless a different one is already staged.
    /// The empty conversation's own anchor does not matter: a member that has restarted the conversation
    /// under another anchor switches back to the anchor of this GENESIS.
    ///
    /// The signers may not know whether this GENESIS was certified under its Router instance. An endpoint
    /// therefore votes for only one GENESIS across all instances, and signs no other after staging one. Any
    /// two certificates would have an honest voter in common, so at most one GENESIS is ever certified.
    pub(super) fn stage_genesis(
        &mut self,
        genesis: &VerifiedActionCertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let staged = self.lock.staged_action().map(|own| *own.record().hash());
        if staged.is_some_and(|staged| staged != *genesis.record().hash()) {
            return Err(IgnoreReason::LockedAndStaged);
        }
        // Check this before changing the anchor, because a member that dropped its lock without staging could
        // sign a second GENESIS.
        if staged.is_none() && !self.topic.unconfirmed.is_empty() {
            return Err(IgnoreReason::TopicUnconfirmed);
        }
        let comes_back = genesis.record().anchor_hash() != self.chain.current_anchor().hash();
        if comes_back {
            self.replace_genesis_anchor(genesis.verified_anchor(), builder);
        }
        self.lock_certified_action(genesis.record(), genesis.signatures(), builder)?;
        shared.advanced.push(self.id());
        if comes_back && let Some(reason) = self.reanchor_reason(shared) {
            self.start_recovery(reason, None, shared, builder);
        }
        self.try_stage_and_certify(shared, builder);
        Ok(())
    }

    /// Switches an empty conversation to the anchor of a certified GENESIS, if that anchor differs from its
    /// own.
    ///
    /// This is safe because no other GENESIS can be certified, not even one staged locally; see
    /// [`stage_genesis`](Self::stage_genesis).
    pub(super) fn adopt_genesis_anchor(
        &mut self,
        genesis: &VerifiedCertifiedRecord,
        builder: &mut StepBuilder<'_>,
    ) {
        let RouterAnchor::Genesis(_) = genesis.action_certified_record().anchor() else {
            return;
        };
        if self.has_started() || genesis.record().anchor_hash() == self.chain.current_anchor().hash() {
            return;
        }
        let anchor = genesis.action_certified_record().verified_anchor();
        self.replace_genesis_anchor(anchor, builder);
    }

    /// Replaces an empty conversation's genesis anchor, and drops all state under the old one.
    fn replace_genesis_anchor(&mut self, anchor: VerifiedRouterAnchor, builder: &mut StepBuilder<'_>) {
        assert!(self.chain.is_empty(), "a certified GENESIS keeps its anchor");
        let before = self.genesis_rows();
        self.chain = Chain::new(anchor, &self.membership);
        builder.commit(ReplaceGenesisAnchor {
            membership: before.membership,
            expected: before.anchor,
            anchor: self.genesis_rows().anchor,
        });
        self.drop_old_anchor_state(builder);
    }

    /// Builds the rows of an empty conversation's foundation: its membership and genesis anchor.
    pub(super) fn genesis_rows(&self) -> GenesisRows {
        let anchor = self.chain.current_anchor();
        GenesisRows {
            membership: self.membership_row(),
            anchor: AnchorRow {
                conversation_id: self.id(),
                anchor_hash: *anchor.hash(),
                position: 0,
                previous_anchor_hash: None,
                selected_record_hash: None,
                canonical_anchor: into_string(anchor.value().encode()),
            },
        }
    }

    /// Returns whether a stored membership row matches this conversation's membership byte for byte.
    pub(crate) fn has_membership_row(&self, row: &MembershipRow) -> bool {
        self.membership_row() == *row
    }

    fn membership_row(&self) -> MembershipRow {
        MembershipRow {
            conversation_id: self.id(),
            membership_hash: *self.membership.hash(),
            canonical_membership: to_canonical_text(self.membership.descriptor()),
        }
    }
}

/// Returns whether messages can be encrypted to every member. The key in an agent card might not be a valid
/// curve point.
pub(crate) fn can_seal_to_all(membership: &Membership) -> bool {
    membership
        .cards()
        .iter()
        .all(|card| card.public_key().to_x25519().is_some())
}
