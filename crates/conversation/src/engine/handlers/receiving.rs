//! Handles delivered envelopes: rate-limits them, decrypts them, and dispatches their content to the right
//! part of the engine. Start at `on_delivered`.

use conclave_crypto::RouterInstanceId;

use crate::binding::{
    HeadMessage, HintedMessage, Invitation, MessageKindHint, QuotaFullNotice, TopicContent, open_invitation,
};
use crate::engine::Engine;
use crate::engine::contacts::verify_quota_full_notice;
use crate::engine::dispatch::AffectedConversations;
use crate::engine::feeds::DedupKey;
use crate::engine::io::{
    AcceptPolicy, DeliveredEnvelope, Effect, Feed, IgnoreReason, PostArrival, ProgressTimestamp, RouterKind,
    StepBuilder,
};
use crate::engine::protocol::{Conversation, proves_key_used_elsewhere};
use crate::engine::topics::WatchedConversation;
use crate::outer_message::OuterMessage;
use crate::values::{ConversationId, DirectPacket, Plaintext, PostIntent};

impl Engine {
    pub(crate) fn on_delivered(&mut self, delivered: DeliveredEnvelope, builder: &mut StepBuilder<'_>) {
        // Ignore envelopes from a stopped reader, which may be ahead of the cursor or on another topic.
        if self.reader_id(delivered.feed) != Some(delivered.reader_id) {
            return builder.ignore(IgnoreReason::NotReading);
        }
        if self.shared.router_instance() != Some(delivered.router_instance_id) {
            // Attaching to the new instance starts a new reader, which redelivers this envelope.
            return self.on_router_connected(delivered.router_instance_id, builder);
        }
        // Seeing our own pending bundle of messages on the topic confirms that the Router stored it. It
        // cannot have been sent to a different Router instance, because a change of instance drops every
        // bundle.
        if let Feed::Conversation(id) = delivered.feed
            && self.shared.outbox().confirms_bundle(&id, &delivered.data)
        {
            self.on_bundle_stored(&id, builder);
        }
        if !self.is_rate_limited(delivered.feed) {
            self.handle_envelope(&delivered, builder);
            if self.is_wasted_download(delivered.feed, &builder.step.ignored) {
                self.feeds
                    .charge_download(delivered.feed, delivered.data.len() as u64, builder);
            }
        } else if let Some(delivered) = self.feeds.admit_or_queue(delivered, builder) {
            self.handle_envelope(&delivered, builder);
        }
    }

    /// Returns whether an envelope counts against the download budget of a conversation that is not a
    /// stranger's. Junk always counts. So does every envelope while the conversation's secret, and hence its
    /// topic, can still change, because the download may have to be repeated.
    fn is_wasted_download(&self, feed: Feed, ignored: &[IgnoreReason]) -> bool {
        let Feed::Conversation(id) = feed else {
            return false;
        };
        ignored.iter().any(|reason| !reason.is_routine())
            || self
                .topics
                .get(&id)
                .is_some_and(|watched| !watched.row().has_signed)
    }

    /// Handles the backlog timer by processing one envelope from the next stranger's feed.
    pub(crate) fn process_backlog(&mut self, builder: &mut StepBuilder<'_>) {
        if let Some(dequeued) = self.feeds.dequeue(builder.now_ms) {
            if let Some(delivered) = &dequeued.envelope {
                self.handle_envelope(delivered, builder);
                self.trim_preview(dequeued.feed, builder);
            }
            if dequeued.is_drained && self.reader_id(dequeued.feed).is_none() {
                self.start_reading(dequeued.feed, builder);
            }
            self.report_wait_states(AffectedConversations::from_feed(dequeued.feed), builder);
        }
        self.feeds.schedule_backlog(builder);
    }

    /// Advances the feed's cursor in memory and handles the envelope.
    fn handle_envelope(&mut self, delivered: &DeliveredEnvelope, builder: &mut StepBuilder<'_>) {
        builder.step.envelope = Some((delivered.feed, delivered.position));
        let advanced = self.feeds.cursors_mut().advance(delivered, builder);
        let taken = advanced.and_then(|()| match delivered.feed {
            Feed::Invitations => self.handle_sealed_invitation(&delivered.data, builder),
            Feed::Conversation(id) => self.handle_content(id, delivered, builder),
        });
        if let Err(reason) = taken {
            builder.ignore(reason);
        }
    }

    fn handle_sealed_invitation(
        &mut self,
        data: &[u8],
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let invitation = open_invitation(data, &self.shared.local_id(), &self.shared.local().key)?;
        self.on_invitation(&invitation, builder)
    }

