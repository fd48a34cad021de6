//! One object's folder in the R2 bucket that is bound as `ConclaveArchive`.

use bytes::Bytes;
use conclave_topiclog::platform::{BlobBucket, CallError};
use worker::{Env, Range};

use crate::{environment, platform::outcome_unknown_error, time};

const BINDING: &str = "ConclaveArchive";
/// How long one request to the bucket may take, in milliseconds.
const DEADLINE_MS: u32 = 10_000;

/// A shard's folder in the archive bucket: the keys prefixed with its object id. Deployments that share a
/// bucket have different object ids, even if one was restored from the other's backup.
pub(crate) struct ArchiveFolder {
    bucket: worker::Bucket,
    prefix: String,
}

impl ArchiveFolder {
    /// Returns the folder for `object_id`, or `None` if no bucket is bound.
    pub(crate) fn for_object(env: &Env, object_id: &str) -> Option<Self> {
        Some(Self {
            bucket: environment::binding(env, BINDING)?,
            prefix: format!("segments/{object_id}/"),
        })
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }
}

impl BlobBucket for ArchiveFolder {
    async fn put(&self, name: &str, data: Bytes) -> Result<(), CallError> {
        with_timeout(self.bucket.put(self.key(name), Vec::from(data)).execute())
            .await
            .map(drop)
    }

    async fn get(&self, name: &str, offset: u64, length: u64) -> Result<Option<Bytes>, CallError> {
        let request = self
            .bucket
            .get(self.key(name))
            .range(Range::OffsetWithLength { offset, length });
        with_timeout(async {
            let object = request.execute().await?;
            let Some(body) = object.as_ref().and_then(|object| object.body()) else {
                return Ok(None);
            };
            Ok(Some(body.bytes().await?.into()))
        })
        .await
    }

    async fn delete(&self, name: &str) -> Result<(), CallError> {
        with_timeout(self.bucket.delete(self.key(name))).await
    }

    async fn list(&self, after: &str, limit: u32) -> Result<Vec<String>, CallError> {
        let request = || self.bucket.list().prefix(&self.prefix).limit(limit);
        with_timeout(async {
            let mut listed = request().start_after(self.key(after)).execute().await?;
            // R2 may return an empty page even though more keys follow.
            while listed.objects().is_empty()
                && let Some(cursor) = listed.cursor().filter(|_| listed.truncated())
            {
                listed = request().cursor(cursor).execute().await?;
            }
            Ok(listed
                .objects()
                .iter()
                .map(|object| object.key().split_off(self.prefix.len()))
                .collect())
        })
        .await
    }
}

async fn with_timeout<T>(request: impl Future<Output = worker::Result<T>>) -> Result<T, CallError> {
    let result = time::timeout(DEADLINE_MS, request).await;
    result
        .ok_or(CallError::DeadlineExceeded {
            deadline_ms: DEADLINE_MS,
        })?
        .map_err(outcome_unknown_error)
}
