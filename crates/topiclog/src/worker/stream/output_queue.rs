//! The bounded queue of a stream's output. `pop_frame` packs envelopes into a frame when the client takes it.
//!
//! A *run* is a series of envelopes from one topic. Several runs can share a frame, but a run is never split.
//! Runs are sent in queue order, which preserves fairness between topics (API-261).

use std::collections::VecDeque;

use conclave_envelope::limits::STREAM_FRAME_BYTES;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    StoredEnvelope, StoredMessages, StoredMessagesFrame, stored_messages_frame::Response,
};
use prost::{Message as _, encoding::encoded_len_varint};

use crate::worker::isolate::activity_metrics::NOT_READING;

/// History may fill only 1/`HISTORY_DIVISOR` of the queue, to leave room for live envelopes.
const HISTORY_DIVISOR: usize = 2;

/// Maximum envelopes per frame. Published browser clients end the stream if a frame has more.
pub const FRAME_ENVELOPES_MAX: u32 = 128;

/// The bytes that a frame needs in addition to its envelopes: two protobuf tags and two lengths.
const FRAME_OVERHEAD_BYTES: usize = 12;

/// The kind of stream that frames are encoded for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StreamKind {
    /// SubscribeStatic.
    Static,
    /// Subscribe.
    Bidirectional,
}

/// An encoded outgoing frame.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Frame {
    pub(super) bytes: Vec<u8>,
    /// The nonce, if this frame is a Ping.
    pub(super) ping: Option<u64>,
}

#[derive(Debug)]
enum OutputItem {
    /// An already encoded frame.
    Frame(Frame),
    /// A series of envelopes from one topic, and their encoded length within a frame.
    Run(Vec<StoredEnvelope>, usize),
}

#[derive(Debug)]
pub(super) struct OutputQueue {
    kind: StreamKind,
    items: VecDeque<OutputItem>,
    bytes: usize,
    bytes_max: usize,
    frame_bytes_max: usize,
    max_response_bytes: usize,
}

impl OutputQueue {
    /// Creates a queue that holds up to `bytes_max` bytes. Envelope frames are limited to
    /// `STREAM_FRAME_BYTES` or `max_response_bytes`, whichever is smaller.
    pub(super) fn new(kind: StreamKind, bytes_max: usize, max_response_bytes: u64) -> Self {
        let to_length = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
        Self {
            kind,
            items: VecDeque::new(),
            bytes: 0,
            bytes_max,
            frame_bytes_max: to_length(max_response_bytes.min(STREAM_FRAME_BYTES)),
            max_response_bytes: to_length(max_response_bytes),
        }
    }

    pub(super) fn kind(&self) -> StreamKind {
        self.kind
    }

