//! Decides whom a conversation awaits. An app shows these names as the cause of a delay, so a member that only waits its
//! turn is not among them. Start at `Engine::awaited`.

use conclave_crypto::AgentId;

use crate::engine::Engine;
use crate::engine::io::WaitingFor;
use crate::values::{ConversationId, PostIntent, PostIntentHash};

/// The members that must take a conversation's next step, as far as the local agent has read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Awaited {
    /// The step.
    pub waiting_for: WaitingFor,
    /// Never empty, and never with the local agent. A quorum may not need all of them.
    pub members: Vec<AgentId>,
    /// The posts whose turn it is: the locked one, or the oldest announced one of each of `members`. Empty during a
    /// recovery, and until the conversation has a topic.
    pub posts: Vec<PostIntentHash>,
}

impl Engine {
    /// Returns whom a conversation awaits now. Unlike [`stall`](Self::stall), this also covers an announced post that no
    /// local post waits for.
    pub fn awaited(&self, id: &ConversationId) -> Option<Awaited> {
        let conversation = self.conversations.get(id)?;
        // The others may have done their part, in envelopes that the local agent has not read.
        if !self.topics.is_read(id) || conversation.awaits_own_proposal() {
            return None;
        }
        let mut announced = self.oldest_announced(id);
        let (waiting_for, mut members) = match conversation.stall(&self.shared) {
            Some(stall) => (stall.waiting_for, stall.members),
            None => {
                // By the order rule, the later authors may be waiting for the first.
                if conversation.membership().needs_everybody() {
                    announced.truncate(1);
                }
                let authors = announced.iter().map(|post| post.author_agent_id);
                (WaitingFor::Proposal, authors.collect())
            }
        };
        members.retain(|member| *member != self.shared.local_id());
        announced.retain(|post| members.contains(&post.author_agent_id));
        let posts = match waiting_for {
            WaitingFor::Proposal => announced,
            WaitingFor::Signatures | WaitingFor::Votes => Vec::from_iter(conversation.locked_intent()),
            WaitingFor::Answers | WaitingFor::ReanchorVotes => Vec::new(),
        };
        (!members.is_empty()).then(|| Awaited {
            waiting_for,
            members,
            posts: posts.into_iter().map(PostIntent::hash).collect(),
        })
    }

    /// Each author's oldest announced post, in the order in which this store met them.
    fn oldest_announced(&self, id: &ConversationId) -> Vec<&PostIntent> {
        let mut oldest: Vec<&PostIntent> = Vec::new();
        for open in self.open_posts(id) {
            let author = open.intent.author_agent_id;
            if oldest.iter().all(|post| post.author_agent_id != author) {
                oldest.push(open.intent);
            }
        }
        oldest
    }
}
