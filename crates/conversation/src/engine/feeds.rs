//! Handles delivered messages: advances the feed's cursor, opens the message and dispatches it. Start at `deliver`.

use conclave_crypto::{EncodedSignedMessage, RouterInstanceId};

use super::bundle::RouterKind;
use super::conversation::Conversation;
use super::dormancy::Dormant;
use super::echoes::Echo;
use super::effect::{Effect, RecoveryReason};
use super::error::Fatal;
use super::ignored::Ignored;
use super::input::{Delivered, Feed, TimerId};
use super::limits::{REMEMBERED_NONCES_MAX, UNSTORED_INVITATIONS_MAX};
use super::run::Engine;
use super::step_builder::StepBuilder;
use crate::binding::{FullNotice, TopicContent, open_invitation};
use crate::outer_message::{OuterMessage, OuterMessageError, open_outer_message};
use crate::store::rows::TransportCursorRow;
use crate::store::transition::AdvanceCursor;
use crate::values::{ConversationId, DirectPacket, Plaintext};

/// The content of an envelope on a conversation's topic.
enum Opened {
    /// A message that this engine sealed and signed.
    Own(Echo),
    Unverified(TopicContent),
}

impl Engine {
    pub(super) fn deliver(&mut self, delivered: Delivered, builder: &mut StepBuilder<'_>) {
        // A stopped reader may be ahead of the cursor, or on another topic.
        if self.reading(delivered.feed) != Some(delivered.reading) {
            return builder.ignore(Ignored::NotReading);
        }
        if self.shared.instance != Some(delivered.router_instance_id) {
            // The new reader delivers the envelope again.
            return self.attach(delivered.router_instance_id, builder);
        }
        // A change of the instance drops every bundle, so this one was sent to the instance that delivers.
        if let Feed::Conversation(id) = delivered.feed
            && let Some(bundle) = self.shared.outbox.bundle(&id)
            && bundle.is_proved_by(&delivered.data)
        {
            self.on_receipt(&id, builder);
        }
        if self.is_paced(delivered.feed) {
            self.deliver_paced(delivered, builder);
        } else {
            self.take_envelope(delivered, builder);
        }
    }

    /// Advances the feed's cursor in memory and handles the envelope.
    pub(super) fn take_envelope(&mut self, delivered: Delivered, builder: &mut StepBuilder<'_>) {
        let Delivered {
            feed,
            position,
            router_instance_id,
            ..
        } = delivered;
        if self.read_up_to(feed).is_some_and(|read| position <= read) {
            return builder.ignore(Ignored::AlreadyRead);
        }
        self.cursors.insert(
            feed,
            TransportCursorRow {
                feed,
                router_instance_id,
                position,
            },
        );
        let taken = match feed {
            Feed::Invitations => self.take_sealed_invitation(&delivered.data, builder),
            Feed::Conversation(id) => self.take_content(id, &delivered, builder),
        };
        if let Err(reason) = taken {
            builder.ignore(reason);
        }
    }

    fn take_sealed_invitation(&mut self, data: &[u8], builder: &mut StepBuilder<'_>) -> Result<(), Ignored> {
        self.unstored_invitations += 1;
        if self.unstored_invitations == UNSTORED_INVITATIONS_MAX {
            builder.set_timer(TimerId::InvitationCursor, builder.now_ms);
        }
        let invitation = open_invitation(data, &self.shared.local_id, &self.shared.local.key)?;
        self.on_invitation(&invitation, builder)
    }

    /// Stores the invitation feed's cursor if it has moved.
    pub(super) fn keep_invitation_cursor(&mut self, builder: &mut StepBuilder<'_>) {
        if std::mem::take(&mut self.unstored_invitations) > 0 {
            self.keep_cursor(Feed::Invitations, builder);
        }
    }

