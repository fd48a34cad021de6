//! Damages copies of a member's store before the member starts, and opens each copy twice: once normally and
//! once with full verification (decision 0085). The entry point is `World::run_startup_trials`.
//!
//! The member itself starts from its undamaged store, and this module has its own random number generator, so
//! these trials do not affect the rest of the run.

mod edits;

use std::fmt;

use conclave_conversation::{
    engine::{Effect, Engine, LocalAgent, OpenError, StepContext, limits::RETAINED_ACTIONS_MAX},
    store::{
        Snapshot, Transition,
        rows::{CertifiedRecordRow, ChainMac, ConversationStateRow},
    },
    values::ConversationId,
};
use conclave_crypto::test_hook;

use self::edits::StoreEditor;
use super::{member::RandomBytes, world::World};
use crate::random::Random;

/// The number of damaged copies to try before each startup. Only one copy is tried if none of the store's
/// records is covered by a MAC.
const COPIES: usize = 6;

/// The maximum number of startups that run trials for the same member with the same records. A sleeping
/// program starts hundreds of times.
const REPEATS_MAX: usize = 2;

/// The outcome of opening an engine on a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum StartupVerdict {
    Opened {
        /// The id, record count and number of unfinished posts of each conversation.
        conversations: Vec<(ConversationId, u64, usize)>,
        transitions: Vec<Transition>,
        effects: Vec<Effect>,
    },
    Rejected(OpenError),
}

/// The outcome of one startup, with the number of signatures that it verified and created.
#[derive(Clone, Debug)]
pub(super) struct StartupResult {
    pub(super) verdict: StartupVerdict,
    pub(super) verified: u64,
    pub(super) signed: u64,
}

/// The condition of the store used in a startup trial.
#[derive(Clone, Debug)]
pub(super) enum StoreCondition {
    /// The store is exactly as its engine left it.
    Sound {
        /// The number of signatures and votes in the records that a MAC covers.
        covered_statements: u64,
        /// The number of records that lack MAC coverage, excluding the last few records of each conversation.
        uncovered_records: u64,
    },
    Damaged {
        /// Descriptions of the edits, for the failure report.
        edits: Vec<String>,
        /// Whether a record is missing, is out of place, or contains bytes that nobody signed.
        is_forged: bool,
        /// Whether a record covered by the original MAC was modified.
        is_under_mac: bool,
    },
}

/// The results of a normal startup and a fully verified startup from the same rows.
#[derive(Clone, Debug)]
pub(super) struct StartupTrial {
    pub(super) at_us: u64,
    pub(super) member: usize,
    pub(super) condition: StoreCondition,
    pub(super) usual: StartupResult,
    /// The result of starting with [`LocalAgent::verify_all`] enabled.
    pub(super) full: StartupResult,
}

impl fmt::Display for StartupTrial {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "the start of {} at {} ms", self.member, self.at_us / 1_000)
    }
}

/// An attacker who can read and write every member's store but has no keys.
pub(super) struct StoreTamperer {
    random: Random,
    /// Every MAC observed so far, with the member that stored it and its conversation.
    macs: Vec<(usize, ConversationId, ChainMac)>,
    /// The member and its record count for each startup that has run trials.
    tried: Vec<(usize, usize)>,
}

impl StoreTamperer {
    pub(super) fn new(seed: u64) -> Self {
        StoreTamperer {
            random: Random::new(seed.rotate_left(32)),
            macs: Vec::new(),
            tried: Vec::new(),
        }
    }

    /// Records the MACs written by a commit, so that later edits can reuse them.
    pub(super) fn remember_macs(&mut self, member: usize, transitions: &[Transition]) {
        for transition in transitions {
            if let Transition::PutChainMac(keep) = transition {
                self.macs.push((member, keep.conversation_id, keep.mac));
            }
        }
    }
}

