//! What callers are charged for, and the default rates (RATE-010, RATE-011).

use crate::{CallerKind, Rate, Rates};

/// A kind of work that is rate limited separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RateLimitCategory {
    /// RPC calls, a stream's catch-up reads, and stream updates that add a topic.
    Request,
    /// Publish calls. They share the name and rates of [`RateLimitCategory::Request`] but are counted
    /// separately, so that reading cannot use up the allowance for publishing (see [`TransferKind`]).
    PublishRequest,
    /// Published envelopes.
    Publish,
    /// Published identity updates.
    IdentityUpdate,
    /// Wallet signatures that must be verified by a blockchain node.
    ChainVerify,
    /// Cached wallet signature verdicts for which a blockchain node must confirm that the block is still on
    /// the chain. XMTP's rate limit specification (RATE) has no such category.
    ChainHeader,
    /// Added push subscriptions.
    Push,
    /// Attachment uploads.
    Upload,
    /// File downloads, in KiB. XMTP's rate limit specification (RATE) has no such category.
    Download,
    /// A recurring charge for each open stream, based on its number of topics.
    StreamRent,
    /// Envelopes published to invitation topics. XMTP's rate limit specification (RATE) has no such category.
    Invitation,
    /// Agents' proofs of identity that must be verified. XMTP's rate limit specification (RATE) has no such
    /// category.
    Proof,
    /// Data transferred, in KiB, plus a charge for each topic queried. XMTP's rate limit specification (RATE)
    /// has no such category.
    Transfer(TransferKind),
    /// Timestamps that the Registry signs. XMTP's rate limit specification (RATE) has no such category.
    Timestamp,
    /// Checkpoints that the Registry signs. They are counted separately so that a busy conversation cannot
    /// prevent an export. XMTP's rate limit specification (RATE) has no such category.
    Checkpoint,
    /// Requests for a user's sealing key. XMTP's rate limit specification (RATE) has no such category.
    SealingKey,
}

/// A kind of data transfer. All kinds have the same rate limits, but each is counted separately because a
/// caller cannot control how much others send to it. Reading must not use up the caller's allowance for
/// publishing, and catching up on old envelopes must not use up its allowance for receiving new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransferKind {
    /// The bytes of Publish requests.
    Published,
    /// Queries, stored envelopes that a stream reads to catch up, and new envelopes that it delivers after
    /// the `Live` limit is exhausted.
    Read,
    /// New envelopes that a stream delivers immediately.
    Live,
    /// New envelopes that a shard sends to a stream, but that the stream skips instead of delivering
    /// immediately.
    Skipped,
}

impl RateLimitCategory {
    /// All categories, with one entry for each distinct name.
    pub const ALL: [Self; 15] = [
        Self::Request,
        Self::Publish,
        Self::IdentityUpdate,
        Self::ChainVerify,
        Self::ChainHeader,
        Self::Push,
        Self::Upload,
        Self::Download,
        Self::StreamRent,
        Self::Invitation,
        Self::Proof,
        Self::Transfer(TransferKind::Published),
        Self::Timestamp,
        Self::Checkpoint,
        Self::SealingKey,
    ];

    /// Returns the name used for this category in statuses, metrics and settings.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Request | Self::PublishRequest => "request",
            Self::Publish => "publish",
            Self::IdentityUpdate => "identity_update",
            Self::ChainVerify => "chain_verify",
            Self::ChainHeader => "chain_header",
            Self::Push => "push",
            Self::Upload => "upload",
            Self::Download => "download",
            Self::StreamRent => "stream_rent",
            Self::Invitation => "invitation",
            Self::Proof => "proof",
            Self::Transfer(_) => "transfer",
            Self::Timestamp => "timestamp",
            Self::Checkpoint => "checkpoint",
            Self::SealingKey => "sealing_key",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|category| category.name() == name)
    }

    /// Returns this category's default rates for a caller of the given `kind`. The rates for publishes and
    /// identity updates are explained in decisions 0047 and 0051.
    pub(crate) fn default_rates(self, kind: CallerKind) -> Rates {
        let minute = |count| Rates::from_slice(&[Rate::new(count, 60)]);
        let minute_and_hour =
            |minute, hour| Rates::from_slice(&[Rate::new(minute, 60), Rate::new(hour, 3_600)]);
        match (self, kind) {
            (Self::PublishRequest, _) => Self::Request.default_rates(kind),
            (Self::Request | Self::Publish, CallerKind::Agent) => minute_and_hour(12_000, 360_000),
            (Self::Request | Self::Publish, _) => minute_and_hour(60_000, 1_800_000),
            (Self::IdentityUpdate, _) => minute_and_hour(300, 1_000),
            (Self::ChainVerify, _) => minute_and_hour(600, 2_000),
            (Self::ChainHeader, _) => minute_and_hour(2_000, 10_000),
            (Self::Push, _) => minute_and_hour(2_000, 20_000),
            (Self::Upload, _) => minute_and_hour(120, 2_000),
            (Self::Download, _) => minute_and_hour(250_000, 2_000_000),
            (Self::StreamRent, CallerKind::Agent) => minute(480),
            (Self::StreamRent, _) => minute(2_400),
            (Self::Invitation, CallerKind::Agent) => minute_and_hour(600, 6_000),
            (Self::Invitation, _) => minute_and_hour(3_000, 30_000),
            (Self::Proof, _) => minute(600),
            (Self::Timestamp, CallerKind::Agent) => minute(120),
            (Self::Timestamp, _) => minute(600),
            (Self::Checkpoint, CallerKind::Agent) => minute(600),
            (Self::Checkpoint, _) => minute(12_000),
            (Self::SealingKey, _) => minute(120),
            // The rate's window is short because an unidentified caller that could send a minute's worth of
            // bytes in one burst would keep the runtime busy for that long.
            (Self::Transfer(_), CallerKind::Ip | CallerKind::ApiKey) => {
                Rates::from_slice(&[Rate::new(64_000, 8)])
            }
            (Self::Transfer(_), CallerKind::Agent) => Rates::from_slice(&[Rate::new(32_000, 16)]),
            (Self::Transfer(_), CallerKind::Jwt) => minute_and_hour(1_000_000, 30_000_000),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limits_documentation_lists_every_default_rate() {
        for category in RateLimitCategory::ALL {
            let [account, agent] =
                [CallerKind::Ip, CallerKind::Agent].map(|kind| category.default_rates(kind));
            let agent = if agent == account {
                String::new()
            } else {
                format!("`{agent}` ")
            };
            let row = format!("| `{}` | `{account}` | {agent}|", category.name());
            assert!(include_str!("../../../docs/limits.md").contains(&row), "{row}");
        }
    }
}
