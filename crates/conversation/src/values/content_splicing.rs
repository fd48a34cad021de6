//! Encodes a value that contains a post, without re-encoding the post's content.
//!
//! A member encodes each post several times for its messages, and also encodes a conversation's first post
//! for hashes and rows. `serde_jcs` allocates for every object, and a stranger can put 6,000 objects into one
//! post. However, a [`Content`] is already canonical text, which is the same in every container, so
//! [`encode`] encodes the value with a placeholder and then splices that text in.

use conclave_crypto::canonical_json;
use serde::Serialize;

use super::{
    ActionCore, CatchUpItem, Content, DirectPacket, GenesisActionCore, PostActionCore, PostIntent, RecordCore,
};

/// The JSON key that precedes a post's content. It occurs exactly once in an encoding, because no other field
/// has this name and quotes inside strings are escaped.
const CONTENT_MEMBER: &str = r#""content":"#;

/// Encodes `value` to the same bytes as [`canonical_json::encode`], but reuses the canonical text of the
/// post's content.
pub(crate) fn encode<V: HasContent + Clone + Serialize>(value: &V) -> Vec<u8> {
    let mut value = value.clone();
    let Some(content) = value.content_mut() else {
        return canonical_json::encode(&value);
    };
    let content = std::mem::replace(content, Content::placeholder());
    splice_content(&canonical_json::encode(&value), &content)
}

fn splice_content(encoded: &[u8], content: &Content) -> Vec<u8> {
    let encoded = str::from_utf8(encoded).expect("canonical JSON is UTF-8");
    let (before, rest) = encoded.split_once(CONTENT_MEMBER).expect("a post has content");
    let after = rest
        .strip_prefix(Content::PLACEHOLDER)
        .expect("the content is the placeholder");
    [before, CONTENT_MEMBER, content.as_str(), after]
        .concat()
        .into_bytes()
}

/// A value that contains at most one post.
pub(crate) trait HasContent {
    fn content_mut(&mut self) -> Option<&mut Content>;
}

impl HasContent for PostIntent {
    fn content_mut(&mut self) -> Option<&mut Content> {
        Some(&mut self.content)
    }
}

impl HasContent for GenesisActionCore {
    fn content_mut(&mut self) -> Option<&mut Content> {
        self.post_intent.content_mut()
    }
}

impl HasContent for PostActionCore {
    fn content_mut(&mut self) -> Option<&mut Content> {
        self.post_intent.content_mut()
    }
}

impl HasContent for ActionCore {
    fn content_mut(&mut self) -> Option<&mut Content> {
        match self {
            Self::Genesis(action) => action.content_mut(),
            Self::Post(action) => action.content_mut(),
        }
    }
}

impl HasContent for RecordCore {
    fn content_mut(&mut self) -> Option<&mut Content> {
        match self {
            Self::Genesis(record) => record.action.content_mut(),
            Self::Post(record) => record.action.content_mut(),
        }
    }
}

impl HasContent for CatchUpItem {
    fn content_mut(&mut self) -> Option<&mut Content> {
        match self {
            Self::CertifiedRecord(record) => record.action_certified_record.record_core.content_mut(),
            Self::CompletedReanchor(_) => None,
        }
    }
}

impl HasContent for DirectPacket {
    fn content_mut(&mut self) -> Option<&mut Content> {
        match self {
            Self::ActionProposal(proposal) => proposal.action.content_mut(),
            Self::ActionCertifiedRecord(record) => record.record_core.content_mut(),
            Self::CertifiedRecord(record) => record.action_certified_record.record_core.content_mut(),
            Self::CatchUpPage(page) => page.item.content_mut(),
            Self::CompletedReanchor(_) | Self::CatchUpRequest(_) | Self::CatchUpIncomplete(_) => None,
        }
    }
}
