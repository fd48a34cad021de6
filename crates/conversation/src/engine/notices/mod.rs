//! Tracks the open post notices: the posts, by any member, that have been announced but not yet certified
//! (decision 0060). Start at `PostNoticeTracker`.
//!
//! Reading a post requires only its author's signature, so every post is first sent as a *notice*. A notice
//! is never a delivery, history or evidence, and it never determines what is locked or signed. The protocol
//! learns only one thing from this part: which local post must wait for another member's earlier post.
//!
//! | file | purpose |
//! | - | - |
//! | `list` | one conversation's notices in order, and the ordering rule |
//! | `notice` | one notice and its row |

mod list;
mod notice;

use conclave_crypto::AgentId;
use litemap::LiteMap;

use self::list::PostNoticeList;
use self::notice::OpenPostNotice;
use crate::engine::io::{CorruptRowError, PostStage, StepBuilder};
use crate::engine::outbox::Outbox;
use crate::engine::protocol::stored::corrupt_row_error;
use crate::engine::protocol::{Conversation, Conversations, PostDependency, SharedState};
use crate::store::rows::NoticeRow;
use crate::values::{ConversationId, PostId, PostIntent};

pub use self::list::AnnouncedPost;
pub(crate) use self::list::{PostNoticeMatch, UnsentEvidence};
pub(crate) use self::notice::notice_bytes;

/// The open post notices (posts that are announced but not yet certified) of all conversations.
#[derive(Debug, Default)]
pub(crate) struct PostNoticeTracker {
    /// The open notices of each conversation. Empty lists are removed.
    lists: LiteMap<ConversationId, PostNoticeList>,
    /// The conversations that may have local post notices waiting to be added to the outbox.
    due: Vec<ConversationId>,
}

impl PostNoticeTracker {
    /// Verifies and loads the stored post notices. `rows` must be in key order.
    pub(crate) fn load(
        rows: Vec<NoticeRow>,
        conversations: &Conversations,
        shared: &SharedState,
    ) -> Result<Self, CorruptRowError> {
        let mut notices = PostNoticeTracker::default();
        for row in rows {
            let id = row.conversation_id;
            let conversation = conversations
                .get(&id)
                .ok_or_else(|| corrupt_row_error(&row, "the conversation is not stored"))?;
            if notices.is_open(&id, row.author_agent_id, row.post_id) {
                return Err(corrupt_row_error(&row, "duplicate notice for the post"));
            }
            let notice = OpenPostNotice::load(&row, conversation, shared)?;
            if notice.is_due() {
                notices.mark_unsent(id);
            }
            notices.list_mut(id).push(notice);
        }
        Ok(notices)
    }

    /// Adds the notices of a conversation that was just loaded.
    pub(crate) fn append(&mut self, loaded: PostNoticeTracker) {
        self.due.extend(loaded.due);
        for (id, list) in loaded.lists {
            self.lists.insert(id, list);
        }
    }

