//! Query and QueryNewest: calls the shards involved and merges the results (contract section 4).
//!
//! The first attempt asks all shards at once, each for an equal part of the memory that the read has acquired. If that is
//! too little, the next attempt asks one shard after the other for what is left.

use std::collections::BTreeMap;

use bytes::Bytes;
use conclave_envelope::request::{NewestPlan, ReadPlan, RequestFailure, TopicPosition};
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{self as internal, NewestRequest, PageRequest, PageResponse},
    xmtp::backend::v1::Continuation,
};
use futures_util::future::try_join_all;
use prost::Message as _;

use super::{Backend, CallContext, decode_message, quotas::reader};
use crate::{
    platform::{ObjectName, Platform},
    shard::too_long,
};

impl<P: Platform> Backend<P> {
    pub(super) async fn query(&self, message: Bytes, context: &CallContext) -> Result<P::Passed, Status> {
        let plan = ReadPlan::decode(message, &self.configuration.limits).map_err(|error| invalid(&error))?;
        self.meter(&context.caller)
            .check_may_read(plan.positions.iter().map(|position| &position.topic))?;
        let mut by_shard: BTreeMap<u32, Vec<internal::TopicPosition>> = BTreeMap::new();
        for position in &plan.positions {
            let shard = self.routing.shard_of(position.topic.as_bytes());
            by_shard.entry(shard).or_default().push(to_internal(position));
        }
        if by_shard.is_empty() {
            let continuation = Some(Continuation { has_more: false });
            let page = PageResponse {
                continuation,
                ..PageResponse::default()
            };
            return Ok(passed(&page));
        }
        let read = async |bytes, at_once| {
            self.read_pages(&by_shard, plan.limit, bytes, at_once, context)
                .await
        };
        self.read_within_memory(context, by_shard.len() > 1, read).await
    }

    async fn read_pages(
        &self,
        by_shard: &BTreeMap<u32, Vec<internal::TopicPosition>>,
        limit: u32,
        bytes: u64,
        at_once: bool,
        context: &CallContext,
    ) -> Result<P::Passed, Status> {
        let max_response_bytes = self.configuration.limits.max_response_bytes;
        let whole = by_shard.len() == 1;
        let request = |shard: u32, limit: u32, bytes: u64| {
            let (positions, max_bytes) = (by_shard[&shard].clone(), bytes.min(max_response_bytes));
            PageRequest {
                positions,
                limit,
                max_bytes,
                whole,
                reader: reader(context),
            }
            .encode_to_vec()
        };
        let mut shards = by_shard.keys().copied();
        if whole && let Some(shard) = shards.next() {
            return self
                .call_passing(
                    ObjectName::Shard(shard),
                    "page",
                    request(shard, limit, bytes),
                    context,
                )
                .await;
        }
        let read = async |shard, limit, bytes| -> Result<PageResponse, Status> {
            let request = request(shard, limit, bytes);
            decode_message(
                self.call(ObjectName::Shard(shard), "page", request, context)
                    .await?,
            )
        };
        let mut pages = Vec::new();
        if at_once {
            pages =
                try_join_all(shards.map(|shard| read(shard, limit, bytes / by_shard.len() as u64))).await?;
        } else {
            let (mut room, mut bytes_left) = (limit, bytes);
            for shard in shards {
                // A full page still has to know whether more is eligible.
                let page = read(shard, room.max(1), bytes_left).await?;
                let is_last = page.cut_by_bytes || page.envelopes.len() > room as usize;
                for stored in &page.envelopes {
                    room = room.saturating_sub(1);
                    bytes_left = bytes_left.saturating_sub(stored.envelope.len() as u64);
                }
                pages.push(page);
                if is_last {
                    break;
                }
            }
        }
        merge(pages, limit, max_response_bytes).map(|page| passed(&page))
    }

