//! Lets a member that is behind apply certified records from envelopes that it has not read yet (decision
//! 0032). Start at `look_ahead`.
//!
//! The look-ahead never advances a cursor. Every envelope is still handled in Router order, but messages
//! about records that were applied early are then dropped based on their hints.

use crate::binding::{Hint, HintedMessage, TopicContent, TopicKeys};
use crate::engine::Engine;
use crate::engine::feeds::Scanner;
use crate::engine::io::limits::{LOOK_AHEAD_BYTES_MAX, LOOK_AHEAD_ENVELOPES_MAX, LOOK_AHEAD_OPENED_MAX};
use crate::engine::io::{Delivered, Feed, StepBuilder, Unread};
use crate::engine::protocol::{Conversation, Shared};

impl Engine {
    /// Applies at most one certified record from the unread envelopes that follow `delivered`. Call it before
    /// handling `delivered`.
    ///
    /// Does nothing in strangers' conversations, because their envelopes are rate-limited and their posts are
    /// counted one at a time. It also does nothing in a lazy engine, whose app may judge a post by its
    /// arrival time, which a record applied early does not have.
    pub(crate) fn look_ahead(
        &mut self,
        delivered: &Delivered,
        unread: &dyn Unread,
        builder: &mut StepBuilder<'_>,
    ) {
        let feed @ Feed::Conversation(id) = delivered.feed else {
            return;
        };
        if self.is_lazy()
            || self.reading(feed) != Some(delivered.reading)
            || self.shared.instance() != Some(delivered.router_instance_id)
        {
            return;
        }
        let watched = self.topics.get(&id).filter(|watched| !watched.is_strangers());
        let (Some(keys), Some(conversation), Some(scanner)) = (
            watched.and_then(|watched| watched.keys()),
            self.conversations.get_mut(&id),
            self.feeds.scanner_mut(feed),
        ) else {
            return;
        };
        scanner.catch_up(delivered.position, &|hint| conversation.knows(hint));
        if !conversation.may_apply_early() {
            return;
        }
        let next = |position| unread.after(delivered.reading, position);
        self.opened += search(scanner, &next, keys, conversation, &mut self.shared) as u64;
        if let Some((record, successor)) = scanner.pair()
            && conversation.apply_early(record, successor, &mut self.shared, builder)
        {
            builder.step.is_behind = true;
            // The record may have exhausted a quota, in which case the delivered envelope must wait.
            self.review(builder);
        }
    }
}

/// Scans the envelopes returned by `next` until the scanner holds two records or a per-step limit is reached.
/// Returns the number of messages opened. An invalid message is left to the normal receive path, which
/// reports it and charges for it.
fn search(
    scanner: &mut Scanner,
    next: &dyn Fn(u64) -> Option<Delivered>,
    keys: &TopicKeys,
    conversation: &Conversation,
    shared: &mut Shared,
) -> usize {
    let mut envelopes = 0;
    let mut bytes = 0;
    let mut opened = 0;
    while envelopes < LOOK_AHEAD_ENVELOPES_MAX
        && bytes < LOOK_AHEAD_BYTES_MAX
        && opened < LOOK_AHEAD_OPENED_MAX
        && let Some(envelope) = scanner.searches_after().and_then(next)
    {
        envelopes += 1;
        bytes += envelope.data.len();
        let is_new_head = |hint| matches!(hint, Hint::Head(_)) && !conversation.knows(hint);
        let mut messages = messages_in(&envelope, keys).into_iter();
        let head = messages.find(|message| is_new_head(message.hint()));
        scanner.on_searched(envelope.position, head, &mut |head| {
            opened += 1;
            conversation.open_certified(head, shared)
        });
    }
    opened
}

pub(super) fn messages_in(envelope: &Delivered, keys: &TopicKeys) -> Vec<HintedMessage> {
    match keys
        .open(&envelope.data)
        .and_then(|content| TopicContent::parse(&content))
    {
        Ok(TopicContent::Messages(messages)) => messages,
        _ => Vec::new(),
    }
}
