//! The local agent, and the settings that the shell opens an engine with.

use conclave_crypto::{AgentCard, AgentKey, RegistryKeys, WireVersion, WireVersions};

use super::policy::Policy;
use crate::membership::Membership;

/// What the Router promises about a publish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RouterKind {
    /// The Backend API: it stores several envelopes atomically and in order, and recognizes a retry by its bytes.
    #[default]
    Backend,
    /// The conversation specification's Router: it takes one message at a time, and only its answer is a receipt.
    /// The engine sends it the specification's messages only: no notices and no nudges.
    Specification,
}

/// The local agent's identity, the trusted Registry key, and the accepted wire versions.
#[derive(Clone)]
pub struct Local {
    /// The local agent's card, verified under `registry`.
    pub card: AgentCard,
    /// The local agent's key.
    pub key: AgentKey,
    /// The pinned key of the Registry, and its successors.
    pub registry: RegistryKeys,
    /// The version written into new intents, packets and envelopes.
    pub wire_version: WireVersion,
    /// The versions an outer envelope may carry.
    pub live: WireVersions,
    /// The versions that nested and stored values may carry.
    pub history: WireVersions,
    /// The owner's settings for requests and quotas.
    pub policy: Policy,
    /// What the Router promises about a publish.
    pub router: RouterKind,
    /// Whether a start verifies every stored signature, also of the records that a MAC covers.
    pub verify_all: bool,
}

impl Local {
    /// Creates a local identity with this build's wire versions.
    pub fn new(card: AgentCard, key: AgentKey, registry: impl Into<RegistryKeys>) -> Self {
        Local {
            card,
            key,
            registry: registry.into(),
            wire_version: conclave_crypto::WIRE_VERSION,
            live: WireVersions::live(),
            history: WireVersions::history(),
            policy: Policy::default(),
            router: RouterKind::default(),
            verify_all: false,
        }
    }

    /// See [`Policy::sleeps`].
    pub(crate) fn sleeps(&self) -> bool {
        self.policy.sleeps
    }

    /// The membership of the direct conversation with an agent; `None` for the local agent.
    pub(crate) fn direct_with(&self, card: &AgentCard) -> Option<Membership> {
        Membership::from_cards(vec![self.card.clone(), card.clone()], &self.history).ok()
    }
}
