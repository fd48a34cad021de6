//! Builds the access list: the Registry's keys, the suspended callers and the recently retired devices. It
//! lets the Worker check callers without querying the Registry for each one.

use conclave_crypto::TrustedKeys;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::AccessList;
use conclave_sql::Sql;

use crate::Registry;

/// The internal method that returns the [`AccessList`]. It is not an RPC path, so only the Worker can call
/// it.
pub const ACCESS_METHOD: &str = "access";

impl<S: Sql> Registry<S> {
    pub(crate) fn access_list(&self, now_ns: u64) -> Result<AccessList, Status> {
        Ok(AccessList {
            signer_keys: self
                .keys()
                .keys()
                .iter()
                .map(|key| key.as_bytes().to_vec().into())
                .collect(),
            suspended: [self.suspended_agents()?, self.suspended_callers()?].concat(),
            retired: self
                .recently_retired_devices(now_ns)?
                .iter()
                .map(|agent| agent.as_bytes().to_vec().into())
                .collect(),
        })
    }
}
