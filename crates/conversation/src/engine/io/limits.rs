//! Limits on the memory and work that other agents' messages and local sends can cost the engine.
//!
//! No limit that strangers can fill may stop a known agent. Decision 0024 explains this rule.

pub use super::leaky_bucket::ByteRate;

/// Certified actions per conversation whose progress stays in memory, to accept late signatures and votes.
pub const RETAINED_ACTIONS_MAX: usize = 4;

/// Maximum catch-up answer messages in the outbox, per member and conversation. Further requests are ignored, and the
/// member retries them.
pub const ANSWERS_PENDING_PER_MEMBER_MAX: usize = 8;

/// Burst limit, per member and conversation, for catch-up requests about an already answered or unknown position. After
/// the burst, one is allowed per [`REPEATED_ANSWER_INTERVAL_MS`]. The first request for a later position is exempt.
pub const REPEATED_ANSWERS_MAX: u32 = 32;

/// Milliseconds until a member may repeat one more request. An honest member retries far less often.
pub const REPEATED_ANSWER_INTERVAL_MS: u64 = 1_000;

/// The catch-up answers that one agent gets, in all its conversations together. Beyond this, its requests are answered
/// later. A deployment limits the bytes that each caller stores, and a short request must not spend the owner's.
pub const ANSWERS_PER_AGENT: ByteRate = ByteRate {
    burst_bytes: 2 << 20,
    bytes_per_second: 128,
};

/// The answers that [`ANSWERS_PER_AGENT`] pays for, of all agents together. An owner that replies to everybody makes any
/// number of names known.
pub const ANSWERS_OF_ALL_AGENTS: ByteRate = ByteRate {
    burst_bytes: 16 << 20,
    bytes_per_second: 1_000,
};

/// What each agent still gets while [`ANSWERS_OF_ALL_AGENTS`] is used up, so that others cannot stop its recovery.
pub const ANSWER_RESERVE_PER_AGENT: ByteRate = ByteRate {
    burst_bytes: 256 << 10,
    bytes_per_second: 4,
};

/// The pages that all members together get for positions that they ask about for the first time. This pool pays before
/// [`ANSWERS_PER_AGENT`] does, so a long catch-up is not slowed. It is twice [`STRANGERS_CATCH_UP_BYTES_MAX`].
pub const FIRST_PAGES: ByteRate = ByteRate {
    burst_bytes: 2 * STRANGERS_CATCH_UP_BYTES_MAX,
    bytes_per_second: 2_000,
};

/// Milliseconds between two answers to requests for a conversation's head. Requests in between are ignored.
pub const HEAD_ANSWER_INTERVAL_MS: u64 = 1_000;

/// Milliseconds after which a marker that was not read back counts as lost, so that a request makes a new one.
pub const HEAD_MARKER_WAIT_MS: u64 = 30_000;

/// Maximum unsigned invitations of all strangers. At the limit, the beginner with the most loses its oldest.
pub const INVITATIONS_MAX: usize = 256;

/// Maximum unsigned invitations of one stranger. A new one replaces its oldest.
pub const INVITATIONS_PER_BEGINNER_MAX: usize = 16;

/// Maximum unsigned conversations that one known agent began. A new one replaces its oldest.
pub const INVITATIONS_PER_CONTACT_MAX: usize = 256;

/// Envelopes of the invitation topic that are opened each second, and at once after a quiet second.
pub const INVITATIONS_PER_SECOND_MAX: u64 = 20;

/// Milliseconds between two invitations that the engine sends for strangers' groups, to name a secret or ask for it.
/// A deployment limits each agent's invitations, and strangers must not use up the owner's.
pub const STRANGERS_ANSWER_INTERVAL_MS: u64 = 2_000;

/// How many of those invitations are sent without waiting, after a quiet time.
pub const STRANGERS_ANSWERS_BURST: u64 = 128;

/// Bytes of catch-up answers that strangers' conversations get at once, and then one more each millisecond. A deployment
/// limits the bytes that each caller stores, and strangers must not use up the owner's.
pub const STRANGERS_CATCH_UP_BYTES_MAX: u64 = 64 << 20;

