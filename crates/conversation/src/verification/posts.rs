//! Checks that an author never uses one post id for two different posts ("Closed schema vocabulary").

use std::collections::BTreeMap;

use conclave_crypto::AgentId;

use super::VerificationError;
use crate::values::{PostId, PostIntentHash};

/// A post that a certified record carries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CertifiedPost {
    /// The hash of its author, membership and content.
    pub(crate) intent: PostIntentHash,
    /// The number of records before it.
    pub(crate) ordinal: u64,
}

/// The posts seen so far while a chain is verified: 88 bytes for each, whatever its content.
#[derive(Debug, Default)]
pub(crate) struct SeenPosts {
    posts: BTreeMap<(AgentId, PostId), CertifiedPost>,
    records: u64,
}

impl SeenPosts {
    /// Adds the post of the next record, whose hash is `intent`. Fails if its author used the id for a different post before.
    pub(crate) fn add(
        &mut self,
        author: AgentId,
        post_id: PostId,
        intent: PostIntentHash,
    ) -> Result<(), VerificationError> {
        let key = (author, post_id);
        let ordinal = self.records;
        if self
            .posts
            .get(&key)
            .is_some_and(|earlier| earlier.intent != intent)
        {
            return Err(VerificationError::PostIdReused(post_id));
        }
        self.posts.insert(key, CertifiedPost { intent, ordinal });
        self.records += 1;
        Ok(())
    }
}
