//! The in-memory index of the certified chain: the order of records and anchors. Record contents stay in the store.

use std::collections::BTreeMap;

use crate::values::{AnchorHash, RecordHash, RouterAnchor};
use crate::verification::{Position, VerifiedRouterAnchor};

/// One certified record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) record_hash: RecordHash,
    anchor_hash: AnchorHash,
}

/// The item that follows a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// The record at this ordinal.
    Record(u64),
    /// The completed re-anchor at this index of `anchors`.
    Anchor(usize),
}

/// Records and anchors, each in order.
#[derive(Clone, Debug)]
pub(crate) struct Chain {
    links: Vec<Link>,
    ordinals: BTreeMap<RecordHash, u64>,
    anchors: Vec<VerifiedRouterAnchor>,
}

impl Chain {
    pub(super) fn new(genesis: VerifiedRouterAnchor) -> Self {
        Chain {
            links: Vec::new(),
            ordinals: BTreeMap::new(),
            anchors: vec![genesis],
        }
    }

    pub(super) fn push_record(&mut self, record_hash: RecordHash, anchor_hash: AnchorHash) {
        self.ordinals.insert(record_hash, self.links.len() as u64);
        self.links.push(Link {
            record_hash,
            anchor_hash,
        });
    }

    pub(super) fn push_anchor(&mut self, anchor: VerifiedRouterAnchor) {
        self.anchors.push(anchor);
    }

    pub(crate) fn link(&self, ordinal: u64) -> Option<&Link> {
        self.links.get(usize::try_from(ordinal).ok()?)
    }

    pub(crate) fn anchors(&self) -> &[VerifiedRouterAnchor] {
        &self.anchors
    }

    /// The index of an anchor.
    fn place(&self, hash: &AnchorHash) -> Option<usize> {
        self.anchors.iter().position(|anchor| anchor.hash() == hash)
    }

    pub(super) fn anchor(&self, hash: &AnchorHash) -> Option<&VerifiedRouterAnchor> {
        self.anchors.iter().find(|anchor| anchor.hash() == hash)
    }

    /// The anchor a record was certified under.
    pub(super) fn anchor_of(&self, link: &Link) -> Option<&VerifiedRouterAnchor> {
        self.anchor(&link.anchor_hash)
    }

    /// Returns the index of the anchor that a record was certified under.
    pub(crate) fn place_of_anchor(&self, link: &Link) -> Option<u64> {
        let place = self.place(&link.anchor_hash)?;
        Some(place as u64)
    }

    /// Returns the record's index in the chain.
    pub(crate) fn ordinal(&self, record: &RecordHash) -> Option<u64> {
        self.ordinals.get(record).copied()
    }

    /// Whether the record is on the chain.
    pub(super) fn holds(&self, record: &RecordHash) -> bool {
        self.ordinals.contains_key(record)
    }

    /// Returns the item after `position` (`None`: before GENESIS), unless it is the end or not on this chain.
    pub(crate) fn next(&self, position: Option<&Position>) -> Option<Next> {
        let Some(position) = position else {
            return (!self.links.is_empty()).then_some(Next::Record(0));
        };
        let record = position.record_hash.as_ref()?;
        let ordinal = *self.ordinals.get(record)?;
        let place = self.place(&position.anchor_hash)?;
        if self.selected(place).is_some_and(|selected| selected > ordinal) {
            return None;
        }
        match self.selected(place + 1) {
            Some(selected) if selected == ordinal => return Some(Next::Anchor(place + 1)),
            Some(selected) if selected < ordinal => return None,
            _ => {}
        }
        (ordinal + 1 < self.links.len() as u64).then_some(Next::Record(ordinal + 1))
    }

    /// Counts the records and re-anchors before `position` (`None`: before GENESIS), if it is on this chain.
    pub(super) fn items_before(&self, position: Option<&Position>) -> Option<u64> {
        let Some(position) = position else { return Some(0) };
        let ordinal = *self.ordinals.get(position.record_hash.as_ref()?)?;
        let place = self.place(&position.anchor_hash)?;
        Some(ordinal + 1 + place as u64)
    }

    /// The position after an item.
    pub(super) fn after(&self, next: Next) -> Option<Position> {
        Some(match next {
            Next::Record(ordinal) => {
                let link = self.link(ordinal)?;
                Position {
                    record_hash: Some(link.record_hash),
                    anchor_hash: link.anchor_hash,
                }
            }
            Next::Anchor(place) => Position {
                record_hash: self
                    .selected(place)
                    .and_then(|ordinal| self.link(ordinal))
                    .map(|link| link.record_hash),
                anchor_hash: *self.anchors.get(place)?.hash(),
            },
        })
    }

    /// Returns the ordinal of the record that anchor `place` selects; `None` for the genesis anchor or a bad index.
    fn selected(&self, place: usize) -> Option<u64> {
        match self.anchors.get(place)?.value() {
            RouterAnchor::Genesis(_) => None,
            RouterAnchor::Completed(completed) => self
                .ordinals
                .get(&completed.reanchor.selected_record_hash)
                .copied(),
        }
    }
}
