//! Lazy loading: keeps only the conversations that have work in memory. Start at `loading`, then `cache`.
//!
//! Only an agent in a Durable Object uses this folder, and a reader of the protocol can skip it. Such an agent starts anew
//! for each webhook or alarm, and cannot verify thousands of conversations each time. The platform may also *reset* it at
//! any moment, which is a crash. The engine of a browser or a process loads everything at its start, and has no cache.
//!
//! Each conversation has a small *summary* row, which can be read without loading the conversation. The summary says when
//! the conversation is next *due*: when it must be loaded to read, send or retry something.
//!
//! | file | purpose |
//! | - | - |
//! | `opening` | opens an engine without conversations, and verifies the rows of one |
//! | `loading` | loads a conversation on a cache miss, and unloads an evicted one |
//! | `cache` | decides which conversations are evicted, and which due ones are loaded next |
//! | `ticks` | runs the cache's periodic work |
//! | `summaries` | updates a summary in the commit that changes its conversation |
//! | `inputs`, `queries` | take the shell's reports and answer its questions, mostly from summaries |
//! | `scrubbing` | verifies in the background the rows that loads skip |
//! | `stored_buckets` | makes the rate limits survive a restart |
//!
//! The types that the shell sees are in `io`, as are all limits and timeouts. Decision 0074 has the rejected alternatives.

mod cache;
mod inputs;
mod loading;
mod opening;
mod queries;
mod scrubbing;
mod stored_buckets;
mod summaries;
mod ticks;

pub(super) use self::cache::ConversationCache;
pub use self::scrubbing::ScrubCursor;
pub(super) use self::stored_buckets::StoredBuckets;
