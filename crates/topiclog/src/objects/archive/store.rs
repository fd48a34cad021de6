//! Writes, reads, lists and deletes the archive segments of one Durable Object. They are stored in the
//! deployment's bucket or in volumes (separate Durable Objects that hold only segments).

use std::cell::Cell;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    GetRangesRequest, GetRangesResponse, ListSegmentsRequest, ListSegmentsResponse, NamedSegment,
    SegmentRange,
};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use prost::Message;

use crate::{
    messages::call_result::{self, decode_message},
    platform::{BlobBucket as _, ObjectName, ObjectPlatform},
};

/// The timeout for a call to a volume (an archive object), in milliseconds.
const DEADLINE_MS: u32 = 10_000;
/// The maximum number of concurrent requests for one archive read. Cloudflare queues any beyond this number.
const REQUESTS_AT_ONCE: usize = 6;
/// The maximum number of segment names that one list request returns.
const LISTED_NAMES: u32 = 500;

/// Where an archive segment is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SegmentLocation {
    #[default]
    Bucket,
    Volume(u32),
}

/// The Durable Object that a set of archive segments belongs to, and whose catalog lists them.
#[derive(Clone, Copy, Debug)]
enum SegmentOwner {
    Shard(u32),
    Files,
}

impl SegmentOwner {
    const fn volume(self, volume: u32) -> ObjectName {
        match self {
            Self::Shard(shard) => ObjectName::Archive { shard, volume },
            Self::Files => ObjectName::FileVolume(volume),
        }
    }
}

/// Splits a segment's catalog name into the lending shard, if any, and the stored name. After a reshard,
/// `3/NAME` is a borrowed, read-only segment that shard 3 stores as `NAME`.
pub(crate) fn split_catalog_name(listed: &str) -> (Option<u32>, &str) {
    listed
        .split_once('/')
        .map_or((None, listed), |(lender, name)| (lender.parse().ok(), name))
}

/// The storage for one Durable Object's archive segments, either in the deployment's bucket or in volumes
/// (separate Durable Objects that hold only segments).
#[derive(Debug)]
pub(crate) struct SegmentStore<P> {
    platform: P,
    owner: SegmentOwner,
    volume_bytes: u64,
    /// The number of the first volume that may have free space. All lower volumes were full when last
    /// queried.
    first_with_room: Cell<u32>,
}

impl<P: ObjectPlatform> SegmentStore<P> {
    pub(crate) fn new(platform: P, shard: u32, volume_bytes: u64) -> Self {
        Self::for_owner(platform, SegmentOwner::Shard(shard), volume_bytes)
    }

    pub(crate) fn for_files(platform: P, volume_bytes: u64) -> Self {
        Self::for_owner(platform, SegmentOwner::Files, volume_bytes)
    }

    fn for_owner(platform: P, owner: SegmentOwner, volume_bytes: u64) -> Self {
        Self {
            platform,
            owner,
            volume_bytes,
            first_with_room: Cell::new(0),
        }
    }

    /// Chooses a location and a name for a new segment. Names are never reused, even after a restore, so a
    /// delayed write or deletion cannot affect another segment.
    pub(crate) async fn choose_location(&self) -> Result<(SegmentLocation, String), Status> {
        let mut random = [0; 16];
        self.platform.fill_random(&mut random);
        let name = hex::encode(random);
        if self.platform.bucket(None).is_some() {
            return Ok((SegmentLocation::Bucket, name));
        }
        loop {
            let number = self.first_with_room.get();
            let volume: ListSegmentsResponse = self
                .call(self.owner.volume(number), "list", ListSegmentsRequest::default())
                .await?;
            if !volume.was_used || volume.bytes < self.volume_bytes {
                return Ok((SegmentLocation::Volume(number), name));
            }
            self.first_with_room.set(number + 1);
        }
    }

    /// Writes a segment, and resolves when it is durable.
    pub(crate) async fn put(&self, location: SegmentLocation, name: &str, data: Bytes) -> Result<(), Status> {
        match location {
            SegmentLocation::Bucket => Ok(self.bucket(None)?.put(name, data).await?),
            SegmentLocation::Volume(number) => {
                self.call(
                    self.owner.volume(number),
                    "put",
                    NamedSegment {
                        name: name.to_owned(),
                        data,
                    },
                )
                .await
            }
        }
    }

