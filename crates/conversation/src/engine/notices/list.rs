//! One conversation's open post notices, in the order in which this store first saw them. Start at
//! `PostNoticeList::post_dependency`.

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::notice::{OpenPostNotice, PostNoticeState, notice_bytes};
use crate::engine::io::limits::QUEUED_NOTICES_MAX;
use crate::engine::io::{PostStage, StepBuilder};
use crate::engine::outbox::Outbox;
use crate::engine::protocol::{Conversation, PostDependency, SharedState};
use crate::store::transition::{ClosePostNotice, PutPostNotice};
use crate::values::{ConversationId, PostId, PostIntent, PostIntentHash};

/// A post that is announced but not yet certified. **Do not act on it**: it can still change, and may never
/// be certified.
#[derive(Clone, Copy, Debug)]
pub struct AnnouncedPost<'a> {
    /// The post, written by the local agent or by another member.
    pub intent: &'a PostIntent,
    /// The furthest stage that the post has reached, up to `Proposed`. It does not fall back when the notice
    /// must be resent or the post loses its lock.
    pub stage: PostStage,
}

/// The result of comparing a locked or certified post with its earlier post notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PostNoticeMatch {
    /// The post matches its notice, or had no notice.
    Matches,
    /// The author announced different content.
    Differs,
}

/// The local posts whose author signature or vote the Router has yet to confirm.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct UnsentEvidence {
    pub(crate) signature: Option<PostId>,
    pub(crate) vote: Option<PostId>,
}

#[derive(Debug)]
pub(super) struct PostNoticeList {
    id: ConversationId,
    notices: Vec<OpenPostNotice>,
    /// The estimated stored bytes of the received notices, by author.
    bytes: LiteMap<AgentId, u64>,
    /// What was last reported as unsent.
    pub(super) unsent_evidence: UnsentEvidence,
}

impl PostNoticeList {
    pub(super) fn new(id: ConversationId) -> Self {
        PostNoticeList {
            id,
            notices: Vec::new(),
            bytes: LiteMap::new(),
            unsent_evidence: UnsentEvidence::default(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.notices.is_empty()
    }

    pub(super) fn has(&self, author: AgentId, post_id: PostId) -> bool {
        self.index_of(author, post_id).is_some()
    }

    pub(super) fn stage(&self, author: AgentId, post_id: PostId) -> Option<PostStage> {
        Some(self.notices[self.index_of(author, post_id)?].stage)
    }

    fn index_of(&self, author: AgentId, post_id: PostId) -> Option<usize> {
        self.notices
            .iter()
            .position(|notice| notice.is_for_post(author, post_id))
    }

    pub(super) fn count_by_author(&self, author: AgentId) -> usize {
        self.notices
            .iter()
            .filter(|notice| notice.author == author)
            .count()
    }

    /// Counts the local notices that are in the outbox.
    fn queued_count(&self) -> usize {
        let is_queued = |notice: &&OpenPostNotice| matches!(notice.state, PostNoticeState::Queued(_));
        self.notices.iter().filter(is_queued).count()
    }

    pub(super) fn bytes_by_author(&self) -> impl Iterator<Item = (AgentId, u64)> {
        self.bytes.iter().map(|(author, bytes)| (*author, *bytes))
    }

    pub(super) fn posts<'a>(
        &'a self,
        conversation: &'a Conversation,
    ) -> impl Iterator<Item = AnnouncedPost<'a>> {
        self.notices.iter().filter_map(|notice| {
            let own = || conversation.unfinished_post(notice.post_id);
            Some(AnnouncedPost {
                intent: notice.received_post().or_else(own)?,
                stage: notice.stage,
            })
        })
    }

    /// Applies the ordering rule: returns the first local post that was written after another member's still
    /// uncertified post was seen, and so must wait for it. Otherwise a "yes" could be certified before the
    /// question that it answers.
    ///
    /// A post only waits for posts that existed before it, so the rule cannot deadlock.
    pub(super) fn post_dependency(&self) -> Option<PostDependency> {
        let mut notices = self.notices.iter();
        let earlier = notices.find(|notice| notice.delays_later_posts())?;
        let own = notices.find(|notice| notice.received_post().is_none())?;
        Some(PostDependency {
            post_id: own.post_id,
            behind: earlier.author,
        })
    }

    /// Appends a notice that is already in the store.
    pub(super) fn push(&mut self, notice: OpenPostNotice) {
        self.insert(self.notices.len(), notice);
    }

    /// Builds a notice by calling `make` with the next sequence number and `post`, then stores and appends
    /// it.
    pub(super) fn add(
        &mut self,
        make: fn(u64, &PostIntent) -> OpenPostNotice,
        post: &PostIntent,
        builder: &mut StepBuilder<'_>,
    ) {
        let notice = make(self.notices.last().map_or(0, |last| last.sequence + 1), post);
        store_notice(self.id, &notice, builder);
        self.push(notice);
    }

