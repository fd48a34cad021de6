//! Simulates churn: members go online and offline at any moment, starting with the first post, while
//! envelopes expire frequently. Owners also block each other and let their quotas run out. The entry point is
//! `World::run_churn`.
//!
//! Unlike in the `visits` scenario, a member does not wait for its endpoint to become idle, so it often goes
//! offline in the middle of a post.

use conclave_conversation::engine::{ConsentChoice, Input, timing::REINVITE_AFTER_MS};

use super::world::{MS, SECOND, ScheduledEvent, World};

/// A random event in a churn run.
#[derive(Clone, Copy, Debug)]
enum ChurnEvent {
    Arrive,
    Leave,
    Post,
    /// A member posts and goes offline during the few round trips that the post takes.
    PostAndLeave,
    /// All members but one come online and post a few times, so that the absent member falls several posts
    /// behind.
    MeetWithout,
    /// Every envelope that is not exempt from expiry is deleted, immediately or after a long idle period.
    ExpireAll,
    /// The oldest envelopes of some topics expire.
    ExpireOldest,
    Block,
    Unblock,
}

/// The events to pick from at random. An event is weighted by the number of times it is listed.
const EVENTS: [ChurnEvent; 16] = {
    use ChurnEvent::{
        Arrive, Block, ExpireAll, ExpireOldest, Leave, MeetWithout, Post, PostAndLeave, Unblock,
    };
    [
        Arrive,
        Arrive,
        Arrive,
        Arrive,
        Leave,
        Leave,
        Leave,
        Post,
        PostAndLeave,
        PostAndLeave,
        MeetWithout,
        ExpireAll,
        ExpireAll,
        ExpireOldest,
        Block,
        Unblock,
    ]
};

/// The maximum number of posts in one run. It is low because a post among seven members is slow to simulate.
const POSTS_MAX: u64 = 12;

/// The approximate duration of a post when there are no faults.
const POST_US: u64 = 250 * MS;

/// An idle period long enough for the online members to exhaust their retries.
const SILENCE_US: u64 = 700 * SECOND;

impl World {
    /// Runs random churn events in the first conversation, then brings every member back online and lifts
    /// every block. Returns false if the run exceeds its input limit.
    pub(super) fn run_churn(&mut self) -> bool {
        self.history.is_disturbed = true;
        if self.random.chance(500) {
            self.schedule(2 * SECOND, ScheduledEvent::Chaos);
        }
        // In half of the runs, start by posting with every member online. The first post needs all members,
        // so most runs would otherwise never get past it.
        if self.random.chance(500) && !self.gather_and_post(None) {
            return false;
        }
        let mut blocks = Vec::new();
        for _ in 0..self.random.between(15, 50) {
            let longest_us = *self.random.pick(&[POST_US / 5, POST_US, POST_US, 5 * SECOND]);
            if !self.run_churn_event(&mut blocks) || !self.advance_time(self.random.between(0, longest_us)) {
                return false;
            }
        }
        self.stop_faults();
        for member in 0..self.members.len() {
            self.open(member);
        }
        // A crash may have undone an earlier unblocking, so every block is lifted again.
        for (owner, other) in blocks {
            self.unblock(owner, other);
        }
        // An endpoint resends expired invitations only after several days. Without this wait, the run would
        // have to restart the endpoint.
        self.run_until_idle() && self.advance_time(REINVITE_AFTER_MS * MS)
    }

    /// Runs one random churn event. `blocks` accumulates an (owner, blocked member) pair for every block so
    /// far.
    fn run_churn_event(&mut self, blocks: &mut Vec<(usize, usize)>) -> bool {
        let member = self.random.below(self.members.len());
        match *self.random.pick(&EVENTS) {
            ChurnEvent::Arrive => self.open(member),
            ChurnEvent::Leave => self.depart(member),
            ChurnEvent::Post => self.open_and_post(member),
            ChurnEvent::PostAndLeave => {
                self.open_and_post(member);
                if !self.advance_time(self.random.between(0, POST_US)) {
                    return false;
                }
                self.depart(member);
            }
            ChurnEvent::MeetWithout => return self.gather_and_post(Some(member)),
            ChurnEvent::ExpireAll => {
                if self.random.chance(500) && !self.advance_time(SILENCE_US) {
                    return false;
                }
                self.expire(|_, _| 0);
            }
            ChurnEvent::ExpireOldest => self.expire_oldest(),
            ChurnEvent::Block => {
                let other = self.random.below(self.members.len());
                self.history
                    .add_note(self.now_us, format!("{member} blocks {other}"));
                let choice = ConsentChoice::Block(self.members[other].agent.card.clone());
                self.handle_input(member, Input::Choice(Box::new(choice)));
                blocks.push((member, other));
            }
            ChurnEvent::Unblock if blocks.is_empty() => {}
            ChurnEvent::Unblock => {
                let (owner, other) = *self.random.pick(blocks);
                self.unblock(owner, other);
            }
        }
        true
    }

    /// Brings every member except `absent` online and has them write up to three posts.
    fn gather_and_post(&mut self, absent: Option<usize>) -> bool {
        let mut present: Vec<usize> = (0..self.members.len()).collect();
        if let Some(absent) = absent {
            present.remove(absent);
            self.depart(absent);
        }
        for member in &present {
            self.open(*member);
        }
        (0..self.random.between(1, 3)).all(|_| {
            self.open_and_post(*self.random.pick(&present));
            self.advance_time(self.random.between(POST_US, 10 * SECOND))
        })
    }

    fn open_and_post(&mut self, member: usize) {
        self.open(member);
        if self.requests < POSTS_MAX {
            self.post(member, 0);
        }
    }

    fn depart(&mut self, member: usize) {
        if self.members[member].engine.is_some() {
            self.leave(member);
        }
    }

    fn unblock(&mut self, owner: usize, other: usize) {
        self.history
            .add_note(self.now_us, format!("{owner} unblocks {other}"));
        let choice = ConsentChoice::Unblock(self.members[other].agent.card.clone());
        self.handle_input(owner, Input::Choice(Box::new(choice)));
    }
}
