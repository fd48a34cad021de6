//! Tells the shell which feeds to read, and decides when a delivered envelope is handled. Start at
//! `FeedManager`.
//!
//! A *feed* is a topic that the engine reads: either the agent's invitations or one conversation. This module
//! never inspects the contents of envelopes, and relies on the engine to say which feeds belong to strangers.

mod cursors;
mod download_budgets;
mod rate_limited_backlog;
mod rate_limiter;
mod record_scanner;

use std::collections::VecDeque;

use conclave_crypto::{AgentId, MessageId, RouterInstanceId};
use litemap::LiteMap;

use self::cursors::FeedCursors;
use self::download_budgets::DownloadBudgets;
use self::rate_limited_backlog::{DequeuedEnvelope, RateLimitedBacklog};
use self::rate_limiter::StrangerRateLimiter;
use crate::binding::{FRAME_BYTES_MAX, INVITATION_BYTES_MAX};
use crate::engine::io::limits::{REMEMBERED_OPENED_MAX, STOPPED_READER_BYTES};
use crate::engine::io::{DeliveredEnvelope, Effect, Feed, StepBuilder, TimerId, fetch_and_increment};
use crate::store::rows::{StoredLeakyBucket, TransportCursorRow};
use crate::values::{ConversationId, PostIntent};

pub(crate) use self::download_budgets::DownloadPayer;
pub(crate) use self::record_scanner::RecordScanner;

/// The state of a feed that the shell is currently reading.
#[derive(Debug)]
struct FeedReader {
    /// The reader's id, which the shell passes back with each envelope.
    reader_id: u64,
    /// The download budget that the feed is charged to, or `None` if its downloads are not limited.
    payer: Option<DownloadPayer>,
    scanner: RecordScanner,
    /// The preview: posts shown before the reader has reached them, oldest first, each with its envelope's
    /// position.
    preview: Vec<(u64, PostIntent)>,
}

/// An envelope or message that a reader has already opened, remembered so that duplicates can be dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DedupKey {
    /// An envelope with this nonce.
    Envelope([u8; 12]),
    /// A message with a valid signature and a correct hint. It is tracked separately because any member can
    /// republish it in another envelope.
    Message(AgentId, MessageId),
}

/// The readers and cursors of all feeds, and the rate limits on other agents.
#[derive(Debug)]
pub(crate) struct FeedManager {
    cursors: FeedCursors,
    readers: LiteMap<Feed, FeedReader>,
    next_reader_id: u64,
    /// The most recently opened envelopes and messages, each with its reader's id, oldest first.
    opened: VecDeque<(u64, DedupKey)>,
    rate_limiter: StrangerRateLimiter,
    backlog: RateLimitedBacklog,
    downloads: DownloadBudgets,
}

impl FeedManager {
    /// Creates the feed state from the stored cursors, without starting any reader.
    pub(crate) fn new(cursors: Vec<TransportCursorRow>) -> Self {
        FeedManager {
            cursors: FeedCursors::new(cursors),
            readers: LiteMap::new(),
            next_reader_id: 0,
            opened: VecDeque::new(),
            rate_limiter: StrangerRateLimiter::default(),
            backlog: RateLimitedBacklog::default(),
            downloads: DownloadBudgets::default(),
        }
    }

    pub(crate) fn cursors(&self) -> &FeedCursors {
        &self.cursors
    }

    pub(crate) fn cursors_mut(&mut self) -> &mut FeedCursors {
        &mut self.cursors
    }

    /// Returns the strangers' rate limiter, which is also charged for what the engine sends in their
    /// conversations.
    pub(crate) fn rate_limiter_mut(&mut self) -> &mut StrangerRateLimiter {
        &mut self.rate_limiter
    }

    /// Appends to `buckets` the levels of the leaky buckets that limit downloads and that limit publishing in
    /// strangers' conversations.
    pub(crate) fn export_buckets(&mut self, buckets: &mut Vec<StoredLeakyBucket>, now_ms: u64) {
        self.downloads.export_buckets(buckets, now_ms);
        self.rate_limiter.export_buckets(buckets, now_ms);
    }

    /// Restores a bucket level saved by `export_buckets` and measured at `counted_ms`. Ignores buckets of
    /// other budgets.
    pub(crate) fn restore_bucket(&mut self, bucket: &StoredLeakyBucket, counted_ms: u64) {
        self.downloads.restore(bucket, counted_ms);
        self.rate_limiter.restore(bucket, counted_ms);
    }

    /// Returns the id of a feed's reader, or `None` if the feed is not being read.
    pub(crate) fn reader_id(&self, feed: Feed) -> Option<u64> {
        Some(self.readers.get(&feed)?.reader_id)
    }

