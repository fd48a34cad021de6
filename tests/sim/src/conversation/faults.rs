//! The faults that the conversation simulation injects, and their rates.

use crate::fault_set::{self, FaultKind};

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Fault {
    /// A message to the Router, or its response, is lost.
    Lose,
    /// A message, response or delivery is delayed by seconds, and is overtaken by those of other topics and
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
    /// The oldest envelopes of a topic expire, except those of the latest post, and the Router forgets the
    /// message ids that it uses to deduplicate retries.
    Forget,
    /// A member loses its network connection for a while.
    Offline,
    /// A feed disconnects and resumes from an earlier position.
    Stream,
    /// Clocks jump, forwards and backwards.
    Clock,
    /// The operator, who sees every topic, writes garbage to a conversation's topic.
    Garbage,
    /// An attacker without the key damages a copy of a store before a startup. The run continues with the
    /// undamaged store.
    Damage,
}

impl FaultKind for Fault {
    fn rate(self, strength: u64) -> u64 {
        // Each rate is per opportunity: a message, an engine input, or a round of the fault injector.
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

/// The set of fault kinds that a simulation may inject.
pub type FaultSet = fault_set::FaultSet<Fault>;

/// The rate of each kind of fault.
pub(super) type Rates = fault_set::Rates<Fault>;
