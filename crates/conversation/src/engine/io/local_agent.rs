//! The local agent, and the settings that the shell opens an engine with.

use conclave_crypto::{AgentCard, AgentKey, RegistryKeys, WireVersion, WireVersions};

use super::resource_policy::ResourcePolicy;
use crate::membership::Membership;

/// The kind of Router in use, which determines the guarantees that a publish has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RouterKind {
    /// The Backend API, which stores several envelopes atomically and in order, and recognises a retry by its
    /// bytes.
    #[default]
    Backend,
    /// The conversation specification's Router, which accepts one message at a time, and whose response is
    /// the only valid receipt. The engine sends it only the specification's messages, so no post notices or
    /// nudges.
    Specification,
}

/// The local agent's identity, the trusted Registry key, and the accepted wire versions.
#[derive(Clone)]
pub struct LocalAgent {
    /// The local agent's card, verified under `registry`.
    pub card: AgentCard,
    /// The local agent's key.
    pub key: AgentKey,
    /// The pinned key of the Registry, and its successors.
    pub registry: RegistryKeys,
    /// The wire version written into new intents, packets and envelopes.
    pub wire_version: WireVersion,
    /// The wire versions accepted in an outer envelope.
    pub live: WireVersions,
    /// The wire versions accepted in nested and stored values.
    pub history: WireVersions,
    /// The host's settings for invitations and storage quotas.
    pub policy: ResourcePolicy,
    /// The kind of Router in use, which determines the guarantees that a publish has.
    pub router: RouterKind,
    /// Whether startup verifies every stored signature, even in records that are covered by a MAC.
    pub verify_all: bool,
}

impl LocalAgent {
    /// Creates a local identity with this build's wire versions.
    pub fn new(card: AgentCard, key: AgentKey, registry: impl Into<RegistryKeys>) -> Self {
        LocalAgent {
            card,
            key,
            registry: registry.into(),
            wire_version: conclave_crypto::WIRE_VERSION,
            live: WireVersions::for_live_messages(),
            history: WireVersions::for_stored_history(),
            policy: ResourcePolicy::default(),
            router: RouterKind::default(),
            verify_all: false,
        }
    }

    /// Returns whether the local agent sleeps between webhooks. See [`ResourcePolicy::sleeps`].
    pub(crate) fn sleeps_when_idle(&self) -> bool {
        self.policy.sleeps
    }

    /// Returns the membership of the direct conversation with the agent of `card`, or `None` if that is the
    /// local agent.
    pub(crate) fn direct_membership(&self, card: &AgentCard) -> Option<Membership> {
        Membership::from_cards(vec![self.card.clone(), card.clone()], &self.history).ok()
    }
}
