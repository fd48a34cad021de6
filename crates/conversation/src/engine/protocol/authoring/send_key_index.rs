//! Indexes one conversation's local posts by the idempotency keys that the host passed to `sendOnce`.

use std::collections::BTreeMap;

use conclave_crypto::WireVersion;

use crate::engine::io::SendKey;
use crate::values::PostId;

/// The id and wire version of a post that was sent with an idempotency key. A repeated send with the same key
/// reuses them, so that it produces the same post.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SendKeyEntry {
    pub(crate) post_id: PostId,
    /// The post's original wire version, kept so that a send repeated after an upgrade still produces the
    /// same post.
    pub(crate) version: WireVersion,
}

/// The send keys (idempotency keys) of a conversation's local posts, finished or not. Like the posts
/// themselves, keys never expire.
#[derive(Clone, Debug, Default)]
pub(super) struct SendKeyIndex(BTreeMap<SendKey, SendKeyEntry>);

impl SendKeyIndex {
    pub(super) fn get(&self, key: &SendKey) -> Option<SendKeyEntry> {
        self.0.get(key).copied()
    }

    /// Records a post's key. Returns `false` if another post already had that key.
    #[must_use]
    pub(super) fn insert(&mut self, key: SendKey, post: SendKeyEntry) -> bool {
        self.0.insert(key, post).is_none()
    }
}
