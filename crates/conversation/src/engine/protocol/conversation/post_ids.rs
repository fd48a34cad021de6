//! A fast check that a post id is new, so that a send need not search every conversation for it.

use std::collections::BTreeSet;

use conclave_crypto::AgentId;

use super::Conversations;
use crate::values::PostId;

/// A set of the first eight bytes of every local post's id. Ids are random, so a false positive is rare and
/// only costs a search.
#[derive(Debug, Default)]
pub(crate) struct OwnPostIds(BTreeSet<u64>);

impl OwnPostIds {
    pub(crate) fn new(conversations: &Conversations, local: AgentId) -> Self {
        let mut ids = OwnPostIds::default();
        for conversation in conversations.values() {
            for post_id in conversation.own_post_ids(local) {
                ids.insert(&post_id);
            }
        }
        ids
    }

    pub(crate) fn insert(&mut self, post_id: &PostId) {
        self.0.insert(prefix(post_id));
    }

    /// Returns whether a local post may have this id. False positives are possible, but false negatives are
    /// not.
    pub(crate) fn may_contain(&self, post_id: &PostId) -> bool {
        self.0.contains(&prefix(post_id))
    }
}

fn prefix(post_id: &PostId) -> u64 {
    u64::from_be_bytes(std::array::from_fn(|index| post_id.as_bytes()[index]))
}
