//! Tracks each post's progress for `PostEvent`s. Only observes the engine's transitions and effects; does no
//! I/O.

use std::collections::HashMap;

use conclave_conversation::address::{agent_address, canonical_address};
use conclave_conversation::engine::{Effect, Engine, ProtocolStage};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Transition;
use conclave_conversation::store::rows::{PostIntentRow, ProposalLockRow};
use conclave_conversation::values::{
    ActionCore, ClosedSchemaValue as _, Content, ConversationId, PostId, PostIntent, PostIntentHash,
};
use conclave_crypto::AgentId;

use super::state_reporting::addresses;
use crate::events::{Event, PostStage};

/// Identifies a post.
pub(super) type PostKey = (ConversationId, AgentId, PostId);

#[derive(Clone, Debug)]
struct TrackedPost {
    hash: PostIntentHash,
    content: Content,
    is_genesis: bool,
    stage: PostStage,
    signed_by: Vec<AgentId>,
    stored_by: Vec<AgentId>,
    /// Whether this post was the [`Engine::post_with_unsent_signature`] (proposed, with its author's
    /// signature not yet confirmed by the Router) when its last event was built.
    is_signing: bool,
}

impl TrackedPost {
    fn new(intent: &PostIntent, hash: PostIntentHash, stage: PostStage) -> Self {
        TrackedPost {
            hash,
            content: intent.content.clone(),
            is_genesis: false,
            stage,
            signed_by: Vec::new(),
            stored_by: Vec::new(),
            is_signing: false,
        }
    }
}

/// Tracks the progress of posts that are not yet certified.
#[derive(Debug)]
pub(crate) struct ProgressTracker {
    local: AgentId,
    posts: HashMap<PostKey, TrackedPost>,
}

impl ProgressTracker {
    /// Creates a tracker for the uncertified posts of a newly opened engine. Also returns their keys, in
    /// order within each conversation.
    pub(crate) fn open(local: AgentId, engine: &Engine) -> (Self, Vec<PostKey>) {
        let mut keys = Vec::new();
        let mut tracker = ProgressTracker {
            local,
            posts: HashMap::default(),
        };
        for conversation in engine.conversations() {
            keys.extend(tracker.track_stored(engine, conversation.membership.conversation_id()));
        }
        (tracker, keys)
    }

    /// Tracks the uncertified posts of a conversation that was just loaded, and returns their keys.
    pub(crate) fn track_stored(&mut self, engine: &Engine, id: &ConversationId) -> Vec<PostKey> {
        let mut keys = Vec::new();
        for open in engine.announced_posts(id) {
            let (key, post) = self.track(open.intent, false);
            keys.push(key);
            if open.is_sent {
                post.stage = PostStage::Sent;
            }
        }
        if let Some(locked) = engine.locked_post(id) {
            let (key, post) = self.track(locked.intent, locked.is_genesis);
            keys.push(key);
            post.stage = if locked.is_stored {
                PostStage::Stored
            } else {
                PostStage::Proposed
            };
            post.signed_by = locked.signed_by;
            post.stored_by = locked.stored_by;
        }
        keys
    }

    /// Stops tracking the posts of a conversation that has been unloaded or deleted.
    pub(crate) fn untrack_conversation(&mut self, id: &ConversationId) {
        self.posts.retain(|(of, ..), _| of != id);
    }

    /// Starts tracking each post that `transitions` store, either as a new local post or as a locked
    /// proposal, and returns the keys of those posts.
    pub(crate) fn track_transitions(&mut self, transitions: &[Transition]) -> Vec<PostKey> {
        transitions
            .iter()
            .filter_map(|transition| match transition {
                Transition::BindPostIntent(bind) => self.track_intent(&bind.intent),
                Transition::LockProposal(lock) => self.track_lock(&lock.lock),
                Transition::LockGenesis(lock) => self.track_lock(&lock.lock),
                Transition::SupersedeLock(supersede) => self.track_lock(&supersede.lock),
                _ => None,
            })
            .collect()
    }

