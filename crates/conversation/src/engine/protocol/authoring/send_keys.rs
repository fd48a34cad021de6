//! Finds the local posts of one conversation by the keys that the host gave them with `sendOnce`.

use std::collections::BTreeMap;

use conclave_crypto::WireVersion;

use crate::engine::io::SendKey;
use crate::values::PostId;

/// The parts of a post's intent that a repeated send does not bring along.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyedPost {
    pub(crate) post_id: PostId,
    /// A send that is repeated after an upgrade still means the same post.
    pub(crate) version: WireVersion,
}

/// The keys of a conversation's local posts, finished or not. A key is kept for as long as its post: for ever.
#[derive(Clone, Debug, Default)]
pub(super) struct SendKeys(BTreeMap<SendKey, KeyedPost>);

impl SendKeys {
    pub(super) fn get(&self, key: &SendKey) -> Option<KeyedPost> {
        self.0.get(key).copied()
    }

    /// Adds a post's key. Returns false if another post had it.
    #[must_use]
    pub(super) fn insert(&mut self, key: SendKey, post: KeyedPost) -> bool {
        self.0.insert(key, post).is_none()
    }
}
