//! The multiplier for the number of seeds, process kills and rounds that the tests run (decision 0044).

use std::{env, ffi::OsStr, num::NonZeroU16, time::Duration};

use anyhow::Context as _;

/// The environment variable that sets the scale. The tests inherit it and read it themselves, so it also
/// works when they are run without xtask.
const VARIABLE: &str = "CONCLAVE_TEST_SCALE";

/// A factor from 1 to 65,535.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Scale(NonZeroU16);

impl Scale {
    const USUAL: Self = Self(NonZeroU16::MIN);

    /// Reads the scale from `CONCLAVE_TEST_SCALE`, defaulting to 1 if it is unset. Fails if the value is
    /// empty or not a whole number from 1 to 65,535.
    pub(super) fn from_environment() -> anyhow::Result<Self> {
        env::var_os(VARIABLE).map_or(Ok(Self::USUAL), |text| Self::parse(&text))
    }

    fn parse(text: &OsStr) -> anyhow::Result<Self> {
        let factor = text.to_str().and_then(|text| text.parse().ok());
        factor
            .map(Self)
            .with_context(|| format!("{VARIABLE} is {text:?}, but must be a whole number from 1 to 65535"))
    }

    /// Multiplies a time limit by the scale, to allow for the extra work.
    pub(super) fn stretch(self, limit: Duration) -> Duration {
        limit * u32::from(self.0.get())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stretch_multiplies_a_time_limit_by_the_scale() -> anyhow::Result<()> {
        let five = Scale::parse("5".as_ref())?;
        assert_eq!(five.stretch(Duration::from_secs(60)), Duration::from_secs(300));
        Ok(())
    }

    #[test]
    fn an_invalid_scale_is_rejected_with_an_error_that_names_the_variable() {
        for text in ["", "0", "-1", "1.5", "many", "65536"] {
            let error = Scale::parse(text.as_ref()).expect_err(text);
            assert!(error.to_string().starts_with(VARIABLE), "{error}");
        }
    }
}
