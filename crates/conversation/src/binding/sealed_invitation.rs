//! Encrypts an invitation for publication on the receiver's invitation topic. The result does not reveal the
//! sender.

use conclave_crypto::randomness::{Randomness, random_array};
use conclave_crypto::{AgentCard, AgentId, AgentKey, PublicKey, invitation_topic, x25519};

use super::cipher::{Nonce, decrypt, derive_key, encrypt, with_domain_separator};
use super::{INVITATION_BYTES_MAX, Invitation, InvitationError, OutgoingEnvelope};

/// The all-zero nonce. A fixed nonce is safe because each key encrypts only one invitation.
const NONCE: Nonce = [0; 12];

/// Encrypts an encoded [`Invitation`] under a fresh key. Returns `None` if the receiver's key is not a curve
/// point.
pub fn seal_invitation(
    content: &[u8],
    receiver: &AgentCard,
    randomness: &mut dyn Randomness,
) -> Option<OutgoingEnvelope> {
    let secret = random_array(randomness);
    let ephemeral = x25519::public_key(&secret);
    let shared = receiver.public_key().shared_secret(&secret)?;
    let cipher_key = cipher_key(&shared, &ephemeral, &receiver.public_key());
    let topic = invitation_topic::for_agent(receiver.agent_id());
    let data = [&ephemeral[..], &encrypt(&cipher_key, &NONCE, &topic, content)].concat();
    Some(OutgoingEnvelope::new(topic.to_vec(), data))
}

/// Decrypts and decodes the `data` of a Welcome on the receiver's invitation topic. Does not verify the
/// invitation.
///
/// # Errors
/// [`InvitationError`]. The sender is at fault: ignore the envelope.
pub fn open_invitation(
    data: &[u8],
    receiver: &AgentId,
    key: &AgentKey,
) -> Result<Invitation, InvitationError> {
    if data.len() > INVITATION_BYTES_MAX {
        return Err(InvitationError::TooLong(data.len()));
    }
    let (ephemeral, encrypted) = data.split_first_chunk().ok_or(InvitationError::Sealed)?;
    let shared = x25519::shared_secret(&key.x25519_secret(), ephemeral).ok_or(InvitationError::Sealed)?;
    let cipher_key = cipher_key(&shared, ephemeral, &key.public_key());
    let content = decrypt(
        &cipher_key,
        &NONCE,
        &invitation_topic::for_agent(*receiver),
        encrypted,
    );
    Invitation::parse(&content.map_err(|_| InvitationError::Sealed)?)
}

fn cipher_key(shared: &[u8; 32], ephemeral: &[u8; 32], receiver: &PublicKey) -> [u8; 32] {
    derive_key(
        shared,
        &with_domain_separator("invitation-key", &[ephemeral, receiver.as_bytes()]),
    )
}