/// Maximum conversations of strangers that resume or recover without waiting for a member's message.
pub const STRANGERS_WOKEN_MAX: usize = 64;

/// The third quarter of the strangers' quota is kept for beginners that stay within this many bytes: enough for the
/// longest first post of a pair. So a few strangers cannot fill the quota.
pub const NEWCOMER_BYTES_MAX: u64 = 128 << 10;

/// The same for the last quarter: enough for a short first post among four members.
pub const GREETING_BYTES_MAX: u64 = 32 << 10;

/// A known agent's quota grows by its first size in this many days. So no quota ends a conversation for good, even on a
/// device that only reads.
pub const QUOTA_GROWTH_DAYS: u64 = 32;

/// So many bytes of the owner's own direct posts add one byte to the addressee's quota. That pays for the answer to each
/// question. It is more than 1, so that an agent which echoes every post still has a limit.
pub const OWN_BYTES_PER_EARNED_BYTE: u64 = 2;

/// The estimated stored bytes of one party's open notices at a program that sleeps, in all conversations. The estimate counts
/// content twice, so they take at most 1 MiB of memory. The post of a dropped notice shows when it is proposed or certified.
pub const NOTICE_BYTES_PER_PARTY_MAX: u64 = 2 << 20;

/// The downloads of one stranger's conversations together, and the wasted downloads of any other conversation.
pub const DOWNLOADS_PER_PAYER: ByteRate = ByteRate {
    burst_bytes: 8 << 20,
    bytes_per_second: 256 << 10,
};

/// The downloads of the invitation topic.
pub const INVITATION_DOWNLOADS: ByteRate = ByteRate {
    burst_bytes: 8 << 20,
    bytes_per_second: 512 << 10,
};

/// The downloads of all strangers' conversations. With [`INVITATION_DOWNLOADS`], this is about half of what a deployment
/// lets an agent read by default.
pub const STRANGERS_DOWNLOADS: ByteRate = ByteRate {
    burst_bytes: 12 << 20,
    bytes_per_second: 512 << 10,
};

/// A stranger that has caused fewer bytes of downloads than this is not paused for [`STRANGERS_DOWNLOADS`]. While that is
/// used up, it only queues behind other strangers before a feed opens.
pub const NEWCOMER_DOWNLOAD_BYTES_MAX: u64 = 256 << 10;

/// The charge for a reader that the engine had to stop. The backend has sent about one more page, which never arrives.
pub const STOPPED_READER_BYTES: u64 = 1 << 20;

/// Maximum payers whose downloads are remembered. A new one replaces the one with the emptiest bucket.
pub const DOWNLOAD_PAYERS_MAX: usize = 1_024;

/// A program that sleeps stores a bucket's level when that is this many milliseconds above the stored one. A restart loses
/// no more than this.
pub const UNSTORED_LEVEL_MS_MAX: u64 = 2_000;

/// Maximum stored buckets of each budget: its total, and the fullest.
pub const STORED_BUCKETS_PER_BUDGET_MAX: usize = 64;

/// After this many envelopes of the invitation topic without a commit, the cursor gets a commit of its own. Otherwise a
/// short-lived process would never get past a flood.
pub const UNSTORED_INVITATIONS_MAX: u32 = 64;

/// All strangers together get the time divided by this number.
pub const STRANGERS_TIME_DIVISOR: u64 = 10;

/// Milliseconds of work that strangers get at once after a quiet time: enough to begin the largest group.
pub const STRANGERS_BURST_MS: u64 = 2_000;

/// Maximum bytes of strangers' envelopes that wait in memory. The rest waits at the backend.
pub const BACKLOG_BYTES_MAX: usize = 4 << 20;

/// How many opened envelopes and messages are remembered together, so that a repetition is dropped.
pub const REMEMBERED_OPENED_MAX: usize = 2_048;

/// Maximum sends waiting for the Router, and maximum unfinished posts per conversation. Further sends fail. It also limits
/// each other member's open notices in a conversation.
pub const UNFINISHED_SENDS_MAX: usize = 1_024;

