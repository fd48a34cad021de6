//! Handles the host's requests: `send` binds a post (stores its intent), and `acknowledge` completes a delivery.

use conclave_crypto::RouterInstanceId;

use super::conversation::{Conversation, Intent, foundation, sealable};
use super::effect::{Effect, SentPost};
use super::error::{AcknowledgeError, SendError};
use super::input::{RequestId, SendRequest, TimerId};
use super::limits::{PENDING_OUTBOUND_MAX, UNFINISHED_SENDS_MAX};
use super::run::Engine;
use super::shared::{Shared, take};
use super::step_builder::StepBuilder;
use super::text::canonical;
use super::timing::{ATTACH_WAIT_MS, DELIVERY_WAIT_MS};
use crate::membership::Membership;
use crate::store::rows::PostIntentRow;
use crate::store::transition::{AcknowledgeDelivery, BindPostIntent};
use crate::values::{ConversationId, DeliveryToken, GROUP_MEMBERS_MIN, PostId, PostIntent, PostIntentKind};
use crate::verification::VerifiedRouterAnchor;

impl Engine {
    pub(super) fn send(&mut self, request: SendRequest, builder: &mut StepBuilder<'_>) {
        if let Some(instance) = self.shared.instance {
            return self.bind(request, instance, builder);
        }
        if self.waiting.len() >= UNFINISHED_SENDS_MAX {
            let result = Err(SendError::TooManyUnfinished);
            return builder.sent(request.request_id, result);
        }
        let at_ms = builder.now_ms + ATTACH_WAIT_MS;
        builder.set_timer(TimerId::Attach(request.request_id), at_ms);
        self.waiting.push_back(request);
    }

    pub(super) fn give_up_waiting(&mut self, request_id: RequestId, builder: &mut StepBuilder<'_>) {
        let place = self
            .waiting
            .iter()
            .position(|waiting| waiting.request_id == request_id);
        if place.and_then(|place| self.waiting.remove(place)).is_some() {
            builder.sent(request_id, Err(SendError::NetworkUnavailable));
        }
    }

    /// Handles a send's delivery timeout. If the Router has accepted all envelopes, the post is waiting for the other
    /// members, and the caller keeps waiting too.
    pub(super) fn give_up_delivery(&mut self, request_id: RequestId, builder: &mut StepBuilder<'_>) {
        let waits = |intent: &Intent| intent.request_id == Some(request_id);
        let holder = self
            .conversations
            .iter()
            .find(|(_, held)| held.intents.iter().any(waits))
            .map(|(conversation_id, _)| *conversation_id);
        if let Some(conversation_id) = holder
            && (self.shared.outbox.is_draining(&conversation_id) || self.is_announcing(&conversation_id))
        {
            self.stop_waiting(&conversation_id, builder);
        }
    }

    /// Answers every waiting send of the conversation with `DeliveryPending`. The posts continue.
    pub(super) fn stop_waiting(&mut self, conversation_id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(conversation) = self.conversations.get_mut(conversation_id) else {
            return;
        };
        for held in &mut conversation.intents {
            if let Some(request_id) = held.request_id.take() {
                let post_id = held.intent.post_id;
                answer(request_id, Err(SendError::DeliveryPending { post_id }), builder);
            }
        }
    }

    pub(super) fn bind(
        &mut self,
        request: SendRequest,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        let request_id = request.request_id;
        if let Err(error) = self.try_bind(request, instance, builder) {
            builder.sent(request_id, Err(error));
        }
    }

    /// Stores a post's intent, creates its conversation if it is new, and proposes the post.
    pub(super) fn try_bind(
        &mut self,
        request: SendRequest,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        let SendRequest {
            request_id,
            membership,
            content,
            post_id,
        } = request;
        let shared = &mut self.shared;
        if membership.card(&shared.local_id) != Some(&shared.local.card) {
            return Err(SendError::NotAMember);
        }
        let intent = PostIntent {
            sharness_version: shared.local.wire_version,
            kind: PostIntentKind,
            conversation_id: *membership.conversation_id(),
            membership_hash: *membership.hash(),
            author_agent_id: shared.local_id,
            post_id: post_id.unwrap_or_else(|| PostId::mint(builder.randomness)),
            content,
        };
        if post_id.is_some() && self.join(&intent, request_id, builder)? {
            return Ok(());
        }
        self.prepare_entry(&membership, builder)?;
        self.wake(membership.conversation_id(), builder);
        let shared = &mut self.shared;
        let conversation_id = intent.conversation_id;
        let mut new_foundation = None;
        match self.conversations.get(&conversation_id) {
            Some(held) => admit(held, &membership, shared)?,
            None => {
                if !sealable(&membership) {
                    return Err(SendError::NotSealable);
                }
                let body = membership.genesis_anchor(instance);
                let anchor = VerifiedRouterAnchor::verify(body.into(), &membership, &mut shared.memory)
                    .map_err(|_| SendError::MembershipDiffers)?;
                new_foundation = Some(foundation(&membership, &anchor));
                let conversation = Conversation::founded(membership.clone(), anchor);
                self.conversations.insert(conversation_id, conversation);
            }
        }
        let Some(conversation) = self.conversations.get_mut(&conversation_id) else {
            return Err(SendError::MembershipDiffers);
        };
        let founds = new_foundation.is_some();
        builder.commit(BindPostIntent {
            foundation: new_foundation,
            intent: PostIntentRow {
                author_agent_id: shared.local_id,
                post_id: intent.post_id,
                intent_sequence: take(&mut shared.numbers.intent),
                conversation_id,
                membership_hash: intent.membership_hash,
                canonical_intent: canonical(&intent),
                completed_record_hash: None,
            },
        });
        wait_for(request_id, &intent, builder);
        if founds {
            conversation.show_status(builder);
        }
        conversation.intents.push_back(Intent {
            intent,
            request_id: Some(request_id),
        });
        self.accept(&membership, builder);
        if founds {
            self.save(&conversation_id, builder);
            self.seek_secret(conversation_id, builder);
        }
        if let Some(conversation) = self.conversations.get_mut(&conversation_id) {
            conversation.rearm(&mut self.shared, builder);
            conversation.propose(&mut self.shared, builder);
        }
        Ok(())
    }

