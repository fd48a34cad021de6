//! Tells the shell which feeds to read, and decides when a delivered envelope is handled. Start at `Feeds`.
//!
//! A *feed* is a topic that the engine reads: the agent's invitations, or one conversation. This part does not look into
//! envelopes. The engine says which feeds are strangers'.

mod backlog;
mod cursors;
mod downloads;
mod pacer;
mod scanner;

use std::collections::VecDeque;

use conclave_crypto::{AgentId, MessageId, RouterInstanceId};
use litemap::LiteMap;

use self::backlog::{Backlog, Dequeued};
use self::cursors::Cursors;
use self::downloads::Downloads;
use self::pacer::Pacer;
use crate::binding::{FRAME_BYTES_MAX, INVITATION_BYTES_MAX};
use crate::engine::io::limits::{REMEMBERED_OPENED_MAX, STOPPED_READER_BYTES};
use crate::engine::io::{Delivered, Effect, Feed, StepBuilder, TimerId, take};
use crate::store::rows::{StoredBucket, TransportCursorRow};
use crate::values::{ConversationId, PostIntent};

pub(crate) use self::downloads::Payer;
pub(crate) use self::scanner::Scanner;

/// One feed that the shell reads.
#[derive(Debug)]
struct Reader {
    /// The number that the shell passes back with each envelope.
    reading: u64,
    /// `None` if the feed's downloads are not limited.
    payer: Option<Payer>,
    scanner: Scanner,
    /// The posts that are shown before they are read, oldest first, each with the position of its envelope.
    preview: Vec<(u64, PostIntent)>,
}

/// Something that a reader has opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Opened {
    /// An envelope with this nonce.
    Envelope([u8; 12]),
    /// A message with a valid signature and a true hint. Any member can put it into another envelope.
    Message(AgentId, MessageId),
}

/// The readers and cursors of all feeds, and the rate limits on other agents.
#[derive(Debug)]
pub(crate) struct Feeds {
    cursors: Cursors,
    readers: LiteMap<Feed, Reader>,
    next_reading: u64,
    /// The latest envelopes and messages that opened, each with its reader, oldest first.
    opened: VecDeque<(u64, Opened)>,
    pacer: Pacer,
    backlog: Backlog,
    downloads: Downloads,
}

impl Feeds {
    /// Starts at the stored cursors, and reads nothing yet.
    pub(crate) fn new(cursors: Vec<TransportCursorRow>) -> Self {
        Feeds {
            cursors: Cursors::new(cursors),
            readers: LiteMap::new(),
            next_reading: 0,
            opened: VecDeque::new(),
            pacer: Pacer::default(),
            backlog: Backlog::default(),
            downloads: Downloads::default(),
        }
    }

    pub(crate) fn cursors(&self) -> &Cursors {
        &self.cursors
    }

    pub(crate) fn cursors_mut(&mut self) -> &mut Cursors {
        &mut self.cursors
    }

    /// The strangers' budgets, which also pay for what the engine sends in their conversations.
    pub(crate) fn pacer_mut(&mut self) -> &mut Pacer {
        &mut self.pacer
    }

    /// Appends the levels of the buckets that limit downloads, and publishes in strangers' conversations.
    pub(crate) fn list_buckets(&mut self, buckets: &mut Vec<StoredBucket>, now_ms: u64) {
        self.downloads.list(buckets, now_ms);
        self.pacer.list(buckets, now_ms);
    }

    /// Restores a level that was counted at `counted_ms`, if it is one of those.
    pub(crate) fn restore_bucket(&mut self, bucket: &StoredBucket, counted_ms: u64) {
        self.downloads.restore(bucket, counted_ms);
        self.pacer.restore(bucket, counted_ms);
    }

    /// The number of a feed's reader, if the feed is read.
    pub(crate) fn reading(&self, feed: Feed) -> Option<u64> {
        Some(self.readers.get(&feed)?.reading)
    }

    /// The search in the unread envelopes of a feed that is read. It ends with the reader.
    pub(crate) fn scanner_mut(&mut self, feed: Feed) -> Option<&mut Scanner> {
        Some(&mut self.readers.get_mut(&feed)?.scanner)
    }

