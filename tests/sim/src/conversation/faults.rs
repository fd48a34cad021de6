//! The faults that the conversation simulation injects, and their rates.

use crate::fault_set::{self, FaultKind};

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Fault {
    /// A message to the Router is lost, or its answer is.
    Lose,
    /// A message, an answer or a delivery takes seconds, and is overtaken by those of other topics and
    /// members.
    Delay,
    /// A message reaches the Router twice, the second time possibly much later.
    Repeat,
    /// An endpoint crashes: before a commit, after it, or between the effects that follow.
    Crash,
    /// A commit fails, as on a full disk.
    Store,
    /// The Router restarts as a new, empty instance.
    Restart,
    /// The oldest envelopes of a topic expire, except those of the latest post, and the Router forgets its
    /// retry identities.
    Forget,
    /// A member's network is gone for a while.
    Offline,
    /// A feed breaks and begins again some messages earlier.
    Stream,
    /// Clocks jump, forwards and backwards.
    Clock,
    /// The operator, who sees every topic, writes garbage to a conversation's topic.
    Garbage,
    /// Somebody without the key damages a copy of a store between two starts. The run goes on with the
    /// undamaged store.
    Damage,
}

impl FaultKind for Fault {
    fn rate(self, strength: u64) -> u64 {
        // Rates are per occasion: a message, an engine input, or a round of the fault injector.
        match self {
            Self::Lose | Self::Repeat => strength * 3,
            Self::Delay => strength * 2,
            Self::Crash | Self::Store => strength / 4,
            Self::Restart => strength * 2,
            Self::Forget => strength * 2,
            Self::Offline | Self::Stream | Self::Clock | Self::Garbage => strength * 4,
            Self::Damage => 0,
        }
    }

    fn has_rate(self) -> bool {
        self != Self::Damage
    }
}

/// The kinds a simulation may inject.
pub type FaultSet = fault_set::FaultSet<Fault>;

/// The rate of each kind of fault.
pub(super) type Rates = fault_set::Rates<Fault>;
