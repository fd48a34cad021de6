//! How many times their usual seeds, kills and rounds the tests run (decision 0044).

use std::{env, ffi::OsStr, num::NonZeroU16, time::Duration};

use anyhow::Context as _;

/// The tests inherit this variable, and read it themselves so that it also works when they run by hand.
const VARIABLE: &str = "CONCLAVE_TEST_SCALE";

/// A factor from 1 to 65,535.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Scale(NonZeroU16);

impl Scale {
    const USUAL: Self = Self(NonZeroU16::MIN);

    /// It is 1 if the variable is not set. Any value but a number in range fails, also an empty one.
    pub(super) fn from_environment() -> anyhow::Result<Self> {
        env::var_os(VARIABLE).map_or(Ok(Self::USUAL), |text| Self::parse(&text))
    }

    fn parse(text: &OsStr) -> anyhow::Result<Self> {
        let factor = text.to_str().and_then(|text| text.parse().ok());
        factor
            .map(Self)
            .with_context(|| format!("{VARIABLE} is {text:?}, but must be a whole number from 1 to 65535"))
    }

    /// Stretches a time limit, so that it fits the larger work.
    pub(super) fn stretch(self, limit: Duration) -> Duration {
        limit * u32::from(self.0.get())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scale_above_one_stretches_the_limits() -> anyhow::Result<()> {
        let five = Scale::parse("5".as_ref())?;
        assert_eq!(five.stretch(Duration::from_secs(60)), Duration::from_secs(300));
        Ok(())
    }

    #[test]
    fn a_value_that_is_no_factor_is_rejected_by_name() {
        for text in ["", "0", "-1", "1.5", "many", "65536"] {
            let error = Scale::parse(text.as_ref()).expect_err(text);
            assert!(error.to_string().starts_with(VARIABLE), "{error}");
        }
    }
}
