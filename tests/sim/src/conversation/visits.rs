//! Runs a workload in which members are online one at a time. Each opens its endpoint, reads, may post, and
//! closes once it has settled. Start at `World::run_visits`.

use conclave_conversation::{engine::ConversationStatus, values::PostId};

use super::{
    faults::{Fault, Rates},
    history::{Event, VisitSnapshot},
    member::FeedReader,
    world::{MS, SECOND, World},
};

/// How often a host checks whether its endpoint has settled.
pub(super) const POLL_INTERVAL_US: u64 = 500 * MS;

/// The maximum number of engine inputs between two polls. Exceeding it is treated as a livelock.
const INPUTS_MAX: u64 = 20_000;

/// The maximum number of polls while waiting for a member to settle, which is enough for every recovery
/// retry.
const POLLS_MAX: usize = 4_000;

/// The number of polls (five minutes) after which fault injection pauses so that the member can settle.
const FAULTY_POLLS_MAX: usize = 600;

impl World {
    /// Runs a series of visits in the first conversation. Returns false if a member never settles.
    pub(super) fn run_visits(&mut self) -> bool {
        let members = self.history.conversations[0].members.clone();
        let mut posts_left = self.random.between(3, 9);
        let mut index = self.random.below(members.len());
        for _ in 0..self.random.between(6, 14) {
            index = (index + 1 + self.random.below(members.len() - 1)) % members.len();
            let member = members[index];
            self.open(member);
            if !self.settle(member, SECOND) {
                return false;
            }
            if self.random.chance(600) {
                let posts = self.random.between(1, 4).min(posts_left);
                posts_left -= posts;
                (0..posts).for_each(|_| self.post(member, 0));
            }
            if !self.settle(member, SECOND) {
                return false;
            }
            self.record_visit_snapshot(member);
            self.leave(member);
            // Let in-flight requests reach the Router before the next member comes online.
            self.advance_time(120 * SECOND);
            if self.random.chance(self.rates.get(Fault::Restart)) {
                self.restart_router();
            } else if self.random.chance(2 * self.rates.get(Fault::Forget)) {
                self.expire(|_, _| 0);
            }
        }
        true
    }

    /// Advances virtual time by `duration_us`. Returns false if the members exceed the input limit or an
    /// honest member has a fatal error.
    pub(super) fn advance_time(&mut self, duration_us: u64) -> bool {
        let until_us = self.now_us + duration_us;
        let has_ended = self.run(until_us, INPUTS_MAX) && !self.is_broken();
        (self.now_us, self.router.now_us) = (until_us, until_us);
        has_ended
    }

    /// Advances virtual time until `member` has settled. Returns false if it never does.
    ///
    /// Faults pause during a long wait, because an engine is required to make progress only once faults stop.
    /// A recovering conversation does not store its cursor, so each restart reads the topic again and appends
    /// more recovery requests and responses to it. Every envelope is another chance to crash, so under
    /// continuous faults each attempt is less likely to reach the end of the topic than the previous one.
    pub(super) fn settle(&mut self, member: usize, quiet_us: u64) -> bool {
        let rates = self.rates.clone();
        let is_settled = (0..POLLS_MAX)
            .map_while(|look| {
                if look == FAULTY_POLLS_MAX {
                    self.history.add_note(self.now_us, "faults pause");
                    self.rates = Rates::none();
                }
                self.advance_time(POLL_INTERVAL_US)
                    .then(|| self.is_settled(member, quiet_us))
            })
            .any(|is_settled| is_settled);
        self.rates = rates;
        is_settled
    }

    /// Returns whether `member` meets the condition that `Endpoint.settled` waits for: every topic has been
    /// read, nothing is waiting to be sent, and no envelope has arrived for `quiet_us`.
    pub(super) fn is_settled(&self, member: usize, quiet_us: u64) -> bool {
        let this = &self.members[member];
        let Some(engine) = &this.engine else { return false };
        let has_more = |reader: &FeedReader| {
            let log = self.router.log(&reader.topic);
            log.is_some_and(|log| log.first_after(reader.last).is_some())
        };
        this.instance() == Some(self.router.instance())
            && !this.is_batch_open
            && self.now_us >= this.active_us + quiet_us
            && !engine.feed_activities().any(|activity| activity.is_busy)
            && !this.readers.values().any(has_more)
    }

    /// Records a member's view of the first conversation just before the member closes.
    fn record_visit_snapshot(&mut self, member: usize) {
        let id = *self.conversations[0].conversation_id();
        let engine = self.members[member].engine.as_ref().expect("a settled member");
        let view = engine
            .conversations()
            .find(|view| *view.membership.conversation_id() == id);
        let mut shown: Vec<PostId> = engine
            .announced_posts(&id)
            .map(|post| post.intent.post_id)
            .collect();
        let certified = self.history.certified_posts(self.history.events.len());
        shown.extend(
            certified
                .iter()
                .filter(|(holder, _)| *holder == member)
                .map(|(_, post)| *post),
        );
        let standing = VisitSnapshot {
            shown,
            unfinished: engine.unfinished_posts(&id).map(|post| post.post_id).collect(),
            is_stored: view.is_some(),
            can_send: view.is_some_and(|view| {
                view.status == ConversationStatus::Recovered
                    && (view.records > 0 || engine.locked_post(&id).is_some())
            }),
        };
        self.record_event(member, Event::Settled(standing));
    }
}
