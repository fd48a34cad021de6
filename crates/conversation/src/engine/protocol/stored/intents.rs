//! Verifies the local agent's unfinished posts at startup.

use litemap::LiteMap;

use super::{corrupt, require};
use crate::engine::io::{Corruption, Local};
use crate::engine::protocol::Conversation;
use crate::engine::protocol::intents::Intent;
use crate::store::Snapshot;
use crate::store::rows::PostIntentRow;
use crate::values::{ClosedValue, ConversationId, PostIntent};

/// Groups the rows of the unfinished posts by conversation.
pub(crate) fn posts_by_conversation(
    rows: &Snapshot,
) -> Result<LiteMap<ConversationId, Vec<PostIntentRow>>, Corruption> {
    let mut posts: LiteMap<ConversationId, Vec<PostIntentRow>> = LiteMap::new();
    for row in rows.rows::<PostIntentRow>()? {
        posts.entry(row.conversation_id).or_default().push(row);
    }
    Ok(posts)
}

/// Gives a conversation its unfinished posts and their keys. It must know its certified posts already.
pub(super) fn load_intents(
    mut posts: Vec<PostIntentRow>,
    conversation: &mut Conversation,
    local: &Local,
) -> Result<(), Corruption> {
    conclave_crypto::sort::by_key(&mut posts, |row| row.intent_sequence);
    for row in posts {
        let intent = PostIntent::decode_over(&local.history, row.canonical_intent.as_bytes())
            .map_err(|error| corrupt(&row, error))?;
        let agrees = row.author_agent_id == intent.author_agent_id
            && row.post_id == intent.post_id
            && row.conversation_id == intent.conversation_id
            && row.membership_hash == intent.membership_hash
            && intent.membership_hash == *conversation.membership.hash()
            && intent.author_agent_id == local.card.agent_id();
        require(&row, agrees, "a column disagrees with the intent")?;
        let is_certified = conversation
            .ordinal_of(row.author_agent_id, row.post_id)
            .is_some();
        require(&row, !is_certified, "a certified local post is not finished")?;
        let is_unique = row
            .send_key
            .clone()
            .is_none_or(|key| conversation.send_keys.insert(key, &intent));
        require(&row, is_unique, "another post of the conversation has its key")?;
        conversation.intents.push_back(Intent {
            intent,
            waiting: Vec::new(),
        });
    }
    Ok(())
}