    /// Returns the scanner that searches a feed's unread envelopes for certified records. It exists only
    /// while the feed is being read.
    pub(crate) fn scanner_mut(&mut self, feed: Feed) -> Option<&mut RecordScanner> {
        Some(&mut self.readers.get_mut(&feed)?.scanner)
    }

    /// Returns a conversation's preview: the posts shown before its reader has reached them. The preview is
    /// discarded with the reader.
    pub(crate) fn preview_posts(&self, id: ConversationId) -> &[(u64, PostIntent)] {
        let reader = self.readers.get(&Feed::Conversation(id));
        reader.map_or(&[], |reader| &reader.preview)
    }

    /// Replaces the preview of a conversation that is being read, and emits `Effect::Preview` if it has
    /// changed.
    pub(crate) fn set_preview(
        &mut self,
        conversation_id: ConversationId,
        preview: Vec<(u64, PostIntent)>,
        builder: &mut StepBuilder<'_>,
    ) {
        let reader = self.readers.get_mut(&Feed::Conversation(conversation_id));
        if let Some(reader) = reader.filter(|reader| reader.preview != preview) {
            builder.emit(Effect::Preview {
                conversation_id,
                posts: preview.iter().map(|(_, post)| post.clone()).collect(),
            });
            reader.preview = preview;
        }
    }

    /// Tells the shell to read a feed from its cursor, unless the feed's `payer` is paused for exceeding its
    /// download budget. A feed that is already being read keeps its reader.
    pub(crate) fn start(
        &mut self,
        feed: Feed,
        topic: Vec<u8>,
        payer: Option<DownloadPayer>,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        if payer.is_some_and(|payer| self.pause_if_over_budget(feed, payer, builder)) {
            return;
        }
        let reader_id = self
            .reader_id(feed)
            .unwrap_or_else(|| fetch_and_increment(&mut self.next_reader_id));
        let reader = self.readers.entry(feed).or_insert_with(|| FeedReader {
            reader_id,
            payer,
            scanner: RecordScanner::default(),
            preview: Vec::new(),
        });
        reader.payer = payer;
        builder.emit(Effect::Watch {
            feed,
            topic,
            after: self.cursors.read_position(feed, instance),
            reader_id,
        });
    }

    fn close(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if let Feed::Conversation(id) = feed {
            self.set_preview(id, Vec::new(), builder);
        }
        if self.readers.remove(&feed).is_some() {
            builder.emit(Effect::Unwatch { feed });
        }
    }

    /// Closes a feed that still has envelopes to deliver, and charges its payer for the page that is already
    /// in flight.
    fn close_and_charge(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if let Some(payer) = self.readers.get(&feed).and_then(|reader| reader.payer) {
            self.downloads.charge(payer, STOPPED_READER_BYTES, builder.now_ms);
        }
        self.close(feed, builder);
    }

    /// Charges downloaded bytes to an open feed's payer, and closes the feed if the payer is over its budget.
    pub(crate) fn charge_download(&mut self, feed: Feed, bytes: u64, builder: &mut StepBuilder<'_>) {
        if let Some(payer) = self.readers.get(&feed).and_then(|reader| reader.payer) {
            self.downloads.charge(payer, bytes, builder.now_ms);
            self.pause_if_over_budget(feed, payer, builder);
        }
    }

    /// Closes a feed if its payer must wait for its download budget to recover. Returns whether the feed was
    /// paused.
    fn pause_if_over_budget(
        &mut self,
        feed: Feed,
        payer: DownloadPayer,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        let is_admitted = match self.reader_id(feed) {
            Some(_) => self.downloads.try_admit(feed, payer, builder.now_ms),
            None => self.downloads.try_admit_new(feed, payer, builder.now_ms),
        };
        if is_admitted {
            return false;
        }
        self.close_and_charge(feed, builder);
        self.schedule_resume(builder);
        true
    }

    /// Handles the timer for resuming paused downloads. Returns the feeds to [`start`](Self::start) again.
    pub(crate) fn resume(&mut self, builder: &mut StepBuilder<'_>) -> Vec<Feed> {
        let mut feeds = self.downloads.take_resumable_feeds(builder.now_ms);
        // A feed in the backlog is restarted when it leaves the backlog.
        feeds.retain(|feed| !self.is_in_backlog(*feed));
        self.schedule_resume(builder);
        feeds
    }

    fn schedule_resume(&mut self, builder: &mut StepBuilder<'_>) {
        if let Some(at_ms) = self.downloads.resumes_at_ms(builder.now_ms) {
            builder.set_timer(TimerId::Downloads, at_ms);
        }
    }

    /// Stops reading a feed and drops its queued envelopes. They are fetched again from the cursor when
    /// reading resumes.
    pub(crate) fn stop(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        self.backlog.remove(feed);
        self.downloads.remove(feed);
        self.close(feed, builder);
    }

