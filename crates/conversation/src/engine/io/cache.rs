//! The inputs and events of a [lazy](crate::engine::Engine::open_lazy) engine's conversation cache.

use super::error::OpenError;
use super::input::RequestId;
use crate::values::ConversationId;

/// An input that only a lazy engine needs. Any other engine ignores it.
#[derive(Clone, Debug)]
pub enum CacheInput {
    /// The host is about to ask about the conversation at this canonical address.
    LoadAddress(String),
    /// The host is about to ask about this conversation.
    Load(ConversationId),
    /// A webhook or a sweep has found an envelope. Its conversation is due once the step is committed.
    NewEnvelope {
        /// The topic, in base64url.
        topic: String,
        /// The envelope's sequence id, or 0 to load the conversation in any case.
        position: u64,
    },
    /// These topics, in base64url, have push subscriptions now. A conversation stays due until its topic has one.
    Subscribed(Vec<String>),
}

/// What a lazy engine reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CacheEvent {
    /// The conversation was verified, and is in memory now.
    Loaded(ConversationId),
    /// The conversation was evicted. Its unacknowledged deliveries can still be acknowledged.
    Unloaded {
        /// The conversation.
        conversation_id: ConversationId,
        /// Its canonical address.
        address: String,
    },
    /// The conversation cannot be loaded, and is tried again after a day. The others go on.
    Quarantined {
        /// Its canonical address.
        address: String,
        /// Why its rows were refused; `None` if its loads have ended in resets again and again.
        damage: Option<OpenError>,
    },
}

/// What only the shell knows about the loaded conversations.
pub trait ShellState {
    /// Whether the engine has got every envelope that this reader's topic had when the reader began, or that came since.
    fn is_read_to_head(&self, reading: u64) -> bool;

    /// Whether a caller still waits for the end of this send.
    fn awaits(&self, request_id: RequestId) -> bool;
}
