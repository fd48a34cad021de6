//! Checks that an author never uses one post id for two different posts ("Closed schema vocabulary").

use std::collections::BTreeMap;

use conclave_crypto::AgentId;

use super::VerificationError;
use crate::values::{PostId, PostIntentHash};

/// The hash and chain index of a post in a certified record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CertifiedPost {
    /// The post intent's hash, which covers the author, membership and content.
    pub(crate) intent: PostIntentHash,
    /// The index of the post's record in the chain.
    pub(crate) ordinal: u64,
}

/// The posts seen so far while verifying a chain, used to detect reused post ids. Takes 88 bytes per post,
/// regardless of its content.
#[derive(Debug, Default)]
pub(crate) struct SeenPosts {
    posts: BTreeMap<(AgentId, PostId), CertifiedPost>,
    records: u64,
}

impl SeenPosts {
    /// Adds the next record's post, whose intent hash is `intent`. Fails if the author has already used
    /// `post_id` for a different post.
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
