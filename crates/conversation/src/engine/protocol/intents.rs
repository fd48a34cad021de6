//! Binds the local agent's posts (stores their intents), and answers the callers that wait for them. Start at `bind`.

use conclave_crypto::{AgentId, RouterInstanceId};

use super::conversation::{Conversation, foundation, sealable};
use super::send_keys::KeyedPost;
use super::shared::Shared;
use crate::engine::io::limits::{PENDING_OUTBOUND_MAX, SENDS_PER_KEY_MAX, UNFINISHED_SENDS_MAX};
use crate::engine::io::text::canonical;
use crate::engine::io::timing::DELIVERY_WAIT_MS;
use crate::engine::io::{Effect, RequestId, SendError, SendKey, SentPost, StepBuilder, TimerId, take};
use crate::membership::Membership;
use crate::store::rows::PostIntentRow;
use crate::store::transition::BindPostIntent;
use crate::values::{ConversationId, PostId, PostIntent};
use crate::verification::{VerifiedCertifiedRecord, VerifiedRouterAnchor};

/// An unfinished post of the local agent.
#[derive(Clone, Debug)]
pub(super) struct Intent {
    pub(super) intent: PostIntent,
    /// The sends that wait for the post, oldest first; none after a restart.
    pub(super) waiting: Vec<RequestId>,
}

impl Conversation {
    /// Creates the conversation for a first local post. [`bind`](Self::bind) stores it.
    pub(crate) fn for_first_post(
        membership: &Membership,
        instance: RouterInstanceId,
        shared: &mut Shared,
    ) -> Result<Self, SendError> {
        if !sealable(membership) {
            return Err(SendError::NotSealable);
        }
        let body = membership.genesis_anchor(instance);
        let anchor = VerifiedRouterAnchor::verify(body.into(), membership, &mut shared.memory)
            .map_err(|_| SendError::MembershipDiffers)?;
        Ok(Conversation::founded(membership.clone(), anchor))
    }

    /// The local agent's posts that are stored but not yet certified, oldest first.
    pub(crate) fn unfinished_posts(&self) -> impl Iterator<Item = &PostIntent> {
        self.intents.iter().map(|held| &held.intent)
    }

    /// The ids of the posts of the agent `local`, certified or not.
    pub(crate) fn own_post_ids(&self, local: AgentId) -> impl Iterator<Item = PostId> {
        let certified = self.posts.keys().filter(move |(author, _)| *author == local);
        let unfinished = self.unfinished_posts().map(|intent| intent.post_id);
        certified.map(|(_, post_id)| *post_id).chain(unfinished)
    }

    /// The unfinished local post with this id.
    pub(crate) fn unfinished_post(&self, post_id: PostId) -> Option<&PostIntent> {
        self.unfinished_posts().find(|post| post.post_id == post_id)
    }

    /// Whether the members can use a notice that is queued now. They store a conversation with its GENESIS, so that must
    /// be ahead of the notice.
    pub(crate) fn can_announce(&self) -> bool {
        let has_genesis = self.has_begun() || self.is_locked() || self.proposal.is_some();
        has_genesis && self.dormant.is_none() && self.is_recovered()
    }

    /// Queues the notice of an unfinished local post.
    pub(crate) fn announce(&self, post_id: PostId, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        match self.unfinished_post(post_id) {
            Some(post) => shared.enqueue_notice(&self.membership, post, builder),
            None => shared.fail_own_value("a notice without its post"),
        }
    }

    /// The local post that the host sent under this key.
    pub(crate) fn keyed_post(&self, key: &SendKey) -> Option<KeyedPost> {
        self.send_keys.get(key)
    }

    /// Stores a post's intent and key in one row, and with it the conversation if that `is_new`. Proposes nothing yet.
    pub(crate) fn bind(
        &mut self,
        intent: PostIntent,
        key: Option<SendKey>,
        request_id: RequestId,
        is_new: bool,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        if self.intents.len() >= UNFINISHED_SENDS_MAX
            || shared.outbox.pending(&intent.conversation_id) >= PENDING_OUTBOUND_MAX
        {
            return Err(SendError::TooManyUnfinished);
        }
        let is_unique = key.clone().is_none_or(|key| self.send_keys.insert(key, &intent));
        assert!(is_unique, "a send with a stored key joins its post");
        builder.commit(BindPostIntent {
            foundation: is_new.then(|| foundation(&self.membership, &self.anchor)),
            intent: PostIntentRow {
                author_agent_id: shared.local_id,
                post_id: intent.post_id,
                intent_sequence: take(&mut shared.numbers.intent),
                conversation_id: intent.conversation_id,
                membership_hash: intent.membership_hash,
                canonical_intent: canonical(&intent),
                send_key: key,
            },
        });
        wait_for(request_id, &intent, builder);
        if is_new {
            self.show_status(builder);
        }
        self.intents.push_back(Intent {
            intent,
            waiting: vec![request_id],
        });
        Ok(())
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
        builder: &mut StepBuilder<'_>,
    ) -> Result<bool, SendError> {
        let post_id = asked.post_id;
        let differs = SendError::PostDiffers { post_id };
        if let Some(made) = self.posts.get(&(asked.author_agent_id, post_id)) {
            let link = self
                .chain
                .link(made.ordinal)
                .filter(|_| made.intent == asked.hash());
            let post = SentPost {
                conversation_id: asked.conversation_id,
                post_id,
                record_hash: link.ok_or(differs)?.record_hash,
            };
            builder.sent(request_id, Ok(post));
            return Ok(true);
        }
        let Some(held) = self
            .intents
            .iter_mut()
            .find(|held| held.intent.post_id == post_id)
        else {
            return Ok(false);
        };
        if held.intent != *asked {
            return Err(differs);
        }
        held.waiting.push(request_id);
        if held.waiting.len() > if has_key { SENDS_PER_KEY_MAX } else { 1 } {
            answer(
                asked.conversation_id,
                held.waiting.remove(0),
                Err(SendError::DeliveryPending { post_id }),
                builder,
            );
        }
        wait_for(request_id, &held.intent, builder);
        Ok(true)
    }

    /// Whether this send waits for one of the conversation's posts.
    pub(crate) fn is_awaited_by(&self, request_id: RequestId) -> bool {
        self.intents.iter().any(|held| held.waiting.contains(&request_id))
    }

    /// Answers every waiting send with `DeliveryPending`. The posts continue.
    pub(crate) fn stop_waiting(&mut self, builder: &mut StepBuilder<'_>) {
        for held in &mut self.intents {
            for request_id in std::mem::take(&mut held.waiting) {
                let (id, post_id) = (held.intent.conversation_id, held.intent.post_id);
                answer(
                    id,
                    request_id,
                    Err(SendError::DeliveryPending { post_id }),
                    builder,
                );
            }
        }
    }

    /// Removes a certified local post from the unfinished posts and answers its callers.
    pub(super) fn finish_intent(
        &mut self,
        certified: &VerifiedCertifiedRecord,
        builder: &mut StepBuilder<'_>,
    ) {
        let finished = certified.record_core().post_intent();
        let place = self.intents.iter().position(|held| {
            held.intent.post_id == finished.post_id && held.intent.author_agent_id == finished.author_agent_id
        });
        let Some(intent) = place.and_then(|place| self.intents.remove(place)) else {
            return;
        };
        for request_id in intent.waiting {
            let post = SentPost {
                conversation_id: finished.conversation_id,
                post_id: finished.post_id,
                record_hash: *certified.record().hash(),
            };
            answer(finished.conversation_id, request_id, Ok(post), builder);
        }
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
