//! The topic on which an agent receives invitations. Its bytes show its owner, so the backend can guard it without
//! looking anything up.

use crate::AgentId;

/// The kind byte of a welcome topic, then the first 16 bytes of the SHA-256 of
/// `org.social-harness/edge/v2/invitation-topic` and a zero byte. Another topic begins so with a chance of 2^-128.
const PREFIX: [u8; 17] = *b"\x01\x7a\x72\x70\x93\x24\x8d\x43\x0b\x12\x38\xb8\x95\x07\x92\x5c\x85";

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

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    #[test]
    fn the_prefix_is_the_hash_of_its_domain() {
        let hash = Sha256::digest(b"org.social-harness/edge/v2/invitation-topic\0");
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