    /// Deletes a segment, if it exists.
    pub(crate) async fn delete(&self, location: SegmentLocation, name: &str) -> Result<(), Status> {
        let SegmentLocation::Volume(number) = location else {
            return Ok(self.bucket(None)?.delete(name).await?);
        };
        self.first_with_room.update(|first| first.min(number));
        self.call(
            self.owner.volume(number),
            "delete",
            NamedSegment {
                name: name.to_owned(),
                data: Bytes::new(),
            },
        )
        .await
    }

    /// Reads byte ranges from segments and returns them in the order requested. Consecutive ranges in the
    /// same volume are fetched in a single call.
    pub(crate) async fn get(&self, ranges: &[(SegmentLocation, SegmentRange)]) -> Result<Vec<Bytes>, Status> {
        let place = |(location, range): &(SegmentLocation, SegmentRange)| {
            (*location, split_catalog_name(&range.name).0)
        };
        let requests =
            ranges.chunk_by(|one, next| place(one) == place(next) && one.0 != SegmentLocation::Bucket);
        let responses = stream::iter(requests).map(|ranges| self.get_batch(ranges));
        let parts = responses.buffered(REQUESTS_AT_ONCE).try_concat().await;
        // Report every failure as UNAVAILABLE, even a timeout, because a streaming client would take
        // DEADLINE_EXCEEDED to mean that it had failed to respond to a Ping.
        let parts = parts.map_err(|failure| {
            Status::unavailable(format!("failed to read the archive: {}", failure.message))
        })?;
        for (index, (_, range)) in ranges.iter().enumerate() {
            if parts
                .get(index)
                .is_none_or(|part| part.len() as u64 != range.length)
            {
                return Err(corrupt_segment_error(&range.name));
            }
        }
        Ok(parts)
    }

    async fn get_batch(&self, ranges: &[(SegmentLocation, SegmentRange)]) -> Result<Vec<Bytes>, Status> {
        let (location, first) = &ranges[0];
        let (lender, name) = split_catalog_name(&first.name);
        let SegmentLocation::Volume(number) = *location else {
            let part = self.bucket(lender)?.get(name, first.start, first.length).await?;
            return Ok(vec![part.unwrap_or_default()]);
        };
        let ranges = Vec::from_iter(ranges.iter().map(|(_, range)| SegmentRange {
            name: split_catalog_name(&range.name).1.to_owned(),
            ..*range
        }));
        let volume = lender.map_or(self.owner, SegmentOwner::Shard).volume(number);
        let response: GetRangesResponse = self.call(volume, "get", GetRangesRequest { ranges }).await?;
        Ok(response.parts)
    }

    /// Returns the next batch of segment names in `location` that follow `after`, in ascending order, or
    /// `None` if `location` is past the last volume.
    pub(crate) async fn list(
        &self,
        location: SegmentLocation,
        after: &str,
    ) -> Result<Option<Vec<String>>, Status> {
        match (location, self.platform.bucket(None)) {
            (SegmentLocation::Bucket, None) => Ok(Some(Vec::new())),
            (SegmentLocation::Bucket, Some(bucket)) => Ok(Some(bucket.list(after, LISTED_NAMES).await?)),
            (SegmentLocation::Volume(number), _) => {
                let request = ListSegmentsRequest {
                    after: after.to_owned(),
                    limit: LISTED_NAMES,
                };
                let volume: ListSegmentsResponse =
                    self.call(self.owner.volume(number), "list", request).await?;
                Ok(volume.was_used.then_some(volume.names))
            }
        }
    }

    fn bucket(&self, lender: Option<u32>) -> Result<P::Bucket, Status> {
        let unbound = || {
            Status::unavailable(
                "old envelopes or files are in a bucket that is no longer bound as ConclaveArchive",
            )
        };
        self.platform.bucket(lender).ok_or_else(unbound)
    }

    async fn call<R: Message + Default>(
        &self,
        object: ObjectName,
        method: &str,
        request: impl Message,
    ) -> Result<R, Status> {
        let response = self
            .platform
            .call(object, method, request.encode_to_vec(), DEADLINE_MS)
            .await?;
        decode_message(call_result::decode(response).result?)
    }
}

pub(crate) fn corrupt_segment_error(name: &str) -> Status {
    Status::internal(format!("archive segment {name} is missing or corrupt"))
}
