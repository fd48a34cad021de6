//! Routes post notices between the topic, the protocol and the `notices` module. Start at `handle_notice` and
//! `dispatch_protocol_events`.

use conclave_crypto::{AgentCard, AgentId};

use crate::engine::Engine;
use crate::engine::io::limits::UNFINISHED_SENDS_MAX;
use crate::engine::io::{DeliveredEnvelope, IgnoreReason, PostProgress, PostStage, RouterKind, StepBuilder};
use crate::engine::notices::PostNoticeMatch;
use crate::engine::protocol::ProtocolEvent;
use crate::engine::topics::WatchedConversation;
use crate::values::{ConversationId, PostId, PostIntent};
use crate::verification::verify_intent;

impl Engine {
    /// Handles a post notice without opening it, if its post is already known. Returns `None` if the notice
    /// must be opened.
    ///
    /// The post usually is known, because its proposal arrives just before the notice and is also signed by
    /// the author.
    pub(super) fn skip_known_notice(
        &mut self,
        id: &ConversationId,
        author: AgentId,
        post_id: PostId,
        builder: &mut StepBuilder<'_>,
    ) -> Option<Result<(), IgnoreReason>> {
        if self.is_post_known(id, author, post_id) {
            return Some(Err(IgnoreReason::Duplicate));
        }
        let locked = self.conversations.get(id)?.locked_intent()?;
        let post = (locked.post_id == post_id && locked.author_agent_id == author).then(|| locked.clone())?;
        Some(self.store_notice(&post, builder))
    }

    /// Handles an opened post notice signed by `sender`, even during recovery.
    pub(super) fn handle_notice(
        &mut self,
        id: &ConversationId,
        sender: AgentId,
        post: Box<PostIntent>,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let conversation = self
            .conversations
            .get(id)
            .ok_or(IgnoreReason::UnknownConversation)?;
        if post.author_agent_id != sender {
            return Err(IgnoreReason::ForeignNotice);
        }
        verify_intent(&post, conversation.membership())?;
        self.store_notice(&post, builder)?;
        builder.report_post(PostProgress::unlocked(&post, PostStage::Announced));
        Ok(())
    }

    /// Returns whether a post is already known: it is certified, is an unfinished local post, or has an open
    /// notice.
    pub(super) fn is_post_known(&self, id: &ConversationId, author: AgentId, post_id: PostId) -> bool {
        self.conversations.get(id).is_some_and(|conversation| {
            conversation.post_ordinal(author, post_id).is_some()
                || (author == self.shared.local_id() && conversation.unfinished_post(post_id).is_some())
                || self.notices.is_open(id, author, post_id)
        })
    }

    /// Stores a post notice if it fits in its author's quota. The engine keeps reading a conversation with a
    /// locked post regardless of quotas, so this check is the only limit on notices.
    fn store_notice(&mut self, post: &PostIntent, builder: &mut StepBuilder<'_>) -> Result<(), IgnoreReason> {
        if !self.has_room_for_notice(post, builder.now_ms) {
            return Err(IgnoreReason::NoticeDropped);
        }
        self.notices.add_received(post, builder);
        Ok(())
    }

    pub(crate) fn has_room_for_notice(&self, post: &PostIntent, now_ms: u64) -> bool {
        self.notices
            .count_by_author(&post.conversation_id, post.author_agent_id)
            < UNFINISHED_SENDS_MAX
            && self
                .contacts
                .has_room_for_notice(post, &self.notices, &self.topics, now_ms)
    }

    /// Creates the notice for the local post that was just stored, and holds the post back if it must wait
    /// for another member's earlier post.
    pub(super) fn create_own_notice(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let newest = self
            .conversations
            .get(id)
            .and_then(|conversation| conversation.unfinished_posts().last());
        if let Some(post) = newest.filter(|_| self.shared.local().router == RouterKind::Backend) {
            self.notices.add_own(post, builder);
            self.update_post_dependency(id, builder);
        }
    }

    /// Tells a conversation which of its local posts must wait for another member's announced post. This may
    /// release a post, which is then proposed.
    pub(super) fn update_post_dependency(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if let Some(conversation) = self.conversations.get_mut(id) {
            conversation.set_dependency(
                self.notices.post_dependency(conversation),
                &mut self.shared,
                builder,
            );
        }
    }

    /// Forwards this step's protocol events to `notices` and `nudges`, so that a notice is deleted in the
    /// same commit that certifies its post.
    pub(crate) fn dispatch_protocol_events(&mut self, builder: &mut StepBuilder<'_>) {
        while let Some((id, event)) = self.shared.pop_event() {
            let Some(conversation) = self.conversations.get(&id) else {
                continue;
            };
            let mut verdict = PostNoticeMatch::Matches;
            match event {
                ProtocolEvent::Locked => {
                    if let Some(post) = conversation.locked_intent() {
                        verdict = self.notices.on_locked(post, builder);
                    }
                }
                ProtocolEvent::Certified(author, post_id) => {
                    verdict = self.notices.on_certified(conversation, author, post_id, builder);
                    self.update_post_dependency(&id, builder);
                }
                ProtocolEvent::NewMessage => self.nudges.on_new_message(id, self.shared.outbox()),
                ProtocolEvent::MessagesLost => {
                    self.notices.on_messages_lost(id, self.shared.outbox(), builder)
                }
            }
            if verdict == PostNoticeMatch::Differs {
                builder.ignore(IgnoreReason::FalseNotice);
            }
        }
    }

    /// Records that `delivered` has woken the members that are programs, so that they need no further nudge
    /// for a while.
    pub(super) fn on_sleeping_agents_woken(
        &mut self,
        id: ConversationId,
        delivered: &DeliveredEnvelope,
        builder: &StepBuilder<'_>,
    ) {
        if self.conversations.contains_key(&id) {
            self.nudges
                .on_agents_woken(id, delivered.stored_ms, builder.now_ms);
        }
    }

    /// Handles the host's request to wake the sleeping programs that unfinished conversations are waiting
    /// for.
    pub(crate) fn send_wake_up_nudges(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self.conversations.keys().copied().collect::<Vec<_>>() {
            self.send_wake_up_nudge(&id, builder);
        }
    }

    /// Wakes the sleeping programs in a conversation, if it is waiting for a member.
    pub(crate) fn send_wake_up_nudge(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if self
            .topics
            .get(id)
            .is_some_and(|watched| self.may_send_wake_up_nudge(watched))
            && let (Some(watched), Some(conversation)) =
                (self.topics.get_mut(id), self.conversations.get_mut(id))
            && conversation.current_stall(&self.shared).is_some()
        {
            self.announcer.schedule_nudge(watched);
            conversation.on_nudge(&mut self.shared, builder);
        }
    }

    /// Returns whether a nudge (an empty envelope that wakes sleeping programs) may be sent in this
    /// conversation. The engine must be reading its topic, it must not be a stranger's conversation, and it
    /// must have another member that could be a program, since nudges do not wake devices.
    pub(crate) fn may_send_wake_up_nudge(&self, watched: &WatchedConversation) -> bool {
        let may_be_program =
            |card: &AgentCard| card.agent_id() != self.shared.local_id() && card.user().is_none();
        watched.membership().cards().iter().any(may_be_program)
            && watched.should_read()
            && !watched.is_from_stranger()
    }
}
