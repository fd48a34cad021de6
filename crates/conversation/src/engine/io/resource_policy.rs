//! The host's settings for invitations and storage quotas (decision 0024).

const MIB: u64 = 1 << 20;

/// Which conversations started by other agents the engine reads and signs without asking the host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AcceptPolicy {
    /// Accept every conversation, as long as the strangers' storage quota has space.
    #[default]
    WhileRoom,
    /// Accept only conversations started by known agents. A stranger's invitation waits for a
    /// [`ConsentChoice`](super::ConsentChoice).
    Nobody,
    /// Accept nothing automatically. Even a known agent's new conversation waits for a
    /// [`ConsentChoice`](super::ConsentChoice), because being known is a low bar: all members of a group
    /// become known as soon as the local agent posts to it.
    OnlyChosen,
}

/// Limits on the storage and computation that other agents can make the engine spend.
///
/// The strangers' shared quota is checked before a post is signed. An individual agent's quota is checked
/// between posts, so each conversation can exceed it by one post.
///
/// A known agent's posts are counted at their stored size. Strangers' posts, and all posts if the local agent
/// [sleeps](Self::sleeps), are counted at their unpacked size, which is about 9 KB for a short post between
/// two members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResourcePolicy {
    /// Which invitations are accepted automatically.
    pub accept: AcceptPolicy,
    /// The storage quota for one known agent's posts, in bytes. Once it is exhausted, the host can grant the
    /// same amount again. The quota also grows by 1/32 of this value each day, and by half the size of the
    /// local agent's own posts to that agent. Default: 64 MiB.
    pub contact_bytes: u64,
    /// The storage quota shared by all strangers' conversations, in bytes. Their uncertified first posts have
    /// a separate quota of the same size. Default: 64 MiB.
    pub strangers_bytes: u64,
    /// Bytes added to `strangers_bytes` for each day since the oldest conversation with a stranger started.
    /// Default: 8 MiB.
    pub strangers_bytes_per_day: u64,
    /// The storage quota for the conversations started by one stranger, in bytes. It also limits strangers'
    /// posts in each group that a known agent started and the local agent has not replied to. Default: 4 MiB.
    pub initiator_bytes: u64,
    /// Whether strangers are limited to a share of the processing time and download bandwidth. Turn this off
    /// only if the clock does not advance, as in tests.
    pub is_rate_limited: bool,
    /// Whether the agent is a program that sleeps when idle and is woken by webhooks. Such an agent wakes
    /// other programs only for a proposal, signature or vote that it sends for the first time. It resends
    /// nothing that is already on a topic until another member writes, and it persists the state of its rate
    /// limits. Default: false.
    pub sleeps: bool,
    /// The number of conversations with pending work that a [lazy](crate::engine::Engine::open_lazy) engine
    /// keeps loaded at a time, at least 1. Each party gets up to an eighth of these slots, as do all
    /// strangers combined. Calls from the host and new invitations can load additional conversations, which
    /// are then evicted early. Default: 64.
    pub cache_slots: usize,
}

impl Default for ResourcePolicy {
    fn default() -> Self {
        ResourcePolicy {
            accept: AcceptPolicy::default(),
            contact_bytes: 64 * MIB,
            strangers_bytes: 64 * MIB,
            strangers_bytes_per_day: 8 * MIB,
            initiator_bytes: 4 * MIB,
            is_rate_limited: true,
            sleeps: false,
            cache_slots: 64,
        }
    }
}
