//! A compact summary of one stream's topics, stored in the socket's attachment so that it survives
//! hibernation.
//!
//! The summary is a set of hash prefixes. Like a Bloom filter, it has false positives but no false negatives.

use super::subscription_index::fingerprint;

/// The maximum number of hash prefixes in a filter, which is as many as fit in a socket attachment.
const PREFIXES_MAX: usize = 500;

/// The first four bytes of a topic's hash.
pub(super) type HashPrefix = [u8; 4];

pub(super) fn hash_prefix(topic: &[u8]) -> HashPrefix {
    let [a, b, c, d, ..] = fingerprint(topic);
    [a, b, c, d]
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TopicFilter {
    /// Matches the topics with these hash prefixes. A removed topic stays listed, because another topic may
    /// share its prefix.
    Only(Vec<HashPrefix>),
    /// Matches every topic. Used when the stream has too many topics to list, or has not registered yet.
    Any,
}

impl TopicFilter {
    pub(super) const NOTHING: Self = Self::Only(Vec::new());

    /// Decodes a filter from a socket attachment. A missing or malformed attachment matches every topic.
    pub(super) fn decode(attachment: Option<&[u8]>) -> Self {
        match attachment.map(<[u8]>::as_chunks) {
            Some((prefixes, [])) => Self::Only(prefixes.to_vec()),
            _ => Self::Any,
        }
    }

    pub(super) fn encode(&self) -> Option<&[u8]> {
        match self {
            Self::Only(prefixes) => Some(prefixes.as_flattened()),
            Self::Any => None,
        }
    }

    /// Returns this filter, extended to also match `topics`.
    pub(super) fn with_topics(self, topics: &[impl AsRef<[u8]>]) -> Self {
        match self {
            Self::Only(mut prefixes) if topics.len() <= PREFIXES_MAX => {
                prefixes.extend(topics.iter().map(|topic| hash_prefix(topic.as_ref())));
                prefixes.sort_unstable();
                prefixes.dedup();
                match prefixes.len() <= PREFIXES_MAX {
                    true => Self::Only(prefixes),
                    false => Self::Any,
                }
            }
            _ => Self::Any,
        }
    }
}