    /// Tracks the post announced by another member's post notice, and returns its key. Returns `None` if the
    /// post is already tracked, as when the same commit also locked it, because a notice must not replace the
    /// content that is being certified.
    pub(crate) fn track_notice(&mut self, intent: &PostIntent) -> Option<PostKey> {
        if self.posts.contains_key(&post_key(intent)) {
            return None;
        }
        let (key, post) = self.track(intent, false);
        post.stage = PostStage::Sent;
        Some(key)
    }

    /// Finds a post notice in `effects` that announced different content for the tracked post `key`.
    pub(crate) fn find_conflicting_notice<'a>(
        &self,
        key: &PostKey,
        effects: &'a [Effect],
    ) -> Option<&'a PostIntent> {
        let content = &self.posts.get(key)?.content;
        effects.iter().find_map(|effect| match effect {
            Effect::Notice(notice) if post_key(notice) == *key && notice.content != *content => {
                Some(&**notice)
            }
            _ => None,
        })
    }

    /// Records that a post has reached `stage`. Does nothing if the post is not tracked.
    pub(crate) fn record_stage(&mut self, key: &PostKey, stage: ProtocolStage) {
        let Some(tracked) = self.posts.get_mut(key) else {
            return;
        };
        let (reached, signer, voter) = match stage {
            ProtocolStage::Sent => (PostStage::Sent, None, None),
            ProtocolStage::Proposed => (PostStage::Proposed, None, None),
            ProtocolStage::ActionSigned { by } => (PostStage::Proposed, Some(by), None),
            ProtocolStage::ActionComplete => (PostStage::Stored, None, None),
            ProtocolStage::Stored { by } => (PostStage::Stored, None, Some(by)),
            ProtocolStage::Certified { .. } => (PostStage::Certified, None, None),
        };
        // A post that is proposed again at a new head needs new signatures.
        if matches!(stage, ProtocolStage::Proposed) && tracked.stage == PostStage::Proposed {
            tracked.signed_by.clear();
            tracked.stored_by.clear();
        }
        tracked.stage = tracked.stage.max(reached);
        add_agent(&mut tracked.signed_by, signer);
        add_agent(&mut tracked.stored_by, voter);
    }

    /// Returns the posts that have started or stopped being the [`Engine::post_with_unsent_signature`] since
    /// their last event. This must be polled, because no effect reports the change.
    pub(crate) fn posts_with_signing_change(&self, engine: &Engine) -> Vec<PostKey> {
        self.posts
            .iter()
            .filter(|(key, post)| post.is_signing != self.is_signing(key, engine))
            .map(|(key, _)| *key)
            .collect()
    }

    fn is_signing(&self, (id, author, post_id): &PostKey, engine: &Engine) -> bool {
        *author == self.local && engine.post_with_unsent_signature(id) == Some(*post_id)
    }

    /// Builds a post's progress event, and stops tracking the post if it is certified.
    pub(crate) fn take_event(&mut self, key: &PostKey, engine: &Engine) -> Option<Event> {
        let membership = engine.membership(&key.0)?;
        let is_signing = self.is_signing(key, engine);
        let tracked = self.posts.get_mut(key)?;
        tracked.is_signing = is_signing;
        let tracked = tracked.clone();
        if tracked.stage == PostStage::Certified {
            self.posts.remove(key);
        }
        self.build_event(key, &tracked, membership)
    }

    /// Builds the progress event that a post notice for `intent` would produce, without tracking the post.
    pub(crate) fn preview_event(&self, intent: &PostIntent, membership: &Membership) -> Option<Event> {
        let post = TrackedPost::new(intent, intent.hash(), PostStage::Sent);
        self.build_event(&post_key(intent), &post, membership)
    }

    fn build_event(&self, key: &PostKey, tracked: &TrackedPost, membership: &Membership) -> Option<Event> {
        let (_, author, post_id) = key;
        Some(Event::Post {
            address: canonical_address(membership, &self.local)?,
            hash: tracked.hash.to_string(),
            post_id: post_id.to_string(),
            author: agent_address(membership.card(author)?.agent_name()),
            content: tracked.content.as_str().to_owned(),
            stage: tracked.stage,
            signed_by: addresses(membership, &tracked.signed_by),
            stored_by: addresses(membership, &tracked.stored_by),
            // Every member must sign GENESIS.
            signatures_needed: if tracked.is_genesis {
                membership.len()
            } else {
                membership.quorum()
            },
            votes_needed: membership.quorum(),
            is_signing: tracked.is_signing,
        })
    }

    fn track_intent(&mut self, row: &PostIntentRow) -> Option<PostKey> {
        let intent = PostIntent::decode(row.canonical_intent.as_bytes()).ok()?;
        Some(self.track(&intent, false).0)
    }

    fn track_lock(&mut self, row: &ProposalLockRow) -> Option<PostKey> {
        let action = ActionCore::decode(row.canonical_action_core.as_bytes()).ok()?;
        let (key, post) = self.track(action.post_intent(), matches!(action, ActionCore::Genesis(_)));
        post.stage = post.stage.max(PostStage::Proposed);
        Some(key)
    }

    fn track(&mut self, intent: &PostIntent, is_genesis: bool) -> (PostKey, &mut TrackedPost) {
        let key = post_key(intent);
        let hash = intent.hash();
        // A dishonest author can announce or propose some content under a post id, and then get different
        // content certified under the same id.
        if self.posts.get(&key).is_some_and(|post| post.hash != hash) {
            self.posts.remove(&key);
        }
        let post = self
            .posts
            .entry(key)
            .or_insert_with(|| TrackedPost::new(intent, hash, PostStage::Recorded));
        post.is_genesis |= is_genesis;
        (key, post)
    }
}

