//! Limits how many bytes other agents can make the endpoint download, using one leaky bucket per payer
//! (decision 0024). Start at `Downloads::charge`.
//!
//! A deployment limits how much each agent reads, and all feeds share one connection. A payer that exceeds
//! its budget is therefore *paused*: its feeds are closed until its bucket has drained, and their envelopes
//! wait at the backend. A bucket outlives its feed, because a member can make the engine reread a topic from
//! the start.

use conclave_crypto::AgentId;

use crate::engine::io::limits::{
    ByteRate, DOWNLOAD_PAYERS_MAX, DOWNLOADS_PER_PAYER, INVITATION_DOWNLOADS, NEWCOMER_DOWNLOAD_BYTES_MAX,
    STRANGERS_DOWNLOADS,
};
use crate::engine::io::{Feed, LeakyBucket};
use crate::store::rows::{StoredLeakyBucket, TrafficKind};
use crate::values::ConversationId;

/// The interval between resuming one paused stranger and the next, so that each one's downloads are counted
/// before another resumes.
const RESUME_INTERVAL_MS: u64 = 1_000;

/// The budget that a feed's downloads are charged to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DownloadPayer {
    /// The invitation topic as a whole, because junk there cannot be attributed to a sender.
    Invitations,
    /// The stranger that started the conversation.
    Stranger(AgentId),
    /// A conversation not started by a stranger. It has its own budget, so that a stranger in a known agent's
    /// group cannot stall that agent's other conversations.
    Conversation(ConversationId),
}

impl DownloadPayer {
    fn rate(self) -> ByteRate {
        match self {
            DownloadPayer::Invitations => INVITATION_DOWNLOADS,
            DownloadPayer::Stranger(_) | DownloadPayer::Conversation(_) => DOWNLOADS_PER_PAYER,
        }
    }

    fn is_stranger(self) -> bool {
        matches!(self, DownloadPayer::Stranger(_))
    }
}

#[derive(Debug)]
struct DownloadPayerUsage {
    payer: DownloadPayer,
    bucket: LeakyBucket,
    /// The total bytes ever charged to the payer.
    bytes: u64,
    is_paused: bool,
}

/// The download budget of each payer, and the feeds waiting for a budget to recover.
#[derive(Debug, Default)]
pub(super) struct DownloadBudgets {
    payers: Vec<DownloadPayerUsage>,
    strangers: LeakyBucket,
    /// The feeds to restart when their payer resumes, oldest first.
    waiting: Vec<(Feed, DownloadPayer)>,
    /// The stranger that was resumed most recently. Its feeds have already waited their turn, so they open
    /// immediately.
    last_resumed: Option<DownloadPayer>,
}

impl DownloadBudgets {
    /// Charges `bytes` to a payer, and pauses it if that exceeds its own budget or the strangers' shared
    /// budget. A stranger that has downloaded little so far is not paused for the shared budget.
    pub(super) fn charge(&mut self, payer: DownloadPayer, bytes: u64, now_ms: u64) {
        let is_scarce = payer.is_stranger()
            && self.strangers.add(STRANGERS_DOWNLOADS.cost_ms(bytes), now_ms)
                > STRANGERS_DOWNLOADS.burst_ms();
        let index = self
            .index_of(payer)
            .unwrap_or_else(|| self.add_payer(payer, now_ms));
        let usage = &mut self.payers[index];
        usage.bytes += bytes;
        let is_over = usage.bucket.add(payer.rate().cost_ms(bytes), now_ms) > payer.rate().burst_ms();
        usage.is_paused |= is_over || (is_scarce && usage.bytes > NEWCOMER_DOWNLOAD_BYTES_MAX);
    }

    /// Returns whether a feed may be read now. If not, it is queued, and
    /// [`take_resumable_feeds`](Self::take_resumable_feeds) returns it later.
    pub(super) fn try_admit(&mut self, feed: Feed, payer: DownloadPayer, now_ms: u64) -> bool {
        if self.waiting.contains(&(feed, payer)) {
            return false;
        }
        self.remove(feed);
        if self.wait_ms(payer, now_ms) == 0 {
            self.unpause(payer);
            return true;
        }
        self.waiting.push((feed, payer));
        false
    }

