//! Delivers each envelope exactly once: history by reading pages, and new envelopes from the shards' pushes.
//! Start at `start_next_read` and `on_push`.
//!
//! Each topic registration tracks the last id queued for the client (`delivered`) and the highest id known to
//! exist (`wanted`). A push includes the previous id on its topic, and is delivered only if it leaves no gap;
//! otherwise the session reads from `delivered`. As a result, no envelope is skipped or repeated when pushes
//! are lost, duplicated or late, or when shards hibernate or restart (API-254).
//!
//! Registrations that are behind are served round robin. Only one read is in flight across all shards, so
//! frames follow the same order: between two history frames for one registration, every other registration
//! with pending history receives one (API-261).

use conclave_grpc_web::Status;
use conclave_limits::TransferKind;
use conclave_proto::conclave::internal::v1::{
    StoredEnvelope, TopicPosition,
    from_shard::{Link, Page, Push, Run},
    to_shard::{Message as Outgoing, Read},
};
use prost::Message as _;

use super::{output_queue::FRAME_ENVELOPES_MAX, state_machine::Session, topic_registrations::RegistrationId};
use crate::messages::envelope_meta::{SEQUENCE_ID_MAX, envelope_topic};

/// Maximum topics per read.
const READ_TOPICS: usize = 1_024;
/// The round-robin quantum: how many bytes of envelope bodies one topic can read per turn.
const QUANTUM_BYTES: u64 = 256 << 10;
/// The budget for envelope bodies in one read, in bytes. Once it is spent, the shard does not move on to
/// another topic.
const READ_BYTES: u64 = 1 << 20;
/// The memory to allow for the response to a read, in bytes. A response can exceed `READ_BYTES`, because
/// envelopes are never split.
const PAGE_BYTES: usize = 2 << 20;

/// An in-flight history read from a shard. Records the registrations that it covers, each with its `wanted`
/// id (the highest id known to exist) at the time of the request.
#[derive(Debug)]
pub(super) struct PendingRead {
    id: u64,
    link_index: usize,
    requested: Vec<(RegistrationId, u64)>,
    pub(super) has_waited: bool,
}

impl Session {
    pub(super) fn on_page(&mut self, link_index: usize, page: Page, now_ns: u64) -> Result<(), Status> {
        let bytes = page.encoded_len();
        self.charges.pay_page(bytes);
        // Ignore a duplicate page or the response to an abandoned read. Its envelopes have already been
        // queued, or will be read again.
        let matches_page = |read: &mut PendingRead| (read.id, read.link_index) == (page.id, link_index);
        if let Some(delay_ms) = page.delay_ms
            && self.read.as_mut().is_some_and(matches_page)
        {
            self.abandon_read(link_index);
            self.charges.read_delay_ms = Some(u32::try_from(delay_ms).unwrap_or(u32::MAX));
        }
        if self.read.as_mut().is_some_and(matches_page) && !self.reserve_page(bytes, now_ns) {
            self.abandon_read(link_index);
        }
        let Some(read) = self.read.take_if(matches_page) else {
            return Ok(());
        };
        if self.updates.is_ended {
            return Ok(());
        }
        self.outbox.record_page_cost(&page);
        let reached = page.runs.len();
        if reached == 0 || reached > read.requested.len() {
            return Err(Status::internal(
                "a shard returned the wrong number of runs for the requested topics",
            ));
        }
        for (id, _) in read.requested.iter().skip(reached).rev() {
            self.registrations.requeue_front(*id);
        }
        for ((id, wanted), run) in read.requested.into_iter().zip(page.runs) {
            self.deliver_history_run(id, wanted, run)?;
        }
        Ok(())
    }

    fn deliver_history_run(
        &mut self,
        id: RegistrationId,
        head_at_request: u64,
        run: Run,
    ) -> Result<(), Status> {
        // Deliver nothing if the registration was removed during the read (API-253).
        let Some(registration) = self.registrations.get(id) else {
            return Ok(());
        };
        let delivered = registration.delivered;
        let fresh: Vec<StoredEnvelope> = run
            .envelopes
            .into_iter()
            .skip_while(|stored| envelope_sequence_id(stored) <= delivered)
            .collect();
        if !fresh.is_sorted_by(|one, next| envelope_sequence_id(one) < envelope_sequence_id(next)) {
            return Err(Status::internal("a shard returned envelopes out of order"));
        }
        let ids: Vec<u64> = fresh.iter().map(envelope_sequence_id).collect();
        let taken = self.output.push_history(fresh)?;
        let delivered = ids[..taken].last().map_or(delivered, |last| *last);
        self.registrations.mark_delivered(id, delivered);
        let has_more = run.has_more || taken < ids.len();
        if has_more {
            self.registrations.record_available_sequence_id(id, delivered + 1);
        } else if delivered < head_at_request {
            return Err(Status::unavailable(
                "an envelope was deleted before it could be delivered",
            ));
        }
        self.registrations.finish_read(id);
        self.unmute_if_caught_up(id);
        Ok(())
    }

