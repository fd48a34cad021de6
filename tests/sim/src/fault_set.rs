//! Selects the kinds of fault to inject and their rates. Each seed gets its own random mix, from almost no
//! faults to very many.

use std::str::FromStr;

use clap::ValueEnum;

use crate::{random::Random, simulation::cli_name};

/// An enum of the kinds of fault that a simulation can inject.
pub trait FaultKind: Copy + PartialEq + ValueEnum {
    /// Returns the probability of this fault, in thousandths, at a `strength` from 1 to 100.
    fn rate(self, strength: u64) -> u64;

    /// Returns whether each seed picks a random rate for this kind. A kind without a rate is enabled whenever
    /// it is allowed, and consumes none of the run's random numbers.
    fn has_rate(self) -> bool {
        true
    }
}

/// The kinds of fault that a run may inject. Parsed from `all`, `none`, or a comma-separated list of names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultSet<K>(Vec<K>);

impl<K: FaultKind> Default for FaultSet<K> {
    fn default() -> Self {
        Self(K::value_variants().to_vec())
    }
}

impl<K: FaultKind> FaultSet<K> {
    /// Returns the empty set, which allows no faults.
    #[must_use]
    pub fn none() -> Self {
        Self(Vec::new())
    }

    pub(crate) fn allows(&self, kind: K) -> bool {
        self.0.contains(&kind)
    }

    /// Returns the `--faults` value that selects this set, or `None` if it is the default.
    pub(crate) fn to_argument(&self) -> Option<String> {
        if self.0.is_empty() {
            return Some("none".to_owned());
        }
        (*self != Self::default()).then(|| self.names())
    }

    fn names(&self) -> String {
        let names: Vec<_> = self.0.iter().copied().map(cli_name).collect();
        names.join(",")
    }
}

impl<K: FaultKind> FromStr for FaultSet<K> {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "all" => return Ok(Self::default()),
            "none" => return Ok(Self::none()),
            _ => {}
        }
        let kind = |name: &str| {
            K::from_str(name, false).map_err(|_| {
                let known = Self::default().names();
                format!("unknown fault {name:?}; use all, none, or some of {known}")
            })
        };
        text.split(',').map(kind).collect::<Result<_, _>>().map(Self)
    }
}

/// The probability of each fault, in thousandths.
#[derive(Clone, Debug)]
pub struct Rates<K>(Vec<(K, u64)>);

impl<K: FaultKind> Rates<K> {
    /// Picks one seed's rates. Enables each allowed kind with a chance of `likely` in 1,000, at a random
    /// strength.
    pub fn generate(set: &FaultSet<K>, likely: u64, random: &Random) -> Self {
        let draw = |kind: &K| {
            let is_on = random.chance(likely);
            let strength = random.between(1, 100);
            (*kind, if is_on { kind.rate(strength) } else { 0 })
        };
        // Consume random numbers for every kind, so that excluding one does not change the others' rates.
        let sampled: Vec<_> = K::value_variants()
            .iter()
            .filter(|kind| kind.has_rate())
            .map(draw)
            .collect();
        Self(
            sampled
                .into_iter()
                .filter(|(kind, _)| set.allows(*kind))
                .collect(),
        )
    }

    /// Returns a rate of zero for every kind of fault.
    #[must_use]
    pub fn none() -> Self {
        Self(Vec::new())
    }

    /// Disables a kind of fault.
    pub fn remove(&mut self, kind: K) {
        self.0.retain(|(known, _)| *known != kind);
    }

    /// Divides the rate of `kind` by `divisor`, rounding up.
    pub fn divide(&mut self, kind: K, divisor: u64) {
        for (_, rate) in self.0.iter_mut().filter(|(known, _)| *known == kind) {
            *rate = rate.div_ceil(divisor);
        }
    }

    /// Returns the rate of `kind` in thousandths, or 0 if it is disabled.
    #[must_use]
    pub fn get(&self, kind: K) -> u64 {
        let found = self.0.iter().find(|(known, _)| *known == kind);
        found.map_or(0, |(_, rate)| *rate)
    }
}

#[cfg(test)]
mod tests {
    use crate::backend::faults::FaultSet;

    #[test]
    fn fault_set_round_trips_through_its_command_line_argument() {
        let written = |text: &str| text.parse::<FaultSet>().map(|set| set.to_argument());
        for text in ["none", "lose,crash", "stream"] {
            assert_eq!(written(text), Ok(Some(text.to_owned())));
        }
        assert_eq!(written("all"), Ok(None));
        assert!(written("fire").is_err());
    }
}
