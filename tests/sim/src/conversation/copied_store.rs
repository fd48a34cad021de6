//! Copies a member's store to a second endpoint after a run has ended, and lets one or both of them post.

use std::rc::Rc;

use conclave_conversation::store::MemoryStore;

use super::{history::CopiedStoreRun, member::Member, world::World};

impl World {
    /// Runs two endpoints with the same key and moves their events into a [`CopiedStoreRun`]. Does nothing if
    /// the run has already failed.
    pub(super) fn copy_store(&mut self) {
        if self.is_broken() || !self.history.end.is_at_rest || !self.history.end.unfinished.is_empty() {
            return;
        }
        let original = self.random.below(self.members.len());
        let copy = self.members.len();
        let first_event = self.history.events.len();
        self.history.add_note(
            self.now_us,
            format!("the store of {original} is copied to {copy}"),
        );
        let source = &self.members[original];
        let mut twin = Member::new(
            Rc::clone(&source.agent),
            source.policy,
            source.router,
            self.random.next(),
        );
        twin.store = MemoryStore::from_snapshot(source.store.snapshot());
        self.history.agents.push(twin.agent.id());
        self.history.honest.push(true);
        self.members.push(twin);
        self.open(copy);
        self.run_until_idle();
        let mut outdated = vec![original];
        match self.random.below(3) {
            0 => self.post(copy, 0),
            1 => {
                self.post(copy, 0);
                self.post(original, 0);
                outdated.push(copy);
            }
            _ => self.post_unseen(copy, original),
        }
        self.history.end.is_at_rest = self.run_until_idle();
        let events = self.history.events.split_off(first_event);
        self.history.copied = Some(CopiedStoreRun { outdated, events });
        self.history.agents.pop();
        self.history.honest.pop();
    }

    /// Posts while `absent` is offline and then clears the Router, so that `absent` can receive the post only
    /// through catch-up.
    fn post_unseen(&mut self, author: usize, absent: usize) {
        self.members[absent].is_online = false;
        self.post(author, 0);
        self.run_until_idle();
        self.restart_router();
        self.members[absent].is_online = true;
        self.attach_all();
        // A sleeping program recovers a conversation with no pending work only when someone posts to it.
        if self.members[absent].policy.sleeps {
            self.run_until_idle();
            self.post(author, 0);
        }
    }
}
