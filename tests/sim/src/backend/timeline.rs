//! Formats the backend simulation's history for reports.

use super::history::History;
use crate::report::Timeline;

impl Timeline for History {
    fn events(&self) -> Vec<(u64, String)> {
        let attempts = self.attempts.iter();
        let attempts = attempts.map(|attempt| (attempt.invoked_ns, attempt.to_string()));
        let notes = self.notes.iter();
        let notes = notes.map(|note| (note.at_ns, format!("-- {}", note.text)));
        attempts.chain(notes).collect()
    }

    fn streams(&self) -> Vec<String> {
        let streams = self.streams.iter().map(ToString::to_string);
        let subscriptions = self.subscriptions.iter().map(ToString::to_string);
        streams.chain(subscriptions).collect()
    }

    fn entries_mentioning(&self, ids: &[u64]) -> Vec<String> {
        let has_id = |text: &String| {
            text.split(|letter: char| !letter.is_ascii_digit())
                .any(|word| word.parse().is_ok_and(|id| ids.contains(&id)))
        };
        let attempts = self.attempts.iter().map(ToString::to_string);
        let streams = self.streams.iter().map(ToString::to_string);
        attempts.chain(streams).filter(has_id).collect()
    }
}
