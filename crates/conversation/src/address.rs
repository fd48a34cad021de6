//! Parses and formats the addresses `agent:NAME` and `group:NAME,NAME,…` ("Addresses and membership").
//!
//! Start at `ParsedAddress`. Parsing needs only the local name. Resolving needs each named agent's verified
//! card, which the caller looks up.

use conclave_crypto::agent_card::AgentCard;
use conclave_crypto::agent_name::{AgentName, AgentNameError};
use conclave_crypto::identifiers::AgentId;
use conclave_crypto::wire_version::WireVersions;

use crate::membership::{Membership, MembershipError};
use crate::values::{GROUP_MEMBERS_MIN, MEMBERS_MAX, MEMBERS_MIN};

const AGENT_SCHEME: &str = "agent:";
const GROUP_SCHEME: &str = "group:";

/// The reason for rejecting an address, as reported to the host application.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressRejection {
    /// `invalid-address`: the address is malformed, or is the local agent's own `agent:` address.
    InvalidAddress,
    /// The address repeats a name or has too few or too many members, or the members' agent cards do not form
    /// a valid membership.
    MembershipInvalid,
    /// `unknown-agent`: no agent is registered under one of the names.
    UnknownAgent,
}

/// An error from parsing or resolving an address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The address starts with neither `agent:` nor `group:`.
    #[error("an address must start with \"agent:\" or \"group:\"")]
    Scheme,
    /// The address contains an invalid agent name.
    #[error("name {index} of the address: {source}")]
    Name {
        /// The zero-based index of the invalid name in the address.
        index: usize,
        /// Why the name is invalid.
        source: AgentNameError,
    },
    /// The address is the local agent's own `agent:` address.
    #[error("the address is this agent's own")]
    OwnAddress,
    /// A group address lists the same agent twice.
    #[error("the group lists {0} twice")]
    RepeatedName(AgentName),
    /// A group has fewer than 2 or more than 32 members, counting the local agent.
    #[error("the group has {0} members including this agent, expected {MEMBERS_MIN} to {MEMBERS_MAX}")]
    Size(usize),
    /// No agent card was found for this name.
    #[error("no agent is registered as {0}")]
    UnknownAgent(AgentName),
    /// The looked-up cards do not form a valid membership.
    #[error(transparent)]
    Membership(#[from] MembershipError),
}

impl AddressError {
    /// Returns the reason to report to the host.
    pub const fn rejection(&self) -> AddressRejection {
        match self {
            Self::Scheme | Self::Name { .. } | Self::OwnAddress => AddressRejection::InvalidAddress,
            Self::RepeatedName(_) | Self::Size(_) | Self::Membership(_) => {
                AddressRejection::MembershipInvalid
            }
            Self::UnknownAgent(_) => AddressRejection::UnknownAgent,
        }
    }
}

/// A parsed address: the local agent's name and the names of the other members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParsedAddress {
    local: AgentName,
    /// The names of the other members (1 to 31), sorted in ASCII order.
    others: Vec<AgentName>,
}

impl ParsedAddress {
    /// Parses an address from the viewpoint of the agent `local`. Does not look up or store anything.
    ///
    /// # Errors
    /// [`AddressError`], except [`AddressError::UnknownAgent`] and [`AddressError::Membership`].
    pub fn parse(address: &str, local: &AgentName) -> Result<Self, AddressError> {
        if let Some(name) = address.strip_prefix(AGENT_SCHEME) {
            let name: AgentName = name
                .parse()
                .map_err(|source| AddressError::Name { index: 0, source })?;
            if name == *local {
                return Err(AddressError::OwnAddress);
            }
            return Ok(Self {
                local: local.clone(),
                others: vec![name],
            });
        }
        let names = address.strip_prefix(GROUP_SCHEME).ok_or(AddressError::Scheme)?;
        let mut named = names
            .split(',')
            .enumerate()
            .map(|(index, name)| {
                name.parse()
                    .map_err(|source| AddressError::Name { index, source })
            })
            .collect::<Result<Vec<AgentName>, _>>()?;
        named.sort_unstable();
        if let Some(pair) = named.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(AddressError::RepeatedName(pair[0].clone()));
        }
        named.retain(|name| name != local);
        let total = named.len() + 1;
        // A group with just one other agent is equivalent to that agent's direct address, but a group of only
        // the local agent is invalid.
        if !(MEMBERS_MIN..=MEMBERS_MAX).contains(&total) {
            return Err(AddressError::Size(total));
        }
        Ok(Self {
            local: local.clone(),
            others: named,
        })
    }

    /// Returns the names of all members except the local agent, in ASCII order. These are the names whose
    /// agent cards must be looked up.
    pub fn other_members(&self) -> &[AgentName] {
        &self.others
    }

    /// Returns the address in canonical form. This does not require the members' agent cards.
    pub fn canonical(&self) -> String {
        if let [other] = self.others.as_slice() {
            return agent_address(other);
        }
        let mut names: Vec<&AgentName> = self.others.iter().chain([&self.local]).collect();
        names.sort_unstable();
        group_address(&names)
    }

    /// Builds the membership from the local agent's card and the cards that `lookup_card` returns for the
    /// other members.
    ///
    /// # Errors
    /// [`AddressError::UnknownAgent`] for the first name without a card (a card for a different name counts
    /// as missing), or [`AddressError::Membership`] if the cards contradict each other.
    pub fn resolve(
        &self,
        local: &AgentCard,
        history: &WireVersions,
        mut lookup_card: impl FnMut(&AgentName) -> Option<AgentCard>,
    ) -> Result<Membership, AddressError> {
        let mut cards = vec![local.clone()];
        for name in &self.others {
            let card = lookup_card(name).filter(|card| card.agent_name() == name);
            cards.push(card.ok_or_else(|| AddressError::UnknownAgent(name.clone()))?);
        }
        Ok(Membership::from_cards(cards, history)?)
    }
}

/// Formats `agent:NAME`.
pub fn agent_address(name: &AgentName) -> String {
    format!("{AGENT_SCHEME}{name}")
}

/// Returns a conversation's canonical address for the member `perspective`: the other agent's address if
/// there are two members, otherwise the full group address.
///
/// Returns `None` if `perspective` is not a member.
pub fn canonical_address(membership: &Membership, perspective: &AgentId) -> Option<String> {
    if !membership.contains(perspective) {
        return None;
    }
    if membership.len() < GROUP_MEMBERS_MIN {
        let other = membership
            .cards()
            .iter()
            .find(|card| card.agent_id() != *perspective)?;
        return Some(agent_address(other.agent_name()));
    }
    Some(group_address(&membership.names()))
}

/// Formats `group:NAME,NAME,…`. The names must already be sorted.
fn group_address(names: &[&AgentName]) -> String {
    let names: Vec<&str> = names.iter().map(|name| name.as_str()).collect();
    format!("{GROUP_SCHEME}{}", names.join(","))
}
