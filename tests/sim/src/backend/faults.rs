//! The faults that the backend simulation injects, and their rates.

use crate::fault_set::{self, FaultKind};

/// The chance that a seed enables an allowed kind of fault, in thousandths.
pub(super) const LIKELY: u64 = 650;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, clap::ValueEnum)]
pub enum Fault {
    /// The request or the response of a call between objects is lost.
    Lose,
    /// A request or response is delayed by seconds, so later ones overtake it.
    Delay,
    /// A call runs twice, the second time possibly much later.
    Repeat,
    /// An object crashes at any await point and loses the writes that are not yet durable.
    Crash,
    /// An object hibernates: it loses its memory but keeps its streams.
    Hibernate,
    /// A new instance of an object starts while the old instance is still running and responding.
    Succeed,
    /// Alarms fire late or twice.
    Alarm,
    /// Clocks jump, forwards and backwards.
    Clock,
    /// A Worker invocation is lost, or its response never reaches the client.
    Edge,
    /// Streams disconnect, and their messages are lost, duplicated or reordered.
    Stream,
    /// An object crashes at a critical moment: a coordinator just after it sends a commit decision (whose
    /// delivery is then blocked for a while), or the Sequencer just after it allocates ids.
    Ambush,
}

impl FaultKind for Fault {
    fn rate(self, strength: u64) -> u64 {
        // Each rate applies per opportunity for a fault: a call, a poll of an object, or a round of the fault
        // injector.
        match self {
            Self::Lose | Self::Repeat => strength * 2,
            Self::Delay | Self::Edge | Self::Stream | Self::Ambush => strength * 3,
            Self::Crash => strength / 4,
            Self::Hibernate | Self::Succeed | Self::Clock => strength * 4,
            Self::Alarm => strength * 8,
        }
    }
}

/// The kinds of fault that a simulation may inject.
pub type FaultSet = fault_set::FaultSet<Fault>;

/// The rate of each kind of fault.
pub(super) type Rates = fault_set::Rates<Fault>;