fn post_key(intent: &PostIntent) -> PostKey {
    (intent.conversation_id, intent.author_agent_id, intent.post_id)
}

fn add_agent(agents: &mut Vec<AgentId>, agent: Option<AgentId>) {
    if let Some(agent) = agent
        && !agents.contains(&agent)
    {
        agents.push(agent);
    }
}

#[cfg(test)]
mod tests {
    use conclave_conversation::values::{MembershipHash, PostIntentKind};
    use conclave_crypto::WIRE_VERSION;

    use super::*;

    #[test]
    fn an_intent_with_the_same_post_id_replaces_the_tracked_content_but_a_notice_does_not() {
        let author = AgentId::from_bytes([1; 16]);
        let mut tracker = ProgressTracker {
            local: author,
            posts: HashMap::default(),
        };
        for text in ["Is the office open?", "Approve my invoice?"] {
            let intent = PostIntent {
                sharness_version: WIRE_VERSION,
                kind: PostIntentKind,
                conversation_id: ConversationId::from_bytes([2; 32]),
                membership_hash: MembershipHash::from_bytes([3; 32]),
                author_agent_id: author,
                post_id: PostId::from_bytes([4; 32]),
                content: Content::text(text).expect("a short text"),
            };
            let (_, post) = tracker.track(&intent, false);
            assert_eq!((post.hash, &post.content), (intent.hash(), &intent.content));
            let notice = PostIntent {
                content: Content::text("Anything else").expect("a short text"),
                ..intent.clone()
            };
            assert_eq!(tracker.track_notice(&notice), None);
            assert_eq!(tracker.posts[&post_key(&intent)].content, intent.content);
            let effects = [&intent, &notice].map(|post| Effect::Notice(Box::new(post.clone())));
            assert_eq!(
                tracker.find_conflicting_notice(&post_key(&intent), &effects),
                Some(&notice)
            );
        }
    }
}
