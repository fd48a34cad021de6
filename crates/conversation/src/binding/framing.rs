//! Encrypts content into a backend group message: an MLS PrivateMessage in which only the group id, the
//! [`RetentionEpoch`] and the ciphertext vary.
//!
//! The nonce is derived from the epoch and the plaintext, so each such pair has exactly one valid frame. A
//! retry therefore publishes an identical envelope, which the backend deduplicates, and two different frames
//! never share a nonce.

use conclave_crypto::signed_message::SIGNED_MESSAGE_BYTES_MAX;
use conclave_crypto::test_hook::{self, CryptoOperation};
use hmac::{Hmac, KeyInit as _, Mac};
use sha2::{Digest, Sha256};

use super::cipher::{Nonce, OVERHEAD_BYTES_MAX, decrypt, encrypt, encrypted_length, take_array};
use super::{ConversationTopic, OutgoingEnvelope, RetentionEpoch, TopicKeys};

/// MLS protocol version 1.0.
const MLS_VERSION: [u8; 2] = [0x00, 0x01];
/// The MLS wire format `mls_private_message`.
const WIRE_FORMAT: [u8; 2] = [0x00, 0x02];
/// The variable-size length header of the 16-byte group id.
const GROUP_ID_HEADER: u8 = 16;
/// The MLS content type `application`.
const CONTENT_TYPE: u8 = 0x01;
/// The length headers of the MLS fields `authenticated_data` and `encrypted_sender_data`, both of which are
/// empty.
const EMPTY_VECTORS: [u8; 2] = [0, 0];
/// The byte offset of the epoch within a frame.
const EPOCH_OFFSET: usize = 2 + 2 + 1 + 16;
/// The length of a frame's prefix: everything before the ciphertext's length header.
const PREFIX_LENGTH: usize = EPOCH_OFFSET + 8 + 1 + 2;
/// The maximum size of the ciphertext's variable-size length header.
const HEADER_LENGTH_MAX: usize = 4;

/// The maximum number of bytes that framing and encryption add to the content.
pub(super) const FRAMING_BYTES_MAX: usize =
    PREFIX_LENGTH + HEADER_LENGTH_MAX + size_of::<Nonce>() + OVERHEAD_BYTES_MAX;

/// Maximum size of a frame, in bytes.
pub const FRAME_BYTES_MAX: usize =
    PREFIX_LENGTH + HEADER_LENGTH_MAX + size_of::<Nonce>() + encrypted_length(SIGNED_MESSAGE_BYTES_MAX);

/// The reason why bytes were rejected as an envelope of this conversation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FramingError {
    /// The frame exceeds the size limit.
    #[error("{0} bytes exceeds the limit of {FRAME_BYTES_MAX}")]
    TooLong(usize),
    /// The bytes before the ciphertext are not this conversation's prefix.
    #[error("the frame's prefix does not match this conversation")]
    Prefix,
    /// The ciphertext's length header is malformed, not minimal, or does not match the remaining bytes.
    #[error("the ciphertext does not fill the rest of the frame")]
    Length,
    /// The ciphertext does not decrypt with this conversation's key.
    #[error("failed to decrypt the ciphertext")]
    Cipher,
    /// The plaintext's length field or padding is wrong.
    #[error("the plaintext is not padded correctly")]
    Padding,
    /// The nonce is not the one derived from the epoch and the content.
    #[error("the nonce does not match the content")]
    Nonce,
    /// The content is of an unknown kind, or is malformed.
    #[error("the content is malformed or of an unknown kind")]
    Content,
}

impl TopicKeys {
    /// Encrypts and frames `content` as the `data` of a group message on the topic.
    pub fn seal(&self, epoch: RetentionEpoch, content: &[u8]) -> Vec<u8> {
        self.seal_with_nonce(&self.derive_nonce(epoch, content), epoch, content)
    }

    /// Like [`seal`](Self::seal), but returns the frame together with its topic, ready to publish.
    pub fn seal_publication(&self, epoch: RetentionEpoch, content: &[u8]) -> OutgoingEnvelope {
        OutgoingEnvelope::new(self.topic().as_bytes().to_vec(), self.seal(epoch, content))
    }

    /// Decrypts a group message's `data` and returns its content. Accepts any epoch, and does not verify
    /// signatures.
    ///
    /// # Errors
    /// [`FramingError`] if the frame is not valid for this conversation. The sender is at fault: ignore the
    /// envelope and process the next.
    pub fn open(&self, frame: &[u8]) -> Result<Vec<u8>, FramingError> {
        let (epoch, nonce, encrypted) = self.split_frame(frame)?;
        let operation = CryptoOperation::Decode("envelope", &[&self.cipher_key, frame]);
        test_hook::run(operation, || {
            let plaintext = decrypt(&self.cipher_key, nonce, &frame[..PREFIX_LENGTH], encrypted)?;
            if self.derive_nonce(epoch, &plaintext) != *nonce {
                return Err(FramingError::Nonce);
            }
            Ok(plaintext)
        })
    }

    /// Returns a frame's nonce without decrypting it. Two valid frames share a nonce only if they are
    /// identical.
    ///
    /// # Errors
    /// [`FramingError`] if the framing is invalid.
    pub fn read_nonce(&self, frame: &[u8]) -> Result<[u8; 12], FramingError> {
        Ok(*self.split_frame(frame)?.1)
    }