    /// Like [`try_admit`](Self::try_admit), but for a feed that has no reader yet. An attacker can register
    /// new names for free, so while the strangers' shared download budget is exceeded, even a stranger that
    /// has downloaded nothing must queue. Unlike a paused stranger, it does not have to wait for the shared
    /// bucket to drain.
    pub(super) fn try_admit_new(&mut self, feed: Feed, payer: DownloadPayer, now_ms: u64) -> bool {
        if !self.try_admit(feed, payer, now_ms) {
            return false;
        }
        let must_queue = payer.is_stranger()
            && self.last_resumed != Some(payer)
            && self.strangers.wait_ms(STRANGERS_DOWNLOADS.burst_ms(), now_ms) > 0;
        if must_queue {
            self.waiting.push((feed, payer));
        }
        !must_queue
    }

    /// Removes a feed from the queue of feeds waiting to resume.
    pub(super) fn remove(&mut self, feed: Feed) {
        self.waiting.retain(|(waiting, _)| *waiting != feed);
    }

    /// Dequeues and returns the waiting feeds whose payers' buckets have drained. At most one stranger
    /// resumes per call: the one that has waited longest.
    pub(super) fn take_resumable_feeds(&mut self, now_ms: u64) -> Vec<Feed> {
        let mut resumed = Vec::new();
        let mut stranger = None;
        for (feed, payer) in std::mem::take(&mut self.waiting) {
            if self.wait_ms(payer, now_ms) == 0
                && (!payer.is_stranger() || *stranger.get_or_insert(payer) == payer)
            {
                self.unpause(payer);
                resumed.push(feed);
            } else {
                self.waiting.push((feed, payer));
            }
        }
        self.last_resumed = stranger;
        resumed
    }

    /// Returns when to call [`take_resumable_feeds`](Self::take_resumable_feeds) next, or `None` if no feed
    /// is waiting.
    pub(super) fn resumes_at_ms(&mut self, now_ms: u64) -> Option<u64> {
        let waits = (0..self.waiting.len()).map(|index| self.wait_ms(self.waiting[index].1, now_ms));
        let at_ms = now_ms + waits.min()?;
        // Align to a fixed grid, so that repeatedly setting the timer does not postpone it.
        Some((at_ms + 1).next_multiple_of(RESUME_INTERVAL_MS))
    }

    /// Appends the levels of all download buckets to `buckets`, so that they can be persisted.
    pub(super) fn export_buckets(&mut self, buckets: &mut Vec<StoredLeakyBucket>, now_ms: u64) {
        buckets.push(StoredLeakyBucket::for_budget_total(
            TrafficKind::Downloads,
            self.strangers.wait_ms(0, now_ms),
        ));
        for usage in &mut self.payers {
            let mut bucket =
                StoredLeakyBucket::for_budget_total(TrafficKind::Downloads, usage.bucket.wait_ms(0, now_ms));
            match usage.payer {
                DownloadPayer::Invitations => bucket.budget = TrafficKind::InvitationDownloads,
                DownloadPayer::Stranger(agent) => bucket.agent_id = Some(agent),
                DownloadPayer::Conversation(id) => bucket.conversation_id = Some(id),
            }
            buckets.push(bucket);
        }
    }

    /// Restores a download bucket's level as measured at `counted_ms`, and pauses its payer if it was over
    /// budget. Ignores buckets of other budgets.
    pub(super) fn restore(&mut self, stored: &StoredLeakyBucket, counted_ms: u64) {
        let payer = match (stored.budget, stored.agent_id, stored.conversation_id) {
            (TrafficKind::InvitationDownloads, ..) => DownloadPayer::Invitations,
            (TrafficKind::Downloads, Some(agent), _) => DownloadPayer::Stranger(agent),
            (TrafficKind::Downloads, _, Some(id)) => DownloadPayer::Conversation(id),
            (TrafficKind::Downloads, None, None) => {
                self.strangers.add(stored.level_ms, counted_ms);
                return;
            }
            _ => return,
        };
        let index = self.add_payer(payer, counted_ms);
        let usage = &mut self.payers[index];
        usage.is_paused = usage.bucket.add(stored.level_ms, counted_ms) > payer.rate().burst_ms();
    }

