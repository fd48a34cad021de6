//! Formats the history of a conversation for reports.

use super::history::{Event, History, abbreviate};
use crate::report::Timeline;

impl Timeline for History {
    fn events(&self) -> Vec<(u64, String)> {
        let notes = self.notes.iter();
        let notes = notes.map(|(at_us, text)| (at_us * 1_000, format!("-- {text}")));
        let with_copy = self.copied.iter().flat_map(|copied| &copied.events);
        let events = self.events.iter().chain(with_copy).filter_map(|happened| {
            let text = describe(&happened.event)?;
            Some((happened.at_us * 1_000, format!("[{}] {text}", happened.member)))
        });
        notes.chain(events).collect()
    }
}

/// Formats an event as one line, or returns `None` for a routine event.
fn describe(event: &Event) -> Option<String> {
    let line = match event {
        Event::Opened => "opens".to_owned(),
        Event::Crashed => "crashes".to_owned(),
        Event::Woken(cause) => format!("is woken: {cause:?}"),
        Event::Settled(standing) => format!("has settled, and shows {} posts", standing.shown.len()),
        Event::Durable(transitions) => {
            let kind = |transition: &conclave_conversation::store::Transition| {
                let text = format!("{transition:?}");
                text.split(['(', ' ']).next().unwrap_or_default().to_owned()
            };
            let boring = [
                "StartOutbound",
                "CompleteOutbound",
                "AdvanceCursor",
                "EnqueueOutbound",
            ];
            let kinds: Vec<_> = transitions
                .iter()
                .map(kind)
                .filter(|kind| !boring.contains(&kind.as_str()))
                .collect();
            if kinds.is_empty() {
                return None;
            }
            format!("durable: {}", kinds.join(" "))
        }
        Event::Left {
            id,
            conversation,
            said,
        } => {
            format!("sends {} of {} {said}", abbreviate(id), abbreviate(conversation))
        }
        Event::Published => "publishes".to_owned(),
        Event::Ordered(_) | Event::Handed { .. } | Event::Junk { .. } => return None,
        Event::Reads { conversation, topic } => {
            format!(
                "reads {} on {}",
                abbreviate(conversation),
                abbreviate(&hex::encode(topic))
            )
        }
        Event::Retired => "stops: its key is used elsewhere".to_owned(),
        Event::StaysRetired => "does not open: its key is used elsewhere".to_owned(),
        Event::Gap(feed) => format!("misses expired envelopes of {feed}"),
        Event::AppliedEarly(record) => format!("applies {} early", abbreviate(record)),
        Event::Bound { post, text, .. } => format!("binds {} {text:?}", abbreviate(post)),
        Event::Sent { request, result } => format!("send {} ends: {result:?}", request.0),
        Event::Fenced {
            conversation,
            is_fenced,
        } => format!(
            "{} is {}",
            abbreviate(conversation),
            if *is_fenced { "fenced" } else { "open" }
        ),
        Event::Delivered(delivery) => format!("is given {}", abbreviate(&delivery.record_hash)),
        Event::Acknowledged(token) => format!("accepts {}", abbreviate(token)),
        Event::Loaded(conversation) => format!("loads {}", abbreviate(conversation)),
        Event::Unloaded {
            conversation,
            is_done,
        } => {
            format!(
                "unloads {}{}",
                abbreviate(conversation),
                if *is_done { "" } else { ", which stays due" }
            )
        }
        Event::Differs { what, .. } => format!("DIFFERS from a whole start in {what}"),
        Event::Overlooked { conversation, work } => {
            format!("OVERLOOKS that it could {work} in {}", abbreviate(conversation))
        }
        Event::Broken { what, text } => format!("BROKEN {what}: {text}"),
    };
    Some(line)
}
