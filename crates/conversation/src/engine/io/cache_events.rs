//! The inputs and events of a [lazy](crate::engine::Engine::open_lazy) engine's conversation cache.

use super::error::OpenError;
use super::input::RequestId;
use crate::values::ConversationId;

/// An input for a lazy engine's conversation cache. Other engines ignore it.
#[derive(Clone, Debug)]
pub enum CacheInput {
    /// Loads the conversation at this canonical address, because the host is about to query it.
    LoadAddress(String),
    /// Loads this conversation, because the host is about to query it.
    Load(ConversationId),
    /// A webhook, or the periodic sweep for lost webhooks, reported an envelope. Its conversation is due for
    /// loading once the step is committed.
    NewEnvelope {
        /// The topic, in base64url.
        topic: String,
        /// The envelope's sequence id, or 0 to load the conversation unconditionally.
        position: u64,
    },
    /// These topics, in base64url, now have push subscriptions. A conversation remains due for loading until
    /// its topic has a subscription.
    Subscribed(Vec<String>),
}

/// An event reported by a lazy engine's conversation cache.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CacheEvent {
    /// The conversation was verified and loaded into memory.
    Loaded(ConversationId),
    /// The conversation was evicted. Its unacknowledged deliveries can still be acknowledged.
    Unloaded {
        /// The conversation.
        conversation_id: ConversationId,
        /// The conversation's canonical address.
        address: String,
    },
    /// The conversation cannot be loaded, and will be retried after a day. Other conversations are
    /// unaffected.
    Quarantined {
        /// The conversation's canonical address.
        address: String,
        /// Why the conversation's rows were rejected, or `None` if it was quarantined because loading it
        /// repeatedly ended in a reset (a crash).
        damage: Option<OpenError>,
    },
}

/// The state of the loaded conversations that only the shell knows, and that a lazy engine needs to decide on
/// evictions.
pub trait ShellState {
    /// Returns whether the reader `reader_id` has caught up: the engine has received every envelope that was
    /// on the topic when the reader started or has arrived since.
    fn is_caught_up(&self, reader_id: u64) -> bool;

    /// Returns whether a caller is still waiting for this send to finish.
    fn is_send_awaited(&self, request_id: RequestId) -> bool;
}
