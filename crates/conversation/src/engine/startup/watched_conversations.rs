//! Loads and verifies the entries of conversations, pending invitations and contacts at startup.

use conclave_crypto::base64url;

use crate::binding::TopicContent;
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::engine::protocol::Conversations;
use crate::engine::protocol::stored::{
    RowVerificationContext, corrupt_row_error, load_membership, require_consistent,
};
use crate::engine::topics::WatchedConversation;
use crate::store::rows::WatchedConversationRow;

/// Loads and verifies the entry of one conversation, pending invitation or contact, and passes the topic's
/// state to the conversation if it is stored. `conversations` must contain all stored conversations.
pub(crate) fn load_watched_conversation(
    mut row: WatchedConversationRow,
    conversations: &mut Conversations,
    local: &LocalAgent,
    trust: &RowVerificationContext<'_>,
) -> Result<WatchedConversation, CorruptRowError> {
    let conversation = conversations.get_mut(&row.conversation_id);
    let membership = match (&conversation, row.canonical_membership.take()) {
        (Some(conversation), None) => conversation.membership().clone(),
        (None, Some(text)) => load_membership(&row, &text, &row.conversation_id, trust)?,
        _ => {
            return Err(corrupt_row_error(
                &row,
                "the membership is stored twice or not at all",
            ));
        }
    };
    require_consistent(
        &row,
        membership.contains(&row.beginner_agent_id),
        "the initiator is not a member",
    )?;
    let has_lock = conversation
        .as_ref()
        .is_some_and(|stored| stored.has_started() || stored.is_locked());
    require_consistent(
        &row,
        row.has_signed || !has_lock,
        "a GENESIS is locked but not marked as signed",
    )?;
    let signatures = std::mem::take(&mut row.topic_signatures);
    let mut watched = WatchedConversation::new(row, membership, &local.key);
    for text in signatures {
        let content = base64url::decode(&text).unwrap_or_default();
        let is_valid = matches!(TopicContent::parse(&content), Ok(TopicContent::Signature(signature))
            if watched.add_signature(signature, &local.card.agent_id()).is_ok());
        require_consistent(watched.row(), is_valid, "a topic signature does not verify")?;
    }
    if let Some(conversation) = conversation {
        conversation.set_topic(watched.topic_state(&local.card.agent_id()));
    }
    Ok(watched)
}
