//! Tests the store transitions for transport cursors and watched conversations.

use conclave_conversation::binding::ConversationSecret;
use conclave_conversation::store::TransitionOutcome;
use conclave_conversation::store::rows::*;
use conclave_conversation::store::transition::*;
use conclave_conversation::test_support::sample_rows::*;

use super::{apply, assert_applied, is_conflict, rows, store};

#[test]
fn a_cursor_can_move_backwards_only_when_the_router_instance_changes() {
    let store = store();
    let cursor = |instance: &str, position| AdvanceCursor {
        cursor: TransportCursorRow {
            feed: Feed::Conversation(id(CONVERSATION)),
            router_instance_id: id(instance),
            position,
        },
    };
    assert_applied(&store, cursor("rti_1", 5));
    assert_eq!(apply(&store, cursor("rti_1", 5)), Ok(TransitionOutcome::Existing));
    assert!(is_conflict(apply(&store, cursor("rti_1", 4))));
    assert_applied(&store, cursor("rti_1", 9));
    assert_applied(&store, cursor("rti_2", 1));
}

fn watch(conversation: &str) -> WatchConversation {
    WatchConversation {
        watched: WatchedConversationRow::for_invitation(id(conversation), id(OTHER), 0, 1),
        forget_cursor: false,
    }
}

#[test]
fn a_conversation_secret_can_change_only_until_genesis_is_signed() {
    let store = store();
    let named = |secret: Option<u8>, has_signed| {
        let mut transition = watch(CONVERSATION);
        transition.watched.secret = secret.map(|byte| ConversationSecret::from_bytes([byte; 32]));
        transition.watched.has_signed = has_signed;
        transition
    };
    assert_applied(&store, named(Some(1), false));
    assert_applied(&store, named(Some(2), true));
    for other in [named(Some(1), true), named(None, true), named(Some(2), false)] {
        assert!(is_conflict(apply(&store, other)));
    }
}

#[test]
fn unwatching_deletes_an_invitation_cursor_but_conflicts_for_a_stored_conversation() {
    let store = store();
    assert!(is_conflict(apply(
        &store,
        UnwatchConversation {
            conversation_id: id(CONVERSATION)
        }
    )));
    assert_applied(&store, watch("cnv_2"));
    assert_eq!(apply(&store, watch("cnv_2")), Ok(TransitionOutcome::Existing));
    let cursor = TransportCursorRow {
        feed: Feed::Conversation(id("cnv_2")),
        router_instance_id: id("rti_1"),
        position: 3,
    };
    assert_applied(&store, AdvanceCursor { cursor });
    let drop = || UnwatchConversation {
        conversation_id: id("cnv_2"),
    };
    assert_applied(&store, drop());
    assert!(rows::<TransportCursorRow>(&store).is_empty());
    assert_eq!(apply(&store, drop()), Ok(TransitionOutcome::Existing));
}
