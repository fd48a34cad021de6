//! Finds the streams to ask for their topics, among those that a shard had before it lost its memory.
//!
//! Asking a stream costs two messages and a registration. So a publish asks only the streams whose filter matches.

use std::collections::BTreeSet;

use super::topic_filter::{Mark, TopicFilter, mark_of};
use crate::platform::SocketId;

#[derive(Debug, Default)]
pub(super) struct Sleepers {
    /// The streams that nobody has asked yet.
    unasked: BTreeSet<SocketId>,
    /// The marks of all filters, sorted.
    marks: Vec<(Mark, SocketId)>,
    /// The streams whose filter matches every topic.
    unfiltered: Vec<SocketId>,
}

impl Sleepers {
    pub(super) fn new(streams: impl Iterator<Item = (SocketId, TopicFilter)>) -> Self {
        let mut sleepers = Self::default();
        for (socket, filter) in streams {
            sleepers.unasked.insert(socket);
            match filter {
                TopicFilter::Only(marks) => sleepers
                    .marks
                    .extend(marks.into_iter().map(|mark| (mark, socket))),
                TopicFilter::Any => sleepers.unfiltered.push(socket),
            }
        }
        sleepers.marks.sort_unstable();
        sleepers
    }

    /// Returns the streams that may want one of `topics`. No stream is returned twice.
    pub(super) fn take_matching(&mut self, topics: &mut dyn Iterator<Item = &[u8]>) -> Vec<SocketId> {
        if self.unasked.is_empty() {
            *self = Self::default();
            return Vec::new();
        }
        let mut matching = std::mem::take(&mut self.unfiltered);
        for wanted in topics.map(mark_of).collect::<BTreeSet<Mark>>() {
            let first = self.marks.partition_point(|(mark, _)| *mark < wanted);
            let found = self.marks[first..].iter().take_while(|(mark, _)| *mark == wanted);
            matching.extend(found.map(|(_, socket)| *socket));
        }
        matching.retain(|socket| self.unasked.remove(socket));
        matching
    }

    /// Returns all streams that were not returned before.
    pub(super) fn take_all(&mut self) -> Vec<SocketId> {
        std::mem::take(self).unasked.into_iter().collect()
    }
}
