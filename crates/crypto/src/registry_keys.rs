//! The keys that may sign agent cards: the Registry's first key, and every key signed by an earlier trusted
//! key.
//!
//! The first key permanently identifies a Registry. A retired key stays trusted, because the cards it signed
//! are hashed into conversations and cannot be reissued. See `docs/decisions/0029-names-and-key-rotation.md`.

use crate::key::{AgentKey, PublicKey, Signature};

/// The length of an [`EncodedKeyRotation`], in bytes.
pub const ROTATION_BYTES: usize = 128;

/// The maximum number of key rotations for one Registry.
pub const ROTATIONS_MAX: usize = 64;

/// The delay in seconds between publishing a new Registry key and using it to sign agent cards. A copy of the
/// Registry's keys that is no older than this can therefore verify every card.
pub const ROTATION_NOTICE_SECONDS: u32 = 600;

/// The domain separator that precedes the two keys in a rotation's signed bytes. No JWS signing input can
/// start with it.
const DOMAIN: &[u8] = b"conclave/registry/v1/rotate\0";

/// An encoded key rotation: the old key (32 bytes), the new key (32 bytes), and the old key's signature over
/// both.
pub type EncodedKeyRotation = [u8; ROTATION_BYTES];

/// Signs `new` as the successor of `old`.
pub fn sign_rotation(old: &AgentKey, new: &PublicKey) -> EncodedKeyRotation {
    let mut rotation = [0; ROTATION_BYTES];
    let (keys, signature) = rotation.split_at_mut(64);
    keys[..32].copy_from_slice(old.public_key().as_bytes());
    keys[32..].copy_from_slice(new.as_bytes());
    signature.copy_from_slice(old.sign(&[DOMAIN, keys].concat()).as_bytes());
    rotation
}

/// A set of one or more keys that are trusted to sign agent cards.
pub trait TrustedKeys {
    /// Returns the trusted keys, oldest first.
    fn keys(&self) -> &[PublicKey];
}

impl TrustedKeys for PublicKey {
    fn keys(&self) -> &[PublicKey] {
        std::slice::from_ref(self)
    }
}

impl TrustedKeys for Vec<PublicKey> {
    fn keys(&self) -> &[PublicKey] {
        self
    }
}

/// The reason that a key rotation was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RotationError {
    /// The bytes are not two keys and a signature.
    #[error("a key rotation is malformed")]
    Malformed,
    /// The old key is not trusted, or the signature does not verify under it.
    #[error("a key rotation is not signed by a trusted key")]
    Untrusted,
    /// The limit of [`ROTATIONS_MAX`] rotations has already been reached.
    #[error("there are too many key rotations")]
    TooMany,
}

/// A Registry's first key, and the verified rotations that follow from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryKeys {
    /// The trusted keys, oldest first. Never empty.
    keys: Vec<PublicKey>,
    rotations: Vec<u8>,
}

impl From<PublicKey> for RegistryKeys {
    fn from(first: PublicKey) -> Self {
        Self {
            keys: vec![first],
            rotations: Vec::new(),
        }
    }
}

impl TrustedKeys for RegistryKeys {
    fn keys(&self) -> &[PublicKey] {
        &self.keys
    }
}

impl RegistryKeys {
    /// Returns the Registry's first key, which identifies it.
    pub fn first(&self) -> PublicKey {
        self.keys[0]
    }

    /// Returns the most recently added key.
    pub fn newest(&self) -> PublicKey {
        self.keys[self.keys.len() - 1]
    }

    /// Returns the concatenated rotations, in the format that [`apply_rotations`](Self::apply_rotations)
    /// accepts.
    pub fn rotations(&self) -> &[u8] {
        &self.rotations
    }

    /// Verifies zero or more concatenated rotations and trusts their new keys. Returns whether any key was
    /// new.
    ///
    /// Any trusted key may sign a rotation, because a Registry restored from a backup rotates from an older
    /// key again.
    ///
    /// # Errors
    ///
    /// Returns a [`RotationError`] for the first invalid rotation. The rotations before it remain applied.
    pub fn apply_rotations(&mut self, rotations: &[u8]) -> Result<bool, RotationError> {
        let known = self.keys.len();
        for rotation in rotations.chunks(ROTATION_BYTES) {
            let (old, new, signature) = parse_rotation(rotation).ok_or(RotationError::Malformed)?;
            if self.keys.contains(&new) {
                continue;
            }
            if self.keys.len() > ROTATIONS_MAX {
                return Err(RotationError::TooMany);
            }
            let signed = [DOMAIN, &rotation[..64]].concat();
            if !self.keys.contains(&old) || old.verify(&signed, &signature).is_err() {
                return Err(RotationError::Untrusted);
            }
            self.keys.push(new);
            self.rotations.extend_from_slice(rotation);
        }
        Ok(self.keys.len() > known)
    }
}

fn parse_rotation(rotation: &[u8]) -> Option<(PublicKey, PublicKey, Signature)> {
    let (old, rest) = rotation.split_first_chunk()?;
    let (new, signature) = rest.split_first_chunk()?;
    Some((
        PublicKey::from_bytes(*old).ok()?,
        PublicKey::from_bytes(*new).ok()?,
        Signature::from_bytes(signature.try_into().ok()?).ok()?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: u8) -> PublicKey {
        AgentKey::from_seed([number; 32]).public_key()
    }

    fn rotation(old: u8, new: u8) -> EncodedKeyRotation {
        sign_rotation(&AgentKey::from_seed([old; 32]), &key(new))
    }

    #[test]
    fn a_key_is_trusted_only_after_a_trusted_key_has_signed_it() {
        let mut keys = RegistryKeys::from(key(0));
        assert_eq!(
            keys.apply_rotations(&rotation(1, 2)),
            Err(RotationError::Untrusted)
        );
        let all = [rotation(0, 1), rotation(1, 2), rotation(0, 3)].concat();
        assert_eq!(keys.apply_rotations(&all), Ok(true));
        assert_eq!(keys.apply_rotations(&all), Ok(false));
        assert_eq!(keys.keys(), [0, 1, 2, 3].map(key));
        assert_eq!(keys.rotations(), all);
    }

    #[test]
    fn a_corrupted_or_truncated_rotation_adds_no_key() {
        let mut keys = RegistryKeys::from(key(0));
        let valid = rotation(0, 1);
        for index in 0..ROTATION_BYTES {
            let mut changed = valid;
            changed[index] ^= 1;
            assert!(keys.apply_rotations(&changed).is_err(), "{index}");
            assert_ne!(keys.apply_rotations(&valid[..index]), Ok(true));
        }
        assert_eq!(keys.keys(), [key(0)]);
    }

    #[test]
    fn the_number_of_rotations_is_limited() {
        let mut keys = RegistryKeys::from(key(0));
        let all: Vec<u8> = (0..70).flat_map(|old| rotation(old, old + 1)).collect();
        assert_eq!(keys.apply_rotations(&all), Err(RotationError::TooMany));
        assert_eq!(keys.keys().len(), ROTATIONS_MAX + 1);
    }
}
