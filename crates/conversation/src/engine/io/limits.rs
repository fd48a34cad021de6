//! Limits on the memory and work that other agents' messages and local sends can cost the engine.
//!
//! A limit that strangers can exhaust must never hold up a known agent. Decision 0024 explains this rule.

pub use super::leaky_bucket::ByteRate;

/// Maximum certified actions per conversation whose progress is kept in memory, so that late signatures and
/// votes can still be accepted.
pub const RETAINED_ACTIONS_MAX: usize = 4;

/// Maximum catch-up response messages in the outbox, per member and conversation. Further requests are
/// ignored, and the member retries them.
pub const RESPONSES_PENDING_PER_MEMBER_MAX: usize = 8;

/// Burst limit, per member and conversation, for catch-up requests about a position that is unknown or was
/// already served. After the burst, one request is allowed per [`REPEATED_RESPONSE_INTERVAL_MS`]. The first
/// request for a later position is exempt.
pub const REPEATED_RESPONSES_MAX: u32 = 32;

/// Minimum interval between a member's repeated catch-up requests once its burst is used up. An honest member
/// retries far less often.
pub const REPEATED_RESPONSE_INTERVAL_MS: u64 = 1_000;

/// Rate limit on the catch-up responses sent to one agent, across all its conversations. Requests beyond the
/// limit are served later. A deployment limits the bytes that each caller stores, and a short request must
/// not be able to exhaust the local agent's allowance.
pub const RESPONSE_RATE_PER_AGENT: ByteRate = ByteRate {
    burst_bytes: 2 << 20,
    bytes_per_second: 128,
};

/// Combined rate limit on the catch-up responses charged to [`RESPONSE_RATE_PER_AGENT`], across all agents.
/// The per-agent limit is not enough, because a host that replies to everyone turns any number of strangers
/// into known agents, each with its own budget.
pub const RESPONSE_RATE_ALL_AGENTS: ByteRate = ByteRate {
    burst_bytes: 16 << 20,
    bytes_per_second: 1_000,
};

/// Reserve rate of catch-up responses that each agent still gets while [`RESPONSE_RATE_ALL_AGENTS`] is
/// exhausted, so that other agents cannot block its recovery.
pub const RESPONSE_RESERVE_PER_AGENT: ByteRate = ByteRate {
    burst_bytes: 256 << 10,
    bytes_per_second: 4,
};

/// Rate limit, shared by all agents, on catch-up responses for parts of the history that a member is
/// requesting for the first time. It is used up before [`RESPONSE_RATE_PER_AGENT`] is charged, so that a long
/// catch-up is not throttled. Its burst is twice [`STRANGERS_CATCH_UP_BYTES_MAX`].
pub const FIRST_PAGES_RATE: ByteRate = ByteRate {
    burst_bytes: 2 * STRANGERS_CATCH_UP_BYTES_MAX,
    bytes_per_second: 2_000,
};

/// Minimum interval between responses to requests to sign a conversation's head. Requests in between are
/// ignored.
pub const HEAD_RESPONSE_INTERVAL_MS: u64 = 1_000;

/// How long a member waits to read its own marker back from the topic. A marker is a random value that the
/// member publishes before signing a statement of where the history ends, to make sure that it has read
/// everything earlier. After this timeout, the marker counts as lost and the next request publishes a new
/// one.
pub const HEAD_MARKER_WAIT_MS: u64 = 30_000;

/// Maximum pending invitations (conversations in which the local agent has signed nothing) from all strangers
/// combined. At the limit, the sender with the most invitations loses its oldest.
pub const INVITATIONS_MAX: usize = 256;

/// Maximum pending invitations (conversations in which the local agent has signed nothing) from one stranger.
/// At the limit, a new invitation replaces that stranger's oldest.
pub const INVITATIONS_PER_INITIATOR_MAX: usize = 16;

/// Maximum conversations started by one known agent in which the local agent has signed nothing yet. At the
/// limit, a new conversation replaces that agent's oldest.
pub const INVITATIONS_PER_CONTACT_MAX: usize = 256;

/// Maximum envelopes of the invitation topic that are decrypted per second. This is also the burst size after
/// an idle second.
pub const INVITATIONS_PER_SECOND_MAX: u64 = 20;

/// Minimum interval between the invitations that the engine sends for strangers' groups, to share or request
/// a conversation's secret. A deployment limits each agent's invitations, and strangers must not be able to
/// exhaust the local agent's allowance.
pub const STRANGERS_ANNOUNCE_INTERVAL_MS: u64 = 2_000;

/// The number of invitations for strangers' groups that can be sent in one burst before
/// `STRANGERS_ANNOUNCE_INTERVAL_MS` applies.
pub const STRANGERS_ANNOUNCE_BURST: u64 = 128;

/// Burst limit on the bytes of catch-up responses sent in strangers' conversations. It refills at one byte
/// per millisecond. A deployment limits the bytes that each caller stores, and strangers must not be able to
/// exhaust the local agent's allowance.
pub const STRANGERS_CATCH_UP_BYTES_MAX: u64 = 64 << 20;