    /// Returns how long a paused payer must still wait, or 0 if it is not paused. It waits until a full burst
    /// is available again, because every pause wastes the bytes in flight and so must be rare.
    fn wait_ms(&mut self, payer: DownloadPayer, now_ms: u64) -> u64 {
        let Some(index) = self.index_of(payer).filter(|index| self.payers[*index].is_paused) else {
            return 0;
        };
        let own_ms = self.payers[index].bucket.wait_ms(0, now_ms);
        if !payer.is_stranger() {
            return own_ms;
        }
        own_ms.max(self.strangers.wait_ms(STRANGERS_DOWNLOADS.burst_ms() / 2, now_ms))
    }

    fn unpause(&mut self, payer: DownloadPayer) {
        if let Some(index) = self.index_of(payer) {
            self.payers[index].is_paused = false;
        }
    }

    fn index_of(&self, payer: DownloadPayer) -> Option<usize> {
        self.payers.iter().position(|usage| usage.payer == payer)
    }

    fn add_payer(&mut self, payer: DownloadPayer, now_ms: u64) -> usize {
        if self.payers.len() >= DOWNLOAD_PAYERS_MAX {
            let least = (0..self.payers.len()).min_by_key(|index| self.payers[*index].bucket.add(0, now_ms));
            self.payers.swap_remove(least.unwrap_or(0));
        }
        self.payers.push(DownloadPayerUsage {
            payer,
            bucket: LeakyBucket::default(),
            bytes: 0,
            is_paused: false,
        });
        self.payers.len() - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stranger(number: u16) -> (Feed, DownloadPayer) {
        let mut id = [0; 16];
        id[..2].copy_from_slice(&number.to_be_bytes());
        let conversation = ConversationId::from_bytes([id[1]; 32]);
        (
            Feed::Conversation(conversation),
            DownloadPayer::Stranger(AgentId::from_bytes(id)),
        )
    }

    /// Charges a download to a stranger's budget, and returns whether that stranger's feed may still be read.
    fn download(downloads: &mut DownloadBudgets, number: u16, bytes: u64) -> bool {
        let (feed, payer) = stranger(number);
        downloads.charge(payer, bytes, 0);
        downloads.try_admit(feed, payer, 0)
    }

    #[test]
    fn the_shared_budget_pauses_strangers_except_newcomers_and_resumes_them_in_order() {
        let mut downloads = DownloadBudgets::default();
        let each = STRANGERS_DOWNLOADS.burst_bytes / 4;
        let are_read = [0, 1, 2, 3, 4, 5].map(|number| download(&mut downloads, number, each));
        assert_eq!(are_read, [true, true, true, true, false, false]);
        assert!(download(&mut downloads, 6, NEWCOMER_DOWNLOAD_BYTES_MAX));
        let at_ms = downloads.resumes_at_ms(0).unwrap();
        assert_eq!(downloads.take_resumable_feeds(at_ms - 2 * RESUME_INTERVAL_MS), []);
        assert_eq!(downloads.take_resumable_feeds(at_ms), [stranger(4).0]);
        assert_eq!(
            downloads.take_resumable_feeds(at_ms + RESUME_INTERVAL_MS),
            [stranger(5).0]
        );
        assert_eq!(downloads.resumes_at_ms(at_ms), None);
    }

    #[test]
    fn a_flood_of_new_senders_does_not_evict_a_sender_that_is_over_budget() {
        let mut downloads = DownloadBudgets::default();
        let (feed, payer) = stranger(0);
        downloads.charge(payer, DOWNLOADS_PER_PAYER.burst_bytes + 1, 0);
        for number in 1..=2 * DOWNLOAD_PAYERS_MAX as u16 {
            downloads.charge(stranger(number).1, 1, 0);
        }
        assert_eq!(downloads.payers.len(), DOWNLOAD_PAYERS_MAX);
        assert!(!downloads.try_admit(feed, payer, 0));
    }
}
