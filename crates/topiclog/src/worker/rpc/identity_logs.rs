//! Reads a snapshot of each inbox's identity log and replays it (API-232). Start at `read_identity_logs`.
//!
//! A log is append-only, so its consecutive pages form a snapshot as of the time the last page was read. Each
//! page is replayed on arrival, so a log need not fit in memory.

use std::collections::BTreeMap;

use bytes::Bytes;
use conclave_envelope::{Topic, admission::MessageHash, limits::STREAM_FRAME_BYTES};
use conclave_grpc_web::Status;
use conclave_identity::{History, HistoryEntry, IdentityFailure};
use conclave_proto::{
    conclave::internal::v1::{PageRequest, PageResponse, StoredEnvelope, TopicPosition},
    xmtp::backend::v1::{EnvelopeMeta, message_hash::Hash},
};
use futures_util::future::try_join_all;
use prost::Message as _;

use super::{Backend, CallContext, decode_message, memory_bounded_read::SMALL_READ_BYTES, quotas::reader_id};
use crate::{
    messages::envelope_meta::envelope_topic,
    platform::{ObjectName, Platform},
};

/// Maximum log entries per page.
const PAGE_ENTRIES: u32 = 1_000;

/// An inbox's identity log, as read to validate one identity update.
#[derive(Debug)]
pub(super) struct IdentityLog {
    topic: Topic,
    message_hash: MessageHash,
    /// The sequence id of the last entry, or 0 if the log is empty.
    pub(super) head: u64,
    /// Whether the log already contains the update. If so, the replay stops.
    pub(super) is_stored: bool,
    /// The history built by replaying the log, or the error if the log is damaged.
    pub(super) history: Result<History, IdentityFailure>,
}

impl<P: Platform> Backend<P> {
    /// Reads the identity log for each update, which is given as a topic and a message hash. Returns the logs
    /// in the same order.
    pub(super) async fn read_identity_logs(
        &self,
        updates: impl Iterator<Item = (Topic, MessageHash)>,
        context: &CallContext,
    ) -> Result<Vec<IdentityLog>, Status> {
        let mut by_shard: BTreeMap<u32, Vec<(usize, IdentityLog)>> = BTreeMap::new();
        for (index, (topic, message_hash)) in updates.enumerate() {
            let shard = self.routing.shard_for(topic.as_bytes());
            let log = IdentityLog {
                topic,
                message_hash,
                head: 0,
                is_stored: false,
                history: Ok(History::default()),
            };
            by_shard.entry(shard).or_default().push((index, log));
        }
        let reads = by_shard
            .into_iter()
            .map(|(shard, logs)| self.read_shard_logs(shard, logs, context));
        let mut logs: Vec<(usize, IdentityLog)> = try_join_all(reads).await?.into_iter().flatten().collect();
        logs.sort_by_key(|(index, _)| *index);
        Ok(logs.into_iter().map(|(_, log)| log).collect())
    }

    async fn read_shard_logs(
        &self,
        shard: u32,
        mut logs: Vec<(usize, IdentityLog)>,
        context: &CallContext,
    ) -> Result<Vec<(usize, IdentityLog)>, Status> {
        // Pages return topics in order, so every log before a page's last topic has been read completely.
        let mut first = 0;
        let mut max_bytes = SMALL_READ_BYTES;
        loop {
            let _memory = self.acquire_memory(max_bytes, context).await?;
            let positions = logs[first..].iter().map(|(_, log)| TopicPosition {
                topic: Bytes::copy_from_slice(log.topic.as_bytes()),
                after: log.head,
            });
            let request = PageRequest {
                positions: positions.collect(),
                limit: PAGE_ENTRIES,
                max_bytes,
                whole: false,
                reader: reader_id(context),
            };
            let response = self
                .call(ObjectName::Shard(shard), "page", request.encode_to_vec(), context)
                .await?;
            let page: PageResponse = decode_message(response)?;
            let is_last = !page.cut_by_bytes && !page.continuation.is_some_and(|page| page.has_more);
            if page.envelopes.is_empty() && !is_last && max_bytes == STREAM_FRAME_BYTES {
                return Err(Status::internal("a stored envelope exceeds the maximum size"));
            }
            max_bytes = STREAM_FRAME_BYTES;
            let mut rest = &page.envelopes[..];
            while let Some(envelope) = rest.first() {
                let topic = envelope_topic(envelope);
                let length = rest
                    .iter()
                    .take_while(|other| envelope_topic(other) == topic)
                    .count();
                let (run, after) = rest.split_at(length);
                let index = logs[first..]
                    .iter()
                    .position(|(_, log)| log.topic.as_bytes() == topic)
                    .ok_or_else(|| Status::internal("a page contains a topic that was not requested"))?;
                first += index;
                self.replay_entries(&mut logs[first].1, run)?;
                rest = after;
            }
            if is_last {
                return Ok(logs);
            }
        }
    }

    fn replay_entries(&self, log: &mut IdentityLog, run: &[StoredEnvelope]) -> Result<(), Status> {
        let mut entries = Vec::with_capacity(run.len());
        for stored in run {
            let (head, entry) = to_history_entry(stored)
                .ok_or_else(|| Status::internal("a stored envelope is missing its id, timestamp or hash"))?;
            log.head = head;
            log.is_stored |= entry.message_hash == log.message_hash;
            entries.push(entry);
        }
        if !log.is_stored
            && let Ok(history) = &mut log.history
            && let Err(damage) = history.extend(&entries, &mut self.isolate.state_cache().borrow_mut())
        {
            log.history = Err(damage);
        }
        Ok(())
    }
}

/// Converts a stored envelope to its sequence id and history entry.
fn to_history_entry(stored: &StoredEnvelope) -> Option<(u64, HistoryEntry)> {
    let EnvelopeMeta {
        cursor,
        server_ns,
        message_hash,
        ..
    } = stored.meta.as_ref()?;
    let Some(Hash::Sha256(hash)) = message_hash.as_ref()?.hash.as_ref() else {
        return None;
    };
    let entry = HistoryEntry {
        message_hash: hash.as_ref().try_into().ok()?,
        server_ns: *server_ns,
        stored: stored.envelope.clone(),
    };
    Some((cursor.as_ref()?.sequence_id, entry))
}