    /// Refuses a post to a blocked agent. Drops a request whose cards differ from those that the owner resolved.
    fn prepare_entry(
        &mut self,
        membership: &Membership,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        let id = *membership.conversation_id();
        let watched = self.shared.watched.get(&id);
        let is_signed_group =
            membership.len() >= GROUP_MEMBERS_MIN && watched.is_some_and(|watched| watched.row.has_signed);
        if !is_signed_group && let Some(agent_id) = self.blocked_member(membership) {
            return Err(SendError::Blocked { agent_id });
        }
        if let Some(watched) = watched.filter(|watched| watched.membership.hash() != membership.hash()) {
            if watched.row.consent.is_decided() || self.conversations.contains_key(&id) {
                return Err(SendError::MembershipDiffers);
            }
            self.forget(id, builder);
        }
        Ok(())
    }

    /// Attaches a send to the existing post with the same id; returns false if there is none. If the post is certified,
    /// answers at once. Otherwise the new caller waits, and the previous caller gets `DeliveryPending`.
    fn join(
        &mut self,
        asked: &PostIntent,
        request_id: RequestId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<bool, SendError> {
        let post_id = asked.post_id;
        let (conversation_id, differs) = (asked.conversation_id, SendError::PostDiffers { post_id });
        for (_, conversation) in &mut self.conversations {
            if let Some(made) = conversation.posts.get(&(asked.author_agent_id, post_id)) {
                if made.intent != asked.hash() {
                    return Err(differs);
                }
                let Some(link) = conversation.chain.link(made.ordinal) else {
                    return Err(differs);
                };
                let post = SentPost {
                    conversation_id,
                    post_id,
                    record_hash: link.record_hash,
                };
                builder.sent(request_id, Ok(post));
                return Ok(true);
            }
            let unfinished = |held: &&mut Intent| held.intent.post_id == post_id;
            if let Some(held) = conversation.intents.iter_mut().find(unfinished) {
                if held.intent != *asked {
                    return Err(differs);
                }
                if let Some(before) = held.request_id.replace(request_id) {
                    answer(before, Err(SendError::DeliveryPending { post_id }), builder);
                }
                wait_for(request_id, &held.intent, builder);
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(super) fn acknowledge(&mut self, delivery_token: DeliveryToken, builder: &mut StepBuilder<'_>) {
        let result = match self.shared.deliveries.get_mut(&delivery_token) {
            None => Err(AcknowledgeError::UnknownDelivery),
            Some(entry) => {
                if !entry.acknowledged {
                    entry.acknowledged = true;
                    builder.commit(AcknowledgeDelivery {
                        conversation_id: entry.conversation_id,
                        record_hash: entry.record_hash,
                        delivery_token,
                    });
                }
                Ok(())
            }
        };
        builder.effect(Effect::Acknowledged {
            delivery_token,
            result,
        });
    }
}

/// Reports that the post is bound, and starts the timeout for the Router to accept its envelopes.
fn wait_for(request_id: RequestId, intent: &PostIntent, builder: &mut StepBuilder<'_>) {
    builder.effect(Effect::Bound {
        request_id,
        conversation_id: intent.conversation_id,
        post_id: intent.post_id,
    });
    builder.set_timer(TimerId::Delivery(request_id), builder.now_ms + DELIVERY_WAIT_MS);
}

/// Reports a bound send's result and cancels its timeout.
pub(super) fn answer(
    request_id: RequestId,
    result: Result<SentPost, SendError>,
    builder: &mut StepBuilder<'_>,
) {
    builder.cancel_timer(TimerId::Delivery(request_id));
    builder.sent(request_id, result);
}

/// Checks that the conversation has room for another post.
fn admit(held: &Conversation, membership: &Membership, shared: &Shared) -> Result<(), SendError> {
    if held.intents.len() >= UNFINISHED_SENDS_MAX
        || shared.outbox.pending(membership.conversation_id()) >= PENDING_OUTBOUND_MAX
    {
        return Err(SendError::TooManyUnfinished);
    }
    Ok(())
}
