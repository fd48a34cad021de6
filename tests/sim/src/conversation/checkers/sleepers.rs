//! Checks that programs that sleep between webhooks certify every post and then stop waking each other.
//! Unless a webhook or message is lost, they must do so without relying on the daily alarm.

use crate::conversation::{
    history::{Event, History, WakeCause, abbreviate},
    sleepers::{DAY, HOUR},
};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    let mut caused_us = 0;
    for happened in &history.events {
        match happened.event {
            Event::Woken(WakeCause::Webhook) if happened.at_us > caused_us + HOUR / 3 => {
                found.push(format!(
                    "{} is still woken, long after any post, visit or alarm",
                    happened.member
                ));
                break;
            }
            Event::Woken(WakeCause::Post | WakeCause::Visit | WakeCause::Alarm) => caused_us = happened.at_us,
            _ => {}
        }
    }
    let mut until = history.sleep_until;
    if !history.is_disturbed_asleep {
        until = until.min(history.events.partition_point(|happened| happened.at_us < DAY));
    }
    for (member, post) in history.uncertified_posts(until) {
        found.push(format!(
            "{member} sleeps without having certified {}",
            abbreviate(&post)
        ));
    }
    found
}
