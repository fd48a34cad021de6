//! The topic on which an agent receives invitations. Its bytes show its owner, so the backend can guard it without
//! looking anything up.

use sha2::{Digest as _, Sha256};

use crate::{AgentId, PrincipalId};

/// The kind byte of a welcome topic, then the first 16 bytes of the SHA-256 of `conclave/v1/invitation-topic` and a
/// zero byte. Another topic has this prefix with a probability of 2^-128.
const PREFIX: [u8; 17] = *b"\x01\xab\xd7\x87\x29\x66\x56\xdd\xd1\xb1\xbd\xf3\xeb\x3b\x50\x1a\x10";

/// The invitation topic of `agent`, with its kind byte.
pub fn of(agent: AgentId) -> [u8; 33] {
    let mut topic = [0; 33];
    topic[..PREFIX.len()].copy_from_slice(&PREFIX);
    topic[PREFIX.len()..].copy_from_slice(agent.as_bytes());
    topic
}

/// The agent that owns `topic`, or `None` if it is not an invitation topic.
pub fn owner(topic: &[u8]) -> Option<AgentId> {
    let id = topic.strip_prefix(&PREFIX)?;
    id.try_into().ok().map(AgentId::from_bytes)
}

/// The topic by which a browser allows a push for the invitations of `user`, or of anybody (decision 0062).
///
/// It only names an entry of an allowlist, and gets no envelopes. `key` is the secret of the browser's subscription to
/// its invitation topic, so nobody else can compute it.
pub fn allowing(key: &[u8; 42], user: Option<PrincipalId>) -> [u8; 33] {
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
    fn the_prefix_is_the_hash_of_its_domain() {
        let hash = Sha256::digest(b"conclave/v1/invitation-topic\0");
        assert_eq!(PREFIX[1..], hash[..16]);
    }

    #[test]
    fn only_an_invitation_topic_has_an_owner() {
        let agent = AgentId::from_bytes([7; 16]);
        assert_eq!(owner(&of(agent)), Some(agent));
        assert_eq!(owner(&of(agent)[..32]), None);
        assert_eq!(owner(&[1; 33]), None);
    }
}
