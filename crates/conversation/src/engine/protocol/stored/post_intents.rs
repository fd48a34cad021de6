//! Verifies the local agent's unfinished posts at startup.

use litemap::LiteMap;

use super::{corrupt_row_error, require_consistent};
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::engine::protocol::Chain;
use crate::engine::protocol::authoring::OwnPosts;
use crate::membership::Membership;
use crate::store::Snapshot;
use crate::store::rows::PostIntentRow;
use crate::values::{ClosedSchemaValue, ConversationId, PostIntent};

/// Groups the rows of the unfinished posts by conversation.
pub(crate) fn posts_by_conversation(
    rows: &Snapshot,
) -> Result<LiteMap<ConversationId, Vec<PostIntentRow>>, CorruptRowError> {
    let mut posts: LiteMap<ConversationId, Vec<PostIntentRow>> = LiteMap::new();
    for row in rows.rows::<PostIntentRow>()? {
        posts.entry(row.conversation_id).or_default().push(row);
    }
    Ok(posts)
}

/// Verifies the unfinished posts and adds them, with their send keys, to `intents`, which must already
/// contain the keys of the certified posts.
pub(super) fn load_intents(
    mut posts: Vec<PostIntentRow>,
    intents: &mut OwnPosts,
    chain: &Chain,
    membership: &Membership,
    local: &LocalAgent,
) -> Result<(), CorruptRowError> {
    posts.sort_by_key(|row| row.intent_sequence);
    for row in posts {
        let intent = PostIntent::decode_with_versions(&local.history, row.canonical_intent.as_bytes())
            .map_err(|error| corrupt_row_error(&row, error))?;
        let agrees = row.author_agent_id == intent.author_agent_id
            && row.post_id == intent.post_id
            && row.conversation_id == intent.conversation_id
            && row.membership_hash == intent.membership_hash
            && intent.membership_hash == *membership.hash()
            && intent.author_agent_id == local.card.agent_id();
        require_consistent(&row, agrees, "a column disagrees with the intent")?;
        let is_certified = chain.post(row.author_agent_id, row.post_id).is_some();
        require_consistent(&row, !is_certified, "a certified local post is still unfinished")?;
        let is_unique = intents.add_send_key(row.send_key.clone(), &intent);
        require_consistent(&row, is_unique, "its key is already used by another post")?;
        intents.restore(intent);
    }
    Ok(())
}