    /// Handles an envelope of a conversation's topic. Junk moves the cursor in memory only.
    fn take_content(
        &mut self,
        id: ConversationId,
        delivered: &Delivered,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let content = self.open_envelope(&id, delivered)?;
        self.wake(&id, builder);
        let is_recovered = self.conversations.get(&id).map(Conversation::is_recovered);
        let before = builder.step.transitions.len();
        let taken = match content {
            Opened::Own(echo) => self.take_echo(id, &echo, delivered.router_instance_id, builder),
            Opened::Unverified(content) => self.dispatch(id, content, delivered.router_instance_id, builder),
        };
        // Do not store the cursor during recovery: after a crash, rereading the feed must find the gap again. Before the
        // conversation is stored, only a change is worth a commit.
        if is_recovered.unwrap_or(builder.step.transitions.len() > before) {
            self.keep_cursor(delivered.feed, builder);
        }
        taken
    }

    fn dispatch(
        &mut self,
        id: ConversationId,
        content: TopicContent,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        match content {
            TopicContent::Message(message) => self.take_message(id, &message, instance, builder),
            TopicContent::Signature(signature) => self.on_topic_signature(&id, signature, builder),
            TopicContent::Full(notice) => self.on_full_notice(id, &notice, builder),
            TopicContent::Head(message) => self.on_head_message(id, message, builder),
            TopicContent::Invitation(invitation) => {
                let watched = self.shared.watched.get(&id);
                let peer = watched.and_then(|watched| watched.peer(&self.shared.local_id));
                // A direct topic also shows our own invitations.
                if peer.is_none_or(|peer| peer.public_key() != invitation.sender_key) {
                    return Err(Ignored::InvitationKnown);
                }
                self.on_invitation(&invitation, builder)
            }
        }
    }

    fn open_envelope(&mut self, id: &ConversationId, delivered: &Delivered) -> Result<Opened, Ignored> {
        let keys = self
            .shared
            .watched
            .get(id)
            .and_then(|watched| watched.keys.as_ref());
        let keys = keys.ok_or(Ignored::UnknownConversation)?;
        let identity = (delivered.reading, keys.nonce_of(&delivered.data)?);
        if self.opened.contains(&identity) {
            return Err(Ignored::Duplicate);
        }
        let content = match self.shared.outbox.echoes.take(&delivered.data) {
            Some(echo) => Ok(Opened::Own(echo)),
            None => TopicContent::parse(&keys.open(&delivered.data)?).map(Opened::Unverified),
        };
        if self.opened.len() >= REMEMBERED_NONCES_MAX {
            self.opened.pop_front();
        }
        self.opened.push_back(identity);
        Ok(content?)
    }

    fn on_full_notice(
        &self,
        conversation_id: ConversationId,
        notice: &FullNotice,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let conversation = self
            .conversations
            .get(&conversation_id)
            .ok_or(Ignored::UnknownConversation)?;
        let agent_id = notice
            .signer(&conversation.membership)
            .ok_or(Ignored::InvalidNotice)?;
        if agent_id == self.shared.local_id || notice.records < conversation.next_ordinal {
            return Err(Ignored::Duplicate);
        }
        builder.effect(Effect::MemberFull {
            conversation_id,
            agent_id,
        });
        Ok(())
    }

    fn keep_cursor(&self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if let Some(cursor) = self.cursors.get(&feed) {
            builder.commit(AdvanceCursor {
                cursor: cursor.clone(),
            });
        }
    }

    /// Stores the cursors of the conversations whose recovery ended in this step.
    pub(super) fn keep_recovered_cursors(&mut self, builder: &mut StepBuilder<'_>) {
        for conversation_id in std::mem::take(&mut self.shared.recovered) {
            self.keep_cursor(Feed::Conversation(conversation_id), builder);
        }
    }

