//! Lets a member that is behind apply certified records from envelopes that it has not read yet (decision
//! 0032). Start at `apply_record_from_unread`.
//!
//! The look-ahead never advances a cursor. Every envelope is still handled in Router order, but messages
//! about records that were applied early are then dropped based on their hints.

use crate::binding::{HintedMessage, MessageKindHint, TopicContent, TopicKeys};
use crate::engine::Engine;
use crate::engine::feeds::RecordScanner;
use crate::engine::io::limits::{LOOK_AHEAD_BYTES_MAX, LOOK_AHEAD_ENVELOPES_MAX, LOOK_AHEAD_OPENED_MAX};
use crate::engine::io::{DeliveredEnvelope, Feed, StepBuilder, UnreadEnvelopes};
use crate::engine::protocol::{Conversation, SharedState};

impl Engine {
    /// Applies at most one certified record from the unread envelopes that follow `delivered`. Call it before
    /// handling `delivered`.
    ///
    /// Does nothing in strangers' conversations, because their envelopes are rate-limited and their posts are
    /// counted one at a time. It also does nothing in a lazy engine, whose app may judge a post by its
    /// arrival time, which a record applied early does not have.
    pub(crate) fn apply_record_from_unread(
        &mut self,
        delivered: &DeliveredEnvelope,
        unread: &dyn UnreadEnvelopes,
        builder: &mut StepBuilder<'_>,
    ) {
        let feed @ Feed::Conversation(id) = delivered.feed else {
            return;
        };
        if self.is_lazy()
            || self.reader_id(feed) != Some(delivered.reader_id)
            || self.shared.router_instance() != Some(delivered.router_instance_id)
        {
            return;
        }
        let watched = self.topics.get(&id).filter(|watched| !watched.is_from_stranger());
        let (Some(keys), Some(conversation), Some(scanner)) = (
            watched.and_then(|watched| watched.keys()),
            self.conversations.get_mut(&id),
            self.feeds.scanner_mut(feed),
        ) else {
            return;
        };
        scanner.advance_to(delivered.position, &|hint| conversation.is_redundant(hint));
        if !conversation.may_apply_without_voting() {
            return;
        }
        let next = |position| unread.peek_after(delivered.reader_id, position);
        self.opened += scan_for_records(scanner, &next, keys, conversation, &mut self.shared) as u64;
        if let Some((record, successor)) = scanner.next_two_records()
            && conversation.apply_without_voting(record, successor, &mut self.shared, builder)
        {
            builder.step.is_behind = true;
            // The record may have exhausted a quota, in which case the delivered envelope must wait.
            self.update_read_statuses(builder);
        }
    }
}

/// Scans the envelopes returned by `next` until the scanner holds two records or a per-step limit is reached.
/// Returns the number of messages opened. An invalid message is left to the normal receive path, which
/// reports it and charges for it.
fn scan_for_records(
    scanner: &mut RecordScanner,
    next: &dyn Fn(u64) -> Option<DeliveredEnvelope>,
    keys: &TopicKeys,
    conversation: &Conversation,
    shared: &mut SharedState,
) -> usize {
    let mut envelopes = 0;
    let mut bytes = 0;
    let mut opened = 0;
    while envelopes < LOOK_AHEAD_ENVELOPES_MAX
        && bytes < LOOK_AHEAD_BYTES_MAX
        && opened < LOOK_AHEAD_OPENED_MAX
        && let Some(envelope) = scanner.scan_position().and_then(next)
    {
        envelopes += 1;
        bytes += envelope.data.len();
        let is_new_head = |hint| matches!(hint, MessageKindHint::Head(_)) && !conversation.is_redundant(hint);
        let mut messages = decrypt_messages(&envelope, keys).into_iter();
        let head = messages.find(|message| is_new_head(message.hint()));
        scanner.on_envelope_scanned(envelope.position, head, &mut |head| {
            opened += 1;
            conversation.open_certified_record(head, shared)
        });
    }
    opened
}

pub(super) fn decrypt_messages(envelope: &DeliveredEnvelope, keys: &TopicKeys) -> Vec<HintedMessage> {
    match keys
        .open(&envelope.data)
        .and_then(|content| TopicContent::parse(&content))
    {
        Ok(TopicContent::Messages(messages)) => messages,
        _ => Vec::new(),
    }
}
