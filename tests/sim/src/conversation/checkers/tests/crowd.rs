//! Tests the checkers for the lazy engine, which loads conversations on demand.

use super::*;

#[test]
fn checker_rejects_a_send_from_a_reloaded_idle_conversation_that_received_no_message() {
    for is_written_to in [false, true] {
        let mut history = empty_history(2);
        history.lazy = Some(0);
        let conversation = CONVERSATION;
        let is_done = true;
        history.push(
            0,
            0,
            Event::Unloaded {
                conversation,
                is_done,
            },
        );
        history.push(0, 0, Event::Loaded(conversation));
        if is_written_to {
            let feed = Feed::Conversation(conversation);
            let instance = router_instance(0);
            history.push(
                0,
                0,
                Event::Handed {
                    feed,
                    instance,
                    position: 1,
                },
            );
        }
        history.add_message(0, MessageSummary::Proposal(action(11)));
        assert_eq!(rejects(rest::check, &history), !is_written_to);
    }
}

#[test]
fn checkers_fail_if_on_demand_loading_differs_from_a_full_load_or_misses_pending_work() {
    let mut history = empty_history(2);
    let what = "a lock".into();
    let lazy = "absent".into();
    let whole = "held".into();
    history.push(0, 0, Event::Differs { what, lazy, whole });
    assert!(rejects(same_as_start::check, &history) && !rejects(nothing_due::check, &history));
    let conversation = CONVERSATION;
    let work = "sign";
    history.push(0, 0, Event::Overlooked { conversation, work });
    assert!(rejects(nothing_due::check, &history));
}
