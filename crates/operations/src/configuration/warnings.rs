//! Finds settings that work but are unsafe, so that the operator can be warned (CONF-095).

use std::fmt;

use conclave_credentials::configuration::ENABLED;

use crate::configuration::{PREFIX, Settings};

/// A warning about an unsafe setting. The message identifies the variable and never contains a secret or
/// request data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Warning {
    /// Authentication is off, and remote machines can reach the deployment.
    PublicWithoutCredentials,
    /// Authentication is off and remote machines can reach the deployment, but their requests are rejected
    /// because the operator does not allow anonymous callers.
    AnonymousNotAllowed,
    /// Push notifications may be sent to servers on the backend's own machine.
    LocalPush,
    /// A blockchain's RPC node is called without TLS.
    PlainHttpChain {
        /// The EIP-155 chain id.
        chain_id: u64,
    },
}

impl fmt::Display for Warning {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Warning::PublicWithoutCredentials => write!(
                out,
                "{ENABLED}: credentials are off on a public address, so anybody can publish and read"
            ),
            Warning::AnonymousNotAllowed => write!(
                out,
                "{PREFIX}ALLOW_ANONYMOUS: credentials are off on a public address, so nothing is served. \
                 Set {ENABLED}, or set {PREFIX}ALLOW_ANONYMOUS to true to let anybody call"
            ),
            Warning::LocalPush => write!(
                out,
                "{PREFIX}PUSH_LOCAL_ORIGINS: any caller can make the backend send requests to these local \
                 servers"
            ),
            Warning::PlainHttpChain { chain_id } => write!(
                out,
                "{PREFIX}CHAIN_{chain_id}_RPC_URL: uses plain http, so anybody on the network path to the \
                 node can get a forged wallet signature accepted"
            ),
        }
    }
}

impl Settings {
    /// Returns the warnings that can be determined from the variables alone, without seeing a request.
    pub fn warnings(&self) -> impl Iterator<Item = Warning> {
        let has_local_push = !self.backend.push.local_origins.is_empty();
        self.backend
            .chains
            .plain_http_chains()
            .map(|chain_id| Warning::PlainHttpChain { chain_id })
            .chain(has_local_push.then_some(Warning::LocalPush))
    }
}
