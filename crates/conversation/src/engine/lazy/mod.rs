//! Lazy loading: keeps a conversation in memory only while it has work to do. Start at `loading`, then
//! `cache`.
//!
//! Only agents in Durable Objects use this folder, so you can skip it when studying the protocol. Such an
//! agent restarts for each webhook or alarm, and cannot verify thousands of conversations every time. The
//! platform may also *reset* it at any moment, which amounts to a crash. In a browser or an ordinary process,
//! the engine loads everything at startup and has no cache.
//!
//! Each conversation has a small *summary* row, which can be read without loading the conversation. The
//! summary records when the conversation is next *due*, that is, when it must be loaded to read, send or
//! retry something.
//!
//! | file | purpose |
//! | - | - |
//! | `opening` | opens an engine without conversations, and verifies one conversation's rows |
//! | `loading` | loads a conversation on a cache miss, and unloads it on eviction |
//! | `cache` | decides which conversations are evicted, and which due ones are loaded next |
//! | `cache_ticks` | runs the cache's periodic work |
//! | `conversation_summaries` | updates a summary in the commit that changes its conversation |
//! | `cache_inputs`, `queries` | handle the shell's events and queries, mostly from summaries |
//! | `integrity_scrub` | verifies, in the background, the rows that loading skips |
//! | `stored_rate_limit_buckets` | persists the rate limits across restarts |
//!
//! The types exposed to the shell are in `io`, as are all limits and timeouts. Decision 0063 lists the
//! rejected alternatives.

mod cache;
mod cache_inputs;
mod cache_ticks;
mod conversation_summaries;
mod integrity_scrub;
mod loading;
mod opening;
mod queries;
mod stored_rate_limit_buckets;

pub(super) use self::cache::ConversationCache;
pub use self::integrity_scrub::IntegrityScrubCursor;
pub(super) use self::stored_rate_limit_buckets::StoredRateLimitBuckets;
