//! Previews the newest posts for a member that is far behind, before it has read up to them (decision 0032).
//! Start at `rebuild_preview`.
//!
//! A preview is for display only. It stores nothing and does not advance the cursor, so each post still goes
//! through the normal receive path later.

use super::record_look_ahead::decrypt_messages;
use crate::binding::{HintedMessage, MessageKindHint};
use crate::engine::Engine;
use crate::engine::io::limits::{LOOK_AHEAD_BYTES_MAX, LOOK_AHEAD_ENVELOPES_MAX, PREVIEW_OPENED_MAX};
use crate::engine::io::{DeliveredEnvelope, Feed, StepBuilder};
use crate::values::{ConversationId, DirectPacket, Plaintext, PostIntent};
use crate::verification::verify_intent;

impl Engine {
    /// Returns whether the engine would build a preview from a feed's newest envelopes, if given them in
    /// [`Input::Newest`](crate::engine::Input::Newest).
    ///
    /// Strangers' conversations get no preview, because their envelopes are rate-limited. Neither does a lazy
    /// engine, which has no UI to show it in.
    pub fn may_preview(&self, feed: Feed) -> bool {
        let Feed::Conversation(id) = feed else {
            return false;
        };
        !self.is_lazy() && self.conversations.contains_key(&id) && !self.is_stranger_feed(feed)
    }

    /// Replaces a conversation's preview with the newest unknown posts in `envelopes`.
    pub(crate) fn rebuild_preview(&mut self, envelopes: &[DeliveredEnvelope], builder: &mut StepBuilder<'_>) {
        let Some(last) = envelopes.last() else { return };
        let feed @ Feed::Conversation(id) = last.feed else {
            return;
        };
        if !self.may_preview(feed)
            || self.reader_id(feed) != Some(last.reader_id)
            || self.shared.router_instance() != Some(last.router_instance_id)
        {
            return;
        }
        let mut posts: Vec<(u64, PostIntent)> = Vec::new();
        for (position, message) in self.preview_candidates(id, envelopes) {
            self.opened += 1;
            if let Some(post) = self.open_preview_post(&id, &message, builder.now_ms)
                && !posts.iter().any(|(_, newer)| is_same_post(newer, &post))
            {
                posts.insert(0, (position, post));
            }
        }
        self.feeds.set_preview(id, posts, builder);
    }

    /// Returns the unread messages to open for a preview, newest first, each with its envelope's position.
    ///
    /// Post notices are listed first, then proposals. Proposals matter when an author has queued many posts,
    /// because the notices for those posts were all published together and are by now far from the end of the
    /// topic.
    ///
    /// Proposals are omitted if every member must sign. In that case no queued post can have been certified
    /// while this member was away, and a proposal without a notice would let its author display a post that
    /// other members' replies are not ordered after.
    fn preview_candidates(
        &self,
        id: ConversationId,
        envelopes: &[DeliveredEnvelope],
    ) -> Vec<(u64, HintedMessage)> {
        let (Some(keys), Some(conversation)) = (self.topic_keys(&id), self.conversations.get(&id)) else {
            return Vec::new();
        };
        let needs_everybody = conversation.membership().is_quorum_unanimous();
        let mut notices = Vec::new();
        let mut proposals = Vec::new();
        let mut bytes = 0;
        for envelope in envelopes.iter().rev().take(LOOK_AHEAD_ENVELOPES_MAX) {
            if notices.len() >= PREVIEW_OPENED_MAX
                || bytes >= LOOK_AHEAD_BYTES_MAX
                || self.has_read_position(id, envelope.position)
            {
                break;
            }
            bytes += envelope.data.len();
            for message in decrypt_messages(envelope, keys).into_iter().rev() {
                match message.hint() {
                    MessageKindHint::Notice(author, post_id) if !self.is_post_known(&id, author, post_id) => {
                        notices.push((envelope.position, message));
                    }
                    MessageKindHint::Proposal(_) if !needs_everybody => {
                        proposals.push((envelope.position, message))
                    }
                    _ => {}
                }
            }
        }
        notices.append(&mut proposals);
        notices.truncate(PREVIEW_OPENED_MAX);
        notices
    }

    /// Opens a post notice or a proposal, and returns its post if a notice for that post would be accepted.
    /// An invalid message is left to the normal receive path, which reports it and charges for it.
    fn open_preview_post(
        &self,
        id: &ConversationId,
        message: &HintedMessage,
        now_ms: u64,
    ) -> Option<PostIntent> {
        let membership = self.conversations.get(id)?.membership();
        let local = self.shared.local();
        let outer = message.open(membership, &local.card, &local.key, &local.live);
        let outer = outer.ok()?;
        let post: &PostIntent = match &outer.plaintext {
            Plaintext::Notice(post) => post,
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => proposal.action.post_intent(),
            _ => return None,
        };
        let author = post.author_agent_id;
        let is_shown = author == outer.sender
            && author != self.shared.local_id()
            && verify_intent(post, membership).is_ok()
            && !self.is_post_known(id, author, post.post_id)
            && self.has_room_for_notice(post, now_ms);
        is_shown.then(|| post.clone())
    }

    /// Removes from a feed's preview the posts that the normal receive path has since stored or read past.
    pub(crate) fn trim_preview(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        let Feed::Conversation(id) = feed else { return };
        let is_ahead = |(position, post): &&(u64, PostIntent)| {
            !self.has_read_position(id, *position)
                && !self.is_post_known(&id, post.author_agent_id, post.post_id)
        };
        let posts = self.feeds.preview_posts(id);
        if !posts.iter().all(|post| is_ahead(&post)) {
            let ahead = posts.iter().filter(is_ahead).cloned().collect();
            self.feeds.set_preview(id, ahead, builder);
        }
    }

    fn has_read_position(&self, id: ConversationId, position: u64) -> bool {
        let cursor = |instance| {
            self.feeds
                .cursors()
                .read_position(Feed::Conversation(id), instance)
        };
        let read_up_to = self.shared.router_instance().and_then(cursor);
        read_up_to.is_some_and(|read| position <= read)
    }
}

fn is_same_post(one: &PostIntent, other: &PostIntent) -> bool {
    one.author_agent_id == other.author_agent_id && one.post_id == other.post_id
}
