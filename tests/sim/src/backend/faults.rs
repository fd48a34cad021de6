//! The faults that the backend simulation injects, and their rates.

use crate::fault_set::{self, FaultKind};

/// The chance that a seed enables an allowed kind of fault, in thousandths.
pub(super) const LIKELY: u64 = 650;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, clap::ValueEnum)]
pub enum Fault {
    /// A call between objects is lost on its way, or its answer is.
    Lose,
    /// A call or an answer takes seconds, and so is overtaken by later ones.
    Delay,
    /// A call runs twice, the second time possibly much later.
    Repeat,
    /// An object crashes at any await and loses the writes that are not durable yet.
    Crash,
    /// An object hibernates: it loses its memory but keeps its streams.
    Hibernate,
    /// A new instance of an object starts while the old instance is still running and answering.
    Succeed,
    /// Alarms go off late, or twice.
    Alarm,
    /// Clocks jump, forwards and backwards.
    Clock,
    /// A Worker invocation is lost, or its answer on the way to the client is.
    Edge,
    /// Streams break, and messages on them are lost, repeated or overtaken.
    Stream,
    /// Crashes at critical moments: a coordinator just after it sends a decision, which is then blocked for a
    /// while, or the Sequencer just after it allocates ids.
    Ambush,
}

impl FaultKind for Fault {
    fn rate(self, strength: u64) -> u64 {
        // Rates are per occasion: a call, a poll of an object, or a round of the fault injector.
        match self {
            Self::Lose | Self::Repeat => strength * 2,
            Self::Delay | Self::Edge | Self::Stream | Self::Ambush => strength * 3,
            Self::Crash => strength / 4,
            Self::Hibernate | Self::Succeed | Self::Clock => strength * 4,
            Self::Alarm => strength * 8,
        }
    }
}

/// The kinds a simulation may inject.
pub type FaultSet = fault_set::FaultSet<Fault>;

/// The rate of each kind of fault.
pub(super) type Rates = fault_set::Rates<Fault>;
