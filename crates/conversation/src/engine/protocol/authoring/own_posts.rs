//! Keeps the local agent's unfinished (stored but uncertified) posts in order, and reports results to the
//! send requests that are waiting for them.

use std::collections::VecDeque;

use conclave_crypto::AgentId;

use super::send_key_index::{SendKeyEntry, SendKeyIndex};
use crate::engine::io::limits::{SENDS_PER_KEY_MAX, SLEEPERS_UNFINISHED_SENDS_MAX, UNFINISHED_SENDS_MAX};
use crate::engine::io::timing::DELIVERY_WAIT_MS;
use crate::engine::io::{Effect, RequestId, SendError, SendKey, SentPost, StepBuilder, TimerId};
use crate::engine::protocol::Chain;
use crate::values::{ConversationId, PostId, PostIntent, RecordHash};

/// An ordering constraint: a local post must not be proposed until another member's post is certified. It
/// never prevents the local agent from locking or signing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PostDependency {
    pub(crate) post_id: PostId,
    /// The member whose earlier post must be certified first.
    pub(crate) behind: AgentId,
}

#[derive(Clone, Debug)]
struct UnfinishedPost {
    intent: PostIntent,
    /// The send requests waiting for this post, oldest first. Empty after a restart.
    waiting: Vec<RequestId>,
}

/// The local agent's posts in one conversation.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnPosts {
    /// The posts that are stored but not certified, oldest first.
    unfinished: VecDeque<UnfinishedPost>,
    /// The oldest unfinished post that must wait for another member's post, if any.
    dependency: Option<PostDependency>,
    keys: SendKeyIndex,
}

impl OwnPosts {
    /// Returns the next post to propose: the oldest unfinished one, or `None` if it must wait for another
    /// member's post.
    pub(crate) fn next_to_propose(&self) -> Option<&PostIntent> {
        self.posts().next().filter(|_| self.blocking_author().is_none())
    }

    /// Returns the member whose post must be certified before the oldest local post can be proposed, if any.
    pub(crate) fn blocking_author(&self) -> Option<AgentId> {
        let dependency = self.dependency?;
        let oldest = self.unfinished.front()?;
        (dependency.post_id == oldest.intent.post_id).then_some(dependency.behind)
    }

    /// Sets which local post must wait for another member's post. Returns whether the oldest post was blocked
    /// before this call.
    pub(crate) fn set_dependency(&mut self, dependency: Option<PostDependency>) -> bool {
        let was_waiting = self.blocking_author().is_some();
        self.dependency = dependency;
        was_waiting
    }

    /// Appends a post that is being stored in this step, and registers the send request `request_id` as
    /// waiting for it.
    pub(crate) fn add(&mut self, intent: PostIntent, request_id: RequestId, builder: &mut StepBuilder<'_>) {
        emit_intent_stored(request_id, &intent, builder);
        let waiting = vec![request_id];
        self.unfinished.push_back(UnfinishedPost { intent, waiting });
    }

    /// Returns the send requests that are waiting for an unfinished post.
    pub(crate) fn waiting_requests(&self) -> impl Iterator<Item = RequestId> {
        self.unfinished.iter().flat_map(|post| &post.waiting).copied()
    }

    /// Appends a stored post at startup.
    pub(crate) fn restore(&mut self, intent: PostIntent) {
        let waiting = Vec::new();
        self.unfinished.push_back(UnfinishedPost { intent, waiting });
    }

    /// Records the send key (idempotency key) of a finished or unfinished post, if it has one. Returns
    /// `false` if another post already had that key.
    #[must_use]
    pub(crate) fn add_send_key(&mut self, key: Option<SendKey>, intent: &PostIntent) -> bool {
        let post_id = intent.post_id;
        let version = intent.sharness_version;
        key.is_none_or(|key| self.add_keyed_post(key, SendKeyEntry { post_id, version }))
    }

