//! Queues a session's messages to its shards, and makes a busy session pause.
//!
//! Where the Worker and the shards share a thread, as in workerd, their messages never touch the network. A session
//! that sends each request as soon as the last one is answered keeps that thread from accepting any other call. So the
//! outbox counts the work the session causes. At a limit it sends nothing until the driver has waited for a timer.

use std::collections::VecDeque;

use conclave_proto::conclave::internal::v1::{ToShard, from_shard::Page, to_shard::Message};
use prost::Message as _;

/// The work after which a session pauses. One unit is a topic registered or removed, or an envelope read.
const WORK_PER_PAUSE: usize = 1_024;
/// The work of a message itself, so that many small reads also lead to a pause.
const WORK_PER_MESSAGE: usize = 16;
/// Each block of this many bytes in an envelope adds one unit of work.
const BYTES_PER_WORK: usize = 1_024;

/// Messages for shards, each with the index of its link, in the order they are sent.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    messages: VecDeque<(usize, Message)>,
    work_since_pause: usize,
}

impl Outbox {
    pub(super) fn push(&mut self, link_index: usize, message: Message) {
        self.messages.push_back((link_index, message));
    }

    /// Takes and encodes the messages that may be sent before the next pause.
    pub(super) fn take(&mut self) -> Vec<(usize, Vec<u8>)> {
        let mut taken = Vec::new();
        while !self.needs_pause()
            && let Some((link_index, message)) = self.messages.pop_front()
        {
            self.work_since_pause += WORK_PER_MESSAGE;
            if let Message::Register(register) = &message {
                self.work_since_pause += register.topics.len() + register.removes.len();
            }
            taken.push((
                link_index,
                ToShard {
                    message: Some(message),
                }
                .encode_to_vec(),
            ));
        }
        taken
    }

    /// Counts the work of a read, which only its answer shows.
    pub(super) fn count_page(&mut self, page: &Page) {
        for stored in page.runs.iter().flat_map(|run| &run.envelopes) {
            self.work_since_pause += 1 + stored.envelope.len() / BYTES_PER_WORK;
        }
    }

    /// Whether a message waits for [`Outbox::end_pause`].
    pub(super) fn needs_pause(&self) -> bool {
        self.work_since_pause >= WORK_PER_PAUSE && !self.messages.is_empty()
    }

    pub(super) fn end_pause(&mut self) {
        self.work_since_pause = 0;
    }
}
