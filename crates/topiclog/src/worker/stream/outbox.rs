//! Queues a session's messages to its shards, and makes a busy session yield to other calls.
//!
//! When the Worker and the shards share a thread, as in workerd, their messages never touch the network. A
//! session that sends each request as soon as the previous response arrives would stop that thread from
//! accepting any other call. The outbox therefore counts the work that the session causes, and at a threshold
//! holds back its messages until the driver has waited on a timer.

use std::collections::VecDeque;

use conclave_proto::conclave::internal::v1::{ToShard, from_shard::Page, to_shard::Message};
use prost::Message as _;

/// The units of work after which a session pauses to let other calls run. One unit is a topic registered or
/// removed, or an envelope read.
const WORK_PER_PAUSE: usize = 1_024;
/// The fixed cost of each message in units of work, so that many small reads also trigger a pause.
const WORK_PER_MESSAGE: usize = 16;
/// The number of envelope bytes that count as one additional unit of work.
const BYTES_PER_WORK: usize = 1_024;

/// A FIFO queue of messages for shards, each with the index of its link (shard connection).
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

    /// Adds the envelopes in `page` to the work done since the last pause. The cost of a read is only known
    /// once its response arrives.
    pub(super) fn record_page_cost(&mut self, page: &Page) {
        for stored in page.runs.iter().flat_map(|run| &run.envelopes) {
            self.work_since_pause += 1 + stored.envelope.len() / BYTES_PER_WORK;
        }
    }

    /// Returns whether the work limit has been reached and messages are being held back until
    /// [`Outbox::end_pause`] is called.
    pub(super) fn needs_pause(&self) -> bool {
        self.work_since_pause >= WORK_PER_PAUSE && !self.messages.is_empty()
    }

    pub(super) fn end_pause(&mut self) {
        self.work_since_pause = 0;
    }
}
