//! The topic on which an agent receives invitations. The topic's bytes contain the agent's id, so the backend
//! can control access to it without a lookup.

use sha2::{Digest as _, Sha256};

use crate::{AgentId, PrincipalId};

/// The prefix of every invitation topic: the kind byte for welcome topics, then the first 16 bytes of the
/// SHA-256 of `conclave/v1/invitation-topic` followed by a zero byte. An unrelated topic has this prefix with
/// probability 2^-128.
const PREFIX: [u8; 17] = *b"\x01\xab\xd7\x87\x29\x66\x56\xdd\xd1\xb1\xbd\xf3\xeb\x3b\x50\x1a\x10";

/// Returns the invitation topic of `agent`, including the leading kind byte.
pub fn for_agent(agent: AgentId) -> [u8; 33] {
    let mut topic = [0; 33];
    topic[..PREFIX.len()].copy_from_slice(&PREFIX);
    topic[PREFIX.len()..].copy_from_slice(agent.as_bytes());
    topic
}

/// Returns the agent that owns `topic`, or `None` if it is not an invitation topic.
pub fn owner(topic: &[u8]) -> Option<AgentId> {
    let id = topic.strip_prefix(&PREFIX)?;
    id.try_into().ok().map(AgentId::from_bytes)
}

/// Returns the topic that a browser subscribes to in order to allow push notifications for invitations from
/// `user`, or from anyone if `user` is `None` (decision 0062).
///
/// The topic only represents an allowlist entry and never receives envelopes. `key` is the secret of the
/// browser's subscription to its invitation topic, so no one else can compute the result.
pub fn allowlist_topic(key: &[u8; 42], user: Option<PrincipalId>) -> [u8; 33] {
    let mut hash = Sha256::new();
    hash.update(b"conclave/v1/allowed-inviter\0");
    hash.update(key);
    if let Some(user) = user {
        hash.update(user.as_bytes());
    }
    let mut topic = [PREFIX[0]; 33];
    topic[1..].copy_from_slice(&hash.finalize());
    topic
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_topic_prefix_matches_the_hash_of_its_domain_separator() {
        let hash = Sha256::digest(b"conclave/v1/invitation-topic\0");
        assert_eq!(PREFIX[1..], hash[..16]);
    }

    #[test]
    fn owner_returns_the_agent_id_only_for_an_invitation_topic() {
        let agent = AgentId::from_bytes([7; 16]);
        assert_eq!(owner(&for_agent(agent)), Some(agent));
        assert_eq!(owner(&for_agent(agent)[..32]), None);
        assert_eq!(owner(&[1; 33]), None);
    }
}