    /// Returns the number of queued bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the queue's capacity, which is the limit on [`OutputQueue::bytes`].
    pub(super) fn bytes_max(&self) -> usize {
        self.bytes_max
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns whether the queue can accept `more` bytes of history. An empty queue always can.
    pub(super) fn has_room_for_history(&self, more: usize) -> bool {
        self.bytes == 0 || self.bytes.saturating_add(more) <= self.bytes_max / HISTORY_DIVISOR
    }

    /// Queues a control frame.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the frame exceeds `max_response_bytes` or the queue is full.
    pub(super) fn push_frame(&mut self, bytes: Vec<u8>) -> Result<(), Status> {
        self.push_encoded(Frame { bytes, ping: None })
    }

    /// Queues a Ping.
    ///
    /// # Errors
    /// Fails under the same conditions as [`OutputQueue::push_frame`].
    pub(super) fn push_ping(&mut self, bytes: Vec<u8>, nonce: u64) -> Result<(), Status> {
        self.push_encoded(Frame {
            bytes,
            ping: Some(nonce),
        })
    }

    fn push_encoded(&mut self, frame: Frame) -> Result<(), Status> {
        if frame.bytes.len() > self.max_response_bytes {
            return Err(Status::resource_exhausted(format!(
                "a frame of {} bytes exceeds max_response_bytes",
                frame.bytes.len()
            )));
        }
        if self.bytes > self.bytes_max {
            return Err(self.fail_stalled_client());
        }
        self.bytes += frame.bytes.len();
        self.items.push_back(OutputItem::Frame(frame));
        Ok(())
    }

    pub(super) fn clear(&mut self) {
        self.items = VecDeque::new();
        self.bytes = 0;
    }

    /// Clears the queue and returns the error for a client that has stopped reading.
    pub(super) fn fail_stalled_client(&mut self) -> Status {
        self.clear();
        Status::resource_exhausted(NOT_READING)
    }

    /// Queues as many of a topic's envelopes as fit in one frame, and returns how many were queued.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the first envelope is too large for a frame.
    pub(super) fn push_history(&mut self, mut envelopes: Vec<StoredEnvelope>) -> Result<usize, Status> {
        let mut length = 0;
        let fitting = envelopes
            .iter()
            .take(FRAME_ENVELOPES_MAX as usize)
            .take_while(|envelope| {
                length += length_in_frame(envelope);
                length + FRAME_OVERHEAD_BYTES <= self.frame_bytes_max
            })
            .count();
        if fitting == 0 && !envelopes.is_empty() {
            return Err(Status::resource_exhausted(
                "a stored envelope does not fit in a frame",
            ));
        }
        envelopes.truncate(fitting);
        self.push_envelope_run(envelopes);
        Ok(fitting)
    }

    /// Queues a newly stored envelope.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the envelope is too large for a frame or the queue is full.
    pub(super) fn push_live(&mut self, envelope: StoredEnvelope) -> Result<(), Status> {
        let length = length_in_frame(&envelope);
        if length + FRAME_OVERHEAD_BYTES > self.frame_bytes_max {
            return Err(Status::resource_exhausted(
                "a stored envelope does not fit in a frame",
            ));
        }
        if self.bytes + length > self.bytes_max {
            return Err(self.fail_stalled_client());
        }
        self.push_envelope_run(vec![envelope]);
        Ok(())
    }

    /// Takes the next frame, encoded.
    pub(super) fn pop_frame(&mut self) -> Option<Frame> {
        let mut envelopes = Vec::new();
        let mut length = FRAME_OVERHEAD_BYTES;
        while let Some(item) = self.items.pop_front() {
            match item {
                OutputItem::Frame(frame) if envelopes.is_empty() => {
                    self.bytes -= frame.bytes.len();
                    return Some(frame);
                }
                OutputItem::Run(run, run_length)
                    if envelopes.is_empty()
                        || (length + run_length <= self.frame_bytes_max
                            && envelopes.len() + run.len() <= FRAME_ENVELOPES_MAX as usize) =>
                {
                    self.bytes -= run_length;
                    length += run_length;
                    envelopes.extend(run);
                }
                other => {
                    self.items.push_front(other);
                    break;
                }
            }
        }
        if envelopes.is_empty() {
            return None;
        }
        let messages = StoredMessages { envelopes };
        let response = match self.kind {
            StreamKind::Static => Response::OfStaticStream(messages),
            StreamKind::Bidirectional => Response::Messages(messages),
        };
        let bytes = StoredMessagesFrame {
            response: Some(response),
        }
        .encode_to_vec();
        debug_assert!(
            bytes.len() <= self.frame_bytes_max,
            "a frame must not exceed its budget"
        );
        Some(Frame { bytes, ping: None })
    }

    fn push_envelope_run(&mut self, envelopes: Vec<StoredEnvelope>) {
        if envelopes.is_empty() {
            return;
        }
        let length = envelopes.iter().map(length_in_frame).sum();
        self.bytes += length;
        self.items.push_back(OutputItem::Run(envelopes, length));
    }
}

/// Returns an envelope's encoded size within a frame, including its tag and length prefix.
fn length_in_frame(envelope: &StoredEnvelope) -> usize {
    let length = envelope.encoded_len();
    1 + encoded_len_varint(length as u64) + length
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::OUTPUT_BYTES_MAX;

    fn envelope(bytes: usize) -> StoredEnvelope {
        StoredEnvelope {
            meta: None,
            envelope: vec![7; bytes].into(),
        }
    }

    fn sizes(frame: &Frame) -> Vec<usize> {
        let frame = StoredMessagesFrame::decode(&frame.bytes[..]).expect("a frame");
        let Some(Response::OfStaticStream(messages)) = frame.response else {
            panic!("no messages")
        };
        messages
            .envelopes
            .iter()
            .map(|stored| stored.envelope.len())
            .collect()
    }

    // API-261
    #[test]
    fn pop_frame_packs_runs_of_envelopes_into_frames_without_splitting_a_run() {
        let mut output = OutputQueue::new(StreamKind::Static, OUTPUT_BYTES_MAX, 1_000);
        assert_eq!(output.push_history(vec![envelope(300), envelope(300)]), Ok(2));
        assert_eq!(output.push_history(vec![envelope(200)]), Ok(1));
        assert_eq!(output.push_history(vec![envelope(200), envelope(10)]), Ok(2));
        assert_eq!(
            output.pop_frame().map(|frame| sizes(&frame)),
            Some(vec![300, 300, 200])
        );
        assert_eq!(output.pop_frame().map(|frame| sizes(&frame)), Some(vec![200, 10]));
        assert_eq!((output.pop_frame(), output.bytes), (None, 0));
    }

    // API-254
    #[test]
    fn push_history_accepts_only_as_many_envelopes_as_fit_in_one_frame() {
        let mut output = OutputQueue::new(StreamKind::Static, OUTPUT_BYTES_MAX, 1_000);
        assert_eq!(output.push_history(vec![envelope(600), envelope(600)]), Ok(1));
        assert!(output.push_history(vec![envelope(1_000)]).is_err());
        assert_eq!(output.pop_frame().map(|frame| sizes(&frame)), Some(vec![600]));
    }

    // API-281
    #[test]
    fn push_live_fails_and_clears_the_queue_when_the_client_does_not_read() {
        let mut output = OutputQueue::new(StreamKind::Static, OUTPUT_BYTES_MAX, u64::MAX);
        let rejected = std::iter::repeat_with(|| output.push_live(envelope(1 << 20))).find_map(Result::err);
        assert_eq!(
            rejected.map(|status| status.code),
            Some(conclave_grpc_web::Code::ResourceExhausted)
        );
        assert!(output.is_empty(), "what nobody reads is not kept");
    }

    // API-281
    #[test]
    fn push_frame_enforces_the_frame_and_queue_size_limits() {
        let mut output = OutputQueue::new(StreamKind::Bidirectional, OUTPUT_BYTES_MAX, 1 << 20);
        let too_long = output.push_frame(vec![0; (1 << 20) + 1]).expect_err("refused");
        assert_eq!(too_long.code, conclave_grpc_web::Code::ResourceExhausted);
        let rejected = std::iter::repeat_with(|| output.push_frame(vec![0; 1 << 20])).find_map(Result::err);
        assert_eq!(
            rejected.map(|status| status.code),
            Some(conclave_grpc_web::Code::ResourceExhausted)
        );
    }

    #[test]
    fn history_may_use_only_a_fraction_of_the_output_queue() {
        let mut output = OutputQueue::new(StreamKind::Static, OUTPUT_BYTES_MAX, u64::MAX);
        assert!(output.has_room_for_history(usize::MAX));
        output.push_live(envelope(100)).expect("fits");
        assert!(output.has_room_for_history(OUTPUT_BYTES_MAX / HISTORY_DIVISOR - output.bytes));
        assert!(!output.has_room_for_history(OUTPUT_BYTES_MAX / HISTORY_DIVISOR - output.bytes + 1));
    }

    #[test]
    fn no_frame_exceeds_the_size_limit() {
        for budget in [300_u64, 1_000, 5_000] {
            let mut output = OutputQueue::new(StreamKind::Static, OUTPUT_BYTES_MAX, budget);
            for length in 1..200 {
                output.push_live(envelope(length)).expect("fits");
            }
            while let Some(frame) = output.pop_frame() {
                assert!(frame.bytes.len() as u64 <= budget);
            }
        }
    }
}