    fn insert(&mut self, index: usize, notice: OpenPostNotice) {
        if let Some(post) = notice.received_post() {
            *self.bytes.entry(notice.author).or_default() += notice_bytes(post);
        }
        self.notices.insert(index, notice);
    }

    fn remove(&mut self, index: usize) -> OpenPostNotice {
        let notice = self.notices.remove(index);
        if let Some(post) = notice.received_post() {
            *self.bytes.entry(notice.author).or_default() -= notice_bytes(post);
        }
        notice
    }

    /// Marks the locked post as proposed, and replaces the content of its received notice if the two differ.
    pub(super) fn reconcile_with_locked_post(
        &mut self,
        locked: &PostIntent,
        builder: &mut StepBuilder<'_>,
    ) -> PostNoticeMatch {
        let Some(index) = self.index_of(locked.author_agent_id, locked.post_id) else {
            return PostNoticeMatch::Matches;
        };
        let notice = &mut self.notices[index];
        notice.stage = PostStage::Proposed;
        if notice.received_post().is_none_or(|post| post == locked) {
            return PostNoticeMatch::Matches;
        }
        let mut corrected = OpenPostNotice::new_received(self.remove(index).sequence, locked);
        corrected.stage = PostStage::Proposed;
        store_notice(self.id, &corrected, builder);
        self.insert(index, corrected);
        PostNoticeMatch::Differs
    }

    /// Deletes the notice of a post that was certified with this `hash`, and returns whether the post matched
    /// it.
    ///
    /// If the post was not its author's oldest open notice, the author's remaining notices no longer hold
    /// back local posts. Otherwise a dishonest member could announce a post that it never proposes, and keep
    /// posting while the other members are blocked.
    pub(super) fn close(
        &mut self,
        author: AgentId,
        post_id: PostId,
        hash: Option<PostIntentHash>,
        builder: &mut StepBuilder<'_>,
    ) -> PostNoticeMatch {
        let first = self.notices.iter().position(|notice| notice.author == author);
        let index = self.index_of(author, post_id);
        let closed = index.map(|index| self.remove(index));
        if index != first {
            self.mark_passed_over(author, builder);
        }
        let Some(closed) = closed else {
            return PostNoticeMatch::Matches;
        };
        builder.commit(ClosePostNotice {
            conversation_id: self.id,
            notice_sequence: closed.sequence,
        });
        match closed.received_post() {
            Some(post) if Some(post.hash()) != hash => PostNoticeMatch::Differs,
            _ => PostNoticeMatch::Matches,
        }
    }

    fn mark_passed_over(&mut self, author: AgentId, builder: &mut StepBuilder<'_>) {
        for notice in self.notices.iter_mut().filter(|notice| notice.author == author) {
            if let PostNoticeState::Received { is_passed_over, .. } = &mut notice.state
                && !std::mem::replace(is_passed_over, true)
            {
                store_notice(self.id, notice, builder);
            }
        }
    }

    /// Schedules every local notice that has left the outbox to be sent again.
    pub(super) fn schedule_resend(&mut self, outbox: &Outbox, builder: &mut StepBuilder<'_>) {
        for notice in &mut self.notices {
            let has_left = match notice.state {
                PostNoticeState::Queued(number) => !outbox.is_pending(&self.id, number),
                PostNoticeState::Sent => true,
                PostNoticeState::Due | PostNoticeState::Received { .. } => false,
            };
            if has_left {
                notice.state = PostNoticeState::Due;
                store_notice(self.id, notice, builder);
            }
        }
    }

    /// Adds unsent local notices to the outbox, oldest first. Returns whether any are still waiting because
    /// of `QUEUED_NOTICES_MAX`.
    pub(super) fn enqueue_unsent(
        &mut self,
        conversation: &Conversation,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        let room = QUEUED_NOTICES_MAX.saturating_sub(self.queued_count());
        let mut due = self.notices.iter_mut().filter(|notice| notice.is_due());
        for notice in due.by_ref().take(room) {
            notice.state = PostNoticeState::Queued(shared.outbox().next_sequence());
            conversation.announce_post(notice.post_id, shared, builder);
            store_notice(self.id, notice, builder);
        }
        due.next().is_some()
    }

    /// Marks the queued notices that have left the outbox as sent, and returns the posts that thereby reach
    /// [`PostStage::Sent`].
    pub(super) fn on_receipt(&mut self, outbox: &Outbox) -> Vec<PostId> {
        let mut sent = Vec::new();
        for notice in &mut self.notices {
            if matches!(notice.state, PostNoticeState::Queued(number) if !outbox.is_pending(&self.id, number))
            {
                notice.state = PostNoticeState::Sent;
                if notice.stage == PostStage::Recorded {
                    notice.stage = PostStage::Sent;
                    sent.push(notice.post_id);
                }
            }
        }
        sent
    }
}

fn store_notice(id: ConversationId, notice: &OpenPostNotice, builder: &mut StepBuilder<'_>) {
    builder.commit(PutPostNotice {
        notice: notice.to_row(id),
    });
}
