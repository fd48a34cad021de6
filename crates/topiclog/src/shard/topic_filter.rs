//! A summary of one stream's topics. It is stored in the socket's attachment, which outlives the shard's memory.
//!
//! A filter may match a topic that its stream does not want. It never misses one that the stream wants.

use super::interests::fingerprint;

/// The most topics that a filter lists. Their marks fill an attachment.
const MARKS_MAX: usize = 500;

/// Four bytes of a topic's hash.
pub(super) type Mark = [u8; 4];

pub(super) fn mark_of(topic: &[u8]) -> Mark {
    let [a, b, c, d, ..] = fingerprint(topic);
    [a, b, c, d]
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TopicFilter {
    /// Matches the topics with these marks. A removed topic stays listed, because another may share its mark.
    Only(Vec<Mark>),
    /// Matches every topic: the stream has too many, or has registered none yet.
    Any,
}

impl TopicFilter {
    pub(super) const NOTHING: Self = Self::Only(Vec::new());

    /// Reads an attachment. One that is missing or malformed matches every topic.
    pub(super) fn decode(attachment: Option<&[u8]>) -> Self {
        match attachment.map(<[u8]>::as_chunks) {
            Some((marks, [])) => Self::Only(marks.to_vec()),
            _ => Self::Any,
        }
    }

    pub(super) fn encode(&self) -> Option<&[u8]> {
        match self {
            Self::Only(marks) => Some(marks.as_flattened()),
            Self::Any => None,
        }
    }

    /// The filter that also matches `topics`.
    pub(super) fn with(self, topics: &[impl AsRef<[u8]>]) -> Self {
        match self {
            Self::Only(mut marks) if topics.len() <= MARKS_MAX => {
                marks.extend(topics.iter().map(|topic| mark_of(topic.as_ref())));
                marks.sort_unstable();
                marks.dedup();
                match marks.len() <= MARKS_MAX {
                    true => Self::Only(marks),
                    false => Self::Any,
                }
            }
            _ => Self::Any,
        }
    }
}
