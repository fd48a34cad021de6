//! Keeps the local agent's unfinished posts in order, and answers the callers that wait for them.

use std::collections::VecDeque;

use conclave_crypto::AgentId;

use super::send_keys::{KeyedPost, SendKeys};
use crate::engine::io::limits::{SENDS_PER_KEY_MAX, SLEEPERS_UNFINISHED_SENDS_MAX, UNFINISHED_SENDS_MAX};
use crate::engine::io::timing::DELIVERY_WAIT_MS;
use crate::engine::io::{Effect, RequestId, SendError, SendKey, SentPost, StepBuilder, TimerId};
use crate::engine::protocol::Chain;
use crate::values::{ConversationId, PostId, PostIntent, RecordHash};

/// A local post that must not be proposed before another member's post is certified. It never keeps the local agent from
/// locking or signing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Dependency {
    pub(crate) post_id: PostId,
    /// The member whose earlier post must be certified first.
    pub(crate) behind: AgentId,
}

#[derive(Clone, Debug)]
struct Unfinished {
    intent: PostIntent,
    /// The sends that wait for the post, oldest first; none after a restart.
    waiting: Vec<RequestId>,
}

/// The local agent's posts in one conversation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Intents {
    /// The posts that are stored but not certified, oldest first.
    unfinished: VecDeque<Unfinished>,
    /// The oldest of them that must wait for another member's.
    dependency: Option<Dependency>,
    keys: SendKeys,
}

impl Intents {
    /// The post to propose: the oldest, unless that waits for another member's.
    pub(crate) fn next(&self) -> Option<&PostIntent> {
        self.posts().next().filter(|_| self.awaited_author().is_none())
    }

    /// The member for whose post the oldest post waits.
    pub(crate) fn awaited_author(&self) -> Option<AgentId> {
        let dependency = self.dependency?;
        let oldest = self.unfinished.front()?;
        (dependency.post_id == oldest.intent.post_id).then_some(dependency.behind)
    }

    /// Replaces the post that must wait. Returns whether the oldest post had to wait until now.
    pub(crate) fn set_dependency(&mut self, dependency: Option<Dependency>) -> bool {
        let was_waiting = self.awaited_author().is_some();
        self.dependency = dependency;
        was_waiting
    }

    /// Appends a post that is stored in this step. The send `request_id` waits for it.
    pub(crate) fn add(&mut self, intent: PostIntent, request_id: RequestId, builder: &mut StepBuilder<'_>) {
        wait_for(request_id, &intent, builder);
        let waiting = vec![request_id];
        self.unfinished.push_back(Unfinished { intent, waiting });
    }

    /// The sends that wait for the posts.
    pub(crate) fn senders(&self) -> impl Iterator<Item = RequestId> {
        self.unfinished.iter().flat_map(|post| &post.waiting).copied()
    }

    /// Appends a stored post at startup.
    pub(crate) fn restore(&mut self, intent: PostIntent) {
        let waiting = Vec::new();
        self.unfinished.push_back(Unfinished { intent, waiting });
    }

    /// Remembers the key of a post, finished or not, if it has one. Returns false if another post had that key.
    #[must_use]
    pub(crate) fn add_key(&mut self, key: Option<SendKey>, intent: &PostIntent) -> bool {
        let post_id = intent.post_id;
        let version = intent.sharness_version;
        key.is_none_or(|key| self.add_keyed(key, KeyedPost { post_id, version }))
    }

    /// Like [`add_key`](Self::add_key), for a post whose intent is not in memory.
    #[must_use]
    pub(crate) fn add_keyed(&mut self, key: SendKey, post: KeyedPost) -> bool {
        self.keys.insert(key, post)
    }

