//! Users, and the agents that are their devices (docs/decisions/0065-users-and-devices.md).
//!
//! An agent card has no field for a user. Instead, a device's card carries the hash of the [`UserId`] as its
//! `principalId`, and the name produced by [`device_name`]. [`AgentCard::user`] reads both.

use std::{fmt, str::FromStr};

use sha2::{Digest as _, Sha256};

use crate::{AgentCard, AgentId, AgentName, PrincipalId};

/// The maximum length of a user id, in UTF-8 bytes.
pub const USER_ID_BYTES_MAX: usize = 256;

/// The prefix of every device's name. The Registry never gives any other agent a name with this prefix.
pub const DEVICE_NAME_PREFIX: &str = "u-";

/// The string by which an app identifies a user, 1 to [`USER_ID_BYTES_MAX`] bytes long. It is never trimmed
/// or normalised, because that could give two users the same id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserId(String);

/// The error returned when a user id is empty or too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a user id must be 1 to {USER_ID_BYTES_MAX} bytes, not {bytes}")]
pub struct UserIdError {
    /// The length of the rejected string, in bytes.
    pub bytes: usize,
}

impl UserId {
    /// Returns the user id as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the `principalId` used in the agent cards of this user's devices.
    pub fn principal_id(&self) -> PrincipalId {
        let hash = Sha256::new()
            .chain_update(b"conclave/v1/user\0")
            .chain_update(&self.0)
            .finalize();
        PrincipalId::from_bytes(std::array::from_fn(|index| hash[index]))
    }
}

impl FromStr for UserId {
    type Err = UserIdError;

    fn from_str(text: &str) -> Result<Self, UserIdError> {
        match text.len() {
            1..=USER_ID_BYTES_MAX => Ok(Self(text.to_owned())),
            bytes => Err(UserIdError { bytes }),
        }
    }
}

impl fmt::Display for UserId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// Returns the name of the device with id `agent`: `u-` followed by the id in lower-case, unpadded base32
/// (RFC 4648).
pub fn device_name(agent: AgentId) -> AgentName {
    const ALPHABET: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
    let mut bits = u128::from_be_bytes(*agent.as_bytes());
    let mut name = String::from(DEVICE_NAME_PREFIX);
    for _ in 0..u128::BITS.div_ceil(5) {
        name.push(char::from(ALPHABET[(bits >> 123) as usize]));
        bits <<= 5;
    }
    AgentName::new_unchecked(name)
}

/// Returns `u-new`, the placeholder name with which a registration requests a new device for the calling
/// user.
pub fn new_device_name() -> AgentName {
    AgentName::new_unchecked("u-new".to_owned())
}

impl AgentCard {
    /// Returns the [`UserId::principal_id`] of the user that this device belongs to, or `None` if the agent
    /// chose its own name and so is not a device.
    ///
    /// A Registry without users signs any `principalId` and any available name. However, callers cannot know
    /// their agent id in advance, so a name derived from that id must have been assigned by the Registry.
    pub fn user(&self) -> Option<PrincipalId> {
        // The engine calls this for every member, so check the prefix first to avoid allocating for agents
        // that are not devices.
        let name = self.agent_name();
        let is_device =
            name.as_str().starts_with(DEVICE_NAME_PREFIX) && *name == device_name(self.agent_id());
        is_device.then(|| self.principal_id())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AgentKey, WIRE_VERSION, agent_card::AgentCardClaims};

    #[test]
    fn a_user_id_accepts_any_text_of_1_to_256_bytes() {
        for text in ["a", " Dana@example.org ", "auth0|5f7c", "\0", &"é".repeat(128)] {
            assert_eq!(text.parse::<UserId>().unwrap().as_str(), text);
        }
        assert_eq!("".parse::<UserId>(), Err(UserIdError { bytes: 0 }));
        assert_eq!("é".repeat(129).parse::<UserId>(), Err(UserIdError { bytes: 258 }));
    }

    // The expected values come from Python's `hashlib` and `base64`.
    #[test]
    fn principal_ids_and_device_names_match_the_test_vectors() {
        let dana: UserId = "dana@example.org".parse().unwrap();
        assert_eq!(dana.principal_id().to_string(), "prn_noeWwEfwqCxgsLPcNcukpw");
        for (bytes, name) in [
            (
                std::array::from_fn(|index| index as u8),
                "u-aaaqeayeaudaocajbifqydiob4",
            ),
            ([255; 16], "u-77777777777777777777777774"),
        ] {
            assert_eq!(Ok(device_name(AgentId::from_bytes(bytes))), name.parse());
        }
        assert_eq!(Ok(new_device_name()), "u-new".parse());
    }

    #[test]
    fn a_card_belongs_to_a_user_only_if_the_agent_name_is_derived_from_the_agent_id() {
        let agent_id = AgentId::from_bytes([1; 16]);
        let principal_id = PrincipalId::from_bytes([2; 16]);
        let key = AgentKey::from_seed([3; 32]);
        let user = |agent_name| {
            let claims = AgentCardClaims {
                agent_id,
                principal_id,
                agent_name,
                public_key: key.public_key(),
                issued_at: "2026-01-01T00:00:00Z".parse().unwrap(),
                version: WIRE_VERSION,
            };
            AgentCard::issue(&key, claims).user()
        };
        assert_eq!(user(device_name(agent_id)), Some(principal_id));
        assert_eq!(user(device_name(AgentId::from_bytes([4; 16]))), None);
        assert_eq!(user("dana".parse().unwrap()), None);
    }
}