    /// Stops reading all feeds. Envelopes from an old Router instance may still be in flight, but can be
    /// recognised because new readers get new ids.
    pub(crate) fn stop_all(&mut self, builder: &mut StepBuilder<'_>) {
        self.backlog = RateLimitedBacklog::default();
        while let Some((feed, _)) = self.readers.last() {
            self.close(*feed, builder);
        }
    }

    /// Stops reading a feed and discards its cursor.
    pub(crate) fn stop_and_forget_cursor(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        self.stop(feed, builder);
        self.cursors.forget(feed);
    }

    /// Stops reading a feed's current topic, because a member has sent a conversation secret that leads to a
    /// different topic. The interrupted download is charged to the feed's download budget.
    pub(crate) fn change_topic(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        self.close_and_charge(feed, builder);
        self.stop_and_forget_cursor(feed, builder);
    }

    /// Stops reading a feed and rewinds its cursor, so that the unhandled envelope `delivered` is the first
    /// to arrive when reading resumes.
    pub(crate) fn stop_and_rewind(&mut self, delivered: &DeliveredEnvelope, builder: &mut StepBuilder<'_>) {
        self.stop(delivered.feed, builder);
        self.cursors.rewind(delivered);
    }

    /// Returns whether the reader `reader_id` has recently opened this envelope or message.
    pub(crate) fn is_duplicate(&self, reader_id: u64, opened: DedupKey) -> bool {
        self.opened.contains(&(reader_id, opened))
    }

    /// Records that an envelope or message was opened successfully, so that duplicates are dropped.
    pub(crate) fn mark_seen(&mut self, reader_id: u64, opened: DedupKey) {
        if self.opened.len() >= REMEMBERED_OPENED_MAX {
            self.opened.pop_front();
        }
        self.opened.push_back((reader_id, opened));
    }

    /// Returns whether a feed is queued in the backlog of rate-limited envelopes.
    pub(crate) fn is_in_backlog(&self, feed: Feed) -> bool {
        self.backlog.contains(feed)
    }

    /// Returns the total size of the envelopes queued in the backlog.
    pub(crate) fn backlog_bytes(&self) -> usize {
        self.backlog.bytes()
    }

    /// Applies the rate limit to an envelope from a stranger's feed. Returns the envelope if it may be
    /// handled now, and otherwise queues it in the backlog.
    pub(crate) fn admit_or_queue(
        &mut self,
        mut delivered: DeliveredEnvelope,
        builder: &mut StepBuilder<'_>,
    ) -> Option<DeliveredEnvelope> {
        self.charge_download(delivered.feed, delivered.data.len() as u64, builder);
        let bytes_max = match delivered.feed {
            Feed::Invitations => INVITATION_BYTES_MAX,
            Feed::Conversation(_) => FRAME_BYTES_MAX,
        };
        if delivered.data.len() > bytes_max {
            // An oversized envelope is rejected unread, so discard its data before it uses up time or backlog
            // space that others need.
            delivered.data = Vec::new();
        }
        let is_in_backlog = self.is_in_backlog(delivered.feed);
        let now_ms = builder.now_ms;
        if !is_in_backlog
            && self.rate_limiter.wait_ms(delivered.feed, now_ms) == 0
            && self.next_ready_feed(now_ms).is_none()
        {
            self.rate_limiter.charge_received(&delivered, now_ms);
            return Some(delivered);
        }
        self.backlog.push(delivered);
        while let Some(feed) = self.backlog.evict_if_full() {
            self.close_and_charge(feed, builder);
        }
        if !is_in_backlog {
            self.schedule_backlog(builder);
        }
        None
    }

    /// Serves the next feed of the backlog, if the budget allows. Call
    /// [`schedule_backlog`](Self::schedule_backlog) after handling it.
    pub(crate) fn dequeue(&mut self, now_ms: u64) -> Option<DequeuedEnvelope> {
        let feed = self.next_ready_feed(now_ms)?;
        let dequeued = self.backlog.dequeue(feed)?;
        match &dequeued.envelope {
            Some(delivered) => self.rate_limiter.charge_received(delivered, now_ms),
            None => self.rate_limiter.charge_feed_reopening(now_ms),
        }
        Some(dequeued)
    }

    fn next_ready_feed(&mut self, now_ms: u64) -> Option<Feed> {
        self.backlog
            .next_feeds()
            .find(|feed| self.rate_limiter.wait_ms(*feed, now_ms) == 0)
    }

    /// Sets the timer for serving the backlog, if any feed is queued.
    pub(crate) fn schedule_backlog(&mut self, builder: &mut StepBuilder<'_>) {
        let waits = self
            .backlog
            .next_feeds()
            .map(|feed| self.rate_limiter.batch_wait_ms(feed, builder.now_ms));
        if let Some(wait_ms) = waits.min() {
            builder.set_timer(TimerId::Backlog, builder.now_ms + wait_ms);
        }
    }
}