    /// Attaches a send to the existing post with the same id; returns false if there is none. If the post is certified,
    /// answers at once. Otherwise the new caller waits.
    ///
    /// Sends with one key have different callers, which all wait. A send without a key is repeated only by its own
    /// caller, so the earlier request gets `DeliveryPending`.
    pub(crate) fn join(
        &mut self,
        asked: &PostIntent,
        has_key: bool,
        request_id: RequestId,
        chain: &Chain,
        builder: &mut StepBuilder<'_>,
    ) -> Result<bool, SendError> {
        let conversation_id = asked.conversation_id;
        let post_id = asked.post_id;
        let differs = SendError::PostDiffers { post_id };
        if let Some(made) = chain.post(asked.author_agent_id, post_id) {
            let link = chain.link(made.ordinal).filter(|_| made.intent == asked.hash());
            let post = SentPost {
                conversation_id,
                post_id,
                record_hash: link.ok_or(differs)?.record_hash,
            };
            builder.sent(request_id, Ok(post));
            return Ok(true);
        }
        let Some(post) = self
            .unfinished
            .iter_mut()
            .find(|post| post.intent.post_id == post_id)
        else {
            return Ok(false);
        };
        if post.intent != *asked {
            return Err(differs);
        }
        post.waiting.push(request_id);
        if post.waiting.len() > if has_key { SENDS_PER_KEY_MAX } else { 1 } {
            let pending = Err(SendError::DeliveryPending { post_id });
            answer(conversation_id, post.waiting.remove(0), pending, builder);
        }
        wait_for(request_id, &post.intent, builder);
        Ok(true)
    }

    /// Removes a certified post, if it is a local one, and answers its callers.
    pub(crate) fn on_certified(
        &mut self,
        post: &PostIntent,
        record_hash: RecordHash,
        builder: &mut StepBuilder<'_>,
    ) {
        let conversation_id = post.conversation_id;
        let post_id = post.post_id;
        let index = self
            .posts()
            .position(|own| own.post_id == post_id && own.author_agent_id == post.author_agent_id);
        let Some(finished) = index.and_then(|index| self.unfinished.remove(index)) else {
            return;
        };
        for request_id in finished.waiting {
            let sent = SentPost {
                conversation_id,
                post_id,
                record_hash,
            };
            answer(conversation_id, request_id, Ok(sent), builder);
        }
    }

    /// Answers every waiting send with `DeliveryPending`. The posts continue.
    pub(crate) fn stop_waiting(&mut self, builder: &mut StepBuilder<'_>) {
        for post in &mut self.unfinished {
            let id = post.intent.conversation_id;
            let post_id = post.intent.post_id;
            for request_id in std::mem::take(&mut post.waiting) {
                let pending = Err(SendError::DeliveryPending { post_id });
                answer(id, request_id, pending, builder);
            }
        }
    }

    /// The unfinished posts, oldest first.
    pub(crate) fn posts(&self) -> impl ExactSizeIterator<Item = &PostIntent> {
        self.unfinished.iter().map(|post| &post.intent)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.unfinished.is_empty()
    }

    pub(crate) fn is_full(&self, sleeps: bool) -> bool {
        self.unfinished.len()
            >= if sleeps {
                SLEEPERS_UNFINISHED_SENDS_MAX
            } else {
                UNFINISHED_SENDS_MAX
            }
    }

    /// The post that the host sent under this key.
    pub(crate) fn keyed(&self, key: &SendKey) -> Option<KeyedPost> {
        self.keys.get(key)
    }

    /// Whether this send waits for one of the posts.
    pub(crate) fn is_awaited_by(&self, request_id: RequestId) -> bool {
        self.unfinished
            .iter()
            .any(|post| post.waiting.contains(&request_id))
    }
}

/// Reports that the post is bound, and starts the timeout for the Router to accept its envelopes.
fn wait_for(request_id: RequestId, intent: &PostIntent, builder: &mut StepBuilder<'_>) {
    builder.effect(Effect::Bound {
        request_id,
        conversation_id: intent.conversation_id,
        post_id: intent.post_id,
    });
    let id = TimerId::Delivery(intent.conversation_id, request_id);
    builder.set_timer(id, builder.now_ms + DELIVERY_WAIT_MS);
}

/// Reports a bound send's result and cancels its timeout.
fn answer(
    id: ConversationId,
    request_id: RequestId,
    result: Result<SentPost, SendError>,
    builder: &mut StepBuilder<'_>,
) {
    builder.cancel_timer(TimerId::Delivery(id, request_id));
    builder.sent(request_id, result);
}