    /// Handles new envelopes pushed by a shard. Each one is charged to the caller's rate limits, whether or
    /// not it is delivered.
    pub(super) fn on_push(&mut self, push: Push, now_ns: u64) -> Result<(), Status> {
        let mut skipped_bytes = 0;
        for link in push.links {
            let bytes = link.encoded_len();
            if !self.deliver_pushed_envelope(link, bytes, now_ns)? {
                skipped_bytes += bytes.next_multiple_of(1_024);
            }
        }
        self.charges.pay_skipped_bytes(skipped_bytes)
    }

    /// Delivers one pushed envelope if it is next on its topic and the limits allow it, and otherwise leaves
    /// it to a later read. Returns whether it was charged to the caller's rate limits; if not, it must be
    /// charged as skipped.
    fn deliver_pushed_envelope(&mut self, link: Link, bytes: usize, now_ns: u64) -> Result<bool, Status> {
        let stored = link.stored.unwrap_or_default();
        let Some(id) = self.registrations.find(envelope_topic(&stored)) else {
            return Ok(false);
        };
        let Some(registration) = self.registrations.get(id) else {
            return Ok(false);
        };
        let sequence_id = envelope_sequence_id(&stored);
        if sequence_id <= registration.delivered || self.updates.is_ended {
            return Ok(false);
        }
        let is_next = !registration.is_behind() && link.previous <= registration.delivered;
        let is_due = registration.is_live && is_next;
        let is_paid = match is_due {
            true => self.charges.pay_delivery(bytes),
            // While the stream lags for lack of memory, charge the rate limit for live delivery instead of
            // the one for skipped envelopes, because exhausting the latter ends streams.
            false => self.memory.lag.is_lagging() && self.charges.try_pay_transfer(TransferKind::Live, bytes),
        };
        if is_due && is_paid && self.reserve_output(bytes, now_ns) {
            self.output.push_live(stored)?;
            self.registrations.mark_delivered(id, sequence_id);
        } else {
            self.registrations.record_available_sequence_id(id, sequence_id);
            if !is_paid {
                self.mute_if_flooded(id, bytes.next_multiple_of(1_024));
            }
        }
        self.check_lag(bytes)?;
        Ok(is_paid)
    }

    /// Abandons the shard's pending read and puts its topics back at the front of the queue.
    pub(super) fn abandon_read(&mut self, link_index: usize) {
        let read = self.read.take_if(|read| read.link_index == link_index);
        for (id, _) in read.into_iter().flat_map(|read| read.requested).rev() {
            self.registrations.requeue_front(id);
        }
    }

    /// Starts the next history read if the output queue has space. The read covers consecutive queued topics
    /// that are on the same shard.
    pub(super) fn start_next_read(&mut self) {
        if self.read.is_none() {
            self.memory.end_read();
        }
        let is_waiting = self.read.is_some() || self.charges.read_delay_ms.is_some();
        if is_waiting || self.updates.is_ended || !self.may_read_ahead(PAGE_BYTES) {
            return;
        }
        let mut link_index = None;
        let mut requested = Vec::new();
        let mut positions = Vec::new();
        while requested.len() < READ_TOPICS
            && let Some(id) = self.registrations.next_to_read()
        {
            let Some(registration) = self.registrations.get(id) else {
                continue;
            };
            if *link_index.get_or_insert(registration.link_index()) != registration.link_index() {
                self.registrations.requeue_front(id);
                break;
            }
            positions.push(TopicPosition {
                topic: registration.topic(),
                after: registration.delivered.min(SEQUENCE_ID_MAX),
            });
            requested.push((id, registration.highest_known));
        }
        let Some(link_index) = link_index else {
            self.memory.lag.on_caught_up();
            return;
        };
        self.charges.read_delay_ms = self.start_history_read().err();
        if self.charges.read_delay_ms.is_some() || !self.charges.pay_read() {
            self.memory.end_read();
            for (id, _) in requested.into_iter().rev() {
                self.registrations.requeue_front(id);
            }
            return;
        }
        self.last_read += 1;
        let id = self.last_read;
        self.read = Some(PendingRead {
            id,
            link_index,
            requested,
            has_waited: false,
        });
        self.outbox.push(
            link_index,
            Outgoing::Read(Read {
                id,
                positions,
                max_envelopes: FRAME_ENVELOPES_MAX,
                max_topic_bytes: QUANTUM_BYTES,
                max_bytes: READ_BYTES,
                reader: self.memory.holder.clone(),
            }),
        );
    }
}

fn envelope_sequence_id(stored: &StoredEnvelope) -> u64 {
    let meta = stored.meta.as_ref();
    meta.and_then(|meta| meta.cursor.as_ref())
        .map_or(0, |cursor| cursor.sequence_id)
}
