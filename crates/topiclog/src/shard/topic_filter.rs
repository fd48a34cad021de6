//! A summary of one stream's topics. It is stored in the socket's attachment, which outlives the shard's memory.
//!
//! It is a set of hash prefixes. Like a Bloom filter, it has false positives, but never misses a topic of its stream.

use super::interests::fingerprint;

/// The most topics that a filter lists. Their prefixes fill an attachment.
const PREFIXES_MAX: usize = 500;

/// Four bytes of a topic's hash.
pub(super) type HashPrefix = [u8; 4];

pub(super) fn hash_prefix(topic: &[u8]) -> HashPrefix {
    let [a, b, c, d, ..] = fingerprint(topic);
    [a, b, c, d]
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TopicFilter {
    /// Matches the topics with these prefixes. A removed topic stays listed, because another may share its prefix.
    Only(Vec<HashPrefix>),
    /// Matches every topic: the stream has too many, or has registered none yet.
    Any,
}

impl TopicFilter {
    pub(super) const NOTHING: Self = Self::Only(Vec::new());

    /// Reads an attachment. One that is missing or malformed matches every topic.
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

    /// The filter that also matches `topics`.
    pub(super) fn with(self, topics: &[impl AsRef<[u8]>]) -> Self {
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
