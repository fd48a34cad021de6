//! The in-memory index of the certified history: its records, anchors and posts. Record contents stay in the
//! store.

use std::collections::BTreeMap;

use conclave_crypto::{AgentId, RouterInstanceId};

use super::record_size::RecordSizeEstimate;
use crate::membership::Membership;
use crate::store::rows::RecordMetadata;
use crate::values::{ActionCore, AnchorHash, PostId, ReanchorBody, RecordHash, RouterAnchor};
use crate::verification::{CertifiedPost, HistoryPosition, VerifiedRouterAnchor};

/// The chain's entry for one certified record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecordLink {
    pub(crate) record_hash: RecordHash,
    anchor_hash: AnchorHash,
}

/// The item (a record or a re-anchor) that follows a position in the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChainItem {
    /// The record at this ordinal.
    Record(u64),
    /// The completed re-anchor at this index of `anchors`.
    Anchor(usize),
}

/// An in-memory index of a conversation's certified records and anchors, each in order.
#[derive(Clone, Debug)]
pub(crate) struct Chain {
    links: Vec<RecordLink>,
    ordinals: BTreeMap<RecordHash, u64>,
    /// The anchors, oldest first. Never empty; the last is the current anchor.
    anchors: Vec<VerifiedRouterAnchor>,
    posts: BTreeMap<(AgentId, PostId), CertifiedPost>,
    /// The estimated total size of each member's posts, in membership order.
    stored_bytes: Vec<RecordSizeEstimate>,
}

impl Chain {
    pub(super) fn new(genesis: VerifiedRouterAnchor, membership: &Membership) -> Self {
        Chain {
            links: Vec::new(),
            ordinals: BTreeMap::new(),
            anchors: vec![genesis],
            posts: BTreeMap::new(),
            stored_bytes: vec![RecordSizeEstimate::default(); membership.len()],
        }
    }

    /// Appends the certified record of `action`.
    pub(super) fn push_record(
        &mut self,
        action: &ActionCore,
        record_hash: RecordHash,
        anchor_hash: AnchorHash,
        membership: &Membership,
    ) {
        self.push_metadata(&record_metadata(action, record_hash, anchor_hash), membership);
    }

    /// Appends a certified record, given the summary of it in `metadata`.
    pub(super) fn push_metadata(&mut self, metadata: &RecordMetadata, membership: &Membership) {
        let intent = metadata.intent_hash;
        let ordinal = self.record_count();
        self.ordinals.insert(metadata.record_hash, ordinal);
        self.links.push(RecordLink {
            record_hash: metadata.record_hash,
            anchor_hash: metadata.anchor_hash,
        });
        self.posts.insert(
            (metadata.author_agent_id, metadata.post_id),
            CertifiedPost { intent, ordinal },
        );
        if let Some(index) = membership.index_of(&metadata.author_agent_id) {
            self.stored_bytes[index] +=
                RecordSizeEstimate::estimate(metadata.content_bytes as usize, membership.len());
        }
    }

    /// Makes a completed re-anchor the current anchor.
    pub(super) fn push_anchor(&mut self, anchor: VerifiedRouterAnchor) {
        self.anchors.push(anchor);
    }

    /// Returns the number of records, which is also the next record's ordinal.
    pub(super) fn record_count(&self) -> u64 {
        self.links.len() as u64
    }

    /// Returns whether the chain has no records, meaning that no GENESIS has been certified yet.
    pub(super) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// Returns the hash of the last certified record.
    pub(super) fn head(&self) -> Option<&RecordHash> {
        self.links.last().map(|link| &link.record_hash)
    }

    pub(super) fn current_anchor(&self) -> &VerifiedRouterAnchor {
        &self.anchors[self.anchors.len() - 1]
    }

    /// Returns the Router instance of the current anchor.
    pub(super) fn router_instance(&self) -> RouterInstanceId {
        *self.current_anchor().value().to_body().router_instance_id()
    }

    /// Returns the position that the next record must extend: the head and the current anchor.
    pub(super) fn position(&self) -> HistoryPosition {
        HistoryPosition {
            record_hash: self.head().copied(),
            anchor_hash: *self.current_anchor().hash(),
        }
    }

    /// Returns whether `position` is the end of this chain. `None` stands for the position before GENESIS.
    pub(super) fn ends_at(&self, position: Option<&HistoryPosition>) -> bool {
        position.map_or(self.is_empty(), |position| *position == self.position())
    }

    /// Returns whether a re-anchor applies at the end of this chain: it replaces the current anchor and
    /// selects the head.
    pub(super) fn is_extended_by(&self, body: &ReanchorBody) -> bool {
        body.previous_anchor_hash == *self.current_anchor().hash()
            && self.head() == Some(&body.selected_record_hash)
    }

    pub(super) fn post(&self, author: AgentId, post_id: PostId) -> Option<&CertifiedPost> {
        self.posts.get(&(author, post_id))
    }

    /// Returns the ids of `member`'s certified posts.
    pub(super) fn post_ids(&self, member: AgentId) -> impl Iterator<Item = PostId> {
        let posts = self.posts.keys().filter(move |(author, _)| *author == member);
        posts.map(|(_, post_id)| *post_id)
    }

