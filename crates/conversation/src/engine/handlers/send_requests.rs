//! Handles the host's send requests: checks the user's blocks, and *binds* each post, which gives it an id
//! and stores its intent.
//!
//! A post to a stored conversation is bound immediately, even before the Router has been reached. A first
//! post waits for the Router, because a new conversation is anchored to the Router's instance. In a
//! conversation of two or three members, a post also waits for any preview to end.

use conclave_crypto::{AgentId, WireVersion};

use crate::engine::Engine;
use crate::engine::io::limits::UNFINISHED_SENDS_MAX;
use crate::engine::io::timing::{CONNECT_WAIT_MS, DELIVERY_WAIT_MS, PREVIEW_WAIT_MS};
use crate::engine::io::{RequestId, SendError, SendRequest, StepBuilder, TimerId};
use crate::engine::protocol::Conversation;
use crate::membership::Membership;
use crate::values::{Content, ConversationId, GROUP_MEMBERS_MIN, PostId, PostIntent, PostIntentKind};

impl Engine {
    pub(crate) fn send(&mut self, request: SendRequest, builder: &mut StepBuilder<'_>) {
        if let Err(error) = self.ensure_members_loaded(&request.membership, builder) {
            return builder.emit_send_result(request.request_id, Err(SendError::Unloadable(error)));
        }
        let id = request.membership.conversation_id();
        match self.is_forgotten(id) {
            Ok(false) => {}
            Ok(true) => return builder.emit_send_result(request.request_id, Err(SendError::Forgotten)),
            Err(error) => {
                return builder.emit_send_result(request.request_id, Err(SendError::Unloadable(error)));
            }
        }
        if !self.must_defer_send(&request.membership) {
            return self.store_post(request, builder);
        }
        if self.waiting_sends.len() >= UNFINISHED_SENDS_MAX {
            let result = Err(SendError::TooManyUnfinished);
            return builder.emit_send_result(request.request_id, result);
        }
        let is_stored = self.conversations.contains_key(id);
        let wait_ms = if is_stored {
            PREVIEW_WAIT_MS
        } else {
            CONNECT_WAIT_MS
        };
        builder.set_timer(TimerId::SendWait(request.request_id), builder.now_ms + wait_ms);
        self.waiting_sends.push_back(request);
    }

    fn must_defer_send(&self, membership: &Membership) -> bool {
        let id = membership.conversation_id();
        if !self.conversations.contains_key(id) {
            return self.shared.router_instance().is_none();
        }
        // Wait until the preview of unread posts has ended, because the new post may be a reply to one of
        // them. `notices` can only order a post after others whose notices are stored, and previewed posts
        // are not.
        membership.is_quorum_unanimous() && !self.feeds.preview_posts(*id).is_empty()
    }

    /// Processes the queued send requests that no longer need to wait.
    pub(crate) fn process_waiting_sends(&mut self, builder: &mut StepBuilder<'_>) {
        let (waiting, ready) = std::mem::take(&mut self.waiting_sends)
            .into_iter()
            .partition(|request| self.must_defer_send(&request.membership));
        self.waiting_sends = waiting;
        for request in ready {
            builder.cancel_timer(TimerId::SendWait(request.request_id));
            self.send(request, builder);
        }
    }

    pub(crate) fn on_send_wait_timeout(&mut self, request_id: RequestId, builder: &mut StepBuilder<'_>) {
        let index = self
            .waiting_sends
            .iter()
            .position(|waiting| waiting.request_id == request_id);
        let Some(index) = index else { return };
        let id = *self.waiting_sends[index].membership.conversation_id();
        if self.conversations.contains_key(&id) {
            // The send has timed out waiting for the envelopes behind the preview of unread posts. End the
            // preview, because a post must be stored even without a connection.
            self.feeds.set_preview(id, Vec::new(), builder);
        } else {
            self.waiting_sends.remove(index);
            builder.emit_send_result(request_id, Err(SendError::NetworkUnavailable));
        }
    }

    /// Handles a send's delivery timeout. If the Router has not responded for that long, every send waiting
    /// on the conversation ends with `DeliveryPending`.
    ///
    /// A post that is waiting for earlier posts or for other members is healthy, so its caller keeps waiting.
    pub(crate) fn on_delivery_timeout(
        &mut self,
        id: ConversationId,
        request_id: RequestId,
        builder: &mut StepBuilder<'_>,
    ) {
        let awaited = self.conversations.get_mut(&id);
        let Some(conversation) = awaited.filter(|conversation| conversation.is_awaited_by(request_id)) else {
            return;
        };
        if self.shared.router_instance().is_none() {
            return conversation.fail_waiting_sends(builder);
        }
        let outbox = self.shared.outbox();
        let publishes = [
            outbox.unconfirmed_since_ms(&id),
            self.announcer.unconfirmed_since_ms(&id),
        ];
        let Some(since_ms) = publishes.into_iter().flatten().min() else {
            return;
        };
        let at_ms = since_ms.min(builder.now_ms) + DELIVERY_WAIT_MS;
        if at_ms <= builder.now_ms {
            conversation.fail_waiting_sends(builder);
        } else {
            builder.set_timer(TimerId::Delivery(id, request_id), at_ms);
        }
    }