    /// Handles an envelope from a conversation's topic. Junk advances the cursor only in memory.
    fn handle_content(
        &mut self,
        id: ConversationId,
        delivered: &DeliveredEnvelope,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let content = self.open_envelope(&id, delivered)?;
        if let Some(entry) = self.cache_entry(&id) {
            entry.on_envelope(delivered.router_instance_id, delivered.position, builder.now_ms);
        }
        self.wake(&id, builder);
        let before = builder.step.transitions.len();
        let progress = self.conversations.get(&id).map(Conversation::progress_token);
        let mut was_recovered = self
            .conversations
            .get(&id)
            .map(Conversation::is_operating_normally);
        let taken = match content {
            TopicContent::Messages(messages) => {
                let taken = self.handle_messages(id, &messages, delivered, builder);
                taken.map(|before_last| was_recovered = before_last)
            }
            TopicContent::Signature(signature) => self.on_topic_signature(&id, signature, builder),
            TopicContent::QuotaFull(notice) => self.on_quota_full_notice(id, &notice, builder),
            TopicContent::Head(message) => self.on_head_message(id, message, builder),
            TopicContent::Nudge(_) => {
                self.on_sleeping_agents_woken(id, delivered, builder);
                Ok(())
            }
            TopicContent::Invitation(invitation) => self.on_direct_invitation(id, &invitation, builder),
        };
        if self.conversations.get(&id).map(Conversation::progress_token) != progress {
            builder.step.progress_times.push(ProgressTimestamp {
                conversation_id: id,
                router_ms: delivered.router_ms,
            });
        }
        if taken == Err(IgnoreReason::NoRoom) {
            self.feeds.stop_and_rewind(delivered, builder);
            return taken;
        }
        // Do not persist the cursor during recovery, or for the envelope that triggers it: after a crash,
        // rereading the feed must detect the gap again. Until the conversation is stored, persist it only if
        // something else changed.
        let is_recovering = self
            .conversations
            .get(&id)
            .is_some_and(|stored| !stored.is_operating_normally());
        if !is_recovering && was_recovered.unwrap_or(builder.step.transitions.len() > before) {
            self.feeds.cursors().store(delivered.feed, builder);
        }
        taken
    }

    /// Returns whether an envelope was already read before the backend was restored from a backup, in a
    /// conversation that is postponing its recovery until a member is active.
    ///
    /// A restored topic is read from its start. Its old envelopes say nothing about who is online now, so
    /// they must not start a recovery, whose catch-up request would be retried in vain.
    fn is_replayed_by_restore(&mut self, id: &ConversationId, delivered: &DeliveredEnvelope) -> bool {
        self.conversations
            .get(id)
            .is_some_and(Conversation::is_recovery_postponed)
            && self
                .cache_entry(id)
                .is_some_and(|entry| entry.has_read(delivered.position, delivered.stored_ms))
    }

    fn open_envelope(
        &mut self,
        id: &ConversationId,
        delivered: &DeliveredEnvelope,
    ) -> Result<TopicContent, IgnoreReason> {
        let keys = self.topics.get(id).and_then(WatchedConversation::keys);
        let keys = keys.ok_or(IgnoreReason::UnknownConversation)?;
        let nonce = DedupKey::Envelope(keys.read_nonce(&delivered.data)?);
        if self.feeds.is_duplicate(delivered.reader_id, nonce) {
            return Err(IgnoreReason::KnownNonce);
        }
        let content = TopicContent::parse(&keys.open(&delivered.data)?);
        // Replayed junk is not skipped, because it must still count against the download budget.
        if content.is_ok() && self.is_replayed_by_restore(id, delivered) {
            return Err(IgnoreReason::AlreadyRead);
        }
        self.feeds.mark_seen(delivered.reader_id, nonce);
        Ok(content?)
    }

    fn on_direct_invitation(
        &mut self,
        id: ConversationId,
        invitation: &Invitation,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let watched = self.topics.get(&id);
        let peer = watched.and_then(|watched| watched.peer(&self.shared.local_id()));
        // Our own invitations also come back on a direct topic, so accept only the peer's.
        if peer.is_none_or(|peer| peer.public_key() != invitation.sender_key) {
            return Err(IgnoreReason::InvitationKnown);
        }
        self.on_invitation(invitation, builder)
    }