    /// Records the send key of a post whose intent is not in memory. Like
    /// [`add_send_key`](Self::add_send_key), returns `false` if another post already had that key.
    #[must_use]
    pub(crate) fn add_keyed_post(&mut self, key: SendKey, post: SendKeyEntry) -> bool {
        self.keys.insert(key, post)
    }

    /// Attaches a repeated send request to the existing post with the same id, or returns `false` if there is
    /// no such post. The request completes immediately if the post is certified, and otherwise waits for it.
    ///
    /// Requests that share a send key come from different callers, so they all wait. A request without a key
    /// is only ever repeated by its original caller, so the earlier request ends with `DeliveryPending`.
    pub(crate) fn attach_request(
        &mut self,
        requested: &PostIntent,
        has_key: bool,
        request_id: RequestId,
        chain: &Chain,
        builder: &mut StepBuilder<'_>,
    ) -> Result<bool, SendError> {
        let conversation_id = requested.conversation_id;
        let post_id = requested.post_id;
        let differs = SendError::PostDiffers { post_id };
        if let Some(made) = chain.post(requested.author_agent_id, post_id) {
            let link = chain
                .record_link(made.ordinal)
                .filter(|_| made.intent == requested.hash());
            let post = SentPost {
                conversation_id,
                post_id,
                record_hash: link.ok_or(differs)?.record_hash,
            };
            builder.emit_send_result(request_id, Ok(post));
            return Ok(true);
        }
        let Some(post) = self
            .unfinished
            .iter_mut()
            .find(|post| post.intent.post_id == post_id)
        else {
            return Ok(false);
        };
        if post.intent != *requested {
            return Err(differs);
        }
        post.waiting.push(request_id);
        if post.waiting.len() > if has_key { SENDS_PER_KEY_MAX } else { 1 } {
            let pending = Err(SendError::DeliveryPending { post_id });
            finish_send(conversation_id, post.waiting.remove(0), pending, builder);
        }
        emit_intent_stored(request_id, &post.intent, builder);
        Ok(true)
    }

    /// Removes a newly certified post if it is a local one, and completes the send requests that were waiting
    /// for it.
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
            finish_send(conversation_id, request_id, Ok(sent), builder);
        }
    }

    /// Ends every waiting send request with `DeliveryPending`. The posts themselves still proceed towards
    /// certification.
    pub(crate) fn fail_waiting_sends(&mut self, builder: &mut StepBuilder<'_>) {
        for post in &mut self.unfinished {
            let id = post.intent.conversation_id;
            let post_id = post.intent.post_id;
            for request_id in std::mem::take(&mut post.waiting) {
                let pending = Err(SendError::DeliveryPending { post_id });
                finish_send(id, request_id, pending, builder);
            }
        }
    }

    /// Returns the posts that are stored but not yet certified, oldest first.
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

    /// Returns the post that the host sent with this send key, if any.
    pub(crate) fn post_by_send_key(&self, key: &SendKey) -> Option<SendKeyEntry> {
        self.keys.get(key)
    }

    /// Returns whether the send request `request_id` is waiting for an unfinished post.
    pub(crate) fn is_awaited_by(&self, request_id: RequestId) -> bool {
        self.unfinished
            .iter()
            .any(|post| post.waiting.contains(&request_id))
    }
}

/// Reports that the request's post is bound (durably stored), and starts the timeout for the Router to accept
/// its envelopes.
fn emit_intent_stored(request_id: RequestId, intent: &PostIntent, builder: &mut StepBuilder<'_>) {
    builder.emit(Effect::IntentStored {
        request_id,
        conversation_id: intent.conversation_id,
        post_id: intent.post_id,
    });
    let id = TimerId::Delivery(intent.conversation_id, request_id);
    builder.set_timer(id, builder.now_ms + DELIVERY_WAIT_MS);
}

/// Reports the result of a waiting send request and cancels its timeout.
fn finish_send(
    id: ConversationId,
    request_id: RequestId,
    result: Result<SentPost, SendError>,
    builder: &mut StepBuilder<'_>,
) {
    builder.cancel_timer(TimerId::Delivery(id, request_id));
    builder.emit_send_result(request_id, result);
}