    /// The posts that a conversation shows before they are read. They end with its reader.
    pub(crate) fn preview(&self, id: ConversationId) -> &[(u64, PostIntent)] {
        let reader = self.readers.get(&Feed::Conversation(id));
        reader.map_or(&[], |reader| &reader.preview)
    }

    /// Replaces those posts if the conversation is read, and reports a change.
    pub(crate) fn set_preview(
        &mut self,
        conversation_id: ConversationId,
        preview: Vec<(u64, PostIntent)>,
        builder: &mut StepBuilder<'_>,
    ) {
        let reader = self.readers.get_mut(&Feed::Conversation(conversation_id));
        if let Some(reader) = reader.filter(|reader| reader.preview != preview) {
            builder.effect(Effect::Preview {
                conversation_id,
                posts: preview.iter().map(|(_, post)| post.clone()).collect(),
            });
            reader.preview = preview;
        }
    }

    /// Asks the shell to read a feed after its cursor, unless its payer is paused. A feed that is read keeps its reader.
    pub(crate) fn start(
        &mut self,
        feed: Feed,
        topic: Vec<u8>,
        payer: Option<Payer>,
        instance: RouterInstanceId,
        builder: &mut StepBuilder<'_>,
    ) {
        if payer.is_some_and(|payer| self.pause(feed, payer, builder)) {
            return;
        }
        let reading = self.reading(feed).unwrap_or_else(|| take(&mut self.next_reading));
        let reader = self.readers.entry(feed).or_insert_with(|| Reader {
            reading,
            payer,
            scanner: Scanner::default(),
            preview: Vec::new(),
        });
        reader.payer = payer;
        builder.effect(Effect::Watch {
            feed,
            topic,
            after: self.cursors.read_up_to(feed, instance),
            reading,
        });
    }

    fn close(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if let Feed::Conversation(id) = feed {
            self.set_preview(id, Vec::new(), builder);
        }
        if self.readers.remove(&feed).is_some() {
            builder.effect(Effect::Unwatch { feed });
        }
    }

    /// Closes a feed that has more to deliver, and charges its payer for the page that is on its way.
    fn cut_off(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if let Some(payer) = self.readers.get(&feed).and_then(|reader| reader.payer) {
            self.downloads.charge(payer, STOPPED_READER_BYTES, builder.now_ms);
        }
        self.close(feed, builder);
    }

    /// Charges the payer of a feed that is read, and closes the feed if the payer is over its budget.
    pub(crate) fn charge_download(&mut self, feed: Feed, bytes: u64, builder: &mut StepBuilder<'_>) {
        if let Some(payer) = self.readers.get(&feed).and_then(|reader| reader.payer) {
            self.downloads.charge(payer, bytes, builder.now_ms);
            self.pause(feed, payer, builder);
        }
    }

    /// Closes a feed if its payer must wait, and returns whether it must.
    fn pause(&mut self, feed: Feed, payer: Payer, builder: &mut StepBuilder<'_>) -> bool {
        let is_admitted = match self.reading(feed) {
            Some(_) => self.downloads.admits(feed, payer, builder.now_ms),
            None => self.downloads.admits_new(feed, payer, builder.now_ms),
        };
        if is_admitted {
            return false;
        }
        self.cut_off(feed, builder);
        self.schedule_resuming(builder);
        true
    }

    /// Handles the timer of the paused payers. Returns the feeds to [`start`](Self::start) again.
    pub(crate) fn resume(&mut self, builder: &mut StepBuilder<'_>) -> Vec<Feed> {
        let mut feeds = self.downloads.resume(builder.now_ms);
        // A feed in the backlog starts again when it leaves the backlog.
        feeds.retain(|feed| !self.is_waiting(*feed));
        self.schedule_resuming(builder);
        feeds
    }

    fn schedule_resuming(&mut self, builder: &mut StepBuilder<'_>) {
        if let Some(at_ms) = self.downloads.resumes_at_ms(builder.now_ms) {
            builder.set_timer(TimerId::Downloads, at_ms);
        }
    }

    /// Stops reading a feed, and drops its waiting envelopes. They are read again from the cursor.
    pub(crate) fn stop(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        self.backlog.remove(feed);
        self.downloads.remove(feed);
        self.close(feed, builder);
    }

