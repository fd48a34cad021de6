//! A cache for what is derived from the Worker's variables.

use std::{cell::RefCell, rc::Rc};

/// The number of entries that a cache keeps. A gradual deployment alternates between two sets of variables.
const ENTRIES_MAX: usize = 2;

/// A cache of the most recently used entries. Entries are found by a predicate, so they need no hash.
pub(crate) struct RecentlyUsed<T>(RefCell<Vec<Rc<T>>>);

impl<T> RecentlyUsed<T> {
    pub(crate) const fn new() -> Self {
        Self(RefCell::new(Vec::new()))
    }

    /// Returns the entry that `matches`, or else the result of `create`, which may evict another.
    pub(crate) fn get_or_create(&self, matches: impl Fn(&T) -> bool, create: impl FnOnce() -> T) -> Rc<T> {
        let mut entries = self.0.borrow_mut();
        let entry = match entries.iter().position(|entry| matches(entry)) {
            Some(index) => entries.remove(index),
            None => Rc::new(create()),
        };
        entries.insert(0, Rc::clone(&entry));
        entries.truncate(ENTRIES_MAX);
        entry
    }
}