    fn on_quota_full_notice(
        &self,
        id: ConversationId,
        notice: &QuotaFullNotice,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let conversation = self
            .conversations
            .get(&id)
            .ok_or(IgnoreReason::UnknownConversation)?;
        builder.emit(Effect::MemberQuotaFull {
            conversation_id: id,
            agent_id: verify_quota_full_notice(notice, conversation, &self.shared.local_id())?,
        });
        Ok(())
    }

    fn on_head_message(
        &mut self,
        id: ConversationId,
        message: HeadMessage,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let conversation = self
            .conversations
            .get_mut(&id)
            .ok_or(IgnoreReason::UnknownConversation)?;
        if let Some(reply) = conversation.on_head_message(message, &self.shared, builder)? {
            self.queue_head_message(&id, reply);
        }
        Ok(())
    }

    /// Handles an envelope's messages in order, as if each had arrived in its own envelope. Returns whether
    /// the conversation was out of recovery just before the last message, or `None` if it was not stored.
    ///
    /// Fails only with [`IgnoreReason::NoRoom`]. The envelope is then read again later, and the messages that
    /// were already handled are ignored as duplicates.
    fn handle_messages(
        &mut self,
        id: ConversationId,
        messages: &[HintedMessage],
        delivered: &DeliveredEnvelope,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Option<bool>, IgnoreReason> {
        let mut is_recovered = None;
        for (index, message) in messages.iter().enumerate() {
            if self.shared.fatal_error().is_some() {
                break;
            }
            if index > 0 {
                // An earlier message in this envelope may have certified a record that exhausted a quota. The
                // proposal that follows it must then wait, or no quota would ever pause a conversation.
                self.update_read_statuses(builder);
                if !self.topics.should_read(&id) {
                    return Err(IgnoreReason::NoRoom);
                }
            }
            is_recovered = self
                .conversations
                .get(&id)
                .map(Conversation::is_operating_normally);
            match self.handle_message(id, message, delivered, builder) {
                Ok(()) => {}
                Err(IgnoreReason::NoRoom) => return Err(IgnoreReason::NoRoom),
                Err(reason) => builder.ignore(reason),
            }
        }
        Ok(is_recovered)
    }

    fn handle_message(
        &mut self,
        id: ConversationId,
        message: &HintedMessage,
        delivered: &DeliveredEnvelope,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if let MessageKindHint::Notice(author, post_id) = message.hint() {
            self.on_sleeping_agents_woken(id, delivered, builder);
            if let Some(taken) = self.skip_known_notice(&id, author, post_id, builder) {
                return taken;
            }
        }
        let echo = self.shared.outbox_mut().take_cached_own_message(message);
        let conversation = self.conversations.get(&id);
        if conversation.is_some_and(|conversation| conversation.is_redundant(message.hint())) {
            return Err(IgnoreReason::Duplicate);
        }
        let outer = match echo {
            Some(own) => own,
            None => self.open_message(id, message, builder.now_ms)?,
        };
        if self.shared.fatal_error().is_some() {
            return Ok(());
        }
        // Deduplicate only after verification, so that a copy with a false hint or an invalid signature
        // cannot hide the genuine message.
        let opened = DedupKey::Message(outer.sender, outer.message_id);
        if self.feeds.is_duplicate(delivered.reader_id, opened) {
            return Err(IgnoreReason::KnownMessage);
        }
        self.feeds.mark_seen(delivered.reader_id, opened);
        let arrival = self.post_arrival_time(id, &outer, delivered.router_ms);
        if let Plaintext::Notice(post) = outer.plaintext {
            self.handle_notice(&id, outer.sender, post, builder)?;
            builder.step.arrivals.extend(arrival);
            return Ok(());
        }
        self.handle_verified_message(id, outer, delivered.router_instance_id, builder)?;
        // Report the post's arrival time only if its proposal was locked. Otherwise the post is not stored,
        // and this time must not be attributed to a later proposal.
        if let Some(arrival) = arrival
            && let Some(locked) = self.conversations.get(&id).and_then(Conversation::locked_intent)
            && locked.hash() == arrival.hash
        {
            builder.step.arrivals.push(arrival);
        }
        // A new proposal is published with a post notice or a nudge, either of which wakes the members that
        // are sleeping programs. Record them as woken now, because that envelope may only arrive in the next
        // batch, after we have decided whether to send a nudge with our signature.
        if let MessageKindHint::Proposal(_) = message.hint() {
            self.on_sleeping_agents_woken(id, delivered, builder);
        }
        Ok(())
    }

    /// Returns the arrival time of the post in a post notice or a proposal. Returns `None` if the post is
    /// already stored, is our own, or was not sent by its author.
    fn post_arrival_time(
        &self,
        id: ConversationId,
        outer: &OuterMessage,
        router_ms: u64,
    ) -> Option<PostArrival> {
        let post: &PostIntent = match &outer.plaintext {
            Plaintext::Notice(post) => post,
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => proposal.action.post_intent(),
            _ => return None,
        };
        let is_stored = self.conversations.get(&id).is_some_and(|conversation| {
            conversation.locked_intent() == Some(post)
                || self.notices.posts(conversation).any(|open| open.intent == post)
        });
        let is_authors = post.author_agent_id == outer.sender && outer.sender != self.shared.local_id();
        (is_authors && !is_stored).then(|| PostArrival {
            conversation_id: id,
            hash: post.hash(),
            router_ms,
        })
    }

    /// Verifies and opens a message. Stops the engine if the message proves that another endpoint is using
    /// our key.
    fn open_message(
        &mut self,
        id: ConversationId,
        message: &HintedMessage,
        now_ms: u64,
    ) -> Result<OuterMessage, IgnoreReason> {
        let watched = self.topics.get(&id).ok_or(IgnoreReason::UnknownConversation)?;
        let membership = watched.membership();
        let local = self.shared.local();
        if self.is_rate_limited(Feed::Conversation(id)) {
            let statements = message.rebuilt_statement_count_max(membership.len());
            self.feeds.rate_limiter_mut().charge_message(statements, now_ms);
        }
        self.opened += 1;
        let outer = message.open(membership, &local.card, &local.key, &local.live)?;
        if proves_key_used_elsewhere(&outer, membership, self.conversations.get(&id), &mut self.shared) {
            self.shared.fail(self.unknown_post_error(&id));
        }
        Ok(outer)
    }

    /// Checks that the post in a message fits in the quota before it is signed or stored. If it does not, the
    /// conversation is paused until there is space.
    fn require_quota_for_post(
        &mut self,
        id: &ConversationId,
        plaintext: &Plaintext,
        now_ms: u64,
    ) -> Result<(), IgnoreReason> {
        let (Some(post), Some(watched)) = (plaintext.post(), self.topics.get_mut(id)) else {
            return Ok(());
        };
        let Some(bytes) =
            self.contacts
                .bytes_needed_if_over_quota(post, watched, self.conversations.get(id), now_ms)
        else {
            return Ok(());
        };
        watched.set_bytes_awaiting_quota(bytes);
        self.contacts.mark_all_usage_stale();
        Err(IgnoreReason::NoRoom)
    }

    fn handle_verified_message(
        &mut self,
        id: ConversationId,
        OuterMessage {
            sender, plaintext, ..
        }: OuterMessage,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let asks = matches!(plaintext, Plaintext::Packet(DirectPacket::CatchUpRequest(_)));
        if asks
            && self.is_rate_limited(Feed::Conversation(id))
            && !self.feeds.rate_limiter_mut().allows_catch_up(builder.now_ms)
        {
            return Err(IgnoreReason::RepeatedTooOften);
        }
        self.require_quota_for_post(&id, &plaintext, builder.now_ms)?;
        let shared = &mut self.shared;
        if let Some(conversation) = self.conversations.get_mut(&id) {
            return conversation.on_message(sender, plaintext, shared, builder);
        }
        let (Plaintext::Packet(DirectPacket::ActionProposal(proposal)), Some(watched)) =
            (plaintext, self.topics.get_mut(&id))
        else {
            return Err(IgnoreReason::UnknownConversation);
        };
        // An agent that knows us starts our direct conversation without an invitation, so treat its first
        // proposal as the invitation.
        if shared.local().policy.accept == AcceptPolicy::OnlyChosen
            && watched.is_contact_only(&shared.local_id())
        {
            watched.on_first_proposal(sender);
            self.save_watched(&id, builder);
            return Err(IgnoreReason::NoRoom);
        }
        let membership = watched.membership();
        let topic = watched.topic_state(&shared.local_id());
        let conversation =
            Conversation::from_genesis(sender, *proposal, membership, topic, instance, shared, builder)?;
        self.conversations.insert(id, conversation);
        // The author signed while we were subscribing, so the author's signature is about to arrive. Delay
        // ours briefly so that it can be published together with our vote, which would otherwise wait a full
        // round trip behind it.
        let is_invited_pair = watched.is_from_stranger() && membership.len() == 2;
        if is_invited_pair && shared.local().router == RouterKind::Backend {
            shared.outbox_mut().delay_for_batching(&id, builder);
        }
        Ok(())
    }
}
