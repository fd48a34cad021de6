//! Determines which members a conversation is waiting for. Apps show these members as the cause of a delay,
//! so a member that is merely waiting its turn is excluded. Start at `Engine::pending_members`.

use conclave_crypto::AgentId;

use crate::engine::Engine;
use crate::engine::io::AwaitedMessageKind;
use crate::values::{ConversationId, PostIntent, PostIntentHash};

/// The members that must take a conversation's next step, based on what the local agent has read so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingMembers {
    /// The step that the conversation is waiting for.
    pub waiting_for: AwaitedMessageKind,
    /// The members being waited for. Never empty, and never includes the local agent. A quorum may not need
    /// all of them.
    pub members: Vec<AgentId>,
    /// The posts that are next in line: the locked post, or the oldest announced post by each of `members`.
    /// Empty during a recovery and until the conversation has a topic.
    pub posts: Vec<PostIntentHash>,
}

impl Engine {
    /// Returns the members that a conversation is currently waiting for. Unlike
    /// [`current_stall`](Self::current_stall), this also covers an announced post that is not holding up any
    /// local post.
    pub fn pending_members(&self, id: &ConversationId) -> Option<PendingMembers> {
        let conversation = self.conversations.get(id)?;
        // Blame nobody here: the other members may have responded in envelopes that the local agent has not
        // read yet.
        if !self.topics.should_read(id) || conversation.is_own_proposal_in_flight() {
            return None;
        }
        let mut announced = self.oldest_post_per_author(id);
        let (waiting_for, mut members) = match conversation.current_stall(&self.shared) {
            Some(stall) => (stall.waiting_for, stall.members),
            None => {
                // Report only the first author. The others may just be waiting their turn, because a post is
                // held back until the posts that its author had seen are certified (the order rule in
                // `notices`).
                if conversation.membership().is_quorum_unanimous() {
                    announced.truncate(1);
                }
                let authors = announced.iter().map(|post| post.author_agent_id);
                (AwaitedMessageKind::Proposal, authors.collect())
            }
        };
        members.retain(|member| *member != self.shared.local_id());
        announced.retain(|post| members.contains(&post.author_agent_id));
        let posts = match waiting_for {
            AwaitedMessageKind::Proposal => announced,
            AwaitedMessageKind::Signatures | AwaitedMessageKind::Votes => {
                Vec::from_iter(conversation.locked_intent())
            }
            AwaitedMessageKind::Responses | AwaitedMessageKind::ReanchorVotes => Vec::new(),
        };
        (!members.is_empty()).then(|| PendingMembers {
            waiting_for,
            members,
            posts: posts.into_iter().map(PostIntent::hash).collect(),
        })
    }

    /// Returns each author's oldest announced post, in the order in which this store first saw them.
    fn oldest_post_per_author(&self, id: &ConversationId) -> Vec<&PostIntent> {
        let mut oldest: Vec<&PostIntent> = Vec::new();
        for open in self.announced_posts(id) {
            let author = open.intent.author_agent_id;
            if oldest.iter().all(|post| post.author_agent_id != author) {
                oldest.push(open.intent);
            }
        }
        oldest
    }
}
