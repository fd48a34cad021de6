//! A conversation's verified, immutable membership.
//!
//! A [`Membership`] guarantees that the Registry signed every agent card, that ids and names are distinct,
//! that the cards are in canonical order, and that the conversation id and hash derive from exactly these
//! cards.

use std::collections::BTreeSet;

use conclave_crypto::TrustedKeys;
use conclave_crypto::agent_card::{AgentCard, EncodedAgentCard};
use conclave_crypto::agent_name::AgentName;
use conclave_crypto::identifiers::{AgentId, RouterInstanceId};
use conclave_crypto::wire_version::WireVersions;

use crate::certificates::quorum;
use crate::values::{
    ClosedSchemaValue, ConversationId, ConversationIdentityInput, ConversationIdentityKind,
    GenesisAnchorBody, GenesisAnchorBodyKind, MEMBERS_MAX, MEMBERS_MIN, MembershipDescriptor,
    MembershipDescriptorKind, MembershipHash, ValueError,
};

/// The reason why a list of agent cards or a descriptor is not a valid membership.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MembershipError {
    /// The bytes are not a well-formed membership descriptor.
    #[error(transparent)]
    Malformed(#[from] ValueError),
    /// There are fewer than 2 or more than 32 agent cards.
    #[error("{0} members, expected {MEMBERS_MIN} to {MEMBERS_MAX}")]
    Size(usize),
    /// An agent card fails verification against the Registry's key.
    #[error("card {index} does not verify under the Registry's key")]
    Card {
        /// The zero-based index of the offending card.
        index: usize,
    },
    /// An agent appears twice, or the agent cards are not in canonical order.
    #[error("card {index} repeats an agent or is out of order")]
    Order {
        /// The zero-based index of the offending card.
        index: usize,
    },
    /// Two agents have the same name.
    #[error("two members are named {0}")]
    RepeatedName(AgentName),
    /// The declared conversation id does not match the agent cards.
    #[error("the conversation id does not match the members")]
    ForeignConversation,
    /// The declared wire version differs from that of the first agent card.
    #[error("the version does not match the first member's card")]
    ForeignVersion,
}

/// The verified, immutable set of a conversation's members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    descriptor: MembershipDescriptor,
    hash: MembershipHash,
    /// The members' agent cards, in the same order as in the descriptor.
    cards: Vec<AgentCard>,
    history: WireVersions,
}

impl Membership {
    /// Builds a membership from agent cards in any order. Its wire version is that of the first card in
    /// canonical order.
    ///
    /// `history` is the set of wire versions that this conversation's artifacts may carry.
    ///
    /// # Errors
    /// [`MembershipError::Size`], [`MembershipError::Order`] (a repeated agent),
    /// [`MembershipError::RepeatedName`].
    pub fn from_cards(mut cards: Vec<AgentCard>, history: &WireVersions) -> Result<Self, MembershipError> {
        if !(MEMBERS_MIN..=MEMBERS_MAX).contains(&cards.len()) {
            return Err(MembershipError::Size(cards.len()));
        }
        cards.sort_by_key(|card| card.agent_id());
        check_distinct(&cards)?;
        let descriptor = MembershipDescriptor {
            sharness_version: cards[0].version(),
            kind: MembershipDescriptorKind,
            conversation_id: compute_conversation_id(&cards),
            members: cards.iter().map(|card| card.encoded().clone()).collect(),
        };
        Ok(Self {
            hash: descriptor.hash(),
            descriptor,
            cards,
            history: history.clone(),
        })
    }

    /// Verifies a decoded descriptor against the Registry's pinned key.
    ///
    /// # Errors
    /// [`MembershipError`] identifies which of the specification's conditions failed.
    pub fn verify(
        descriptor: MembershipDescriptor,
        registry: &dyn TrustedKeys,
        history: &WireVersions,
    ) -> Result<Self, MembershipError> {
        let cards = verify_cards(&descriptor.members, registry, history)?;
        if descriptor.conversation_id != compute_conversation_id(&cards) {
            return Err(MembershipError::ForeignConversation);
        }
        if descriptor.sharness_version != cards[0].version() {
            return Err(MembershipError::ForeignVersion);
        }
        Ok(Self {
            hash: descriptor.hash(),
            descriptor,
            cards,
            history: history.clone(),
        })
    }

    /// Decodes and verifies a descriptor's canonical bytes.
    ///
    /// # Errors
    /// The same as [`verify`](Self::verify), plus [`MembershipError::Malformed`].
    pub fn decode(
        bytes: &[u8],
        registry: &dyn TrustedKeys,
        history: &WireVersions,
    ) -> Result<Self, MembershipError> {
        Self::verify(
            MembershipDescriptor::decode_with_versions(history, bytes)?,
            registry,
            history,
        )
    }

    /// Returns the membership descriptor, which is the membership's wire form.
    pub fn descriptor(&self) -> &MembershipDescriptor {
        &self.descriptor
    }