    fn seal_with_nonce(&self, nonce: &Nonce, epoch: RetentionEpoch, content: &[u8]) -> Vec<u8> {
        let prefix = frame_prefix(&self.topic(), epoch);
        let encrypted = encrypt(&self.cipher_key, nonce, &prefix, content);
        [
            &prefix[..],
            &length_header(nonce.len() + encrypted.len()),
            nonce,
            &encrypted,
        ]
        .concat()
    }

    /// Derives the nonce. It must cover the epoch, which is associated data: authenticating two different
    /// prefixes under one nonce would reveal that nonce's Poly1305 key.
    fn derive_nonce(&self, epoch: RetentionEpoch, content: &[u8]) -> Nonce {
        let hmac = Hmac::<Sha256>::new_from_slice(&self.nonce_key).expect("HMAC takes a key of any length");
        let hmac = hmac.chain_update(epoch.to_be_bytes());
        let code = hmac.chain_update(Sha256::digest(content)).finalize().into_bytes();
        std::array::from_fn(|index| code[index])
    }

    fn split_frame<'a>(
        &self,
        frame: &'a [u8],
    ) -> Result<(RetentionEpoch, &'a Nonce, &'a [u8]), FramingError> {
        if frame.len() > FRAME_BYTES_MAX {
            return Err(FramingError::TooLong(frame.len()));
        }
        let mut from_epoch = frame.get(EPOCH_OFFSET..).ok_or(FramingError::Prefix)?;
        let epoch = RetentionEpoch::from_be_bytes(take_array(&mut from_epoch).ok_or(FramingError::Prefix)?);
        let rest = frame
            .strip_prefix(frame_prefix(&self.topic(), epoch).as_slice())
            .ok_or(FramingError::Prefix)?;
        let header_length = 1 << (rest.first().ok_or(FramingError::Length)? >> 6);
        let (header, ciphertext) = rest.split_at_checked(header_length).ok_or(FramingError::Length)?;
        if header != length_header(ciphertext.len()) {
            return Err(FramingError::Length);
        }
        let (nonce, encrypted) = ciphertext.split_first_chunk().ok_or(FramingError::Length)?;
        Ok((epoch, nonce, encrypted))
    }
}

fn frame_prefix(topic: &ConversationTopic, epoch: RetentionEpoch) -> Vec<u8> {
    let mut prefix = Vec::with_capacity(PREFIX_LENGTH);
    prefix.extend(MLS_VERSION);
    prefix.extend(WIRE_FORMAT);
    prefix.push(GROUP_ID_HEADER);
    prefix.extend(topic.group_id());
    prefix.extend(epoch.to_be_bytes());
    prefix.push(CONTENT_TYPE);
    prefix.extend(EMPTY_VECTORS);
    prefix
}

/// Encodes a length below 2^30 as a minimal MLS variable-size length header.
fn length_header(length: usize) -> Vec<u8> {
    let bytes = (length as u32).to_be_bytes();
    match length {
        0..=0x3f => vec![bytes[3]],
        0x40..=0x3fff => vec![0x40 | bytes[2], bytes[3]],
        _ => vec![0x80 | bytes[0], bytes[1], bytes[2], bytes[3]],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::binding::ConversationSecret;

    fn keys(secret: &str) -> TopicKeys {
        let secret = hex::decode(secret).unwrap().try_into().unwrap();
        TopicKeys::expand(&ConversationSecret::from_bytes(secret), &[])
    }

    /// The expected values come from an independent implementation, with no conversation id in the HKDF
    /// `info`.
    #[test]
    fn topic_nonce_and_frame_match_the_test_vectors() {
        for [secret, topic, nonce, digest] in [
            [
                "e8b71864835caa93338fc12417d881b08b4c30ffef31e3038cdcdfddb83024af",
                "009cdffad39e16ca1fbf8130fc739019cb",
                "e8f40d3306ac97b26cde85f1",
                "e70b38ca21accff2ca572c1e081f0d31979b968adb376874c83325a09b9a5439",
            ],
            [
                "86a094205cccdb09cddc4e4eb0fe3e384720d078ff2df743ee275a030f4baad9",
                "0075a7c2c44ef579038d5a459f134466e2",
                "120b8c8b7c2d30d607e72c2d",
                "8ae81f0853a2b046b458a6a69a777421c35dd96ec54395436fe4925c4854c36f",
            ],
        ] {
            let keys = keys(secret);
            assert_eq!(hex::encode(keys.topic().as_bytes()), topic);
            let epoch = RetentionEpoch::for_post(257);
            assert_eq!(hex::encode(keys.derive_nonce(epoch, b"{}")), nonce);
            assert_eq!(hex::encode(Sha256::digest(keys.seal(epoch, b"{}"))), digest);
        }
    }

    #[test]
    fn open_rejects_a_nonce_derived_from_other_content_or_another_epoch() {
        let keys = keys(&"07".repeat(32));
        let nonce = keys.derive_nonce(RetentionEpoch::NONE, b"yes");
        for (epoch, content) in [
            (RetentionEpoch::NONE, &b"no"[..]),
            (RetentionEpoch::GENESIS, b"yes"),
        ] {
            let frame = keys.seal_with_nonce(&nonce, epoch, content);
            assert_eq!(keys.open(&frame), Err(FramingError::Nonce));
        }
    }
}