/// Maximum conversations with strangers that resume or recover proactively. The rest stay dormant until a
/// member writes.
pub const STRANGERS_WOKEN_MAX: usize = 64;

/// Maximum bytes that one stranger's conversations may use once the strangers' shared quota is half full, so
/// that a few strangers cannot fill it. Enough for the longest first post of a direct conversation.
pub const NEWCOMER_BYTES_MAX: u64 = 128 << 10;

/// Maximum bytes that one stranger's conversations may use once the strangers' shared quota is three-quarters
/// full. Enough for a short first post among four members.
pub const GREETING_BYTES_MAX: u64 = 32 << 10;

/// The number of days in which a known agent's storage quota grows by its initial size. Because of this
/// growth, a quota never halts a conversation permanently, even on a device that only reads.
pub const QUOTA_GROWTH_DAYS: u64 = 32;

/// The number of bytes that the local agent must post directly to an agent to raise that agent's quota by one
/// byte. This makes space for the reply to each question. The value exceeds 1 so that an agent that echoes
/// every post is still limited.
pub const OWN_BYTES_PER_EARNED_BYTE: u64 = 2;

/// Maximum estimated storage used by the post notices (announced but uncertified posts) of one user or
/// standalone agent, across all conversations. Applies only if the local agent sleeps between webhooks. The
/// estimate counts content twice, so the notices take at most 1 MiB of memory. If a notice is dropped, its
/// post appears when it is proposed or certified.
pub const NOTICE_BYTES_PER_PARTY_MAX: u64 = 2 << 20;

/// Download rate limit shared by all the conversations that one stranger started. Every conversation not
/// started by a stranger has its own limit of the same size, which applies to the junk downloaded in it.
pub const DOWNLOADS_PER_PAYER: ByteRate = ByteRate {
    burst_bytes: 8 << 20,
    bytes_per_second: 256 << 10,
};

/// Download rate limit for the invitation topic.
pub const INVITATION_DOWNLOADS: ByteRate = ByteRate {
    burst_bytes: 8 << 20,
    bytes_per_second: 512 << 10,
};

/// Combined download rate limit for all strangers' conversations. Together with [`INVITATION_DOWNLOADS`],
/// this is about half of what a deployment lets an agent read by default.
pub const STRANGERS_DOWNLOADS: ByteRate = ByteRate {
    burst_bytes: 12 << 20,
    bytes_per_second: 512 << 10,
};

/// Total download size up to which a stranger counts as a newcomer. While [`STRANGERS_DOWNLOADS`] is
/// exhausted, a newcomer is not paused, and only has to queue behind other strangers before a feed is opened.
pub const NEWCOMER_DOWNLOAD_BYTES_MAX: u64 = 256 << 10;

/// Bytes charged to a download budget when the engine has to stop a feed reader. They account for roughly one
/// more page that the backend has already sent but the engine never receives.
pub const STOPPED_READER_BYTES: u64 = 1 << 20;

/// Maximum payers (strangers or conversations) whose download usage is tracked. At the limit, a new payer
/// replaces the one with the emptiest bucket.
pub const DOWNLOAD_PAYERS_MAX: usize = 1_024;

/// How far a rate limiter's leaky bucket may fill beyond its last persisted level before an agent that sleeps
/// between webhooks persists it again. The level is measured in milliseconds needed to drain, and a restart
/// forgets at most this much of it.
pub const UNSTORED_LEVEL_MS_MAX: u64 = 2_000;

/// Maximum leaky buckets persisted for each rate limit. The bucket for the total is kept first, followed by
/// the fullest ones.
pub const STORED_BUCKETS_PER_BUDGET_MAX: usize = 64;

/// Maximum envelopes read from the invitation topic without a commit. After that, the cursor is committed on
/// its own, because a short-lived process would otherwise never get past a flood.
pub const UNSTORED_INVITATIONS_MAX: u32 = 64;

/// The inverse of the share of processing time that all strangers get together: 10 means one tenth.
pub const STRANGERS_TIME_DIVISOR: u64 = 10;

/// Milliseconds of processing that strangers can use in one burst after an idle period. Enough to start a
/// group of the maximum size.
pub const STRANGERS_BURST_MS: u64 = 2_000;

/// Maximum bytes of strangers' envelopes queued in memory. Further envelopes stay at the backend.
pub const BACKLOG_BYTES_MAX: usize = 4 << 20;

/// Maximum number of decrypted envelopes and messages, combined, that are remembered in order to drop
/// duplicates.
pub const REMEMBERED_OPENED_MAX: usize = 2_048;

/// Maximum sends waiting for the Router, and maximum uncertified local posts per conversation. Further sends
/// fail. It also limits each other member's open post notices in a conversation.
pub const UNFINISHED_SENDS_MAX: usize = 1_024;

/// Maximum uncertified local posts per conversation for an agent that sleeps between webhooks. Such an agent
/// must load all of them to add another, so they must not pile up when a device never returns.
pub const SLEEPERS_UNFINISHED_SENDS_MAX: usize = 256;