    /// Returns the estimated total size of each member's posts, in membership order.
    pub(super) fn stored_bytes(&self) -> &[RecordSizeEstimate] {
        &self.stored_bytes
    }

    pub(crate) fn record_link(&self, ordinal: u64) -> Option<&RecordLink> {
        self.links.get(usize::try_from(ordinal).ok()?)
    }

    pub(crate) fn anchors(&self) -> &[VerifiedRouterAnchor] {
        &self.anchors
    }

    fn anchor_index(&self, hash: &AnchorHash) -> Option<usize> {
        self.anchors.iter().position(|anchor| anchor.hash() == hash)
    }

    pub(super) fn anchor(&self, hash: &AnchorHash) -> Option<&VerifiedRouterAnchor> {
        self.anchors.iter().find(|anchor| anchor.hash() == hash)
    }

    /// Returns the anchor that a record was certified under.
    pub(super) fn anchor_for_record(&self, link: &RecordLink) -> Option<&VerifiedRouterAnchor> {
        self.anchor(&link.anchor_hash)
    }

    /// Returns the index of the anchor that a record was certified under.
    pub(crate) fn anchor_index_of_record(&self, link: &RecordLink) -> Option<u64> {
        let index = self.anchor_index(&link.anchor_hash)?;
        Some(index as u64)
    }

    /// Returns the record's index in the chain.
    pub(crate) fn ordinal(&self, record: &RecordHash) -> Option<u64> {
        self.ordinals.get(record).copied()
    }

    /// Returns whether the chain contains the record.
    pub(super) fn contains(&self, record: &RecordHash) -> bool {
        self.ordinals.contains_key(record)
    }

    /// Returns the record or re-anchor that follows `position`, or `None` if that position is the end or is
    /// not on this chain. A `position` of `None` means before GENESIS.
    pub(crate) fn item_after(&self, position: Option<&HistoryPosition>) -> Option<ChainItem> {
        let Some(position) = position else {
            return (!self.links.is_empty()).then_some(ChainItem::Record(0));
        };
        let record = position.record_hash.as_ref()?;
        let ordinal = *self.ordinals.get(record)?;
        let index = self.anchor_index(&position.anchor_hash)?;
        if self
            .record_ordinal_for_anchor(index)
            .is_some_and(|selected| selected > ordinal)
        {
            return None;
        }
        match self.record_ordinal_for_anchor(index + 1) {
            Some(selected) if selected == ordinal => return Some(ChainItem::Anchor(index + 1)),
            Some(selected) if selected < ordinal => return None,
            _ => {}
        }
        (ordinal + 1 < self.links.len() as u64).then_some(ChainItem::Record(ordinal + 1))
    }

    /// Returns the number of records and re-anchors before `position`, or `None` if it is not on this chain.
    /// A `position` of `None` means before GENESIS.
    pub(super) fn item_count_before(&self, position: Option<&HistoryPosition>) -> Option<u64> {
        let Some(position) = position else { return Some(0) };
        let ordinal = *self.ordinals.get(position.record_hash.as_ref()?)?;
        let index = self.anchor_index(&position.anchor_hash)?;
        Some(ordinal + 1 + index as u64)
    }

    /// Returns the position immediately after the given record or re-anchor.
    pub(super) fn position_after(&self, next: ChainItem) -> Option<HistoryPosition> {
        Some(match next {
            ChainItem::Record(ordinal) => {
                let link = self.record_link(ordinal)?;
                HistoryPosition {
                    record_hash: Some(link.record_hash),
                    anchor_hash: link.anchor_hash,
                }
            }
            ChainItem::Anchor(index) => HistoryPosition {
                record_hash: self
                    .record_ordinal_for_anchor(index)
                    .and_then(|ordinal| self.record_link(ordinal))
                    .map(|link| link.record_hash),
                anchor_hash: *self.anchors.get(index)?.hash(),
            },
        })
    }

    /// Returns the ordinal of the record that anchor `index` selects, or `None` for the genesis anchor or an
    /// out-of-range index.
    fn record_ordinal_for_anchor(&self, index: usize) -> Option<u64> {
        match self.anchors.get(index)?.value() {
            RouterAnchor::Genesis(_) => None,
            RouterAnchor::Completed(completed) => self
                .ordinals
                .get(&completed.reanchor.selected_record_hash)
                .copied(),
        }
    }
}

/// Returns the summary that a chain keeps of the certified record of `action`. Its `send_key` is always
/// `None`.
pub(super) fn record_metadata(
    action: &ActionCore,
    record_hash: RecordHash,
    anchor_hash: AnchorHash,
) -> RecordMetadata {
    let post = action.post_intent();
    RecordMetadata {
        record_hash,
        anchor_hash,
        intent_hash: *action.post_intent_hash(),
        author_agent_id: post.author_agent_id,
        post_id: post.post_id,
        content_bytes: post.content.as_str().len() as u32,
        send_key: None,
    }
}