    /// Returns the conversation's id.
    pub fn conversation_id(&self) -> &ConversationId {
        &self.descriptor.conversation_id
    }

    /// Returns the hash of the membership descriptor.
    pub fn hash(&self) -> &MembershipHash {
        &self.hash
    }

    /// Returns the wire versions that this conversation's artifacts may carry.
    pub fn accepted_versions(&self) -> &WireVersions {
        &self.history
    }

    /// Returns the number of members, from 2 to 32.
    #[expect(clippy::len_without_is_empty, reason = "never empty")]
    pub fn len(&self) -> usize {
        self.cards.len()
    }

    /// Returns the number of members that make up a quorum, which is more than two thirds: `q(n)` in the
    /// specification.
    pub fn quorum(&self) -> usize {
        quorum(self.len())
    }

    /// Returns whether a quorum requires every member, as it does with two or three members.
    pub(crate) fn is_quorum_unanimous(&self) -> bool {
        self.quorum() == self.len()
    }

    /// Returns the members' agent cards, in ascending order of decoded `AgentId`.
    pub fn cards(&self) -> &[AgentCard] {
        &self.cards
    }

    /// Returns the members' ids, in ascending order of their decoded bytes. This is the recipient list of
    /// every outer message.
    pub fn agent_ids(&self) -> Vec<AgentId> {
        self.cards.iter().map(|card| card.agent_id()).collect()
    }

    /// Returns whether `agent` is a member.
    pub fn contains(&self, agent: &AgentId) -> bool {
        self.card(agent).is_some()
    }

    /// Returns the agent card of `agent`, or `None` if it is not a member.
    pub fn card(&self, agent: &AgentId) -> Option<&AgentCard> {
        self.index_of(agent).map(|index| &self.cards[index])
    }

    /// Returns the index of a member's agent card in [`cards`](Self::cards).
    pub fn index_of(&self, agent: &AgentId) -> Option<usize> {
        self.cards
            .binary_search_by(|card| card.agent_id().cmp(agent))
            .ok()
    }

    /// Returns whether `agent` is one of the two members with the lowest ids, which can compute the
    /// conversation's secret.
    pub fn can_derive_secret(&self, agent: &AgentId) -> bool {
        self.cards[..2].iter().any(|card| card.agent_id() == *agent)
    }

    /// Returns the agent card of the member whose public key is `key`.
    pub fn card_with_key(&self, key: &conclave_crypto::PublicKey) -> Option<&AgentCard> {
        self.cards.iter().find(|card| card.public_key() == *key)
    }

    /// Returns the agent card of the member called `name`.
    pub fn card_named(&self, name: &AgentName) -> Option<&AgentCard> {
        self.cards.iter().find(|card| card.agent_name() == name)
    }

    /// Returns the members' names in the order in which they are rendered: ascending by unsigned ASCII bytes.
    pub fn names(&self) -> Vec<&AgentName> {
        let mut names: Vec<_> = self.cards.iter().map(AgentCard::agent_name).collect();
        names.sort_unstable();
        names
    }

    /// Builds the conversation's first anchor, using the descriptor's wire version rather than this build's.
    pub fn genesis_anchor(&self, router_instance_id: RouterInstanceId) -> GenesisAnchorBody {
        GenesisAnchorBody {
            sharness_version: self.descriptor.sharness_version,
            kind: GenesisAnchorBodyKind,
            conversation_id: self.descriptor.conversation_id,
            membership_hash: self.hash,
            router_instance_id,
        }
    }
}

/// Verifies that the agent cards are signed by the Registry, are in canonical order and have distinct names.
pub(crate) fn verify_cards(
    members: &[EncodedAgentCard],
    registry: &dyn TrustedKeys,
    history: &WireVersions,
) -> Result<Vec<AgentCard>, MembershipError> {
    if !(MEMBERS_MIN..=MEMBERS_MAX).contains(&members.len()) {
        return Err(MembershipError::Size(members.len()));
    }
    let cards = members
        .iter()
        .enumerate()
        .map(|(index, card)| {
            card.verify(registry, history)
                .map_err(|_| MembershipError::Card { index })
        })
        .collect::<Result<Vec<_>, _>>()?;
    check_distinct(&cards)?;
    Ok(cards)
}

fn check_distinct(cards: &[AgentCard]) -> Result<(), MembershipError> {
    let mut names = BTreeSet::new();
    for (index, card) in cards.iter().enumerate() {
        if index > 0 && cards[index - 1].agent_id() >= card.agent_id() {
            return Err(MembershipError::Order { index });
        }
        if !names.insert(card.agent_name()) {
            return Err(MembershipError::RepeatedName(card.agent_name().clone()));
        }
    }
    Ok(())
}

fn compute_conversation_id(cards: &[AgentCard]) -> ConversationId {
    ConversationIdentityInput {
        kind: ConversationIdentityKind,
        member_agent_ids: cards.iter().map(|card| card.agent_id()).collect(),
    }
    .hash()
}