/// Maximum post notices per conversation in the outbox. They fit in a single publish, so they delay a
/// signature by at most one publish.
pub const QUEUED_NOTICES_MAX: usize = 12;

/// Maximum consecutive nudges (empty envelopes that wake sleeping agents) per conversation for publishes that
/// contain no new proposal, signature or vote.
pub const NUDGED_REPEATS_MAX: u32 = 8;

/// Maximum sends waiting on the same post through its idempotency key. One more ends the oldest wait, whose
/// caller may be gone.
pub const SENDS_PER_KEY_MAX: usize = 64;

/// The number of envelopes in a conversation's outbox at which local sends start to fail. Evidence
/// (signatures and votes) is still queued.
pub const PENDING_OUTBOUND_MAX: usize = 4_096;

/// Maximum unread envelopes that one step scans ahead for certified records. Two posts in a group of the
/// maximum size produce fewer than this.
pub const LOOK_AHEAD_ENVELOPES_MAX: usize = 256;

/// The number of bytes after which a step stops scanning unread envelopes for certified records.
pub const LOOK_AHEAD_BYTES_MAX: usize = 2 << 20;

/// The number of decrypted messages after which a step stops scanning unread envelopes for certified records.
/// Two are enough if all members are honest.
pub const LOOK_AHEAD_OPENED_MAX: usize = 4;

/// Maximum messages decrypted to preview a conversation's newest posts, and therefore the maximum posts in a
/// preview. Enough to fill a phone's screen.
pub const PREVIEW_OPENED_MAX: usize = 12;

/// Maximum number of records that the engine remembers having applied early, that is, before reading the
/// proposals, signatures and votes that led to them. Those messages are skipped for a remembered record, and
/// decrypted as usual for an older one.
pub const EARLY_RECORDS_MAX: usize = 1_024;

/// Maximum proposals in flight, meaning published but not yet read back from their topics. When the host
/// posts to many conversations at once, further proposals wait for a free slot.
pub const PROPOSAL_SLOTS_MAX: usize = 16;

/// Maximum messages in one publish. A post needs two or three.
pub const BUNDLE_MESSAGES_MAX: usize = crate::binding::MESSAGES_PER_ENVELOPE_MAX;

/// Maximum encoded size of a message that may share an envelope. A larger message gets its own envelope, so
/// that shared envelopes stay within the size limit.
pub const SHARING_MESSAGE_BYTES_MAX: usize = 16 << 10;

/// Maximum size of a publish that bundles several messages. A message that would exceed it is left for the
/// next publish.
pub const BUNDLE_BYTES_MAX: usize = 1 << 20;

/// Maximum published messages remembered until they are read back from the topic. The echo of an older
/// message is decrypted and verified like any other message.
pub const ECHOES_MAX: usize = 1_024;

/// Maximum combined size, as published, of the messages remembered until they are read back from the topic.
/// Their plaintexts take about as much again.
pub const ECHOES_BYTES_MAX: usize = 2 << 20;

/// Maximum transitions that a [`StepBatch`](crate::engine::StepBatch) may defer. A batch with more is
/// committed immediately.
pub const DEFERRED_TRANSITIONS_MAX: usize = 256;

/// The number of parties (users or standalone agents) needed to fill all
/// [cache slots](super::ResourcePolicy::cache_slots) of a lazy engine. Each party may use at most the total
/// number of slots divided by this value.
pub const PARTIES_TO_FILL_CACHE: usize = 8;

/// The number of posts per additional cache slot: a loaded conversation takes one more slot each time it
/// grows by this many posts. A full cache then uses about 24 MiB.
pub const RECORDS_PER_CACHE_SLOT: u64 = 750;

/// The estimated bytes of post notices (announced but uncertified posts) per additional cache slot that a
/// loaded conversation takes. A user or standalone agent that reaches its limit on notices fills exactly its
/// share of the slots.
pub const NOTICE_BYTES_PER_CACHE_SLOT: u64 = NOTICE_BYTES_PER_PARTY_MAX / PARTIES_TO_FILL_CACHE as u64;

/// Limit on the estimated bytes of post notices (announced but uncertified posts) across all loaded
/// conversations of a lazy engine. Conversations stay loaded until the limit is crossed, so the total can
/// exceed it by one conversation's notices.
pub const CACHED_NOTICE_BYTES_MAX: u64 = NOTICE_BYTES_PER_PARTY_MAX * PARTIES_TO_FILL_CACHE as u64;

/// Maximum bytes of an outer message: a complete signed message with a body of 262,144 bytes.
pub const OUTER_MESSAGE_BYTES_MAX: usize = 471_676;

/// Maximum conversations not yet accepted or blocked by the host that can be read while the store is still
/// being verified at startup. The oldest are chosen. The limit exists because each such conversation delays
/// showing the first post, and strangers control how many there are.
pub const EARLY_UNDECIDED_MAX: usize = 128;