    pub(super) async fn query_newest(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let plan =
            NewestPlan::decode(message, &self.configuration.limits).map_err(|error| invalid(&error))?;
        self.meter(&context.caller).check_may_read(&plan.topics)?;
        let mut by_shard: BTreeMap<u32, Vec<Bytes>> = BTreeMap::new();
        for topic in &plan.topics {
            let shard = self.routing.shard_of(topic.as_bytes());
            by_shard
                .entry(shard)
                .or_default()
                .push(Bytes::copy_from_slice(topic.as_bytes()));
        }
        let max_response_bytes = self.configuration.limits.max_response_bytes;
        let read_shard = |shard: &u32, bytes: u64| {
            let request = NewestRequest {
                topics: by_shard[shard].clone(),
                include_full_envelope: plan.include_full_envelope,
                max_bytes: bytes.min(max_response_bytes),
                reader: reader(context),
            };
            self.call(
                ObjectName::Shard(*shard),
                "newest",
                request.encode_to_vec(),
                context,
            )
        };
        // Concatenating protobuf messages merges their repeated fields, so no decoding is needed.
        let read = async |bytes: u64, at_once| {
            if at_once {
                let calls = by_shard
                    .keys()
                    .map(|shard| read_shard(shard, bytes / by_shard.len() as u64));
                return Ok(try_join_all(calls).await?.concat());
            }
            let (mut parts, mut bytes_left) = (Vec::new(), bytes);
            for shard in by_shard.keys() {
                let part = read_shard(shard, bytes_left).await?;
                bytes_left = bytes_left.saturating_sub(part.len() as u64);
                parts.push(part);
            }
            Ok(parts.concat())
        };
        self.read_within_memory(context, true, read).await
    }
}

fn passed<R: From<Bytes>>(page: &PageResponse) -> R {
    Bytes::from(page.encode_to_vec()).into()
}

/// Concatenates the shards' pages up to `limit` envelopes, with an exact `has_more`.
///
/// Fails if a shard's page hit the byte limit before `limit` was reached, because the full page would be too large for
/// a response.
fn merge(pages: Vec<PageResponse>, limit: u32, max_bytes: u64) -> Result<PageResponse, Status> {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut merged = PageResponse::default();
    let mut has_more = false;
    for page in pages {
        let room = limit - merged.envelopes.len();
        if page.cut_by_bytes && page.envelopes.len() < room {
            return Err(too_long(max_bytes));
        }
        has_more |= page.envelopes.len() > room
            || page.cut_by_bytes
            || page
                .continuation
                .is_some_and(|continuation| continuation.has_more);
        merged.envelopes.extend(page.envelopes.into_iter().take(room));
    }
    merged.continuation = Some(Continuation { has_more });
    Ok(merged)
}

fn to_internal(position: &TopicPosition) -> internal::TopicPosition {
    internal::TopicPosition {
        topic: Bytes::copy_from_slice(position.topic.as_bytes()),
        after: position.cursor.min(crate::sequencer::SEQUENCE_ID_MAX),
    }
}

pub(super) fn invalid(failure: &RequestFailure) -> Status {
    Status::invalid_argument(failure.to_string())
}

#[cfg(test)]
mod tests {
    use conclave_proto::conclave::internal::v1::StoredEnvelope;

    use super::*;

    fn page(count: usize, has_more: bool, cut_by_bytes: bool) -> PageResponse {
        PageResponse {
            envelopes: vec![StoredEnvelope::default(); count],
            continuation: Some(Continuation { has_more }),
            cut_by_bytes,
        }
    }

    fn merged(pages: Vec<PageResponse>) -> Option<(usize, bool)> {
        let merged = merge(pages, 10, 1).ok()?;
        Some((merged.envelopes.len(), merged.continuation?.has_more))
    }

    // API-240
    #[test]
    fn a_merged_page_is_exact_about_what_is_left() {
        assert_eq!(merged(vec![]), Some((0, false)));
        assert_eq!(
            merged(vec![page(4, false, false), page(6, false, false)]),
            Some((10, false))
        );
        assert_eq!(
            merged(vec![page(4, false, false), page(7, false, false)]),
            Some((10, true))
        );
        assert_eq!(
            merged(vec![page(10, true, false), page(0, false, false)]),
            Some((10, true))
        );
        assert_eq!(
            merged(vec![page(10, false, false), page(1, false, false)]),
            Some((10, true))
        );
    }

    // API-283
    #[test]
    fn a_page_cut_by_bytes_fails_only_where_its_missing_rows_are_needed() {
        assert_eq!(
            merged(vec![page(10, false, false), page(3, false, true)]),
            Some((10, true))
        );
        assert_eq!(
            merged(vec![page(7, false, false), page(3, false, true)]),
            Some((10, true))
        );
        assert_eq!(merged(vec![page(6, false, false), page(3, false, true)]), None);
    }
}
