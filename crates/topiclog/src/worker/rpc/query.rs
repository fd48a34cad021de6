//! Query and QueryNewest: calls the shards involved and merges the results (contract section 4).

use std::collections::BTreeMap;

use bytes::Bytes;
use conclave_envelope::request::{QueryNewestPlan, ReadPlan, RequestFailure, TopicPosition};
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{self as internal, NewestRequest, PageRequest, PageResponse},
    xmtp::backend::v1::Continuation,
};
use prost::Message as _;

use super::{Backend, CallContext, decode_message, memory_bounded_read::ResponseMode, quotas::reader_id};
use crate::{
    messages::envelope_meta::SEQUENCE_ID_MAX,
    platform::{EncodedBody, ObjectName, Platform},
};

impl<P: Platform> Backend<P> {
    pub(super) async fn query(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<P::EncodedBody, Status> {
        let plan =
            ReadPlan::decode(message, &self.configuration.limits).map_err(|error| invalid_request(&error))?;
        self.caller_meter(&context.caller)
            .check_may_read(plan.positions.iter().map(|position| &position.topic))?;
        let mut by_shard: BTreeMap<u32, Vec<internal::TopicPosition>> = BTreeMap::new();
        for position in &plan.positions {
            let shard = self.routing.shard_for(position.topic.as_bytes());
            by_shard
                .entry(shard)
                .or_default()
                .push(to_internal_position(position));
        }
        if by_shard.is_empty() {
            return Ok(encode_page(&empty_page(false)));
        }
        let shards = Vec::from_iter(by_shard.keys().copied());
        let request = |shard: u32, limit: u32, max_bytes: u64| {
            PageRequest {
                positions: by_shard[&shard].clone(),
                limit,
                max_bytes,
                whole: true,
                reader: reader_id(context),
            }
            .encode_to_vec()
        };
        if shards.len() == 1 {
            let read = async |shard: u32, bytes: u64, _: &[P::EncodedBody]| {
                let request = request(shard, plan.limit, bytes);
                self.call_passthrough(ObjectName::Shard(shard), "page", request, context)
                    .await
            };
            let mut pages = self
                .read_within_memory(
                    &shards,
                    ResponseMode::Forwarded,
                    read,
                    EncodedBody::length,
                    |_| plan.limit,
                    context,
                )
                .await?;
            return Ok(pages.remove(0));
        }
        let missing = |pages: &[PageResponse]| {
            let count: usize = pages.iter().map(|page| page.envelopes.len()).sum();
            plan.limit
                .saturating_sub(u32::try_from(count).unwrap_or(u32::MAX))
        };
        let read = async |shard: u32, bytes: u64, pages: &[PageResponse]| -> Result<PageResponse, Status> {
            let room = missing(pages);
            if room == 0 {
                // The other shards have already supplied as many envelopes as the query asked for, so skip
                // this shard. It is only being retried because its envelopes exceeded the memory allowed for
                // the first attempt, so report that it has more.
                return Ok(empty_page(true));
            }
            let request = request(shard, room, bytes);
            decode_message(
                self.call(ObjectName::Shard(shard), "page", request, context)
                    .await?,
            )
        };
        let pages = self
            .read_within_memory(
                &shards,
                ResponseMode::Merged,
                read,
                PageResponse::encoded_len,
                missing,
                context,
            )
            .await?;
        Ok(encode_page(&merge_pages(pages, plan.limit)))
    }

    pub(super) async fn query_newest(
        &self,
        message: Bytes,
        context: &CallContext,
    ) -> Result<Vec<u8>, Status> {
        let plan = QueryNewestPlan::decode(message, &self.configuration.limits)
            .map_err(|error| invalid_request(&error))?;
        self.caller_meter(&context.caller).check_may_read(&plan.topics)?;
        let mut by_shard: BTreeMap<u32, Vec<Bytes>> = BTreeMap::new();
        for topic in &plan.topics {
            let shard = self.routing.shard_for(topic.as_bytes());
            by_shard
                .entry(shard)
                .or_default()
                .push(Bytes::copy_from_slice(topic.as_bytes()));
        }
        let shards = Vec::from_iter(by_shard.keys().copied());
        let read = async |shard: u32, max_bytes: u64, _: &[Bytes]| {
            let request = NewestRequest {
                topics: by_shard[&shard].clone(),
                include_full_envelope: plan.include_full_envelope,
                max_bytes,
                reader: reader_id(context),
            };
            self.call(
                ObjectName::Shard(shard),
                "newest",
                request.encode_to_vec(),
                context,
            )
            .await
        };
        let parts = self
            .read_within_memory(
                &shards,
                ResponseMode::Merged,
                read,
                Bytes::len,
                |_| u32::MAX,
                context,
            )
            .await?;
        // Concatenating protobuf messages merges their repeated fields, so no decoding is needed.
        Ok(parts.concat())
    }
}

fn empty_page(has_more: bool) -> PageResponse {
    PageResponse {
        continuation: Some(Continuation { has_more }),
        ..PageResponse::default()
    }
}

fn encode_page<R: From<Bytes>>(page: &PageResponse) -> R {
    Bytes::from(page.encode_to_vec()).into()
}

/// Concatenates the shards' pages up to `limit` envelopes, with an exact `has_more`.
fn merge_pages(pages: Vec<PageResponse>, limit: u32) -> PageResponse {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut merged = PageResponse::default();
    let mut has_more = false;
    for page in pages {
        let room = limit - merged.envelopes.len();
        has_more |= page.envelopes.len() > room
            || page
                .continuation
                .is_some_and(|continuation| continuation.has_more);
        merged.envelopes.extend(page.envelopes.into_iter().take(room));
    }
    merged.continuation = Some(Continuation { has_more });
    merged
}

fn to_internal_position(position: &TopicPosition) -> internal::TopicPosition {
    internal::TopicPosition {
        topic: Bytes::copy_from_slice(position.topic.as_bytes()),
        after: position.cursor.min(SEQUENCE_ID_MAX),
    }
}

pub(super) fn invalid_request(failure: &RequestFailure) -> Status {
    Status::invalid_argument(failure.to_string())
}

#[cfg(test)]
mod tests {
    use conclave_proto::conclave::internal::v1::StoredEnvelope;

    use super::*;

    fn page(count: usize, has_more: bool) -> PageResponse {
        PageResponse {
            envelopes: vec![StoredEnvelope::default(); count],
            ..empty_page(has_more)
        }
    }

    fn merged(pages: Vec<PageResponse>) -> Option<(usize, bool)> {
        let merged = merge_pages(pages, 10);
        Some((merged.envelopes.len(), merged.continuation?.has_more))
    }

    // API-240
    #[test]
    fn merge_pages_sets_has_more_exactly_when_envelopes_remain() {
        assert_eq!(merged(vec![]), Some((0, false)));
        assert_eq!(merged(vec![page(4, false), page(6, false)]), Some((10, false)));
        assert_eq!(merged(vec![page(4, false), page(7, false)]), Some((10, true)));
        assert_eq!(merged(vec![page(10, true), page(0, false)]), Some((10, true)));
        assert_eq!(merged(vec![page(10, false), page(1, false)]), Some((10, true)));
    }
}
