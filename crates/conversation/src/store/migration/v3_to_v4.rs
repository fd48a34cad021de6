//! Moves conversations from public topics to private ones (decision 0023). History, locks and evidence stay unchanged.

use conclave_crypto::{RouterInstanceId, canonical_json};

use crate::store::rows::{
    Consent, Feed, IdentityBindingRow, MembershipRow, OutboundRow, PostIntentRow, ProposalLockRow, Sequence,
    SequenceRow, TransportCursorRow, WatchedConversationRow,
};
use crate::store::{Corruption, Key, Row, Snapshot, Table, Write};
use crate::values::ActionCore;

/// No Router has this instance. A cursor that names it makes the engine read the new topic from its start, and ask the
/// members for the records that it missed on the old topic.
const OLD_TOPIC: RouterInstanceId = RouterInstanceId::from_bytes(*b"public topic, v3");

pub(super) fn migrate(rows: &Snapshot) -> Result<Vec<Write>, Corruption> {
    let mut writes = Vec::new();
    // Old invitations and cursors refer to public topics. A beginner invites again after its own migration.
    for table in [Table::WatchedConversations, Table::TransportCursors] {
        for key in rows.keys(table).cloned() {
            writes.push(Write::Delete { table, key });
        }
    }
    // Writing a pending message again drops its old invitations.
    for row in rows.rows::<OutboundRow>()? {
        writes.push(row.put());
    }
    let posts = rows.rows::<PostIntentRow>()?;
    let mut next = 0;
    for MembershipRow { conversation_id, .. } in rows.rows()? {
        let lock_key = ProposalLockRow::key_of(conversation_id, None);
        let genesis = rows.row::<ProposalLockRow>(&lock_key)?;
        let beginner = match &genesis {
            Some(lock) => {
                let action = canonical_json::read_object::<ActionCore>(lock.canonical_action_core.as_bytes());
                let action =
                    action.map_err(|error| Corruption::at(Table::ProposalLocks, &lock_key, error))?;
                action.post_intent().author_agent_id
            }
            None => {
                rows.required::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())?
                    .agent_id
            }
        };
        let is_answered = posts.iter().any(|post| post.conversation_id == conversation_id);
        let watched = WatchedConversationRow {
            consent: if is_answered {
                Consent::Accepted
            } else {
                Consent::Admitted
            },
            has_signed: genesis.is_some(),
            ..WatchedConversationRow::request(conversation_id, beginner, next, 0)
        };
        writes.push(watched.put());
        next += 1;
        // A beginning goes on at once: members that never heard of it could not answer a catch-up request.
        if rows.count_below(Table::StagedRecords, &Key::of(conversation_id)) > 0 {
            let cursor = TransportCursorRow {
                feed: Feed::Conversation(conversation_id),
                router_instance_id: OLD_TOPIC,
                position: 0,
            };
            writes.push(cursor.put());
        }
    }
    let name = Sequence::Watch.name().to_owned();
    writes.push(SequenceRow { name, next }.put());
    Ok(writes)
}
