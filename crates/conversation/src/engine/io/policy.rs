//! The owner's settings for invitations and for storage quotas (decision 0024).

const MIB: u64 = 1 << 20;

/// Which new conversations of other agents the engine reads and signs without asking the owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Accept {
    /// All, while the strangers' storage quota has room.
    #[default]
    WhileRoom,
    /// Those of known agents. Each stranger's invitation waits for a [`Choice`](super::Choice).
    Nobody,
    /// None. A known agent's new conversation also waits for a [`Choice`](super::Choice), because a post of the owner makes
    /// every member of a group known.
    OnlyChosen,
}

/// How much other agents may make the engine store and compute.
///
/// The quota of all strangers is checked before a post is signed. An agent's own quota is checked between two posts, so
/// each conversation can exceed it by one post.
///
/// A known agent's posts count with the bytes that the store keeps. Strangers' posts, and all posts at a program that
/// [sleeps](Self::sleeps), count with their unpacked bytes: about 9 KB for a short post between two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Which invitations are accepted automatically.
    pub accept: Accept,
    /// Stored bytes for the posts of one known agent, until the owner agrees to as many again. The quota grows by a
    /// thirty-second each day, and by half of the owner's own posts to that agent. Default: 64 MiB.
    pub contact_bytes: u64,
    /// Stored bytes for all strangers' conversations together, and as many again for their unfinished first posts.
    /// Default: 64 MiB.
    pub strangers_bytes: u64,
    /// Bytes added to `strangers_bytes` for each day since the oldest of these conversations began. Default: 8 MiB.
    pub strangers_bytes_per_day: u64,
    /// Stored bytes for one stranger's conversations, and for strangers' posts in one unanswered group of a known
    /// agent. Default: 4 MiB.
    pub beginner_bytes: u64,
    /// Whether strangers get only a share of the time and of the downloads. Turn this off only where the clock stands
    /// still, as in tests.
    pub is_paced: bool,
    /// Whether the agent is a program that webhooks wake. It then wakes other programs only with a proposal, signature or
    /// vote that it makes for the first time. It repeats nothing that is on a topic until another member writes, and it
    /// stores the state of its rate limits. Default: false.
    pub sleeps: bool,
    /// How many due conversations a [lazy](crate::engine::Engine::open_lazy) engine loads at a time, at least 1. One party
    /// gets an eighth of these slots, and so do all strangers together. The host's calls and new invitations load more,
    /// which are then evicted early. Default: 64.
    pub cache_slots: usize,
}

impl Default for Policy {
    fn default() -> Self {
        Policy {
            accept: Accept::default(),
            contact_bytes: 64 * MIB,
            strangers_bytes: 64 * MIB,
            strangers_bytes_per_day: 8 * MIB,
            beginner_bytes: 4 * MIB,
            is_paced: true,
            sleeps: false,
            cache_slots: 64,
        }
    }
}
