//! Types for the columns that can hold more than one kind of id.

use std::fmt;

use conclave_crypto::identifiers::IdentifierError;
use conclave_crypto::{AgentCard, AgentId, PrincipalId};
use serde::{Deserialize, Serialize};

use super::EvidenceKind;
use crate::values::{ActionHash, AnchorHash, ConversationId, RecordHash};

/// A user or a standalone agent: the unit that can be known or blocked, and that has a storage quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged, try_from = "String")]
pub enum Party {
    /// An agent that does not belong to a user.
    Agent(AgentId),
    /// A user, including all of their devices.
    User(PrincipalId),
}

impl Party {
    /// Returns the party that an agent belongs to: its user if its card has one, and otherwise the agent
    /// itself.
    pub fn from_card(card: &AgentCard) -> Self {
        card.user().map_or(Party::Agent(card.agent_id()), Party::User)
    }
}

impl TryFrom<String> for Party {
    type Error = IdentifierError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
            .map(Self::Agent)
            .or_else(|_| text.parse().map(Self::User))
    }
}

/// The hash of the action, record or anchor that a stored signature or vote refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged, try_from = "String")]
pub enum EvidenceSubjectId {
    /// The subject of an action signature.
    Action(ActionHash),
    /// The subject of a durability vote.
    Record(RecordHash),
    /// The subject of a re-anchor vote.
    Anchor(AnchorHash),
}

impl EvidenceSubjectId {
    /// Returns the kind of signature or vote that applies to this subject.
    pub const fn kind(self) -> EvidenceKind {
        match self {
            Self::Action(_) => EvidenceKind::Action,
            Self::Record(_) => EvidenceKind::Durability,
            Self::Anchor(_) => EvidenceKind::Reanchor,
        }
    }
}

impl From<ActionHash> for EvidenceSubjectId {
    fn from(hash: ActionHash) -> Self {
        Self::Action(hash)
    }
}

impl From<RecordHash> for EvidenceSubjectId {
    fn from(hash: RecordHash) -> Self {
        Self::Record(hash)
    }
}

impl From<AnchorHash> for EvidenceSubjectId {
    fn from(hash: AnchorHash) -> Self {
        Self::Anchor(hash)
    }
}

impl TryFrom<String> for EvidenceSubjectId {
    type Error = IdentifierError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.get(..ActionHash::PREFIX.len()) {
            Some(ActionHash::PREFIX) => text.parse().map(Self::Action),
            Some(AnchorHash::PREFIX) => text.parse().map(Self::Anchor),
            _ => text.parse().map(Self::Record),
        }
    }
}

impl fmt::Display for EvidenceSubjectId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

/// A source of delivered messages. Its string form is `invitations` or a conversation id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub enum Feed {
    /// The messages of one conversation.
    Conversation(ConversationId),
    /// Invitations to the local agent.
    Invitations,
}

const INVITATIONS: &str = "invitations";

impl TryFrom<String> for Feed {
    type Error = IdentifierError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.as_str() {
            INVITATIONS => Ok(Self::Invitations),
            id => id.parse().map(Self::Conversation),
        }
    }
}

impl fmt::Display for Feed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Conversation(id) => id.fmt(formatter),
            Self::Invitations => formatter.write_str(INVITATIONS),
        }
    }
}

impl Serialize for Feed {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