    /// Starts recovery because the Router may have dropped messages after the cursor.
    pub(super) fn feed_gap(&mut self, conversation_id: ConversationId, builder: &mut StepBuilder<'_>) {
        if self.shared.instance.is_none() || self.topic_keys(&conversation_id).is_none() {
            return;
        }
        let Some(conversation) = self.conversations.get_mut(&conversation_id) else {
            return;
        };
        if conversation.dormant.is_some() || !self.shared.is_read(&conversation_id) {
            conversation.dormant = Some(Dormant::Recover);
            return;
        }
        let reason = conversation
            .run()
            .map_or(RecoveryReason::HistoryMissing, |run| run.reason);
        let resume = self.unresumed.remove(&conversation_id);
        conversation.begin_run(reason, resume, &mut self.shared, builder);
        conversation.show_status(builder);
    }

    fn take_echo(
        &mut self,
        id: ConversationId,
        echo: &Echo,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let membership = self.membership(&id).ok_or(Ignored::UnknownConversation)?;
        let plaintext = Plaintext::decode_over(membership.history(), &echo.plaintext);
        let outer = OuterMessage {
            sender: self.shared.local_id,
            message_id: echo.message_id,
            plaintext: plaintext.map_err(OuterMessageError::from)?,
        };
        self.take_verified(id, outer, instance, builder)
    }

    fn take_message(
        &mut self,
        conversation_id: ConversationId,
        message: &EncodedSignedMessage,
        router_instance_id: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let membership = self
            .membership(&conversation_id)
            .ok_or(Ignored::UnknownConversation)?;
        let local = &self.shared.local;
        let outer = open_outer_message(message, membership, &local.card, &local.key, &local.live)?;
        if self.proves_other_use(&conversation_id, &outer) {
            self.shared.fail(Fatal::KeyUsedElsewhere);
            return Ok(());
        }
        self.take_verified(conversation_id, outer, router_instance_id, builder)
    }

    fn take_verified(
        &mut self,
        conversation_id: ConversationId,
        outer: OuterMessage,
        router_instance_id: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let asks = matches!(
            outer.plaintext,
            Plaintext::Packet(DirectPacket::CatchUpRequest(_))
        );
        if asks
            && self.is_paced(Feed::Conversation(conversation_id))
            && !self.pace.allows_catch_up(builder.now_ms)
        {
            return Err(Ignored::RepeatedTooOften);
        }
        let shared = &mut self.shared;
        if let Some(conversation) = self.conversations.get_mut(&conversation_id) {
            if !conversation.is_recovered() {
                return conversation.on_fenced(outer.sender, outer.plaintext, shared, builder);
            }
            return match outer.plaintext {
                Plaintext::Evidence(evidence) => conversation.on_evidence(&evidence, shared, builder),
                Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                    conversation.on_proposal(outer.sender, *proposal, shared, builder)
                }
                Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                    conversation.on_action_certified(*record, shared, builder)
                }
                Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                    conversation.on_certified(*record, shared, builder)
                }
                Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                    conversation.on_catch_up_request(outer.sender, *request, shared, builder)
                }
                Plaintext::Packet(
                    DirectPacket::CompletedReanchor(_)
                    | DirectPacket::CatchUpPage(_)
                    | DirectPacket::CatchUpIncomplete(_),
                ) => Err(Ignored::NotRecovering),
            };
        }
        let Plaintext::Packet(DirectPacket::ActionProposal(proposal)) = outer.plaintext else {
            return Err(Ignored::UnknownConversation);
        };
        let watched = shared
            .watched
            .get(&conversation_id)
            .ok_or(Ignored::UnknownConversation)?;
        let membership = watched.membership.clone();
        let is_invited_pair = watched.is_strangers && membership.len() == 2;
        let conversation = Conversation::from_genesis(
            outer.sender,
            *proposal,
            &membership,
            router_instance_id,
            shared,
            builder,
        )?;
        // The author signed while we subscribed, so its signature is about to arrive. If ours left now, our vote would
        // wait a whole trip behind it.
        if is_invited_pair
            && shared.local.router == RouterKind::Backend
            && let Some(queue) = shared.outbox.queue(&conversation_id)
        {
            queue.gather(builder);
        }
        self.conversations.insert(conversation_id, conversation);
        Ok(())
    }
}
