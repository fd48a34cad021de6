//! Carries notices between the topic, the protocol and `notices`. Start at `take_notice` and `follow_facts`.

use conclave_crypto::{AgentCard, AgentId};

use crate::engine::Engine;
use crate::engine::io::limits::UNFINISHED_SENDS_MAX;
use crate::engine::io::{Delivered, Effect, Ignored, RouterKind, StepBuilder};
use crate::engine::notices::Verdict;
use crate::engine::protocol::Fact;
use crate::engine::topics::Watched;
use crate::values::{ConversationId, PostId, PostIntent};
use crate::verification::verify_intent;

impl Engine {
    /// Handles a notice without opening it, if its post is known. Returns `None` if the notice must be opened.
    ///
    /// That is the usual case: a post's proposal comes just before its notice, and has the author's signature too.
    pub(super) fn take_notice_unopened(
        &mut self,
        id: &ConversationId,
        author: AgentId,
        post_id: PostId,
        builder: &mut StepBuilder<'_>,
    ) -> Option<Result<(), Ignored>> {
        if self.has_met(id, author, post_id) {
            return Some(Err(Ignored::Duplicate));
        }
        let locked = self.conversations.get(id)?.locked_intent()?;
        let post = (locked.post_id == post_id && locked.author_agent_id == author).then(|| locked.clone())?;
        Some(self.store_notice(&post, builder))
    }

    /// Handles a notice that `sender` signed and that had to be opened, also during recovery.
    pub(super) fn take_notice(
        &mut self,
        id: &ConversationId,
        sender: AgentId,
        post: Box<PostIntent>,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let conversation = self.conversations.get(id).ok_or(Ignored::UnknownConversation)?;
        if post.author_agent_id != sender {
            return Err(Ignored::ForeignNotice);
        }
        verify_intent(&post, conversation.membership())?;
        self.store_notice(&post, builder)?;
        builder.effect(Effect::Notice(post));
        Ok(())
    }

    /// Whether a post is certified, is an unfinished local post, or has an open notice.
    pub(super) fn has_met(&self, id: &ConversationId, author: AgentId, post_id: PostId) -> bool {
        self.conversations.get(id).is_some_and(|conversation| {
            conversation.ordinal_of(author, post_id).is_some()
                || (author == self.shared.local_id() && conversation.unfinished_post(post_id).is_some())
                || self.notices.is_open(id, author, post_id)
        })
    }

    /// Counts a notice, and stores it if it fits. A locked conversation is read whatever the quotas say, so this check
    /// is all that limits notices.
    fn store_notice(&mut self, post: &PostIntent, builder: &mut StepBuilder<'_>) -> Result<(), Ignored> {
        if !self.has_room_for_notice(post, builder.now_ms) {
            return Err(Ignored::NoticeDropped);
        }
        self.notices.add_received(post, builder);
        Ok(())
    }

    pub(crate) fn has_room_for_notice(&self, post: &PostIntent, now_ms: u64) -> bool {
        self.notices.count(&post.conversation_id, post.author_agent_id) < UNFINISHED_SENDS_MAX
            && self
                .contacts
                .has_room_for_notice(post, &self.notices, &self.topics, now_ms)
    }

    /// Gives the local post that was just bound its notice, and lets it wait if the order rule says so.
    pub(super) fn notice_own_post(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let newest = self
            .conversations
            .get(id)
            .and_then(|conversation| conversation.unfinished_posts().last());
        if let Some(post) = newest.filter(|_| self.shared.local().router == RouterKind::Backend) {
            self.notices.add_own(post, builder);
            self.update_dependency(id, builder);
        }
    }

    /// Tells a conversation which of its posts must wait. That can release one, which is then proposed.
    pub(super) fn update_dependency(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if let Some(conversation) = self.conversations.get_mut(id) {
            conversation.set_dependency(self.notices.dependency(conversation), &mut self.shared, builder);
        }
    }

    /// Passes on what the protocol did in this step. So a notice is deleted in the commit that certifies its post.
    pub(crate) fn follow_facts(&mut self, builder: &mut StepBuilder<'_>) {
        while let Some((id, fact)) = self.shared.take_fact() {
            let Some(conversation) = self.conversations.get(&id) else {
                continue;
            };
            let mut verdict = Verdict::Agrees;
            match fact {
                Fact::Locked => {
                    if let Some(post) = conversation.locked_intent() {
                        verdict = self.notices.on_locked(post, builder);
                    }
                }
                Fact::Certified(author, post_id) => {
                    verdict = self.notices.on_certified(conversation, author, post_id, builder);
                    self.update_dependency(&id, builder);
                }
                Fact::Made => self.nudges.on_new_message(id, self.shared.outbox()),
                Fact::Lost => self.notices.on_lost(id, self.shared.outbox(), builder),
            }
            if verdict == Verdict::Differs {
                builder.ignore(Ignored::FalseNotice);
            }
        }
    }

    /// Notes that an envelope has woken the programs among the members.
    pub(super) fn on_woken(&mut self, id: ConversationId, delivered: &Delivered, builder: &StepBuilder<'_>) {
        if self.conversations.contains_key(&id) {
            self.nudges.on_woken(id, delivered.stored_ms, builder.now_ms);
        }
    }

    /// Handles the host's wish to wake the programs that its unfinished conversations wait for.
    pub(crate) fn nudge(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self.conversations.keys().copied().collect::<Vec<_>>() {
            self.nudge_one(&id, builder);
        }
    }

    /// Wakes the programs in a conversation, if it waits for a member.
    pub(crate) fn nudge_one(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        if self.topics.get(id).is_some_and(|watched| self.may_nudge(watched))
            && let (Some(watched), Some(conversation)) =
                (self.topics.get_mut(id), self.conversations.get_mut(id))
            && conversation.stall(&self.shared).is_some()
        {
            self.announcer.nudge(watched);
            conversation.on_nudge(&mut self.shared, builder);
        }
    }

    /// No nudge wakes a device, and strangers get none.
    pub(crate) fn may_nudge(&self, watched: &Watched) -> bool {
        let may_be_program =
            |card: &AgentCard| card.agent_id() != self.shared.local_id() && card.user().is_none();
        watched.membership().cards().iter().any(may_be_program)
            && watched.is_read()
            && !watched.is_strangers()
    }
}