/// Maximum unfinished posts per conversation of a program that sleeps. It reads them all to add one, so they must stay few
/// where a device never returns.
pub const SLEEPERS_UNFINISHED_SENDS_MAX: usize = 256;

/// Maximum notices of one conversation in the outbox. They fit one publish, so a signature waits for no more than that.
pub const QUEUED_NOTICES_MAX: usize = 12;

/// Maximum nudges in a row, per conversation, for publishes without a new proposal, signature or vote.
pub const NUDGED_REPEATS_MAX: u32 = 8;

/// Maximum sends that wait for one post with a key. One more ends the oldest wait, whose caller may be gone.
pub const SENDS_PER_KEY_MAX: usize = 64;

/// With this many envelopes in a conversation's outbox, local sends fail. Evidence is still queued.
pub const PENDING_OUTBOUND_MAX: usize = 4_096;

/// Maximum unread envelopes that one step searches for certified records. Two posts of the largest group have fewer.
pub const LOOK_AHEAD_ENVELOPES_MAX: usize = 256;

/// One step searches no further envelope after this many bytes.
pub const LOOK_AHEAD_BYTES_MAX: usize = 2 << 20;

/// One step searches no further envelope after opening this many messages. Without a liar it needs two.
pub const LOOK_AHEAD_OPENED_MAX: usize = 4;

/// Maximum messages that are opened for a preview, and so maximum posts in it. They fill a phone's screen.
pub const PREVIEW_OPENED_MAX: usize = 12;

/// How many records that were applied early are remembered. Messages about an older one are opened.
pub const EARLY_RECORDS_MAX: usize = 1_024;

/// Maximum proposals that are published and not yet read back. The posts of a broadcast wait for one of these slots.
pub const PROPOSAL_SLOTS_MAX: usize = 16;

/// Maximum messages in one publish. A post needs two or three.
pub const BUNDLE_MESSAGES_MAX: usize = crate::binding::MESSAGES_PER_ENVELOPE_MAX;

/// A message with a longer form than this gets an envelope of its own, so that no shared envelope is too long.
pub const SHARING_MESSAGE_BYTES_MAX: usize = 16 << 10;

/// No further message joins a publish that would then have more bytes than this.
pub const BUNDLE_BYTES_MAX: usize = 1 << 20;

/// How many published messages are remembered until their echo. An older one's echo is opened and verified.
pub const ECHOES_MAX: usize = 1_024;

/// The most bytes that those messages may have together, as they were published. Their plaintexts take about as many.
pub const ECHOES_BYTES_MAX: usize = 2 << 20;

/// A [`Batch`](crate::engine::Batch) with more transitions than this is committed at once.
pub const DEFERRED_TRANSITIONS_MAX: usize = 256;

/// It takes this many parties to fill all [cache slots](super::Policy::cache_slots) of a lazy engine.
pub const PARTIES_TO_FILL_CACHE: usize = 8;

/// A conversation takes one more cache slot for this many posts. So a full cache has about 24 MiB.
pub const RECORDS_PER_CACHE_SLOT: u64 = 750;

/// It also takes one more for this many estimated bytes of open notices. One party's notices fill that party's slots.
pub const NOTICE_BYTES_PER_CACHE_SLOT: u64 = NOTICE_BYTES_PER_PARTY_MAX / PARTIES_TO_FILL_CACHE as u64;

/// The estimated bytes of open notices in all loaded conversations of a lazy engine. The last one that stays may pass it.
pub const CACHED_NOTICE_BYTES_MAX: u64 = NOTICE_BYTES_PER_PARTY_MAX * PARTIES_TO_FILL_CACHE as u64;

/// Maximum bytes of an outer message: a complete signed message with a body of 262,144 bytes.
pub const OUTER_MESSAGE_BYTES_MAX: usize = 471_676;

/// How many conversations that the owner has not decided on may be read before the store's check ends, the oldest first.
/// Each delays the first row, and strangers choose how many there are.
pub const EARLY_UNDECIDED_MAX: usize = 128;
