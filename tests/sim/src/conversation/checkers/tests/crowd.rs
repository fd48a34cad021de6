//! Tests the checkers for the lazy engine, which loads conversations on demand.

use super::*;

#[test]
fn rest_checker_rejects_a_send_from_an_idle_conversation_unless_an_envelope_arrived() {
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
fn checkers_report_state_mismatches_and_work_missed_by_the_lazy_engine() {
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