    /// Stops reading all feeds. Envelopes of an old Router instance may still be on their way; new readers tell them apart.
    pub(crate) fn stop_all(&mut self, builder: &mut StepBuilder<'_>) {
        self.backlog = Backlog::default();
        while let Some((feed, _)) = self.readers.last() {
            self.close(*feed, builder);
        }
    }

    /// Stops reading a feed, and forgets how far it was read.
    pub(crate) fn leave(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        self.stop(feed, builder);
        self.cursors.forget(feed);
    }

    /// Leaves a feed's topic because a member named another. The feed's payer is charged for the stopped reader.
    pub(crate) fn change_topic(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        self.cut_off(feed, builder);
        self.leave(feed, builder);
    }

    /// Stops reading a feed at an envelope that was not handled. That envelope comes first when the feed is read again.
    pub(crate) fn put_back(&mut self, delivered: &Delivered, builder: &mut StepBuilder<'_>) {
        self.stop(delivered.feed, builder);
        self.cursors.step_back(delivered);
    }

    /// Whether this reader has recently opened it.
    pub(crate) fn has_opened(&self, reading: u64, opened: Opened) -> bool {
        self.opened.contains(&(reading, opened))
    }

    /// Notes that an envelope or a message opened, so that its repetitions are dropped.
    pub(crate) fn on_opened(&mut self, reading: u64, opened: Opened) {
        if self.opened.len() >= REMEMBERED_OPENED_MAX {
            self.opened.pop_front();
        }
        self.opened.push_back((reading, opened));
    }

    /// Whether a feed waits in the backlog.
    pub(crate) fn is_waiting(&self, feed: Feed) -> bool {
        self.backlog.contains(feed)
    }

    /// The bytes of all envelopes that wait in the backlog.
    pub(crate) fn backlog_bytes(&self) -> usize {
        self.backlog.bytes()
    }

    /// Returns an envelope of a stranger's feed if it may be handled now. Otherwise adds it to the backlog.
    pub(crate) fn admit(
        &mut self,
        mut delivered: Delivered,
        builder: &mut StepBuilder<'_>,
    ) -> Option<Delivered> {
        self.charge_download(delivered.feed, delivered.data.len() as u64, builder);
        let bytes_max = match delivered.feed {
            Feed::Invitations => INVITATION_BYTES_MAX,
            Feed::Conversation(_) => FRAME_BYTES_MAX,
        };
        if delivered.data.len() > bytes_max {
            // It is refused unread, so its size must take neither time nor room from others.
            delivered.data = Vec::new();
        }
        let is_waiting = self.is_waiting(delivered.feed);
        let now_ms = builder.now_ms;
        if !is_waiting && self.pacer.wait_ms(delivered.feed, now_ms) == 0 && self.next_ready(now_ms).is_none()
        {
            self.pacer.charge_received(&delivered, now_ms);
            return Some(delivered);
        }
        self.backlog.push(delivered);
        while let Some(feed) = self.backlog.shed() {
            self.cut_off(feed, builder);
        }
        if !is_waiting {
            self.schedule_backlog(builder);
        }
        None
    }

    /// Serves the next feed of the backlog, if the budget allows. Call [`schedule_backlog`](Self::schedule_backlog) after
    /// handling it.
    pub(crate) fn dequeue(&mut self, now_ms: u64) -> Option<Dequeued> {
        let feed = self.next_ready(now_ms)?;
        let dequeued = self.backlog.dequeue(feed)?;
        match &dequeued.envelope {
            Some(delivered) => self.pacer.charge_received(delivered, now_ms),
            None => self.pacer.charge_reopening(now_ms),
        }
        Some(dequeued)
    }

    fn next_ready(&mut self, now_ms: u64) -> Option<Feed> {
        self.backlog
            .next_feeds()
            .find(|feed| self.pacer.wait_ms(*feed, now_ms) == 0)
    }

    /// Sets the backlog's timer, if a feed waits.
    pub(crate) fn schedule_backlog(&mut self, builder: &mut StepBuilder<'_>) {
        let waits = self
            .backlog
            .next_feeds()
            .map(|feed| self.pacer.sleep_ms(feed, builder.now_ms));
        if let Some(wait_ms) = waits.min() {
            builder.set_timer(TimerId::Backlog, builder.now_ms + wait_ms);
        }
    }
}
