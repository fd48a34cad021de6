//! Builds indexes over a history, once for all checkers.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use crate::backend::history::{
    Attempt, EnvelopeKey, History, Moment, RecordedRequest, RecordedResponse, envelope_key, meta_id,
    meta_topic,
};

/// One occasion on which a client received an envelope's metadata.
#[derive(Clone, Debug)]
pub(crate) struct Sighting {
    pub(crate) moment: Moment,
    pub(crate) meta: EnvelopeMeta,
}

/// A query and the page that it returned.
#[derive(Clone, Debug)]
pub(crate) struct ObservedPage<'a> {
    pub(crate) attempt: &'a Attempt,
    pub(crate) positions: &'a [(Bytes, u64)],
    pub(crate) limit: u32,
    pub(crate) metas: &'a [EnvelopeMeta],
    pub(crate) has_more: bool,
}

#[derive(Debug, Default)]
pub(crate) struct HistoryIndexes {
    /// Every occasion on which a client received an envelope's metadata, in chronological order.
    pub(crate) sightings: Vec<Sighting>,
    /// When a client first saw each id.
    pub(crate) first_seen: BTreeMap<u64, Moment>,
    /// The complete log of each topic.
    pub(crate) logs: BTreeMap<Bytes, Vec<EnvelopeMeta>>,
    /// Every envelope that is stored at the end of the simulation, by key.
    pub(crate) stored: HashMap<EnvelopeKey, EnvelopeMeta>,
    /// When each envelope was first sent.
    pub(crate) first_sent: HashMap<EnvelopeKey, Moment>,
    /// The number of distinct publishes that contain each envelope.
    pub(crate) publish_counts: HashMap<EnvelopeKey, usize>,
}

impl HistoryIndexes {
    pub(crate) fn from_history(history: &History) -> Self {
        let mut facts = Self::default();
        for attempt in &history.attempts {
            facts.add_attempt(history, attempt);
        }
        for stream in &history.streams {
            for (moment, metas) in &stream.frames {
                facts.add_sightings(*moment, metas);
            }
        }
        for subscription in &history.subscriptions {
            for (moment, metas) in subscription.frames() {
                facts.add_sightings(moment, metas);
            }
        }
        for publish in &history.publishes {
            let mut keys = publish.keys.clone();
            keys.sort();
            keys.dedup();
            for key in keys {
                *facts.publish_counts.entry(key).or_default() += 1;
            }
        }
        for (topic, log) in &history.logs {
            for meta in log {
                facts.stored.insert(envelope_key(meta), meta.clone());
            }
            facts.logs.insert(topic.clone(), log.clone());
        }
        facts.sightings.sort_by_key(|sighting| sighting.moment);
        for sighting in &facts.sightings {
            facts
                .first_seen
                .entry(meta_id(&sighting.meta))
                .or_insert(sighting.moment);
        }
        facts
    }

    fn add_attempt(&mut self, history: &History, attempt: &Attempt) {
        if let RecordedRequest::Publish(number) = attempt.request {
            for key in &history.publishes[number].keys {
                let sent = self.first_sent.entry(key.clone()).or_insert(attempt.invoked);
                *sent = (*sent).min(attempt.invoked);
            }
        }
        let Some(moment) = attempt.returned else { return };
        if let Some(
            RecordedResponse::Receipts(metas)
            | RecordedResponse::Newest(metas)
            | RecordedResponse::Page { metas, .. },
        ) = &attempt.response
        {
            self.add_sightings(moment, metas);
        }
    }

    fn add_sightings(&mut self, moment: Moment, metas: &[EnvelopeMeta]) {
        let sightings = metas.iter().map(|meta| Sighting {
            moment,
            meta: meta.clone(),
        });
        self.sightings.extend(sightings);
    }

    /// Returns a topic's ids above `after`, up to and including `through`.
    pub(crate) fn ids_between(&self, topic: &Bytes, after: u64, through: u64) -> Vec<u64> {
        let log = self.logs.get(topic).map_or(&[][..], Vec::as_slice);
        let ids = log.iter().map(meta_id);
        ids.filter(|id| (after + 1..=through).contains(id)).collect()
    }
}

/// Returns every query that succeeded, together with its page.
pub(crate) fn pages(history: &History) -> impl Iterator<Item = ObservedPage<'_>> {
    history.attempts.iter().filter_map(|attempt| {
        let (RecordedRequest::Query { positions, limit }, Some(RecordedResponse::Page { metas, has_more })) =
            (&attempt.request, &attempt.response)
        else {
            return None;
        };
        Some(ObservedPage {
            attempt,
            positions,
            limit: *limit,
            metas,
            has_more: *has_more,
        })
    })
}

impl ObservedPage<'_> {
    /// Returns the ids of this page's envelopes on `topic`, in page order.
    pub(crate) fn topic_ids(&self, topic: &Bytes) -> Vec<u64> {
        let metas = self.metas.iter().filter(|meta| meta_topic(meta) == *topic);
        metas.map(meta_id).collect()
    }

    /// Returns the id up to which the page is complete for `topic`, or `u64::MAX` if `has_more` is not set.
    pub(crate) fn complete_through(&self, topic: &Bytes, after: u64) -> u64 {
        if !self.has_more {
            return u64::MAX;
        }
        self.topic_ids(topic).last().copied().unwrap_or(after)
    }
}
