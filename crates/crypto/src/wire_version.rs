//! Wire versions: calendar strings of the form `YYYY.MDD.N`, which the protocol compares only for equality.
//!
//! Every verifier takes its accepted versions as a [`WireVersions`] argument, so tests can use retired or
//! future versions without a rebuild.

use std::{fmt, str::FromStr};

/// The wire version used for newly created values.
pub const WIRE_VERSION: WireVersion = WireVersion::new(2026, 1021, 3);

/// The wire versions accepted for an outer envelope.
pub const LIVE_WIRE_VERSIONS: &[WireVersion] = &[WIRE_VERSION];

/// The wire versions accepted for a stored or nested artifact, both live and retired.
pub const HISTORY_WIRE_VERSIONS: &[WireVersion] = &[WIRE_VERSION];

/// A version of the wire format, written `YYYY.MDD.N`. Versions sort by date, but their order implies nothing
/// about compatibility.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WireVersion {
    year: u16,
    month_day: u16,
    number: u32,
}

impl WireVersion {
    /// Creates the version `year.month_day.number`, where `month_day` is 100 times the month plus the day.
    ///
    /// # Panics
    ///
    /// Panics if the year does not have four digits, or the month or day is out of range.
    pub const fn new(year: u16, month_day: u16, number: u32) -> Self {
        assert!(is_valid_date(year, month_day));
        Self {
            year,
            month_day,
            number,
        }
    }
}

const fn is_valid_date(year: u16, month_day: u16) -> bool {
    let month = month_day / 100;
    let day = month_day % 100;
    year >= 1000 && year <= 9999 && month >= 1 && month <= 12 && day >= 1 && day <= 31
}

/// The error returned when a string is not a valid wire version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a wire version of the form YYYY.MDD.N")]
pub struct WireVersionError;

impl FromStr for WireVersion {
    type Err = WireVersionError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.splitn(3, '.');
        let mut part = || parts.next().ok_or(WireVersionError);
        let year = parse_number(part()?)?;
        let month_day = parse_number(part()?)?;
        let number = parse_number(part()?)?;
        if !is_valid_date(year, month_day) {
            return Err(WireVersionError);
        }
        Ok(Self {
            year,
            month_day,
            number,
        })
    }
}

/// Parses a decimal number without sign or leading zeros.
fn parse_number<N: FromStr>(text: &str) -> Result<N, WireVersionError> {
    let plain = text.bytes().all(|byte| byte.is_ascii_digit()) && (text == "0" || !text.starts_with('0'));
    if plain {
        text.parse().map_err(|_| WireVersionError)
    } else {
        Err(WireVersionError)
    }
}

impl fmt::Display for WireVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}.{}", self.year, self.month_day, self.number)
    }
}

crate::text_form!(WireVersion);

/// The set of wire versions that a verifier accepts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WireVersions(Vec<WireVersion>);

impl WireVersions {
    /// Creates a set from `versions`, ignoring duplicates.
    pub fn from_slice(versions: &[WireVersion]) -> Self {
        let mut versions = versions.to_vec();
        versions.sort_unstable();
        versions.dedup();
        Self(versions)
    }

    /// Returns [`LIVE_WIRE_VERSIONS`], the set for outer envelopes.
    pub fn for_live_messages() -> Self {
        Self::from_slice(LIVE_WIRE_VERSIONS)
    }

    /// Returns [`HISTORY_WIRE_VERSIONS`], the set for stored and nested values.
    pub fn for_stored_history() -> Self {
        Self::from_slice(HISTORY_WIRE_VERSIONS)
    }

    /// Returns whether `version` is in the set.
    pub fn contains(&self, version: WireVersion) -> bool {
        self.0.binary_search(&version).is_ok()
    }

    /// Iterates over the versions in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = WireVersion> + '_ {
        self.0.iter().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn canonical_wire_versions_round_trip_and_other_forms_are_rejected() {
        for text in [
            "2026.1021.3",
            "2026.1006.1",
            "2026.827.1",
            "2026.729.10",
            "2026.101.0",
        ] {
            assert_eq!(
                text.parse::<WireVersion>().map(|version| version.to_string()),
                Ok(text.to_owned())
            );
        }
        for text in [
            "",
            "2026",
            "2026.1021",
            "2026.1021.3.1",
            "2026.0827.1",
            "2026.1021.03",
            "2026.1321.1",
            "2026.100.1",
            "2026.1032.1",
            "v2026.1021.3",
            "2026.1021.+3",
            "2026.1021.-3",
            "2026.1021. 3",
            "02026.1021.3",
            "26.1021.3",
            "2026.1021.4294967296",
            "2026..3",
        ] {
            assert!(text.parse::<WireVersion>().is_err(), "{text}");
        }
    }

    #[test]
    fn every_live_wire_version_is_also_accepted_for_stored_history() {
        assert!(WireVersions::for_live_messages().contains(WIRE_VERSION));
        assert!(
            WireVersions::for_live_messages()
                .iter()
                .all(|version| WireVersions::for_stored_history().contains(version))
        );
    }
}
