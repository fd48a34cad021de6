//! Encodes the fields of the compact form.

use conclave_crypto::{AgentId, EncodedSignedMessage};

use super::{COMPLETED_ANCHOR, GENESIS_ANCHOR};
use crate::membership::Membership;
use crate::values::{Content, PostActionCore, RouterAnchor};

/// Encodes fields in the compact form, for a [`Reader`](super::Reader) with the same membership.
///
/// A method returns `None` if its value refers to an agent that is not a member. Fields that the encoding
/// omits are not checked.
#[derive(Debug)]
pub struct Writer<'a> {
    membership: &'a Membership,
    bytes: Vec<u8>,
}

impl<'a> Writer<'a> {
    /// Creates an empty writer.
    pub fn new(membership: &'a Membership) -> Self {
        Self {
            membership,
            bytes: Vec::new(),
        }
    }

    /// Writes one byte.
    pub fn write_byte(&mut self, byte: u8) {
        self.bytes.push(byte);
    }

    /// Writes raw bytes, without a length prefix.
    pub fn write_bytes(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Writes a member's index.
    pub fn write_member(&mut self, agent: &AgentId) -> Option<()> {
        self.write_byte(u8::try_from(self.membership.index_of(agent)?).ok()?);
        Some(())
    }

    /// Writes a POST without its anchor.
    pub fn write_post(&mut self, action: &PostActionCore) -> Option<()> {
        let intent = &action.post_intent;
        self.write_member(&intent.author_agent_id)?;
        self.write_bytes(intent.post_id.as_bytes());
        self.write_bytes(action.previous_record_hash.as_bytes());
        self.write_content(&intent.content)
    }

    /// Writes a post's content, prefixed with its length.
    pub fn write_content(&mut self, content: &Content) -> Option<()> {
        let content = content.encode();
        self.write_bytes(&u16::try_from(content.len()).ok()?.to_be_bytes());
        self.write_bytes(&content);
        Some(())
    }

    /// Writes a signer mask followed by the signatures of `messages`, which must be in ascending order of
    /// signer.
    pub fn write_signatures<'m>(
        &mut self,
        messages: impl IntoIterator<Item = &'m EncodedSignedMessage>,
    ) -> Option<()> {
        let mask = self.bytes.len();
        self.bytes.resize(mask + self.membership.len().div_ceil(8), 0);
        for message in messages {
            let index = self.membership.index_of(&message.sender())?;
            self.bytes[mask + index / 8] |= 1 << (index % 8);
            self.write_bytes(message.signature().as_bytes());
        }
        Some(())
    }

    /// Writes an anchor, including its certificate if it is a re-anchor.
    pub fn write_anchor(&mut self, anchor: &RouterAnchor) -> Option<()> {
        match anchor {
            RouterAnchor::Genesis(body) => {
                self.write_byte(GENESIS_ANCHOR);
                self.write_bytes(body.router_instance_id.as_bytes());
                Some(())
            }
            RouterAnchor::Completed(completed) => {
                let body = &completed.reanchor;
                self.write_byte(COMPLETED_ANCHOR);
                self.write_bytes(body.router_instance_id.as_bytes());
                self.write_bytes(body.previous_anchor_hash.as_bytes());
                self.write_bytes(body.selected_record_hash.as_bytes());
                self.write_signatures(completed.certificate.votes.iter())
            }
        }
    }

    /// Returns the encoded bytes.
    pub fn finish(self) -> Vec<u8> {
        self.bytes
    }
}