    fn store_post(&mut self, request: SendRequest, builder: &mut StepBuilder<'_>) {
        let request_id = request.request_id;
        if !self.attach_to_post_with_same_key(&request, builder)
            && let Err(error) = self.try_store_post(request, builder)
        {
            builder.emit_send_result(request_id, Err(error));
        }
    }

    /// Attaches a send request to the existing post with the same idempotency key, or fails it if the content
    /// differs. Returns `false` if no post has that key.
    fn attach_to_post_with_same_key(&mut self, request: &SendRequest, builder: &mut StepBuilder<'_>) -> bool {
        let conversation = self.conversations.get_mut(request.membership.conversation_id());
        let (Some(key), Some(conversation)) = (&request.key, conversation) else {
            return false;
        };
        let Some(post) = conversation.post_by_send_key(key) else {
            return false;
        };
        let post_id = post.post_id;
        let content = request.content.clone();
        let asked = build_intent(
            conversation.membership(),
            self.shared.local_id(),
            post.version,
            post_id,
            content,
        );
        if conversation.attach_request(&asked, true, request.request_id, builder) != Ok(true) {
            builder.emit_send_result(request.request_id, Err(SendError::KeyTaken { post_id }));
        }
        true
    }

    /// Stores a post's intent, creates its conversation if it is new, and proposes the post.
    fn try_store_post(
        &mut self,
        request: SendRequest,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        let SendRequest {
            request_id,
            membership,
            content,
            post_id,
            key,
        } = request;
        if !self.is_member(&membership) {
            return Err(SendError::NotAMember);
        }
        let id = *membership.conversation_id();
        let author = self.shared.local_id();
        let version = self.shared.local().wire_version;
        let new_id = post_id.unwrap_or_else(|| PostId::generate(builder.randomness));
        let intent = build_intent(&membership, author, version, new_id, content);
        if post_id.is_some() && (self.is_lazy() || self.own_post_ids.may_contain(&new_id)) {
            for (_, conversation) in &mut self.conversations {
                if conversation.attach_request(&intent, false, request_id, builder)? {
                    return Ok(());
                }
            }
        }
        self.prepare_watched_for_send(&membership, builder)?;
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.wake(&mut self.shared, builder);
            conversation.store_post(intent, key, request_id, false, &mut self.shared, builder)?;
            self.accept_conversation(&membership, builder);
        } else {
            let instance = self
                .shared
                .router_instance()
                .ok_or(SendError::NetworkUnavailable)?;
            let mut conversation = Conversation::for_first_post(&membership, instance, &mut self.shared)?;
            conversation.store_post(intent, key, request_id, true, &mut self.shared, builder)?;
            self.conversations.insert(id, conversation);
            self.accept_conversation(&membership, builder);
            self.save_watched(&id, builder);
            self.request_missing_secret(id, builder);
            self.update_topic_state(&id);
        }
        if !self.is_lazy() {
            self.own_post_ids.insert(&new_id);
        }
        self.create_own_notice(&id, builder);
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.on_own_post_added(&mut self.shared, builder);
        }
        self.reinvite_if_stale(&id, builder.now_ms);
        Ok(())
    }

    /// Rejects a post to a blocked agent, and drops a pending invitation whose agent cards differ from those
    /// that the host resolved.
    fn prepare_watched_for_send(
        &mut self,
        membership: &Membership,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        let id = *membership.conversation_id();
        let watched = self.topics.get(&id);
        let is_signed_group =
            membership.len() >= GROUP_MEMBERS_MIN && watched.is_some_and(|watched| watched.row().has_signed);
        if !is_signed_group && let Some(agent_id) = self.contacts.blocked_member(membership) {
            return Err(SendError::Blocked { agent_id });
        }
        if let Some(watched) = watched.filter(|watched| watched.membership().hash() != membership.hash()) {
            if watched.row().is_consent_decided() || self.conversations.contains_key(&id) {
                return Err(SendError::MembershipDiffers);
            }
            self.delete_watched(id, builder);
        }
        Ok(())
    }
}

fn build_intent(
    membership: &Membership,
    author: AgentId,
    version: WireVersion,
    post_id: PostId,
    content: Content,
) -> PostIntent {
    PostIntent {
        sharness_version: version,
        kind: PostIntentKind,
        conversation_id: *membership.conversation_id(),
        membership_hash: *membership.hash(),
        author_agent_id: author,
        post_id,
        content,
    }
}