    /// Drops the in-memory notices of a conversation that is being unloaded.
    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.lists.remove(id);
        self.due.retain(|due| due != id);
    }

    /// Returns whether a post has an open notice, meaning that it is announced but not yet certified.
    pub(crate) fn is_open(&self, id: &ConversationId, author: AgentId, post_id: PostId) -> bool {
        self.lists.get(id).is_some_and(|list| list.has(author, post_id))
    }

    /// Returns the [stage](AnnouncedPost::stage) of a post that has an open notice.
    pub(crate) fn stage(&self, post: &PostIntent) -> Option<PostStage> {
        let list = self.lists.get(&post.conversation_id)?;
        list.stage(post.author_agent_id, post.post_id)
    }

    /// Returns the conversations that have open notices.
    pub(crate) fn conversation_ids(&self) -> Vec<ConversationId> {
        self.lists.keys().copied().collect()
    }

    /// Counts an author's open notices in one conversation.
    pub(crate) fn count_by_author(&self, id: &ConversationId, author: AgentId) -> usize {
        self.lists.get(id).map_or(0, |list| list.count_by_author(author))
    }

    /// Returns the estimated stored bytes of open post notices for each conversation and remote author.
    pub(crate) fn bytes_by_author(&self) -> impl Iterator<Item = (&ConversationId, AgentId, u64)> {
        let lists = self.lists.iter();
        lists.flat_map(|(id, list)| {
            list.bytes_by_author()
                .map(move |(author, bytes)| (id, author, bytes))
        })
    }

    /// Returns a conversation's announced but uncertified posts, in the order in which this store first saw
    /// them.
    pub(crate) fn posts<'a>(
        &'a self,
        conversation: &'a Conversation,
    ) -> impl Iterator<Item = AnnouncedPost<'a>> {
        let list = self.lists.get(conversation.membership().conversation_id());
        list.into_iter().flat_map(|list| list.posts(conversation))
    }

    /// Returns the first local post that must wait for another member's earlier announced post, if any.
    ///
    /// This only applies to conversations whose quorum includes every member. A larger group can continue
    /// without an absent author, whose notice would otherwise block it.
    pub(crate) fn post_dependency(&self, conversation: &Conversation) -> Option<PostDependency> {
        let membership = conversation.membership();
        let needs_everybody = membership.is_quorum_unanimous();
        let list = self.lists.get(membership.conversation_id());
        list.filter(|_| needs_everybody)?.post_dependency()
    }

    /// Stores the notice of a new local post. [`enqueue_unsent`](Self::enqueue_unsent) sends it.
    pub(crate) fn add_own(&mut self, post: &PostIntent, builder: &mut StepBuilder<'_>) {
        self.list_mut(post.conversation_id)
            .add(OpenPostNotice::new_own, post, builder);
        self.mark_unsent(post.conversation_id);
    }

    /// Stores another member's verified notice.
    pub(crate) fn add_received(&mut self, post: &PostIntent, builder: &mut StepBuilder<'_>) {
        self.list_mut(post.conversation_id)
            .add(OpenPostNotice::new_received, post, builder);
    }

    /// Compares a newly locked post with its notice, and replaces the notice if the content differs.
    pub(crate) fn on_locked(&mut self, post: &PostIntent, builder: &mut StepBuilder<'_>) -> PostNoticeMatch {
        let list = self.lists.get_mut(&post.conversation_id);
        list.map_or(PostNoticeMatch::Matches, |list| {
            list.reconcile_with_locked_post(post, builder)
        })
    }

    /// Deletes the notice of a newly certified post. Call this in the step that certifies it.
    pub(crate) fn on_certified(
        &mut self,
        conversation: &Conversation,
        author: AgentId,
        post_id: PostId,
        builder: &mut StepBuilder<'_>,
    ) -> PostNoticeMatch {
        let id = conversation.membership().conversation_id();
        let Some(list) = self.lists.get_mut(id) else {
            return PostNoticeMatch::Matches;
        };
        let verdict = list.close(author, post_id, conversation.post_hash(author, post_id), builder);
        if list.is_empty() {
            self.lists.remove(id);
        }
        verdict
    }

    /// Schedules a conversation's local post notices to be resent, because the members may never receive the
    /// earlier copies.
    pub(crate) fn on_messages_lost(
        &mut self,
        id: ConversationId,
        outbox: &Outbox,
        builder: &mut StepBuilder<'_>,
    ) {
        if let Some(list) = self.lists.get_mut(&id) {
            list.schedule_resend(outbox, builder);
            self.mark_unsent(id);
        }
    }

    /// Returns the local posts that reach [`PostStage::Sent`] because the Router has stored their notices.
    pub(crate) fn on_receipt(&mut self, id: &ConversationId, outbox: &Outbox) -> Vec<PostId> {
        let list = self.lists.get_mut(id);
        list.map_or(Vec::new(), |list| list.on_receipt(outbox))
    }

    /// Records which of a conversation's local posts have unsent evidence, and returns the previous value.
    pub(crate) fn replace_unsent(&mut self, id: &ConversationId, unsent: UnsentEvidence) -> UnsentEvidence {
        let list = self.lists.get_mut(id);
        list.map_or(unsent, |list| {
            std::mem::replace(&mut list.unsent_evidence, unsent)
        })
    }

    /// Adds the unsent local post notices to the outbox, after the proposals made in the current batch.
    pub(crate) fn enqueue_unsent(
        &mut self,
        conversations: &Conversations,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let lists = &mut self.lists;
        self.due.retain(|id| {
            let (Some(list), Some(conversation)) = (lists.get_mut(id), conversations.get(id)) else {
                return false;
            };
            !conversation.can_announce() || list.enqueue_unsent(conversation, shared, builder)
        });
    }

    /// Returns whether the conversation may have a local post notice waiting to be added to the outbox.
    pub(crate) fn may_have_unsent(&self, id: &ConversationId) -> bool {
        self.due.contains(id)
    }

    fn mark_unsent(&mut self, id: ConversationId) {
        if !self.may_have_unsent(&id) {
            self.due.push(id);
        }
    }

    fn list_mut(&mut self, id: ConversationId) -> &mut PostNoticeList {
        self.lists.entry(id).or_insert_with(|| PostNoticeList::new(id))
    }
}
