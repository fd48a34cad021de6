//! Signs a caller's hash together with the Registry's clock. Nothing is stored. The Worker limits the rate.

use conclave_crypto::{IssuedAt, timestamp::Timestamp};
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::TimestampResponse;
use conclave_sql::Sql;

use crate::{Registry, seconds};

impl<S: Sql> Registry<S> {
    pub(crate) fn timestamp(&self, hash: &[u8], now_ns: u64) -> Result<TimestampResponse, Status> {
        let hash = hash
            .try_into()
            .map_err(|_| Status::invalid_argument(format!("sha256: {} bytes, expected 32", hash.len())))?;
        // The next second, so that "existed before" is true.
        let time = IssuedAt::from_unix_seconds(seconds(now_ns) + 1)
            .ok_or_else(|| Status::internal("the clock is past the year 9999"))?;
        let signers = self.signers.borrow();
        let Timestamp { signature, .. } = Timestamp::sign(hash, time, signers.signing());
        Ok(TimestampResponse {
            time: time.to_string(),
            signature: signature.as_bytes().to_vec().into(),
            rotations: signers.keys.rotations().to_vec().into(),
        })
    }
}