impl World {
    /// Opens trial engines on an honest member's store and on damaged copies of it, and records the results.
    pub(super) fn run_startup_trials(&mut self, member: usize) {
        let Some(tamperer) = self.tamperer.as_mut().filter(|_| self.history.honest[member]) else {
            return;
        };
        let local = self.members[member].local();
        let rows = self.members[member].store.snapshot();
        let records: Vec<CertifiedRecordRow> = rows.rows().expect("a store's own rows decode");
        let states: Vec<ConversationStateRow> = rows.rows().expect("a store's own rows decode");
        let tried = (member, records.len());
        let repeats = tamperer.tried.iter().filter(|earlier| **earlier == tried).count();
        if records.is_empty() || repeats >= REPEATS_MAX {
            return;
        }
        tamperer.tried.push(tried);
        let is_covered = |record: &&CertifiedRecordRow| {
            let mut own = states
                .iter()
                .filter(|state| state.conversation_id == record.conversation_id);
            own.any(|state| record.ordinal < state.mac.records)
        };
        let covered: Vec<_> = records.iter().filter(is_covered).collect();
        let at_us = self.now_us;
        let now_ms = self.members[member].clock_now_ms(self.now_us);
        let mut try_with = |rows: &Snapshot, condition| {
            // The fully verifying startup is the baseline, so it runs first. Whichever startup runs second
            // verifies slightly fewer signatures, because decoded messages are cached.
            let [full, usual] = [true, false].map(|verify_all| {
                let local = local.clone();
                run_startup(LocalAgent { verify_all, ..local }, rows, now_ms)
            });
            self.history.trials.push(StartupTrial {
                at_us,
                member,
                condition,
                usual,
                full,
            });
        };
        try_with(&rows, undamaged_condition(&states, &covered));
        for _ in 0..if covered.is_empty() { 1 } else { COPIES } {
            let other = (member + 1 + tamperer.random.below(self.members.len() - 1)) % self.members.len();
            let others = self.members[other].store.snapshot();
            let editor = StoreEditor {
                tamperer,
                member,
                records: &records,
                covered: &covered,
                others: &others.rows().expect("a store's own rows decode"),
            };
            let (damaged, condition) = editor.damage(rows.clone());
            try_with(&damaged, condition);
        }
    }
}

fn undamaged_condition(states: &[ConversationStateRow], covered: &[&CertifiedRecordRow]) -> StoreCondition {
    let statements =
        |record: &&CertifiedRecordRow| record.packed.signatures.len() + record.packed.votes.len();
    let uncovered = |state: &ConversationStateRow| {
        let records = state.record_count().unwrap_or_default();
        records.saturating_sub(state.mac.records + RETAINED_ACTIONS_MAX as u64)
    };
    StoreCondition::Sound {
        covered_statements: covered.iter().map(statements).sum::<usize>() as u64,
        uncovered_records: states.iter().map(uncovered).sum(),
    }
}

fn run_startup(local: LocalAgent, rows: &Snapshot, now_ms: u64) -> StartupResult {
    let verified = test_hook::verification_count();
    let signed = test_hook::signature_count();
    let randomness = &mut RandomBytes::new(0);
    let verdict = match Engine::open(local, rows, StepContext { now_ms, randomness }) {
        Ok((engine, step)) => StartupVerdict::Opened {
            conversations: engine
                .conversations()
                .map(|view| (*view.membership.conversation_id(), view.records, view.unfinished))
                .collect(),
            transitions: step.transitions,
            effects: step.effects,
        },
        Err(error) => StartupVerdict::Rejected(error),
    };
    StartupResult {
        verdict,
        verified: test_hook::verification_count() - verified,
        signed: test_hook::signature_count() - signed,
    }
}

/// Counts the trials of each kind, so that a run's statistics show whether it exercised any MAC.
pub(super) fn count_trials(trials: &[StartupTrial]) -> Vec<(String, u64)> {
    let names = [
        "starts that rely on a MAC",
        "stores forged under a MAC",
        "damaged stores refused",
        "damaged stores opened",
    ];
    let mut counts = [0; 4];
    for trial in trials {
        match trial.condition {
            StoreCondition::Sound {
                covered_statements, ..
            } => counts[0] += u64::from(covered_statements > 0),
            StoreCondition::Damaged {
                is_forged,
                is_under_mac,
                ..
            } => {
                let is_rejected = matches!(trial.usual.verdict, StartupVerdict::Rejected(_));
                counts[1] += u64::from(is_forged && is_under_mac);
                counts[2] += u64::from(is_rejected);
                counts[3] += u64::from(!is_rejected);
            }
        }
    }
    names.map(str::to_owned).into_iter().zip(counts).collect()
}
